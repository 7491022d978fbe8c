// Writes responses to the sinks of calls, and sends them (http-api.md §2, §5, §10).
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastService
internal import RastWire

extension CallTable {
    /// Appends a response or its head, and returns the status.
    typealias Writing = (ResponseWriter, inout [UInt8]) -> Int

    /// The writer of a call's response.
    func writer(_ id: CallID, closing: Bool = false) -> ResponseWriter {
        var options = ResponseOptions(
            for: calls[id].route, isHead: calls[id].message.isHead, isGRPC: calls[id].message.isGRPC)
        // The node that the client has asked adds the rest.
        if calls[id].isFromPeer || options.isForGRPC {
            return ResponseWriter(.bare, options, now: service.clusterTime)
        }
        // After a response that announces the end of the connection, no request that has arrived may be
        // carried out (RFC 9112 §9.6).
        let isLast = closing || phase.isStopping || phase.isLeaving && calls[id].message.surplus <= 0
        options.keepAlive = !isLast && calls[id].message.hasHead && calls[id].message.head.keepAlive
        options.isVersion10 = calls[id].sink.framing == .untilClose
        if case .watch = calls[id].request.route { return writer(forBrowser: id, options) }
        if limits.requests.originPolicy != nil { return writer(forBrowser: id, options) }
        return ResponseWriter(responses.commonFields, options, now: service.clusterTime)
    }

    func encoder(_ id: CallID) -> ResponseEncoder {
        ResponseEncoder(writer: writer(id), speaksGRPC: calls[id].speaksGRPC)
    }

    /// Adapts a writer to an `EventSource`, and to a web page that --allow-origin accepts.
    @inline(never)
    private func writer(forBrowser id: CallID, _ options: ResponseOptions) -> ResponseWriter {
        let message = calls[id].message
        var (options, fields) = (options, responses.commonFields)
        message.bytes.withSpan {
            if message.hasHead, case .watch = calls[id].request.route {
                options.isForEventSource = ResponseOptions.isEventSource(message.head, in: $0)
            }
            guard let policy = limits.requests.originPolicy else { return }
            fields =
                message.hasHead
                ? policy.fields(fields, for: message.head, in: $0) : policy.fields(fields, forIncomplete: $0)
        }
        return ResponseWriter(fields, options, now: service.clusterTime)
    }

    // Complete responses ----------------------------------------------------------------------------------

    /// Writes a complete response. Without memory for a large one, the client gets `429` instead.
    mutating func respond(_ id: CallID, _ write: Writing) {
        let start = calls[id].sink.buffer.bytes.count
        let status = write(writer(id), &calls[id].sink.buffer.bytes)
        guard reserve(ifLarge: calls[id].sink.buffer.bytes.count - start, for: id) else {
            calls[id].sink.buffer.truncate(from: start)
            return refuse(id, .bodyMemoryFull)
        }
        noteResponse(id, status: status)
        finish(id)
        sendIfLarge(id)
    }

    /// The same for a response that is a value. One that `isReplaceable` may be refused for lack of memory.
    mutating func respond(_ id: CallID, _ response: Response, isReplaceable: Bool) {
        if isReplaceable, !reserve(ifLarge: response.bytes, for: id) {
            return refuse(id, .bodyMemoryFull)
        }
        append(id, response)
        finish(id)
        sendIfLarge(id)
    }

    /// Passes on the leader's response.
    mutating func respond(_ id: CallID, _ response: ForwardedResponse) {
        let count = response.bytes.count
        // The leader has executed the request. To keep its response for later would take the memory too.
        if count > TimeBudget.largeBytes, !reserve(shares.required(for: count), for: id) {
            return refuse(id, .bodyMemoryFull)
        }
        if calls[id].speaksGRPC { return respond(id, Response(grpc: response), isReplaceable: false) }
        let (bytes, writer) = (response.bytes.bytes, writer(id))
        writer.append(
            forwarded: bytes.span.extracting(response.bytes.range), to: &calls[id].sink.buffer.bytes)
        noteResponse(id, status: response.status)
        finish(id)
        sendIfLarge(id)
    }

    /// Writes the response to an applied write, which is never replaced.
    mutating func acknowledge(_ id: CallID, _ write: Writing) {
        append(id, write)
        finish(id)
    }

    /// Writes a response or its head, and counts it.
    mutating func append(_ id: CallID, closing: Bool = false, _ write: Writing) {
        let status = write(writer(id, closing: closing), &calls[id].sink.buffer.bytes)
        noteResponse(id, status: status)
    }

    mutating func append(_ id: CallID, _ response: Response) {
        switch response {
        case .message(let message, _) where calls[id].speaksGRPC:
            calls[id].sink.buffer.append(whole: message.joined)
            calls[id].stream?.end = .success
            noteResponse(id, status: 200)
        case .message(let message, let written):
            append(id) { $0.append(message: message.joined, written: written, to: &$1) }
        case .http, .error:
            let encoded = encoder(id).encode(response)
            calls[id].sink.buffer.append(whole: encoded.text.joined)
            calls[id].stream?.end = encoded.end
            noteResponse(id, status: encoded.status)
        }
    }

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
        setDeadline(id, after: surplus < 0 ? settings.headTime : sender.isPeer ? Self.peerIdleTime : idleTime)
    }
    private static let peerIdleTime = Interval.milliseconds(600_000)

    /// Drops the request, with the memory that it holds.
    mutating func endRequest(_ id: CallID) {
        if calls[id].isLong { scheduler.endLong(&calls[id]) }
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
        if calls[id].phase.isPolling || calls[id].phase.isListening || calls[id].phase.isForwarded { return }
        setDeadline(id, at: max(calls[id].deadline.at, now + settings.idleTime.nanoseconds))
    }
}
