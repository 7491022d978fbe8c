// The recipes: each block runs as pasted, and prints the shown output.
import Foundation
import Testing

extension CLI {
    @Suite("Recipes")
    struct Recipes {
        /// The page's `bash` blocks, with the heading above each. A block that defines `once` is added to
        /// the later ones.
        private static let blocks: [(title: String, script: String)] = {
            let page = URL(filePath: #filePath).deletingLastPathComponent()
                .appending(path: "../../../docs/guide/recipes.md")
            let text = (try? String(contentsOf: page, encoding: .utf8)) ?? ""
            var blocks: [(title: String, script: String)] = []
            var title = ""
            var helper = ""
            var lines: [Substring]?
            for line in text.split(separator: "\n", omittingEmptySubsequences: false) {
                if line.hasPrefix("## ") { title = String(line.dropFirst(3)) }
                if line == "```bash" {
                    lines = []
                } else if line == "```", let block = lines {
                    let script = block.joined(separator: "\n")
                    if script.hasPrefix("once()") {
                        helper = script + "\n"
                    } else {
                        blocks.append((title, helper + script))
                    }
                    lines = nil
                } else {
                    lines?.append(line)
                }
            }
            return blocks
        }()

        /// Durations that are too short for a machine that may stall, and their replacements.
        private static let times = [("?ttl=2s&", "?ttl=10s&")]

        private static func shownLines(of script: String) -> [String] {
            script.split(separator: "\n").compactMap { line in
                line.range(of: "# → ").map { String(line[$0.upperBound...]) }
            }
        }

        @Test("each recipe prints the shown output")
        func run() throws {
            #expect(Self.blocks.count >= 6)
            for (time, _) in Self.times {
                #expect(Self.blocks.contains { $0.script.contains(time) }, "\(time) is gone")
            }
            try withCluster(electionTimeout: "3s") { cluster in
                _ = try cluster.newLeader()
                for (place, block) in Self.blocks.enumerated() where Self.rights[block.title] == nil {
                    let expected = Self.shownLines(of: block.script)
                    #expect(!expected.isEmpty, "\(block.title) prints nothing")
                    // Any node can run the recipe.
                    let url = cluster[cluster.ids[place % cluster.ids.count]].url
                    var script = block.script.replacing("localhost:8001", with: url.dropFirst(7))
                    for (time, other) in Self.times { script = script.replacing(time, with: other) }
                    let shell = try ShellSession()
                    shell.profile = "set -uo pipefail; export RAST_ENDPOINTS=\(url)"
                    let lines = try shell.run(script).split(separator: "\n").map(String.init)
                    #expect(lines == expected, "\(block.title)")
                }
            }
        }

        /// The rights that the page names for recipes with `rast`. These run only on a secured cluster.
        private static let rights = [
            "Service discovery": "--grant services/web/:rw",
            "Generate a configuration file": "--grant shop/:rw",
            "Rolling restart and rollback": "--grant web/:rw --lock restart/web",
            "A job that runs once": "--lock digest",
        ]

        @Test("recipes with `rast` work through a follower, with TLS and only the rights that they name")
        func secured() throws {
            let shell = try ShellSession()
            let output = try shell.start(
                "rast dev --secure --data data --port \(Ports.free(3)[0])", until: "RAST_TOKEN")
            shell.profile = output.split(separator: "\n").filter { $0.hasPrefix("  export") }
                .joined(separator: "\n")
            let follower = try shell.run(
                "rast status --output json | jq -r 'select(.status.node.role == \"follower\") | .url'"
            ).prefix { $0 != "\n" }
            try #require(follower.hasPrefix("https://"))
            for (number, (title, rights)) in Self.rights.sorted(by: <).enumerated() {
                let script = try #require(Self.blocks.first { $0.title == title }).script
                let printed = try shell.run(
                    """
                    token=$(rast token create t\(number) \(rights) 2>/dev/null) || exit
                    set -uo pipefail; export RAST_TOKEN=$token RAST_ENDPOINTS=\(follower)
                    \(script)
                    """)
                #expect(printed.split(separator: "\n").map(String.init) == Self.shownLines(of: script))
            }
        }

        /// Runs a script after the functions of a recipe, which end at its empty line.
        private func compete(_ title: String, _ script: String) throws -> String {
            let block = try #require(Self.blocks.first { $0.title == title })
            let functions = block.script.components(separatedBy: "\n\n")[0]
            var output = ""
            try withCluster(electionTimeout: "3s") { cluster in
                _ = try cluster.newLeader()
                let shell = try ShellSession()
                shell.profile = "set -u; export RAST_ENDPOINTS=\(cluster[1].url)"
                let text = "\(functions)\n\(script)"
                output = try shell.run(text.replacing("localhost:8001", with: cluster[1].url.dropFirst(7)))
            }
            return output
        }

        @Test("six clients that ask for 90 seats get 48 of 50")
        func stock() throws {
            let output = try compete(
                "Reserve inventory",
                """
                rast put seats 50 >/dev/null
                for client in {1..6}; do for try in {1..5}; do take 3 && echo taken; done >>log & done; wait
                wc -l <log; rast get seats
                """)
            #expect(output == "16\n2")
        }
    }
}
