// A watcher that keeps reading survives a burst that is larger than the history, within the memory limit.
import Foundation
import RaftCore
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import Testing

/// A client of any API that watches `s/`, and reads only as much as the test allows.
private final class SlowWatcher {
    enum Kind: CaseIterable {
        case events, lines, linesWithPrevious, etcdJSON, grpc, grpcWithPrevious, grpcWithoutPuts
    }

    let kind: Kind
    private let node: LocalNode
    private let pipe = MemoryPipe()
    private var reader = PipeReader()
    private var grpc: (http: LocalHTTP2, stream: ReceivedStream)?
    private var messages: [ProtobufMessage] = []

    init(_ kind: Kind, at node: LocalNode) throws {
        (self.kind, self.node) = (kind, node)
        let lines = "Accept: application/x-ndjson\r\n"
        switch kind {
        case .events: open("GET /watch?prefix=s/")
        case .lines: open("GET /watch?prefix=s/", lines)
        case .linesWithPrevious: open("GET /watch?prefix=s/&previous", lines)
        case .etcdJSON:
            open("POST /v3/watch", body: #"{"create_request":{"key":"cy8=","range_end":"czA="}}"#)
        case .grpc, .grpcWithPrevious, .grpcWithoutPuts:
            let http = LocalHTTP2(node, window: 1_024)
            let stream = http.call("Watch/Watch")
            let filter = kind == .grpcWithoutPuts ? EtcdFilter.noPut : nil
            let creation = ProtobufMessage.createWatch(
                "s/", end: "s0", filters: filter, prevKV: kind == .grpcWithPrevious)
            _ = try http.send([creation], on: stream)
            grpc = (http, stream)
        }
    }

    private func open(_ line: String, _ fields: String = "", body: String = "") {
        pipe.capacity = 1_024
        let head = "\(line) HTTP/1.1\r\nHost: a\r\n\(fields)Content-Length: \(body.utf8.count)\r\n\r\n"
        node.send((head + body).utf8, on: pipe)
    }

    func readSome() throws {
        if let (http, stream) = grpc {
            http.client.widen(stream, by: 1_024)
            messages += try http.send([], on: stream)
        } else {
            reader.bytes += exchange(&pipe.written, with: [])
            node.send([], on: pipe)
        }
    }

    func readAll() throws {
        pipe.capacity = .max
        if let (http, stream) = grpc { http.client.widen(stream, by: 1 << 29) }
        for _ in 0..<2 { try readSome() }
        _ = try reader.next()
    }

    private func count(_ text: String) -> Int {
        (reader.partial?.text ?? "").components(separatedBy: text).count - 1
    }

    /// The number of deletions and expiries received, with their previous records if it has asked.
    var removalCount: Int {
        switch kind {
        case .events, .lines: count(#""event":"delete""#) + count(#""event":"expire""#)
        case .linesWithPrevious: count(#""previous":"#)
        case .etcdJSON: count(#""type":"DELETE""#)
        case .grpc, .grpcWithoutPuts: messages.flatMap(\.events).count { $0.isDelete }
        case .grpcWithPrevious: messages.flatMap(\.events).count { $0.prevKV != nil }
        }
    }

    var hasLostEvents: Bool {
        count(#""event":"lagging""#) + count("compact_revision") > 0
            || messages.contains { $0.compactRevision > 0 }
    }

    /// The ids of the changes in a stream of lines.
    var ids: [String] {
        (reader.partial?.body ?? []).split(separator: 0x0A)
            .map { String(decoding: $0.prefix(40), as: UTF8.self).split(separator: "\"") }
            .filter { $0[3] != "progress" }.map { String($0[7]) }
    }
}

@Suite("Bursts beyond the watch history")
struct WatchRetentionTests {
    enum Burst: CaseIterable { case expiry, prefixDelete }

    private static let folderCount = 4
    private static let keysPerFolder = 200
    private static let keyCount = folderCount * keysPerFolder

    /// A node with a history of 50 events, and with keys that would expire after 2 s.
    private func filledNode(memory: Int = 64 << 20) throws -> LocalNode {
        var settings = FrontendSettings(node: NodeID(1))
        (settings.connectionBytesMax, settings.valueBytesMax) = (memory, 256 << 10)
        let node = try LocalNode(settings) { $0.store.historyEvents = 50 }
        for _ in 0..<100 where node.service.state.format != .newest { node.wait(for: .milliseconds(50)) }
        let name = String(repeating: "k", count: 600)
        for folder in 0..<Self.folderCount {
            let puts = (0..<Self.keysPerFolder).map {
                #"{"put":{"key":"s/\#(folder)/\#($0)\#(name)","value":"","ttl":"2s"}}"#
            }
            let body = #"{"then":[\#(puts.joined(separator: ","))]}"#
            try #require(try LocalClient(node).ask("POST /txn", body).status == 200)
            node.wait(for: .milliseconds(100))
        }
        return node
    }

    private func deleteKeys(at node: LocalNode) throws {
        for folder in 0..<Self.folderCount { try LocalClient(node).ask("DELETE /kv?prefix=s/\(folder)/") }
    }

    private func readSlowly(_ watchers: [SlowWatcher], at node: LocalNode, seconds: Int) throws {
        for _ in 0..<2 * seconds {
            node.wait(for: .milliseconds(500))
            for watcher in watchers { try watcher.readSome() }
        }
    }

    /// The history always keeps the last revision.
    private func writeOtherKey(at node: LocalNode) throws { try LocalClient(node).ask("PUT /kv/other", "") }

    private func heldBytes(at node: LocalNode) throws -> Int {
        try #require(try node.metric("rast_http_connection_bytes"))
    }

    @Test("a slow watcher of each API gets every event", arguments: Burst.allCases)
    func survives(burst: Burst) throws {
        let node = try filledNode()
        let watchers = try SlowWatcher.Kind.allCases.map { try SlowWatcher($0, at: node) }
        if burst == .prefixDelete { try deleteKeys(at: node) }
        try readSlowly(watchers, at: node, seconds: 3)
        try writeOtherKey(at: node)
        try readSlowly(watchers, at: node, seconds: 11)
        for watcher in watchers {
            try watcher.readAll()
            #expect(!watcher.hasLostEvents, "\(watcher.kind)")
            #expect(watcher.removalCount == Self.keyCount, "\(watcher.kind)")
        }
        node.wait(for: .milliseconds(500))
        #expect(node.frontend.retainedEventBytes == 0)
    }

    @Test("only the last event of a retained revision has an id without a suffix, and new events follow")
    func ids() throws {
        let node = try filledNode()
        let first = Int(node.service.state.revision.rawValue) + 1
        let watcher = try SlowWatcher(.lines, at: node)
        try deleteKeys(at: node)
        try readSlowly([watcher], at: node, seconds: 2)
        try LocalClient(node).ask("PUT /kv/s/retained", "")
        try watcher.readAll()
        try LocalClient(node).ask("PUT /kv/s/live", "")
        try watcher.readAll()
        let end = first + Self.folderCount
        let deletions = (first..<end).flatMap { revision in
            (0..<Self.keysPerFolder - 1).map { "\(revision).\($0)" } + ["\(revision)"]
        }
        #expect(watcher.ids == deletions + ["\(end)", "\(end + 1)"])
    }

    @Test("watchers share the retained events, which count as memory of connections")
    func sharing() throws {
        let retained = try [1, 5].map { count in
            let node = try filledNode()
            let watchers = try (0..<count).map { _ in try SlowWatcher(.lines, at: node) }
            try deleteKeys(at: node)
            try readSlowly(watchers, at: node, seconds: 2)
            #expect(try heldBytes(at: node) > node.frontend.retainedEventBytes)
            return node.frontend.retainedEventBytes
        }
        #expect(retained[0] > 600 * Self.keyCount / 2)
        #expect(retained[1] == retained[0])
    }

    @Test("a watcher that stops reading loses its events, and one that shares them does not")
    func stall() throws {
        let node = try filledNode()
        let stalled = try SlowWatcher.Kind.allCases.map { try SlowWatcher($0, at: node) }
        let reading = try SlowWatcher(.lines, at: node)
        try deleteKeys(at: node)
        try readSlowly([reading], at: node, seconds: 11)
        try reading.readAll()
        #expect(reading.removalCount == Self.keyCount)
        #expect(node.frontend.retainedEventBytes == 0)
        for watcher in stalled {
            try watcher.readAll()
            #expect(watcher.hasLostEvents, "\(watcher.kind)")
        }
    }

    @Test("a burst that exceeds the memory ends the watch, and stays within the limit")
    func memoryLimit() throws {
        let limit = 2 << 20
        let node = try filledNode(memory: limit)
        let watcher = try SlowWatcher(.lines, at: node)
        try deleteKeys(at: node)
        for _ in 0..<60 {
            try LocalClient(node).ask("PUT /kv/s/large", String(repeating: "x", count: 30_000))
            try watcher.readSome()
            try #require(try heldBytes(at: node) <= limit)
        }
        #expect(node.frontend.retainedEventBytes == 0)
        try watcher.readAll()
        #expect(watcher.hasLostEvents)
    }

    @Test("a request gets the memory of retained events")
    func eviction() throws {
        let node = try filledNode(memory: 1 << 20)
        let watcher = try SlowWatcher(.lines, at: node)
        try deleteKeys(at: node)
        try readSlowly([watcher], at: node, seconds: 2)
        try #require(node.frontend.retainedEventBytes > 0)
        let uploads = (0..<3).map { _ in LocalClient(node) }
        let head = "PUT /kv/a HTTP/1.1\r\nHost: a\r\nContent-Length: 200000\r\n\r\n"
        for upload in uploads { upload.send(text: head + String(repeating: "x", count: 199_999)) }
        for upload in uploads {
            upload.send(text: "x")
            #expect(try #require(try upload.response()).status < 300)
        }
        #expect(node.frontend.retainedEventBytes == 0)
    }

    @Test("a purge releases the retained events")
    func purge() throws {
        let node = try filledNode()
        let watcher = try SlowWatcher(.lines, at: node)
        try deleteKeys(at: node)
        try readSlowly([watcher], at: node, seconds: 2)
        try #require(node.frontend.retainedEventBytes > 0)
        #expect(try LocalClient(node).ask("DELETE /kv?prefix=s/&history").status == 200)
        #expect(node.frontend.retainedEventBytes == 0)
        try watcher.readAll()
        #expect(watcher.hasLostEvents)
    }
}
