// Messages of peers go to the replica, and the requests that they forward to the frontend (http-api.md §9).
public import RaftCore
public import RastAPI
public import RastCollections
internal import RastKeyValue
public import RastReplica
public import RastWire

extension Service {
    // This node's requests --------------------------------------------------------------------------------

    /// A peer has answered a ``ServiceTask/send(_:)`` with status 200. Returns whether it is surely a member.
    @discardableResult
    public mutating func receivedResponse(from peer: NodeID, route: PeerRoute, body: Span<UInt8>) -> Bool {
        replica.receivedResponse(from: peer, route: route, body: body)
    }

    /// Requests on this connection get no response.
    public mutating func lostRequests(to peer: NodeID, on channel: PeerChannel) {
        replica.connectionLost(peer, channel)
    }

    /// The leader, if the connections of its last heartbeat and its last append have both ended.
    public func disconnectedLeader(isOpen: (_ connection: SlotToken) -> Bool) -> NodeID? {
        guard let heartbeat = replica.leaderExchanges.heartbeat, !isOpen(heartbeat.connection) else {
            return nil
        }
        if let append = replica.leaderExchanges.append, isOpen(append.connection) { return nil }
        return replica.raft.leader
    }

    // Peers' requests -------------------------------------------------------------------------------------

    mutating func takePeerRequest(_ call: PeerCall, _ body: ByteSlice, _ exchange: Exchange) {
        let bytes = body.bytes
        if let route = PeerRoute(call) {
            replica.receivedRequest(route, body: bytes.span.extracting(body.range), exchange: exchange)
            return
        }
        // `/raft/propose`: the frontend executes the request in it as if this node's own client had sent it.
        do throws(WireError) {
            let (forwarding, start) = try ForwardingHeader.read(bytes.span.extracting(body.range))
            if let refusal = refusal(of: forwarding) {
                refuse(exchange, refusal)
                return
            }
            if let number = forwarding.number, !receivedForwards.admit(forwarding, number: number) {
                return respond(to: exchange, [])
            }
            replica.noteClient(on: forwarding.from)
            let request = ByteSlice(bytes, body.range.lowerBound + start..<body.range.upperBound)
            let origin = forwarding.number.map { RequestOrigin(forwarding, number: $0) }
            reply(.forwardedRequest(request, number: exchange.number, origin), to: exchange.connection)
        } catch {
            refuse(exchange, .malformed(error.description))
        }
    }

    private func refusal(of forwarding: ForwardingHeader) -> PeerRefusal? {
        guard let cluster = replica.cluster else {
            return .notReady("this node does not take part in consensus yet")
        }
        if forwarding.cluster != cluster {
            return .wrongCluster(
                "this node belongs to cluster \(cluster), the message is for cluster \(forwarding.cluster)")
        }
        if forwarding.to != node {
            return .wrongCluster(
                "this is node \(node), the message is for node \(forwarding.to)")
        }
        if forwarding.from == node || !replica.raft.membership.contains(forwarding.from) {
            return .wrongCluster("node \(forwarding.from) is not a peer of node \(node)")
        }
        // Only the process that leads the term knows which of its numbers have come before.
        if forwarding.number != nil, replica.raft.leadership == nil || replica.raft.term != forwarding.term {
            return .notReady("this node does not lead term \(forwarding.term)")
        }
        return nil
    }

    mutating func respond(to exchange: Exchange, _ body: [UInt8]) {
        reply(.peerResponse(body, number: exchange.number), to: exchange.connection)
    }

    mutating func refuse(_ exchange: Exchange, _ refusal: PeerRefusal) {
        let refusal: Refusal =
            switch refusal {
            case .malformed(let detail): .badRequest(detail)
            case .wrongCluster(let detail): .wrongCluster(detail)
            case .notReady(let detail): .notReady(detail)
            }
        reply(.peerRefusal(refusal, number: exchange.number), to: exchange.connection)
    }
}

extension Exchange {
    /// A peer's request is known by the token of its connection and its number there. The slot has 24 bits,
    /// and the number 16. That leaves the low 24 bits of the generation.
    init(_ connection: SlotToken, number: UInt16) {
        self.init(
            UInt64(connection.generation) << 40 | UInt64(number) << 24 | UInt64(connection.slot & 0xFF_FFFF))
    }

    var connection: SlotToken {
        SlotToken(slot: UInt32(rawValue & 0xFF_FFFF), generation: UInt32(rawValue >> 40))
    }

    var number: UInt16 { UInt16(truncatingIfNeeded: rawValue >> 24) }
}

extension SlotToken {
    /// Whether the ticket of a reply to a peer names this connection. It has only a part of the generation.
    public func isSamePeerConnection(as ticket: SlotToken) -> Bool {
        Exchange(self, number: 0) == Exchange(ticket, number: 0)
    }
}

extension PeerRoute {
    /// The replica's route of a call. A forwarded request (`propose`) has none.
    public init?(_ call: PeerCall) {
        switch call {
        case .hello: self = .hello
        case .append: self = .append
        case .vote: self = .vote
        case .preVote: self = .preVote
        case .heartbeat: self = .heartbeat
        case .timeoutNow: self = .timeoutNow
        case .readIndex: self = .readIndex
        case .snapshot: self = .snapshot
        case .announce: self = .announce
        case .join: self = .join
        case .propose: return nil
        }
    }
}
