// The reading side of HTTP/2: from the events of a connection to the calls of its streams (decision 30).
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastHTTP
internal import RastHTTP2
internal import RastJSON
internal import RastService
internal import RastWire
internal import Synchronization

extension Frontend {
    // The connection --------------------------------------------------------------------------------------

    /// The connection that a name in the timers or in the schedule stands for; nil if it is removed.
    func connection(named name: SlotToken) -> HTTP2Connection? {
        guard let token = name.multiplexedConnection, connections.contains(token) else { return nil }
        return connections[token].successor
    }

    mutating func take(_ readiness: TransportEvent, of connection: HTTP2Connection) {
        if readiness.isHungUp { return connection.close(&calls) }
        if readiness.isEnding { connection.sender.isEnding = true }
        if readiness.isWritable, !connection.sink.isEmpty { connection.flushLater() }
        guard readiness.isReadable else { return }
        if calls.budget.isOver { connection.makeRunnable(&calls) } else { read(connection) }
    }

    /// Reads as far as the bytes and the limits allow.
    mutating func read(_ connection: HTTP2Connection) {
        guard connection.isOpen else { return connection.discardInput(&calls) }
        connection.flushLater()
        var (mayHaveMore, readsLeft, isDense) = (true, HTTP2Connection.readsMax, true)
        repeat {
            if connection.hasTooMuchUnsent {
                connection.isPaused = true
                return
            }
            if connection.inbound.isEmpty {
                connection.inbound.release(to: &calls.memory.pool)
                guard mayHaveMore || connection.sender.isEnding else { return }
                readsLeft -= 1
                switch connection.transport.receive(into: &connection.inbound, pool: &calls.memory.pool) {
                case .received(_, let hasMore):
                    calls.readClock()
                    mayHaveMore = hasMore
                case .nothing, .full: return connection.inbound.release(to: &calls.memory.pool)
                // A client that sends no more cannot open its windows, so it has left.
                case .ended: return connection.session.terminate(.none)
                case .broken: return connection.close(&calls)
                }
            }
            let count = min(connection.inbound.count, isDense ? HTTP2Connection.sliceBytes : .max)
            let input = ByteSlice(connection.inbound.bytes, connection.inbound.consume(count))
            let framesBefore = connection.session.frameCount
            input.withSpan { connection.session.receive($0, at: now) }
            isDense = connection.session.frameCount > framesBefore
            takeEvents(of: connection, in: input)
            guard connection.isOpen else { return }
            connection.noteReceived(&calls)
            if connection.session.isOver { return }
            calls.budget.checkClock()
        } while !calls.budget.isOver && (readsLeft > 0 || !connection.inbound.isEmpty)
        connection.makeRunnable(&calls)
    }

    /// Sends the frames of all connections, each with one write.
    mutating func flushFrames() {
        if announced != (calls.phase.isLeaving, calls.refusesClients) { announceEnd() }
        if !hasUnmuted, calls.service.hasJoined, !calls.refusesClients {
            hasUnmuted = true
            for connection in calls.multiplexed.all { connection.unmute(&calls) }
        }
        while let connection = calls.multiplexed.unflushed.popLast() {
            takeEvents(of: connection, in: ByteSlice([]))
            connection.flush(&calls)
        }
    }

    /// Tells the clients once that they should use another node. Later ones learn it with their first
    /// request.
    private mutating func announceEnd() {
        announced = (calls.phase.isLeaving, calls.refusesClients)
        guard announced != (false, false) else { return }
        for connection in calls.multiplexed.all { connection.announceEnd(&calls) }
    }

