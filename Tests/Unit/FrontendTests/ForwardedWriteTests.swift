// A follower learns the outcome of a forwarded request without its leader's response (rule 18).
import RaftCore
import RastFrontend
import RastLocalNode
import RastLoop
import RastReplica
import RastService
import RastWire
import Testing

@Suite("Forwarded requests without a response")
struct ForwardedWriteTests {
    private let cluster: ThreeNodes
    private let leader: LocalNode
    private let follower: LocalNode
    private let client: LocalClient

    init() throws {
        cluster = try ThreeNodes()
        cluster.run(milliseconds: 1_100)
        leader = try #require(cluster.leader)
        follower = try #require(cluster.follower)
        client = LocalClient(follower)
    }

    private func takeRequest() throws -> ForwardedRequest {
        let request = follower.forwardedRequests.popLast()
        return try #require(request)
    }

    /// Gives a request to the node that it names. Returns the connection with the response.
    @discardableResult
    private func deliver(_ request: ForwardedRequest) -> LocalClient {
        let peer = LocalClient(cluster.nodes[Int(request.leader.rawValue) - 1])
        let body = String(decoding: request.body.flatMap { $0.bytes[$0.range] }, as: UTF8.self)
        peer.send("POST /raft/propose", body, fields: "Content-Type: application/x-ndjson\r\n")
        return peer
    }

    /// Cuts the leader off until the follower has an entry of its successor, and lets that one answer.
    private func replaceLeader() throws {
        cluster.delayed = leader
        let term = leader.service.replica.raft.term
        for _ in 0..<500 where follower.service.replica.appliedTerm <= term { cluster.run(milliseconds: 10) }
        cluster.run(milliseconds: 20)
        guard let request = follower.forwardedRequests.popLast() else { return }
        let peer = deliver(request)
        cluster.run(milliseconds: 20)
        follower.service.forwarded(ByteSlice(try #require(try peer.response()).body), number: request.number)
        cluster.run(milliseconds: 20)
    }

    private var counter: String { get throws { try client.ask("GET /kv/n?consistency=local").text } }

    @Test("a write that is withdrawn before its link has sent it counts as not applied")
    func unsent() throws {
        client.send("PUT /kv/a?redirect=no", "1")
        let request = try takeRequest()
        var exchanges = PeerExchanges(electionTimeout: .milliseconds(500), seed: 1)
        exchanges.assign(0, to: request.leader, at: "leader")
        exchanges.forward(request, for: &follower.service)
        #expect(try client.response()?.status == nil)
        exchanges.cancelForwarding(of: request.number, to: request.leader, for: &follower.service)
        cluster.run(milliseconds: 50)
        // Only a write that was certainly not sent may be repeated under another number.
        #expect(try takeRequest().number > request.number)
    }

    @Test(
        "the follower's own log gives the result",
        arguments: [
            ("POST /kv/n?add=7&redirect=no", "", #""value":7"#),
            ("PUT /kv/a?ttl=1h&redirect=no", "x", #""version":1"#),
            (
                "POST /txn?redirect=no", #"{"then":[{"put":{"key":"a","value":"x"}},{"get":{"key":"a"}}]}"#,
                #""x""#
            ),
            ("POST /leases?redirect=no", #"{"id":"7","ttl":"9s"}"#, #""id":"7""#),
            ("POST /v3/kv/txn", #"{"success":[{"request_put":{"key":"YQ=="}}]}"#, #""succeeded":true"#),
            ("POST /v3/lock/lock", #"{"name":"YQ=="}"#, #""key":"YS8"#),
        ])
    func ownLog(line: String, body: String, expected: String) throws {
        client.send(line, body)
        deliver(try takeRequest())
        cluster.run(milliseconds: 100)
        let response = try #require(try client.response())
        #expect(response.status / 100 == 2)
        #expect(response.text.contains(expected), "\(response.text)")
        #expect(follower.forwardedRequests.isEmpty)
    }

    @Test("a new expiry that only the former leader has is applied once")
    func expiry() throws {
        LocalClient(leader).send("PUT /kv/n", "1")
        cluster.run(milliseconds: 100)
        client.send("POST /kv/n?ttl=1h&redirect=no")
        deliver(try takeRequest())
        try replaceLeader()
        #expect(try client.response()?.text.contains(#""version":2"#) == true)
        #expect(try client.ask("GET /kv/n?consistency=local").field("rast-ttl") != nil)
    }

    @Test("a write that only the former leader has goes to its successor, and is applied once")
    func replacedLeader() throws {
        client.send("POST /kv/n?add=1&redirect=no", "")
        deliver(try takeRequest())
        try replaceLeader()
        #expect(try client.response()?.status == 201)
        cluster.delayed = nil
        cluster.run(milliseconds: 500)
        #expect(try counter == "1")
    }

    @Test("a leader refuses a write that was sent to it in an earlier term")
    func laterTerm() throws {
        client.send("POST /kv/n?add=1&redirect=no", "")
        let request = try takeRequest()
        for (from, to) in [(leader, follower), (follower, leader)] {
            LocalClient(from).send("POST /cluster/leader", #"{"id":\#(to.service.replica.raft.id)}"#)
            cluster.run(milliseconds: 200)
        }
        try #require(cluster.leader === leader)
        #expect(try client.response()?.status == 201)
        #expect(try deliver(request).response()?.status == 503)
        cluster.run(milliseconds: 100)
        #expect(try counter == "1")
    }

    @Test("a write whose connection breaks is sent again, and executed once in either order")
    func brokenConnection() throws {
        client.send("POST /kv/n?add=1&redirect=no", "")
        let first = try takeRequest()
        follower.service.notForwarded(first.number, wasSent: true)
        cluster.run(milliseconds: 20)
        let second = try takeRequest()
        let later = LocalClient(follower)
        later.send("POST /kv/n?add=10&redirect=no", "")
        deliver(try takeRequest())
        deliver(second)
        let repetition = deliver(first)
        cluster.run(milliseconds: 100)
        #expect(try repetition.response()?.body == [])
        #expect(try client.response()?.status == 200)
        #expect(try counter == "11")
    }

    @Test("a keepalive goes to the successor")
    func keepAlive() throws {
        LocalClient(leader).send("POST /leases", #"{"id":"7","ttl":"2s"}"#)
        cluster.run(milliseconds: 50)
        client.send("POST /leases/7/keepalive?redirect=no", "")
        _ = try takeRequest()
        try replaceLeader()
        #expect(try client.response()?.status == 200)
    }

    @Test("a request without a command is unknown soon after the election, and is not repeated")
    func untraceable() throws {
        client.send("POST /cluster/tokens?redirect=no&timeout=60s", #"{"name":"a","admin":true}"#)
        _ = try takeRequest()
        try replaceLeader()
        cluster.run(milliseconds: 300)
        #expect(try client.response()?.text.contains(#""outcome":"unknown""#) == true)
    }

    @Test("a follower that cannot call its leader is not ready, and the leader reports it as unhealthy")
    func blockedCalls() throws {
        cluster.blocked = (follower, leader)
        cluster.run(milliseconds: 3_500)
        #expect(try client.ask("GET /readyz/linearizable_read").text.contains("leader_unreachable"))
        #expect(try !client.ask("GET /status").text.contains("members replace"))
        #expect(leader.service.replica.view.members.count { $0.isHealthy == true } == 2)
        cluster.blocked = nil
        cluster.run(milliseconds: 300)
        #expect(try client.ask("GET /readyz").status == 200)
    }
}
