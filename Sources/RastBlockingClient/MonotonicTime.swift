// Instants of the monotonic clock, for the client's deadlines.
internal import Glibc
internal import RastSystem

/// An instant of the monotonic clock, in nanoseconds.
package struct MonotonicTime: Comparable, Sendable {
    package let nanoseconds: UInt64

    package init(nanoseconds: UInt64) { self.nanoseconds = nanoseconds }

    static let never = MonotonicTime(nanoseconds: .max)
    static var now: MonotonicTime { MonotonicTime(nanoseconds: monotonicNanoseconds()) }

    package static func < (left: MonotonicTime, right: MonotonicTime) -> Bool {
        left.nanoseconds < right.nanoseconds
    }

    /// The instant this many nanoseconds later. It saturates instead of overflowing.
    func advanced(by nanoseconds: UInt64) -> MonotonicTime {
        let (sum, overflow) = self.nanoseconds.addingReportingOverflow(nanoseconds)
        return MonotonicTime(nanoseconds: overflow ? .max : sum)
    }

    /// Nanoseconds since `earlier`; 0 if that is in the future.
    package func since(_ earlier: MonotonicTime) -> UInt64 {
        nanoseconds > earlier.nanoseconds ? nanoseconds - earlier.nanoseconds : 0
    }

    /// The timeout for poll(2) in milliseconds. Rounded up, so that poll does not return just before the
    /// deadline.
    func pollMilliseconds(from now: MonotonicTime) -> Int32 {
        Int32(min((since(now) + 999_999) / 1_000_000, 60_000))
    }
}

/// Suspends the thread until an instant.
func sleep(until time: MonotonicTime) {
    while true {
        let now = MonotonicTime.now
        if now >= time { return }
        // poll(2) may return early.
        _ = poll(nil, 0, time.pollMilliseconds(from: now))
    }
}
