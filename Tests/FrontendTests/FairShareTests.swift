// A greedy client gets nearly all of each shared limit, and other clients are still served.
import RaftCore
import RastFrontend
import RastKeyValue
import RastReplica
import RastService
import RastSimulation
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
        for client in greedy { client.close() }
        #expect(open(3, line, body, on: leader).isEmpty)
        #expect(open(1, line, String(body.prefix(100)), at: "other", on: leader).count == 1)
        cluster.run(milliseconds: 6_000)
        #expect(open(40, line, body, on: leader).count == admitted)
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
