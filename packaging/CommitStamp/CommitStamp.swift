// A build plugin that gives `rast --version` its commit.
import Foundation
import PackagePlugin

/// The manifest cannot do this: the package manager caches it, together with `Context.gitInformation`.
@main
struct CommitStamp: BuildToolPlugin {
    /// It keeps an unchanged file, so that nothing is compiled again.
    private static let script = #"""
        commit=${3:-$(git --git-dir "$1/.git" rev-parse --verify --short=12 HEAD 2>/dev/null || echo unknown)}
        line="let buildCommit = \"$commit\""
        [ "$(cat "$2" 2>/dev/null)" = "$line" ] || echo "$line" >"$2"
        """#

    func createBuildCommands(context: PluginContext, target: any Target) -> [Command] {
        let root = context.package.directoryURL
        let output = context.pluginWorkDirectoryURL.appending(path: "BuildCommit.swift")
        let given = ProcessInfo.processInfo.environment["RAST_COMMIT"] ?? ""
        var git = root.appending(path: ".git")
        // In a linked working tree, this is a file that names the folder.
        if let link = try? String(contentsOf: git, encoding: .utf8) {
            let path = link.dropFirst("gitdir: ".count).trimmingCharacters(in: .newlines)
            git = path.hasPrefix("/") ? URL(filePath: path) : root.appending(path: path)
        }
        let inputs = ["HEAD", "logs/HEAD", "index"].map { git.appending(path: $0) }
        return [
            .buildCommand(
                displayName: "Recording the commit", executable: URL(filePath: "/bin/sh"),
                arguments: ["-c", Self.script, "sh", root.path, output.path, given],
                inputFiles: inputs.filter { FileManager.default.fileExists(atPath: $0.path) },
                outputFiles: [output])
        ]
    }
}
