// A failed announcement ends the other connections to that peer, unless they show that they work.
import RaftCore
import RastFrontend
import RastLocalNode
import RastLoop
import RastReplica
import RastService
import RastWire
import Testing

/// The exchanges of node 1 with node 2. Each new connection is a pipe.
private final class PeerPipes {
    private let node: LocalNode
    private var exchanges = PeerExchanges(electionTimeout: .milliseconds(500), seed: 1)

    typealias Link = (number: Int, pipe: MemoryPipe)

    init() throws {
        node = try ThreeNodes().nodes[0]
        exchanges.assign(0, to: NodeID(2), at: "two")
    }

    /// Sends a request, which must make a connection.
    func connect(_ channel: PeerChannel, _ route: PeerRoute) throws -> Link {
        exchanges.send(PeerRequest(to: NodeID(2), channel: channel, route: route, head: [0x20]))
        return try accept()
    }

    /// Makes the connection for votes, without a request.
    func keepConnected() throws -> Link {
        exchanges.keepConnected(leader: nil)
        return try accept()
    }

    func failToConnect(
        _ channel: PeerChannel = .appends, _ route: PeerRoute = .append, isRefused: Bool = false
    ) {
        exchanges.send(PeerRequest(to: NodeID(2), channel: channel, route: route, head: [0x20]))
        for case .connect(let attempt) in exchange(&exchanges.events, with: []) {
            exchanges.failed(attempt, isRefused: isRefused)
        }
    }

    func status() -> PeerStatus {
        node.service.peers = [
            PeerStatus(id: NodeID(2), clientURL: "", acceptsClients: true, peerURL: "", host: "two")
        ]
        exchanges.describePeers(to: &node.service)
        return node.service.peers[0]
    }

    func requestVote() {
        exchanges.send(PeerRequest(to: NodeID(2), channel: .votes, route: .vote, head: [0x20]))
        exchanges.flush()
    }

    func announce() {
        exchanges.send(PeerRequest(to: NodeID(2), channel: .announcements, route: .announce, head: [0x20]))
        exchanges.flush()
    }

    func accept() throws -> Link {
        var link: Link?
        for case .connect(let attempt) in exchange(&exchanges.events, with: []) {
            let pipe = MemoryPipe()
            if exchanges.opened(attempt, pipe.transport, nil) { link = (attempt.link, pipe) }
        }
        exchanges.flush()
        return try #require(link)
    }

    /// With status 200, this is the response to an announcement. Only node 2 is of the same cluster.
    func respond(on link: Link, as node: Int? = 2, status: Int = 200) {
        let field = node.map { "Rast-Node: \($0)\r\n" } ?? ""
        var report = self.node.service.replica.contacts[NodeID(2)]?.report
        report?.etcdAddress = "two:2379"
        if node != 2 { report?.cluster = ClusterID(high: 1, low: 1) }
        let body = status == 200 ? report?.encoded ?? [] : []
        link.pipe.written.removeAll()
        link.pipe.unread +=
            "HTTP/1.1 \(status) -\r\n\(field)Content-Length: \(body.count)\r\n\r\n".utf8 + body
        exchanges.take(link.pipe.event, of: link.number, for: &self.node.service)
    }

    /// Whether the replica has got one of those responses.
    var hasReport: Bool { node.service.replica.contacts[NodeID(2)]?.report?.etcdAddress != nil }

    func loseAnnouncement() throws {
        let link = try connect(.announcements, .announce)
        wait(tenths: 15)
        try #require(link.pipe.hasNodeEnded)
    }

    func wait(tenths: Int) {
        for _ in 0..<tenths {
            exchanges.now += 100_000_000
            exchanges.expireTimers(for: &node.service)
        }
    }
}

@Suite struct StaleLinkTests {
    @Test(
        "a failed attempt to connect counts only until the peer answers an announcement",
        arguments: [false, true])
    func reachableAgain(isRefused: Bool) throws {
        let peer = try PeerPipes()
        let announcements = try peer.connect(.announcements, .announce)
        peer.failToConnect(isRefused: isRefused)
        #expect(!peer.status().isReachable)
        #expect(peer.status().isStopped == isRefused)
        peer.respond(on: announcements)
        #expect(!peer.status().isStopped)
        #expect(peer.status().isReachable)
    }

