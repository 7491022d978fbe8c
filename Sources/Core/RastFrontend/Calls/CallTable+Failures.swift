// Refusals and failures as responses, and the count of all responses.
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire
internal import Synchronization

/// The part that all responses have in common, and the number of responses.
struct ResponseContext {
    /// The date and the node's id.
    private(set) var commonFields: CommonFields
    private var updatedAt: UInt64 = 0
    /// Responses that are not in the frontend's ``FrontendShare`` yet.
    fileprivate var uncounted: [(route: Route?, method: Method, status: Int, nanoseconds: UInt64)] = []

    init(node: NodeID) { commonFields = CommonFields(node: node.rawValue) }

    mutating func updateDate(at now: UInt64, _ clocks: any Clocks) {
        guard now >= updatedAt + FrontendTimes.dateRefresh else { return }
        updatedAt = now
        commonFields.setTime(secondsSince1970: Int(clocks.wallClockMilliseconds / 1_000))
    }
}

/// Sees the status of every response to a client of one route, also of those that its API has not written.
struct ResponseObserver {
    let route: Route
    let note: (Int, borrowing CallContext) -> Void
}

extension CallTable {
    /// Answers that there is no result, unless the call can go on: in another way, or with the next leader.
    mutating func fail(_ id: CallID, _ cause: ServiceFailure) {
        if recovers(id, from: cause) { return }
        let failure = calls[id].phase.failure(cause)
        if !calls[id].hasRequest || !forwarder.holds(id, failure, &self) { reject(id, failure) }
    }

    mutating func recovers(_ id: CallID, from cause: ServiceFailure) -> Bool {
        guard let handler = calls[id].handler else {
            guard calls[id].hasRequest, calls[id].request.action == .terraform else { return false }
            return withCall(id) { RestAPI.refusesTerraformLock(after: cause, $0) }
        }
        return withCall(id) { handler.recovers(from: cause, $0) }
    }

    /// Answers with a refusal. `closing`: nothing more can be read on the connection.
    mutating func refuse(_ id: CallID, _ refusal: Refusal, closing: Bool = false) {
        if refusal.deniesAccess { calls[id].caller?.audit { $0.isDenied = true } }
        // A peer would take the refusal for the response to an earlier request, which may be applied.
        guard calls[id].sink.peerRequests.isEmpty else {
            count(id, status: refusal.status)
            return stopReading(id)
        }
        reject(id, calls[id].phase.failure(.refused(refusal)), closing: closing)
    }

    /// Sends a failure, which may precede the end of its request.
    mutating func reject(_ id: CallID, _ failure: CallFailure, closing: Bool = false) {
        if calls[id].phase.isClosed { return }
        if calls[id].hasOpenStream { return interruptStream(id, .failure(failure.cause)) }
        if calls[id].handler?.hasLastingWrite == true { calls[id].phase.noteEarlierWrite() }
        let failure = calls[id].phase.failure(failure.cause)
        let isLast = closing || calls[id].message.isUnreadable
        noteResponse(id, status: calls[id].append(failure, writer(id, closing: isLast)))
        if let handler = calls[id].handler { withCall(id) { handler.cancel($0) } }
        if isLast { stopReading(id) } else { finish(id) }
    }

    /// Drops the request, and ends the connection or the stream after the responses that are written.
    mutating func stopReading(_ id: CallID) {
        endRequest(id)
        calls[id].sink.closesWhenSent = true
        flushLater(id)
    }

    // Counting --------------------------------------------------------------------------------------------

    /// Counts and audits a response, and logs a slow request.
    mutating func count(_ id: CallID, status: Int) {
        if calls[id].isFromPeer { return }
        guard calls[id].message.hasHead else { return responses.uncounted.append((nil, .other, status, 0)) }
        let duration = now - calls[id].startedAt
        let route = calls[id].hasRequest ? calls[id].request.route : uncheckedRoute(id)
        responses.uncounted.append((route, calls[id].message.head.method, status, duration))
        if route == observer.route { withCall(id) { [observer] in observer.note(status, $0) } }
        if access.settings.isAudited { audit(id, status: status) }
        if duration >= settings.slowRequest.nanoseconds { logSlow(id, status, duration) }
    }

    /// Inlined, it would copy the call for every response.
    @inline(never)
    private func uncheckedRoute(_ id: CallID) -> Route? { calls[id].route }

    @inline(never)
    private func logSlow(_ id: CallID, _ status: Int, _ duration: UInt64) {
        guard let foundedAt, now - foundedAt >= settings.slowRequest.nanoseconds else { return }
        let head = calls[id].message.head
        let line = calls[id].message.slice((head.methodName.lowerBound..<head.target.upperBound).prefix(200))
        let text = "\(String(decoding: line.copied, as: UTF8.self)) took \(duration / 1_000_000) ms"
        let result = "was answered with \(status). It came from \(sender(of: id))"
        host.log(LogMessage(.warning, "slow request: \(text) and \(result)", limitedAs: .slowRequests))
    }

    /// Adds this frontend's counts to the node's. It precedes the sending, so that a client with a response
    /// finds it in the metrics of any thread.
    mutating func shareCounts() {
        identity.share.watchers.store(watches.count, ordering: .relaxed)
        if responses.uncounted.isEmpty { return }
        identity.share.withCounts { counts in
            for one in responses.uncounted {
                counts.requests.observe(
                    one.route, one.method, status: one.status, nanoseconds: one.nanoseconds)
            }
        }
        responses.uncounted.removeAll(keepingCapacity: true)
    }
}
