// Three nodes: what a follower does itself, what it forwards, and its response if it cannot (http-api.md §5).
import Glibc
import RastSystem
import Testing

@Suite struct ForwardingTests {
    let cluster: TestCluster
    let leader: TestNode
    let follower: TestNode
    let other: TestNode
    init() throws {
        cluster = try TestCluster()
        let place = try cluster.leader()
        leader = cluster.nodes[place]
        follower = cluster.nodes[(place + 1) % 3]
        other = cluster.nodes[(place + 2) % 3]
    }

    @Test(
        "a follower redirects; with redirect=no or credentials it forwards to the leader")
    func writes() throws {
        let caller = try TestClient(follower.port)
        let redirected = try caller.ask("PUT", "/kv/a?timeout=2s", [1])
        #expect(redirected.status == 307)
        #expect(redirected.has("Location: http://127.0.0.1:\(leader.port)/kv/a?timeout=2s"))
        let put = try caller.ask(
            "PUT", "/kv/a?redirect=no", Array("one".utf8), "Content-Type: text/plain\r\n")
        #expect(put.status == 201 && put.has("ETag: \"2\"") && put.has("Date: "))
        #expect(put.text == "{\"key\":\"a\",\"revision\":2,\"createdRevision\":2,\"version\":1}\n")
        #expect(put.head.components("Rast-Node: ") == 1)
        let ids = try [follower, leader].map {
            try TestClient($0.port).ask("GET", "/livez").field("Rast-Node")
        }
        #expect(put.field("Rast-Node") == ids[0] && ids[0] != ids[1])
        let credentials = "Authorization: Bearer x\r\n"
        #expect(
            try caller.ask("PUT", "/kv/a", Array("two".utf8), credentials + "If-Match: \"2\"\r\n").status
                == 200)
        let failed = try caller.ask(
            "PUT", "/kv/a", [], credentials + "If-Match: \"2\"\r\nIf-Match: \"9\"\r\n")
        #expect(failed.status == 412 && failed.has("ETag: \"3\""))
        #expect(try caller.ask("PUT", "/kv/a?redirect=no", [], "If-Match: 5\r\n").status == 400)
        let read = try caller.ask("GET", "/kv/a?redirect=no")
        #expect(read.text == "two" && read.has("Content-Type: application/octet-stream"))
        #expect(
            try caller.ask("DELETE", "/kv/a?redirect=no").text
                == "{\"key\":\"a\",\"deleted\":1,\"revision\":4}\n")
        #expect(try caller.ask("GET", "/kv/a", nil, credentials).status == 404)
    }

    @Test("large values, chunked ones and keys with escapes reach the leader completely")
    func contents() throws {
        let caller = try TestClient(follower.port)
        let value = (0..<1 << 20).map { UInt8(truncatingIfNeeded: $0 &* 31 >> 3) }
        #expect(try caller.ask("PUT", "/kv/big?redirect=no", value).status == 201)
        try caller.send(
            "PUT /kv/x%2Fy%20z?redirect=no HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n")
        try caller.send("3\r\nabc\r\n4\r\ndefg\r\n0\r\n\r\n")
        #expect(try caller.response().text.contains("\"key\":\"x/y z\""))
        try caller.send(
            "PUT /kv/e?redirect=no HTTP/1.1\r\nHost: a\r\nExpect: 100-continue\r\nContent-Length: 2\r\n\r\n")
        #expect(try caller.response().status == 100)
        try caller.send("ok")
        #expect(try caller.response().status == 201)
        let reader = try TestClient(other.port)
        #expect(try reader.ask("GET", "/kv/big?redirect=no").content == value)
        #expect(try reader.ask("GET", "/kv/x/y%20z?redirect=no").text == "abcdefg")
        #expect(try reader.ask("GET", "/kv/e?redirect=no").text == "ok")
    }

    @Test("forwarded requests keep the order of their connection, and a read after a write sees it")
    func order() throws {
        let caller = try TestClient(follower.port)
        var requests = ""
        for number in 100..<300 {
            requests += "PUT /kv/n?redirect=no HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\n\(number)"
            requests += "GET /kv/n?redirect=no HTTP/1.1\r\nHost: a\r\n\r\n"
        }
        try caller.send(requests)
        for number in 100..<300 {
            #expect(try caller.response().status == (number == 100 ? 201 : 200))
            #expect(try caller.response().text == "\(number)")
        }
    }

    @Test("a follower has 600 writes under way at once, and then as many reads")
    func many() throws {
        let cluster = try TestCluster(["--redirect", "no"], electionTimeout: 3_000)
        let follower = cluster.nodes[(try cluster.leader() + 1) % 3]
        let clients = try (0..<600).map { _ in try TestClient(follower.port) }
        for client in clients { #expect(try client.ask("GET", "/kv/0").status == 404) }
        for (method, status) in [("PUT", 201), ("GET", 200)] {
            // It finds all requests when it continues.
            kill(follower.process, SIGSTOP)
            for (number, client) in clients.enumerated() {
                try client.send("\(method) /kv/\(number) HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n")
            }
            kill(follower.process, SIGCONT)
            #expect(try Set(clients.map { try $0.response().status }) == [status])
        }
    }

    @Test("a follower's linearizable read sees every acknowledged write of any node")
    func followerReads() throws {
        let writers = [try TestClient(leader.port), try TestClient(other.port)]
        let reader = try TestClient(follower.port)
        for number in 0..<100 {
            let put = try writers[number % 2].ask("PUT", "/kv/r?redirect=no", Array("\(number)".utf8))
            #expect(put.status == (number == 0 ? 201 : 200))
            #expect(try reader.ask("GET", "/kv/r?redirect=no").text == "\(number)")
            let revision = try #require(put.field("Rast-Revision"))
            let local = try reader.ask("GET", "/kv/r?consistency=local&min-revision=\(revision)")
            #expect(local.text == "\(number)" && local.has("Rast-Applied-Index: "))
        }
        #expect(try reader.ask("GET", "/kv/r?consistency=local&min-revision=9999&timeout=20ms").status == 504)
        #expect(try reader.ask("GET", "/kv/r?redirect=no&min-revision=9999&timeout=20ms").status == 504)
        #expect(try reader.ask("GET", "/kv/r?redirect=no").status == 200)
    }

    @Test("leadership is transferred to the given member, through any node, and the members show it")
    func transfer() throws {
        let caller = try TestClient(follower.port)
        let id = try #require(Int(try TestClient(other.port).ask("GET", "/livez").field("Rast-Node") ?? ""))
        #expect(try caller.ask("POST", "/cluster/leader", []).status == 307)
        #expect(try caller.ask("POST", "/cluster/leader?redirect=no", Array("{\"id\":9}".utf8)).status == 404)
        #expect(
            try caller.ask("POST", "/cluster/leader?redirect=no", Array("{\"id\":1,}".utf8)).status == 400)
        let done = try caller.ask("POST", "/cluster/leader?redirect=no", Array("{\"id\":\(id)}".utf8))
        #expect(done.status == 200 && done.text.hasPrefix("{\"members\":[{\"id\":1,"))
        #expect(try cluster.leader() == id - 1)
        let same = try TestClient(other.port).ask("POST", "/cluster/leader", Array("{\"id\":\(id)}".utf8))
        #expect(same.status == 200 && same.text.contains("\"matchIndex\":"))
        // Every node returns the leader's view.
        #expect(try caller.ask("GET", "/cluster/members").text.contains("\"matchIndex\":"))
        #expect(try caller.ask("PUT", "/kv/after?redirect=no", [1]).status == 201)
    }

    @Test("only members may forward requests, and only to the right node; one that does not lead refuses")
    func strangers() throws {
        let status = try TestClient(follower.port).ask("GET", "/status").text
        let cluster = try #require(status.split(separator: "\"cluster\":{\"id\":\"").last?.prefix(32))
        let ids = try [follower, leader, other].map {
            try #require(Int(try TestClient($0.port).ask("GET", "/livez").field("Rast-Node") ?? ""))
        }
        func propose(
            _ cluster: Substring, from: Int, to: Int, _ request: String
        ) throws -> Response {
            let body =
                "{\"cluster\":\"\(cluster)\",\"from\":\(from),\"boot\":1,\"to\":\(to),\"term\":1}\n"
                + request
            return try TestClient(follower.port).ask(
                "POST", "/raft/propose", Array(body.utf8), "Content-Type: application/x-ndjson\r\n")
        }
        let put = "PUT /kv/p HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx"
        let refused = try propose(cluster, from: ids[2], to: ids[0], put)
        #expect(refused.status == 200 && refused.text.hasPrefix("HTTP/1.1 503 "))
        #expect(refused.text.contains("\"reason\":\"not_leading\"") && !refused.text.contains("Rast-Node"))
        let zeros = Substring(repeating: "0", count: 32)
        #expect(try propose(zeros, from: ids[2], to: ids[0], put).status == 409)
        #expect(try propose(cluster, from: ids[2], to: ids[1], put).status == 409)
        #expect(try propose(cluster, from: ids[0], to: ids[0], put).status == 409)
        #expect(try propose(cluster, from: 9, to: ids[0], put).status == 409)
        #expect(try propose("x", from: ids[2], to: ids[0], put).status == 400)
        #expect(try propose(cluster, from: ids[2], to: ids[0], "PUT /kv/p HTTP/1.1\r\n").status == 400)
        #expect(try propose(cluster, from: ids[2], to: ids[0], "").status == 400)
        #expect(try propose(cluster, from: ids[2], to: ids[0], String(put.dropLast())).status == 400)
        let garbage = try propose(cluster, from: ids[2], to: ids[0], "x\r\n\r\n")
        #expect(garbage.status == 200 && garbage.text.hasPrefix("HTTP/1.1 400 "))
        #expect(try TestClient(follower.port).ask("GET", "/kv/p?redirect=no").status == 404)
    }
}