    @Test(
        "a leader that cannot connect to a follower makes the connection for announcements anew",
        arguments: [PeerRoute.heartbeat, .append, .readIndex])
    func onlyNewConnectionsFail(route: PeerRoute) throws {
        let peer = try PeerPipes()
        let announcements = try peer.connect(.announcements, .announce)
        peer.respond(on: announcements)
        peer.failToConnect(route == .append ? .appends : .quick, route)
        #expect(announcements.pipe.hasNodeEnded == (route != .readIndex))
    }

    @Test("the connection for votes is tested once, and ends if another node responds", arguments: [2, 3])
    func votes(responder: Int) throws {
        let peer = try PeerPipes()
        let link = try peer.keepConnected()
        peer.announce()
        try #require(link.pipe.written.starts(with: "POST /raft/announce ".utf8))
        peer.respond(on: link, as: responder)
        peer.announce()
        #expect(link.pipe.written.isEmpty)
        #expect(link.pipe.hasNodeEnded == (responder != 2))
    }

    @Test(
        "it ends too if a node with the peer's id, or another program, keeps refusing",
        arguments: [(2, 503), (nil, 404)] as [(Int?, Int)])
    func votesInDoubt(responder: Int?, status: Int) throws {
        let peer = try PeerPipes()
        let link = try peer.keepConnected()
        for hasEnded in [false, true] {
            peer.announce()
            try #require(!link.pipe.written.isEmpty)
            peer.respond(on: link, as: responder, status: status)
            #expect(link.pipe.hasNodeEnded == hasEnded)
            peer.wait(tenths: 10)
        }
    }

    @Test("the replica gets the response to an announcement, but not that to its copy")
    func copyIsNoAnswer() throws {
        let peer = try PeerPipes()
        let votes = try peer.keepConnected()
        let announcements = try peer.connect(.announcements, .announce)
        peer.announce()
        try #require(!votes.pipe.written.isEmpty)
        peer.respond(on: votes)
        #expect(!peer.hasReport)
        peer.respond(on: announcements)
        #expect(peer.hasReport)
    }

    @Test("a vote may wait for its syncs, unless the next request does not arrive", arguments: [true, false])
    func cutBehindVote(arrives: Bool) throws {
        let peer = try PeerPipes()
        let link = try peer.connect(.votes, .vote)
        link.pipe.written.removeAll()
        peer.wait(tenths: 20)
        peer.requestVote()
        if arrives { link.pipe.written.removeAll() }
        peer.wait(tenths: 15)
        #expect(link.pipe.hasNodeEnded == !arrives)
    }

    @Test("an idle connection ends with the failed announcement")
    func idle() throws {
        let peer = try PeerPipes()
        let link = try peer.connect(.appends, .append)
        peer.respond(on: link, status: 404)
        try #require(!link.pipe.hasNodeEnded)
        try peer.loseAnnouncement()
        #expect(link.pipe.hasNodeEnded)
    }

    @Test(
        "one that was busy while announcements had no connection must advance within an election timeout",
        arguments: [true, false], [1, 6])
    func untested(advances: Bool, tenths: Int) throws {
        let peer = try PeerPipes()
        let link = try peer.connect(.appends, .append)
        let announcements = try peer.connect(.announcements, .announce)
        if advances { link.pipe.written.removeFirst() }
        peer.wait(tenths: tenths)
        peer.respond(on: announcements)
        #expect(link.pipe.hasNodeEnded == (!advances && tenths > 5))
    }

    @Test("a response while the link for announcements is still connecting does not count")
    func respondsDuringAttempt() throws {
        let peer = try PeerPipes()
        let link = try peer.connect(.appends, .append)
        peer.wait(tenths: 1)
        peer.announce()
        peer.respond(on: link, status: 404)
        peer.respond(on: try peer.accept())
        #expect(link.pipe.hasNodeEnded)
    }

    @Test("a busy one is replaced when the peer is back, unless it has advanced", arguments: [true, false])
    func busy(advances: Bool) throws {
        let peer = try PeerPipes()
        let link = try peer.connect(.appends, .append)
        try peer.loseAnnouncement()
        try #require(!link.pipe.hasNodeEnded)
        if advances { link.pipe.written.removeFirst() }
        peer.respond(on: try peer.connect(.announcements, .announce))
        #expect(link.pipe.hasNodeEnded == !advances)
        if !advances { _ = try peer.connect(.appends, .append) }
    }
}
