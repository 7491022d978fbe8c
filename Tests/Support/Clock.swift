// Time in tests: the monotonic clock, and waiting for a condition.
import Foundation

/// The monotonic clock, in seconds.
package enum Clock {
    package static var now: Double {
        var time = timespec()
        clock_gettime(CLOCK_MONOTONIC, &time)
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
