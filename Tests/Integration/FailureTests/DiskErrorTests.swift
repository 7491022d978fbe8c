// Unusual disk errors: no space for one write, process limits, and directories that cannot be synced.
import Foundation
import Testing

extension Failures {
    @Suite("Unusual disk errors", .serialized)
    struct DiskErrors {
        private func put(
            _ cluster: TestCluster, _ key: String, _ bytes: Int = 1, milliseconds: Int = 3_000
        ) -> Int {
            var call = HTTPCall.put(cluster.url(1, "/kv/\(key)"), String(repeating: "v", count: bytes))
            call.milliseconds = milliseconds
            return cluster.ask(call).status
        }

        @Test(
            "a write or sync without disk space is repeated, and writes are refused until it succeeds",
            .needsAttaching,
            arguments: ["pwrite64:error=ENOSPC", "fdatasync:error=ENOSPC", "fdatasync:error=EDQUOT"])
        func noSpace(injection: String) throws {
            try withCluster(of: 1) { cluster in
                var written = ["before", "after"]
                try #require(put(cluster, "before") == 201)
                try cluster.withInjectedFault(1, injection) {
                    // This write is in flight when the disk reports the error, unless the next segment could
                    // not be allocated before.
                    let isUnderWay = [201, 504].contains(put(cluster, "during?timeout=300ms"))
                    if isUnderWay { written.append("during") }
                    let isRefused = Clock.poll(seconds: 20) { put(cluster, "refused") == 507 }
                    try #require(isRefused)
                    try #require(cluster.get(1, "/kv/before")?.status == 200, "reads fail")
                    try #require(cluster.condition(1) == "disk_full")
                }
                let isTaken = Clock.poll(seconds: 20) { [200, 201].contains(put(cluster, "after")) }
                try #require(isTaken, "\(cluster.status(1) ?? "")")
                try #require(
                    cluster.condition(1) == "whole" && !cluster.log(1).contains(LogMessage.diskFailed))
                // All writes that were not refused are kept, also after a kill.
                cluster.kill(1)
                try cluster.start(1)
                try cluster.ready()
                for key in written {
                    try #require(cluster.get(1, "/kv/\(key)")?.status == 200)
                }
            }
        }

