// Random runs with a crash at every disk operation: recovery finds all reported data (rules 5 to 10).
import RaftCore
import RastJournal
import RastWire
import TestSupport
import Testing

@Suite("crashes")
struct CrashTests {
    /// Carries out a random action of a node.
    private func act(_ member: inout Member, _ random: inout SplitMix64) {
        switch random.below(14) {
        case 0...3:
            member.append(1 + random.below(4), commandBytes: random.below(600))
        case 4:
            member.append(1, commandBytes: 3_000 + random.below(9_000))
        case 5:
            // A new leader's entries replace those that are not committed.
            let last = UInt64(member.logs[member.logs.count - 1].count)
            guard last > member.commit else { return }
            member.store(term: member.term + 1, vote: nil)
            let first = member.commit + 1 + UInt64(random.below(Int(last - member.commit)))
            member.append(1 + random.below(3), at: first)
        case 6:
            member.store(term: member.term + UInt64(random.below(2)), vote: UInt64(1 + random.below(3)))
        case 7:
            // A majority of other nodes commits entries, independently of this disk.
            if random.happens(1, in: 2) {
                member.commit = max(member.commit, UInt64(member.logs[member.logs.count - 1].count))
                return
            }
            // Or the commit index rises to the last durable entry that all later logs contain.
            let later = member.logs[member.persisted...]
            var shared = member.logs[member.persisted].count
            for log in later {
                while shared > 0,
                    log.count < shared || log[shared - 1] != member.logs[member.persisted][shared - 1]
                {
                    shared -= 1
                }
            }
            member.commit = max(member.commit, UInt64(shared))
        case 8:
            if member.commit > 0 { member.writeSnapshot(1 + UInt64(random.below(Int(member.commit)))) }
        case 9 where member.completions.contains(.started) && member.receiving == nil:
            // The leader sends a snapshot. The log may contain its last entry, or not.
            let index = member.commit + 1 + UInt64(random.below(6))
            let other = EntryID(term: Term(member.term), index: LogIndex(index))
            member.receive(random.happens(1, in: 2) ? member.entryID(index) ?? other : other)
        default:
            member.endIteration(after: UInt64(random.below(80)))
        }
    }

    /// Recovers the node from crashes before and during the next operation.
    private func probe(
        _ member: Member, workerFirst: Bool, _ random: inout SplitMix64, _ note: String
    ) throws {
        for isBegun in [false, true] {
            var disk = member.disk
            if isBegun, let next = member.next(workerFirst: workerFirst) { disk.begin(next) }
            disk.crash(&random)
            let next = member.next(workerFirst: workerFirst)?.action.summary ?? "nothing"
            member.check(
                try recover(disk).recovery, "\(note), \(isBegun ? "during" : "before") \(next)")
        }
    }

    @Test(
        "after a crash at any operation, recovery finds a log that was written, with all reported entries",
        .needsOptimisation,
        arguments: 1...(everyByte ? 200 : 6))
    func everyOperation(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var settings = smallSettings()
        settings.batchesInFlightMax = seed % 2 == 0 ? 3 : 1
        var member = try Member(MemoryDisk(), settings: settings)
        var start = 1
        for step in 0..<260 {
            if member.completions.contains(.started), !member.hasJoined { member.join() }
            if step == 40, seed % 3 != 0 { member.store(format: FormatVersion(3)) }
            if member.hasJoined { act(&member, &random) }
            for _ in 0..<random.below(6) {
                let workerFirst = random.happens(1, in: 2)
                try probe(
                    member, workerFirst: workerFirst, &random, "seed \(seed), start \(start), step \(step)")
                member.carryOutNext(workerFirst: workerFirst)
            }
            // Sometimes the process or the machine crashes. A new process continues with the same disk.
            if random.happens(1, in: 25) {
                var disk = member.disk
                if random.happens(1, in: 2), let next = member.next(workerFirst: random.happens(1, in: 2)) {
                    disk.begin(next)
                }
                if random.happens(1, in: 2) { disk.crash(&random) }
                var next = try Member(disk, settings: settings)
                next.follow(member)
                member.check(next.recovery, "seed \(seed), start \(start) ended at step \(step)")
                member = next
                start += 1
            }
        }
        #expect(start > 2)
    }

    @Test(
        "repeated crashes during a start lose no entries that were only in the page cache",
        .needsOptimisation, arguments: 1...20)
    func repeatedCrashes(seed: UInt64) throws {
        var random = SplitMix64(seed: seed &* 7_919)
        var member = try Member.started()
        for _ in 0..<3 {
            member.append(2, commandBytes: 500)
            member.flush()
        }
        // The process ends after the report of the last batch. No later header records it as durable.
        let survivor = member
        for _ in 0..<8 {
            var next = try Member(member.disk)
            survivor.check(next.recovery, "seed \(seed)")
            for _ in 0..<random.below(next.queue.count + 1) { next.carryOutNext() }
            if let operation = next.queue.first, random.happens(1, in: 2) { next.disk.begin(operation) }
            if random.happens(1, in: 2) { next.disk.crash(&random) }
            member = next
        }
        survivor.check(try recover(member.disk).recovery, "seed \(seed), at the end")
    }

    @Test(
        "a node keeps its log over a hundred starts, and its incarnation rises by one each time",
        .needsOptimisation)
    func manyStarts() throws {
        var member = try Member.started()
        for count in 1...100 {
            #expect(member.journal.incarnation == Incarnation(UInt64(count)))
            if count % 3 == 0 { member.append(1) }
            if count % 10 == 0 { member.commit = UInt64(member.logs[member.logs.count - 1].count) }
            member.flush()
            let log = member.logs[member.logs.count - 1]
            if count % 2 == 0 {
                member.stop()
                member.drain()
                #expect(member.completions.contains(.stopped))
            }
            member = try Member.started(member.disk)
            #expect(member.recovery.lines == log)
        }
        #expect(member.recovery.report.commit == LogIndex(33))
    }

    @Test("committed entries are rewritten too, if no header records them as durable")
    func committedNotRecorded() throws {
        var settings = smallSettings()
        settings.batchesInFlightMax = 3
        var member = try Member.started(settings: settings)
        for count in 1...3 {
            member.append(1)
            member.commit = UInt64(count)
            member.endIteration(after: 0)
        }
        // The disk writes and syncs, and the process ends before the reports.
        for operation in member.queue { member.disk.carryOut(operation) }
        let next = try Member.started(member.disk, settings: settings)
        #expect(next.recovery.lines == member.logs[3])
        #expect(try recover(next.disk).recovery.lines == member.logs[3])
    }

    @Test("after a conflict, later entries replace earlier ones from their index on")
    func conflict() throws {
        var member = try Member.started()
        member.append(10)
        member.flush()
        member.store(term: 2, vote: nil)
        member.append(2, at: 4)
        member.append(3, at: 5)
        member.flush()
        let found = try recover(member.disk).recovery
        #expect(found.lines == member.logs[3])
        #expect(found.lines.count == 7)
        #expect(found.terms == [1, 1, 1, 2, 2, 2, 2])
        #expect(found.report.last == EntryID(term: Term(2), index: LogIndex(7)))
    }
}
