// A node with little memory: slow backups, writes that copy values, and the watch on resident memory.
import RaftCore
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import RastSnapshot
import TestSupport
import Testing

private final class MemoryFile: SpoolFile {
    var bytes: [UInt8] = []
    var hasSpace = true
    var isReadable = true

    func write(_ chunk: [UInt8], at offset: UInt64) -> Bool {
        if hasSpace { bytes += chunk }
        return hasSpace
    }

    func read(_ count: Int, at offset: UInt64) -> [UInt8]? {
        isReadable ? Array(bytes[Int(offset)...].prefix(count)) : nil
    }
}

@Suite("A node with little memory")
struct ShortMemoryTests {
    private static let keyCount = 60
    private let node: LocalNode
    private let writer: LocalClient
    private let file = MemoryFile()

    /// The store has 600 kB, and its copies may hold 100 kB.
    init() throws {
        node = try LocalNode.leader(configure: {
            ($0.store.historyBytes, $0.versionBytesMax, $0.cacheBytesMax) = (20_000, 0, 1 << 20)
        })
        node.service.settings.memory.dataBytes = 0
        node.service.settings.memory.copyBytesMin = 100_000
        node.service.settings.memory.chunkBytes = 20_000
        node.service.settings.memory.processBytes = 64_000
        writer = LocalClient(node)
        for number in 0..<Self.keyCount { try writer.ask("PUT /kv/k\(number)", Self.value("a")) }
    }

    private static func value(_ letter: String) -> String { String(repeating: letter, count: 10_000) }

    /// Overwrites all keys, and does the work of the thread for backups whenever writes wait for it.
    private func overwriteAll() throws {
        for number in 0..<Self.keyCount {
            writer.send("PUT /kv/k\(number)", Self.value("b"))
            for _ in 0..<100 where isWaiting {
                _ = node.spooledBackups.last?.spoolNext { file }
                node.settle()
            }
            #expect(try writer.response()?.status == 200)
        }
    }

    private var isWaiting: Bool { node.service.replica.waitsForMemory || node.service.hasQueuedWrites }

    private func beginBackup() -> LocalClient {
        let reader = LocalClient(node, capacity: 100)
        reader.send("GET /backup")
        return reader
    }

    @Test("a backup whose client waits continues from a file, and has the values from its beginning")
    func spooled() throws {
        let reader = beginBackup()
        try overwriteAll()
        #expect(!file.bytes.isEmpty)
        reader.pipe.capacity = .max
        let body = try #require(try reader.response()).body
        var decoder = BackupDecoder()
        try decoder.feed(body.span)
        let store = try decoder.finish().store
        #expect(store.count == Self.keyCount)
        #expect(store.record(Array("k59".utf8).span)?.value == Array(Self.value("a").utf8))
    }

    @Test("a slow backup keeps its connection when other clients need the memory for connections")
    func crowded() throws {
        var settings = FrontendSettings(node: NodeID(1))
        settings.connectionBytesMax = 4 << 20
        let node = try LocalNode.leader(settings)
        var random = SplitMix64(seed: 1)
        let noise = (0..<60_000).map { _ in String(random.next(), radix: 16) }.joined()
        try LocalClient(node).ask("PUT /kv/large", noise)
        let reader = LocalClient(node, capacity: 100)
        reader.send("GET /backup")
        let others = (0..<8).map { _ in LocalClient(node, capacity: 100) }
        for other in others {
            other.send("GET /kv/large")
            node.wait(for: .milliseconds(2_500))
        }
        #expect(others.contains { $0.pipe.hasNodeEnded })
        reader.pipe.capacity = .max
        #expect(try reader.response()?.status == 200)
    }

    @Test("a backup whose file cannot be read ends without the end of its response")
    func unreadable() throws {
        let reader = beginBackup()
        try overwriteAll()
        (file.isReadable, reader.pipe.capacity) = (false, .max)
        #expect(try reader.response() == nil)
        #expect(reader.pipe.hasNodeEnded)
    }

