// A cluster of one node for a test: a real process on a free port. It ends with the test.
import Glibc
import RastNetwork
import Testing

/// Why a test cannot continue.
struct TestError: Error, CustomStringConvertible { let description: String }

/// The hard limit of descriptors. The first use raises this process's soft limit to it.
let descriptorLimit: Int = {
    var limit = rlimit()
    getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    limit.rlim_cur = limit.rlim_max
    setrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &limit)
    return Int(limit.rlim_max)
}()

/// By how much time limits are extended: the thread sanitizer checks every access.
let slowness = getenv("RAST_SANITIZER").map { strcmp($0, "thread") == 0 } == true ? 10 : 1

/// For nodes whose test does not choose.
let ioThreads = getenv("TEST_IO_THREADS").flatMap { Int(String(cString: $0)) } ?? 0

/// One `rast serve` with temporary data.
final class TestNode {
    let port: UInt16
    let process: pid_t
    private let folder: String
    private let endings = Mailbox<Int32>()

    /// Starts it with further flags and an election timeout in milliseconds. Waits until it is ready, or only
    /// until it listens.
    init(
        _ flags: [String] = [], listen: String = "127.0.0.1:0", electionTimeout: Int = 40,
        descriptors: Int? = nil, waitsUntilReady: Bool = true
    ) throws {
        var template = Array("/tmp/rast-server-tests-XXXXXX".utf8CString)
        guard mkdtemp(&template) != nil else { throw TestError(description: "no temporary folder") }
        let folder = String(decoding: template.dropLast().map { UInt8(bitPattern: $0) }, as: UTF8.self)
        self.folder = folder
        let arguments =
            [
                "rast", "serve", "--listen", listen, "--data", "\(folder)/data", "--election-timeout",
                "\(electionTimeout)ms", "--heartbeat", "10ms", "--segment-size", "1048576",
                "--parent", "\(getpid())", "--io-threads", "\(ioThreads)",
            ] + flags
        let starts = Mailbox<pid_t>()
        // The parent-death signal comes when the thread ends that has started the child, so this one waits.
        try Thread(named: "node") { [endings] in
            let process = Self.spawn(arguments, log: "\(folder)/log", descriptors: descriptors)
            starts.put(process)
            var status: Int32 = 0
            while process > 0 && waitpid(process, &status, 0) < 0 && errno == EINTR {}
            endings.put(status & 0x7F == 0 ? status >> 8 & 0xFF : -(status & 0x7F))
        }.detach()
        var started: [pid_t] = []
        _ = starts.take(into: &started)
        process = started[0]
        guard process > 0 else { throw TestError(description: "\(Self.program) cannot be started") }
        port = try Self.port(in: "\(folder)/log")
        if waitsUntilReady { try waitUntilReady() }
    }

    func waitUntilReady() throws {
        let deadline = monotonicNanoseconds() + 20_000_000_000 * UInt64(slowness)
        while try TestClient(port).ask("GET", "/readyz").status != 200 {
            if monotonicNanoseconds() > deadline { throw TestError(description: "the node is not ready") }
            usleep(5_000)
        }
    }

    /// The log so far.
    var log: String { Self.text("\(folder)/log") }

    deinit {
        kill(process, SIGKILL)
        var codes: [Int32] = []
        _ = endings.take(into: &codes, until: monotonicNanoseconds() + 5_000_000_000)
        Self.remove(folder)
    }

    /// Sends a signal, and waits for the end. Answers the exit status or the negated signal; nil if it does
    /// not end.
    func end(_ signal: Int32, within seconds: UInt64 = 10) -> Int32? {
        kill(process, signal)
        var codes: [Int32] = []
        _ = endings.take(into: &codes, until: monotonicNanoseconds() + seconds * 1_000_000_000)
        if let code = codes.first { endings.put(code) }
        return codes.first
    }

    /// The resident memory of the process in bytes.
    var residentBytes: Int {
        let fields = Self.text("/proc/\(process)/statm").split(separator: " ")
        return fields.count > 1 ? (Int(fields[1]) ?? 0) * 4_096 : 0
    }

    /// How much more is resident than `before`. Under a sanitizer it is 0, since that keeps freed memory and
    /// a record of the rest: no memory limit can be tested there.
    func grown(since before: Int) -> Int {
        getenv("RAST_SANITIZER") == nil ? residentBytes - before : 0
    }

