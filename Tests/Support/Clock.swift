// Time in tests: the monotonic clock, processor time, and waiting for a condition.
import Foundation

/// The monotonic clock, in seconds.
package enum Clock {
    package static var now: Double { read(CLOCK_MONOTONIC) }

    /// The least CPU time of this thread in three runs of `work`. Waiting for the processor does not count.
    package static func processorSeconds(of work: () throws -> Void) rethrows -> Double {
        try (0..<3).reduce(.infinity) { least, _ in
            let start = read(CLOCK_THREAD_CPUTIME_ID)
            try work()
            return min(least, read(CLOCK_THREAD_CPUTIME_ID) - start)
        }
    }

    private static func read(_ clock: clockid_t) -> Double {
        var time = timespec()
        clock_gettime(clock, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    /// Repeats `isTrue` until it returns true. Returns whether it did within `seconds`.
    package static func poll(
        seconds: Double, every microseconds: UInt32 = 10_000, until isTrue: () -> Bool
    ) -> Bool {
        let deadline = now + seconds
        while true {
            if isTrue() { return true }
            if now >= deadline { return false }
            usleep(microseconds)
        }
    }
}
