// Runs the system's ssh, and limits every wait for it.
internal import Glibc
internal import RastClientCore
internal import RastProgramSupport
internal import RastSystem

final class SSHProcess {
    /// One wait for a host, which reports its progress and has a limit.
    struct Wait {
        /// Completes "Waiting for …".
        let subject: String
        let limitSeconds: UInt64
        /// Whether ssh may ask the operator a question. The time until the answer does not count.
        var mayPrompt = false
        /// If set, ssh's messages are printed after this label as they arrive. One may be a link to log in.
        var messageLabel: String?
        fileprivate var elapsedNanoseconds: UInt64 = 0

        init(for subject: String, limitSeconds: UInt64) {
            self.subject = subject
            self.limitSeconds = limitSeconds
        }
    }

    /// Standard input and output.
    private let socket: Int32
    /// Standard error is separate, because ssh may print warnings at any time. Negative once it is closed.
    private var errorChannel: Int32
    private var process: pid_t = 0
    /// The end of ssh's messages.
    private(set) var errors: [UInt8] = []
    /// The messages that have not been printed.
    private var unshown: [UInt8] = []
    /// A wait has reached its limit, so later output could not be matched to its request.
    private(set) var hasStalled = false

    private static let second: UInt64 = 1_000_000_000
    private static let pollMilliseconds: Int32 = 250
    private static let progressSeconds: UInt64 = 10
    private static let errorBytesMax = 2 << 10

    init(_ arguments: [String]) throws(StartFailure) {
        let data = try Self.socketPair()
        defer { close(data.far) }
        // ssh asks to touch a security key only if its standard error is a terminal.
        let messages = try isatty(STDERR_FILENO) == 1 ? Self.terminalPair() : Self.socketPair()
        defer { close(messages.far) }
        socket = data.near
        errorChannel = messages.near
        var actions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&actions)
        posix_spawn_file_actions_adddup2(&actions, data.far, STDIN_FILENO)
        posix_spawn_file_actions_adddup2(&actions, data.far, STDOUT_FILENO)
        posix_spawn_file_actions_adddup2(&actions, messages.far, STDERR_FILENO)
        let words: [UnsafeMutablePointer<CChar>?] = (["ssh"] + arguments).map { strdup($0) } + [nil]
        let error = posix_spawnp(&process, "ssh", &actions, nil, words, environ)
        for word in words { free(word) }
        posix_spawn_file_actions_destroy(&actions)
        if error != 0 { throw StartFailure("Cannot run ssh: \(String(cString: strerror(error))).") }
    }

    deinit {
        close(socket)
        if errorChannel >= 0 { close(errorChannel) }
        guard process > 0 else { return }
        kill(process, SIGTERM)
        waitpid(process, nil, 0)
    }

    /// If the connection is closed, the next ``receive(_:)`` reports that.
    func send(_ bytes: [UInt8], _ wait: inout Wait) throws(StartFailure) {
        var rest = bytes[...]
        while !rest.isEmpty {
            try awaitSocket(POLLOUT, &wait)
            let count = rest.withUnsafeBytes {
                Glibc.send(socket, $0.baseAddress, $0.count, Int32(MSG_NOSIGNAL | MSG_DONTWAIT))
            }
            if count < 0, errno != EINTR, errno != EAGAIN { return }
            rest = rest.dropFirst(max(count, 0))
        }
    }

    /// Nil once ssh has closed its output. ``errors`` then contains the reason.
    func receive(_ wait: inout Wait) throws(StartFailure) -> [UInt8]? {
        try awaitSocket(POLLIN, &wait)
        if let bytes = Self.read(socket) { return bytes }
        // A shared connection of ControlMaster can keep standard error open.
        let deadline = monotonicNanoseconds() + Self.second
        while errorChannel >= 0, monotonicNanoseconds() < deadline { _ = poll(for: nil) }
        return nil
    }

    private func awaitSocket(_ events: Int32, _ wait: inout Wait) throws(StartFailure) {
        while !hasStalled {
            let start = monotonicNanoseconds()
            let knownBytes = unshown.count
            let isReady = poll(for: events)
            showMessages(as: wait.messageLabel, isQuiet: unshown.count == knownBytes)
            if !isReady, wait.mayPrompt, isPrompting(process: process) { continue }
            let before = wait.elapsedNanoseconds / Self.second
            // A longer time means that this process was suspended.
            wait.elapsedNanoseconds += min(monotonicNanoseconds() - start, Self.second)
            let seconds = wait.elapsedNanoseconds / Self.second
            hasStalled = seconds >= wait.limitSeconds
            if !hasStalled, seconds > before, seconds.isMultiple(of: Self.progressSeconds) {
                printLine("    Waiting for \(wait.subject) (\(seconds) s)")
            }
            if isReady, !hasStalled { return }
        }
        throw StartFailure("Timed out after \(wait.limitSeconds) s, waiting for \(wait.subject).")
    }

    /// An incomplete line is kept back until ssh is quiet.
    private func showMessages(as label: String?, isQuiet: Bool) {
        guard let label else { return unshown.removeAll() }
        let count = isQuiet ? unshown.count : (unshown.lastIndex(of: 0x0A) ?? -1) + 1
        for line in unshown.prefix(count).split(whereSeparator: "\r\n".utf8.contains) {
            printLine("    \(label): \(printable(Array(line)))")
        }
        unshown.removeFirst(count)
    }

    /// Collects messages, and returns whether the socket is ready for these events.
    private func poll(for events: Int32?) -> Bool {
        var requests = [
            pollfd(fd: events == nil ? -1 : socket, events: Int16(events ?? 0), revents: 0),
            pollfd(fd: errorChannel, events: Int16(POLLIN), revents: 0),
        ]
        guard Glibc.poll(&requests, 2, Self.pollMilliseconds) > 0 else { return false }
        if requests[1].revents != 0 {
            if let bytes = Self.read(errorChannel) {
                errors = (errors + bytes).suffix(Self.errorBytesMax)
                unshown += bytes
            } else {
                close(exchange(&errorChannel, with: -1))
            }
        }
        return requests[0].revents != 0
    }

    /// Nil at the end of the stream.
    private static func read(_ descriptor: Int32) -> [UInt8]? {
        var chunk = [UInt8](repeating: 0, count: 16 << 10)
        let count = Glibc.read(descriptor, &chunk, chunk.count)
        if count < 0, errno == EINTR { return [] }
        return count > 0 ? Array(chunk[..<count]) : nil
    }

    private static func terminalPair() throws(StartFailure) -> (near: Int32, far: Int32) {
        var (near, far): (Int32, Int32) = (0, 0)
        guard openpty(&near, &far, nil, nil, nil) == 0 else {
            throw StartFailure("Cannot open a terminal for ssh: \(String(cString: strerror(errno))).")
        }
        for descriptor in [near, far] { _ = fcntl(descriptor, F_SETFD, FD_CLOEXEC) }
        return (near, far)
    }

    private static func socketPair() throws(StartFailure) -> (near: Int32, far: Int32) {
        var pair: [Int32] = [0, 0]
        guard socketpair(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0, &pair) == 0 else {
            throw StartFailure("Cannot run ssh: \(String(cString: strerror(errno))).")
        }
        return (pair[0], pair[1])
    }
}
