// The rules of a frontend that depend on time, memory or a slow client, without processes.
import RaftCore
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import TestSupport
import Testing

@Suite("A node in memory")
struct FrontendTests {
    private let lines = "Accept: application/x-ndjson\r\n"

    @Test("an incomplete head gets 408 after the head time, and an idle connection ends after the idle time")
    func timeouts() throws {
        let node = try LocalNode.leader()
        let (slow, idle) = (LocalClient(node), LocalClient(node))
        slow.send(text: "GET /kv/a HT")
        try idle.ask("GET /livez")
        node.wait(for: .milliseconds(9_900))
        #expect(try slow.response() == nil)
        node.wait(for: .milliseconds(200))
        #expect(try slow.response()?.status == 408)
        node.wait(for: .milliseconds(64_000))
        #expect(!idle.pipe.hasNodeEnded)
        node.wait(for: .milliseconds(1_000))
        #expect(idle.pipe.hasNodeEnded)
    }

    @Test("pipelined requests have the same responses however their bytes are split", arguments: [1, 7, 999])
    func splits(size: Int) throws {
        let client = LocalClient(try LocalNode.leader())
        let text = Array(
            "PUT /kv/a HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\none"
                + "PUT /none HTTP/1.1\r\nHost: a\r\nContent-Length: 7\r\n\r\nrefused"
                + "PUT /kv/b%21 HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
                + "1\r\nt\r\n2\r\nwo\r\n0\r\n\r\n"
                + "GET /kv/a HTTP/1.1\r\nHost: a\r\n\r\nGET /kv/b! HTTP/1.1\r\nHost: a\r\n\r\n")
        for start in stride(from: 0, to: text.count, by: size) {
            client.send(text: String(text[start...].prefix(size)))
        }
        let responses = try (0..<5).map { _ in try #require(try client.response()) }
        #expect(responses.map(\.status) == [201, 404, 201, 200, 200])
        #expect(responses.suffix(2).map(\.text) == ["one", "two"])
    }

    @Test(
        "writes that wait for a majority are limited in bytes: 429 beyond, and none of these is applied",
        .needsOptimisation)
    func waitingWrites() throws {
        let cluster = try ThreeNodes()
        let leader = try #require(cluster.leader)
        cluster.delayed = leader
        let value = String(repeating: "v", count: 1_000_000)
        let clients = (0..<72).map { number in
            let client = LocalClient(leader)
            client.send("PUT /kv/w\(number)", value)
            return client
        }
        // One client leaves a sixteenth to the others.
        let fitting = (60 << 20) / value.count
        for client in clients[fitting...] {
            let refusal = try #require(try client.response())
            #expect(refusal.status == 429 && refusal.text.contains(#""code":"overloaded""#))
            #expect(refusal.field("retry-after") != nil)
        }
        cluster.delayed = nil
        cluster.run(milliseconds: 500)
        for client in clients[..<fitting] { #expect(try client.response()?.status == 201) }
        // A refused client can use its connection again.
        clients[fitting].send("PUT /kv/after", value)
        clients[fitting + 1].send("GET /kv?prefix=w&count")
        cluster.run(milliseconds: 100)
        #expect(try clients[fitting].response()?.status == 201)
        #expect(try clients[fitting + 1].response()?.text.contains(#""count":\#(fitting)"#) == true)
    }

    @Test("the memory of an incomplete body is counted until its request times out")
    func abandonedBody() throws {
        let node = try LocalNode.leader()
        let client = LocalClient(node)
        let start = String(repeating: "v", count: 40_000)
        client.send(text: "PUT /kv/a HTTP/1.1\r\nHost: a\r\nContent-Length: 100000\r\n\r\n" + start)
        #expect(try node.metric("rast_http_connection_bytes") ?? 0 >= 40_000)
        node.wait(for: .milliseconds(13_000))
        #expect(try client.response()?.status == 408)
        #expect(try node.metric("rast_http_connection_bytes") == 0)
    }

    @Test("a quiet watch gets progress every 15 s, and is forgotten soon after its client has left")
    func progress() throws {
        let node = try LocalNode.leader()
        let watcher = LocalClient(node)
        watcher.send("GET /watch?key=a", fields: lines)
        try LocalClient(node).ask("PUT /kv/b", "1")
        node.wait(for: .milliseconds(31_000))
        let ids = try watcher.streamed().split(separator: "\n").map { $0.split(separator: "\"")[7] }
        #expect(ids == ["1", "2", "2"])
        #expect(try node.metric("rast_watchers") == 1)
        watcher.close()
        node.wait(for: .milliseconds(1_100))
        #expect(try node.metric("rast_watchers") == 0)
    }

    @Test("watchers get their events although the thread loses the processor in every slice")
    func slowThread() throws {
        let node = try LocalNode.leader()
        let watcher = LocalClient(node)
        watcher.send("GET /watch", fields: lines)
        node.host.nanosecondsPerReading = 600_000
        try LocalClient(node).ask("PUT /kv/a", "1")
        node.wait(for: .milliseconds(200))
        #expect(try watcher.streamed().contains(#""key":"a""#))
    }

    @Test("a large event is sent in turns, and not while the node continues the waiting requests")
    func largeEventInTurns() throws {
        let node = try LocalNode.leader()
        let watchers = (0..<3).map { _ in LocalClient(node) }
        for watcher in watchers { watcher.send("GET /watch?key=a", fields: lines) }
        let (writer, count) = (MemoryPipe(), 200_000)
        writer.unread = Array("PUT /kv/a HTTP/1.1\r\nHost: a\r\nContent-Length: \(count)\r\n\r\n".utf8)
        writer.unread += [UInt8](repeating: 0x78, count: count)
        for _ in 0..<50 {
            node.beginIteration(after: .milliseconds(1))
            let before = watchers.map(\.pipe.written.count)
            node.frontend.continueDeferred()
            #expect(watchers.map(\.pipe.written.count) == before)
            node.notify(of: writer)
            node.finishIteration()
        }
        #expect(watchers.allSatisfy { $0.pipe.written.count > count })
    }

    @Test("a lock goes to the next waiting client, and not to one that has left")
    func lock() throws {
        let node = try LocalNode.leader()
        let clients = (1...3).map { _ in LocalClient(node) }
        for (number, client) in clients.enumerated() {
            try client.ask("POST /v3/lease/grant", #"{"TTL":60,"ID":\#(number + 1)}"#)
            client.send("POST /v3/lock/lock", #"{"name":"bA==","lease":\#(number + 1)}"#)
        }
        #expect(try clients.map { try $0.response()?.status } == [200, nil, nil])
        clients[1].close()
        node.wait(for: .milliseconds(100))
        #expect(try clients[2].response() == nil)
        try clients[0].ask("POST /v3/lease/revoke", #"{"ID":1}"#)
        #expect(try clients[2].response()?.status == 200)
    }

    @Test("a candidate whose key exists is not told that nothing was applied")
    func enteredLock() throws {
        let cluster = try ThreeNodes()
        let leader = try #require(cluster.leader)
        let (client, before) = (LocalClient(leader), leader.service.state.revision)
        client.send("POST /v3/lease/grant", #"{"TTL":60,"ID":1}"#)
        cluster.run(milliseconds: 100)
        #expect(try client.response()?.status == 200)
        cluster.isCut = { leader.service.state.revision > before }
        client.send("POST /v3/lock/lock", #"{"name":"bA==","lease":1}"#)
        cluster.run(milliseconds: 5_000)
        #expect(leader.service.replica.store.record(Array("l/1".utf8).span) != nil)
        #expect(try client.response()?.field("rast-error") == "timeout")
    }

    @Test("a stream ends when its token loses the grant, and another one continues")
    func lapsedToken() throws {
        let all = Grant(prefix: [], mayRead: true, mayWrite: true)
        let other = Grant(prefix: Array("x/".utf8), mayRead: true, mayWrite: false)
        let node = try LocalNode.leader(credentials: MemoryHost().credentials([("one", all), ("two", all)]))
        let watchers = ["one", "two"].map { name in
            let watcher = LocalClient(node)
            watcher.send("GET /watch?prefix=a", fields: "Authorization: Bearer \(name)\r\n")
            return watcher
        }
        node.frontend.reload(node.host.credentials([("one", all), ("two", other)]))
        node.settle()
        #expect(watchers.map(\.pipe.hasNodeEnded) == [false, true])
    }

    @Test("a slow list has the keys of its beginning, while they are deleted")
    func slowList() throws {
        let node = try LocalNode.leader()
        let (writer, reader) = (LocalClient(node), LocalClient(node, capacity: 1_000))
        for number in 0..<20 { try writer.ask("PUT /kv/k\(number)", String(repeating: "v", count: 10_000)) }
        reader.send("GET /kv?prefix=k", fields: lines)
        try writer.ask("DELETE /kv?prefix=k&partial")
        let text = try #require(try reader.response()).text
        #expect(text.split(separator: "\n").count { $0.contains(#""key":"k"#) } == 20)
        #expect(try node.metric("rast_http_connection_bytes") == 0)
    }
}
