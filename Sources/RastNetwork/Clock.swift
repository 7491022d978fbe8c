// The clocks: monotonic time for deadlines, CPU time, and wall-clock time for `Date` headers and logs.
internal import Glibc

/// Nanoseconds of the monotonic clock, which never goes back. It stands still while the machine is suspended,
/// as do the timeouts of epoll and futexes.
public func monotonicNanoseconds() -> UInt64 {
    var time = timespec()
    clock_gettime(CLOCK_MONOTONIC, &time)
    return UInt64(time.tv_sec) &* 1_000_000_000 &+ UInt64(time.tv_nsec)
}

/// The time for which the machine has been suspended, in nanoseconds (clock_gettime(2)). The result is too
/// low by the time between its two readings, and never too high.
public func suspendedNanoseconds() -> UInt64 {
    var time = timespec()
    clock_gettime(CLOCK_BOOTTIME, &time)
    let total = UInt64(time.tv_sec) &* 1_000_000_000 &+ UInt64(time.tv_nsec)
    return total - min(total, monotonicNanoseconds())
}

/// CPU time of the calling thread in nanoseconds. Unlike the other clocks, this needs a system call.
public func threadNanoseconds() -> UInt64 {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return UInt64(time.tv_sec) &* 1_000_000_000 &+ UInt64(time.tv_nsec)
}

/// Seconds since 1970. Only for `Date` headers and metrics, because the wall clock can jump.
public func wallClockSeconds() -> UInt64 {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME_COARSE, &time)
    return UInt64(max(0, time.tv_sec))
}

/// Milliseconds since 1970, for log lines.
public func wallClockMilliseconds() -> UInt64 {
    var time = timespec()
    clock_gettime(CLOCK_REALTIME, &time)
    return UInt64(max(0, time.tv_sec)) * 1_000 + UInt64(time.tv_nsec) / 1_000_000
}