@Suite struct ForwardingFailureTests {
    @Test(
        "a leader stops responding: the outcome is unknown, in time; the follower alone applies nothing"
    )
    func lostLeader() throws {
        let cluster = try TestCluster(["--redirect", "no"], electionTimeout: 3_000)
        let place = try cluster.leader()
        let follower = cluster.nodes[(place + 1) % 3]
        let caller = try TestClient(follower.port)
        #expect(try caller.ask("PUT", "/kv/a", [1]).status == 201)
        #expect(try caller.ask("GET", "/kv/a").status == 200)
        kill(cluster.nodes[place].process, SIGSTOP)
        let began = monotonicNanoseconds()
        let lost = try caller.ask("PUT", "/kv/b?timeout=300ms", [2])
        let took = (monotonicNanoseconds() - began) / 1_000_000
        #expect(lost.status == 504 && lost.text.contains("\"outcome\":\"unknown\""))
        #expect(took >= 300 && took < 2_500)
        #expect(try caller.ask("GET", "/kv/a?timeout=100ms").status == 504)
        #expect(try caller.ask("GET", "/kv/a?consistency=local").status == 200)
        // Without the leader, the follower returns its own view, in time.
        #expect(try caller.ask("GET", "/cluster/members?timeout=100ms").status == 200)
        kill(cluster.nodes[place].process, SIGCONT)
        var status = 0
        let deadline = monotonicNanoseconds() + 20_000_000_000
        while status != 200 && monotonicNanoseconds() < deadline {
            status = try caller.ask("PUT", "/kv/a", [3]).status
        }
        #expect(status == 200)
    }

