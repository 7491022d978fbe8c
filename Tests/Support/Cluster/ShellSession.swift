// Runs command lines as a user types them, in a temporary folder.
import Foundation
package import Testing

/// A folder in which `rast` is the program under test.
package final class ShellSession {
    package let folder: TemporaryFolder
    /// Lines that run before each command.
    package var profile = ""
    private var children: [ChildProcess] = []

    package init() throws { folder = try TemporaryFolder() }

    deinit {
        for index in children.indices {
            children[index].send(SIGTERM)
            if children[index].wait(seconds: 10) == nil { children[index].killNow() }
        }
        folder.remove()
    }

    private func arguments(_ command: String) -> [String] {
        let path = URL(filePath: TestCluster.program).deletingLastPathComponent().path
        return ["-c", "export PATH='\(path)':/usr/bin:/bin; cd '\(folder.path)'\n\(profile)\n\(command)"]
    }

    /// Runs a command, and requires its exit status and words in its output.
    @discardableResult
    package func run(
        _ command: String, _ status: Int32 = 0, _ words: String..., place: SourceLocation = #_sourceLocation
    ) throws -> String {
        // A backup has a low priority, so a busy machine can delay it by a minute.
        let run = try ProgramRun("/bin/bash", arguments(command), seconds: 180)
        let isExpected = run.end == status && words.allSatisfy { run.output.contains($0) }
        try #require(isExpected, "\(command): \(run)\n\(divertedErrors)", sourceLocation: place)
        return run.output
    }

    /// What a command has kept out of its output with `exec 2>errors`.
    private var divertedErrors: String {
        (try? String(contentsOfFile: "\(folder.path)/errors", encoding: .utf8)) ?? ""
    }

    /// Starts a command that runs until the session ends. Returns its output once that contains `words`.
    @discardableResult
    package func start(_ command: String, until words: String) throws -> String {
        let log = "\(folder.path)/output-\(children.count)"
        children.append(try ChildProcess("/bin/bash", arguments("exec \(command)"), log: log))
        func output() -> String { (try? String(contentsOfFile: log, encoding: .utf8)) ?? "" }
        try #require(Clock.poll(seconds: 30) { words.isEmpty || output().contains(words) }, "\(output())")
        return output()
    }
}
