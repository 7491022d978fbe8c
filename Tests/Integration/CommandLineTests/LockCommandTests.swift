// `rast lock` with real commands: the order of waiters, signals, and lost locks.
import Foundation
import Testing

extension CLI {
    @Suite("Lock command", .serialized)
    struct LockCommand {
        /// A command with a child and an orphaned process. Each reports its start, and SIGTERM when it
        /// arrives. The orphan ignores the signal.
        private static let script = """
            say() { echo "$1" >>"$file"; }
            file=$1
            export file
            export -f say
            trap 'say command-terminated; exit 5' TERM
            bash -c 'trap "say child-terminated; exit" TERM; say begun; while :; do sleep 0.05; done' &
            (bash -c 'trap "say orphan-terminated" TERM; say begun; while :; do sleep 0.05; done' &)
            say "number $RAST_LOCK_REVISION"
            say "group $(cut -d' ' -f5 /proc/$$/stat)"
            wait
            """

        private func environment(_ cluster: TestCluster) -> [String] {
            ["RAST_ENDPOINTS=\(cluster.urls.joined(separator: ","))"]
        }

        /// The processes whose command line or environment contains a text.
        private func living(_ words: String) -> [String] {
            let folders = (try? FileManager.default.contentsOfDirectory(atPath: "/proc")) ?? []
            return folders.filter { process in
                guard Int32(process) != nil, process != "\(getpid())" else { return false }
                return ["cmdline", "environ"].contains { file in
                    let bytes = FileManager.default.contents(atPath: "/proc/\(process)/\(file)") ?? Data()
                    return bytes.range(of: Data(words.utf8)) != nil
                }
            }
        }

        @Test(
            "the command gets the lock's revision, and its end or a lost lock ends all its descendants",
            arguments: [SIGTERM, SIGKILL])
        func processGroup(signal: Int32) throws {
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            let file = "\(folder.path)/said"
            var said: String { (try? String(contentsOfFile: file, encoding: .utf8)) ?? "" }
            try withCluster { cluster in
                var holder = try ChildProcess(
                    TestCluster.program,
                    ["lock", "m", "--stop-timeout", "3s", "--", "bash", "-c", Self.script, "family", file],
                    environment: environment(cluster), log: "/dev/null")
                defer {
                    holder.killNow()
                    for process in living(file) { kill(Int32(process) ?? 0, SIGKILL) }
                }
                let isBegun = Clock.poll(seconds: 20) {
                    said.components(separatedBy: "begun").count == 3 && said.contains("group ")
                }
                try #require(isBegun, "\(said)")
                let lock = try #require(cluster.get(1, "/kv/lock/m?format=json&redirect=no")?.object)
                let number = try #require(lock["createdRevision"] as? Int)
                try #require(said.contains("number \(number)\n"), "\(said)")
                // The command stays in the process group of `rast lock`, as a terminal's foreground process
                // must.
                try #require(said.contains("group \(holder.id)\n"), "\(said)")
                let start = Clock.now
                if signal == SIGTERM {
                    holder.send(SIGTERM)
                    try #require(holder.wait(seconds: 20) == 5, "\(said)")
                } else {
                    let id = try #require(lock["lease"] as? String)
                    var revoke = HTTPCall.get(cluster.url(1, "/leases/\(id)?redirect=no"))
                    revoke.method = "DELETE"
                    try #require(cluster.sendUntilDecided(revoke).status == 200)
                    try #require(holder.wait(seconds: 40) == 3, "\(said)")
                }
                try #require(Clock.now - start >= 3)
                try #require(living(file).isEmpty, "\(living(file))")
                let isReported = Clock.poll(seconds: 10) {
                    ["command", "child", "orphan"].allSatisfy { said.contains("\($0)-terminated\n") }
                }
                try #require(isReported, "\(said)")
            }
        }

