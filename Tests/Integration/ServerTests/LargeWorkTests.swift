// Requests with much work do not hold the event loop: others are answered meanwhile.
import Foundation
import RastSystem
import Testing

/// Large responses are encoded at a low priority. On a busy machine, that can exceed the default timeout.
@Suite("Much work at once")
struct LargeWorkTests {
    /// Counts the probes that are answered until a response begins to arrive.
    private func probes(until caller: TestClient, at node: TestNode) throws -> Int {
        let probe = try TestClient(node.port)
        var count = 0
        while caller.statusSoFar() == nil {
            #expect(try probe.ask("GET", "/livez").status == 200)
            count += 1
        }
        return count
    }

    @Test("transactions with long lists: others are answered in between, and every response is complete")
    func transactions() throws {
        let node = try TestNode(electionTimeout: 1_000)
        let writer = try TestClient(node.port)
        for start in stride(from: 0, to: 10_000, by: 1_000) {
            let puts = (start..<start + 1_000).map {
                "{\"put\":{\"key\":\"big/\($0)\",\"value\":\"\(String(repeating: "v", count: 60))\"}}"
            }
            let body = Array("{\"then\":[\(puts.joined(separator: ","))]}".utf8)
            #expect(try writer.ask("POST", "/txn?timeout=60s", body).status == 200)
        }
        let list = "{\"list\":{\"prefix\":\"big/\",\"limit\":10000}}"
        let body = "{\"then\":[\(Array(repeating: list, count: 7).joined(separator: ","))]}"
        let callers = try (0..<6).map { _ in try TestClient(node.port) }
        #expect(try writer.ask("GET", "/livez").status == 200)
        // All transactions are there when the node continues, so that they are committed together.
        kill(node.process, SIGSTOP)
        defer { kill(node.process, SIGCONT) }
        for caller in callers {
            try caller.send(
                "POST /txn?timeout=60s HTTP/1.1\r\nHost: a\r\nContent-Length: \(body.count)\r\n\r\n\(body)")
        }
        kill(node.process, SIGCONT)
        let between = try probes(until: callers[5], at: node)
        #expect(between >= 6, "\(between) probes were answered meanwhile")
        let first = try callers[0].response()
        #expect(first.status == 200 && first.text.hasPrefix("{\"succeeded\":true,\"revision\":11,"))
        #expect(first.text.components(separatedBy: "\"count\":10000").count == 8)
        #expect(first.text.hasSuffix("\"more\":false}}]}\n"))
        for caller in callers.dropFirst() {
            let response = try caller.response()
            #expect(response.status == 200 && response.content == first.content)
            // The connection can be used again.
            #expect(try caller.ask("GET", "/kv/big/1").status == 200)
        }
    }

    @Test("a large value is written by another thread, as JSON and as it is, and HEAD has the same length")
    func values() throws {
        let node = try TestNode(["--max-value-size", "\(8 << 20)"], electionTimeout: 1_000)
        let caller = try TestClient(node.port)
        let value = [UInt8](repeating: 0x61, count: 8 << 20)
        #expect(try caller.ask("PUT", "/kv/a?timeout=60s", value).status == 201)
        let raw = try caller.ask("GET", "/kv/a?timeout=60s")
        #expect(raw.status == 200 && raw.content == value)
        // Several, so that a slow probe still comes in between.
        let readers = try (0..<8).map { _ in try TestClient(node.port) }
        for reader in readers {
            try reader.send("GET /kv/a?format=json&timeout=60s HTTP/1.1\r\nHost: a\r\n\r\n")
        }
        #expect(try probes(until: readers[7], at: node) >= 3)
        let json = try readers[0].response()
        for reader in readers.dropFirst() {
            let response = try reader.response()
            try #require(response.status == 200)
            #expect(response.content == json.content)
        }
        let (start, end) = (
            Array("{\"key\":\"a\",\"value\":\"".utf8), Array("\",\"encoding\":\"utf-8\"".utf8)
        )
        #expect(json.status == 200 && json.content.starts(with: start))
        #expect(json.content[(start.count + value.count)...].starts(with: end))
        let head = try caller.ask("HEAD", "/kv/a?format=json&timeout=60s")
        #expect(head.has("Content-Length: \(json.content.count)\r\n"))
        #expect(
            try caller.ask("GET", "/kv/a?format=json&timeout=60s", nil, "If-None-Match: \"2\"\r\n").status
                == 304)
    }

    @Test("a thousand long polls for one key all end with its change")
    func polls() throws {
        _ = descriptorLimit
        let node = try TestNode()
        let polls = try (0..<1_000).map { _ in try TestClient(node.port) }
        for poll in polls { try poll.send("GET /kv/a?wait=60s&after=1 HTTP/1.1\r\nHost: a\r\n\r\n") }
        let caller = try TestClient(node.port)
        try until { try caller.ask("GET", "/status").text.contains("\"watchers\":1000,") }
        #expect(try caller.ask("PUT", "/kv/a", [0x61]).status == 201)
        for poll in polls { #expect(try poll.response().text == "a") }
        #expect(try caller.ask("GET", "/status").text.contains("\"watchers\":0,"))
    }

    @Test("long iterations are measured, and the log names their work")
    func meter() throws {
        let node = try TestNode(electionTimeout: 5_000)
        let caller = try TestClient(node.port)
        // These keep the loop busy. Between writes it would mostly wait for the disk.
        let request = "GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n"
        let message = "the event loop was busy for "
        // A stopped process is in the middle of an iteration, unless it waits for events.
        try until {
            try caller.send(String(repeating: request, count: 200))
            usleep(useconds_t.random(in: 0..<1_000))
            kill(node.process, SIGSTOP)
            usleep(150_000)
            kill(node.process, SIGCONT)
            for _ in 0..<200 { #expect(try caller.response().status < 300) }
            return node.log.contains(message)
        }
        let lines = node.log.split(separator: "\n").filter { $0.contains(message) }
        #expect(lines.allSatisfy { $0.contains(" ms of them with ") })
        let digitCounts = lines.map { $0.components(separatedBy: message)[1].prefix(while: \.isNumber).count }
        #expect(Set(digitCounts).count == lines.count, "one line per minute for each order of magnitude")
        let metrics = try caller.ask("GET", "/metrics").text
        #expect(metrics.contains("\n# TYPE rast_loop_seconds histogram\n"))
        func count(_ bound: String) -> Int? {
            let parts = metrics.components(separatedBy: "\nrast_loop_seconds_bucket{le=\"\(bound)\"} ")
            return parts.last.flatMap { Int($0.prefix { $0.isNumber }) }
        }
        let (short, all) = (try #require(count("0.1024")), try #require(count("+Inf")))
        #expect(short > 0 && short < all)
    }
}
