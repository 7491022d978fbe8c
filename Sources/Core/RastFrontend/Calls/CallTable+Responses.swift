// Writes responses to the sinks of calls, and sends them (http-api.md §2, §5, §10).
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

extension CallTable {
    /// Appends a response or its head, and returns the status.
    typealias Writing = (ResponseWriter, inout [UInt8]) -> Int

    /// The writer of a call's response.
    func writer(_ id: CallID, closing: Bool = false) -> ResponseWriter {
        // After a response that announces the end of the connection, no request that has arrived may be
        // carried out (RFC 9112 §9.6).
        let isLast = closing || phase.isStopping || phase.isLeaving && calls[id].message.surplus <= 0
        return calls[id].writer(
            responses.commonFields, isLast: isLast, limits.requests.originPolicy, now: service.clusterTime)
    }

    // Complete responses ----------------------------------------------------------------------------------

    /// Writes a complete response. Without memory for a large one to a read, the client gets `429` instead.
    mutating func respond(_ id: CallID, _ write: Writing) {
        let start = calls[id].sink.buffer.bytes.count
        let status = write(writer(id), &calls[id].sink.buffer.bytes)
        guard mayRespond(id, bytes: calls[id].sink.buffer.bytes.count - start) else {
            calls[id].sink.buffer.truncate(from: start)
            return refuse(id, .bodyMemoryFull)
        }
        complete(id, status: status)
    }

    /// The same for a response that is a value.
    mutating func respond(_ id: CallID, _ response: Response) {
        guard mayRespond(id, bytes: response.bytes) else { return refuse(id, .bodyMemoryFull) }
        let status =
            if let status = calls[id].append(bare: response) { status } else {
                calls[id].append(response, writer(id))
            }
        complete(id, status: status)
    }

    /// Passes on the leader's response.
    mutating func respond(_ id: CallID, _ response: ForwardedResponse) {
        let count = response.bytes.count
        // The leader has executed the request. To keep its response for later would take the memory too.
        if count > TimeBudget.largeBytes, !reserve(shares.required(for: count), for: id) {
            return refuse(id, .bodyMemoryFull)
        }
        complete(id, status: calls[id].append(response, writer(id)))
    }

    /// This node's own response to a write is never replaced: it is the only record of the write's result.
    @inline(__always)
    private mutating func mayRespond(_ id: CallID, bytes: Int) -> Bool {
        calls[id].phase.mayHaveWritten || reserve(ifLarge: bytes, for: id)
    }

    @inline(__always)
    private mutating func complete(_ id: CallID, status: Int) {
        noteResponse(id, status: status)
        finish(id)
        sendIfLarge(id)
    }

    /// Counts a response, or its head, that is in the sink.
    mutating func noteResponse(_ id: CallID, status: Int) {
        count(id, status: status)
        flushLater(id)
    }

    /// The request is answered, or the service has all of it. The next one may follow.
    mutating func finish(_ id: CallID) {
        guard calls[id].message.hasHead else { return }
        let (sender, surplus) = (calls[id].sender, calls[id].message.surplus)
        if !calls[id].message.head.keepAlive || phase.isLeaving && !sender.isPeer && surplus <= 0 {
            calls[id].sink.closesWhenSent = true
        }
        endRequest(id)
        let idleTime = sender.isReserved ? headTime(isReserved: true) : settings.idleTime
        // The rest of a refused body is discarded, and has the time of a head.
        setDeadline(
            id, after: surplus < 0 ? settings.headTime : sender.isPeer ? FrontendTimes.peerIdle : idleTime)
    }

    /// Drops the request, with the memory that it holds.
    mutating func endRequest(_ id: CallID) {
        if calls[id].turn != nil { scheduler.endLong(&calls[id]) }
        if calls[id].waiter != nil { endWait(id) }
        calls[id].clear()
        if calls[id].memory.bytesCounted > 0 { updateMemory(id) }
    }

    // Sending ---------------------------------------------------------------------------------------------

    /// Has the output sent at the end of the iteration.
    mutating func flushLater(_ id: CallID) {
        if exchange(&calls[id].sink.isUnflushed, with: true) { return }
        if calls[id].isFromPeer {
            schedule.forwardedResponses.append(id)
        } else {
            schedule.unflushed.append(id)
        }
    }

    /// Has a large output sent in parts, in turn with those of others.
    mutating func sendLater(_ id: CallID) {
        if !exchange(&calls[id].sink.isSending, with: true) { schedule.sending.append(id) }
    }

    /// Sends a large response at once, so that only the part counts that the kernel does not take.
    mutating func sendIfLarge(_ id: CallID) {
        guard calls[id].sink.buffer.count > BufferPool.bufferBytes else { return }
        // Any other result is handled when the iteration's flush tries again.
        if calls[id].sink.send() == .blocked { noteBlocked(id) } else { updateMemory(id) }
    }

    /// Sends the output, and continues a call that has waited for that. Returns whether everything is sent.
    @discardableResult
    mutating func flush(_ id: CallID) -> Bool {
        guard isOpen(id) else { return false }
        switch calls[id].sink.send() {
        case .blocked:
            extendDeadline(id)
            noteBlocked(id)
            if mustBeCutOff(id) { close(id) }
        case .paused:
            extendDeadline(id)
            sendLater(id)
        case .broken: close(id)
        case .sent:
            if calls[id].sink.noteSent() { calls[id].pin?.noteSent(at: now) }
            if calls[id].memory.bytesCounted > 0 { updateMemory(id) }
            if let waiter = calls[id].waiter { noteSent(to: waiter) }
            return true
        }
        return false
    }

    private mutating func noteBlocked(_ id: CallID) {
        calls[id].sink.noteBlocked(at: now)
        calls[id].pin?.noteBlocked(at: now)
        updateMemory(id)
    }

    /// The kernel is still to take a part of the output: the client has as much time as an idle one.
    private mutating func extendDeadline(_ id: CallID) {
        // The deadline is that of the next request, or the next moment at which an open stream is looked at.
        if calls[id].phase.isPolling || calls[id].phase.isListening { return }
        setDeadline(id, at: max(calls[id].deadline.at, now + settings.idleTime.nanoseconds))
    }
}
