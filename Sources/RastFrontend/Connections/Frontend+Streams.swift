// The reading side of HTTP/2: from the events of a connection to the calls of its streams (decision 30).
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastHTTP2
internal import RastIO
internal import RastJSON
internal import RastWire
internal import Synchronization

extension Frontend {
    // The connection --------------------------------------------------------------------------------------

    /// Reads as far as the bytes and the limits allow.
    mutating func read(_ connection: HTTP2Connection) {
        let id = connection.id
        connection.flushLater()
        var (mayHaveMore, readsLeft, isDense) = (true, HTTP2Connection.readsMax, true)
        repeat {
            if connection.hasTooMuchUnsent {
                connection.isPaused = true
                return
            }
            if connection.inbound.isEmpty {
                connection.inbound.release(to: &calls.memory.pool)
                guard mayHaveMore || calls[id].sender.isEnding else { return }
                readsLeft -= 1
                switch connection.transport.receive(into: &connection.inbound, pool: &calls.memory.pool) {
                case .received(_, let hasMore): mayHaveMore = hasMore
                case .nothing, .full: return connection.inbound.release(to: &calls.memory.pool)
                // A client that sends no more cannot open its windows, so it has left.
                case .ended: return connection.session.terminate(.none)
                case .broken: return calls.close(id)
                }
            }
            let count = min(connection.inbound.count, isDense ? HTTP2Connection.sliceBytes : .max)
            let input = ByteSlice(connection.inbound.bytes, connection.inbound.consume(count))
            let framesBefore = connection.session.frameCount
            input.withSpan { connection.session.receive($0, at: now) }
            isDense = connection.session.frameCount > framesBefore
            takeEvents(of: connection, in: input)
            guard calls.contains(id) else { return }
            connection.noteReceived(&calls)
            if connection.session.isOver { return }
            calls.budget.checkClock()
        } while !calls.budget.isOver && (readsLeft > 0 || !connection.inbound.isEmpty)
        calls.makeRunnable(id)
    }

    /// Sends the frames of all connections, each with one write.
    mutating func flushFrames() {
        if announcedPhase != (calls.phase.isLeaving, calls.phase.isStopping) { announceEnd() }
        while let id = calls.schedule.frames.connections.popLast() {
            guard calls.contains(id), let connection = calls[id].http2 else { continue }
            takeEvents(of: connection, in: ByteSlice([]))
            connection.flush(&calls)
        }
    }

    /// Tells the clients once that this node is shutting down. Later ones learn it with their first request.
    private mutating func announceEnd() {
        announcedPhase = (calls.phase.isLeaving, calls.phase.isStopping)
        for id in calls.ids where calls.contains(id) {
            calls[id].http2?.announceEnd(&calls)
            if calls[id].isListening, calls.phase.isStopping { calls.refuse(id, .shuttingDown) }
        }
    }