    @Test("a backup without space for its file does not hold up writes, and still finishes if it fits")
    func withoutSpace() throws {
        file.hasSpace = false
        let reader = beginBackup()
        try overwriteAll()
        reader.pipe.capacity = .max
        let body = try #require(try reader.response()).body
        var decoder = BackupDecoder()
        try decoder.feed(body.span)
        #expect(try decoder.finish().store.count == Self.keyCount)
    }

    @Test("writes wait only for seconds for a backup whose disk hangs, and the backup is cut off")
    func hung() throws {
        let reader = beginBackup()
        var number = 0
        while !isWaiting, number < Self.keyCount {
            _ = try writer.response()
            writer.send("PUT /kv/k\(number)", Self.value("b"))
            number += 1
        }
        #expect(number < 15, "the copy holds more than its room")
        #expect(try writer.response() == nil)
        #expect(try LocalClient(node).ask("PUT /kv/small", "1").status == 201, "a small write passes")
        node.wait(for: .milliseconds(3_500))
        #expect(try writer.response()?.status == 200)
        reader.pipe.capacity = .max
        #expect(try reader.response() == nil)
        #expect(reader.pipe.hasNodeEnded)
    }

    /// Overwrites all keys during a backup whose chunks each take this long, and collects the warnings.
    private func stuckWarnings(withChunksOf milliseconds: UInt64, pause: UInt64 = 0) throws -> Set<String> {
        var seen: Set<String> = []
        for number in 0..<Self.keyCount {
            writer.send("PUT /kv/k\(number)", Self.value("b"))
            for _ in 0..<100 where isWaiting {
                node.wait(for: .milliseconds(milliseconds))
                seen.formUnion(stuckWarnings)
                _ = node.spooledBackups.last?.spoolNext { file }
                node.settle()
            }
            try #require(try writer.response() != nil)
            if pause > 0 { node.wait(for: .milliseconds(pause)) }
        }
        return seen
    }

    private var stuckWarnings: [String] {
        node.service.warnings.filter { $0.code == .memberStuck }.map(\.fact)
    }

    @Test("a leader warns while its writes wait for a slow backup")
    func slowBackup() throws {
        let reader = beginBackup()
        let fact = "Leader 1 is short of memory, so writes wait for its snapshot or backup."
        #expect(try stuckWarnings(withChunksOf: 1_000) == [fact])
        node.wait(for: .milliseconds(node.service.replica.settings.lagMax.milliseconds + 500))
        #expect(stuckWarnings.isEmpty, "no write waits any more")
        reader.pipe.capacity = .max
        #expect(try reader.response()?.status == 200)
    }

    @Test("it also warns if the waits are as far apart as a commit with two syncs of 600 ms")
    func slowBackupAndCommits() throws {
        let reader = beginBackup()
        #expect(try stuckWarnings(withChunksOf: 1_000, pause: 1_300).count == 1)
        withExtendedLifetime(reader) {}
    }

    @Test("a backup that delays writes for less than 5 s causes no warning")
    func fastBackup() throws {
        let (reader, began) = (beginBackup(), node.service.replica.time)
        #expect(try stuckWarnings(withChunksOf: 100).isEmpty)
        #expect(node.service.replica.time - began > .milliseconds(1_500))
        withExtendedLifetime(reader) {}
    }

    @Test("nor do waits of 2.5 s, if the backup then continues without them")
    func shortWaits() throws {
        let reader = beginBackup()
        for number in 0..<Self.keyCount where !isWaiting {
            _ = try writer.response()
            writer.send("PUT /kv/k\(number)", Self.value("b"))
        }
        node.wait(for: .milliseconds(2_500))
        try #require(isWaiting)
        for _ in 0..<100 where isWaiting {
            _ = node.spooledBackups.last?.spoolNext { file }
            node.settle()
        }
        try #require(!node.service.pins.isEmpty, "the backup continues")
        for _ in 0..<40 {
            node.wait(for: .milliseconds(100))
            #expect(stuckWarnings.isEmpty)
        }
        withExtendedLifetime(reader) {}
    }

