// One limit for everything that clients make a node hold: responses in parts, watches, copies of the store.
import Glibc
import Testing

extension TestClient {
    /// A client that has sent a request, and reads little of the response for now.
    convenience init(_ node: TestNode, posting body: String, to target: String) throws {
        try self.init(node.port, receiveBufferBytes: 4_096)
        try send("POST \(target) HTTP/1.1\r\nHost: a\r\nContent-Length: \(body.utf8.count)\r\n\r\n\(body)")
    }

    fileprivate func metric(_ name: String) throws -> Int {
        let value = try ask("GET", "/metrics").text.split(separator: "\n\(name) ").last
        return value.flatMap { Int($0.prefix { $0.isNumber }) } ?? -1
    }

    fileprivate func fill(with letter: Character, count: Int = 40) throws {
        let value = Array(String(repeating: letter, count: 200_000).utf8)
        for number in 0..<count {
            #expect(try ask("PUT", "/kv/big/\(number)?redirect=no&timeout=60s", value).status <= 201)
        }
    }
}

@Suite struct BudgetTests {
    private static let limit = 8 << 20
    private static let flags = ["--max-connection-memory", "\(limit)", "--history-bytes", "1000000"]
    private static let list = #"{"list":{"prefix":"big/"}}"#
    private static let held = "rast_http_connection_bytes"

    @Test(
        "responses that are not read take the memory of a part, and keep their state while keys change",
        arguments: [
            ("/txn?timeout=60s", #"{"then":[\#(list)]}"#, "aaaa"),
            ("/txn?timeout=60s", #"{"then":[{"add":{"key":"n","by":1}},\#(list)]}"#, "aaaa"),
            (
                "/v3/kv/txn", #"{"success":[{"request_range":{"key":"YmlnLw==","range_end":"YmlnMA=="}}]}"#,
                "YWFh"
            ),
        ])
    func parts(target: String, body: String, value: String) throws {
        let node = try TestNode(Self.flags)
        let writer = try TestClient(node.port)
        try writer.fill(with: "a")
        let before = node.residentBytes
        let readers = try (0..<6).map { _ in
            let reader = try TestClient(node, posting: body, to: target)
            try until { reader.statusSoFar() != nil }
            return reader
        }
        #expect(readers.allSatisfy { $0.statusSoFar() == 200 })
        #expect((1..<Self.limit).contains(try writer.metric(Self.held)))
        #expect(node.grown(since: before) < 2 * Self.limit)
        try writer.fill(with: "b", count: 5)
        let text = try readers[0].response().text
        #expect(text.utf8.count > 8_000_000 && text.utf8.suffix(4).contains(UInt8(ascii: "]")))
        #expect(text.utf8.prefix(1_000).firstRange(of: "\"value\":\"\(value)".utf8) != nil)
        #expect(try readers[0].ask("GET", "/livez").status == 200)
    }

    @Test("a follower writes a large response in parts")
    func forwarded() throws {
        let cluster = try TestCluster(Self.flags, electionTimeout: 3_000)
        let (leader, follower) = try cluster.leaderAndFollower()
        try TestClient(leader.port).fill(with: "a")
        let body = #"{"then":[{"add":{"key":"n","by":1}},\#(Self.list)]}"#
        let callers = try (0..<6).map { _ in
            try TestClient(follower, posting: body, to: "/txn?redirect=no&timeout=60s")
        }
        try until { callers.allSatisfy { $0.statusSoFar() != nil } }
        #expect(callers.allSatisfy { $0.statusSoFar() == 200 })
        let other = try TestClient(follower.port)
        #expect(try other.ask("GET", "/kv/n?redirect=no").text == "6")
        #expect(try other.metric(Self.held) < 2 * Self.limit)
        #expect(try other.ask("PUT", "/kv/small?redirect=no", [1]).status == 201)
    }

    @Test("etcd's watches take a quarter of the memory at most, and return it")
    func watches() throws {
        let node = try TestNode(Self.flags)
        let other = try TestClient(node.port)
        let one = #"{"create_request":{"key":"YQ=="}}"#
        var watchers = try (0..<12).map { _ in
            try TestClient(node, posting: String(repeating: one, count: 1_000), to: "/v3/watch")
        }
        try until { watchers.allSatisfy { $0.statusSoFar() != nil } }
        #expect(Set(watchers.map { $0.statusSoFar() }) == [200, 429])
        #expect((Self.limit / 8..<Self.limit / 2).contains(try other.metric(Self.held)))
        #expect(try TestClient(node, posting: one, to: "/v3/watch").streamHead().status == 200)
        watchers = []
        try until { try other.metric(Self.held) == 0 }
        let again = try TestClient(node, posting: String(repeating: one, count: 1_000), to: "/v3/watch")
        #expect(try again.streamHead().status == 200)
    }

    @Test(
        "of several stalled streams whose keys are overwritten, only one keeps its copy of the store",
        arguments: ["/kv?prefix=big/", "/watch?prefix=big/&initial"])
    func copies(target: String) throws {
        let node = try TestNode(Self.flags)
        let writer = try TestClient(node.port)
        try writer.fill(with: "a")
        var readers: [TestClient] = []
        for letter in "bc" {
            readers.append(try TestClient(node.port, receiveBufferBytes: 4_096))
            #expect(try readers.last?.open(target, "Accept: application/x-ndjson\r\n").status == 200)
            try writer.fill(with: letter)
        }
        try until { node.log.contains("cut off 1 slow responses") }
        #expect((6_000_000..<10_000_000).contains(try writer.metric(Self.held)))
        #expect(readers[0].untilClosed()?.count ?? .max < 8_000_000)
        readers = []
        try until { try writer.metric(Self.held) == 0 }
    }
}
