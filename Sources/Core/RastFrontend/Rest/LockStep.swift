// The steps of a lock request that only the leader can execute, and their results on any node.
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

/// One request to the leader. A follower forwards it as the HTTP request that a client would send for it, so
/// the leader may run either release. A report of a place is forwarded as the request for the lock itself.
enum LockStep {
    /// The key for which a lease is granted.
    enum Purpose { case place, lock }

    case grant(for: Purpose)
    case write(LockRequest.Write)
    case renew(lease: UInt64)
    case revoke(lease: UInt64)
    /// Tells the leader that the waiter at this lease's place is still asking.
    case report(lease: UInt64)

    enum Outcome {
        case granted(lease: UInt64)
        /// The step has succeeded. A key that it has created has this revision.
        case done(Revision)
        case conditionFailed
        case leaseNotFound
        /// The leader has answered that it cannot execute the step at present.
        case unavailable
        case refused
    }

    /// The lease that must exist for the step.
    var lease: UInt64? {
        switch self {
        case .grant: nil
        case .write(.join(let lease)), .write(.take(let lease, _)), .write(.reclaim(let lease)),
            .renew(let lease), .revoke(let lease), .report(let lease):
            lease
        }
    }

    var takesLock: Bool { if case .write(.take) = self { true } else { false } }

    func send(for lock: LockRequest, _ call: borrowing CallContext) {
        let leader = call.otherLeader
        func forward(to leader: NodeID, _ target: String, _ body: [UInt8] = [], _ kind: Forwarding.Kind) {
            let separator = target.utf8.contains(UInt8(ascii: "?")) ? "&" : "?"
            let line = "\(target)\(separator)timeout=\(call.request.timeoutMilliseconds)ms"
            call.forward(to: leader, as: SubstituteRequest(line: Array(line.utf8)), ByteSlice(body), kind)
        }
        switch self {
        case .grant(let purpose):
            let ttl = min(lock.ttlMilliseconds, purpose == .place ? LockRequest.waitingMillisecondsMax : .max)
            guard let leader else {
                return call.write(.grant(LeaseRequest(id: nil, ttlMilliseconds: ttl), nil))
            }
            forward(to: leader, "POST /leases", Array(#"{"ttl":"\#(ttl)ms"}"#.utf8), .write)
        case .write(let write):
            let type = call.request.contentType.map { call.message.slice($0).copied } ?? []
            let document = lock.document(of: write, value: call.body.copied, contentType: type)
            if let leader { return forward(to: leader, "POST /txn", document, .write) }
            do throws(Refusal) {
                let limit = call.settings.valueBytesMax
                call.write(.transact(try Transaction(reading: document.span, valueBytesMax: limit), nil))
            } catch {
                call.refuse(error)
            }
        case .renew(let lease):
            if let leader { return forward(to: leader, "POST /leases/\(lease)/keepalive", [], .repeatable) }
            call.ask(.read(.keepAlive(lease: lease, since: Instant(nanoseconds: call.now)), .onLeader))
        case .revoke(let lease):
            if let leader { return forward(to: leader, "DELETE /leases/\(lease)", [], .write) }
            call.write(.revoke(lease: lease, within: nil, nil))
        case .report(let lease):
            if let leader {
                let path = String(decoding: call.message.slice(call.message.head.path).copied, as: UTF8.self)
                return forward(to: leader, "POST \(path)?lease=\(lease)", [], .repeatable)
            }
            let place = lock.queue.placeKey(of: lease)
            call.ask(.read(.keepPlace(place, since: Instant(nanoseconds: call.now)), .onLeader))
        }
    }

    /// Interprets this node's result of the step, or the leader's response. Nil for any other result.
    func outcome(of result: ServiceResult) -> Outcome? {
        switch result {
        case .written(.granted(let lease, _), _): .granted(lease: lease)
        case .written(.transacted(let reply), _): reply.succeeded ? .done(reply.revision) : .conditionFailed
        case .written(.revoked, let revision): .done(revision)
        case .leases(let store, _): .done(store.revision)
        case .record(_, let revision, _): .done(revision)
        case .written(.leaseNotFound, _), .leaseNotFound: .leaseNotFound
        case .written: .refused
        case .leaderResponse(let response): outcome(of: response)
        default: nil
        }
    }

    private func outcome(of response: ForwardedResponse) -> Outcome {
        switch (self, response.status) {
        case (.grant, 201): response.grantedLease.flatMap { UInt64($0) }.map(Outcome.granted) ?? .refused
        case (.write, 200):
            response.body.withSpan { LockRequest.revision(ofWriteAnswered: $0) }.map(Outcome.done)
                ?? .conditionFailed
        case (_, 200): response.revision.map(Outcome.done) ?? .refused
        case (.report, 404): .conditionFailed
        case (.write, 409), (_, 404): .leaseNotFound
        case (_, 429), (_, 503), (_, 504): .unavailable
        default: .refused
        }
    }
}
