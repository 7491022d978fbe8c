// The memory of this process: the least of the machine's memory, its cgroups' limits and its resource limits.
internal import Glibc

/// A limit of memory, and its source.
public struct MemoryLimit: Hashable, Sendable, CustomStringConvertible {
    public let bytes: UInt64
    /// A part of a sentence: `the machine has`, `/sys/fs/cgroup/rast/memory.max allows`.
    public let reason: String

    public init(bytes: UInt64, reason: String) {
        self.bytes = bytes
        self.reason = reason
    }

    public var description: String { "\(bytes) bytes, which is what \(reason)" }

    /// The limit of memory in use: the machine's memory, or less if this process's cgroup or one above it has
    /// a limit.
    ///
    /// - Parameter root: the folder of `/proc` and the cgroups; a test has its own.
    /// - Returns: nil if the system does not say.
    public static func ofMemory(root: String = "") -> MemoryLimit? {
        var limits = ControlGroups(root: root).limits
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

    /// The first MiB of a file; empty if it cannot be read.
    fileprivate static func text(at path: String) -> String {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return "" }
        defer { close(file) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        while bytes.count < 1 << 20 {
            let count = read(file, &chunk, chunk.count)
            if count < 0 && errno == EINTR { continue }
            if count <= 0 { break }
            bytes += chunk[..<count]
        }
        return String(decoding: bytes, as: UTF8.self)
    }
}

/// The cgroups that limit this process's memory: its own and all above it, in either version (cgroups(7)).
private struct ControlGroups {
    let root: String

    /// One for each cgroup that has a limit.
    var limits: [MemoryLimit] {
        let groups = MemoryLimit.text(at: "\(root)/proc/self/cgroup").split(separator: "\n")
            .map { $0.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false) }
            .filter { $0.count == 3 }
        let version2 = groups.first { $0[1].isEmpty }.map { String($0[2]) }
        let version1 = groups.first { $0[1].split(separator: ",").contains("memory") }.map { String($0[2]) }
        var limits: [MemoryLimit] = []
        for line in MemoryLimit.text(at: "\(root)/proc/self/mountinfo").split(separator: "\n") {
            guard let mount = Mount(line) else { continue }
            if mount.type == "cgroup2", let version2 {
                // Above memory.high, the kernel slows a process down until it hardly runs.
                limits += read(["memory.max", "memory.high"], upward: version2, in: mount)
            } else if mount.type == "cgroup", mount.options.contains("memory"), let version1 {
                limits += read(["memory.limit_in_bytes"], upward: version1, in: mount)
            }
        }
        return limits
    }

    private func read(_ names: [String], upward group: String, in mount: Mount) -> [MemoryLimit] {
        var folder = mount.folder(of: group)
        var limits: [MemoryLimit] = []
        while true {
            for name in names {
                let path = "\(folder)/\(name)"
                let words = MemoryLimit.text(at: root + path).split { $0 == "\n" || $0 == " " }
                // "max", or a number near 2^63, is no limit.
                if words.count == 1, let bytes = UInt64(words[0]), bytes < 1 << 60 {
                    limits.append(MemoryLimit(bytes: bytes, reason: "\(path) allows"))
                }
            }
            guard folder.utf8.count > mount.point.utf8.count, let end = folder.lastIndex(of: "/") else {
                return limits
            }
            folder = String(folder[..<end])
        }
    }

    /// A line of mountinfo (proc(5)).
    private struct Mount {
        /// The folder of the file system that is mounted at `point`.
        let source: String
        let point: String
        let type: Substring
        let options: [Substring]

        init?(_ line: Substring) {
            let fields = line.split(separator: " ")
            guard let dash = fields.firstIndex(of: "-"), dash >= 6, fields.count > dash + 3 else {
                return nil
            }
            source = Self.unescaped(fields[3])
            point = Self.unescaped(fields[4])
            type = fields[dash + 1]
            options = fields[dash + 3].split(separator: ",")
        }

        /// The folder with a cgroup's files. In a container, the cgroup may lie outside of the mounted part.
        /// Then the limits at the mount point count.
        func folder(of group: String) -> String {
            let above = source == "/" ? "" : source
            guard group.utf8.count < Int(PATH_MAX), group.hasPrefix("\(above)/"),
                !group.split(separator: "/").contains("..")
            else {
                return point
            }
            let rest = group.dropFirst(above.count)
            return rest == "/" ? point : point + rest
        }

        /// Spaces and some other characters are written as three octal digits.
        private static func unescaped(_ text: Substring) -> String {
            var bytes: [UInt8] = []
            var rest = Array(text.utf8)[...]
            while let byte = rest.popFirst() {
                let digits = rest.prefix(3)
                guard byte == UInt8(ascii: "\\"), digits.count == 3,
                    let code = UInt8(String(decoding: digits, as: UTF8.self), radix: 8)
                else {
                    bytes.append(byte)
                    continue
                }
                bytes.append(code)
                rest = rest.dropFirst(3)
            }
            return String(decoding: bytes, as: UTF8.self)
        }
    }
}
