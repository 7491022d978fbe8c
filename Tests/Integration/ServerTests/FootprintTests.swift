// A node restricts the permissions of its files, and frees the disk space and memory that it no longer needs.
import Foundation
import Testing

@Suite("The footprint of a node")
struct FootprintTests {
    private func snapshot(_ cluster: TestCluster) throws {
        var call = HTTPCall.post(cluster.url(1, "/cluster/snapshot"), "")
        call.milliseconds = 200_000
        try #require(cluster.ask(call).status == 200)
    }

    private func stop(_ cluster: TestCluster) throws {
        cluster.signal(1, SIGTERM)
        try #require(cluster.waitForExit(1, seconds: 20) == 0)
    }

    @Test("the data directory is readable only by its user, and its lock file names the process")
    func closed() throws {
        try withCluster(of: 1) { cluster in
            try cluster.store(1, "a")
            try snapshot(cluster)
            try stop(cluster)
            let data = cluster[1].data
            /// Files and directories that other users may access.
            func open() throws -> String { try ProgramRun("find", [data, "-perm", "/077"]).output }
            try #require(try open() == "")
            try #require(try String(contentsOfFile: data + "/lock", encoding: .utf8) == "")
            // The permissions of an older version.
            try #require(try ProgramRun("chmod", ["-R", "go+rX", data]).end == 0)
            try cluster.start()
            try cluster.ready()
            try #require(try open() == "")
            try #require(cluster.logs(1, LogMessage.wasOpenToOthers))
            let holder = try #require(cluster[1].child?.id)
            try #require(try String(contentsOfFile: data + "/lock", encoding: .utf8) == "\(holder)\n")
            // A directory that is shared with a group stays shared.
            try stop(cluster)
            try #require(try ProgramRun("chmod", ["750", data]).end == 0)
            try cluster.start()
            try cluster.ready()
            try #require(try ProgramRun("find", [data, "-maxdepth", "0", "-perm", "750"]).output != "")
            try #require(try ProgramRun("find", [data, "-perm", "/027"]).output == "")
        }
    }

    @Test("no removed file stays open, and lone writes cause snapshots by their size on disk")
    func space() throws {
        try withCluster(of: 1, isStarted: false) { cluster in
            let flags = ["--segment-size", "1048576", "--snapshot-bytes", "200000", "--log-tail", "0"]
            try cluster.start(1, flags + ["--snapshot-entries", "1000000"])
            try cluster.ready()
            for number in 0..<300 { try cluster.store(1, "a", "\(number)") }
            // Snapshots are written at a low priority.
            let hasTwo = Clock.poll(seconds: 60) {
                cluster.log(1).ranges(of: "snapshot at entry").count >= 2
            }
            #expect(hasTwo)
            try snapshot(cluster)
            let folder = "/proc/\(try #require(cluster[1].child?.id))/fd"
            var open: [String] = []
            let isFreed = Clock.poll(seconds: 10) {
                let names = (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
                open = names.compactMap {
                    try? FileManager.default.destinationOfSymbolicLink(atPath: "\(folder)/\($0)")
                }
                let snapshots = try? FileManager.default.contentsOfDirectory(
                    atPath: cluster[1].data + "/snapshot")
                return snapshots?.count == 1 && !open.contains { $0.hasSuffix("(deleted)") }
            }
            #expect(isFreed, "\(open)")
        }
    }

    @Test(
        "resident memory falls after large deletes",
        .enabled(
            if: ProcessInfo.processInfo.environment["RAST_SANITIZER"] == nil,
            "a sanitizer needs too much memory"))
    func shrinking() throws {
        try withCluster(of: 1, isStarted: false) { cluster in
            cluster.options = ["--history-bytes", "1000000", "--versions-bytes", "1000000"]
            try cluster.start()
            try cluster.ready()
            func resident() -> Int {
                let lines = (cluster.get(1, "/metrics")?.text ?? "").split(separator: "\n")
                let line = lines.first { $0.hasPrefix("process_resident_memory_bytes ") }
                return line?.split(separator: " ").last.flatMap { Int($0) } ?? .max
            }
            let (empty, value) = (resident(), String(repeating: "v", count: 100_000))
            for key in 0..<300 { try cluster.store(1, "a\(key)", value) }
            // A later allocation keeps malloc from shortening the heap by itself.
            try cluster.store(1, "b", value)
            try #require(resident() > empty + 30_000_000)
            #expect(try TestClient(cluster[1].port).ask("DELETE", "/kv?prefix=a&partial").status == 200)
            #expect(Clock.poll(seconds: 20) { resident() < empty + 15_000_000 }, "\(resident() - empty)")
        }
    }

    /// Whether huge pages are given only on request, and this kernel grants such a request.
    private static var grantsHugePages: Bool {
        func isSet(_ name: String, to choice: String) -> Bool {
            let path = "/sys/kernel/mm/transparent_hugepage/" + name
            return (try? String(contentsOfFile: path, encoding: .utf8))?.contains("[\(choice)]") == true
        }
        let bytes = 4 << 20
        guard isSet("enabled", to: "madvise"), !isSet("hugepages-2048kB/enabled", to: "never"),
            sysconf(Int32(_SC_PAGESIZE)) == 4_096,
            ProcessInfo.processInfo.environment["RAST_SANITIZER"] == nil,
            let memory = mmap(nil, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0)
        else { return false }
        defer { munmap(memory, bytes) }
        memset(memory, 1, bytes)
        let collapseAdvice: Int32 = 25
        return madvise(memory, bytes, collapseAdvice) == 0
    }

    @Test(
        "a large store gets huge pages, and a delete releases them",
        .enabled(if: grantsHugePages, "needs Linux 6.1, transparent_hugepage=madvise and glibc's allocator"))
    func hugePages() throws {
        try withCluster(of: 1, isStarted: false) { cluster in
            cluster.options = ["--history-bytes", "1000000", "--versions-bytes", "1000000"]
            try cluster.start()
            try cluster.ready()
            func kibibytes(_ name: Substring) -> Int {
                let path = "/proc/\(cluster[1].child?.id ?? 0)/smaps_rollup"
                let text = (try? String(contentsOfFile: path, encoding: .utf8)) ?? ""
                let words = text.split(whereSeparator: \.isWhitespace)
                return words.firstIndex(of: name).flatMap { Int(words[$0 + 1]) } ?? -1
            }
            let empty = kibibytes("Rss:")
            let value = String(repeating: "v", count: 100_000)
            for key in 0..<500 { try cluster.store(1, "a\(key)", value) }
            try cluster.store(1, "b", value)
            // The log cache leaves gaps between these records. Those from a snapshot lie close together.
            try snapshot(cluster)
            try stop(cluster)
            try cluster.start()
            try cluster.ready()
            #expect(Clock.poll(seconds: 60) { kibibytes("AnonHugePages:") > 0 })
            #expect(try TestClient(cluster[1].port).ask("DELETE", "/kv?prefix=a&partial").status == 200)
            #expect(Clock.poll(seconds: 90) { (0..<empty + 20_000).contains(kibibytes("Rss:")) })
        }
    }
}
