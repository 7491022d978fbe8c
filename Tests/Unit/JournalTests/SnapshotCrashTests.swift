// Crashes at every disk operation of a run that writes, receives and installs snapshots (rule 26).
import RaftCore
import RastJournal
import RastWire
import TestSupport
import Testing

/// The parts of the run.
private enum Act: String, CaseIterable {
    case entries, snapshot, moreEntries, conflictOverSegments, snapshotBelowReplacedEntries
    case snapshotAboveReplacedEntries, newerSnapshotAtOnce, discardedTransfer
    case receivedSnapshotOfThisLog, entriesAfterIt, receivedSnapshotOfAnotherLog, entriesAfterThat
    case snapshotOfTheNewLog, receivedSnapshotWithPendingWrites, end

    static var acts: [CrashEnumeration.Act] { allCases.map { act in (act.rawValue, { act(&$0) }) } }

    private func callAsFunction(_ member: inout Member) {
        switch self {
        case .entries, .moreEntries: fill(&member, 6)
        case .snapshot: member.writeSnapshot(member.commit - 3)
        case .conflictOverSegments: conflict(&member)
        case .snapshotBelowReplacedEntries: member.writeSnapshot(member.commit)
        case .snapshotAboveReplacedEntries:
            fill(&member, 8)
            member.writeSnapshot(member.commit)
        case .newerSnapshotAtOnce:
            fill(&member, 2)
            member.writeSnapshot(member.commit)
        case .discardedTransfer:
            member.receive(EntryID(term: Term(member.term), index: LogIndex(member.commit + 90)))
            member.carryOutNext()
            var operations: [DiskOperation] = []
            member.journal.discardIncoming(into: &operations)
            member.receiving = nil
            member.enqueue(operations)
        case .receivedSnapshotOfThisLog: receiveHeld(&member)
        case .entriesAfterIt, .entriesAfterThat: fill(&member, 3)
        case .receivedSnapshotOfAnotherLog:
            // The uncommitted entries of this log conflict with the snapshot.
            append(&member, 3)
            member.store(term: member.term + 1, vote: nil)
            member.receive(EntryID(term: Term(member.term), index: LogIndex(member.commit + 4)))
        case .snapshotOfTheNewLog: member.writeSnapshot(member.commit)
        case .receivedSnapshotWithPendingWrites:
            member.store(term: member.term + 1, vote: 3)
            member.receive(EntryID(term: Term(member.term), index: LogIndex(member.commit + 50)))
            member.append(2, commandBytes: 900)
            member.endIteration()
            member.append(2, commandBytes: 900)
        case .end:
            append(&member, 1)
            member.stop()
        }
    }

    /// Appends batches, and commits each.
    private func fill(_ member: inout Member, _ batches: Int) {
        for _ in 0..<batches {
            append(&member, 1)
            member.commit = UInt64(member.log.count)
        }
    }

    /// Appends batches of two entries, which are longer than a page.
    private func append(_ member: inout Member, _ batches: Int) {
        for _ in 0..<batches {
            member.append(2, commandBytes: 2_300)
            member.endIteration()
        }
    }

    /// Appends entries in several segments, then replaces them.
    private func conflict(_ member: inout Member) {
        let first = member.commit + 1
        append(&member, 12)
        member.store(term: member.term + 1, vote: nil)
        member.append(1, at: first)
        member.endIteration()
        append(&member, 2)
        member.commit = UInt64(member.log.count)
    }

    private func receiveHeld(_ member: inout Member) {
        append(&member, 3)
        if let id = member.entryID(member.commit + 3) { member.receive(id) }
    }
}

@Suite("every crash of a run with snapshots", .needsOptimisation)
struct SnapshotCrashTests {
    @Test(
        "recovery finds a state that was written, with all reported entries",
        arguments: [(1, false, false), (3, true, false), (3, false, true)])
    func once(inFlight: Int, workerFirst: Bool, reuses: Bool) throws {
        var random = SplitMix64(seed: 21)
        var recoveries = 0
        var settings = smallSettings()
        settings.segmentBytes = 32 << 10
        settings.batchesInFlightMax = inFlight
        var member = try Member.started(settings: settings)
        if reuses { member.store(format: FormatVersion(3)) }
        var removed = 0
        var hasReused = false
        try CrashEnumeration.run(&member, Act.acts, workerFirst: workerFirst) { member, act in
            let action = member.next(workerFirst: workerFirst)?.action
            if case .remove(.segment) = action { removed += 1 }
            if case .rename(.segment, _) = action { removed += 1 }
            if member.isReusing { hasReused = true }
            for (disk, survival) in CrashEnumeration.disks(
                member, workerFirst: workerFirst, subsets: CrashEnumeration.subsets / 4, &random)
            {
                recoveries += 1
                let found = try recover(disk, settings: settings).recovery
                member.check(found, "\(CrashEnumeration.describe(member, act)), surviving: \(survival)")
            }
        }
        print("crashes with snapshots enumerated: \(recoveries) recoveries, \(removed) files removed")
        #expect(recoveries > 3_000 && removed > 8 && hasReused == reuses)
    }

    @Test("recovery also succeeds after a second crash, at any operation of the next start")
    func twice() throws {
        var member = try Member.started()
        let recoveries = try CrashEnumeration.twice(&member, Act.acts)
        print("crashes of starts with snapshots enumerated: \(recoveries) recoveries")
        #expect(recoveries > 8_000)
    }
}
