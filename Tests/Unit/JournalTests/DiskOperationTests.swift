// The disk operations of the journal, their order, and the reports after them (rules 5, 6, 10).
import Glibc
import RaftCore
import RastJournal
import RastWire
import Testing

/// Whether to test corruption of every byte, which is slow, instead of a sample.
let everyByte = getenv("RAST_TEST_EVERY_BYTE") != nil

@Suite("disk operations")
struct DiskOperationTests {
    private func batches(_ operations: [DiskOperation]) throws -> [BatchHead] {
        try operations.compactMap { operation in
            guard case .write(.segment, _, let slices, _) = operation.action else { return nil }
            let line = slices[0].bytes
            return try BatchHead.read(line.span, at: 0).head
        }
    }

    @Test("writes that come while a batch is in flight share the next batch")
    func gathering() throws {
        var member = try Member.started()
        member.issued = []
        member.append(1)
        member.endIteration()
        for _ in 0..<5 {
            member.append(2)
            member.endIteration()
        }
        #expect(try batches(member.issued).count == 1)
        member.drain()
        #expect(member.persisted == 1)
        member.endIteration()
        member.drain()
        #expect(member.persisted == 6)
        let heads = try batches(member.issued)
        #expect(heads.count == 2)
        #expect(heads[1].sequence == heads[0].sequence + 1)
        #expect(heads[1].durable == heads[0].sequence)
    }

    @Test("with several batches in flight, a write is reported when all batches before it are durable")
    func inFlight() throws {
        var settings = smallSettings()
        settings.batchesInFlightMax = 3
        var member = try Member.started(settings: settings)
        member.issued = []
        for _ in 0..<5 {
            member.append(1)
            member.endIteration()
        }
        let writes = member.queue.filter {
            if case .write(.segment, _, _, _) = $0.action { true } else { false }
        }
        #expect(writes.count == 3)
        // The disk reports them out of order. The journal reports nothing until the first one is done.
        member.report(writes[2].id)
        member.report(writes[1].id)
        #expect(member.persisted == 0)
        for operation in member.queue where operation.id < writes[1].id { member.report(operation.id) }
        #expect(member.persisted == 3)
    }

    @Test("reports of unknown operations are ignored")
    func unknownOperations() throws {
        var member = try Member.started()
        member.append(1)
        member.endIteration()
        let id = member.queue[0].id
        let before = member.completions
        for other in [0, 1, id + 1_000, .max] { member.report(other) }
        #expect(member.completions == before)
        member.drain()
        let after = member.completions
        member.report(id)
        #expect(member.completions == after)
    }

    @Test("after 50 ms without a write, one empty batch records the durable and the committed entries")
    func emptyBatch() throws {
        var member = try Member.started()
        member.append(1)
        member.flush()
        member.endIteration()
        member.drain()
        member.issued = []
        member.commit = 1
        #expect(member.journal.wakeAt.map { $0 > member.now } == true)
        member.endIteration(after: 40)
        #expect(try batches(member.issued).isEmpty)
        member.endIteration(after: 20)
        member.drain()
        let heads = try batches(member.issued)
        #expect(heads.count == 1)
        #expect(heads.first?.bytes == 0)
        #expect(heads.first?.commit == LogIndex(1))
        #expect(heads.first?.durable == heads.first.map { $0.sequence - 1 })
        for _ in 0..<100 {
            member.endIteration(after: 60)
            member.drain()
        }
        #expect(try batches(member.issued).count == 1)
        #expect(try recover(member.disk).recovery.report.commit == LogIndex(1))
    }

    @Test("there are no empty batches while writes wait")
    func noEmptyBatchUnderLoad() throws {
        var member = try Member.started()
        for _ in 0..<20 {
            member.append(1)
            member.endIteration(after: 100)
            member.endIteration(after: 100)
            member.drain()
        }
        #expect(try batches(member.issued).allSatisfy { $0.bytes > 0 })
    }

    @Test("after an orderly stop, the next start rewrites no entries")
    func stopping() throws {
        var member = try Member.started()
        member.append(3)
        member.commit = 0
        member.endIteration()
        member.append(3)
        member.stop()
        #expect(!member.completions.contains(.stopped))
        member.drain()
        #expect(member.completions.last == .stopped)
        #expect(member.persisted == 2)
        let next = try Member.started(member.disk)
        #expect(next.recovery.lines == member.logs[2])
        let rewritten = next.issued.compactMap { operation -> Int? in
            guard case .write(.spare, _, let slices, _) = operation.action else { return nil }
            return slices.reduce(0) { $0 + $1.count }
        }
        #expect(rewritten == [8192], "a header and an empty batch")
        var idle = next
        idle.stop()
        idle.drain()
        #expect(idle.completions.last == .stopped)
    }

