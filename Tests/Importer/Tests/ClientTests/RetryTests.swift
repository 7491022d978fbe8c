// Retries, redirects and resumed watches against scripted servers.
import Foundation
import RaftCore
import RastClient
import Testing

@Suite("Retries", .timeLimit(.minutes(2)))
struct RetryTests {
    let written = ScriptedServer.Reaction.response(200, #"{"revision":5}"#)
    let streamHead = "HTTP/1.1 200 OK\r\n\r\n"
    let entry = #""contentType":"a/b","revision":2,"createdRevision":2,"version":1"#

    func event(_ kind: String, _ id: String, key: String = "") -> String {
        #"{"event":"\#(kind)","id":"\#(id)","key":"\#(key)","value":"AA==","encoding":"base64",\#(entry)}"#
            + "\n"
    }

    @Test("invalid settings are refused")
    func settings() async {
        for urls in [[], ["127.0.0.1:1"], ["http://127.0.0.1/path"]] {
            #expect(await failure { try RastClient(endpoints: urls) } == "invalidArgument")
        }
        let urls = ["http://127.0.0.1"]
        #expect(
            await failure { try RastClient(endpoints: urls, timeout: .seconds(600)) } == "invalidArgument")
        #expect(
            await failure { try RastClient(endpoints: urls, maxConcurrentRequests: 0) } == "invalidArgument")
    }

    @Test("all attempts of a write have one idempotency key, and the next write has another")
    func idempotency() async throws {
        let server = try ScriptedServer(
            .sendAndClose(""), .response(504), .response(429, field: "Retry-After: 0"), written)
        let client = try client(of: server.url)
        #expect(try await [client.put("a", "1"), client.put("a", "1")] == [5, 5])
        let keys = server.fields("Idempotency-Key")
        #expect(keys.count == 5 && Set(keys.dropLast()).count == 1 && Set(keys).count == 2)
    }

    @Test(
        "the error says whether the write may have been applied",
        arguments: [
            (503, #"{"code":"no_leader"}"#, "store_full"), (504, #"{"outcome":"not_applied"}"#, "store_full"),
            (503, "a proxy", "outcomeUnknown"), (504, #"{"outcome":"unknown"}"#, "outcomeUnknown"),
        ], [true, false])
    func outcomes(first: (status: Int, body: String, error: String), usesKeys: Bool) async throws {
        let server = try ScriptedServer(
            .response(first.status, first.body), .response(507, #"{"code":"store_full"}"#))
        let client = try RastClient(
            endpoints: [server.url], timeout: .seconds(60), usesIdempotencyKeys: usesKeys)
        #expect(await failure { try await client.put("a", "") } == first.error)
        #expect(server.requests.all.count == (usesKeys || first.error == "store_full" ? 2 : 1))
    }

    @Test("a silent node is left, and ends in a timeout if it is the only one")
    func silence() async throws {
        let (silent, healthy) = try (ScriptedServer(.sendAndHang("")), ScriptedServer(written))
        #expect(try await client(of: silent.url, healthy.url, timeout: .seconds(10)).put("a", "") == 5)
        #expect(
            await failure { try await client(of: silent.url, timeout: .milliseconds(100)).get("a") }
                == "unavailable")
    }

    @Test("the leader is remembered, and followers forward if it is unreachable or the client has a token")
    func redirects() async throws {
        let leader = try ScriptedServer(written, written, .sendAndClose(""))
        let follower = try ScriptedServer { _, request in
            request.contains("redirect=no") ? written : .response(307, field: "Location: \(leader.url)/kv/a")
        }
        let client = try client(of: follower.url)
        for _ in 0..<4 { try await client.put("a", "") }
        #expect(leader.requests.all.count == 3 && follower.requests.all.count == 3)
        try await RastClient(endpoints: [follower.url], credentials: .init(token: "a")).put("a", "")
        #expect(leader.requests.all.count == 3)
    }

    @Test("cancellation ends running and queued requests, and frees their slots")
    func cancellation() async throws {
        let server = try ScriptedServer(.sendAndHang(""), written)
        let client = try RastClient(endpoints: [server.url], timeout: .seconds(300), maxConcurrentRequests: 1)
        let running = Task { try await client.put("a", "") }
        try await eventually { server.requests.all.count == 1 }
        for task in [Task { try await client.put("b", "") }, running] {
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }
        }
        #expect(try await client.put("c", "") == 5)
    }

    @Test("a list reads all pages")
    func pages() async throws {
        let page = #"{"revision":2,"entries":[{"key":"a",\#(entry)}],"prefixes":[]"#
        let server = try ScriptedServer(.response(200, page + #","next":"c1"}"#), .response(200, page + "}"))
        #expect(try await client(of: server.url).list(prefix: "").count == 2)
        #expect(server.requests.all.map { $0.contains("cursor=c1") } == [false, true])
    }

    @Test("a watch resumes after its last complete line, until the history ends")
    func resumption() async throws {
        let server = try ScriptedServer(
            .sendAndClose(streamHead + event("delete", "2.0", key: "a") + event("expire", "2").prefix(30)),
            .sendAndClose(
                streamHead + event("expire", "2", key: "b") + event("progress", "7") + event("lagging", "9")),
            .response(410, #"{"code":"compacted"}"#))
        var events = try await client(of: server.url).watch(prefix: "", from: .after(revision: 1))
            .makeAsyncIterator()
        #expect(try await events.next() == .delete(key: "a", revision: 2))
        #expect(try await events.next() == .expire(key: "b", revision: 2))
        await #expect(throws: RastError.compacted) { try await events.next() }
        #expect(try await events.next() == nil)
        #expect(server.fields("Last-Event-ID") == [nil, "2.0", "7"])
    }

    @Test("an incomplete snapshot is dropped, and a new one replaces lost history")
    func snapshots() async throws {
        let server = try ScriptedServer(
            .sendAndClose(streamHead + event("put", "0", key: "a")),
            .sendAndClose(streamHead + event("put", "0", key: "b") + event("progress", "2")),
            .response(410, #"{"code":"compacted"}"#),
            .sendAndHang(streamHead + event("put", "0", key: "c") + event("progress", "2")))
        var keys: [[String]] = []
        let watch = try await client(of: server.url).watch(prefix: "", from: .snapshot)
        for try await case .snapshot(let entries, _) in watch.prefix(2) { keys.append(entries.map(\.key)) }
        #expect(keys == [["b"], ["c"]])
    }

    @Test("a watch leaves a node that has lost its leader")
    func isolatedNode() async throws {
        let isolated = try ScriptedServer {
            $1.contains("/readyz") ? .response(503) : .sendAndHang(streamHead)
        }
        let healthy = try ScriptedServer(.sendAndHang(streamHead + event("delete", "2", key: "a")))
        let client = try client(of: isolated.url, healthy.url, timeout: .seconds(10))
        #expect(
            try await client.watch(key: "a", from: .after(revision: 1)).contains(
                .delete(key: "a", revision: 2)))
        #expect(isolated.requests.all.count == 2)
    }

    @Test("mutated responses give values or errors, never a trap")
    func mutations() async throws {
        let server = try ScriptedServer { number, request in
            var random = Random(seed: UInt64(number))
            let line = event("put", "2", key: "a")
            let text =
                request.contains("/watch") ? line : #"{"revision":2,"entries":[\#(line)],"prefixes":[]}"#
            var characters = text.map(String.init)
            let insertions = [
                "", "\n", "-", "\"", "\\u0000", "99999999999999999999", "1e999", "[", "é", "null",
            ]
            characters[Int(random.next(below: UInt64(characters.count)))] =
                insertions[Int(random.next(below: 10))]
            return .response(200, characters.joined() + (text == line ? "\n}\n" : ""))
        }
        let client = try client(of: server.url)
        let watch = try await client.watch(prefix: "", from: .after(revision: 1))
        var outcomes: Set = [await failure { try await client.get("a") }]
        for _ in 0..<200 {
            outcomes.insert(await failure { try await client.list(prefix: "") })
            outcomes.insert(await failure { try await watch.first { _ in true } })
        }
        #expect(outcomes == ["none", "invalidResponse"])
    }
}
