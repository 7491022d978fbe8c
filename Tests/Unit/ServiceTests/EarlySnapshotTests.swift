// When a small store takes a snapshot before the regular interval is over (decision 26).
import RaftCore
import RastReplica
import RastService
import Testing

@Suite("Early snapshots")
struct EarlySnapshotTests {
    private let bytesMin = EarlySnapshots.defaultLogBytes

    /// A log of batches of one page, with entries of 200 bytes.
    private func log(megabytes: Int, entriesPerBatch: Int = 1, snapshotMegabytes: Int = 1) -> UncoveredLog {
        let entries = megabytes * 256 * entriesPerBatch
        return UncoveredLog(
            entries: entries, diskBytes: megabytes << 20, overheadBytes: megabytes << 20 - entries * 200,
            snapshotBytes: snapshotMegabytes << 20)
    }

    /// The last snapshot took the first second.
    private func isDue(_ log: UncoveredLog, atSecond second: UInt64 = 1) -> Bool {
        var early = EarlySnapshots()
        early.begin(at: Instant(nanoseconds: 0))
        early.end(at: Instant(nanoseconds: 1_000_000_000))
        return early.isDue(log, bytesMin: bytesMin, at: Instant(nanoseconds: second * 1_000_000_000))
    }

    @Test("single writes cause one after 16 MiB, or after 3/4 of the snapshot's size")
    func singleWrites() {
        #expect(!isDue(log(megabytes: 15)))
        #expect(isDue(log(megabytes: 16)))
        #expect(!isDue(log(megabytes: 29, snapshotMegabytes: 40)))
        #expect(isDue(log(megabytes: 30, snapshotMegabytes: 40)))
    }

    @Test("concurrent writes cause one only after 100 times the duration of the last one")
    func concurrentWrites() {
        #expect(!isDue(log(megabytes: 200, entriesPerBatch: 2), atSecond: 100))
        #expect(isDue(log(megabytes: 200, entriesPerBatch: 2), atSecond: 101))
    }

    @Test("a large store takes none, and neither does a node that was only restarted")
    func notWorthwhile() {
        #expect(!isDue(log(megabytes: 200, snapshotMegabytes: 65), atSecond: 1_000))
        let restarts = UncoveredLog(
            entries: 9, diskBytes: 36 << 20, overheadBytes: 36 << 20, snapshotBytes: 9)
        #expect(!isDue(restarts, atSecond: 1_000))
        #expect(!EarlySnapshots.isDueAtStop(restarts, bytesMin: bytesMin))
    }

    @Test("a stop takes one after 4 MiB of single writes, unless it would take long")
    func stop() {
        func isDue(_ log: UncoveredLog) -> Bool { EarlySnapshots.isDueAtStop(log, bytesMin: bytesMin) }
        #expect(!isDue(log(megabytes: 3)))
        #expect(isDue(log(megabytes: 4, snapshotMegabytes: 32)))
        #expect(!isDue(log(megabytes: 30, snapshotMegabytes: 33)))
        #expect(!isDue(log(megabytes: 30, entriesPerBatch: 8)))
    }
}