    @Test("a stopping journal records no commit index of the entries that it drops")
    func commitWhileStopping() throws {
        var member = try Member.started()
        member.append(3)
        member.commit = 1
        member.endIteration()
        member.stop()
        // A new leader replaces the last two entries, and commits its own.
        member.store(term: 4, vote: 3)
        member.append(2, at: 2)
        member.commit = 3
        member.endIteration()
        member.drain()
        #expect(try recover(member.disk).recovery.report.commit == LogIndex(1))
    }

    @Test("a journal stops at once if it was never started, and after its start if that is in progress")
    func stoppingEarly() throws {
        var member = try Member(MemoryDisk())
        member.stop()
        #expect(member.completions.isEmpty)
        member.drain()
        #expect(member.completions == [.started, .stopped])
        var (journal, _) = try recover(MemoryDisk())
        var completions: [JournalCompletion] = []
        var operations: [DiskOperation] = []
        journal.stop(commit: .zero, into: &completions, operations: &operations)
        #expect(completions == [.stopped])
        #expect(operations.isEmpty)
    }

    @Test("a failed write is reported once, and nothing is written or reported after it")
    func failure() throws {
        var member = try Member.started()
        member.append(1)
        member.endIteration()
        member.append(1)
        let failure = DiskFailure(reason: .failed, message: "write log/1.ndjson: Input/output error")
        let id = try #require(
            member.queue.first { if case .write = $0.action { true } else { false } }?.id)
        member.report(id, failure)
        #expect(member.completions.last == .failed(failure))
        #expect(member.journal.failure == failure)
        let before = member.completions
        member.issued = []
        for operation in member.queue { member.report(operation.id) }
        member.report(id, failure)
        member.append(1)
        member.endIteration(after: 100)
        member.store(term: 9, vote: 1)
        member.stop()
        #expect(member.completions == before)
        #expect(member.issued.isEmpty)
        #expect(member.persisted == 0)
    }

    @Test(
        "a failure to create requires-tokens stops the journal, but a failure to remove it does not",
        arguments: [true, false], [DiskFailure.Reason.failed, .full])
    func requirementFile(isCreated: Bool, reason: DiskFailure.Reason) throws {
        var member = try Member.started()
        var operations: [DiskOperation] = []
        member.journal.store(hasRequirementFile: isCreated, into: &operations)
        member.enqueue(operations)
        member.append(1)
        member.endIteration()
        let failure = DiskFailure(reason: reason, message: "requires-tokens")
        member.report(member.queue.removeFirst().id, failure)
        member.drain()
        #expect(
            member.completions.contains(
                isCreated ? .failed(failure) : .notRemoved(.tokenRequirement, failure)))
        #expect(member.persisted == (isCreated ? 0 : 1))
    }

    @Test("without space for the next segment, the disk counts as full, and the journal tries again")
    func fullDisk() throws {
        var member = try Member.started()
        member.endIteration()
        let full = DiskFailure(reason: .full, message: "write log/2.spare: No space left on device")
        let id = try #require(
            member.queue.first { if case .prepare = $0.action { true } else { false } }?.id)
        member.report(id, full)
        member.queue = []
        #expect(member.journal.isFull)
        member.append(1)
        member.flush()
        #expect(member.journal.isFull)
        #expect(!member.completions.contains(.failed(full)))
        member.endIteration(after: 2_000)
        member.drain()
        #expect(!member.journal.isFull)
    }

    @Test("while space is reserved for a snapshot, no spare is prepared, and the remaining capacity is known")
    func reservedSpace() throws {
        var member = try Member.started()
        member.flush()
        #expect(member.journal.remainingCapacity == nil)
        // Each iteration prepares one part of the spare.
        for _ in 0..<20 {
            member.endIteration(after: 10)
            member.drain()
        }
        member.journal.measured(free: 1 << 20, reserve: 2 << 20, nextSnapshot: 1 << 20)
        let all = try #require(member.journal.remainingCapacity)
        #expect(all > member.settings.segmentBytes / 2)
        member.append(1)
        #expect(try #require(member.journal.remainingCapacity) < all, "pending writes reduce the capacity")
        var isPreparing = false
        while try #require(member.journal.remainingCapacity) > 0 {
            member.append(1)
            member.endIteration(after: 10)
            isPreparing =
                isPreparing
                || member.queue.contains {
                    if case .prepare(.spare, _, _, _) = $0.action { true } else { false }
                }
            member.drain()
        }
        #expect(member.journal.isFull && !isPreparing)
        member.journal.measured(free: 3 << 20, reserve: 2 << 20, nextSnapshot: 1 << 20)
        #expect(member.journal.remainingCapacity == nil)
        member.endIteration(after: 10)
        #expect(member.queue.contains { if case .prepare = $0.action { true } else { false } })
    }
}

