// A client that reaches only one node: the others' names or addresses belong to another network.
import Glibc
import RastBlockingClient
import RastClientCore
import Testing

@Suite("A single reachable node")
struct SingleNodeTests {
    private static func redirect(to url: String) -> ScriptedServer.Reply {
        ScriptedServer.problem("307 Temporary Redirect", "not_leader", "", "Location: \(url)/kv/a?timeout=1s")
    }

    private func target(_ request: String) -> String {
        String(request.split(separator: " ").dropFirst().first ?? "")
    }

    @Test("forwards a request if the leader's name is unknown, and does not try the leader again")
    func forwarding() throws {
        let away = Self.redirect(to: "http://leader.invalid:8001")
        let done = ScriptedServer.answer("200 OK", "{\"revision\":9}")
        try withServer(away, done, away, done) { follower in
            var request = write("x")
            request.sendsTimeout = true
            var client = try client(follower.url)
            for _ in 0..<2 { #expect(try client.send(request).status == 200) }
            let targets = follower.requests.map(target)
            #expect(targets.count == 4)
            #expect(targets.map { $0.hasSuffix("&redirect=no") } == [false, true, false, true])
            #expect(targets.allSatisfy { $0.hasPrefix("/kv/a?timeout=") })
            #expect(follower.requests.allSatisfy { $0.hasSuffix("\r\n\r\nx") })
        }
    }

    @Test("a read, too, comes from the node that answers if the leader refuses connections")
    func refusedConnection() throws {
        let (reservation, port) = try ScriptedServer.refusingPort()
        defer { close(reservation) }
        let away = Self.redirect(to: "http://127.0.0.1:\(port)")
        try withServer(away, ScriptedServer.answer("200 OK", "value")) { follower in
            var client = try client(follower.url)
            let response = try client.send(read)
            #expect(text(response.body) == "value" && response.endpoint.description == follower.url)
            #expect(follower.requests.map(target) == ["/kv/a", "/kv/a?redirect=no"])
        }
    }

    /// A follower's status that names node 2 as leader.
    private static func status(_ members: String) -> ScriptedServer.Reply {
        ScriptedServer.answer(
            "200 OK",
            """
            {"node":{"id":1,"url":"http://one.invalid:8001","role":"follower","condition":"whole"},\
            "cluster":{"id":"c","leader":{"id":2,"url":"http://two.invalid:8001"},"term":4},\
            "raft":{"commitIndex":7,"appliedIndex":7,"lastLeaderContactMs":12},\
            "store":{"revision":5,"keys":4},"members":[\(members)]}
            """)
    }

    private static func member(_ id: Int, _ more: String = "") -> String {
        let name = ["one", "two", "three"][id - 1]
        return "{\"id\":\(id),\"url\":\"http://\(name).invalid:8001\",\"role\":\"voter\"\(more)}"
    }

    @Test("the status has the leader that a follower names, and the leader's report through the follower")
    func view() throws {
        let names = (1...3).map { Self.member($0) }.joined(separator: ",")
        let reports = [
            Self.member(1, ",\"healthy\":true,\"matchIndex\":7,\"lag\":0,\"rttMs\":0.210"),
            Self.member(2, ",\"healthy\":true,\"matchIndex\":7,\"lag\":0"),
            Self.member(3, ",\"healthy\":false"),
        ]
        let answer = ScriptedServer.answer("200 OK", "{\"members\":[\(reports.joined(separator: ","))]}")
        try withServer(Self.status(names), answer) { follower in
            let view = ClusterView(of: [try Endpoint(follower.url)], timeoutNanoseconds: 5_000_000_000)
            #expect(view.leader == nil && view.leaderID == 2)
            #expect(view.contact?.endpoint.description == follower.url)
            #expect(view.rows.map(\.id) == [1, 2, 3])
            #expect(view.rows.map { $0.status?.role } == ["follower", nil, nil])
            #expect(view.rows[0].endpoint?.description == follower.url)
            #expect(view.rows.map { $0.member?.isHealthy } == [true, true, false])
            #expect(view.rows.map { $0.member?.lag } == [0, 0, nil])
            #expect(follower.requests.last?.hasPrefix("GET /cluster/members?timeout=") == true)
        }
    }

    @Test(
        "a member that could not be asked has the reason",
        arguments: [
            ("", "have no URL"), ("ftp://a", "cannot use its URL"), (nil, "node 1 answers at its URL"),
        ])
    func notAsked(url: String?, reason: String) throws {
        try withServer { node in
            let other = "{\"id\":2,\"url\":\"\(url ?? node.url)\",\"role\":\"voter\"}"
            node.play([Self.status("\(Self.member(1)),\(other)"), ScriptedServer.answer("503 No")])
            let view = ClusterView(of: [try Endpoint(node.url)], timeoutNanoseconds: 5_000_000_000)
            try #require(view.rows.map(\.id) == [1, 2])
            #expect(view.rows[1].endpoint == nil && view.rows[1].errorText?.contains(reason) == true)
        }
    }

    @Test("a member that was known before it stopped keeps its lag, and an absent lag is unknown")
    func lag() throws {
        let members = [
            Self.member(1, ",\"healthy\":true"),
            Self.member(2, ",\"healthy\":false,\"matchIndex\":5,\"lag\":2"),
            Self.member(3, ",\"healthy\":false"),
        ]
        try withServer(Self.status(members.joined(separator: ",")), ScriptedServer.answer("503 No")) {
            follower in
            let view = ClusterView(of: [try Endpoint(follower.url)], timeoutNanoseconds: 5_000_000_000)
            #expect(view.rows.map { $0.member?.lag } == [nil, 2, nil])
            #expect(view.leaderID == 2)
        }
    }
}
