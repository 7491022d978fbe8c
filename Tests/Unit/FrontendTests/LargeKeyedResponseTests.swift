// Writes with an idempotency key whose response exceeds 64 KiB, on nodes in memory.
import RaftCore
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import Testing

private let value = String(repeating: "x", count: 70_000)
private let drain = #"{"then":[{"list":{"prefix":"inbox/"}},{"delete":{"prefix":"inbox/"}}]}"#

private func field(_ key: String) -> String { "Idempotency-Key: \(key)\r\n" }

extension LocalNode {
    /// Puts a large value, and tries to take it with this idempotency key.
    fileprivate func putAndDrain(_ key: String) throws -> ReceivedResponse {
        try LocalClient(self).ask("PUT /kv/inbox/a", value)
        return try LocalClient(self).ask("POST /txn", drain, fields: field(key))
    }
}

@Suite("Large responses with an idempotency key")
struct LargeKeyedResponseTests {
    /// A node that can keep this many responses with one large value.
    private func leader(keeping count: Int) throws -> LocalNode {
        let node = try LocalNode(configure: { $0.replyBytes = 2 * count * 71_000 })
        node.wait(for: .milliseconds(3_000))
        return node
    }

    @Test(
        "a retry gets the same response from the next leader, and through a follower",
        arguments: [
            ("POST /txn?", drain), ("DELETE /kv/inbox/a?previous&", ""),
            ("DELETE /kv?prefix=inbox/&previous&", ""), ("PUT /kv/inbox/a?previous&", "new"),
        ], ["k", "rast-slot:a:1:b"])
    func failover(request: (String, String), key: String) throws {
        let cluster = try ThreeNodes()
        func ask(_ node: LocalNode, _ line: String, _ body: String, key: String) throws -> ReceivedResponse {
            let client = LocalClient(node)
            client.send(line + "redirect=no", body, fields: field(key))
            if let forwarded = node.forwardedRequests.popLast() {
                LocalClient(cluster.nodes[Int(forwarded.leader.rawValue) - 1]).propose(forwarded)
            }
            cluster.run(milliseconds: 200)
            return try #require(try client.response())
        }
        let former = try #require(cluster.leader)
        try #require(try ask(former, "PUT /kv/inbox/a?ttl=1h&", value, key: "first").status == 201)
        let first = try ask(former, request.0, request.1, key: key)
        #expect(first.status == 200)
        #expect(first.text.contains(value))

        cluster.delayed = former
        cluster.run(milliseconds: 5_000)
        let others = cluster.nodes.filter { $0 !== former }
        let leader = try #require(others.first { $0.service.state.isLeader })
        _ = try ask(leader, "PUT /kv/inbox/a?", "unseen", key: "second")
        for node in others {
            let again = try ask(node, request.0, request.1, key: key)
            #expect(again.status == 200)
            #expect(again.body.elementsEqual(first.body))
            #expect(again.field("idempotency-replayed") == "true")
            #expect(again.field("rast-revision") == first.field("rast-revision"))
        }
        #expect(try LocalClient(leader).ask("GET /kv/inbox/a?consistency=local").text == "unseen")
    }

    @Test("after a minute, the memory is free, and a retry only learns that the write was applied")
    func late() throws {
        let node = try leader(keeping: 1)
        try #require(try node.putAndDrain("k").status == 200)
        node.wait(for: .milliseconds(59_000))
        #expect(try LocalClient(node).ask("POST /txn", drain, fields: field("k")).text.contains(value))

        node.wait(for: .milliseconds(7_000))
        #expect(node.service.replica.store.largeReplyBytes == 0)
        let late = try node.putAndDrain("k")
        #expect(late.status == 409)
        #expect(late.text.contains(#""code":"already_applied","succeeded":true,"revision":3"#))
        #expect(late.field("idempotency-replayed") == "true")
        #expect(try LocalClient(node).ask("GET /kv/inbox/a").status == 200)
    }