    private mutating func takeEvents(of connection: HTTP2Connection, in input: ByteSlice) {
        func call(in slot: Int, _ calls: borrowing CallTable) -> CallID? {
            guard slot < connection.streams.count, let id = connection.streams[slot] else { return nil }
            return calls.isOpen(id) ? id : nil
        }
        while connection.isOpen, let event = connection.session.nextEvent() {
            switch event {
            case .request(let slot, let start):
                connection.noteRequest()
                guard !connection.turnsAway(start, calls),
                    let id = call(in: slot, calls) ?? addCall(to: connection, in: slot)
                else {
                    connection.session.reset(start.id, .refusedStream)
                    continue
                }
                begin(id, start)
                // So a burst beyond the share does not use up the reserve.
                if calls[id].stream?.isBeyondShare == true, calls[id].sink.closesWhenSent { flushStream(id) }
                if announced != (false, false) { connection.announceEnd(&calls) }
            case .data(let slot, let range):
                guard let id = call(in: slot, calls) else { continue }
                input.withSpan { receive($0.extracting(range), id) }
            case .end(let slot): if let id = call(in: slot, calls) { endBody(id) }
            case .window(let slot):
                for slot in slot.map({ $0..<$0 + 1 }) ?? connection.streams.indices {
                    if let id = call(in: slot, calls), !calls[id].sink.isEmpty { calls.sendLater(id) }
                }
            case .closed(let slot): if let id = call(in: slot, calls) { closeStream(id, in: slot) }
            }
        }
    }

    // Streams ---------------------------------------------------------------------------------------------

    /// Nil if the connection has its share of streams, and too many beyond it that do not read their refusal.
    private mutating func addCall(to connection: HTTP2Connection, in slot: Int) -> CallID? {
        let room = calls.reserveStreams(on: connection)
        guard room > -HTTP2Connection.reservedStreams else { return nil }
        let count = identity.group.streams.add(1, ordering: .relaxed).newValue
        connection.callCount += 1
        let stream = HTTP2Stream(of: connection, slot: slot)
        stream.isBeyondShare = room <= 0
        stream.needsShare = room <= 0 || count > FairShare.openPart(of: calls.shares.streamsMax)
        var call = Call(
            stream: stream, caller: connection.caller?.forStream(),
            sink: ResponseSink(stream, framing: .frames))
        call.sender.host = connection.sender.host
        call.deadline = Deadline(now + calls.settings.headTime.nanoseconds)
        stream.call = calls.insert(call)
        while connection.streams.count <= slot { connection.streams.append(nil) }
        connection.streams[slot] = stream.call
        return stream.call
    }

    private mutating func begin(_ id: CallID, _ start: StreamStart) {
        guard let stream = calls[id].stream else { return }
        let connection = stream.connection
        (stream.hasEnded, stream.end, stream.needsLeader) = (false, nil, start.grpc?.requiresLeader == true)
        calls[id].sender.isReserved = connection.sender.needsShare
        calls[id].message.isGRPC = start.grpc != nil
        do throws(MessageError) {
            try readHead(start, of: stream, id)
        } catch {
            connection.parser = RequestParser()
            stream.framer = ResponseFramer(start.id, isGRPC: start.grpc != nil)
            calls[id].message.bytes = ByteSlice(Swift.exchange(&stream.head, with: []))
            return calls.refuse(id, Refusal(error, limits: calls.limits.messages), closing: true)
        }
        let isHead = calls[id].message.head.method == .head
        stream.framer = ResponseFramer(start.id, isHead: isHead, isGRPC: start.grpc != nil)
        calls[id].message.surplus = start.hasBody ? -1 : 0
        calls[id].message.awaitsContinue =
            start.hasBody && start.grpc == nil && calls[id].message.head.expectation == .continue
        if let timeout = start.grpc?.timeoutNanoseconds { calls[id].expiresAt = now + timeout }
        calls.begin(id)
        guard calls[id].hasRequest, holdsInput(of: stream, id) else { return }
        if calls[id].isDuplex { completeRequest(id, body: []) }
        if !start.hasBody { endBody(id) }
    }

    /// Parses a head, unless it is that of the call's previous request. With gRPC, most heads are.
    private mutating func readHead(
        _ start: StreamStart, of stream: HTTP2Stream, _ id: CallID
    ) throws(MessageError) {
        let connection = stream.connection
        let isNew = connection.session.update(&stream.head, from: start)
        let head = stream.head
        guard isNew else { return calls[id].message.beginAgain(ByteSlice(head)) }
        // A head that is too large may have been cut short.
        guard try connection.parser.advance(head.span, limits: calls.limits.messages) else {
            throw MessageError(.headTooLarge, at: head.count)
        }
        calls[id].message.begin(connection.parser.head, ByteSlice(head))
    }

