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
        abstract: "Run a command while holding a distributed lock.",
        usage: "rast lock [<options>] <name> -- <command> ...",
        discussion: """
            Acquires the key lock/NAME, runs COMMAND, and releases the lock once the command and its child \
            processes have exited. If the lock is taken, prints the current holder and waits. Waiters \
            acquire the lock in arrival order.

            If the lock is lost, the command is terminated. RAST_LOCK_REVISION contains a fencing token, \
            which lets the protected resource reject late requests from an earlier holder.

            Manual: docs/guide/programs.md#hold-a-lock

            EXAMPLES:
              rast lock nightly -- ./report.sh --all
              rast lock leader --ttl 5s -- ./serve       fail over in about 5 seconds
              rast lock deploy --wait 0s -- make deploy  fail if the lock is taken
              rast lock daily --hold 10m -- ./job        skip if it ran in the last 10m

            EXIT STATUS: COMMAND's status (128 + N if killed by signal N), or 1 --wait timed out, 2 invalid \
            usage, 3 cluster unreachable or full, or lock lost, 126 or 127 COMMAND could not be run.
            """)

    @Argument(help: .value("name", "The lock's name, without the prefix lock/."))
    var name: String
    @OptionGroup var program: CommandArguments
    @Option(help: .time("How soon the lock expires if its holder stops responding, 2s to 1h."))
    var ttl = "10s"
    @Option(help: .time("How long to wait for the lock (default: forever, or 0s with --hold)."))
    var wait: String?
    @Option(
        help: .time("Keep the lock for at least this long, even if the command exits earlier, 1s to 365d."))
    var hold: String?
    @Flag(help: "Exit silently with 0 if the lock is taken. Does not wait unless you specify --wait.")
    var quietIfHeld = false
    @OptionGroup(title: "Cluster") var options: ClientOptions

    /// The lock's key, and the prefix of its queue.
    static func keys(of name: String) -> (key: [UInt8], queue: [UInt8]) {
        let keys = LockKeys(name: name)
        return (Array(keys.key.utf8), Array(keys.queue.utf8))
    }

    static func check(name: String) throws(UsageError) {
        if let refusal = LockKeys.refusal(name: name) { throw UsageError(refusal) }
    }

    func run() throws {
        try Self.check(name: name)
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
            let other = holder.otherHolder.map { ": \($0)" } ?? ""
            let state = holder.isReserved ? "reserved for an earlier waiter" : "held by somebody else"
            throw StartFailure("the lock \(quoted(key)) is \(state)\(other).")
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
            " An admin can allow it with `rast token update NAME --add-lock \(shellQuoted($0))`."
        }
        return LockError(
            reason: "\(response.endpoint): \(response.errorText)\(response.status == 403 ? grant ?? "" : "")",
            exitStatus: response.isDenied ? 1 : response.problem?.code == "bad_key" ? 2 : 3)
    }

    static let leaseEnded = LockError(reason: "the lock is lost: its lease expired or was revoked.")
    static let noAnswer = LockError(reason: "the lock is lost: no node renewed its lease in time.")
}
