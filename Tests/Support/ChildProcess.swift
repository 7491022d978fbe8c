// Child processes of tests. Their output goes to a file, and they end with the test.
package import Foundation

/// For the environment of a program with a small limit on file sizes. The thread sanitizer would crash on the
/// temporary file that it writes at the start, and does without it if it has no folder.
package let withoutTemporaryFiles = "TMPDIR=/dev/null"

/// The program under test. The build puts it next to the tests.
package let programUnderTest = URL(fileURLWithPath: "/proc/self/exe").resolvingSymlinksInPath()
    .deletingLastPathComponent().appendingPathComponent("rast").path

/// A child process.
package struct ChildProcess {
    package let id: pid_t
    /// The exit status, or the negated signal; nil while the process runs.
    package private(set) var end: Int32?

    /// Starts `path` without input. Its output and errors are appended to `log`.
    package init(_ path: String, _ arguments: [String], environment: [String] = [], log: String) throws {
        id = try Spawner.shared.spawn(path, arguments, environment, log)
    }

    package func send(_ signal: Int32) { if end == nil { kill(id, signal) } }

    /// Whether the process has ended.
    package mutating func hasEnded() -> Bool {
        if end != nil { return true }
        var status: Int32 = 0
        guard waitpid(id, &status, WNOHANG) == id else { return false }
        let signal = status & 0x7F
        end = signal == 0 ? (status >> 8) & 0xFF : -signal
        return true
    }

    /// Waits for the process to end, up to a limit.
    package mutating func wait(seconds: Double) -> Int32? {
        let deadline = Clock.now + seconds
        while !hasEnded() && Clock.now < deadline { usleep(2_000) }
        return end
    }

    /// Kills the process and its process group.
    package mutating func killNow() {
        if end == nil { kill(-id, SIGKILL) }
        _ = wait(seconds: 10)
    }
}

/// The thread that starts all processes.
///
/// The kernel sends a child's parent-death signal when the *thread* that started it ends. The runtime may end
/// test threads at any time, but this thread lives as long as the process.
private final class Spawner: @unchecked Sendable {
    static let shared = Spawner()
    private let queue = NSCondition()
    private var jobs: [() -> Void] = []

    private init() {
        Thread.detachNewThread { [self] in
            while true {
                queue.lock()
                while jobs.isEmpty { queue.wait() }
                let job = jobs.removeFirst()
                queue.unlock()
                job()
            }
        }
    }

    private final class Outcome: @unchecked Sendable {
        let isDone = DispatchSemaphore(value: 0)
        var process: pid_t = 0
        var code: Int32 = 0
    }

    func spawn(
        _ path: String, _ arguments: [String], _ environment: [String], _ log: String
    ) throws -> pid_t {
        let outcome = Outcome()
        queue.lock()
        jobs.append {
            outcome.code = Self.spawnHere(path, arguments, environment, log, &outcome.process)
            outcome.isDone.signal()
        }
        queue.signal()
        queue.unlock()
        outcome.isDone.wait()
        if outcome.code != 0 {
            throw Unexpected("cannot start \(path): \(String(cString: strerror(outcome.code)))")
        }
        return outcome.process
    }

    private static func spawnHere(
        _ path: String, _ arguments: [String], _ environment: [String], _ log: String, _ process: inout pid_t
    ) -> Int32 {
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        // The test runner may have blocked signals. Its own process group allows killing the whole tree.
        var none = sigset_t()
        sigemptyset(&none)
        posix_spawnattr_setsigmask(&attributes, &none)
        posix_spawnattr_setpgroup(&attributes, 0)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP))
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0)
        posix_spawn_file_actions_addopen(&actions, 1, log, O_WRONLY | O_CREAT | O_APPEND, 0o644)
        posix_spawn_file_actions_adddup2(&actions, 1, 2)
        var words: [UnsafeMutablePointer<CChar>?] = ([path] + arguments).map { strdup($0) } + [nil]
        var settings: [UnsafeMutablePointer<CChar>?] =
            (inherited(without: environment) + environment).map {
                strdup($0)
            } + [nil]
        defer { for word in words + settings { free(word) } }
        return posix_spawnp(&process, path, &actions, &attributes, &words, &settings)
    }

    /// The environment without options of `rast`, because tests set their own, nor what `own` replaces.
    private static func inherited(without own: [String]) -> [String] {
        let names = Set(own.compactMap { $0.split(separator: "=").first })
        var variables = ProcessInfo.processInfo.environment.filter { !$0.key.hasPrefix("RAST_") }
        // The default depends on the number of cores, and results must not.
        variables["RAST_IO_THREADS"] = variables["TEST_IO_THREADS"] ?? "0"
        return variables.filter { !names.contains($0.key[...]) }.map { "\($0.key)=\($0.value)" }
    }
}

/// The result of a program that has ended.
package struct ProgramRun {
    /// The exit status, or the negated signal; nil if the program exceeded its time and was killed.
    package let end: Int32?
    package let output: String

    /// Runs `path` with `arguments`, up to a time limit. The program is found by `PATH`.
    package init(
        _ path: String, _ arguments: [String], environment: [String] = [], seconds: Double = 20
    ) throws {
        let folder = try TemporaryFolder()
        defer { folder.remove() }
        let log = folder.path + "/output"
        var child = try ChildProcess(path, arguments, environment: environment, log: log)
        end = child.wait(seconds: seconds)
        if end == nil { child.killNow() }
        output = (try? String(contentsOfFile: log, encoding: .utf8)) ?? ""
    }
}
