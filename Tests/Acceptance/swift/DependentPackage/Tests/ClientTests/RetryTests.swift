// Retries, redirects and resumed watches against scripted servers.
import Foundation
import RaftCore
import RastClient
import Testing

@Suite("Retries", .timeLimit(.minutes(5)))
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
        for urls in [[], ["127.0.0.1:1"], ["http://127.0.0.1/path?a"]] {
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
            (429, "a proxy", "outcomeUnknown"), (429, #"{"code":"overloaded"}"#, "store_full"),
        ], [true, false])
    func outcomes(first: (status: Int, body: String, error: String), usesKeys: Bool) async throws {
        let server = try ScriptedServer(
            .response(first.status, first.body), .response(507, #"{"code":"store_full"}"#))
        let client = try RastClient(
            endpoints: [server.url], timeout: patientTimeout, usesIdempotencyKeys: usesKeys)
        #expect(await failure { try await client.put("a", "") } == first.error)
        #expect(server.requests.all.count == (usesKeys || first.error == "store_full" ? 2 : 1))
    }

    @Test(
        "after a lost response, only an error that nodes record says that nothing was applied",
        arguments: [(409, "not_a_number"), (404, ""), (400, "answer_too_large"), (409, "lease_not_found")])
    func recordedErrors(status: Int, code: String) async throws {
        let server = try ScriptedServer(.sendAndClose(""), .response(status, #"{"code":"\#(code)"}"#))
        let error = await failure { try await client(of: server.url).transaction(then: [.add(1, to: "a")]) }
        #expect(error == (code == "lease_not_found" ? code : "outcomeUnknown"))
    }

    @Test("a write whose response is too large is never sent without its idempotency key")
    func largeResponse() async throws {
        let server = try ScriptedServer(.response(400, #"{"code":"answer_too_large"}"#))
        #expect(await failure { try await client(of: server.url).take("a") } == "answer_too_large")
        #expect(server.fields("Idempotency-Key").map { $0 != nil } == [true])
    }

    @Test("a write that was applied, but whose results are lost, is neither repeated nor reported as refused")
    func lostResults() async throws {
        let server = try ScriptedServer(.sendAndClose(""), .response(409, #"{"code":"already_applied"}"#))
        let error = await #expect(throws: RastError.self) { try await client(of: server.url).take("a") }
        #expect(error?.description.hasPrefix("The write may have been applied") == true)
        #expect(error?.description.contains("already_applied") == true)
        #expect(server.requests.all.count == 2)
    }

    @Test("a node that has changed to TLS is left")
    func changeToTLS() async throws {
        let changed = try ScriptedServer(.response(400, #"{"code":"tls_required"}"#))
        let plain = try ScriptedServer(written)
        #expect(try await client(of: changed.url, plain.url).put("a", "") == 5)
        #expect(await failure { try await client(of: changed.url).put("a", "") } == "tls")
        #expect([changed, plain].map(\.requests.all.count) == [2, 1])
    }

    @Test("a silent node is left, and ends in a timeout if it is the only one")
    func silence() async throws {
        let (silent, healthy) = try (ScriptedServer(.sendAndHang("")), ScriptedServer(written))
        #expect(try await client(of: silent.url, healthy.url, timeout: failoverTimeout).put("a", "") == 5)
        #expect(
            await failure { try await client(of: silent.url, timeout: .milliseconds(100)).get("a") }
                == "unavailable")
    }

    @Test("a silent connection to the only endpoint is retried")
    func balancer() async throws {
        let server = try ScriptedServer(.sendAndHang(""), written)
        #expect(try await client(of: server.url, timeout: failoverTimeout).put("a", "") == 5)
    }

    @Test("a write may take longer than a quarter of the timeout", arguments: [true, false])
    func slowWrite(usesKeys: Bool) async throws {
        let server = try ScriptedServer { number, _ in
            if number > 0 { return .sendAndHang("") }
            Thread.sleep(forTimeInterval: failoverTimeout / 4 / .seconds(1) + 1)
            return written
        }
        let client = try RastClient(
            endpoints: [server.url], timeout: failoverTimeout, usesIdempotencyKeys: usesKeys)
        #expect(try await client.put("a", "") == 5)
    }

    @Test("a refusal says nothing about a write that a silent node has")
    func refusalBesideSilence() async throws {
        let server = try ScriptedServer(.sendAndHang(""), .response(507, #"{"code":"store_full"}"#))
        let client = try client(of: server.url, timeout: outageTime)
        #expect(await failure { try await client.put("a", "") } == "outcomeUnknown")
    }

    @Test("a follower forwards if the leader has no room, or below a path", arguments: ["", "/store"])
    func forwarding(path: String) async throws {
        let leader = try ScriptedServer(.response(503, #"{"code":"too_many_connections"}"#))
        let follower = try ScriptedServer { _, request in
            request.contains("redirect=no") ? written : .response(307, field: "Location: \(leader.url)/kv/a")
        }
        #expect(try await client(of: follower.url + path).put("a", "") == 5)
        #expect(follower.requests.all.allSatisfy { $0.hasPrefix("PUT \(path)/kv/a?") })
        #expect(leader.requests.all.count == (path.isEmpty ? 1 : 0))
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
        try await RastClient(
            endpoints: [follower.url], credentials: .init(token: "a"), timeout: patientTimeout
        ).put("a", "")
        #expect(leader.requests.all.count == 3)
    }

    @Test("cancellation ends running and queued requests, and frees their slots")
    func cancellation() async throws {
        let server = try ScriptedServer(.sendAndHang(""), written)
        let client = try RastClient(
            endpoints: [server.url], timeout: patientTimeout, maxConcurrentRequests: 1)
        let running = Task { try await client.put("a", "") }
        try await eventually { server.requests.all.count == 1 }
        for task in [Task { try await client.put("b", "") }, running] {
            task.cancel()
            await #expect(throws: CancellationError.self) { try await task.value }
        }
        #expect(try await client.put("c", "") == 5)
    }

    @Test("a call does not wait for a watch that is connecting")
    func connectingWatch() async throws {
        let server = try ScriptedServer { _, request in
            request.hasPrefix("GET /watch") ? .sendAndHang("") : written
        }
        let client = try RastClient(
            endpoints: [server.url], timeout: patientTimeout, maxConcurrentRequests: 1)
        let watch = try await client.watch(prefix: "", from: .after(revision: 1))
        let watching = Task { try await watch.first { _ in true } }
        defer { watching.cancel() }
        try await eventually { server.requests.count(of: "GET /watch") == 1 }
        #expect(try await client.put("a", "") == 5)
        // A watch that kept the only slot until its timeout would have made further attempts.
        #expect(server.requests.count(of: "GET /watch") == 1)
    }

    @Test("a list reads all pages at one revision, unless the cluster does not have it")
    func pages() async throws {
        let page = #"{"revision":2,"entries":[{"key":"a",\#(entry)}],"prefixes":[]"#
        let server = try ScriptedServer { _, request in
            if !request.contains("cursor=") { return .response(200, page + #","next":"c1"}"#) }
            if request.contains("cursor=c1") { return .response(200, page + #","next":"c2"}"#) }
            return request.contains("&at=")
                ? .response(410, #"{"code":"compacted"}"#) : .response(200, page + "}")
        }
        #expect(try await client(of: server.url).list(prefix: "").count == 3)
        #expect(await failure { try await client(of: server.url).list(prefix: "", at: 2) } != "none")
        #expect(server.requests.all.prefix(4).map { $0.contains("&at=2") } == [false, true, true, false])
    }

    @Test(
        "a watch without events notices a restore to an earlier revision, but may begin at a future one",
        arguments: [RastWatchStart.now, .after(revision: 2), .after(revision: 3)])
    func restoredCluster(start: RastWatchStart) async throws {
        let server = try ScriptedServer(
            .sendAndClose("HTTP/1.1 200 OK\r\nRast-Revision: 2\r\n\r\n"),
            .response(410, #"{"code":"compacted"}"#))
        let watch = try await client(of: server.url).watch(key: "a", from: start)
        await #expect(throws: RastError.compacted) { try await watch.first { _ in true } }
        #expect(server.fields("Last-Event-ID") == [nil, start == .after(revision: 3) ? nil : "2"])
    }

    @Test("a consumer that pauses stops the sender, and leaving the loop closes the connection")
    func backPressure() async throws {
        let events = String(repeating: event("delete", "2", key: "a"), count: 400_000)
        let server = try ScriptedServer(.sendAndHang(streamHead + events), written)
        let (patient, hasty) = try (client(of: server.url), client(of: server.url, timeout: .seconds(2)))
        for try await _ in try await patient.watch(key: "a", from: .after(revision: 1)).prefix(1) {
            // The server's only thread is blocked in its send.
            #expect(await failure { try await hasty.get("a") } == "unavailable")
        }
        #expect(try await patient.put("a", "") == 5)
    }

    @Test("a cancelled watch does not wait for a silent node")
    func cancelledWatch() async throws {
        let server = try ScriptedServer(.sendAndHang(streamHead))
        let watch = try await client(of: server.url, timeout: failoverTimeout).watch(
            key: "a", from: .snapshot)
        let task = Task { try await watch.first { _ in true } }
        try await eventually { server.requests.all.count >= 1 }
        // The watch would leave the node after 20 s.
        let deadline = ContinuousClock.now + .seconds(14)
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
        #expect(ContinuousClock.now < deadline)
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

    @Test("a watch that has begun outlasts the errors of a proxy and of TLS, but not a refusal of rast")
    func outage() async throws {
        let server = try ScriptedServer(
            .response(404), .sendAndClose(streamHead), .response(404),
            .response(400, #"{"code":"tls_required"}"#),
            .response(403, #"{"code":"forbidden"}"#))
        let watch = try await client(of: server.url).watch(prefix: "", from: .after(revision: 1))
        #expect(await failure { try await watch.first { _ in true } } == "")
        #expect(await failure { try await watch.first { _ in true } } == "forbidden")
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

    @Test("a watch leaves a node whose progress events stop, and sends it no other request")
    func isolatedNode() async throws {
        let progress = #"{"event":"progress","id":"1","revision":1,"intervalMs":2000}"# + "\n"
        let isolated = try ScriptedServer(.sendAndHang(streamHead + progress))
        let healthy = try ScriptedServer(.sendAndHang(streamHead + event("delete", "2", key: "a")))
        let client = try client(of: isolated.url, healthy.url, timeout: failoverTimeout)
        let deadline = ContinuousClock.now + .seconds(20)
        #expect(
            try await client.watch(key: "a", from: .after(revision: 1)).contains(
                .delete(key: "a", revision: 2)))
        #expect(isolated.fields("Rast-Progress") == ["2s"])
        #expect(ContinuousClock.now < deadline)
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
