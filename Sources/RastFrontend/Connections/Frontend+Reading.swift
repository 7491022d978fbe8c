// From a connection's bytes to complete requests: heads, bodies, and limits (RFC 9112, http-api.md §10).
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastWire

extension Frontend {
    /// The most reads from one connection in an iteration, for the sake of the others.
    private static let readsMax = 16

    /// The next need of a connection.
    enum NextStep {
        /// Its state has changed: another step follows.
        case next
        /// It needs more bytes.
        case read
        /// It waits for an event, a reply or a flush.
        case wait
    }

    /// Processes a connection's input as far as its bytes and limits allow.
    ///
    /// - Parameters:
    ///   - slot: the connection.
    ///   - isContinued: it was processed in this iteration already.
    mutating func process(_ slot: Int, isContinued: Bool = false) {
        let token = connections.token(at: slot)
        if !isContinued { connections[slot].readsLeft = Self.readsMax }
        while connections.contains(token) {
            switch step(slot) {
            case .next:
                budget.noteStep()
                guard budget.isOver, connections.contains(token) else { continue }
                // A forwarded request is begun at once: it has no socket that would bring it here again.
                if !connections[slot].isPeer, connections[slot].origin == nil {
                    makeRunnable(slot)
                    return
                }
            case .wait: return
            case .read:
                if connections[slot].readsLeft == 0 || defersLargeRead(slot) {
                    makeRunnable(slot)
                    return
                }
                connections[slot].readsLeft -= 1
                if !receive(slot) { return }
            }
        }
    }

    /// Whether a client's large body continues in the next iteration. One read of it can take milliseconds.
    private mutating func defersLargeRead(_ slot: Int) -> Bool {
        let count = connections[slot].inbound.count + connections[slot].incoming.decodedBody.count
        return count >= TimeBudget.largeBytes && connections[slot].mayRead && !connections[slot].isPeer
            && !budget.allowsLargeRead()
    }

    private mutating func step(_ slot: Int) -> NextStep {
        switch connections[slot].state {
        case .head: return readHead(slot)
        case .body: return readBody(slot)
        case .discarding(let bytes):
            let count = min(bytes, connections[slot].inbound.count)
            connections[slot].inbound.consume(count)
            connections[slot].state = count == bytes ? .head : .discarding(bytes: bytes - count)
            return count == bytes ? .next : .read
        case .waiting, .submitting, .forwarded: return .wait
        case .polling:
            continuePoll(slot)
            return .wait
        case .watching:
            continueWatch(slot)
            return .wait
        case .following:
            continueFollowing(slot)
            return .wait
        case .streaming(let list): return continueList(list, slot)
        case .compressing(let response):
            requestChunk(response, slot)
            return .wait
        case .closing:
            connections[slot].inbound.consume(connections[slot].inbound.count)
            return .read
        }
    }

    /// Reads once. Answers false if there is nothing more at present, or the connection is closed.
    private mutating func receive(_ slot: Int) -> Bool {
        guard connections[slot].mayRead else {
            connections[slot].inbound.shrinkToFit(to: &pool)
            return false
        }
        let wasIdle = connections[slot].inbound.isEmpty
        switch connections[slot].receive(&pool) {
        case .received(_, let mayHaveMore):
            if !mayHaveMore && !connections[slot].isEnding { connections[slot].mayRead = false }
            // A client that sends single bytes gains no time by it.
            if wasIdle, case .head = connections[slot].state {
                setDeadline(slot, after: headTime(isReserved: connections[slot].isReserved))
            }
            return true
        case .nothing:
            connections[slot].mayRead = false
            connections[slot].inbound.shrinkToFit(to: &pool)
            return false
        case .full:
            // The limits of heads and bodies are checked before a buffer grows. So this is a head that does
            // not end within the largest buffer.
            refuse(
                slot, Refusal(431, .headTooLarge, "The request's head is larger than 48 KiB."),
                closing: true)
            return true
        case .ended:
            connections[slot].mayRead = false
            endInput(slot)
            return false
        case .broken:
            close(slot)
            return false
        }
    }

    /// The client sends no more. Complete requests are still answered.
    private mutating func endInput(_ slot: Int) {
        connections[slot].isEnding = true
        guard !connections[slot].peerRequests.isEmpty || !connections[slot].outbound.isEmpty else {
            close(slot)
            return
        }
        // Discard an incomplete last request.
        endLong(slot)
        connections[slot].endCall()
        connections[slot].inbound.discard(to: &pool)
        connections[slot].state = .head
        updateMemory(slot)
        connections[slot].closesWhenSent = connections[slot].peerRequests.isEmpty
        connections[slot].closesAfterPeerRequests = true
        flushLater(slot)
    }