        @Test("a deleted key ends the lock whatever its TTL, and waiters respect their time limit")
        func deleted() throws {
            try withCluster { cluster in
                func lock(_ words: [String]) throws -> ChildProcess {
                    try ChildProcess(
                        TestCluster.program, ["lock", "d"] + words, environment: environment(cluster),
                        log: "/dev/null")
                }
                func wait(_ time: String) throws -> Double {
                    // The shortest of three runs, to exclude slow process starts.
                    try (0..<3).map { _ in
                        let start = Clock.now
                        var waiter = try lock(["--wait", time, "--", "true"])
                        try #require(waiter.wait(seconds: 20) == 1)
                        return Clock.now - start
                    }.min() ?? 0
                }
                var holder = try lock(["--ttl", "1h", "--", "sleep", "60"])
                defer { holder.killNow() }
                let path = "/kv/lock/d?redirect=no"
                let isHeld = Clock.poll(seconds: 20) { cluster.get(1, path)?.status == 200 }
                try #require(isHeld)
                let (least, more) = (try wait("0s"), try wait("200ms"))
                #expect(more > 0.2 && more - least < 0.8, "\(least) s, \(more) s")
                var delete = HTTPCall.get(cluster.url(1, path))
                delete.method = "DELETE"
                try #require(cluster.sendUntilDecided(delete).status == 200)
                try #require(holder.wait(seconds: 20) == 3)
            }
        }

        @Test("a name that is empty, or that is the key of another lock, is refused before any request")
        func names() throws {
            let server = try CannedServer([(500, "")])
            defer { server.end() }
            let shell = try ShellSession()
            try shell.run("rast lock '' --endpoints \(server.url) -- true", 2, "must not be empty")
            try shell.run("rast lock lock/a --endpoints \(server.url) -- true", 2, #"use the name "a""#)
            try shell.run("rast lock election/a --endpoints \(server.url) -- true", 2, #"key "election/a""#)
            #expect(server.requests.isEmpty)
        }

        @Test("a lease that expires before its response arrives is replaced")
        func expiredLease() throws {
            try withCluster(of: 1) { cluster in
                let proxy = try TamperingProxy(before: cluster[1].port, .revokesFirstLease)
                var holder = try ChildProcess(
                    TestCluster.program, ["lock", "e", "--", "true"],
                    environment: ["RAST_ENDPOINTS=http://127.0.0.1:\(proxy.port)"], log: cluster[1].logPath)
                let end = holder.wait(seconds: 30)
                holder.killNow()
                proxy.end()
                try #require(end == 0)
                let revoked = try #require(proxy.revoked)
                #expect(revoked.hasPrefix("HTTP/1.1 200 "), "\(revoked)")
                #expect(cluster.get(1, "/leases")?.object?["count"] as? Int == 0)
            }
        }

        @Test("a command can read from its terminal")
        func terminal() throws {
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            try withCluster { cluster in
                let read = "read -r line </dev/tty; echo \"got $line\""
                let command = "\(TestCluster.program) lock t -- bash -c '\(read)'"
                let run = try ProgramRun(
                    "bash", ["-c", "echo hello | script -qec \"$0\" /dev/null", command],
                    environment: environment(cluster) + ["SHELL=/bin/sh"])
                try #require(run.end == 0 && run.output.contains("got hello"), "\(run)")
            }
        }

        @Test("waiters get the lock in order, despite a killed waiter and leader")
        func order() throws {
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            let file = "\(folder.path)/order"
            try withCluster { cluster in
                let leader = try cluster.newLeader()
                func contend(_ command: String) throws -> ChildProcess {
                    try ChildProcess(
                        TestCluster.program, ["lock", "q", "--", "bash", "-c", command],
                        environment: environment(cluster), log: "\(folder.path)/log")
                }
                func queued() -> Int? {
                    cluster.get(1, "/kv?prefix=lock-queue/q/&keys&redirect=no")?.object?["count"] as? Int
                }
                var children: [ChildProcess] = []
                defer { for index in children.indices { children[index].killNow() } }
                let isHeld = "[ ! -e \(folder.path)/release ]"
                children.append(try contend("while \(isHeld); do sleep 0.05; done; echo 0 >>\(file)"))
                try #require(
                    Clock.poll(seconds: 20) { cluster.get(1, "/kv/lock/q?redirect=no")?.status == 200 })
                let places = try #require(queued())
                for number in 1...5 {
                    children.append(try contend("echo \(number) >>\(file)"))
                    try #require(Clock.poll(seconds: 20) { queued() == places + number }, "\(number)")
                }
                children[2].killNow()
                cluster.kill(leader)
                try #require(FileManager.default.createFile(atPath: "\(folder.path)/release", contents: nil))
                for index in [0, 1, 3, 4, 5] {
                    let end = children[index].wait(seconds: 60)
                    let log = try String(contentsOfFile: "\(folder.path)/log", encoding: .utf8)
                    try #require(end == 0, "\(index): \(String(describing: end)) \(log)")
                }
                #expect(try String(contentsOfFile: file, encoding: .utf8) == "0\n1\n3\n4\n5\n")
            }
        }
    }
}
