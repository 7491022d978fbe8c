// Segments in the files of earlier ones: when files are reused, and what recovery finds in them (rules 6, 8).
import RaftCore
import RastJournal
import RastWire
import TestSupport
import Testing

extension Member {
    mutating func store(format: FormatVersion) {
        var operations: [DiskOperation] = []
        journal.store(format: format, into: &operations)
        enqueue(operations)
    }

    fileprivate var logFiles: [File] { ((try? disk.logFiles()) ?? []).map(\.file) }
    fileprivate var spareCount: Int { logFiles.count { if case .spare = $0 { true } else { false } } }
    fileprivate var lastSegment: UInt64 {
        logFiles.compactMap { if case .segment(let number) = $0 { number } else { nil } }.max() ?? 0
    }

    /// Whether the last segment is in the file of an earlier one.
    var isReusing: Bool {
        let bytes = disk.bytes(of: .segment(lastSegment))
        return (try? SegmentHead(bytes.span, at: 0))?.isReused == true
    }

    /// Writes and commits batches of one page, so that each new one ends where an old one begins.
    fileprivate mutating func write(batches: Int) {
        for _ in 0..<batches {
            append(1, commandBytes: 2_000)
            flush()
            commit = UInt64(log.count)
            // An idle disk prepares the spare.
            for _ in 0..<3 {
                endIteration()
                drain()
            }
        }
    }

    /// Takes the next step after a purge. The snapshot follows at once, if its entry is committed.
    fileprivate mutating func continueErasure() {
        var operations: [DiskOperation] = []
        let step = journal.continueErasure(now: now, into: &operations)
        enqueue(operations)
        endIteration(after: 1_000)
        drain()
        if case .replaceLog(let index) = step, index.rawValue <= commit {
            compact(to: commit, keepingBytes: .max)
        }
    }

    fileprivate var hasEntries: Bool {
        logFiles.contains { disk.bytes(of: $0).contains(Array("\"command\"".utf8)) }
    }

    /// Takes a snapshot, and stops before the disk renames the first segment.
    fileprivate mutating func beginRetiring() throws {
        writeSnapshot(commit)
        while !workerActions.isEmpty { carryOutWorker() }
        let isNext = if case .rename(.segment, .spare) = queue.first?.action { true } else { false }
        try #require(isNext)
    }
}

/// A disk on which a running node reuses a segment between the reader's `open` and `read`.
private final class OvertakenStorage: Storage {
    private var disk: MemoryDisk
    private let file: File

    init(_ disk: MemoryDisk, file: File) { (self.disk, self.file) = (disk, file) }

    func logFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] { try disk.logFiles() }
    func snapshotFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] { try disk.snapshotFiles() }

    func read(_ file: File, offset: UInt64, count: Int) throws(DiskFailure) -> [UInt8]? {
        defer { if file == self.file { disk.delete(file) } }
        return try disk.read(file, offset: offset, count: count)
    }
}

@Suite("reuse of segments")
struct ReuseTests {
    /// A node that has filled a small segment and three large ones.
    private func filled(
        format: FormatVersion = FormatVersion(3), settings: JournalSettings = smallSettings()
    ) throws -> Member {
        var member = try Member.started(settings: settings)
        member.store(format: format)
        member.write(batches: 50)
        try #require(member.lastSegment == 5)
        return member
    }

    @Test("a purge at any step of a compaction leaves no old entry in a segment or spare", arguments: 0..<8)
    func purge(steps: Int) throws {
        var member = try filled()
        try member.beginRetiring()
        for _ in 0..<steps { member.carryOutNext() }
        member.journal.beginErasure()
        for _ in 0..<3 { member.continueErasure() }
        #expect(!member.journal.isErasing)
        #expect(!member.hasEntries)
        member.write(batches: 20)
        #expect(try recover(member.disk).recovery.lines.count == member.log.count)
    }

    @Test("a purge completes without further writes after a new leader has shortened the log")
    func purgeOfShortenedLog() throws {
        var member = try filled()
        member.append(5)
        member.flush()
        member.journal.beginErasure()
        for _ in 0..<3 { member.continueErasure() }
        #expect(member.journal.isErasing)
        member.store(term: member.term + 1, vote: nil)
        member.append(1, at: member.commit + 1)
        member.flush()
        member.commit += 1
        for _ in 0..<3 { member.continueErasure() }
        #expect(!member.journal.isErasing)
        #expect(!member.hasEntries)
    }

