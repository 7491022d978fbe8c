// A node that authenticates nobody serves only its own machine, and tokens protect the routes of peers too.
import RaftCore
import RastAPI
import RastFrontend
import RastLocalNode
import RastService
import TestSupport
import Testing

@Suite("Closed until it is opened")
struct ClosedNodeTests {
    private static let root = #"{"name":"root","admin":true}"#
    private static let peerFields = "Content-Type: application/json\r\n"

    private func node(_ change: (inout FrontendSettings) -> Void = { _ in }) throws -> LocalNode {
        var settings = FrontendSettings(node: NodeID(1))
        change(&settings)
        return try LocalNode.leader(settings)
    }

    private func remoteClient(of node: LocalNode) -> LocalClient {
        let client = LocalClient(node)
        client.pipe.isLoopback = false
        return client
    }

    private func status(
        _ line: String, host: String, _ fields: String = "", on node: LocalNode
    ) throws -> Int? {
        let client = LocalClient(node)
        client.send(text: "\(line) HTTP/1.1\r\nHost: \(host)\r\n\(fields)Content-Length: 0\r\n\r\n")
        return try client.response()?.status
    }

    @Test(
        "another machine is refused, unless the node is insecure",
        arguments: [
            ("GET /kv?prefix=", nil), ("PUT /kv/a", "1"), ("GET /backup", nil), ("GET /status", nil),
            ("GET /metrics", nil), ("GET /", nil), ("POST /cluster/tokens", root),
            ("POST /v3/kv/range", #"{"key":"YQ=="}"#),
        ] as [(String, String?)])
    func remote(line: String, body: String?) throws {
        let closed = try node()
        for fields in ["", "Authorization: Bearer guess\r\n", "X-Forwarded-For: 127.0.0.1\r\n"] {
            let response = try remoteClient(of: closed).ask(line, body, fields: fields)
            #expect(response.status == 403)
            #expect(response.text.contains("--insecure"))
        }
        #expect(try closed.ask("GET /kv/a").status == 404)
        if line == "GET /backup" { return }
        let open = try node { $0.access.isInsecure = true }
        #expect(try remoteClient(of: open).ask(line, body).status < 300)
    }

    @Test(
        "a request with a proxy's header is not local, in any protocol",
        arguments: ["Forwarded", "Via", "X-Real-IP", "X-Forwarded-For", "x-forwarded-proto", "X-FORWARDED-A"])
    func relayed(name: String) throws {
        let (field, metadata) = ("\(name): 127.0.0.1\r\n", [(name.lowercased(), "127.0.0.1")])
        for isInsecure in [false, true] {
            let node = try node { $0.access.isInsecure = isInsecure }
            let (client, http2) = (LocalClient(node), LocalHTTP2(node))
            let peer = try LocalClient(node).ask("POST /raft/hello", "{}", fields: Self.peerFields + field)
            #expect(peer.status == 403)
            #expect(try client.ask("GET /readyz", fields: field).status == 200)
            #expect(http2.ask("GET", "/kv", nil, metadata).status == (isInsecure ? 200 : 403))
            let call = http2.call("/etcdserverpb.Maintenance/Status", ProtobufMessage(), metadata)
            #expect(call.grpcStatus == (isInsecure ? 0 : 7))
            let requests: [(String, String?)] = [
                ("PUT /kv/a", "1"), ("GET /kv", nil), ("GET /", nil), ("GET /metrics", nil),
                ("POST /v3/kv/range", #"{"key":"YQ=="}"#), ("POST /cluster/tokens", Self.root),
            ]
            for (line, body) in requests {
                let response = try client.ask(line, body, fields: field)
                #expect(isInsecure ? response.status < 300 : response.status == 403, "\(line)")
                #expect(isInsecure || response.text.contains("rast token create"), "\(line)")
            }
        }
        let node = try node()
        let admin = try node.createToken(Self.root, as: "")
        #expect(try LocalClient(node).ask("GET /kv", fields: admin + field).status == 200)
    }

    @Test(
        "similar headers are not a proxy's", arguments: ["Vie", "Forwarder", "X-Forwarded", "X-Request-ID"])
    func notRelayed(name: String) throws {
        #expect(try LocalClient(node()).ask("GET /kv", fields: "\(name): 1\r\n").status == 200)
    }

    @Test("the status warns of refused clients until the first token exists")
    func warning() throws {
        let node = try node()
        #expect(try !node.ask("GET /status").text.contains("clients_refused"))
        #expect(try remoteClient(of: node).ask("GET /kv").status == 403)
        #expect(try node.ask("GET /status").text.contains("clients_refused"))
        let admin = try node.createToken(Self.root, as: "")
        #expect(try !node.ask("GET /status", as: admin).text.contains("clients_refused"))
    }

    @Test("a node that a local command cannot reach advises only a tokens file")
    func withoutLoopback() throws {
        let text = try remoteClient(of: node { $0.access.hasPlainLoopback = false }).ask("GET /kv").text
        #expect(text.contains("--tokens FILE"))
        #expect(!text.contains("--admin`"))
    }

    @Test(
        "probes work from anywhere, under any name", arguments: ["/livez", "/readyz", "/healthz", "/health"])
    func probes(path: String) throws {
        let node = try node()
        #expect(try remoteClient(of: node).ask("GET \(path)").status == 200)
        #expect(try status("GET \(path)", host: "balancer.example", on: node) == 200)
    }

    @Test("the first token opens the node, also for a connection that was refused before")
    func firstToken() throws {
        let node = try node()
        let client = remoteClient(of: node)
        #expect(try client.ask("GET /kv/a").text.contains("node_closed"))
        let admin = try node.createToken(Self.root, as: "")
        #expect(try client.ask("GET /kv/a").status == 401)
        #expect(try client.ask("PUT /kv/a", "1", fields: admin).status == 201)
        #expect(try status("GET /kv/a", host: "kv.example.com", admin, on: node) == 200)
    }

    @Test("a follower that has not applied the first token does not call itself closed", .needsOptimisation)
    func laggingFollower() throws {
        let cluster = try ThreeNodes()
        let (leader, follower) = try (#require(cluster.leader), #require(cluster.follower))
        cluster.delayed = follower
        let creator = LocalClient(leader)
        creator.send("POST /cluster/tokens", Self.root)
        cluster.run(milliseconds: 50)
        let secret = try #require(try creator.response()?.text.firstMatch(of: /rast_[0-9a-f]{64}/)).output
        let client = remoteClient(of: follower)
        client.send("GET /token", fields: "Authorization: Bearer \(secret)\r\n")
        try #require(follower.service.state.tokens == nil)
        cluster.delayed = nil
        cluster.run(milliseconds: 2_000)
        #expect(try client.response()?.status == 200)
    }

    @Test(
        "a name that a stranger could own is refused, even with --insecure",
        arguments: [
            ("localhost:8001", 200), ("rast", 200), ("10.0.0.1:8001", 200), ("[::ffff:10.0.0.1]:1", 200),
            ("Own.example:8001", 200), ("page.example:8001", 403), ("127.0.0.1.page.example", 403),
            ("own.example.page.example", 403), ("host.docker.internal:8001", 200), ("kv.LOCALHOST", 200),
            ("rast.default.svc.cluster.local.:8001", 200), ("nas.home.arpa", 200), ("page.local", 403),
            ("a.internal.example", 403), ("port.example:1", 200), ("port.example:2", 403),
        ], [false, true])
    func hosts(example: (host: String, status: Int), isInsecure: Bool) throws {
        let names = HostNames(["own.example", "port.example:1"])
        let node = try node { ($0.access.hostNames, $0.access.isInsecure) = (names, isInsecure) }
        #expect(try status("GET /kv", host: example.host, on: node) == example.status)
    }

    @Test(
        "the host of an absolute target counts, and a closed node advises a token", arguments: [false, true])
    func foreignHost(isInsecure: Bool) throws {
        let node = try node { $0.access.isInsecure = isInsecure }
        let response = try LocalClient(node).ask("GET http://page.example/kv")
        #expect(response.text.contains("cross_origin"))
        #expect(response.text.contains("rast token create") == !isInsecure)
        #expect(try status("GET http://localhost/kv", host: "page.example", on: node) == 200)
    }

    @Test("a web page cannot use the routes of peers")
    func pageAsPeer() throws {
        let (node, origin) = (try node(), "Origin: http://page.example\r\n")
        #expect(try status("POST /raft/hello", host: "page.example", Self.peerFields, on: node) == 400)
        #expect(
            try status("POST /raft/hello", host: "page.example", Self.peerFields + origin, on: node) == 403)
    }

    @Test("only --insecure-peers admits a peer from another machine", arguments: [false, true])
    func remotePeer(isAllowed: Bool) throws {
        let node = try node { ($0.access.isInsecure, $0.access.allowsInsecurePeers) = (true, isAllowed) }
        let response = try remoteClient(of: node).ask("POST /raft/hello", "{}", fields: Self.peerFields)
        #expect(response.status == (isAllowed ? 400 : 403))
    }

    @Test("with tokens, a node without a peer proof gets no peers and no members")
    func localPeer() throws {
        let node = try node { $0.access.lacksPeerProof = true }
        let peer = LocalClient(node)
        #expect(try peer.ask("POST /raft/hello", "{}", fields: Self.peerFields).status == 400)
        let admin = try node.createToken(Self.root, as: "")
        #expect(try peer.ask("POST /raft/hello", "{}", fields: Self.peerFields).status == 403)
        let member = try node.ask("POST /cluster/members", #"{"url":"http://127.0.0.1:8002"}"#, as: admin)
        #expect(member.status == 403)
        #expect(member.text.contains("--peer-secret-file"))
    }

    @Test("a member that gets tokens anyway keeps its peers, but admits no new ones")
    func noSplit() throws {
        var settings = FrontendSettings(node: NodeID(1))
        settings.access.lacksPeerProof = true
        let node = try LocalNode(settings, of: 3, credentials: MemoryHost().credentials([("root", nil)]))
        node.settle()
        #expect(try LocalClient(node).ask("POST /raft/hello", "{}", fields: Self.peerFields).status == 400)
        #expect(try LocalClient(node).ask("POST /raft/join", "{}", fields: Self.peerFields).status == 403)
    }
}
