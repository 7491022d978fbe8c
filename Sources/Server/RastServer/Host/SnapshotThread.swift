// The snapshot thread: writes, reads back and verifies snapshots, and frees large stores.
internal import Glibc
internal import RaftCore
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSnapshot
internal import RastStorage
internal import RastSystem
internal import RastWire

/// Long work, one task after the other.
///
/// Its writes do not pass through the disk thread's queue, so no sync of the log waits for a snapshot. While
/// the log is being written, this work is throttled.
final class SnapshotThread: Sendable {
    private enum SnapshotTask: Sendable {
        case take(SnapshotWriter, logBytesMax: UInt64)
        case open(keepsRecords: Bool)
        case release(Store)
    }
    private let tasks = Mailbox<SnapshotTask>()

    init(
        on directory: DataDirectory, beside log: DiskThread, results: Mailbox<BackgroundResult>,
        wake: LoopWaker
    ) throws(SystemError) {
        let tasks = tasks
        try Thread(named: "snapshots") {
            // (On Linux, this is the priority of the calling thread alone.) Writes may have to wait for a
            // snapshot, so other programs must not starve it.
            _ = nice(3)
            var taken: [SnapshotTask] = []
            while tasks.take(into: &taken) {
                while !taken.isEmpty {
                    // This may be the last reference to a store, which the next task must not find in memory.
                    let task = taken.removeFirst()
                    guard let result = Self.carryOut(task, in: directory, log) else { continue }
                    results.put(result)
                    wake.notify()
                }
            }
        }.detach()
    }

    deinit { tasks.close() }

    /// Writes a snapshot. `headroom` is the disk space that the log may take.
    func take(_ writer: SnapshotWriter, headroom: UInt64) {
        tasks.put(.take(writer, logBytesMax: min(LogGrowthLimit.initialBytes, headroom / 2)))
    }

    /// Reads back the snapshot that was received.
    func open(keepsRecords: Bool) { tasks.put(.open(keepsRecords: keepsRecords)) }

    func release(_ store: Store) { tasks.put(.release(store)) }

    private static func carryOut(
        _ task: SnapshotTask, in directory: DataDirectory, _ log: DiskThread
    ) -> BackgroundResult? {
        switch task {
        case .release: return nil
        case .open(let keepsRecords):
            do throws(SnapshotError) {
                let decoded = try SnapshotReader.decode(
                    .incoming, from: UncachedStorage(directory), keepsRecords: keepsRecords)
                let opened = OpenedSnapshot(
                    head: decoded.head, store: decoded.store, sum: decoded.sum, bytes: decoded.bytes)
                return .opened(opened, hasRecords: keepsRecords, reason: "")
            } catch {
                return .opened(nil, hasRecords: keepsRecords, reason: error.description)
            }
        case .take(let writer, let logBytesMax):
            // It closes its files at the end. An open file would keep its space after its removal.
            let disk = PosixDisk(directory)
            log.growthLimit.begin(allowing: logBytesMax)
            defer { log.growthLimit.end() }
            let result = take(writer, disk, log)
            writer.encoder.cancel()
            // The next attempt has another name, so the draft would take its space until the next start.
            if case .snapshotFailed(let id, _) = result { try? disk.carryOut(.remove(.snapshotDraft(id))) }
            return result
        }
    }

    private static func take(
        _ writer: SnapshotWriter, _ disk: PosixDisk, _ log: DiskThread
    ) -> BackgroundResult {
        // The log grows until the snapshot is there, so the pauses are limited to 30 s.
        let throttle = BackgroundThrottle(for: log, pausesMax: 30_000_000_000, isSnapshot: true) {
            writer.encoder.isHurried
        }
        var taking = writer
        if let failure = carryOut(&taking, disk, throttle) {
            return .snapshotFailed(writer.id, reason: failure.message)
        }
        let (sum, bytes): (UInt32, UInt64)
        do throws(SnapshotError) {
            (sum, bytes) = try taking.verify(
                ThrottledStorage(source: UncachedStorage(disk.directory), throttle: throttle))
        } catch {
            return .snapshotFailed(writer.id, reason: error.description)
        }
        if let failure = carryOut(&taking, disk, throttle) {
            return .snapshotFailed(writer.id, reason: failure.message)
        }
        return .snapshotTaken(writer.id, sum: sum, bytes: bytes)
    }

    /// Carries out actions until the snapshot is to be verified, or is complete. Returns what went wrong.
    private static func carryOut(
        _ taking: inout SnapshotWriter, _ disk: PosixDisk, _ throttle: BackgroundThrottle
    ) -> DiskFailure? {
        while let action = taking.next() {
            let began = monotonicNanoseconds()
            do throws(DiskFailure) {
                try disk.carryOut(action)
            } catch {
                if !action.mayFail(by: error) { return error }
            }
            taking.took(nanoseconds: monotonicNanoseconds() - began)
            guard case .write(_, _, let slices, _) = action else { continue }
            throttle.pause(after: slices.reduce(0) { $0 + $1.count })
        }
        return nil
    }
}
