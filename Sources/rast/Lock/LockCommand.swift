// `rast lock`: runs a command while it holds a lock, which is a key with a lease (http-api.md §4, cli.md).
internal import ArgumentParser
internal import Glibc
internal import RaftCore
internal import RastBlockingClient
internal import RastNetwork
internal import RastServer

struct LockCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lock",
        abstract: "Run a command while holding a lock.",
        discussion: """
            Creates the key lock/NAME with a lease, runs COMMAND, and releases the lock when the command \
            ends. Waiting clients get the lock in order. The command finds a fencing token in \
            RAST_LOCK_REVISION, which grows with each holder. Pass it to the protected resource, which \
            should refuse a smaller token than it has seen, because requests of an earlier holder can arrive \
            late.

            If someone deletes the key, the command and all its descendants get SIGTERM, and SIGKILL after \
            10 s. The same happens if `rast lock` itself is killed. If no node answers, they get SIGTERM \
            when a quarter of --ttl is left (at most 10 s), and SIGKILL before the lease can end. The time \
            that the machine was suspended counts. SIGTERM and SIGHUP are passed on to all of them.

            EXAMPLES:
              rast lock nightly -- ./report.sh --all
              rast lock leader --ttl 5s -- ./serve       another client takes over within about 5 s
              rast lock deploy --wait 0s -- make deploy  fail at once if the lock is held

            EXIT STATUS: that of the command (128 plus the signal number if a signal ended it), 1 the lock \
            was held for longer than --wait, 2 usage, 3 unreachable or lock lost, 126 or 127 the command \
            cannot run.
            """)

    @Argument(help: .value("name", "The lock's name."))
    var name: String
    @Argument(parsing: .postTerminator, help: .value("command", "The command, after --."))
    var command: [String] = []
    @Option(help: .time("How long the lock survives a holder that disappeared, 2s to 1h."))
    var ttl = "10s"
    @Option(help: .time("How long to wait for the lock (default: forever)."))
    var wait: String?
    @Option(help: .hidden)
    var parent: Int32?
    @OptionGroup(title: "Cluster") var options: ClientOptions

    /// The lock's key, and the prefix of its queue.
    static func keys(of name: String) -> (key: [UInt8], queue: [UInt8]) {
        (Array("lock/\(name)".utf8), Array("lock-queue/\(name)/".utf8))
    }

    func run() throws {
        guard !name.isEmpty else { throw UsageError("NAME expects at least one byte.") }
        let key = try keyBytes("lock/\(name)")
        guard !command.isEmpty else { throw UsageError("A COMMAND is expected after --.") }
        guard let time = interval(ttl), (2_000...3_600_000).contains(time.milliseconds) else {
            throw UsageError("--ttl expects a time from 2s to 1h, not \"\(ttl)\".")
        }
        var timeout: UInt64?
        if let wait {
            guard let time = interval(wait) else {
                throw UsageError("--wait expects a time such as 0s or 10m, not \"\(wait)\".")
            }
            timeout = time.nanoseconds
        }
        let lease = LeaseTerm(ttlMilliseconds: time.milliseconds)
        let signals = try SignalInbox(withHangUp: true, withChildren: true)
        if parent == nil, let status = LockSupervisor.run(signals, graceNanoseconds: lease.grace / 2) {
            throw ExitCode(status)
        }
        // Only the holder reads the credentials, which may come from a pipe.
        let client = try options.client()
        var holder = LockHolder(
            client, key: key, queue: Self.keys(of: name).queue, lease, signals: signals,
            parent: try parent.map { try ParentProcess($0) })
        defer { holder.release() }
        guard let revision = try holder.acquire(within: timeout) else {
            throw StartFailure("the lock \(quoted(key)) is held by somebody else.")
        }
        throw ExitCode(try holder.run(command, revision: revision))
    }
}

/// The lock could not be acquired, or was lost.
struct LockError: CommandFailure {
    let reason: String
    var exitStatus: Int32 = 3
    var description: String { reason }

    static func refused(_ response: ClientResponse) -> LockError {
        LockError(
            reason: "\(response.endpoint): \(response.errorText)",
            exitStatus: response.isDenied ? 1 : 3)
    }

    static let leaseEnded = LockError(reason: "the lease has ended: the lock is lost.")
    static let noAnswer = LockError(reason: "the lock is lost: no node answered in time.")
    static let abandoned = LockError(reason: "`rast lock` was killed: its command was ended.")
}