    private mutating func receive(_ data: Span<UInt8>, _ id: CallID) {
        // The rest of a refused body is discarded until its time is over. After a reset, curl would drop the
        // response.
        guard let stream = calls[id].stream, calls[id].hasRequest else { return }
        calls[id].message.awaitsContinue = false
        // The messages of a duplex call pile up only while their client does not read the responses.
        let bytesMax = calls[id].request.bodyBytesMax
        let bodyBytesMax = calls[id].isDuplex ? 4 * bytesMax : bytesMax
        if stream.body.isEmpty { stream.pendingSince = now }
        stream.body.append(capacity: data.count) { $0.write(bytes: data) }
        do throws(Refusal) {
            if calls[id].message.isGRPC {
                try stream.intake.advance(
                    in: &stream.body, messageBytesMax: bytesMax, bodyBytesMax: bodyBytesMax)
            }
        } catch {
            return refuseBody(id, error)
        }
        guard stream.body.count <= bodyBytesMax else {
            return refuseBody(id, calls[id].isDuplex ? .bodyMemoryFull : .tooLarge(bytesMax: bytesMax))
        }
        if holdsInput(of: stream, id), calls[id].isDuplex, stream.hasMessages { wake(id) }
    }

    /// A duplex call has messages, or the end of its request.
    private mutating func wake(_ id: CallID) {
        calls[id].isWoken = true
        guard calls[id].phase.isListening else { return }
        calls.budget.noteStep()
        if calls.budget.isOver { calls.makeRunnable(id) } else { process(id) }
    }

    /// Counts the memory of a request, and sets the time for its body. Returns false if it is refused.
    private mutating func holdsInput(of stream: HTTP2Stream, _ id: CallID) -> Bool {
        if calls[id].message.body == nil {
            calls.awaitBody(id, after: stream.head.count + stream.body.count)
        }
        let held = stream.bytesHeld
        guard Swift.exchange(&calls[id].memory.inputBytes, with: held) != held else { return true }
        calls.updateMemory(id)
        // Probes must get through, and their heads are small.
        if held <= 2 * HTTP2Stream.smallBytesMax || calls.reserve(forRequest: 0, id) { return true }
        refuseBody(id, .bodyMemoryFull)
        return false
    }

    private mutating func refuseBody(_ id: CallID, _ refusal: Refusal) {
        if calls[id].hasOpenStream { return calls.cutOff(id, .failure(.refused(refusal))) }
        // A further stream of this call would get the service's late reply.
        calls.refuse(id, refusal, closing: !calls[id].phase.isReceiving)
    }

    private mutating func endBody(_ id: CallID) {
        guard let stream = calls[id].stream else { return }
        stream.hasEnded = true
        guard calls[id].hasRequest else { return }
        if calls[id].isDuplex { return wake(id) }
        completeRequest(id, body: stream.body)
    }

    private mutating func completeRequest(_ id: CallID, body: [UInt8]) {
        (calls[id].message.surplus, calls[id].message.awaitsContinue) = (0, false)
        calls[id].message.body = ByteSlice(body)
        calls.setDeadline(id, after: calls.settings.idleTime)
        guard calls[id].phase.isReceiving else { return }
        calls.budget.noteStep()
        if calls.budget.isOver { calls.makeRunnable(id) } else { process(id) }
    }

    /// A call whose response is complete serves the slot's next stream. Any other one has lost its client.
    private mutating func closeStream(_ id: CallID, in slot: Int) {
        guard calls[id].phase.isIdle, calls[id].stream?.framer.isComplete == true, calls[id].sink.isEmpty,
            !calls[id].sink.closesWhenSent, slot < HTTP2Connection.keptCallsMax,
            calls[id].stream?.needsShare == false
        else { return calls.dismiss(id) }
        calls.setDeadline(id, after: calls.settings.headTime)
    }
}
