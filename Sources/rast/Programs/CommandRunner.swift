// Starts a user's command, passes signals on to it, and ends it: for `lock`, `watch`, `exec` and `register`.
internal import ArgumentParser
internal import Glibc
internal import RastNetwork
internal import RastServer

/// The arguments of every subcommand that runs a command.
struct CommandArguments: ParsableArguments {
    @Argument(parsing: .postTerminator, help: .value("command", "The command, after --."))
    var command: [String] = []
    @Option(help: .private)
    var parent: Int32?
}

/// A command cannot run, or cannot go on.
struct CommandError: CommandFailure {
    let description: String
    let exitStatus: Int32
}

/// Runs one command, once or repeatedly, in the child process of a ``Supervisor``.
struct CommandRunner: ~Copyable {
    /// How long the processes get between SIGTERM and SIGKILL.
    static let graceNanoseconds: UInt64 = 10_000_000_000

    let command: [String]
    let signals: SignalInbox
    /// Nil if this is the only process of `rast`.
    private let parent: ParentProcess?
    /// The signals that were received, and that end a program by default.
    private(set) var stopSignals: [Int32] = []

    /// Call it before any thread is started. In the process that the user started, it does not return.
    ///
    /// - Parameters:
    ///   - arguments: the command.
    ///   - grace: nanoseconds that the command gets to end if the child process is killed.
    /// - Throws: `ExitCode` with the status of the child process, and `UsageError` without a command.
    init(_ arguments: CommandArguments, grace: UInt64 = Self.graceNanoseconds) throws {
        guard !arguments.command.isEmpty else { throw UsageError("A COMMAND is expected after --.") }
        let signals = try SignalInbox(withHangUp: true, and: [SIGCHLD, SIGUSR1, SIGUSR2])
        if arguments.parent == nil, let status = Supervisor.run(signals, graceNanoseconds: grace) {
            throw ExitCode(status)
        }
        let parent = try arguments.parent.map { try ParentProcess($0) }
        command = arguments.command
        self.signals = signals
        self.parent = parent
    }

    /// Throws if the supervisor was killed.
    func checkParent() throws(CommandError) {
        guard parent?.hasEnded == true else { return }
        throw CommandError(
            description: "`rast \(Supervisor.subcommand)` was killed: its command was ended.", exitStatus: 3)
    }

    /// Starts the command.
    ///
    /// - Parameters:
    ///   - input: its standard input; nil for that of this process.
    ///   - environment: its variables as `NAME=value`; nil for those of this process.
    /// - Returns: the command and its descendants.
    /// - Throws: `CommandError` with the exit status that a shell would have.
    func start(input: [UInt8]? = nil, environment: [[UInt8]]? = nil) throws(CommandError) -> ProcessTree {
        do throws(SystemError) {
            return try ProcessTree(command, inGroup: parent?.group, input: input, environment: environment)
        } catch {
            // Its process group disappears with the supervisor.
            try checkParent()
            throw CommandError(
                description: "\(command[0]): \(error.reason).", exitStatus: error.code == ENOENT ? 127 : 126)
        }
    }

    /// Reaps ended processes, and passes the pending signals on to the others.
    mutating func passSignals(to processes: inout ProcessTree?) {
        while let signal = signals.next() {
            if signal == SIGCHLD { continue }
            if [SIGTERM, SIGINT, SIGHUP].contains(signal) { stopSignals.append(signal) }
            if signal != SIGINT || !isInForeground { processes?.send(signal) }
        }
        processes?.reap()
    }

    /// Whether the terminal sends the SIGINT of Ctrl-C to the command, too.
    private var isInForeground: Bool {
        let terminal = Descriptor(owning: open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NONBLOCK))
        return !terminal.isNone && tcgetpgrp(terminal.raw) == parent?.group ?? getpgrp()
    }

    /// Waits for a signal such as SIGCHLD, or for the waker. Negative milliseconds mean no limit.
    func wait(milliseconds: Int32 = -1, or waker: LoopWaker? = nil) {
        var sources = [signals.descriptor.raw, waker?.descriptor.raw ?? -1].map {
            pollfd(fd: $0, events: Int16(POLLIN), revents: 0)
        }
        poll(&sources, 2, milliseconds)
        waker?.clear()
    }

    /// Passes signals on until the command ends, or until `isInterrupted` returns true.
    ///
    /// - Parameters:
    ///   - processes: the command; nil if none has started yet.
    ///   - waker: has `isInterrupted` called again.
    ///   - isInterrupted: gets the ``stopSignals``.
    /// - Returns: the command's exit status; nil after an interruption.
    /// - Throws: `CommandError` if the supervisor was killed. The command has ended then.
    mutating func supervise(
        _ processes: inout ProcessTree?, wokenBy waker: LoopWaker? = nil,
        until isInterrupted: ([Int32]) -> Bool = { _ in false }
    ) throws(CommandError) -> Int32? {
        while true {
            passSignals(to: &processes)
            if let status = processes?.takeStatus() { return status }
            if parent?.hasEnded == true { end(&processes) }
            try checkParent()
            if isInterrupted(stopSignals) { return nil }
            wait(or: waker)
        }
    }

    /// Ends the command and all its descendants: SIGTERM, and SIGKILL after the grace time.
    mutating func end(_ processes: inout ProcessTree?) {
        let deadline = bootNanoseconds() + Self.graceNanoseconds
        processes?.send(SIGTERM)
        while bootNanoseconds() < deadline {
            passSignals(to: &processes)
            if processes?.running.isEmpty != false { break }
            wait(milliseconds: 100)
        }
        kill(&processes)
    }

    /// Sends SIGKILL until no process is left, because one may start another just then.
    ///
    /// It gives up after the grace time: a process that waits for a disk cannot be killed.
    mutating func kill(_ processes: inout ProcessTree?) {
        let deadline = bootNanoseconds() + Self.graceNanoseconds
        while bootNanoseconds() < deadline, processes?.send(SIGKILL) == true {
            wait(milliseconds: 100)
            passSignals(to: &processes)
        }
        processes?.reap()
    }
}

/// Reports a problem of background work once, and then its end.
struct OutageReport {
    private var isFailing = false

    mutating func failed(_ text: String) {
        if !isFailing { printError(text) }
        isFailing = true
    }

    mutating func succeeded(_ text: String) {
        if isFailing { printError(text) }
        isFailing = false
    }
}
