// Throttles long background work while the log is being written.
internal import Glibc
internal import RastCollections
package import RastJournal
internal import RastSystem

/// Pauses between the steps of one long task while the log is being written.
///
/// Only the length of the log depends on a snapshot. Without pauses, the snapshots of three nodes on a
/// machine with two cores halve the rate of writes. All times are nanoseconds.
package final class BackgroundThrottle {
    private let log: DiskThread
    private var throttle = Throttle(onePartIn: 4)
    /// The thread's processor time at the beginning of the step.
    private var began: UInt64
    private var batches: UInt64
    /// How long all further pauses may take together.
    private var left: UInt64
    /// The log's growth is limited by the progress of this task.
    private let isSnapshot: Bool
    private let isHurried: () -> Bool

    /// Shorter steps are put together.
    private static let stepTimeMin: UInt64 = 1_000_000
    /// One long step must not stop the task.
    private static let pauseMax: UInt64 = 250_000_000

    /// The task begins, on this thread.
    ///
    /// - Parameters:
    ///   - log: the thread whose writes have priority.
    ///   - pausesMax: how long all pauses may take together.
    ///   - isSnapshot: whether the task is a snapshot, for which the log may have to wait.
    ///   - isHurried: whether the task must make no pauses now.
    package init(
        for log: DiskThread, pausesMax: UInt64 = .max, isSnapshot: Bool = false,
        isHurried: @escaping () -> Bool = { false }
    ) {
        self.isHurried = isHurried
        self.isSnapshot = isSnapshot
        self.log = log
        left = pausesMax
        began = threadNanoseconds()
        batches = log.batches
    }

    /// A step is done, which has written or read `bytes`. Sleeps if the log was written meanwhile.
    package func pause(after bytes: Int = 0) {
        if isSnapshot { log.growthLimit.advance(by: bytes) }
        let taken = threadNanoseconds() - began
        guard taken >= Self.stepTimeMin else { return }
        let before = batches
        batches = log.batches
        if batches != before, !isHurried(), !(isSnapshot && log.growthLimit.isNear) {
            let now = monotonicNanoseconds()
            throttle.charge(taken, from: now - min(now, taken), periodMax: taken + min(Self.pauseMax, left))
            let time = max(throttle.resumesAt, now) - now
            left -= min(time, left)
            // There is no event to wait for: the pause limits the task's rate.
            if time > 0 { usleep(UInt32(time / 1_000)) }
        }
        began = threadNanoseconds()
    }
}

/// A data directory that is read with pauses.
package struct ThrottledStorage<Source: Storage>: Storage {
    private let source: Source
    private let throttle: BackgroundThrottle

    package init(source: Source, throttle: BackgroundThrottle) {
        (self.source, self.throttle) = (source, throttle)
    }

    package func logFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] { try source.logFiles() }

    package func snapshotFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] {
        try source.snapshotFiles()
    }

    package func read(_ file: File, offset: UInt64, count: Int) throws(DiskFailure) -> [UInt8]? {
        throttle.pause(after: count)
        return try source.read(file, offset: offset, count: count)
    }
}
