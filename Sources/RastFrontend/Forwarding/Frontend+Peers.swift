// Peers' requests on this node's listener, and clients' requests that members forward to the leader
// (http-api.md §9).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastService
internal import RastWire

extension Frontend {
    // Requests of peers -----------------------------------------------------------------------------------

    /// Hands a peer's request to the service. The connection continues once the service has taken it.
    mutating func submit(_ call: PeerCall, _ body: ByteSlice, _ slot: Int) {
        let token = connections.token(at: slot)
        markAsPeer(slot)
        let caller = connections[slot].caller
        let certificate = caller?.session == nil ? caller?.peerCertificate?.certificate : nil
        let number = connections[slot].peerRequests.add()
        connections[slot].state = .submitting
        schedule.submitting.append(token)
        requests.append(
            ServiceRequest(
                ticket: token, deadline: Instant(nanoseconds: now),
                operation: .peer(call, body: body, number: number, certificate)))
    }

    mutating func markAsPeer(_ slot: Int) {
        if connections[slot].isPeer { return }
        connections[slot].isPeer = true
        if identity.isOnMainThread { schedule.newPeers.append(connections.token(at: slot)) }
    }

    /// Answers a peer's request with `200`.
    mutating func respond(to request: PeerRequestID, _ body: [UInt8], contentType: StaticString) {
        var response: [UInt8] = []
        // With space for a proof, so that a large body is not copied once more.
        response.reserveCapacity(256 + body.count)
        ResponseWriter(responses.commonFields, ResponseOptions()).appendPeerResponse(
            body.span, contentType: contentType, to: &response)
        complete(request, response)
    }

    mutating func refuse(_ request: PeerRequestID, _ refusal: Refusal) {
        var response: [UInt8] = []
        ResponseWriter(responses.commonFields, ResponseOptions()).append(refusal, to: &response)
        complete(request, response)
    }

    private mutating func complete(_ request: PeerRequestID, _ response: consuming [UInt8]) {
        guard connections.contains(request.connection) else { return }
        let slot = Int(request.connection.slot)
        let (wasFull, count) = (connections[slot].peerRequests.isFull, response.count)
        guard connections[slot].answerPeerRequest(request.number, response) else { return }
        if count > BufferPool.bufferBytes { updateMemory(slot) }
        flushLater(slot)
        if connections[slot].peerRequests.isEmpty {
            if connections[slot].closesAfterPeerRequests { connections[slot].closesWhenSent = true }
            // Otherwise each response would cost an empty iteration.
            if connections[slot].hasMore { makeRunnable(slot) }
        } else if wasFull {
            makeRunnable(slot)
        }
    }

    // Requests that a peer has forwarded ------------------------------------------------------------------

    /// Executes a client's request for the peer that has forwarded it: as a connection without a socket,
    /// whose response is the response to the peer.
    mutating func execute(_ request: ByteSlice, for origin: PeerRequestID) {
        let bytes = Array(request.bytes[request.range])
        let token = connections.insert(Connection(executing: bytes, for: origin))
        let slot = Int(token.slot)
        updateMemory(slot)
        process(slot)
        guard connections.contains(token), connections[slot].outbound.isEmpty,
            !connections[slot].isWaiting
        else { return }
        close(slot)
        refuse(
            origin,
            .badRequest("the forwarded request is not complete, or may not be forwarded"))
    }

    /// Sends the responses to forwarded requests to the peers that wait for them.
    mutating func deliverForwardedResponses() {
        if schedule.forwardedResponses.isEmpty { return }
        for token in schedule.forwardedResponses where connections.contains(token) {
            let slot = Int(token.slot)
            guard let origin = connections[slot].origin else { continue }
            let response = connections[slot].outbound.bytes
            close(slot)
            respond(to: origin, response, contentType: "application/http")
        }
        schedule.forwardedResponses.removeAll(keepingCapacity: true)
    }

    // Requests that this node has forwarded ---------------------------------------------------------------

    /// The leader that executes the request on behalf of this node, which does not lead. A request that was
    /// forwarded already goes no further.
    func forwardingTarget(_ slot: Int) -> NodeID? {
        // A leader of an older format would ignore the grants of a revocation. The service explains that.
        if service.format < .restrictedRevoke, connections[slot].call.request.action == .revoke,
            connections[slot].caller?.token?.writablePrefixes != nil
        {
            return nil
        }
        return connections[slot].origin == nil ? service.otherLeader : nil
    }

    /// Has the leader execute a request, once (http-api.md §5, rule 18).
    mutating func forward(_ slot: Int, to leader: NodeID, _ body: ByteSlice) {
        let milliseconds = connections[slot].call.remainingMilliseconds(at: now)
        let request = connections[slot].forwardedRequest(body)
        notify(.forward(request: request, to: leader, timeout: .milliseconds(milliseconds)), for: slot)
        connections[slot].state = .forwarded(to: leader)
        // The leader observes the client's timeout. This node waits a little longer for its response.
        setDeadline(slot, after: .milliseconds(milliseconds + Self.forwardingGraceMilliseconds))
    }
    private static let forwardingGraceMilliseconds: UInt64 = 100

    /// Sends the leader's response to the client.
    mutating func passOn(_ response: ForwardedResponse, _ slot: Int) {
        if holds(slot, refusedBy: response) { return }
        if let exchange = connections[slot].call.etcd, case .enqueue = exchange.request,
            response.status == 200
        {
            return EtcdAPI.take(.leaderResponse(response), exchange, slot, &self)
        }
        let count = response.bytes.count
        if count > TimeBudget.largeBytes, !hasMemory(for: shares.required(for: count), slot) {
            // The leader has executed the request. To keep its response for later would take the memory too.
            let isRead = [.lease, .leases].contains(connections[slot].call.request.action)
            return isRead ? refuse(slot, .bodyMemoryFull) : fail(slot, .timedOut(.unknown))
        }
        let start = connections[slot].outbound.bytes.count
        let bytes = response.bytes.bytes
        writer(slot).append(
            forwarded: bytes.span.extracting(response.bytes.range), to: &connections[slot].outbound.bytes)
        endResponse(slot, from: start)
        sendIfLarge(slot)
    }

    /// There is no response of the leader.
    mutating func lostForwarded(_ slot: Int, wasSent: Bool, _ noLeader: NoLeader) {
        if connections[slot].call.request.action == .members {
            // This node answers what it knows itself.
            ask(.members, for: slot)
        } else if !wasSent {
            // Nothing was applied: the request has not left this node, or the leader has refused it. A leader
            // that has just failed is replaced within a moment.
            let isChanging = NoLeader(
                reason: .notLeading, reachable: noLeader.reachable, missing: noLeader.missing,
                lastLeader: noLeader.lastLeader)
            if noLeader.reason == .unreachable, holds(slot, .noLeader(isChanging)) { return }
            respond(slot) { $0.append(noLeader, to: &$1) }
        } else {
            fail(slot, .timedOut(.unknown))
        }
    }
}
