// The memory and cores that a node may take, from kernel files as containers and services see them.
import Foundation
import RaftCore
import RastFrontend
import RastKeyValue
import RastServer
import RastService
import RastSystem
import Testing

/// A folder in the place of `/`. It is removed with its owner.
private final class Root {
    let path = NSTemporaryDirectory() + "rast-memory-\(UUID().uuidString)"

    init(_ files: [String: String]) throws {
        for (name, text) in files {
            let file = URL(filePath: path + name)
            let folder = file.deletingLastPathComponent()
            try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
            try Data(text.utf8).write(to: file)
        }
    }

    deinit { try? FileManager.default.removeItem(atPath: path) }

    var limit: MemoryLimit? { .ofMemory(root: path) }
}

@Suite struct MemoryLimitTests {
    private static let machine = "MemTotal:        1048576 kB\nMemFree:          10 kB\n"
    private static let version2 = "30 23 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw\n"

    private func bytes(_ files: [String: String]) throws -> UInt64? {
        var files = files
        files["/proc/meminfo"] = files["/proc/meminfo"] ?? Self.machine
        return try Root(files).limit?.bytes
    }

    @Test("the affinity mask and the lowest quota limit the usable cores")
    func cores() throws {
        var files = ["/proc/self/cgroup": "0::/a/b\n", "/proc/self/mountinfo": Self.version2]
        func count(with name: String, _ text: String) throws -> Int {
            files[name] = text
            return withExtendedLifetime(try Root(files)) { usableCores(root: $0.path, online: 32) }
        }
        #expect(try count(with: "/sys/fs/cgroup/a/b/cpu.max", "max 100000\n") == 32)
        #expect(try count(with: "/proc/self/status", "Cpus_allowed:\tffffffff,ffffffff\n") == 32)
        #expect(try count(with: "/proc/self/status", "Name:\tr\nCpus_allowed:\t3,000000ff\n") == 10)
        #expect(try count(with: "/sys/fs/cgroup/a/cpu.max", "5 0\n") == 10)
        #expect(try count(with: "/sys/fs/cgroup/a/cpu.max", "350000 100000\n") == 4)
        files = [
            "/proc/self/cgroup": "3:cpu,cpuacct:/\n", "/cpu/cpu.cfs_period_us": "100000\n",
            "/proc/self/mountinfo": "30 23 0:26 / /cpu rw - cgroup cgroup rw,cpu,cpuacct\n",
        ]
        #expect(try count(with: "/cpu/cpu.cfs_quota_us", "-1\n") == 32)
        #expect(try count(with: "/cpu/cpu.cfs_quota_us", "5000\n") == 1)
    }

    @Test("throttling is read from each cgroup")
    func throttling() throws {
        let root = try Root([
            "/proc/self/cgroup": "0::/a/b\n", "/proc/self/mountinfo": Self.version2,
            "/sys/fs/cgroup/a/b/cpu.stat": "usage_usec 7\nnr_periods 90\nnr_throttled 1\n",
            "/sys/fs/cgroup/a/cpu.stat": "nr_periods 80\nnr_throttled 60\nthrottled_usec 5\n",
            "/sys/fs/cgroup/cpu.stat": "usage_usec 9\nnr_throttled",
        ])
        let periods = withExtendedLifetime(root) { QuotaCounters(root: $0.path).read() }
        #expect(periods.map(\.elapsed) == [90, 80, 0])
        #expect(periods.map(\.throttled) == [1, 60, 0])
    }

    @Test("without cgroups, the machine's memory is the limit")
    func machine() throws {
        #expect(try bytes([:]) == 1 << 30)
        #expect(try Root([:]).limit == nil, "where nothing is said, nothing is known")
        let own = try #require(MemoryLimit.ofMemory())
        #expect(own.bytes > 64 << 20 && own.description.contains("iB, which is what "))
    }

    @Test("the lowest limit of a service's cgroup and those above it counts")
    func service() throws {
        var files = [
            "/proc/self/cgroup": "0::/system.slice/rast.service\n",
            "/proc/self/mountinfo": "29 1 8:1 / / rw - ext4 /dev/sda1 rw\n" + Self.version2,
            "/sys/fs/cgroup/system.slice/rast.service/memory.max": "max\n",
            "/sys/fs/cgroup/system.slice/memory.max": "max\n",
        ]
        #expect(try bytes(files) == 1 << 30)
        files["/sys/fs/cgroup/system.slice/memory.max"] = "536870912\n"
        #expect(try bytes(files) == 512 << 20)
        files["/sys/fs/cgroup/system.slice/rast.service/memory.max"] = "268435456\n"
        #expect(try bytes(files) == 256 << 20)
        files["/sys/fs/cgroup/system.slice/rast.service/memory.high"] = "134217728\n"
        #expect(try bytes(files) == 128 << 20)
        files["/sys/fs/cgroup/other/memory.max"] = "1\n"
        #expect(try bytes(files) == 128 << 20, "another one's limit is none of this process")
        files["/proc/meminfo"] = "MemTotal: 1024 kB\n"
        #expect(try bytes(files) == 1 << 20)
    }

