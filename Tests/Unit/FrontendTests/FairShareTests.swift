// A greedy client gets nearly all of each shared limit, and other clients are still served.
import RaftCore
import RastCollections
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastLoop
import RastReplica
import RastService
import RastWire
import TestSupport
import Testing

@Suite("Fair shares")
struct FairShareTests {
    private static func bearer(_ name: String) -> String { "Authorization: Bearer \(name)\r\n" }

    private static func node(_ change: (inout FrontendSettings) -> Void) throws -> LocalNode {
        var settings = FrontendSettings(node: NodeID(1))
        change(&settings)
        let all = Grant(prefix: [], mayRead: true, mayWrite: true)
        let credentials = MemoryHost().credentials([("root", nil), ("data", all), ("shop", all)])
        return try LocalNode.leader(settings, credentials: credentials)
    }

    /// Sends each request on a connection of its own, and returns the clients that got no refusal.
    private func open(
        _ count: Int, _ line: String, _ body: String? = nil, as token: String = "", at host: String = "here",
        on node: LocalNode
    ) -> [LocalClient] {
        let clients = (0..<count).map { _ in LocalClient(node) }
        for client in clients {
            client.pipe.address = "\(host):1"
            let length = body.map { "Content-Length: \($0.utf8.count)\r\n" } ?? ""
            let fields = (token.isEmpty ? "" : Self.bearer(token)) + length
            client.pipe.unread += "\(line) HTTP/1.1\r\nHost: a\r\n\(fields)\r\n\(body ?? "")".utf8
            node.notify(of: client.pipe)
            node.finishIteration()
        }
        return clients.filter {
            $0.pipe.written.starts(with: "HTTP/1.1 2".utf8)
                || $0.pipe.written.isEmpty && !$0.pipe.hasNodeEnded
        }
    }

    @Test("beside leaked watches and their retries, another token and another host get connections")
    func connections() throws {
        let node = try Self.node { $0.connectionsMax = 128 }
        let leaked = open(250, "GET /watch", as: "data", on: node)
        #expect(leaked.count == 120)
        #expect(open(9, "GET /watch", as: "shop", on: node).count == 4)
        #expect(open(9, "GET /watch", as: "data", at: "other", on: node).count == 2)
        for client in leaked.suffix(8) { client.close() }
        // A watch outlives the end of its input for a moment.
        node.wait(for: .milliseconds(4_000))
        #expect(open(9, "GET /watch", as: "data", on: node).count == 5)
    }

    @Test("an admin works while all connections are taken, but its watches get no exception")
    func admin() throws {
        let node = try Self.node { $0.connectionsMax = 4 }
        #expect(open(9, "GET /watch", as: "root", on: node).count == 4)
        #expect(try node.ask("GET /kv/a", as: Self.bearer("shop")).status == 503)
        #expect(try node.ask("GET /kv/a", as: Self.bearer("root")).status == 404)
        _ = open(80, "GET /watch", as: "root", on: node)
        #expect(try node.ask("GET /cluster/tokens", as: Self.bearer("root")).status == 200)
    }

    @Test("a connection of gRPC counts for its token, also after a call without one")
    func grpc() throws {
        let node = try Self.node { $0.connectionsMax = 32 }
        func isServed(_ token: String) -> Bool {
            let connection = LocalHTTP2(node)
            connection.run()
            connection.call("Auth/Authenticate", [1: "data", 2: "data"])
            return connection.call("KV/Put", [1: "a"], [("token", token)]).grpcStatus == 0
        }
        #expect((0..<34).count { _ in isServed("data") } == 30)
        #expect(isServed("shop"))
    }

    @Test("a client with many connections leaves streams to another one")
    func streams() throws {
        let node = try Self.node { $0.connectionBytesMax = 128 * 4_096 }
        func watches(_ count: Int, as token: String) -> Int {
            let (connection, fields) = (LocalHTTP2(node), [("authorization", "Bearer \(token)")])
            return (0..<count).count { _ in connection.ask("GET", "/watch", nil, fields).status == 200 }
        }
        #expect([64, 32, 16, 8, 4, 2].map { watches($0, as: "data") } == [64, 32, 16, 8, 1, 1])
        #expect(watches(3, as: "shop") == 3)
    }

    @Test("the watches of one client leave memory to those of another one")
    func watchMemory() throws {
        let node = try Self.node { $0.connectionBytesMax = 2 << 20 }
        func watches(_ count: Int, as token: String) throws -> Int {
            let connection = LocalHTTP2(node)
            let stream = connection.call("Watch/Watch", nil, [("token", token)])
            let key = String(repeating: "k", count: 1_000)
            let requests = (0..<count).map {
                ProtobufMessage.createWatch(.init(stringLiteral: "\(key)\($0)"))
            }
            return try requests.flatMap { try connection.send([$0], on: stream) }.count { $0.canceled == 0 }
        }
        #expect((100..<450).contains(try watches(450, as: "data")))
        #expect(try watches(4, as: "shop") == 4)
    }

