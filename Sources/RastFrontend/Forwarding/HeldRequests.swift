// Requests that come while leadership changes: they wait for the next leader for a moment instead of failing.
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastService
internal import RastWire

/// Requests that were certainly not applied, and are tried again.
struct HeldRequests {
    struct Held {
        let token: SlotToken
        /// The client's answer if no leader comes in time.
        let failure: ServiceFailure
        let retryAt: UInt64
    }
    var requests: [Held] = []

    /// The pause before a request is tried again. A leader that transfers leadership refuses it until then.
    static let pause: UInt64 = 5_000_000
    static let pauseMax: UInt64 = 40_000_000
    /// The longest time that a request is kept.
    static let timeMax: UInt64 = 2_000_000_000

    /// When the next request is to be continued.
    var wakeAt: UInt64 { requests.map(\.retryAt).min() ?? .max }
}

extension Frontend {
    /// Keeps a request that has failed because leadership is changing. So a planned transfer fails no client.
    ///
    /// Two election timeouts are enough for most elections. Without a majority there is none, and the client
    /// gets the failure at once.
    ///
    /// - Returns: whether it does. Otherwise, the client is to get the failure.
    mutating func holds(_ slot: Int, _ failure: ServiceFailure) -> Bool {
        guard connections[slot].call.hasRequest, connections[slot].call.request.action.traits.contains(.held),
            connections[slot].remainder(connections[slot].incoming.parser.head) == .nothing
        else { return false }
        switch failure {
        case .noLeader(let noLeader):
            guard noLeader.reason == .election || noLeader.reason == .notLeading, noLeader.hasQuorum else {
                return false
            }
        case .notLeader(_, let url, _):
            // The leader is known by now. A client that may not be redirected is forwarded to it.
            // Another one waits until the URL is known too.
            if connections[slot].origin != nil || connections[slot].call.request.mayRedirect && url != nil {
                return false
            }
        case .timedOut, .storeFull, .refused: return false
        }
        if connections[slot].call.heldAt == 0 { connections[slot].call.heldAt = now }
        let age = now - min(now, connections[slot].call.heldAt)
        let timeout = connections[slot].call.request.timeoutMilliseconds * 1_000_000
        let election = min(2 * settings.electionTimeout.nanoseconds, HeldRequests.timeMax)
        if isStopping || age >= min(timeout, election) { return false }
        let pause = min(max(age, HeldRequests.pause), HeldRequests.pauseMax)
        connections[slot].state = .waiting
        schedule.held.requests.append(
            HeldRequests.Held(token: connections.token(at: slot), failure: failure, retryAt: now + pause))
        return true
    }

    /// As ``holds(_:_:)``, for the leader's response to a forwarded request: whether the leader has refused
    /// it because it leads no more.
    mutating func holds(_ slot: Int, refusedBy response: ForwardedResponse) -> Bool {
        guard response.unavailability == .noLeader || response.unavailability == .shuttingDown else {
            return false
        }
        return holds(
            slot, .noLeader(NoLeader(reason: .notLeading, reachable: [], missing: [], lastLeader: nil)))
    }

    /// Tries the held requests again once there is a leader. Their bytes are still in the buffer.
    public mutating func continueHeld() {
        if schedule.held.requests.isEmpty { return }
        let hasLeader = service.isLeader || service.otherLeader != nil
        let waiting = schedule.held.requests
        schedule.held.requests.removeAll(keepingCapacity: true)
        for request in waiting where connections.contains(request.token) {
            let slot = Int(request.token.slot)
            guard connections[slot].isWaiting else { continue }
            if now < request.retryAt {
                schedule.held.requests.append(request)
            } else if hasLeader || service.isRemoved {
                redispatch(slot)
            } else {
                // Waits on, or fails if its time is over.
                fail(slot, request.failure)
            }
        }
    }
}