        @Test("a node with a file size limit keeps running, and reports the limit")
        func fileSizeLimit() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                let script = "ulimit -f 20000; exec \"$@\""
                try cluster.start(1, under: "bash", ["-c", script, "bash"], ["--segment-size", "64MiB"])
                try cluster.ready()
                let isRefused = Clock.poll(seconds: 60) { put(cluster, "large", 1 << 20) == 507 }
                try #require(isRefused)
                try #require(cluster.logs(1, LogMessage.fileSizeLimit))
                try #require(cluster.isReady(1) && cluster.get(1, "/kv/none")?.status == 404)
                // Smaller segments stay below the limit.
                cluster.signal(1, SIGTERM)
                try #require(cluster.waitForExit(1) == 0)
                try cluster.start(
                    1, under: "bash", ["-c", script, "bash"], ["--segment-size", "\(16 << 20)"])
                let isTaken = Clock.poll(seconds: 20) { [200, 201].contains(put(cluster, "large", 1 << 20)) }
                try #require(isTaken)
            }
        }

        @Test("a snapshot that cannot be written leaves no draft")
        func failedSnapshot() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                let script = "ulimit -f 20000; exec \"$@\""
                try cluster.start(1, under: "bash", ["-c", script, "bash"], ["--segment-size", "4194304"])
                try cluster.ready()
                for number in 0..<24 { try #require(put(cluster, "\(number)", 1 << 20) == 201) }
                let url = cluster.url(1, "/cluster/snapshot")
                _ = try ProgramRun("curl", ["-s", "-m", "20", "-X", "POST", url])
                try #require(cluster.logs(1, LogMessage.snapshotFailed, seconds: 30))
                let left = try FileManager.default.contentsOfDirectory(atPath: cluster[1].data + "/snapshot")
                #expect(left == [])
            }
        }

        @Test(
            "a start ignores directories without sync support, and fails if a sync fails",
            .needsStrace)
        func folders() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                func start(_ error: String) throws {
                    try cluster.start(
                        1, under: "strace",
                        [
                            "-D", "-f", "-qqq", "-o", "/dev/null", "-e", "trace=fsync", "-e",
                            "inject=fsync:error=\(error)",
                        ])
                }
                try start("EINVAL")
                try cluster.ready()
                try #require(put(cluster, "a") == 201)
                try #require(cluster.log(1).components(separatedBy: LogMessage.foldersNotSynced).count == 2)
                cluster.signal(1, SIGTERM)
                try #require(cluster.waitForExit(1) == 0)
                try start("EIO")
                try #require(cluster.waitForExit(1) == 1 && cluster.log(1).contains("Input/output error"))
                try cluster.start()
                try cluster.ready()
                try #require(cluster.get(1, "/kv/a")?.status == 200)
            }
        }

        @Test(
            "a node starts on a completely full disk, and serves reads",
            .needsMounts)
        func fullAtStart() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                let data = cluster[1].data
                try FileManager.default.createDirectory(atPath: data, withIntermediateDirectories: true)
                // The first run allocates the next segment. Its blocks are the only free space in the second
                // run.
                let script = """
                    mount -t tmpfs -o size=64m none "$0" || exit 9
                    "$@" --parent $$ &
                    until curl -sf \(cluster.url(1, "/readyz")); do sleep 0.1; done
                    curl -sf -X PUT -d here \(cluster.url(1, "/kv/a"))
                    until [ "$(find "$0" -name '*.spare' -size +2047k)" ]; do sleep 0.1; done
                    kill $!; wait $!
                    dd if=/dev/zero of="$0/ballast" bs=4096
                    exec "$@"
                    """
                try cluster.start(
                    1, under: "unshare", ["-rm", "sh", "-c", script, data],
                    ["--segment-size", "2097152", "--disk-reserve", "1048576"])
                try #require(cluster.logs(1, "No space left on device", seconds: 30))
                let serves = Clock.poll(seconds: 20) { cluster.get(1, "/kv/a")?.text == "here" }
                try #require(serves, "no reads")
                let process = try #require(cluster[1].child?.id)
                try FileManager.default.removeItem(atPath: "/proc/\(process)/root\(data)/ballast")
                let isTaken = Clock.poll(seconds: 20) { [200, 201].contains(put(cluster, "b")) }
                try #require(isTaken)
            }
        }

        /// The number of bytes that the node has read from disks, as the kernel counts them.
        private func bytesRead(_ cluster: TestCluster) throws -> Int {
            let process = try #require(cluster[1].child?.id)
            let text = try String(contentsOfFile: "/proc/\(process)/io", encoding: .utf8)
            let line = text.split(separator: "\n").first { $0.hasPrefix("read_bytes: ") }
            return try #require(line.flatMap { Int($0.dropFirst(12)) })
        }

        @Test("a snapshot is verified by reading it from the disk", .needsDirectIO)
        func verified() throws {
            try withCluster(of: 1) { cluster in
                for number in 0..<8 { try #require(put(cluster, "\(number)", 1 << 20) == 201) }
                let before = try bytesRead(cluster)
                let run = try ProgramRun("curl", ["-sf", "-X", "POST", cluster.url(1, "/cluster/snapshot")])
                try #require(run.end == 0, "\(run)")
                let read = try bytesRead(cluster) - before
                // A file system in memory has no disk to read from.
                let kind = try ProgramRun("stat", ["-f", "-c", "%T", cluster[1].data]).output
                try #require(read >= 8 << 20 || kind.hasPrefix("tmpfs"), "\(read) bytes on \(kind)")
            }
        }
    }
}