    /// A node whose last segment has four new batches, and then old ones. Also the file's earlier content.
    private func reusing() throws -> (member: Member, file: File, old: [UInt8]) {
        var member = try filled()
        member.compact(to: member.commit)
        let old = member.disk.bytes(of: .spare(8))
        while member.lastSegment < 8 { member.write(batches: 1) }
        member.write(batches: 3)
        let bytes = member.disk.bytes(of: .segment(8))
        let next = try BatchHead.read(bytes.span, at: 5 * pageBytes)
        try #require(member.isReusing && next.head.segment == 2)
        return (member, .segment(8), old)
    }

    @Test("a log with regular snapshots needs no more zeros")
    func noZeros() throws {
        var member = try filled()
        for _ in 0..<3 {
            member.issued = []
            member.compact(to: member.commit)
            member.write(batches: 30)
        }
        #expect(!member.issued.contains { if case .prepare = $0.action { true } else { false } })
        member.check(try recover(member.disk).recovery, "at the end")
    }

    @Test("a small file is not extended by zeros")
    func smallFile() throws {
        #expect(try reusing().member.disk.bytes(of: .segment(7)).count == 16 << 10)
    }

    @Test("no file is reused in the formats of earlier releases", arguments: [1, 2] as [UInt64])
    func olderFormat(format: UInt64) throws {
        var member = try filled(format: FormatVersion(format))
        member.compact(to: member.commit)
        #expect(Set(member.logFiles) == [.segment(5), .spare(6)])
    }

    @Test("old batches are neither entries nor an incomplete write")
    func oldBatches() throws {
        let member = try reusing().member
        let found = try recover(member.disk).recovery
        member.check(found, "with old batches")
        #expect(found.report.tornBytes == 0)
    }

    @Test("a sector or page with its old content is corruption, except in the last batch")
    func oldContent() throws {
        let (member, file, old) = try reusing()
        for page in 0...4 {
            for part in [0..<512, 0..<pageBytes] {
                let range = page * pageBytes + part.lowerBound..<page * pageBytes + part.upperBound
                var (disk, bytes) = (member.disk, member.disk.bytes(of: file))
                bytes[range] = old[range]
                disk.replace(file, with: bytes)
                let report = try recover(disk).recovery.report
                #expect(report.corruption?.reason == (page == 0 ? .header : page < 4 ? .batch : nil))
                #expect(report.last.index.rawValue == member.commit - UInt64(5 - max(page, 1)))
            }
        }
    }

    @Test("an invalid last batch is an incomplete write, until an empty batch records it as durable")
    func lastBatch() throws {
        var (member, file, _) = try reusing()
        member.disk.corrupt(file, at: 4 * pageBytes + 1_000)
        let report = try recover(member.disk).recovery.report
        #expect(report.corruption == nil && report.tornBytes == UInt64(pageBytes))
        member.endIteration(after: 100)
        member.drain()
        #expect(try recover(member.disk).recovery.report.corruption?.offset == UInt64(4 * pageBytes))
    }

    enum Release: CaseIterable { case idleLog, fullDisk, request, restart }

    @Test("waiting files are removed, and the log continues in new ones", arguments: Release.allCases)
    func released(by reason: Release) throws {
        var member = try filled()
        member.compact(to: member.commit)
        #expect(member.spareCount == 5 && member.journal.reusableBytes == 208 << 10)
        switch reason {
        case .idleLog: member.now = member.now + member.settings.reuseTime
        case .fullDisk: member.journal.measured(free: 0, reserve: 1, nextSnapshot: 0)
        case .request: member.journal.releaseReusable()
        case .restart: member = try Member.started(member.disk)
        }
        member.endIteration()
        member.drain()
        #expect(member.spareCount == 1 && member.journal.reusableBytes == 0)
        member.write(batches: 32)
        #expect(!member.isReusing)
        #expect(try recover(member.disk).recovery.lines.suffix(32) == member.log.suffix(32))
    }

    @Test("waiting files have a limited size")
    func limit() throws {
        var settings = smallSettings()
        settings.reusableBytesMax = 100 << 10
        var member = try filled(settings: settings)
        member.compact(to: member.commit)
        #expect(Set(member.logFiles) == [.segment(5), .spare(6), .spare(7), .spare(8)])
    }

