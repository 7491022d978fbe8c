// Large responses of transactions, leases and etcd's API: sent in parts, within the memory limit
// (http-api.md §10).

internal import RastAPI
internal import RastIO
internal import RastKeyValue
internal import RastService

extension Frontend {
    /// Has another thread make a response, and sends it as fast as the client takes it.
    ///
    /// - Parameters:
    ///   - slot: the connection.
    ///   - purpose: decides what happens without memory.
    ///   - bytes: its approximate size.
    ///   - make: returns the response with its head.
    mutating func respondInParts(
        _ slot: Int, _ purpose: PartedResponse.ResponsePurpose, bytes: Int,
        _ make: @escaping @Sendable (ResponseWriter) -> PartedText
    ) {
        let isForwarded = connections[slot].origin != nil
        let reserved = reservedBytes(forParts: bytes, slot)
        if purpose == .read, !isForwarded, !hasMemory(for: reserved, slot) {
            return refuse(slot, .bodyMemoryFull)
        }
        let wholeBytesMax = max(
            shares.required(for: .max), Transaction.answerBytesMax + TimeBudget.largeBytes)
        let answer = writer(slot)
        let parts = PartedResponse(purpose, wholeBytesMax: isForwarded ? wholeBytesMax : nil) { make(answer) }
        let response = BackgroundResponse(parts, .parts(parts), bytesHeld: 0, chunkBytes: reserved)
        setDeadline(slot, after: settings.idleTime)
        send(response, slot)
    }

    /// The free memory that a response of about this size needs to begin.
    func reservedBytes(forParts bytes: Int, _ slot: Int) -> Int {
        shares.required(
            for: PartedResponse.reservedBytes(
                for: bytes, valueBytesMax: settings.valueBytesMax,
                isWhole: connections[slot].origin != nil))
    }

    /// Whether the large response to a forwarded request may be made now; true for other requests.
    ///
    /// Responses go to a peer in order. One that is made early would hold memory that an earlier one awaits.
    func isNextForPeer(_ slot: Int) -> Bool {
        guard let origin = connections[slot].origin, connections.contains(origin.connection) else {
            return true
        }
        let peer = Int(origin.connection.slot)
        return connections[peer].peerRequests.isFirst(origin.number)
            && connections[peer].outbound.count < Connection.unsentBytesMax
    }

    /// Whether the connection of a forwarded request has ended.
    func hasLostPeer(_ slot: Int) -> Bool {
        connections[slot].origin.map { !connections.contains($0.connection) } ?? false
    }

    /// Whether the response to a forwarded request has waited for memory so long that it is dropped, for the
    /// sake of the peer's later requests. The time behind the peer's earlier requests does not count.
    func delaysPeer(_ slot: Int) -> Bool {
        guard let origin = connections[slot].origin, connections.contains(origin.connection),
            case .compressing(let response) = connections[slot].state
        else { return false }
        let peer = Int(origin.connection.slot)
        if !connections[peer].peerRequests.isFirst(origin.number) { response.beganAt = now }
        return now >= response.beganAt + Self.peerDelayMax
            && !connections[peer].peerRequests.isLast(origin.number)
    }

    private static let peerDelayMax: UInt64 = 1_000_000_000

    /// Sends a part that the other thread has made.
    mutating func take(
        _ part: [UInt8]?, of parts: PartedResponse, _ response: BackgroundResponse, _ slot: Int
    ) {
        guard let part, parts.hasBegun || admits(part, of: parts, response, slot) else {
            return abandon(slot)
        }
        if !parts.hasBegun, parts.purpose != .messages {
            if parts.purpose == .read, isTimedOut(slot) {
                endStream(slot)
                makeRunnable(slot)
                return fail(slot, .timedOut(.notApplied))
            }
            count(slot, status: Connection.status(of: part))
            endLong(slot)
        }
        parts.hasBegun = true
        if connections[slot].origin == nil {
            connections[slot].outbound.append(part, 0..<part.count)
        } else {
            connections[slot].outbound.append(whole: part)
        }
        if parts.text.isOver {
            endStream(slot)
            if parts.purpose == .messages { follow(slot) } else { finishRequest(slot) }
            makeRunnable(slot)
        }
        sendIfLarge(slot)
        updateMemory(slot)
    }

    /// Replaces the estimate of a response's memory by its real needs, which it keeps until its end.
    /// Returns false for a read that needs more than there is.
    private mutating func admits(
        _ first: [UInt8], of parts: PartedResponse, _ response: BackgroundResponse, _ slot: Int
    ) -> Bool {
        let partBytes = max(first.count, parts.text.partBytesMax)
        let more = shares.required(for: parts.text.bytesHeld + partBytes) - response.reservedBytes
        if parts.purpose == .read, more > BufferPool.bufferBytes, !hasMemory(for: more, slot) { return false }
        (response.bytesHeld, response.reservedBytes) = (parts.text.bytesHeld, partBytes)
        connections[slot].call.pin?.bytesMax = parts.text.sharedBytes
        return true
    }

    /// Ends a response for which there is no memory. A write is never reported as not applied.
    mutating func abandon(_ slot: Int) {
        guard case .compressing(let response) = connections[slot].state else { return close(slot) }
        var isRead = true
        switch response.kind {
        case .backup, .list: return close(slot)
        case .complete, .large, .past: break
        case .parts(let parts):
            if parts.hasBegun || parts.purpose == .messages { return close(slot) }
            isRead = parts.purpose == .read
        }
        // A chunk that is still being made would be taken for one of the next request.
        if response.isBusy {
            response.isAbandoned = true
            return
        }
        endStream(slot)
        updateMemory(slot)
        if isRead { refuse(slot, .bodyMemoryFull) } else { fail(slot, .timedOut(.unknown)) }
        makeRunnable(slot)
    }

    // Copies of the store ---------------------------------------------------------------------------------

    /// Handles a result with a copy of the store, and keeps its pin if the response goes on.
    mutating func take(_ result: ServiceResult, pinnedBy pin: StorePin, _ slot: Int) {
        let token = connections.token(at: slot)
        connections[slot].call.pin = pin
        take(result, slot)
        guard connections.contains(token) else { return }
        var isNeeded = connections[slot].isStreaming
        if case .currentKeys = connections[slot].watcher?.mode { isNeeded = true }
        connections[slot].call.pin = isNeeded ? pin : nil
        if isNeeded, pin.isRevoked { abandon(slot) }
    }

    /// Ends the responses whose copies of the store hold too much.
    mutating func abandonRevoked() {
        guard memory.takeRevocations() else { return }
        for slot in 0..<connections.limit
        where connections.isTaken(slot) && connections[slot].call.pin?.isRevoked == true {
            abandon(slot)
        }
    }
}