    @Test(
        "a client that fills the leader's queue leaves room in it, even after it has left",
        arguments: [("PUT /kv/a", 1, 30), ("PUT /kv/a", 10_000, 12), ("GET /kv/a?min-revision=9", 0, 30)])
    func waitingRequests(line: String, bytes: Int, admitted: Int) throws {
        let cluster = try ThreeNodes {
            ($0.proposalsMax, $0.readsMax, $0.proposalBytesMax) = (32, 32, 140_000)
        }
        let (leader, body) = (try #require(cluster.leader), String(repeating: "x", count: bytes))
        let greedy = open(40, line, body, on: leader)
        #expect(greedy.count == admitted)
        // Large writes have not begun, and are dropped with their client.
        if bytes <= 1 { for client in greedy { client.close() } }
        #expect(open(3, line, body, on: leader).isEmpty)
        #expect(open(1, line, String(body.prefix(100)), at: "other", on: leader).count == 1)
        cluster.run(milliseconds: 6_000)
        #expect(open(40, line, body, on: leader).count == admitted)
    }

    @Test("the large bodies of one client leave memory to those of another one")
    func bodies() throws {
        let node = try Self.node { ($0.connectionBytesMax, $0.valueBytesMax) = (128 * 20_000, 20_000) }
        func uploads(_ count: Int, as token: String) -> [LocalClient] {
            let head = "PUT /kv/a HTTP/1.1\r\nHost: a\r\n\(Self.bearer(token))Content-Length: 20000\r\n\r\n"
            return (0..<count).map { _ in LocalClient(node) }.filter {
                $0.send(text: head + String(repeating: "x", count: 19_999))
                return $0.pipe.written.isEmpty
            }
        }
        let greedy = uploads(140, as: "data")
        #expect(greedy.count == 120)
        #expect(uploads(9, as: "shop").count == 4)
        for client in greedy { client.close() }
        #expect(uploads(140, as: "data").count == 116)
    }

    @Test(
        "a client that fills the link to the leader leaves room on it",
        arguments: [(1, 4_800, 160), (65_536, 150, 5)])
    func forwardingLink(bytes: Int, first: Int, second: Int) throws {
        let node = try #require(try ThreeNodes().follower)
        let leader = try #require(node.service.state.otherLeader)
        var exchanges = PeerExchanges(electionTimeout: .milliseconds(500), seed: 1)
        exchanges.assign(0, to: leader, at: "leader")
        let order = Forwarding(
            to: leader, .write, Array(repeating: 0, count: max(bytes - 200, 0)), timeout: .milliseconds(900))
        func accepted(_ count: Int, of host: String) -> Int {
            (0..<count).count { _ in
                node.service.execute(
                    ServiceRequest(
                        ticket: .withoutConnection, deadline: Instant(nanoseconds: .max),
                        operation: .forward(order), client: ClientID(host: host)))
                guard case .forward(let request) = node.service.tasks.popLast() else { return false }
                exchanges.forward(request, for: &node.service)
                return node.service.awaitsForwarded(request.number)
            }
        }
        #expect(accepted(first + 400, of: "greedy") == first)
        #expect(accepted(400, of: "modest") == second)
    }

    @Test(
        "other requests are served while the leader searches for the keys of an undo", .needsOptimisation,
        arguments: [200, 403])
    func oldUndo(status: Int) throws {
        let own = Grant(prefix: [0x74], mayRead: true, mayWrite: true)
        let node = try LocalNode(credentials: MemoryHost().credentials([("root", nil), ("t", own)])) {
            $0.store = Store.HistoryLimits(historyEvents: 10, historyBytes: 1 << 20)
        }
        node.wait(for: .milliseconds(5_000))
        try node.ask("PUT /kv/\(status == 200 ? "t" : "u")", "1", as: Self.bearer("root"))
        for batch in 0..<40 {
            let puts = (0..<1_000).map { #"{"put":{"key":"\#(batch)/\#($0)","value":""}}"# }
            try node.ask("POST /txn", #"{"then":[\#(puts.joined(separator: ","))]}"#, as: Self.bearer("root"))
        }
        let (client, last) = (LocalClient(node), node.service.replica.raft.log.lastIndex)
        client.send("POST /undo", #"{"revisions":[2]}"#, fields: Self.bearer("t"))
        #expect(try node.ask("PUT /kv/b", "1", as: Self.bearer("root")).status == 201)
        #expect(client.pipe.written.isEmpty)
        node.wait(for: .milliseconds(200))
        #expect(try client.response()?.status == status)
        #expect(node.service.replica.raft.log.lastIndex == last + (status == 200 ? 2 : 1))
    }

    @Test("the leader refuses a forbidden undo without an entry")
    func forbiddenUndo() throws {
        let own = Grant(prefix: [0x74], mayRead: false, mayWrite: true)
        let node = try LocalNode.leader(credentials: MemoryHost().credentials([("root", nil), ("t", own)]))
        try node.ask("PUT /kv/a", "1", as: Self.bearer("root"))
        let last = node.service.replica.raft.log.lastIndex
        #expect(try node.ask("POST /undo", #"{"revisions":[2]}"#, as: Self.bearer("t")).status == 403)
        #expect(node.service.replica.raft.log.lastIndex == last)
    }
}
