// The operating system's counters of this process, for /metrics (http-api.md §7).
internal import Glibc
internal import RastAPI
internal import RastSystem

/// Numbers of this process. To get them takes microseconds and never waits for a disk.
enum ProcessNumbers {
    static func now(startedAt: UInt64) -> RastAPI.Metrics.ProcessMetrics {
        var numbers = RastAPI.Metrics.ProcessMetrics()
        numbers.startedAtSecondsSince1970 = startedAt
        var used = rusage()
        if getrusage(__rusage_who_t(RUSAGE_SELF.rawValue), &used) == 0 {
            numbers.cpuNanoseconds = nanoseconds(used.ru_utime) + nanoseconds(used.ru_stime)
        }
        var limit = rlimit()
        if getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit) == 0 {
            numbers.descriptorsMax = UInt64(limit.rlim_cur)
        }
        if let memory { (numbers.virtualBytes, numbers.residentBytes) = (memory.virtual, memory.resident) }
        return numbers
    }

    /// The resident memory that the kernel cannot take back by dropping pages of files.
    static var anonymousBytes: Int { memory.map { Int($0.resident) - Int($0.shared) } ?? 0 }

    private static var memory: (virtual: UInt64, resident: UInt64, shared: UInt64)? {
        let pageBytes = UInt64(max(0, sysconf(Int32(_SC_PAGESIZE))))
        let fields = MemoryLimit.text(at: "/proc/self/statm").split(separator: " ")
        let bytes = fields.map { (UInt64($0) ?? 0) * pageBytes }
        return bytes.count > 2 ? (bytes[0], bytes[1], bytes[2]) : nil
    }

    /// How many descriptors are open; nil where the system does not say.
    static func openDescriptors() -> UInt64? {
        let folder = Descriptor(owning: open("/proc/self/fd", O_RDONLY | O_DIRECTORY | O_CLOEXEC))
        // Not the one that this looks through.
        return (try? folder.names()).map { UInt64(max(0, $0.count - 1)) }
    }

    private static func nanoseconds(_ time: timeval) -> UInt64 {
        UInt64(max(0, time.tv_sec)) * 1_000_000_000 + UInt64(max(0, time.tv_usec)) * 1_000
    }

}
