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
        usage: "rast lock [<options>] <name> -- <command> ...",
        discussion: """
            Creates the key lock/NAME with a lease, runs COMMAND, and releases the lock when the command \
            ends. Waiting clients get the lock in order. The command finds a fencing token in \
            RAST_LOCK_REVISION, which grows with each holder. Pass it to the protected resource, which \
            should refuse a smaller token than it has seen, because requests of an earlier holder can arrive \
            late.

            If someone deletes the key, the command and all its descendants get SIGTERM, and SIGKILL after \
            10 s. The same happens if `rast lock` itself is killed. If no node answers, they get SIGTERM \
            when a quarter of --ttl is left (at most 10 s), and SIGKILL before the lease can end. The time \
            that the machine was suspended counts. Signals are passed on to all of them.

            With --hold, the lock stays for at least that time after it was taken, even if the command or \
            the machine has ended. So a cron job runs on only one of several machines.

            EXAMPLES:
              rast lock nightly -- ./report.sh --all
              rast lock leader --ttl 5s -- ./serve       a successor starts in about 5 s
              rast lock deploy --wait 0s -- make deploy  fail at once if the lock is held
              rast lock daily --hold 10m -- ./job        skip it if it ran in the last 10m

            EXIT STATUS: that of the command (128 plus the signal number if a signal ended it), 1 the lock \
            was held for longer than --wait, 2 usage, 3 unreachable or lock lost, 126 or 127 the command \
            cannot run.
            """)

    @Argument(help: .value("name", "The lock's name."))
    var name: String
    @OptionGroup var program: CommandArguments
    @Option(help: .time("How long the lock survives a holder that disappeared, 2s to 1h."))
    var ttl = "10s"
    @Option(help: .time("How long to wait for the lock (default: forever, or 0s with --hold)."))
    var wait: String?
    @Option(help: .time("Keep the lock at least this long, 1s to 365d."))
    var hold: String?
    @OptionGroup(title: "Cluster") var options: ClientOptions

    /// The lock's key, and the prefix of its queue.
    static func keys(of name: String) -> (key: [UInt8], queue: [UInt8]) {
        (Array("lock/\(name)".utf8), Array("lock-queue/\(name)/".utf8))
    }

    func run() throws {
        guard !name.isEmpty else { throw UsageError("NAME expects at least one byte.") }
        let key = try keyBytes("lock/\(name)", isWritten: true)
        let lease = try LeaseTerm(ttl)
        var held: UInt64 = 0
        if let hold {
            guard let time = interval(hold), (1_000...365 * 86_400_000).contains(time.milliseconds) else {
                throw UsageError("--hold expects a time from 1s to 365d, not \"\(hold)\".")
            }
            held = time.nanoseconds
        }
        // Clients that wait would all run the job, one after the other.
        var timeout: UInt64? = hold == nil ? nil : 0
        if let wait {
            guard let time = interval(wait) else {
                throw UsageError("--wait expects a time such as 0s or 10m, not \"\(wait)\".")
            }
            timeout = time.nanoseconds
        }
        let runner = try CommandRunner(program, grace: lease.grace / 2)
        // Only the holder reads the credentials, which may come from a pipe.
        let client = try options.client()
        var holder = LockHolder(
            client, key: key, queue: Self.keys(of: name).queue, lease, hold: held, runner: runner)
        defer { holder.release() }
        guard let revision = try holder.acquire(within: timeout) else {
            let other = holder.describeHolder().map { ": \($0)" } ?? ""
            throw StartFailure("the lock \(quoted(key)) is held by somebody else\(other).")
        }
        throw ExitCode(try holder.run(revision: revision))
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
}
