// The examples in the README and the guide: each command runs as pasted, and prints the shown output.
import Foundation
import Testing

extension CLI {
    @Suite("Examples in the documentation")
    struct Readme {
        /// A command from a `bash` block.
        private struct Command {
            /// The command's text. It may have several lines.
            let text: String
            /// The comment after the command. A number from 200 to 599 is the expected HTTP status.
            let remark: String
            /// The expected output lines (`# → `). `…` stands for any text.
            var shown: [String] = []
        }

        /// The test has its own cluster, and must not start the test suite again.
        private static let skipped = ["scripts/run", "scripts/test"]

        private static func commands(of page: String) throws -> [Command] {
            let file = URL(filePath: #filePath).deletingLastPathComponent().appending(
                path: "../../../\(page)")
            let blocks = try String(contentsOf: file, encoding: .utf8).components(separatedBy: "\n```bash\n")
            var commands: [Command] = []
            for block in blocks.dropFirst() {
                var before = ""
                for line in block.components(separatedBy: "\n```")[0].components(separatedBy: "\n") {
                    if line.hasPrefix("# → ") {
                        commands[commands.count - 1].shown.append(String(line.dropFirst(4)))
                        continue
                    }
                    let parts = line.components(separatedBy: " # ")
                    let text = before + parts[0].trimmingCharacters(in: .whitespaces)
                    if text.hasSuffix("\\") || text.count(where: { $0 == "'" }) % 2 == 1 {
                        before = text + "\n"
                        continue
                    }
                    commands.append(Command(text: text, remark: parts.dropFirst().joined(separator: " # ")))
                    before = ""
                }
            }
            return commands.filter { !skipped.contains($0.text) }
        }

        /// Pages in one list share a shell.
        @Test(
            "every command runs, in order, and prints what the page shows",
            arguments: [
                (["README.md"], 5), (["docs/guide/http-api.md", "docs/guide/writing-a-client.md"], 25),
                (["docs/guide/cli.md", "docs/operations/backups.md"], 15),
            ])
        func pages(_ pages: [String], commandsMin: Int) throws {
            let commands = try pages.flatMap(Self.commands)
            try #require(commands.count >= commandsMin, "\(commands.count) commands")
            try withCluster(isStarted: false) { cluster in
                // Like `rast dev`, which the pages start.
                try cluster.authenticatePeers()
                try cluster.start()
                try cluster.ready()
                // The examples expect that node 2 redirects, so it must not lead.
                if try cluster.newLeader() == 2 {
                    let away = cluster.follow(.post(cluster.url(1, "/cluster/leader"), "{\"id\":1}"))
                    try #require(away.status == 200, "\(away)")
                    _ = try cluster.newLeader(after: 2)
                    try cluster.ready()
                }
                let session = try Session(cluster)
                defer { session.end() }
                for command in commands {
                    let run = try session.run(command.text)
                    try check(command, run, in: session, on: cluster)
                }
                try cluster.ready([1, 3])
            }
        }

        private func check(
            _ command: Command, _ run: Session.Shown, in session: Session, on cluster: TestCluster
        ) throws {
            // Commands that the test ends have no exit status.
            if let end = run.end { #expect(end == 0, "\(command.text): \(run)") }
            if run.output.contains("\nstatus ") {
                let status = run.output.components(separatedBy: "\nstatus ").last?.prefix(3) ?? ""
                let wanted = try Regex("\\b[2-5][0-9][0-9]\\b").firstMatch(in: command.remark)
                    .map { command.remark[$0.range] }
                let isGood = wanted.map { $0 == status } ?? status.hasPrefix("2")
                // Node 2 may have become leader since.
                let isLeader = command.text.contains("curl -i -X PUT") && cluster.currentLeader() == 2
                #expect(isGood || isLeader, "\(command.text): \(run)")
                if status == "307" { #expect(run.output.contains("Location: http://127.0.0.1:"), "\(run)") }
            }
            var lines = run.output.split(separator: "\n")[...]
            for shown in command.shown {
                let wanted = session.here(shown)
                let index = lines.firstIndex { Self.isShown($0, as: wanted) }
                #expect(index != nil, "\(command.text) does not print \(wanted): \(run)")
                lines = lines[(index.map { $0 + 1 } ?? lines.startIndex)...]
            }
        }

        /// Whether a line matches the shown one.
        private static func isShown(_ line: Substring, as shown: String) -> Bool {
            let parts = shown.components(separatedBy: "…")
            guard line.hasPrefix(parts[0]) else { return false }
            var rest = line.dropFirst(parts[0].count)
            if parts.count == 1 { return rest.isEmpty }
            for part in parts[1..<(parts.count - 1)] where !part.isEmpty {
                guard let range = rest.range(of: part) else { return false }
                rest = rest[range.upperBound...]
            }
            return rest.hasSuffix(parts[parts.count - 1])
        }
    }
}

/// A reader's shell, in a directory that looks like the checkout. Exported variables are kept.
private final class Session {
    private let cluster: TestCluster
    private let folder: TemporaryFolder
    private var settings: [String] = []
    /// The node that an example starts.
    private var node: ChildProcess?

