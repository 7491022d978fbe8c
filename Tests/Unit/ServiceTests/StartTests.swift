// Whether a node starts with corrupted files, and what it reports (rules 8, 12).
import RaftCore
import RastJournal
import RastKeyValue
import RastService
import RastWire
import TestSupport
import Testing

@Suite("starts with corrupted files")
struct CorruptedStartTests {
    /// A stopped node whose first keys are only in its snapshot.
    private func stopped(voters: UInt64 = 1, format: FormatVersion = .newest) throws -> WritingNode {
        var node = try WritingNode.founding(voters: voters, format: format)
        for number in 1...7 { node.put("old\(number)", snapshotAfter: number == 7 ? 1 : nil) }
        for number in 10...29 { node.put("new\(number)") }
        node.stop()
        return node
    }

    @Test("corrupted bytes that are not needed are reported with their file")
    func reported() throws {
        let node = try stopped()
        #expect(try WritingNode(node.disk).recovered.log.unneededCorruption.isEmpty)
        let cases: [(String, Int, Folder)] = [
            (#""key":"old6""#, 8, .log), (#""key":"new12""#, 1_000, .log), (#"{"put":"old3""#, 9, .snapshot),
            (#"{"vote""#, 20, .root), (#""node":1}"#, 100, .root),
        ]
        for (text, distance, folder) in cases {
            var disk = node.disk
            try disk.flip(text, distance: distance, in: folder)
            let started = try WritingNode(disk)
            let changed = disk.files.filter { node.disk.files[$0.key] != $0.value }.map(\.key)
            #expect(started.recovered.log.unneededCorruption.map(\.file) == changed, "\(text)")
            #expect(started.store.hash == node.store.hash, "\(text)")
            guard folder == .root else { continue }
            #expect(
                try WritingNode(started.disk).recovered.log.unneededCorruption.isEmpty, "\(text) is replaced")
        }
    }

    @Test("a node whose log names other members starts without options that name them")
    func peersInLog() throws {
        var disk = try stopped(voters: 3).disk
        try disk.flip(#""key":"new12""#)
        #expect(try WritingNode(disk).recovered.log.corruption?.reason == .batch)
        disk = try stopped().disk
        try disk.flip(#""key":"new12""#)
        let error = #expect(throws: RecoveryError.self) { try WritingNode(disk) }
        #expect(error?.description.contains("`rast recover`") == true)
    }

    @Test("a corrupted node removes no file, even after a snapshot, until it is repaired")
    func keptUntilRepaired() throws {
        var disk = try stopped(voters: 3).disk
        try disk.flip(#""key":"new12""#)
        var node = try WritingNode(disk)
        node.beginTerm()
        for number in 1...8 { node.put("repaired\(number)", snapshotAfter: number == 8 ? 1 : nil) }
        node.stop()
        node = try WritingNode(node.disk)
        for (file, bytes) in disk.files where file.folder != .root && !"\(file)".hasSuffix("spare") {
            #expect(node.disk.files[file] == bytes, "\(file)")
        }
        node.run { $0.clearCorruption(into: &$1) }
        node.put("healthy", snapshotAfter: 1)
        #expect(disk.files.keys.allSatisfy { $0.folder == .root || node.disk.files[$0] == nil })
        node.stop()
        let next = try WritingNode(node.disk)
        #expect(next.recovered.log.corruption == nil && next.store.values == node.store.values)
    }

    @Test("a repair without new entries ends the corruption too")
    func repairedWithoutEntries() throws {
        var disk = try stopped(voters: 3).disk
        try disk.flip(#""key":"new29""#)
        var node = try WritingNode(disk)
        node.run { $0.clearCorruption(into: &$1) }
        #expect(try WritingNode(node.disk).recovered.log.corruption == nil)
    }

    @Test("the end of the log is recorded only from format 4 on, and only until the next start")
    func recordedEnd() throws {
        #expect(try stopped(format: FormatVersion(3)).disk.files[.logEnd] == nil)
        let disk = try stopped().disk
        let page = try #require(disk.files[.logEnd])
        let end = try LogEnd(page.span)
        #expect(end.last.index == LogIndex(28))
        #expect(try WritingNode(disk).disk.files[.logEnd] == nil)
        var emptied = PlainDisk()
        emptied.files[.logEnd] = disk.files[.logEnd]
        #expect(try WritingNode(emptied).recovered.log.corruption == nil)
    }

    @Test("entries that a corrupted start of an earlier release has made invalid are not given up")
    func invalidatedByEarlierRelease() throws {
        var disk = try stopped(format: FormatVersion(3)).disk
        let page = try #require(disk.files[.segment(2)])
        let old = try SegmentHead(page.span, at: 0)
        var head = SegmentHead(
            cluster: old.cluster, node: old.node, incarnation: old.incarnation, segment: 50, after: old.after,
            durable: old.after, base: try #require(Journal.snapshots(in: disk).first))
        head.format = FormatVersion(3)
        head.encode(into: &disk.files[.segment(50), default: []])
        #expect(throws: RecoveryError.self) { try WritingNode(disk) }
        #expect(try Survivor(node: WritingNode.id, from: disk).intact?.store.count == 27)
    }

    @Test("a node with peers starts without the first segment after its snapshot, and waits for a leader")
    func missingFirstSegment() throws {
        var disk = try stopped(voters: 3).disk
        disk.files[.segment(2)] = nil
        #expect(try WritingNode(disk).recovered.log.corruption?.segment == 2)
    }

    @Test(
        "a flipped bit in the history costs no key in a block that has both, as earlier releases wrote it",
        .needsOptimisation)
    func sharedBlock() throws {
        let node = try stopped()
        let file = File.snapshot(try #require(node.journal.snapshot))
        let lines = try #require(node.disk.files[file]).split(separator: 0x0A).map { $0 + [0x0A] }
        var bytes = Array(lines[0])
        let rows = lines.dropFirst().dropLast().filter { !$0.starts(with: #"{"block""#.utf8) }
        SnapshotBlockHead.reserve(in: &bytes)
        bytes += rows.joined()
        _ = SnapshotBlockHead.fill(&bytes, at: lines[0].count, rows: UInt64(rows.count), after: 0)
        let history = try #require(bytes.firstRange(of: #"{"put""#.utf8)).lowerBound
        for offset in history - 60..<bytes.count {
            var disk = node.disk
            disk.files[file] = bytes
            disk.files[file]?[offset] ^= 1 << (offset % 8)
            let values = (try? WritingNode(disk))?.store.values
            #expect(values == (offset < history ? nil : node.store.values), "byte \(offset)")
        }
    }

    @Test("the only member does without its history even if its options name others", arguments: [1, 3])
    func historyWithNamedPeers(voters: UInt64) throws {
        let node = try stopped(voters: voters)
        var disk = node.disk
        try disk.flip(#"{"put":"old3""#, in: .snapshot)
        let started = try WritingNode(disk, namesPeers: true)
        #expect((started.recovered.log.corruption == nil) == (voters == 1))
        #expect(voters > 1 || started.store.values == node.store.values)
    }

    @Test("a single node needs no earlier vote, but a member of a larger cluster does", arguments: [1, 3])
    func lostVote(voters: UInt64) throws {
        var disk = try stopped(voters: voters).disk
        disk.files[.vote] = nil
        for _ in 1...2 {
            let node = try WritingNode(disk)
            #expect(node.recovered.log.hasLostData == (voters > 1))
            disk = node.disk
        }
    }

    @Test(
        "a lost history prevents a start only if a transaction in the log has read it",
        arguments: [true, false])
    func neededHistory(readsPast: Bool) throws {
        var node = try WritingNode(stopped().disk)
        var query = RangeQuery(.all)
        query.revision = readsPast ? Revision(3) : nil
        var command: [UInt8] = []
        Command.append(Transaction(then: [.select(query)]), idempotencyKey: nil, at: .zero, to: &command)
        node.write([String(decoding: command, as: UTF8.self), #"{"at":0,"compact":4}"#])
        node.stop()
        try node.disk.flip(#"{"put":"old3""#, in: .snapshot)
        #expect(((try? WritingNode(node.disk)) == nil) == readsPast)
    }
}