    @Test("the leader is gone: a request that cannot be sent is not applied, and the response says so")
    func goneLeader() throws {
        let cluster = try TestCluster(["--redirect", "no"], electionTimeout: 3_000)
        let place = try cluster.leader()
        let caller = try TestClient(cluster.nodes[(place + 1) % 3].port)
        #expect(try caller.ask("PUT", "/kv/a", [1]).status == 201)
        #expect(try caller.ask("GET", "/kv/a").status == 200)
        // With the third node, the follower would wait for the next leader.
        for node in [(place + 2) % 3, place] { _ = cluster.nodes[node].end(SIGKILL) }
        let refused = try caller.ask("PUT", "/kv/a", [2])
        #expect(refused.status == 503 && refused.text.contains("no_leader"), "\(refused.text)")
        #expect(refused.has("Retry-After: "))
        #expect(try caller.ask("GET", "/kv/a?consistency=local").content == [1])
    }

    @Test("a client's short timeout does not affect other forwarded requests, nor its own next one")
    func shortTime() throws {
        let cluster = try TestCluster(["--redirect", "no"], electionTimeout: 3_000)
        let place = try cluster.leader()
        let follower = cluster.nodes[(place + 1) % 3]
        let patient = try TestClient(follower.port)
        let hasty = try TestClient(follower.port)
        #expect(try hasty.ask("PUT", "/kv/before", [1]).status == 201)
        kill(cluster.nodes[place].process, SIGSTOP)
        try patient.send("PUT /kv/a?timeout=20s HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n1")
        let lost = try hasty.ask("PUT", "/kv/b?timeout=50ms", [2])
        #expect(lost.status == 504 && lost.text.contains("\"outcome\":\"unknown\""))
        #expect(try hasty.ask("GET", "/cluster/members?timeout=50ms").status == 200)
        #expect(patient.statusSoFar() == nil)
        // The leader's responses to the two earlier requests come before this one's.
        try hasty.send("PUT /kv/c?timeout=20s HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\n3")
        kill(cluster.nodes[place].process, SIGCONT)
        let first = try patient.response()
        #expect(first.status == 201 && first.text.contains("\"key\":\"a\""))
        let second = try hasty.response()
        #expect(second.status == 201 && second.text.contains("\"key\":\"c\""))
        #expect(try hasty.ask("GET", "/kv/a").text == "1")
    }

