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

        @Test("help with examples fits 80 columns, and no example is wrapped")
        func width() throws {
            let dump = try JSONSerialization.jsonObject(with: Data(help(["--experimental-dump-help"]).utf8))
            let all = commands(try #require((dump as? [String: Any])?["command"] as? [String: Any]))
            #expect(all.count > 30)
            for (path, discussion) in all where !discussion.isEmpty {
                let lines = try help(path + ["--help-all"]).split(separator: "\n")
                #expect(lines.filter { $0.count > 80 } == [], "\(path)")
                let examples = discussion.split(separator: "\n").filter { $0.hasPrefix("  ") }
                #expect(examples.filter { !lines.contains($0) } == [], "\(path)")
            }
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
