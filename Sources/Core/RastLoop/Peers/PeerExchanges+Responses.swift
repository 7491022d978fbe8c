// The responses of peers: each goes to the request that it belongs to (rule 16).
internal import RaftCore
internal import RastAPI
internal import RastCollections
public import RastFrontend
internal import RastHTTP
internal import RastReplica
public import RastService
internal import RastWire

extension PeerExchanges {
    public mutating func take(_ event: TransportEvent, of link: Int, for service: inout Service) {
        guard links[link].isOpen else { return }
        if event.isWritable { touch(link) }
        guard event.isReadable else { return }
        links[link].mayRead = true
        if event.isEnding { links[link].isEnding = true }
        readResponses(link, &service)
    }

    private mutating func readResponses(_ link: Int, _ service: inout Service) {
        while links[link].isOpen && links[link].mayRead {
            switch links[link].receive(&pool, at: now) {
            case .received(_, let mayHaveMore):
                if !mayHaveMore && !links[link].isEnding { links[link].mayRead = false }
                if !parseResponses(link, &service) {
                    if links[link].isOpen { disconnect(link) }
                    return
                }
            case .nothing: links[link].mayRead = false
            // `.full`: the response is larger than any valid one.
            case .full, .ended, .broken:
                disconnect(broken: link)
                return
            }
        }
        links[link].releaseBuffer(to: &pool)
    }

    /// Takes every complete response. Returns false if the connection is of no further use.
    private mutating func parseResponses(_ link: Int, _ service: inout Service) -> Bool {
        while !links[link].inbound.isEmpty {
            do throws(MessageError) {
                guard let response = try links[link].nextResponse(limits) else { return true }
                guard links[link].hasValidProof(response.head, response.body) else {
                    let peer = links[link].peer
                    log(
                        .warning,
                        "node \(peer) sent status \(response.head.status) without valid authentication"
                    )
                    return false
                }
                guard let flight = links[link].takeFlight(at: now) else { return false }
                if links[link].carriesWrites, response.head.status == 200 {
                    service.replica.noteForwardingWorks()
                }
                let isStranger = !links[link].isIdentified && identify(link, response.head)
                let isMember = take(response.head, response.body, to: flight.owner, link, &service)
                links[link].consume(response.body.upperBound)
                if !isMember { links[link].isIdentified = false }
                if isStranger { disconnect(fromStrangerOn: link) }
                // The name may lead to the real member by now.
                let isInDoubt = !isMember && now >= links[link].openedAt + Self.doubtTime
                if isStranger || isInDoubt || !response.head.keepAlive { return false }
                if isMember, links[link].purpose == .replica(.announcements) { renewSiblings(of: link) }
            } catch {
                log(.warning, "node \(links[link].peer) sent a response that is not HTTP: \(error.message)")
                return false
            }
        }
        return true
    }

    /// How long a connection lasts whose responder has the peer's id, but may not be the peer.
    private static let doubtTime: UInt64 = 1_000_000_000

    /// Returns false if the responder may be an empty node, or one of another cluster.
    private mutating func take(
        _ head: ResponseHead, _ body: Range<Int>, to owner: PeerLink.Flight.FlightOwner, _ link: Int,
        _ service: inout Service
    ) -> Bool {
        let (status, bytes) = (head.status, links[link].inbound.bytes)
        let start = links[link].inbound.unread.lowerBound
        let range = start + body.lowerBound..<start + body.upperBound
        switch owner {
        case .none: break
        case .client(let number) where status != 200:
            // A node refuses the message before it executes the request. A proxy may fail afterwards.
            let isRefusal = links[link].respondingNode(head) != nil && (status / 100 == 4 || status == 503)
            service.notForwarded(number, wasSent: !isRefusal)
            return status != 409 && (status != 503 || !links[link].isIdle)
        case .client(let number):
            // This node has mostly applied the write by now, and answered its client.
            guard service.awaitsForwarded(number) else { break }
            // To copy a small response costs less than another buffer for the link.
            let isSmall = range.count <= 4 << 10
            service.forwarded(
                isSmall ? ByteSlice(Array(bytes[range])) : ByteSlice(bytes, range),
                number: number)
        case .replica(.announce) where links[link].purpose == .replica(.votes):
            // The replica must not get the copy's response, which says nothing about the other links.
            guard status == 200 else { return false }
            return (try? NodeReport(bytes.span.extracting(range)))?.cluster == service.replica.cluster
        case .replica(let route):
            guard status == 200 else {
                log(.debug, "node \(links[link].peer) answered \(status) to \(route.rawValue)")
                if reachability[link / Self.linksPerPeer].otherNode == nil {
                    events.append(.refused(link: link, status: status, problem: Array(bytes[range])))
                }
                reportLoss(link, at: now + 100_000_000)
                return false
            }
            if links[link].purpose == .replica(.quick), let time = links[link].roundTrip {
                roundTrips[link / Self.linksPerPeer].observe(nanoseconds: time)
            }
            return service.receivedResponse(
                from: links[link].peer, route: route, body: bytes.span.extracting(range))
        }
        return true
    }

    /// Returns whether the response comes from another node than the peer.
    private mutating func identify(_ link: Int, _ head: ResponseHead) -> Bool {
        // A proxy has no id, and a node that waits to join has none yet.
        guard let found = links[link].respondingNode(head), found != NodeID(0), !links[link].peer.isProbe
        else { return false }
        links[link].isIdentified = true
        let isStranger = found != links[link].peer
        let before = reachability[link / Self.linksPerPeer].otherNode
        note(on: link) { $0.otherNode = isStranger ? found : nil }
        if isStranger { events.append(.stranger(link: link, found, isNew: found != before)) }
        return isStranger
    }
}
