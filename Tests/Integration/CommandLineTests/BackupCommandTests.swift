// `rast backup` and `rast restore`: backups under load, new clusters from them, and invalid files.
import Foundation
import Testing

extension CLI {
    @Suite("Backup and restore", .serialized)
    struct BackupCommands {
        private func rast(_ arguments: String...) throws -> ProgramRun {
            try ProgramRun(TestCluster.program, arguments)
        }

        private func restore(_ file: String, _ data: String) throws -> ProgramRun {
            try rast("restore", file, "--data", data)
        }

        /// All keys with values and revisions, one line each, at one revision.
        private func rows(_ url: String, _ query: String = "") throws -> [Substring] {
            let run = try ProgramRun(
                "curl", ["-sfL", "-H", "Accept: application/x-ndjson", "\(url)/kv\(query)"])
            try #require(run.end == 0, "\(run.end ?? -99)")
            return run.output.split(separator: "\n")
        }

        private func number(_ name: String, in row: some StringProtocol) throws -> UInt64 {
            let found = try #require(row.range(of: "\"\(name)\":"), "no \(name) in \(row)")
            return try #require(UInt64(row[found.upperBound...].prefix { $0.isNumber }), "\(row)")
        }

        /// The keys in these tests contain no JSON escapes.
        private func key(in row: Substring) -> Substring { row.split(separator: "\"").prefix(4).last ?? "" }

        /// The lines of a backup, decompressed by gzip.
        private func lines(of backup: String) throws -> [Substring] {
            let run = try ProgramRun("gzip", ["-dc", backup])
            try #require(run.end == 0, "gzip: \(run.output.suffix(200))")
            return run.output.split(separator: "\n")
        }

        private func fill(_ url: String, _ count: Int) throws {
            let run = try ProgramRun(
                "curl",
                [
                    "-sf", "-Z", "--parallel-max", "32", "-o", "/dev/null", "-X", "PUT", "-d",
                    String(repeating: "some value ", count: 20), "\(url)/kv/bulk/[1-\(count)]",
                ], seconds: 60)
            try #require(run.end == 0, "\(run)")
        }

        @Test(
            "a backup under load has one revision, and restores to a working cluster")
        func cycle() throws {
            try withCluster(electionTimeout: "3s") { cluster in
                let leader = cluster[try cluster.newLeader()].url
                try fill(leader, 3_000)
                let load = ClientLoad(cluster)
                load.start()
                try #require(load.waitFor(writes: 100))
                let (early, late) = (cluster.folder.path + "/early.gz", cluster.folder.path + "/late.gz")
                let urls = cluster.urls.joined(separator: ",")
                let busy = try rast("backup", early, "--endpoints", urls)
                try #require(busy.end == 0, "\(busy)")
                // A progress bar appears only on a terminal.
                let command = "'\(TestCluster.program)' backup '\(early).2' --endpoints \(urls)"
                let shown = try ProgramRun("env", ["SHELL=/bin/sh", "script", "-qec", command, "/dev/null"])
                try #require(shown.end == 0 && shown.output.contains("\r\u{1B}[Kbackup "), "\(shown)")
                try #require(!busy.output.contains("\u{1B}"), "\(busy)")
                try #require(load.waitFor(writes: 100), "no writes succeed after a backup")
                let history = load.stop()

                // The backup has every key that existed at its revision, and no newer one.
                let backup = try lines(of: early)
                let revision = try number("revision", in: try #require(backup.first))
                let kept = Set(
                    try backup.dropFirst().dropLast().map { row in
                        try #require(
                            number("revision", in: row) <= revision, "\(row) is later than \(revision)")
                        return key(in: row)
                    })
                let now = try rows(leader)
                var older = 0
                for row in now where try number("revision", in: row) <= revision {
                    older += 1
                    try #require(kept.contains(key(in: row)), "\(row) is not in the backup of \(revision)")
                }
                try #require(older >= 3_000 && now.count > older, "\(older) of \(now.count)")
                for record in history.records where record.kind == .unique {
                    guard case .acknowledged(let at) = record.outcome else { continue }
                    try #require(kept.contains(Substring(record.key)) == (at <= revision), "\(record)")
                }

                let quiet = try rast("backup", late, "--endpoints", urls)
                try #require(quiet.end == 0 && quiet.output.contains("\(now.count) keys"), "\(quiet)")
                try verifyRestored(late, now, revision: try number("revision", in: lines(of: late)[0]))
            }
        }

        /// Restores a backup on three nodes, and checks the keys and that the cluster works.
        private func verifyRestored(_ backup: String, _ rows: [Substring], revision: UInt64) throws {
            try withCluster(isStarted: false) { cluster in
                let made = try rast("restore", backup, "--data", cluster[1].data, "--bump", "1000000000")
                try #require(made.end == 0 && made.output.contains("\(rows.count) keys"), "\(made)")
                try cluster.start()
                try cluster.ready()
                let next = revision + 1_000_000_000 + 1
                let areVoters = Clock.poll(seconds: 20) {
                    let members = cluster.status(1, "members") as? [[String: Any]] ?? []
                    return members.count == 3 && members.allSatisfy { $0["role"] as? String == "voter" }
                }
                try #require(areVoters, "\(cluster.status(1, "members") ?? "")")
                try cluster.store(3, "written%20later")
                let written = cluster.sendUntilDecided(
                    .get(cluster.url(3, "/kv/written%20later?format=json")))
                guard case .response(let response) = written else { throw Unexpected("\(written)") }
                let created = response.object?["createdRevision"] as? Int
                try #require(created.map { UInt64($0) } == next, "\(response)")
                for id in cluster.ids {
                    let query = "?consistency=local&min-revision=\(next)"
                    let all = try self.rows(cluster[id].url, query).filter { !$0.contains("written later") }
                    try #require(all == rows, "node \(id) differs")
                }
                // The cluster must work without the restored node.
                cluster.kill(1)
                let successor = try cluster.newLeader(after: 1)
                try cluster.store(successor, "more")
                try cluster.start(1)
                try cluster.ready()
            }
        }