    @Test("a lease does not expire while its keepalive waits behind entries that wait for memory")
    func keepalive() throws {
        try writer.ask("POST /leases", #"{"ttl":"4s","id":"7"}"#)
        node.wait(for: .milliseconds(2_000))
        let reader = beginBackup()
        for number in 0..<Self.keyCount where !node.service.replica.waitsForMemory {
            _ = try writer.response()
            writer.send("PUT /kv/k\(number)", "small")
        }
        #expect(node.service.replica.waitsForMemory)
        let holder = LocalClient(node)
        holder.send("POST /leases/7/keepalive")
        node.wait(for: .milliseconds(3_200))
        #expect(try holder.response()?.status == 200)
        withExtendedLifetime(reader) {}
    }

    @Test("a backup that is never sent holds no memory")
    func head() throws {
        LocalClient(node).send("HEAD /backup")
        try overwriteAll()
        #expect(node.spooledBackups.isEmpty)
        #expect(node.service.pins.isEmpty)
    }

    @Test("high resident memory causes a warning, and then stops growth, but no overwrite or delete")
    func resident() throws {
        func codes() -> [NodeWarning.Code] { node.service.warnings.map(\.code) }
        node.service.noteResident(bytes: 51_000)
        #expect(!codes().contains(.memoryNearLimit))
        node.service.noteResident(bytes: 52_000)
        #expect(codes().contains(.memoryNearLimit))
        #expect(try writer.ask("PUT /kv/new", "1").status == 201)
        node.service.noteResident(bytes: 56_000)
        #expect(try writer.ask("PUT /kv/newer", "1").status == 507)
        #expect(try writer.ask("PUT /kv/k1", Self.value("c")).status == 200)
        #expect(try writer.ask("DELETE /kv/k2").status == 200)
        node.service.noteResident(bytes: 55_000)
        #expect(try writer.ask("PUT /kv/newer", "1").status == 507)
        node.service.noteResident(bytes: 50_000)
        #expect(try writer.ask("PUT /kv/newer", "1").status == 201)
        #expect(!codes().contains(.memoryNearLimit))
    }

    @Test("writes continue if the memory becomes high while a backup holds more than the minimum room")
    func reducedRoom() throws {
        node.service.settings.memory.dataBytes = node.service.replica.usedDataBytes + 400_000
        let reader = beginBackup()
        for number in 0..<15 { try writer.ask("PUT /kv/k\(number)", Self.value("b")) }
        try #require(node.service.pins.totalBytes > 120_000)
        let held = node.service.pins.totalBytes
        node.service.noteResident(bytes: 52_000)
        node.settle()
        #expect(try writer.ask("PUT /kv/small", "1").status == 201)
        for number in 15..<Self.keyCount where !isWaiting {
            _ = try writer.response()
            writer.send("PUT /kv/k\(number)", Self.value("b"))
        }
        #expect(node.service.pins.totalBytes < held + 50_000)
        withExtendedLifetime(reader) {}
    }

    @Test("beyond 7/8 of the memory, writes pause in proportion to further growth, and for at most 1 s")
    func growthPause() throws {
        func delay(afterMeasuring bytes: Int) throws -> UInt64 {
            node.wait(for: .milliseconds(100))
            node.service.noteResident(bytes: bytes)
            node.settle()
            let began = node.service.replica.time
            writer.send("PUT /kv/k1", "small")
            for _ in 0..<2_000 where isWaiting { node.settle() }
            #expect(try writer.response()?.status == 200)
            return (node.service.replica.time - began).milliseconds
        }
        // One byte of these 64,000 takes 16 ms.
        #expect(try delay(afterMeasuring: 56_000) < 10)
        #expect((315..<330).contains(try delay(afterMeasuring: 56_020)))
        #expect(try delay(afterMeasuring: 56_020) < 10)
        #expect((995..<1_010).contains(try delay(afterMeasuring: 60_000)))
        #expect(try delay(afterMeasuring: 58_000) < 10)
        #expect((155..<170).contains(try delay(afterMeasuring: 58_010)))
    }

    @Test("writes continue between the pauses if the memory grows without them", arguments: [5, 10_000])
    func steadyGrowth(valueBytes: Int) throws {
        let value = String(repeating: "b", count: valueBytes)
        node.service.noteResident(bytes: 56_010)
        node.settle()
        let clients = (0..<3).map { _ in LocalClient(node) }
        for (number, client) in clients.enumerated() { client.send("PUT /kv/k\(number)", value) }
        for step in 1...12 {
            // Each iteration begins long after the end of the previous pause.
            node.beginIteration(after: .milliseconds(300))
            node.service.noteResident(bytes: 56_010 + 10 * step)
            node.finishIteration()
        }
        for client in clients { #expect(try client.response()?.status == 200) }
    }

    @Test("beyond 7/8 of the memory, small writes pass the large ones that wait for an earlier large one")
    func largeWritesTakeTurns() throws {
        // The window alone would admit two of these.
        let large = String(repeating: "b", count: 5_000)
        node.service.noteResident(bytes: 56_020)
        node.settle()
        let before = node.service.replica.store.revision.rawValue
        let (first, second) = (LocalClient(node), LocalClient(node))
        first.send("PUT /kv/k1", large)
        second.send("PUT /kv/k2", large)
        writer.send("PUT /kv/k3", "small")
        node.wait(for: .milliseconds(500))
        for (revision, client) in zip((before + 1)..., [first, writer, second]) {
            let text = try #require(try client.response()).text
            #expect(text.contains("\"revision\":\(revision),"))
        }
    }

    @Test("a relocation waits for a snapshot only until it is encoded, and not until it is verified")
    func relocationBesideSnapshot() throws {
        func mayRelocate() -> Bool { node.service.mayRelocate }
        writer.send("POST /cluster/snapshot")
        node.service.noteResident(bytes: 52_000)
        #expect(!mayRelocate())
        var snapshot = try #require(node.snapshotWriters.last)
        while snapshot.next() != nil {}
        node.wait(for: .milliseconds(100))
        try #require(snapshot.isWritten && mayRelocate())
        node.service.replica.relocateStore(bytesMax: 50_000)
        node.settle()
        let taken = node.service.takeRelocatedStore()
        let key = Array("k0".utf8)
        let (old, new) = (try #require(taken).record(key.span), node.service.replica.store.record(key.span))
        #expect(try !#require(new).sharesMemory(with: #require(old)))
    }

    @Test("a slow reader delays a relocation only until the store may not grow")
    func relocationBesideReader() throws {
        func mayRelocate() -> Bool { node.service.mayRelocate }
        let reader = LocalClient(node, capacity: 100)
        reader.send("GET /kv?prefix=k", fields: "Accept: application/x-ndjson\r\n")
        #expect(!mayRelocate())
        node.service.noteResident(bytes: 52_000)
        try #require(mayRelocate())
        node.service.replica.relocateStore(bytesMax: 50_000)
        node.settle()
        let original = node.service.takeRelocatedStore()
        try #require(original != nil)
        node.wait(for: .milliseconds(1_500))
        #expect(!mayRelocate())
        node.service.noteResident(bytes: 56_000)
        node.wait(for: .milliseconds(100))
        #expect(mayRelocate())
    }

    @Test(
        "a transaction that would copy more values than the memory holds is refused, and a smaller one is not"
    )
    func copiedValues() throws {
        let large = String(repeating: "x", count: 1_000_000)
        for number in 0..<12 { try writer.ask("PUT /kv/large\(number)", large) }
        func renew(_ count: Int, fields: String = "") throws -> Int {
            let steps = (0..<count).map { #"{"expire":{"key":"large\#($0)","ttl":"1h"}}"# }
            let body = #"{"then":[\#(steps.joined(separator: ","))]}"#
            return try writer.ask("POST /txn", body, fields: fields).status
        }
        #expect(try renew(12) == 507)
        #expect(try renew(8) == 200)
        let key = "Idempotency-Key: once\r\n"
        for dataBytes in [1 << 30, 0] {
            node.service.settings.memory.dataBytes = dataBytes
            node.settle()
            #expect(try renew(12, fields: key) == 200, "a retry gets the stored response")
        }
    }

    @Test("the higher store limit begins with format 11, because older members cannot hold it")
    func earlierLimit() throws {
        for (held, limit) in [(FormatVersion.oldestServed, 1_000), (.newest, 3_000)] {
            let node = try LocalNode.leader(configure: {
                ($0.earlierStoreBytesMax, $0.storeBytesMax, $0.heldFormat) = (1_000, 3_000, held)
            })
            #expect(node.service.replica.storeBytesMax == limit)
        }
    }
}