    @Test("a container sees its own cgroup at the mount point, whatever its path is")
    func container() throws {
        for path in ["/", "/../../elsewhere", "/docker/abc"] {
            let source = path == "/docker/abc" ? path : "/"
            let mount = "30 23 0:26 \(source) /sys/fs/cgroup ro - cgroup2 cgroup rw\n"
            let files = [
                "/proc/self/cgroup": "0::\(path)\n", "/proc/self/mountinfo": mount,
                "/sys/fs/cgroup/memory.max": "536870912",
            ]
            #expect(try bytes(files) == 512 << 20, "\(path)")
        }
    }

    @Test("version 1 has a hierarchy of its own for memory, whose mount point may have spaces")
    func version1() throws {
        var files = [
            "/proc/self/cgroup": "5:cpu,cpuacct:/\n4:memory:/docker/abc/inner\n0::/\n",
            "/proc/self/mountinfo": """
            35 32 0:32 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu,cpuacct
            36 32 0:33 /docker/abc /my\\040cgroups/memory rw master:9 - cgroup cgroup rw,memory
            42 32 0:39 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw

            """,
            "/my cgroups/memory/memory.limit_in_bytes": "268435456\n",
            "/my cgroups/memory/inner/memory.limit_in_bytes": "9223372036854771712\n",
        ]
        #expect(try bytes(files) == 256 << 20)
        files["/my cgroups/memory/memory.limit_in_bytes"] = "9223372036854771712\n"
        #expect(try bytes(files) == 1 << 30, "a number near 2^63 is none")
    }

    @Test("a store gets half of the remaining memory; with little memory, every part gets less")
    func plan() throws {
        let listen = HostPort(host: "127.0.0.1", port: 1)
        let usual = try NodeConfiguration(
            node: NodeID(1), listen: listen, advertise: nil, peers: [], data: "")
        var before = 0
        for megabytes: UInt64 in [64, 128, 256, 512, 1_024, 4_096, 24_000, 1_000_000] {
            let memory = Int(megabytes) << 20
            let plan = MemoryPlan(memory: megabytes << 20, for: usual)
            #expect(plan.storeBytes > 0 && plan.storeBytes >= before)
            if megabytes >= 256 {
                let past = plan.history.memoryBytes + plan.versionBytes + plan.versionBufferBytes
                let others: Int = plan.connectionBytes + plan.logCacheBytes + 32 << 20
                #expect(2 * (plan.earlierStoreBytes + past + plan.replyBytes) + others < memory)
                #expect(plan.storeBytes + past + plan.replyBytes + plan.copyBytes <= plan.dataBytes)
                #expect(plan.dataBytes + others < memory)
                #expect((plan.history == usual.store) == (megabytes > 512))
                #expect(plan.storeBytes > memory / 5, "\(megabytes) MiB: \(plan)")
            }
            #expect(plan.connectionBytes + plan.connectionOverhead.bytesMax <= memory / 8)
            let connectionsMax = plan.connectionOverhead.connectionsMax()
            #expect((connectionsMax >= usual.connectionsMax) == (megabytes >= 1_024))
            before = plan.storeBytes
        }
        let large = MemoryPlan(memory: 64 << 30, for: usual)
        #expect(large.connectionBytes == usual.connectionBytesMax)
        #expect(large.connectionOverhead.connectionsMax(http2Count: 10_000) == usual.connectionsMax)
        for bytes: UInt64 in [0, 1, .max] {
            #expect(MemoryPlan(memory: bytes, for: usual).storeBytes >= 1 << 20)
        }
        let one = try #require(MemoryPlan.storeBytes(ofEach: 1, for: usual))
        let third = try #require(MemoryPlan.storeBytes(ofEach: 3, for: usual))
        #expect(third < one && third > 0)
    }

    @Test("unreadable limits are ignored")
    func garbage() throws {
        let texts = [
            "", "\n", " ", "-", ":", "::", "0::", "0::\n", "\u{0}", "- - - - - - - - - -", "\\", "\\0",
            "\\777",
            "max max", "-1", "1e9", "99999999999999999999999", "MemTotal:", "MemTotal: x kB",
            "MemTotal: 18446744073709551615 kB", String(repeating: "/", count: 100_000),
            "30 23 0:26 / \\057 rw - cgroup2 cgroup2 rw", "1 2 3 4 5 6 - cgroup2 x", "0::relative",
        ]
        for text in texts {
            for path in ["/proc/self/cgroup", "/proc/self/mountinfo", "/sys/fs/cgroup/memory.max"] {
                var files = [
                    "/proc/self/cgroup": "0::/\n", "/proc/self/mountinfo": Self.version2,
                    "/sys/fs/cgroup/memory.max": "max\n",
                ]
                files[path] = text
                #expect(try bytes(files) == 1 << 30, "\(path): \(text.prefix(40))")
            }
            #expect(try bytes(["/proc/meminfo": text]) == nil, "\(text.prefix(40))")
        }
    }
}
