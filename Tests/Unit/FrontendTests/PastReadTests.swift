// Past revisions, previous values, counts and counters in rast's own API.
import RastLocalNode
import TestSupport
import Testing

extension LocalNode {
    /// Sends `METHOD TARGET BODY` on a new connection.
    @discardableResult
    fileprivate func ask(_ request: String, _ fields: String = "") throws -> Response {
        let words = request.split(separator: " ", maxSplits: 2).map(String.init)
        return try TestClient(self).ask(
            words[0], words[1], words.count > 2 ? Array(words[2].utf8) : nil, fields)
    }
}

@Suite struct PastReadTests {
    private func expect(_ steps: [(request: String, status: Int, part: String)], on node: LocalNode) throws {
        for (request, status, part) in steps {
            let response = try node.ask(request)
            #expect(
                response.status == status && (response.head + response.text).contains(part),
                "\(request): \(response.text.prefix(300))")
        }
    }

    @Test("keys and lists are read at past revisions, also after many events, until a compaction")
    func past() throws {
        let node = try LocalNode.leader()
        for request in ["PUT /kv/a one", "PUT /kv/a two", "DELETE /kv/a"] { try node.ask(request) }
        let puts = (1...1_000).map { #"{"put":{"key":"k\#($0)","value":"\#($0)"}}"# }.joined(separator: ",")
        for _ in 1...6 {
            try expect(
                [
                    ("GET /kv/a?at=1", 404, "key_not_found"), ("GET /kv/a?at=2", 200, "one"),
                    ("GET /kv?at=3", 200, #""revision":3,"count":1,"entries":[{"key":"a","value":"two""#),
                    ("GET /kv?at=4&count", 200, #"{"revision":4,"count":0}"#),
                    (#"POST /txn {"then":[\#(puts)]}"#, 200, "k1000"),
                ], on: node)
        }
        try expect(
            [
                ("GET /kv/a?at=11", 400, "future_revision"), ("GET /kv/a?at=2&wait=1s", 400, "not both"),
                ("GET /kv?prefix=k1&count=true", 200, #""count":112"#),
                ("GET /kv?count&limit=1", 400, "omit"),
                (
                    #"POST /v3/kv/range {"key":"AA==","range_end":"AA==","revision":5}"#, 200,
                    #""count":"1000""#
                ),
                (#"POST /v3/kv/compaction {"revision":3}"#, 200, "header"),
                (#"POST /v3/kv/range {"key":"YQ==","revision":2}"#, 400, "compacted"),
                ("GET /kv/a?at=2", 200, "one"),
                ("GET /kv/a?at=3", 200, "two"),
            ], on: node)
    }

    @Test("writes and events show the previous record on request, and counters return their number")
    func previous() throws {
        let node = try LocalNode.leader()
        let large = String(repeating: "x", count: 70_000)
        let steps = #"{"add":{"key":"n","by":-10.0}},{"count":{"prefix":"n"}}"#
        try expect(
            [
                ("PUT /kv/a?previous \(large)", 201, #""version":1,"previous":null}"#),
                ("PUT /kv/a?previous two", 200, #""version":2,"previous":{"key":"a","value":"xxx"#),
                ("POST /kv/a?add=1", 409, "not_a_number"), ("POST /kv/a", 405, "Allow"),
                ("DELETE /kv/a?previous", 200, #""deleted":1,"previous":{"key":"a","value":"two""#),
                ("POST /kv/n?add=+5&ttl=10m", 201, #"{"key":"n","value":5,"#), ("GET /kv/n", 200, "Rast-TTL"),
                ("POST /kv/n?add=1.5", 400, "integer"), ("PUT /kv/n?add=1 x", 400, "POST"),
                ("POST /kv/n?add=\(Int64.max)", 409, "counter_overflow"),
                (#"POST /txn {"if":[{"prefix":"","version":1}],"then":[\#(steps)]}"#, 200, #""value":-5"#),
                (
                    #"POST /txn {"if":[{"start":"a","exists":false}],"else":[\#(steps)]}"#, 200,
                    #"{"count":1}"#
                ),
                ("DELETE /kv?prefix=n&partial&previous", 200, #""previous":[{"key":"n","value":"-15""#),
            ], on: node)
        for _ in 1...2 {
            #expect(
                try node.ask("POST /kv/c?add=2", "Idempotency-Key: k\r\n").text.contains(
                    #""value":2,"#))
        }
        #expect(try node.ask("POST /kv/c?add=2", "If-Match: \"2\"\r\n").status == 412)
        let watcher = TestClient(node)
        _ = try watcher.open("/watch?key=a&since=1&previous", "Accept: application/x-ndjson\r\n")
        let lines = try (1...4).compactMap { _ in try watcher.line() }
        #expect(lines.map { $0.contains(#""previous":{"key":"a""#) } == [false, false, true, true])
    }
}