@Suite("segments")
struct SegmentTests {
    private func names(_ operations: [DiskOperation]) -> [String] {
        operations.map { operation in
            switch operation.action {
            case .write(let file, let offset, _, let isSynced):
                "write \(file) \(offset)\(isSynced ? " sync" : "")"
            case .prepare(let file, let offset, let bytes, _): "prepare \(file) \(offset)+\(bytes)"
            case .rename(let from, let to): "rename \(from) \(to)"
            case .remove(let file): "remove \(file)"
            case .keep(let file): "keep \(file)"
            case .syncFolder(let folder): "sync \(folder)"
            }
        }
    }

    @Test(
        "the first start stores the incarnation; joining a cluster opens a segment, then the node votes")
    func firstStart() throws {
        var member = try Member(MemoryDisk())
        #expect(
            names(member.issued) == [
                "sync root", "sync log", "sync snapshot", "write vote 0 sync", "write vote 4096 sync",
                "sync root",
                "prepare log/1.spare 0+16384", "sync log",
            ])
        member.drain()
        member.issued = []
        member.join()
        #expect(
            names(member.issued) == [
                "write rast.json.new 0 sync", "rename rast.json.new rast.json", "sync root",
                "write log/1.spare 0 sync", "rename log/1.spare log/1.ndjson", "sync log", "sync log",
                "write vote 0 sync", "write vote 4096 sync",
            ])
    }

    @Test("when a segment is full, the spare gets its header, then its name, then its first batch")
    func nextSegment() throws {
        var member = try Member.started()
        for _ in 0..<40 {
            member.endIteration(after: 10)
            member.drain()
        }
        #expect(member.disk.bytes(of: .spare(2)).count == 64 << 10, "the spare is prepared ahead of use")
        member.issued = []
        for _ in 0..<4 {
            member.append(1, commandBytes: 3_000)
            member.endIteration()
            member.drain()
        }
        let order = names(member.issued).filter { !$0.hasPrefix("prepare") }
        #expect(
            order == [
                "write log/1.ndjson 4096 sync", "write log/1.ndjson 8192 sync",
                "write log/1.ndjson 12288 sync",
                "write log/2.spare 0 sync", "rename log/2.spare log/2.ndjson", "sync log",
                "write log/2.ndjson 4096 sync",
            ])
        #expect(try recover(member.disk).recovery.lines == member.logs[4])
        let head = try SegmentHead(member.disk.bytes(of: .segment(2)).span, at: 0)
        #expect(head.after == 3 && head.durable == 3)
    }

    @Test("a spare that is not ready in time becomes a smaller segment, and no write waits for it")
    func earlySwitch() throws {
        var member = try Member.started()
        for _ in 0..<30 {
            member.append(1, commandBytes: 3_000)
            member.endIteration(after: 0)
            while member.persisted < member.logs.count - 1 { member.carryOutNext() }
        }
        #expect(member.disk.exists(.segment(3)))
        #expect(try recover(member.disk).recovery.lines == member.logs[30])
    }

    @Test("an entry larger than a segment gets a larger segment")
    func largeEntry() throws {
        var member = try Member.started()
        member.append(1)
        member.append(1, commandBytes: 5 << 20)
        member.append(1)
        member.flush()
        let found = try recover(member.disk).recovery
        #expect(found.lines == member.logs[3])
        // No header records the last batch as durable, so the next start rewrites it.
        let next = try Member.started(member.disk)
        #expect(try recover(next.disk).recovery.lines == member.logs[3])
    }

    @Test("the spare of an earlier start is used again")
    func earlierSpare() throws {
        var member = try Member.started()
        for _ in 0..<5 {
            member.endIteration(after: 10)
            member.drain()
        }
        #expect(member.disk.exists(.spare(2)))
        let next = try Member.started(member.disk)
        #expect(next.disk.exists(.segment(2)))
        #expect(!next.disk.exists(.spare(2)))
    }
}
