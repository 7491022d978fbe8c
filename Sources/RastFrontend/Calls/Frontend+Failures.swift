// Refusals and failures as responses, and the count of all responses.
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastService
internal import RastWire
internal import Synchronization

extension Frontend {
    /// Answers that there is no result: where else to ask, or what is known of the outcome.
    mutating func fail(_ slot: Int, _ failure: ServiceFailure) {
        if connections[slot].call.etcd?.isStreaming == true { return stopReading(slot) }
        if holds(slot, failure) { return }
        guard let head = connections[slot].head, let request = connections[slot].request else { return }
        let isUnreadable = connections[slot].remainder(head) == .unreadable
        let mayRedirect = request.mayRedirect && connections[slot].origin == nil
        continueBeforeRefusal(slot)
        let answer = writer(slot, closing: isUnreadable)
        let start = connections[slot].outbound.bytes.count
        switch failure {
        case .notLeader(let leader, let url?, _) where mayRedirect:
            let bytes = connections[slot].inbound.bytes
            answer.appendRedirect(
                leader: leader.rawValue, url: Array(url.utf8).span, head: head,
                in: bytes.span.extracting(connections[slot].inbound.unread),
                to: &connections[slot].outbound.bytes)
        case .notLeader(_, _, let noLeader), .noLeader(let noLeader):
            answer.append(noLeader, to: &connections[slot].outbound.bytes)
        case .timedOut(let outcome):
            answer.appendTimeout(
                request.action.traits.contains(.read) ? nil : outcome, to: &connections[slot].outbound.bytes)
        case .storeFull(let bytes, let bytesMax):
            answer.appendStoreFull(
                bytes: UInt64(bytes), bytesMax: UInt64(bytesMax), to: &connections[slot].outbound.bytes)
        case .refused(let refusal): answer.append(refusal, to: &connections[slot].outbound.bytes)
        }
        endProblem(slot, from: start, isUnreadable: isUnreadable)
    }

    /// Answers with a refusal. `closing`: nothing more can be read on the connection.
    mutating func refuse(_ slot: Int, _ refusal: Refusal, closing: Bool) {
        // A stream that has begun can only be cut off.
        if connections[slot].call.etcd?.isStreaming == true { return stopReading(slot) }
        // A peer would take the refusal for the response to an earlier request, which may be applied.
        guard connections[slot].peerRequests.isEmpty else {
            count(slot, status: refusal.status)
            return stopReading(slot)
        }
        var isUnreadable = true
        if !closing, let head = connections[slot].head {
            isUnreadable = connections[slot].remainder(head) == .unreadable
        }
        // A caller without access is not invited to send its body, unless it would hang otherwise.
        if !refusal.deniesAccess
            || connections[slot].field(named: "user-agent")?.starts(with: "Java".utf8) == true
        {
            continueBeforeRefusal(slot)
        }
        let answer = writer(slot, closing: isUnreadable)
        let start = connections[slot].outbound.bytes.count
        if refusal.code == .unauthorized {
            let offersBasic = connections[slot].field(named: "x-requested-with") == nil
            answer.appendUnauthorized(
                refusal, offersBasic: offersBasic, to: &connections[slot].outbound.bytes)
        } else {
            answer.append(refusal, to: &connections[slot].outbound.bytes)
        }
        endProblem(slot, from: start, isUnreadable: isUnreadable)
    }

    /// Sends `100 Continue` before a refusal if the client waits for it.
    ///
    /// Without it, Java 17's HttpClient never returns. Other clients see the refusal at the same moment, and
    /// stop sending. If a body is much larger than usual, the refusal comes without it, so that none is sent.
    private mutating func continueBeforeRefusal(_ slot: Int) {
        guard connections[slot].awaitsContinue else { return }
        if case .length(let length) = connections[slot].incoming.parser.head.framing,
            length > Self.continuedBytesMax
        {
            return
        }
        connections[slot].appendContinue()
    }
    private static let continuedBytesMax = 8 << 20

    /// The response is written, perhaps before the request was complete.
    private mutating func endProblem(_ slot: Int, from start: Int, isUnreadable: Bool) {
        count(slot, from: start)
        if let exchange = connections[slot].call.etcd, exchange.standing != nil {
            // A further request of this connection would get the reply to the withdrawal.
            EtcdAPI.withdraw(exchange, slot, &self)
            return stopReading(slot)
        }
        if isUnreadable { return stopReading(slot) }
        flushLater(slot)
        guard let head = connections[slot].head,
            case .missing(let bytes) = connections[slot].remainder(head)
        else {
            finishRequest(slot)
            return
        }
        finishRequest(slot)
        connections[slot].state = .discarding(bytes: bytes)
        setDeadline(slot, after: settings.headTime)
    }

    /// Drops the request under way, and ends the connection after the responses that are written.
    private mutating func stopReading(_ slot: Int) {
        flushLater(slot)
        endLong(slot)
        connections[slot].endCall()
        connections[slot].inbound.discard(to: &pool)
        updateMemory(slot)
        connections[slot].closesWhenSent = true
        connections[slot].state = .head
    }

    // Counting --------------------------------------------------------------------------------------------

    /// Counts the response that begins at `start` of the output, and logs a slow request.
    mutating func count(_ slot: Int, from start: Int) {
        count(slot, status: connections[slot].status(at: start))
    }

    mutating func count(_ slot: Int, status: Int) {
        guard connections[slot].origin == nil else { return }
        // Without a head there is no request, and no time.
        let hasHead = connections[slot].incoming.hasHead
        let duration = hasHead ? now - connections[slot].call.startedAt : 0
        let method = hasHead ? connections[slot].incoming.parser.head.method : .other
        responses.uncounted.append((route(slot), method, status, duration))
        if access.settings.isAudited { audit(slot, status: status) }
        if duration >= settings.slowRequest.nanoseconds { logSlow(slot, status, duration) }
    }

    /// Adds this frontend's counts to the node's. It precedes the sending, so that a client with a response
    /// finds it in the metrics of any thread.
    mutating func shareCounts() {
        identity.share.watchers.store(watches.table.count, ordering: .relaxed)
        if responses.uncounted.isEmpty { return }
        identity.group.requestCounts.withLock { counts in
            for one in responses.uncounted {
                counts.observe(one.route, one.method, status: one.status, nanoseconds: one.nanoseconds)
            }
        }
        responses.uncounted.removeAll(keepingCapacity: true)
    }

    func route(_ slot: Int) -> Route? {
        if connections[slot].call.hasRequest { return connections[slot].call.request.route }
        guard let head = connections[slot].head, head.form == .origin || head.form == .absolute else {
            return nil
        }
        let bytes = connections[slot].inbound.bytes
        return Route.find(bytes.span.extracting(connections[slot].inbound.unread).extracting(head.path))
    }

    private func logSlow(_ slot: Int, _ status: Int, _ duration: UInt64) {
        guard let head = connections[slot].head else { return }
        let line = connections[slot].slice(head.methodName.lowerBound..<head.target.upperBound)
        let text = String(decoding: line.bytes[line.range].prefix(200), as: UTF8.self)
        host.log(
            LogMessage(
                .warning,
                "slow request: \(text) took \(duration / 1_000_000) ms and was answered with \(status)",
                limitedAs: .slowRequests))
    }
}
