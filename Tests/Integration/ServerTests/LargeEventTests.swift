// Large events and revisions with many events: sent once to all watchers, and complete in every stream.
import RastSystem
import Testing

private let lines = "Accept: application/x-ndjson\r\n"

@Suite("Large events")
struct LargeEventTests {
    private func watch(
        _ node: TestNode, _ target: String, receiveBufferBytes: Int32? = nil
    ) throws -> TestClient {
        let watch = try TestClient(node.port, receiveBufferBytes: receiveBufferBytes)
        #expect(try watch.open(target, lines).status == 200)
        #expect(try watch.line()?.contains("\"event\":\"progress\"") == true)
        return watch
    }

    /// The next events without progress events: id, key and length, as `11.0 a 120`.
    private func events(_ count: Int, of watch: TestClient) throws -> [String] {
        var events: [String] = []
        while events.count < count {
            guard let line = try watch.line() else { throw TestError(description: "cut after \(events)") }
            if line.contains("\"event\":\"progress\"") { continue }
            let words = line.split(separator: "\"", maxSplits: 16)
            let key = words.firstIndex(of: "key").map { words[$0 + 2] } ?? ""
            events.append("\(words[7]) \(key) \(line.utf8.count)")
        }
        return events
    }

    private func connectionBytes(_ node: TestNode) throws -> Int {
        let name = "\nrast_http_connection_bytes "
        let text = try TestClient(node.port).ask("GET", "/metrics").text
        return Int(text.split(separator: name).last?.prefix { $0.isNumber } ?? "") ?? 0
    }

    @Test("an event that many watchers do not read takes its memory once, and each can still read it")
    func memory() throws {
        let node = try TestNode()
        let watches = try (0..<50).map { _ in try watch(node, "/watch?key=k", receiveBufferBytes: 4_096) }
        let value = [UInt8](repeating: 0x61, count: 1 << 20)
        #expect(try TestClient(node.port).ask("PUT", "/kv/k", value).status == 201)
        // A part of the event has reached every watcher, and the kernel takes only a quarter of the rest.
        for watch in watches { try until { watch.hasInput } }
        let held = try connectionBytes(node)
        #expect(held >= 1 << 20 && held < 4 << 20, "\(held) bytes")
        for watch in watches {
            #expect(try events(1, of: watch).first?.hasPrefix("2 k 1048") == true)
        }
        try until { try connectionBytes(node) == 0 }
    }

    @Test("watchers that do not read do not have large values refused")
    func writers() throws {
        let node = try TestNode(["--max-connection-memory", "\(8 << 20)"])
        let silent = try (0..<40).map { _ in
            try watch(node, "/watch?prefix=k", receiveBufferBytes: 4_096)
        }
        let writer = try TestClient(node.port)
        for number in 0..<40 {
            let value = [UInt8](repeating: UInt8(0x41 + number % 26), count: 1 << 20)
            #expect(try writer.ask("PUT", "/kv/k\(number)", value).status == 201)
        }
        withExtendedLifetime(silent) {}
    }

    @Test("large and small events of one revision have the same order in every stream, live or later")
    func mixed() throws {
        let node = try TestNode()
        let targets = ["/watch?prefix=", "/watch?prefix=a", "/watch?key=b"]
        let live = try targets.map { try watch(node, $0) }
        let writer = try TestClient(node.port)
        var wanted: [[String]] = [[], [], []]
        for revision in 2..<8 {
            let keys = ["a1", "a2", "b", "c", "a3"]
            let puts = keys.enumerated().map { place, key in
                let isLarge = (place + revision) % 2 == 0
                let value = String(repeating: "v", count: isLarge ? 100_000 : 10)
                return "{\"put\":{\"key\":\"\(key)\",\"value\":\"\(value)\"}}"
            }
            let body = Array("{\"then\":[\(puts.joined(separator: ","))]}".utf8)
            #expect(try writer.ask("POST", "/txn", body).status == 200)
            wanted[0] += ["\(revision).0 a1", "\(revision).1 a2", "\(revision).2 b", "\(revision).3 c"]
            wanted[0] += ["\(revision) a3"]
            wanted[1] += ["\(revision).0 a1", "\(revision).1 a2", "\(revision) a3"]
            wanted[2] += ["\(revision) b"]
        }
        for (place, target) in targets.enumerated() {
            let count = wanted[place].count
            let seen = try events(count, of: live[place])
            #expect(seen.map { $0.split(separator: " ").dropLast().joined(separator: " ") } == wanted[place])
            let late = try watch(node, "\(target)&since=1")
            #expect(try events(count, of: late) == seen)
        }
    }

    @Test("ten thousand keys are deleted at once, and every watcher gets each event once")
    func range() throws {
        let node = try TestNode()
        let writer = try TestClient(node.port)
        for start in stride(from: 0, to: 10_000, by: 1_000) {
            let puts = (start..<start + 1_000).map { "{\"put\":{\"key\":\"d\($0)\",\"value\":\"\"}}" }
            let body = Array("{\"then\":[\(puts.joined(separator: ","))]}".utf8)
            #expect(try writer.ask("POST", "/txn", body).status == 200)
        }
        let live = try (0..<3).map { _ in try watch(node, "/watch?prefix=d") }
        #expect(try writer.ask("DELETE", "/kv?prefix=d&partial").text.contains("\"deleted\":10000"))
        // These begin while the others are served.
        let late = try (0..<3).map { _ in try watch(node, "/watch?prefix=d&since=11") }
        let seen = try events(10_000, of: live[0])
        #expect(Set(seen).count == 10_000 && seen.last?.hasPrefix("12 ") == true)
        for watch in live.dropFirst() + late { #expect(try events(10_000, of: watch) == seen) }
        #expect(try writer.ask("PUT", "/kv/d", [1]).status == 201)
        for watch in live + late { #expect(try events(1, of: watch).first?.hasPrefix("13 d ") == true) }
    }
}