    @Test("the files of a corrupted log are not reused")
    func corrupted() throws {
        var member = try filled()
        let corruption = Corruption(reason: .entry, segment: 2, offset: 4_200, index: LogIndex(4))
        var operations: [DiskOperation] = []
        member.journal.store(corruption: corruption, into: &operations)
        member.enqueue(operations)
        member.compact(to: member.commit)
        #expect(member.logFiles.contains(.segment(1)))
        operations = []
        member.journal.clearCorruption(into: &operations)
        member.enqueue(operations)
        member.drain()
        #expect(Set(member.logFiles) == [.segment(5), .spare(6)])
    }

    @Test("a segment that cannot be renamed is removed")
    func notRenamed() throws {
        var member = try filled()
        try member.beginRetiring()
        let (rename, failure) = (member.queue.removeFirst(), DiskFailure(reason: .failed, message: "linked"))
        #expect(rename.action.mayFail(by: failure))
        member.report(rename.id, failure)
        member.drain()
        #expect(!member.disk.exists(.segment(1)) && member.journal.reusableBytes == 192 << 10)
    }

    @Test("a spare that the log reaches during its renaming is not erased afterwards")
    func overtaken() throws {
        var settings = smallSettings()
        settings.batchesInFlightMax = 3
        var member = try filled(settings: settings)
        try member.beginRetiring()
        for _ in 0..<2 {
            member.append(1, commandBytes: 54_000)
            member.endIteration()
        }
        member.drain()
        #expect(member.lastSegment == 7 && !member.isReusing && !member.disk.exists(.spare(7)))
        member.check(try recover(member.disk).recovery, "overtaken")
    }

    @Test("the cleanup keeps up, and files are reused, if each batch fills a segment")
    func largeBatches() throws {
        var member = try filled()
        try member.beginRetiring()
        for _ in 0..<4 {
            member.append(1, commandBytes: 54_000)
            member.endIteration()
            for _ in member.queue.indices { member.carryOutNext() }
        }
        #expect(member.isReusing && !member.disk.exists(.segment(4)))
        member.check(try recover(member.disk).recovery, "large batches")
    }

    @Test("a disk without space for zeros is not full once a reused spare follows")
    func spaceAgain() throws {
        var settings = smallSettings()
        settings.fullRetry = .milliseconds(1)
        var member = try filled(settings: settings)
        member.compact(to: member.commit)
        // The second batch is too large for the small file, so zeros are added just before its use.
        for _ in 0..<2 {
            member.drain()
            member.append(1, commandBytes: 54_000)
            member.endIteration()
        }
        member.report(member.queue.removeFirst().id, DiskFailure(reason: .full, message: "no space"))
        #expect(member.journal.isFull)
        for _ in 0..<2 {
            member.drain()
            member.endIteration()
        }
        #expect(!member.journal.isFull)
    }

    @Test("a reader of a live log skips a file that is reused meanwhile")
    func liveReader() throws {
        var (member, file, _) = try reusing()
        member.disk.replace(.segment(2), with: member.disk.bytes(of: file))
        let error = #expect(throws: RecoveryError.self) { try recover(member.disk) }
        #expect(error?.description.hasPrefix("log/2.ndjson has the content of \(file);") == true)
        let storage = OvertakenStorage(member.disk, file: .segment(2))
        let report = try Journal.read(node: NodeID(1), from: storage) { _, _ in }
        #expect(report.corruption == nil && report.last.index.rawValue == member.commit)
    }

    @Test(
        "a crash at any operation loses no reported entry, nor does another during the next start",
        .needsOptimisation)
    func crashes() throws {
        var settings = smallSettings()
        settings.segmentBytes = 20 << 10
        var member = try Member.started(settings: settings)
        member.store(format: FormatVersion(3))
        member.write(batches: 12)
        var acts: [CrashEnumeration.Act] = [("snapshot", { $0.writeSnapshot($0.commit) })]
        for bytes in [9_000, 9_000, 100, 100, 5_000, 5_000, 100] {
            acts.append(("batch \(acts.count)", { $0.append(1, commandBytes: bytes) }))
        }
        acts.append(("idle", { $0.endIteration(after: 20_000) }))
        var copy = member
        var recoveries = try CrashEnumeration.twice(&copy, acts)
        var random = SplitMix64(seed: 31)
        try CrashEnumeration.run(&member, acts) { member, act in
            for (disk, survival) in CrashEnumeration.disks(member, &random) {
                recoveries += 1
                let note = "\(CrashEnumeration.describe(member, act)), surviving: \(survival)"
                member.check(try recover(disk).recovery, note)
            }
        }
        print("crashes with reused segments enumerated: \(recoveries) recoveries")
        #expect(member.isReusing)
    }
}
