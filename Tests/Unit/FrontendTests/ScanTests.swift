// Requests that may read the whole store have their own queue and thread, and delay no list.
import RaftCore
import RastFrontend
import RastLocalNode
import RastReplica
import Testing

@Suite("Scans")
struct ScanTests {
    private let node: LocalNode

    init() throws {
        node = try LocalNode.leader()
        try fill(parts: 0..<20)
        try LocalClient(node).ask("PUT /kv/small/a", "1")
    }

    private func fill(parts: Range<Int>) throws {
        for part in parts {
            let puts = (0..<100).map { #"{"put":{"key":"large/\#(part)/\#($0)","value":"1"}}"# }
            let body = #"{"then":[\#(puts.joined(separator: ","))]}"#
            try #require(try LocalClient(node).ask("POST /txn", body).status == 200)
        }
    }

    private func send(_ line: String, from host: String) -> LocalClient {
        let client = LocalClient(node)
        client.pipe.address = "\(host):1"
        client.send(line)
        return client
    }

    @Test(
        "scans wait only for each other",
        arguments: [
            ("GET /kv?history&limit=20", nil), ("GET /usage", nil),
            ("POST /undo", #"{"revisions":\#(Array(2...21)),"dryRun":true}"#),
            ("POST /revert", #"{"prefix":"large/","to":2,"dryRun":true}"#),
        ] as [(String, String?)])
    func heldScans(line: String, body: String?) throws {
        node.host.holdsScans = true
        let scanners = (0..<4).map { _ in LocalClient(node) }
        for client in scanners { client.send(line, body) }
        for other in ["/kv?limit=2000", "/kv?prefix=small/&history", "/kv/large/1/1?history"] {
            #expect(try LocalClient(node).ask("GET \(other)").status == 200)
        }
        #expect(try LocalClient(node).ask("GET /usage?prefix=small/").status == 200)
        #expect(try LocalClient(node).ask("GET /kv?prefix=small/&diff&from=2").status == 200)
        #expect(try LocalClient(node).ask("POST /undo", #"{"revisions":[22],"dryRun":true}"#).status == 200)
        #expect(
            try LocalClient(node).ask("POST /undo/check", #"{"ranges":[{"prefix":"large/"}]}"#).status == 200)
        #expect(scanners.allSatisfy { $0.pipe.written.isEmpty })
        node.host.holdsScans = false
        for client in scanners { #expect(try client.response()?.status == 200) }
    }

    @Test("a small dry run that needs a trial merge delays no small query")
    func trialMerge() throws {
        let node = try LocalNode.leader { $0.versionBytesMax = 500_000 }
        for part in 0..<30 {
            let puts = (0..<100).map { #"{"put":{"key":"large/\#(part)/\#($0)","value":"1"}}"# }
            try LocalClient(node).ask("POST /txn", #"{"then":[\#(puts.joined(separator: ","))]}"#)
        }
        try LocalClient(node).ask("DELETE /kv?prefix=large/")
        try LocalClient(node).ask("PUT /kv/small/a", String(repeating: "v", count: 300_000))
        try LocalClient(node).ask("PUT /kv/other/a", "1")
        node.host.heldQueue = .verdicts
        node.host.holdsScans = true
        let planners = (0..<3).map { _ in LocalClient(node) }
        for client in planners { client.send("POST /revert", #"{"prefix":"small/","to":32,"dryRun":true}"#) }
        #expect(try LocalClient(node).ask("GET /kv?prefix=other/&diff&from=32").status == 200)
        #expect(planners.allSatisfy { $0.pipe.written.isEmpty })
        node.host.holdsScans = false
        for client in planners { #expect(try client.response()?.status == 200) }
    }

    @Test("a large read of the past is a scan, and delays no page of a list")
    func pastRead() throws {
        try fill(parts: 20..<50)
        try LocalClient(node).ask("DELETE /kv?prefix=large/")
        node.host.holdsScans = true
        let readers = (0..<3).map { _ in send("GET /kv?prefix=large/&at=52&limit=10000", from: "here") }
        #expect(try LocalClient(node).ask("GET /kv?prefix=small/&limit=2000").status == 200)
        #expect(readers.allSatisfy { $0.pipe.written.isEmpty })
        node.host.holdsScans = false
        for client in readers { #expect(try client.response()?.status == 200) }
    }

    @Test("a client's first scan does not wait for all scans of another client")
    func turns() throws {
        node.host.holdsScans = true
        let greedy = (0..<8).map { _ in send("GET /kv?history&limit=1", from: "greedy") }
        let modest = send("GET /kv?history&limit=1", from: "modest")
        // Each round completes the two running scans.
        for _ in 0..<2 {
            node.host.holdsScans = false
            node.host.holdsScans = true
            try LocalClient(node).ask("GET /kv/small/a")
        }
        #expect(try modest.response()?.status == 200)
        #expect(greedy.count { !$0.pipe.written.isEmpty } == 3)
    }

    @Test("scans whose clients have closed their side give up their turns, and are refused")
    func departedClients() throws {
        node.host.holdsScans = true
        let departed = (0..<4).map { _ in send("GET /kv?history", from: "here") }
        for client in departed { client.pipe.hasClientEnded = true }
        for client in departed { #expect(try client.response()?.status == 429) }
        node.host.holdsScans = false
        #expect(try LocalClient(node).ask("GET /kv?history&limit=1").status == 200)
    }

    @Test("1,000 queries of a small folder at once all succeed")
    func manyLookups() throws {
        node.host.holdsScans = true
        let scanners = (0..<2).map { _ in send("GET /kv?history&limit=1", from: "here") }
        let clients = (0..<1_000).map { _ in LocalClient(node) }
        node.beginIteration(after: .milliseconds(1))
        for client in clients {
            client.pipe.unread += "GET /kv?prefix=small/&history HTTP/1.1\r\nHost: a\r\n\r\n".utf8
            node.notify(of: client.pipe)
        }
        node.finishIteration()
        node.wait(for: .milliseconds(3_000), step: .milliseconds(1))
        #expect(try clients.count { try $0.response()?.status == 200 } == 1_000)
        #expect(scanners.allSatisfy { $0.pipe.written.isEmpty })
    }
}
