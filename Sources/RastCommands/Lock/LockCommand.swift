// `rast lock`: runs a command while it holds a lock, which is a key with a lease (http-api.md §4, cli.md).
internal import ArgumentParser
internal import Glibc
internal import RaftCore
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport
internal import RastSystem

struct LockCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lock",
        abstract: "Run a command while holding a lock.",
        usage: "rast lock [<options>] <name> -- <command> ...",
        discussion: """
            Creates the key lock/NAME with a lease, runs COMMAND, and releases the lock when the command \
            ends. Waiting clients name the holder on standard error, and get the lock in order. The command \
            finds a fencing token in RAST_LOCK_REVISION, which grows with each holder. Pass it to the \
            protected resource, which should refuse a smaller token than it has seen, because requests of an \
            earlier holder can arrive late.

            Signals are forwarded to the command. When it has ended, its descendants get SIGTERM, and \
            SIGKILL after --stop-timeout. The lock is held until they are gone, even if `rast lock` is \
            killed.

            If someone deletes the key, all these processes get SIGTERM at once. If no node answers, they \
            get it when a quarter of --ttl is left (at most 10 s), and SIGKILL before the lease can end. The \
            lease also runs while this machine is suspended. A waiting client survives outages.

            With --hold, the lock is held for at least that time after it was taken, even if the command or \
            the machine has ended. So a cron job runs on only one of several machines. A command that cannot \
            run (status 126 or 127) releases the lock at once. --quiet-if-held still warns of a lock that is \
            older than --hold. Choose a short duration: the timer pauses while the cluster is down.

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
    @Flag(help: "Exit with 0 and print nothing if the lock is held. Without --wait, do not wait.")
    var quietIfHeld = false
    @OptionGroup(title: "Cluster") var options: ClientOptions

    /// The lock's key, and the prefix of its queue.
    static func keys(of name: String) -> (key: [UInt8], queue: [UInt8]) {
        let keys = LockKeys(name: name)
        return (Array(keys.key.utf8), Array(keys.queue.utf8))
    }

    func run() throws {
        guard !name.isEmpty else { throw UsageError("NAME must not be empty.") }
        let key = try keyBytes("lock/\(name)", isWritten: true)
        let lease = try LeaseTerm(ttl)
        var held: UInt64 = 0
        if let hold {
            guard let time = interval(hold), (1_000...365 * 86_400_000).contains(time.milliseconds) else {
                throw UsageError("--hold expects a duration from 1s to 365d, not \"\(hold)\".")
            }
            held = time.nanoseconds
        }
        // Clients that wait would all run the job, one after the other.
        let timeout: UInt64? =
            try wait.map { try timeOption("--wait", $0) } ?? (hold != nil || quietIfHeld ? 0 : nil)
        var job = try JobOptions(program.command, program.stop)
        job.endsDescendants = true
        let client = try options.client()
        try CommandRunner.run(job, as: "lock-holder", grace: lease.grace / 2) { runner in
            var holder = LockHolder(client, name: name, lease, hold: held)
            defer { holder.release() }
            // Without --wait, wrong endpoints are reported, and not tried forever.
            if wait == nil { holder.outlastedOutages = .afterFirstAnswer }
            holder.reportsOutages = !quietIfHeld
            holder.reportsWait = !quietIfHeld
            if let revision = try holder.acquire(within: timeout, check: runner.checkStop) {
                return try holder.run(runner, revision: revision)
            }
            if quietIfHeld {
                if let warning = holder.describeOverrun() { printError("warning: \(warning)") }
                return .exited(0)
            }
            let other = holder.describeHolder().map { ": \($0)" } ?? ""
            throw StartFailure("the lock \(quoted(key)) is held by somebody else\(other).")
        }
    }
}

/// The lock could not be acquired, or was lost.
struct LockError: CommandFailure {
    let reason: String
    var exitStatus: Int32 = 3
    var description: String { reason }

    /// With the name of a lock, a denial names the grant for it.
    static func refused(_ response: ClientResponse, lock: String? = nil) -> LockError {
        let grant = lock.map {
            " An admin can allow it with `rast token update NAME --add-lock \(shellWord($0))`."
        }
        return LockError(
            reason: "\(response.endpoint): \(response.errorText)\(response.status == 403 ? grant ?? "" : "")",
            exitStatus: response.isDenied ? 1 : 3)
    }

    static let leaseEnded = LockError(reason: "the lease has ended: the lock is lost.")
    static let noAnswer = LockError(reason: "the lock is lost: no node renewed its lease in time.")
}