    private mutating func readHead(_ slot: Int) -> NextStep {
        if connections[slot].inbound.isEmpty {
            if connections[slot].isEnding && !connections[slot].mayRead { endInput(slot) }
            return .read
        }
        // A client that does not read its responses is not read from. A peer may have a limited number of
        // requests under way.
        if connections[slot].closesWhenSent || connections[slot].peerRequests.isFull { return .wait }
        if hasTooMuchUnsent(slot) { return .wait }
        do throws(MessageError) {
            let headLimits = connections[slot].origin == nil ? limits.messages : limits.forwardedMessages
            guard try connections[slot].parseHead(headLimits) else {
                connections[slot].inbound.reserve(Self.headBytesMax, whenFull: true, pool: &pool)
                updateMemory(slot)
                // The minimum buffer is granted even when all connections together hold too much.
                if connections[slot].bytesHeld > 0, !hasMemory(for: 0, slot) {
                    refuse(slot, .bodyMemoryFull, closing: true)
                    return .next
                }
                // A head that began behind another request has no more time than others.
                let time = headTime(isReserved: connections[slot].isReserved).nanoseconds
                setDeadline(slot, at: min(connections[slot].timer.deadline, now + time))
                return .read
            }
            connections[slot].incoming.hasHead = true
            connections[slot].call.startedAt = now
            connections[slot].state = .body
            return beginRequest(slot)
        } catch {
            refuse(slot, Refusal(error, limits: limits.messages), closing: true)
            return .next
        }
    }
    private static let headBytesMax = 49 << 10

    /// Waits for the body. One with a length is complete in the read buffer; chunks are decoded into a buffer
    /// of their own.
    private mutating func readBody(_ slot: Int) -> NextStep {
        guard connections[slot].incoming.hasHead else { return .wait }
        let start = connections[slot].incoming.parser.head.count
        switch connections[slot].incoming.parser.head.framing {
        case .none: return dispatch(slot, connections[slot].slice(start..<start))
        case .length(let length):
            let end = start + length
            guard connections[slot].inbound.count >= end else { return awaitBody(slot, end) }
            return dispatch(slot, connections[slot].slice(start..<end))
        case .chunked:
            do throws(MessageError) {
                guard try connections[slot].decodeBody() else { return awaitChunks(slot, start) }
                return dispatch(slot, ByteSlice(connections[slot].incoming.decodedBody))
            } catch {
                let bytesMax = connections[slot].call.request.bodyBytesMax
                refuse(
                    slot, Refusal(error, limits: limits.messages, bodyBytesMax: bytesMax),
                    closing: true)
                return .next
            }
        }
    }

    /// Waits for a body that ends `end` bytes after the beginning of its request.
    private mutating func awaitBody(_ slot: Int, _ end: Int) -> NextStep {
        // The buffer grows with the bytes that arrive: a client that announces much and sends nothing holds
        // nothing.
        let count = connections[slot].inbound.count
        let held = connections[slot].inbound.bytesHeld
        let capacity = ReceiveBuffer.capacity(holding: count, of: end, bytesHeld: held)
        if capacity > max(held, BufferPool.bufferBytes), !hasMemory(for: capacity - held, slot) {
            refuse(slot, .bodyMemoryFull)
            return .next
        }
        connections[slot].inbound.reserve(capacity, pool: &pool)
        updateMemory(slot)
        setBodyDeadline(slot, count)
        return .read
    }

    /// Waits for further chunks. Those that have arrived are decoded.
    private mutating func awaitChunks(_ slot: Int, _ headBytes: Int) -> NextStep {
        // Small bodies fit in the buffer that every connection may have.
        let isLarge = connections[slot].incoming.decodedBody.count >= BufferPool.bufferBytes / 2
        let capacity = isLarge ? Self.chunkBytes : BufferPool.bufferBytes / 4
        connections[slot].inbound.reserve(max(headBytes + capacity, BufferPool.bufferBytes), pool: &pool)
        updateMemory(slot)
        if isLarge, !hasMemory(for: 0, slot) {
            refuse(slot, .bodyMemoryFull)
            return .next
        }
        setBodyDeadline(slot, connections[slot].incoming.decodedBody.count)
        return .read
    }
    private static let chunkBytes = 64 << 10

    /// A body has the time of a head, and another second for each 16 KiB that have arrived.
    private mutating func setBodyDeadline(_ slot: Int, _ count: Int) {
        let earned = UInt64(count) * (1_000_000_000 / Self.bodyBytesPerSecond)
        setDeadline(
            slot, at: connections[slot].call.startedAt + settings.headTime.nanoseconds + earned)
    }
    private static let bodyBytesPerSecond: UInt64 = 16 << 10

    /// The request is answered, or the service has all of it: its bytes are not needed any more.
    mutating func finishRequest(_ slot: Int) {
        guard connections[slot].incoming.hasHead else { return }
        let count = min(connections[slot].incoming.byteCount, connections[slot].inbound.count)
        connections[slot].inbound.consume(count)
        let isLast = isLeaving && !connections[slot].isPeer && connections[slot].inbound.isEmpty
        if !connections[slot].incoming.parser.head.keepAlive || isLast
            || connections[slot].isEnding && !connections[slot].mayRead
                && connections[slot].inbound.isEmpty
        {
            connections[slot].closesWhenSent = true
        }
        endLong(slot)
        connections[slot].endCall()
        connections[slot].inbound.release(to: &pool)
        if connections[slot].load.bytesCounted > 0 { updateMemory(slot) }
        connections[slot].state = .head
        if connections[slot].isPeer {
            setDeadline(slot, after: Self.peerIdleTime)
        } else {
            let isReserved = connections[slot].isReserved
            setDeadline(slot, after: isReserved ? headTime(isReserved: true) : settings.idleTime)
        }
    }
    private static let peerIdleTime = Interval.milliseconds(600_000)
}