    /// The build puts the program next to the tests.
    private static let program: String = {
        var path = [CChar](repeating: 0, count: 4_096)
        let count = max(0, readlink("/proc/self/exe", &path, path.count))
        let own = String(decoding: path[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
        return own.split(separator: "/").dropLast().reduce("") { "\($0)/\($1)" } + "/rast"
    }()

    /// The processor time of the process, in hundredths of a second.
    var processorTicks: Int {
        // Fields after the name, which may have spaces: utime and stime are the 12th and 13th there.
        let line = Self.text("/proc/\(process)/stat").split(separator: ")").last ?? ""
        let fields = line.split(separator: " ")
        return fields.count > 12 ? (Int(fields[11]) ?? 0) + (Int(fields[12]) ?? 0) : 0
    }

    /// How often each I/O thread has gone to sleep.
    var ioThreadSleeps: [Int] { sleeps(ofThreads: "io-") }

    /// The same for the threads whose names have a prefix.
    func sleeps(ofThreads prefix: String) -> [Int] {
        var found = glob_t()
        defer { globfree(&found) }
        guard glob("/proc/\(process)/task/*/status", 0, nil, &found) == 0 else { return [] }
        return (0..<Int(found.gl_pathc)).compactMap { index in
            let status = found.gl_pathv[index].map { Self.text(String(cString: $0)) } ?? ""
            guard status.hasPrefix("Name:\t\(prefix)") else { return nil }
            let words = status.split { $0.isWhitespace }.drop { $0 != "voluntary_ctxt_switches:" }
            return words.dropFirst().first.flatMap { Int($0) }
        }
    }

    /// Whether the log's second file is prepared. It stays open.
    var hasSpare: Bool { access("\(folder)/data/log/2.spare", F_OK) == 0 }

    /// The number of descriptors that the process has open.
    var openDescriptors: Int {
        guard let folder = opendir("/proc/\(process)/fd") else { return 0 }
        defer { closedir(folder) }
        var count = -2
        while readdir(folder) != nil { count += 1 }
        return count
    }

    /// Limits the descriptors of the running process.
    func limitDescriptors(to count: Int) throws {
        // From util-linux, which every Debian has. Glibc's module lacks the call.
        let command = ["prlimit", "--pid", "\(process)", "--nofile=\(count):\(descriptorLimit)"]
        var words: [UnsafeMutablePointer<CChar>?] = command.map { strdup($0) } + [nil]
        defer { for word in words { free(word) } }
        var child: pid_t = 0
        var status: Int32 = -1
        if posix_spawnp(&child, "prlimit", nil, nil, &words, environ) == 0 {
            while waitpid(child, &status, 0) < 0 && errno == EINTR {}
        }
        if status != 0 { throw TestError(description: "prlimit cannot set the limit") }
    }

    private static func spawn(_ arguments: [String], log: String, descriptors: Int?) -> pid_t {
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        defer { posix_spawn_file_actions_destroy(&actions) }
        posix_spawn_file_actions_addopen(&actions, 2, log, O_WRONLY | O_CREAT, 0o644)
        let limited = descriptors.map { ["/bin/sh", "-c", "ulimit -n \($0) && exec \"$0\" \"$@\"", program] }
        let start = limited ?? [program]
        var words: [UnsafeMutablePointer<CChar>?] =
            (start + arguments.dropFirst()).map { strdup($0) } + [nil]
        defer { for word in words { free(word) } }
        var process: pid_t = 0
        return posix_spawn(&process, start[0], &actions, nil, &words, environ) == 0 ? process : 0
    }

    /// The port that the system chose, from the node's log.
    private static func port(in log: String) throws -> UInt16 {
        let deadline = monotonicNanoseconds() + 20_000_000_000
        while monotonicNanoseconds() < deadline {
            for line in text(log).split(separator: "\n") {
                // `… listening at ADDRESS …`
                let words = line.split(separator: " ")
                guard let start = words.firstIndex(of: "listening"), start + 2 < words.count,
                    let place = HostPort(String(words[start + 2]))
                else { continue }
                return place.port
            }
            usleep(2_000)
        }
        throw TestError(description: "the node does not listen: \(text(log))")
    }

    private static func text(_ path: String) -> String {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return "" }
        defer { close(file) }
        var bytes = [UInt8](repeating: 0, count: 64 << 10)
        let count = max(0, read(file, &bytes, bytes.count))
        return String(decoding: bytes[..<count], as: UTF8.self)
    }

    /// Removes a folder and its content.
    private static func remove(_ path: String) {
        var names: [String] = []
        if let folder = opendir(path) {
            while let row = readdir(folder) {
                names.append(
                    withUnsafePointer(to: &row.pointee.d_name) {
                        $0.withMemoryRebound(to: CChar.self, capacity: 256) { String(cString: $0) }
                    })
            }
            closedir(folder)
        }
        for name in names where name != "." && name != ".." {
            if unlink("\(path)/\(name)") != 0 { remove("\(path)/\(name)") }
        }
        rmdir(path)
    }
}
