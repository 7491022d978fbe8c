// The memory of this process: the least of the machine's memory, its cgroups' limits and its resource limits.
internal import Glibc
internal import RastSystem

/// A limit of memory, and its source.
public struct MemoryLimit: Hashable, Sendable, CustomStringConvertible {
    public let bytes: UInt64
    /// A part of a sentence: `the machine has`, `/sys/fs/cgroup/rast/memory.max allows`.
    public let reason: String

    public var description: String { "\(bytes) bytes, which is what \(reason)" }

    /// The limit of memory in use: the machine's memory, or less if this process's cgroup or one above it has
    /// a limit.
    ///
    /// - Parameter root: the folder of `/proc` and the cgroups; a test has its own.
    /// - Returns: nil if the system does not say.
    public static func ofMemory(root: String = "") -> MemoryLimit? {
        let groups = ControlGroups(root: root)
        var limits: [MemoryLimit] = []
        for (folder, isVersion2) in groups.folders(of: "memory") {
            // Above memory.high, the kernel slows a process down until it hardly runs.
            for name in isVersion2 ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"] {
                let words = groups.words(at: "\(folder)/\(name)")
                // "max", or a number near 2^63, is no limit.
                if words.count == 1, let bytes = UInt64(words[0]), bytes < 1 << 60 {
                    limits.append(MemoryLimit(bytes: bytes, reason: "\(folder)/\(name) allows"))
                }
            }
        }
        if let bytes = memoryTotal(in: text(at: "\(root)/proc/meminfo")) {
            limits.append(MemoryLimit(bytes: bytes, reason: "the machine has"))
        }
        return limits.min { $0.bytes < $1.bytes }
    }

    /// The limit of mapped memory, in use or not: `ulimit -v` or `ulimit -d`; nil: there is none.
    public static func ofAddresses() -> MemoryLimit? {
        let limits = [(RLIMIT_AS, "ulimit -v allows"), (RLIMIT_DATA, "ulimit -d allows")]
            .compactMap { resource, reason -> MemoryLimit? in
                var limit = rlimit()
                guard getrlimit(__rlimit_resource_t(resource.rawValue), &limit) == 0,
                    limit.rlim_cur < UInt(1) << 60
                else { return nil }
                return MemoryLimit(bytes: UInt64(limit.rlim_cur), reason: reason)
            }
        return limits.min { $0.bytes < $1.bytes }
    }

    /// `MemTotal:       24683984 kB`
    private static func memoryTotal(in text: String) -> UInt64? {
        for line in text.split(separator: "\n") where line.hasPrefix("MemTotal:") {
            let fields = line.split(separator: " ")
            guard fields.count > 1, let kilobytes = UInt64(fields[1]), kilobytes < 1 << 50 else { return nil }
            return kilobytes * 1_024
        }
        return nil
    }

    /// The text of a file; empty if it cannot be read.
    static func text(at path: String) -> String {
        String(decoding: (try? Descriptor.contents(ofFile: path, bytesMax: 16 << 20)) ?? [], as: UTF8.self)
    }
}