        @Test(
            "restoring an invalid or missing file fails with its position, and creates nothing")
        func refused() throws {
            try withCluster(of: 1) { cluster in
                try fill(cluster[1].url, 500)
                let file = cluster.folder.path + "/backup.gz"
                try #require(try rast("backup", file, "--endpoints", cluster[1].url).end == 0)
                let complete = [UInt8](try Data(contentsOf: URL(fileURLWithPath: file)))
                var corrupted = complete
                corrupted[complete.count / 2] ^= 0x10
                let bad: [(bytes: [UInt8], words: String)] = [
                    (corrupted, " between byte 0 and byte "),
                    (
                        Array(complete[..<(complete.count * 2 / 3)]),
                        "truncated after byte \(complete.count * 2 / 3)"
                    ),
                    (Array("{\"not\":\"a backup\"}\n".utf8), "not in gzip"), ([], "truncated after byte 0"),
                ]
                let data = cluster.folder.path + "/restored"
                for (bytes, words) in bad {
                    let other = cluster.folder.path + "/bad.gz"
                    try Data(bytes).write(to: URL(fileURLWithPath: other))
                    let run = try restore(other, data)
                    try #require(run.end == 1 && run.output.contains(words), "\(run) without \(words)")
                    try #require(access(data, F_OK) != 0, "a restore from an invalid backup created files")
                }
                let used = try restore(file, cluster[1].data)
                try #require(used.end == 1 && used.output.contains("is not empty"), "\(used)")
                let absent = try restore(file + ".none", data)
                try #require(absent.end == 1 && absent.output.contains("No such file"), "\(absent)")
                // A failed backup leaves the existing file unchanged.
                cluster.kill(1)
                let failed = try rast("backup", file, "--endpoints", cluster[1].url, "--timeout", "300ms")
                try #require(failed.end == 3, "\(failed)")
                try #require([UInt8](try Data(contentsOf: URL(fileURLWithPath: file))) == complete)
                try #require(access(file + ".part", F_OK) != 0, "a partial file remains")
            }
        }

        @Test("a backup replaces only a backup of the same cluster")
        func replacement() throws {
            let shell = try ShellSession()
            let (used, empty) = (try ImportNode(in: shell), try ImportNode(in: shell))
            shell.profile = "set -e; export RAST_ENDPOINTS=\(used.url)"
            try shell.run(
                "touch b.gz; rast backup b.gz; rast put a 1; rast backup b.gz; cp b.gz good", 0, "1 key")
            try shell.run("ln -s b.gz link; rast backup link; cp b.gz good")
            for file in ["b.gz", "link"] {
                try shell.run("rast backup \(file) --endpoints \(empty.url)", 1, "has 0 keys", "move the old")
            }
            try shell.run("cmp b.gz good; test ! -e b.gz.part")
            try shell.run("echo text | gzip >other.gz; rast backup other.gz", 1, "is not a backup")
            #expect(try shell.run("zcat other.gz") == "text\n")
        }

        @Test(
            "a backup outlasts a pause of 7 s, unless --timeout is shorter",
            arguments: [("", 1, "not a backup"), ("--timeout 2s", 3, "incomplete response")]
                as [(String, Int32, String)])
        func pause(option: String, status: Int32, words: String) throws {
            let server = try CannedServer([(200, "this text is not gzip")], bodyDelay: 7)
            defer { server.end() }
            try ShellSession().run("rast backup b \(option) --endpoints \(server.url)", status, words)
        }

        @Test("nodes refuse the directory of a killed restore, and the next restore completes it")
        func killed() throws {
            try withCluster(of: 1) { cluster in
                try fill(cluster[1].url, 2_000)
                let file = cluster.folder.path + "/backup.gz"
                try #require(try rast("backup", file, "--endpoints", cluster[1].url).end == 0)
                let data = cluster.folder.path + "/restored"
                let arguments = ["restore", file, "--data", data]
                var interrupted = 0
                for milliseconds in 0..<40 {
                    var child = try ChildProcess(
                        TestCluster.program, arguments, log: cluster.folder.path + "/restore.log")
                    usleep(UInt32(milliseconds * 1_000))
                    child.killNow()
                    let isMarked = access(data + "/restoring", F_OK) == 0
                    let snapshots = try? FileManager.default.contentsOfDirectory(atPath: data + "/snapshot")
                    let isComplete = snapshots?.isEmpty == false
                    if isMarked {
                        interrupted += 1
                        let run = try ProgramRun(TestCluster.program, cluster.arguments(1, data: data))
                        try #require(run.end == 1 && run.output.contains("was interrupted"), "\(run)")
                        try #require(!isComplete)
                    }
                    if isComplete { try FileManager.default.removeItem(atPath: data) }
                    if !isComplete && !isMarked { try #require(access(data + "/rast.json", F_OK) != 0) }
                }
                let run = try ProgramRun(TestCluster.program, arguments)
                try #require(run.end == 0, "after \(interrupted): \(run)")
                let log = try rast("log", data)
                try #require(log.end == 0 && log.output.isEmpty, "\(log)")
                let again = try ProgramRun(TestCluster.program, arguments)
                try #require(again.end == 1 && again.output.contains("is not empty"), "\(again)")
            }
        }
    }
}
