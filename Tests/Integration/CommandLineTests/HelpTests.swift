// The layout of `--help`: its width, and the order of its sections.
import Foundation
import Testing

extension CLI {
    @Suite("Help")
    struct Help {
        private func help(_ words: [String], columns: Int = 80) throws -> String {
            let run = try ProgramRun(TestCluster.program, words, environment: ["COLUMNS=\(columns)"])
            try #require(run.end == 0, "\(run)")
            return run.output
        }

        /// The words that name a command and each of its subcommands, with their descriptions.
        private func commands(_ command: [String: Any], path: [String] = []) -> [([String], String)] {
            let children = (command["subcommands"] as? [[String: Any]] ?? []).flatMap {
                commands($0, path: path + [$0["commandName"] as? String ?? ""])
            }
            return [(path, command["discussion"] as? String ?? "")] + children
        }

        @Test("every help starts with a summary, usage and valid examples on a screen of 80 by 24")
        func firstScreen() throws {
            let dump = try JSONSerialization.jsonObject(with: Data(help(["--experimental-dump-help"]).utf8))
            let all = commands(try #require((dump as? [String: Any])?["command"] as? [String: Any]))
            #expect(all.count > 30)
            // `help` is the parser's own command, which prints the help of the others.
            for (path, discussion) in all where path != ["help"] {
                let lines = try help(path + ["--help-all"]).components(separatedBy: "\n")
                #expect(lines.filter { $0.count > 80 } == [], "\(path)")
                let indented = discussion.components(separatedBy: "\n").filter { $0.hasPrefix("  ") }
                #expect(indented.filter { !lines.contains($0) } == [], "\(path)")

                let command = (["rast"] + path).joined(separator: " ")
                #expect(lines.firstIndex(of: "") == 1, "\(command) needs a one-line summary")
                #expect(lines.prefix(24).contains { $0.hasPrefix("USAGE: \(command)") }, "\(command)")
                let examples = lines.drop { $0 != "EXAMPLES:" }.dropFirst().prefix { !$0.isEmpty }
                #expect(!examples.isEmpty, "\(command) needs examples")
                #expect(examples.endIndex <= 24, "\(command)")
                let script = examples.map { $0.drop { $0 == " " }.components(separatedBy: "  ")[0] }
                let quoted = try QuotedCommand.all(inPage: "```\n\(script.joined(separator: "\n"))\n```")
                #expect(quoted.compactMap(\.problem) == [], "\(command)")
            }
        }

        @Test("the usage line keeps required options and arguments, and summarizes the other options")
        func usage() throws {
            #expect(
                try help(["restore", "-h"]).contains(
                    "\nUSAGE: rast restore <file> --data <dir> [<options>]\n"))
            #expect(try help(["help", "watch"]).contains(" [<options>] [<prefix>] [-- <command> ...]\n"))
        }

        @Test(
            "the help and the version succeed if nothing else is asked for",
            arguments: [
                "", "-h", "--version", "put -h", "cp --help", "token", "token create --help", "get --version",
                "--context prod put --help", "help put", "--generate-completion-script bash",
            ])
        func requested(line: String) throws {
            #expect(try !ShellSession().run("rast \(line) 2>/dev/null").isEmpty)
        }

        @Test(
            "an argument that the parser takes for -h or --version is a usage error",
            arguments: [
                ("put k '-Xmx2g -XX:+UseShenandoahGC'", "`rast put -- …`"), ("put k -h", "`rast put -- …`"),
                ("put put -h", "`rast put -- …`"), ("put k '- host: db1'", "`rast put -- …`"),
                ("lock job ls -lh", "`rast lock -- …`"), ("token create -ah", "`rast token create -- …`"),
                ("get k --version 1", "rast history"), ("revert k --version 1", "rast history"),
            ])
        func mistaken(line: String, advice: String) throws {
            let shell = try ShellSession()
            #expect(try shell.run("rast \(line) 2>errors", 2).isEmpty)
            try shell.run("cat errors", 0, advice)
        }

        @Test("--help among other arguments prints the help, and fails")
        func helpWithArguments() throws {
            try ShellSession().run("rast put k v --help", 2, "USAGE: rast put", "nothing was done")
        }

        @Test(
            "a value that is taken for an option is not quoted",
            arguments: ["-s3cret", "-s3chret", "--s3cret"])
        func unquotedValue(value: String) throws {
            #expect(try !ShellSession().run("rast put k \(value)", 2, "put -- before it").contains("s3c"))
        }

        @Test("a command's own options come first, and tuning options only in the long help")
        func order() throws {
            let lock = try help(["lock", "--help"]).matches(of: /\n(ARGUMENTS|OPTIONS|CLUSTER):\n/)
            #expect(lock.map(\.1) == ["ARGUMENTS", "OPTIONS", "CLUSTER"])
            let short = try help(["serve", "--help"])
            #expect(short.contains("\n  --peers") && short.contains("--help-all"))
            #expect(!short.contains("--segment-size"))
            #expect(try help(["serve", "--help-all"]).contains("\n  --segment-size"))
        }
    }
}