    @Test("a request that has not left the follower by its timeout is never applied, as its response says")
    func takenBack() throws {
        let cluster = try TestCluster(["--redirect", "no"], electionTimeout: 3_000)
        let place = try cluster.leader()
        let follower = cluster.nodes[(place + 1) % 3]
        #expect(try TestClient(follower.port).ask("PUT", "/kv/before", [1]).status == 201)
        kill(cluster.nodes[place].process, SIGSTOP)
        // More than the follower's window and its link to the leader take.
        let value = [UInt8](repeating: 7, count: 1 << 20)
        let callers = try (0..<16).map { number in
            let caller = try TestClient(follower.port)
            try caller.send(
                "PUT /kv/w\(number)?timeout=300ms HTTP/1.1\r\nHost: a\r\n"
                    + "Content-Length: \(value.count)\r\n\r\n")
            try caller.send(value)
            return caller
        }
        let answers = try callers.map { try $0.response() }
        kill(cluster.nodes[place].process, SIGCONT)
        let unsent = answers.indices.filter { answers[$0].status != 504 }
        #expect(unsent.contains { answers[$0].status == 429 })
        for number in unsent where answers[number].status != 429 {
            #expect(answers[number].text.contains("leader_unreachable"))
        }
        // These writes come after everything that is in flight.
        try until { try TestClient(follower.port).ask("PUT", "/kv/before", [2]).status == 200 }
        let reader = try TestClient(follower.port)
        for number in unsent { #expect(try reader.ask("GET", "/kv/w\(number)").status == 404) }
    }

    @Test("a lease with more keys than fit in any transaction's response is forwarded completely")
    func largeLease() throws {
        let cluster = try TestCluster(["--redirect", "no"], electionTimeout: 4_000)
        let (_, follower) = try cluster.leaderAndFollower()
        let caller = try TestClient(follower.port)
        let grant = Array(#"{"ttl":"1h","id":"77"}"#.utf8)
        #expect(try caller.ask("POST", "/leases", grant).status == 201)
        // JSON escapes each of these bytes with six.
        let tail = String(repeating: "\\u0001", count: 1_020)
        let keys = (1_000..<4_000).map { "\"\($0)\(tail)\"" }
        for first in stride(from: 0, to: keys.count, by: 600) {
            let puts = keys[first..<first + 600].map {
                #"{"put":{"key":\#($0),"value":"","lease":"77"}}"#
            }
            let body = Array(#"{"then":[\#(puts.joined(separator: ","))]}"#.utf8)
            #expect(try caller.ask("POST", "/txn?timeout=30s", body).status == 200)
        }
        let list = Array("\"keys\":[\(keys.joined(separator: ","))]}\n".utf8)
        #expect(list.count > (16 << 20) + (64 << 10))
        for (method, target) in [("GET", "/leases/77"), ("POST", "/leases/77/keepalive")] {
            let answer = try caller.ask(method, "\(target)?timeout=30s")
            let isComplete = answer.content.suffix(list.count).elementsEqual(list)
            #expect(answer.status == 200 && isComplete)
        }
        #expect(try caller.ask("PUT", "/kv/after", [1]).status == 201)
    }
}

extension String {
    /// How often a part occurs in it.
    func components(_ part: String) -> Int {
        split(separator: part, omittingEmptySubsequences: false).count - 1
    }
}