    /// The output of a command, and its exit status unless the test has ended it.
    struct Shown {
        let end: Int32?
        let output: String
        static let nothing = Shown(end: 0, output: "")
    }

    init(_ cluster: TestCluster) throws {
        self.cluster = cluster
        folder = try TemporaryFolder()
        // The examples use these paths for the program and the data.
        let build = "\(folder.path)/.build/release"
        let files = FileManager.default
        try files.createDirectory(atPath: build, withIntermediateDirectories: true)
        try files.createSymbolicLink(atPath: "\(build)/rast", withDestinationPath: TestCluster.program)
        try files.createSymbolicLink(atPath: "\(folder.path)/data", withDestinationPath: cluster.folder.path)
        settings = [
            "cd '\(folder.path)'",
            "export PATH='\(build)':\"$PATH\"",
            // Commands find the test's nodes by this variable.
            "export RAST_ENDPOINTS='\(cluster.urls.joined(separator: ","))'",
            // On a busy machine, an election may happen at any time, and a reader would try again.
            "curl() { command curl -sS --retry 8 -w '%{stderr}\\nstatus %{http_code}\\n' \"$@\"; }",
        ]
    }

    func end() {
        node?.killNow()
        folder.remove()
    }

    /// Runs a command: a watch until it has printed an event, a node in the background, and others to their
    /// end.
    func run(_ pasted: String) throws -> Shown {
        let text = here(pasted)
        if text.hasPrefix("export ") {
            settings.append(text)
            return .nothing
        }
        let script = (settings + [text]).joined(separator: "\n")
        if pasted.contains("/watch?") { return try follow(script, until: "\"key\":\"fruit/plum\"") }
        if pasted.contains("rast serve") {
            node = try ChildProcess("bash", ["-c", script], log: "\(folder.path)/node")
            try cluster.ready([2])
            return .nothing
        }
        let run = try ProgramRun("bash", ["-c", script], seconds: 60)
        if pasted.hasPrefix("kill ") { try #require(cluster.waitForExit(2) == 0, "node 2 did not end") }
        return Shown(end: run.end ?? -SIGKILL, output: run.output)
    }

    /// Replaces the page's addresses by those of the test's nodes. All are replaced at once, because one node
    /// may have a port that the page gives to another.
    func here(_ pasted: String) -> String {
        pasted.replacing(/(?:localhost|127\.0\.0\.1):800([1-3])/) { match in
            let node = cluster[Int(match.1) ?? 1]
            return "\(node.host):\(node.port)"
        }
    }

    /// Writes a key repeatedly until the command has printed its event.
    private func follow(_ script: String, until words: String) throws -> Shown {
        let log = "\(folder.path)/followed"
        try? FileManager.default.removeItem(atPath: log)
        var child = try ChildProcess("bash", ["-c", script], log: log)
        defer { child.killNow() }
        var output: String { (try? String(contentsOfFile: log, encoding: .utf8)) ?? "" }
        let isSaid = Clock.poll(seconds: 30, every: 50_000) {
            _ = cluster.follow(.put(cluster.url(1, "/kv/fruit/plum"), "ripe"))
            return output.contains(words)
        }
        try #require(isSaid, "\(script): \(output)")
        return Shown(end: nil, output: output)
    }
}
