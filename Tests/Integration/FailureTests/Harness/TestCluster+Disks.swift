// Disk faults: failed or delayed system calls, full file systems, and flipped bits.
import Foundation
import Testing

extension TestCluster {
    /// Whether strace may attach to a process that it did not start.
    static let canTrace: Bool = {
        guard getuid() == 0, let child = try? ChildProcess("sleep", ["20"], log: "/dev/null") else {
            return false
        }
        var sleeper = child
        defer { sleeper.killNow() }
        let attempt = try? ProgramRun(
            "timeout", ["-s", "INT", "0.5", "strace", "-f", "-o", "/dev/null", "-p", "\(sleeper.id)"])
        // strace was attached until it was interrupted.
        return attempt.map { !$0.output.contains("strace: attach") && $0.end != 1 && $0.end != 127 } ?? false
    }()

    /// Injects a fault into the node's system calls while `body` runs, by strace's `inject=`.
    func withInjectedFault(_ id: Int, _ injection: String, _ body: () throws -> Void) throws {
        let process = try #require(self[id].child?.id, "node \(id) does not run")
        let call = injection.prefix { $0 != ":" }
        let (log, trace) = (folder.path + "/strace.log", folder.path + "/strace.trace")
        var tracer = try ChildProcess(
            "strace",
            ["-f", "-o", trace, "-e", "trace=\(call)", "-e", "inject=\(injection)", "-p", "\(process)"],
            log: log)
        // strace replaces a failing call by an invalid one, and sets the error at its end. If it detaches in
        // between, the node gets ENOSYS. So a node whose calls keep failing is paused meanwhile.
        let mustPause = injection.contains("error=") && !injection.contains("when=")
        defer {
            if mustPause { pause(process, tracedIn: trace) }
            // strace detaches from the node before it ends. Killing it could kill the node too.
            tracer.send(SIGINT)
            if tracer.wait(seconds: 10) == nil { tracer.killNow() }
            if mustPause { signal(id, SIGCONT) }
        }
        let isAttached = Clock.poll(seconds: 10) {
            (try? String(contentsOfFile: "/proc/\(process)/status", encoding: .utf8))?
                .contains("TracerPid:\t\(tracer.id)") ?? false
        }
        try #require(isAttached, "strace does not attach")
        try body()
    }

    /// Stops a traced process, and waits until strace has reported that for each thread.
    private func pause(_ process: pid_t, tracedIn trace: String) {
        Glibc.kill(process, SIGSTOP)
        let isPaused = Clock.poll(seconds: 20) {
            let threads =
                (try? FileManager.default.contentsOfDirectory(atPath: "/proc/\(process)/task")) ?? []
            let text = (try? String(contentsOfFile: trace, encoding: .utf8)) ?? ""
            return text.ranges(of: "stopped by SIGSTOP").count >= threads.count
        }
        #expect(isPaused, "the node does not pause under strace")
    }

    // A file system for each node --------------------------------------------------------------------------

    /// Whether each node has its own small file system. `scripts/nemesis` mounts them where no other process
    /// sees them.
    var hasOwnDisks: Bool { ProcessInfo.processInfo.environment["NEMESIS_DISKS"] == "own" }

    func mountDisks() throws {
        guard hasOwnDisks else { return }
        for node in nodes {
            try FileManager.default.createDirectory(atPath: node.data, withIntermediateDirectories: true)
            try run("mount", ["-t", "tmpfs", "-o", "size=2g", "rast-\(node.id)", node.data])
        }
    }

    func unmountDisks() {
        guard hasOwnDisks else { return }
        for node in nodes { _ = try? ProgramRun("umount", ["-l", node.data]) }
    }

    /// Shrinks the node's file system until only a few blocks are free.
    func fill(_ id: Int) throws {
        // The node may write meanwhile, so the used size is read again.
        var refusal = ""
        for _ in 0..<20 {
            let used = try run("df", ["-k", "--output=used", self[id].data]).split(separator: "\n").last
            let kilobytes = try #require(used.flatMap { Int($0.filter(\.isNumber)) }) + 32
            let attempt = try ProgramRun("mount", ["-o", "remount,size=\(kilobytes)k", self[id].data])
            if attempt.end == 0 { return }
            refusal = attempt.output
        }
        throw Unexpected("the file system of node \(id) cannot be shrunk: \(refusal)")
    }

    func empty(_ id: Int) throws { try run("mount", ["-o", "remount,size=2g", self[id].data]) }

    @discardableResult
    private func run(_ program: String, _ arguments: [String]) throws -> String {
        let run = try ProgramRun(program, arguments)
        if run.end != 0 { throw Unexpected("\(program) \(arguments): \(run.output)") }
        return run.output
    }

    // Bytes ------------------------------------------------------------------------------------------------

    /// Flips one bit of an entry in a stopped node's log. Returns its position; nil if there are too few
    /// entries.
    ///
    /// The entry is newer than the snapshot, and a later header states it to be durable. Otherwise the flip
    /// would look like a torn write (rule 8). Entries that a start has written a second time are not used,
    /// because their first copy is ignored.
    func flip(_ id: Int, _ random: inout SplitMix64) throws -> String? {
        let log = self[id].data + "/log/"
        let covered = (try? SnapshotFile.newest(in: self[id].data).index) ?? 0
        var entries: [(index: Int, batch: Int, file: String, place: Int, byte: UInt8)] = []
        var durable = 0
        for name in try FileManager.default.contentsOfDirectory(atPath: log) where name.hasSuffix(".ndjson") {
            let bytes = [UInt8](try Data(contentsOf: URL(fileURLWithPath: log + name)))
            durable = max(durable, bytes.numbers(after: #","durable":"#).map(\.value).max() ?? 0)
            let batches = bytes.numbers(after: #","sequence":"#)
            for (index, end) in bytes.numbers(after: #"","index":"#) where index > covered {
                let batch = batches.last { $0.end < end }?.value ?? .max
                // In the command, which follows the term.
                let place = end + 24 + Int(random.next() % 12)
                entries.append((index, batch, name, place, bytes[place]))
            }
        }
        let copies = Dictionary(grouping: entries, by: \.index)
        entries.removeAll { copies[$0.index]?.count != 1 || $0.batch > durable }
        guard entries.count > 20 else { return nil }
        entries.sort { $0.index < $1.index }
        let entry = entries[Int(random.next() % UInt64(entries.count / 2))]
        let handle = try FileHandle(forWritingTo: URL(fileURLWithPath: log + entry.file))
        try handle.seek(toOffset: UInt64(entry.place))
        try handle.write(contentsOf: [entry.byte ^ 0x04])
        try handle.close()
        return "\(id)/\(entry.file), entry \(entry.index), byte \(entry.place)"
    }
}

extension [UInt8] {
    /// The decimal numbers that follow each occurrence of a text, with the offsets at which they end.
    fileprivate func numbers(after text: String) -> [(value: Int, end: Int)] {
        ranges(of: Array(text.utf8)).map { match in
            let digits = self[match.upperBound...].prefix { (0x30...0x39).contains($0) }
            return (Int(String(decoding: digits, as: UTF8.self)) ?? 0, digits.endIndex)
        }
    }
}