    @Test("a response that could never be kept is refused before the write, but not without a key")
    func tooLarge() throws {
        let node = try leader(keeping: 1)
        try LocalClient(node).ask("PUT /kv/inbox/b", value)
        let refused = try node.putAndDrain("k")
        #expect(refused.status == 400)
        #expect(refused.text.contains(#""code":"answer_too_large""#))
        #expect(refused.text.contains("Ask for fewer keys"))
        #expect(try LocalClient(node).ask("POST /txn", drain).text.contains(#""deleted":2"#))
    }

    @Test("a write waits for memory instead of evicting a response, and small writes continue")
    func full() throws {
        let node = try leader(keeping: 2)
        for key in ["a", "b"] { try #require(try node.putAndDrain(key).status == 200) }
        let refused = try node.putAndDrain("c")
        #expect(refused.status == 429)
        #expect(refused.text.contains(#""code":"idempotency_full""#))
        #expect(try LocalClient(node).ask("POST /txn", drain, fields: field("a")).text.contains(value))
        #expect(try LocalClient(node).ask("DELETE /kv/absent?previous", fields: field("d")).status == 200)

        node.wait(for: .milliseconds(61_000))
        #expect(try LocalClient(node).ask("POST /txn", drain, fields: field("c")).text.contains(value))
    }

    @Test("the next write in a slot frees the memory of the last one")
    func slot() throws {
        let node = try leader(keeping: 1)
        for sequence in 1...3 { #expect(try node.putAndDrain("rast-slot:a:\(sequence):u").status == 200) }
        try LocalClient(node).ask("PUT /kv/small", "", fields: field("rast-slot:a:4:u"))
        #expect(node.service.replica.store.largeReplyBytes == 0)
    }

    @Test("a thousand writes at once are applied only as far as their responses can be kept")
    func crowd() throws {
        let node = try leader(keeping: 10)
        try LocalClient(node).ask("PUT /kv/large", value)
        let body = #"{"then":[{"add":{"key":"n","by":1}},{"get":{"key":"large"}}]}"#
        let clients = (0..<1_000).map { number in
            let client = LocalClient(node)
            let head = "POST /txn HTTP/1.1\r\nHost: a\r\nContent-Length: \(body.utf8.count)\r\n"
            client.pipe.unread += (head + field("k\(number)") + "\r\n" + body).utf8
            node.notify(of: client.pipe)
            return client
        }
        node.wait(for: .milliseconds(500))
        let statuses = try clients.map { try $0.response()?.status }
        #expect(statuses.count { $0 == 200 } == 10)
        #expect(statuses.count { $0 == 429 } == 990)
        #expect(try LocalClient(node).ask("GET /kv/n").text == "10")
    }

    @Test("a large response in flight and the small ones behind it cannot take the same memory")
    func sharedMemory() throws {
        let cluster = try ThreeNodes(storeBytesMax: 70_000) { $0.replyBytes = 620_000 }
        let leader = try #require(cluster.leader)
        LocalClient(leader).send("PUT /kv/a", String(value.prefix(60_000)))
        cluster.run(milliseconds: 100)
        cluster.holdsAppends = true
        // The first response takes 300 kB, which leaves room for five of 60 kB.
        let clients = (0..<9).map { number in
            let reads = String(repeating: #"{"get":{"key":"a"}},"#, count: number == 0 ? 5 : 1)
            let client = LocalClient(leader)
            client.send(
                "POST /txn", #"{"then":[\#(reads){"delete":{"key":"b"}}]}"#, fields: field("\(number)"))
            return client
        }
        try #require(leader.service.replica.store.storedReplyCount == 0)
        cluster.holdsAppends = false
        cluster.run(milliseconds: 500)
        #expect(
            try clients.map { try $0.response()?.status } == [200, 200, 200, 200, 200, 200, 429, 429, 429])
    }
}