    private mutating func takeEvents(of connection: HTTP2Connection, in input: ByteSlice) {
        func call(in slot: Int, _ calls: borrowing CallTable) -> CallID? {
            guard slot < connection.streams.count, let id = connection.streams[slot] else { return nil }
            return calls.contains(id) ? id : nil
        }
        while calls.contains(connection.id), let event = connection.session.nextEvent() {
            switch event {
            case .request(let slot, let start):
                guard let id = call(in: slot, calls) ?? addCall(to: connection, in: slot) else {
                    connection.session.reset(start.id, .refusedStream)
                    continue
                }
                begin(id, start)
                if announcedPhase != (false, false), calls.contains(connection.id) {
                    connection.announceEnd(&calls)
                }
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

    /// Nil if the node has too many streams.
    private mutating func addCall(to connection: HTTP2Connection, in slot: Int) -> CallID? {
        guard calls.admitsStream() else { return nil }
        identity.group.streams.add(1, ordering: .relaxed)
        let stream = HTTP2Stream(of: connection, slot: slot)
        var call = Call(
            stream: stream, caller: calls[connection.id].caller?.forStream(), sink: ResponseSink(stream))
        let deadline = now + calls.settings.headTime.nanoseconds
        call.timer = (deadline, deadline)
        stream.call = calls.insert(call)
        while connection.streams.count <= slot { connection.streams.append(nil) }
        connection.streams[slot] = stream.call
        return stream.call
    }

    private mutating func begin(_ id: CallID, _ start: StreamStart) {
        guard let stream = calls[id].stream else { return }
        let connection = stream.connection
        let heads = connection.session.heads
        stream.head.append(bytes: heads.span.extracting(start.head))
        (stream.hasEnded, stream.endStatus, stream.endsWithoutLeader) = (false, nil, false)
        stream.requiresLeader = start.grpc?.requiresLeader == true
        calls[id].sender.isReserved = calls[connection.id].sender.isReserved
        calls[id].message.isGRPC = start.grpc != nil
        let head = stream.head
        do throws(MessageError) {
            // A head that is too large may have been cut short.
            guard try connection.parser.advance(head.span, limits: calls.limits.messages) else {
                throw MessageError(.headTooLarge, at: head.count)
            }
        } catch {
            connection.parser = RequestParser()
            stream.framer = ResponseFramer(start.id, isGRPC: start.grpc != nil)
            calls[id].message.bytes = ByteSlice(head)
            return calls.refuse(id, Refusal(error, limits: calls.limits.messages), closing: true)
        }
        calls[id].message.begin(connection.parser.head, ByteSlice(head))
        stream.framer = ResponseFramer(start.id, isHead: calls[id].message.isHead, isGRPC: start.grpc != nil)
        calls[id].message.surplus = start.hasBody ? -1 : 0
        calls[id].message.awaitsContinue = start.hasBody && connection.parser.head.expectation == .continue
        if let timeout = start.grpc?.timeoutNanoseconds { calls[id].expiresAt = now + timeout }
        calls.begin(id)
        guard calls.contains(id), calls[id].hasRequest, holdsInput(of: stream, id) else { return }
        if calls[id].isDuplex { completeRequest(id, body: []) }
        if !start.hasBody, calls.contains(id) { endBody(id) }
    }

    private mutating func receive(_ data: Span<UInt8>, _ id: CallID) {
        // The rest of a refused body is discarded until its time is over. After a reset, curl would drop the
        // response.
        guard let stream = calls[id].stream, calls[id].hasRequest else { return }
        calls[id].message.awaitsContinue = false
        // The messages of a duplex call pile up only while their client does not read the responses.
        let bytesMax = calls[id].request.bodyBytesMax
        guard stream.body.count + data.count <= (calls[id].isDuplex ? 4 * bytesMax : bytesMax) else {
            return refuseBody(id, calls[id].isDuplex ? .bodyMemoryFull : .tooLarge(bytesMax: bytesMax))
        }
        if stream.body.isEmpty { stream.pendingSince = now }
        stream.body.append(capacity: data.count) { $0.write(bytes: data) }
        guard holdsInput(of: stream, id), calls[id].isDuplex else { return }
        if stream.body.count > bytesMax, !EtcdAPI.hasMessages(id, calls) {
            return refuseBody(id, .tooLarge(bytesMax: bytesMax))
        }
        EtcdAPI.messagesArrived(id, &calls)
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
        if held <= 2 * HTTP2Stream.smallBytesMax || calls.hasMemory(for: 0, id) { return true }
        refuseBody(id, .bodyMemoryFull)
        return false
    }

    private mutating func refuseBody(_ id: CallID, _ refusal: Refusal) {
        if calls[id].etcd?.isStreaming == true { return calls.cutOff(id, EtcdError(grpc: refusal)) }
        // A further stream of this call would get the service's late reply.
        calls.refuse(id, refusal, closing: !calls[id].isReceiving)
    }

    private mutating func endBody(_ id: CallID) {
        guard let stream = calls[id].stream else { return }
        stream.hasEnded = true
        guard calls[id].hasRequest else { return }
        if calls[id].isDuplex { return EtcdAPI.messagesArrived(id, &calls) }
        completeRequest(id, body: stream.body)
    }

    private mutating func completeRequest(_ id: CallID, body: [UInt8]) {
        (calls[id].message.surplus, calls[id].message.awaitsContinue) = (0, false)
        calls[id].message.body = ByteSlice(body)
        calls.setDeadline(id, after: calls.settings.idleTime)
        guard calls[id].isReceiving else { return }
        calls.budget.noteStep()
        if calls.budget.isOver { calls.makeRunnable(id) } else { process(id) }
    }

    /// A call whose response is complete serves the slot's next stream. Any other one has lost its client.
    private mutating func closeStream(_ id: CallID, in slot: Int) {
        guard calls[id].isIdle, calls[id].stream?.framer.isComplete == true, calls[id].sink.isEmpty,
            !calls[id].sink.closesWhenSent, slot < HTTP2Connection.keptCallsMax
        else { return calls.dismiss(id) }
        calls.setDeadline(id, after: calls.settings.headTime)
    }
}
