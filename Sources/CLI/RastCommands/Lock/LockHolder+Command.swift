// Runs the command of `rast lock`, and ends it if the lock is lost.
internal import Glibc
internal import RastClientCore
internal import RastSystem

extension LockHolder {
    /// Runs the command, and keeps the lock until all its processes are gone. Ends them if the lock is lost.
    mutating func run(_ runner: CommandRunner, revision: UInt64) throws -> CommandEnd {
        // Do not start the command if the lease has ended meanwhile.
        if let loss = renew() { throw loss }
        setenv("RAST_LOCK_REVISION", "\(revision)", 1)
        let watchdog = try LeaseWatchdog(until: leaseValidUntil)
        defer { watchdog.disarm() }
        do {
            try runner.start()
        } catch {
            dropHold()
            throw error
        }
        while true {
            if let end = runner.end {
                // A shell reports in this way that it could not run a program.
                if end == .exited(126) || end == .exited(127) { dropHold() }
                return end
            }
            if let loss = renew() {
                // The command may have ended in time, while no node answered.
                if let end = runner.end, !watchdog.hasExpired { return end }
                end(runner, watchdog)
                throw loss
            }
            watchdog.extend(to: leaseValidUntil)
            refreshMembers()
            wait(for: runner)
        }
    }

    /// Keeps the lease alive. Returns an error if the command must not go on.
    private mutating func renew() -> LockError? {
        do {
            try keepAlive()
        } catch {
            return error as? LockError ?? (error is LeaseEnded ? .leaseEnded : keepAliveError)
        }
        return bootNanoseconds() + term.grace >= leaseValidUntil ? keepAliveError : nil
    }

    /// Waits for a change of the job, or until the lease must be checked.
    func wait(for runner: CommandRunner, until deadline: UInt64? = nil) {
        runner.wait(until: min(deadline ?? .max, bootNanoseconds() + min(term.ttl / 12, 1_000_000_000)))
    }

    /// Ends the command and all its descendants at once, because another client may get the lock.
    ///
    /// The lease is kept alive meanwhile, so that the processes get their time to stop. If that fails,
    /// SIGKILL comes before the lease can end.
    private mutating func end(_ runner: CommandRunner, _ watchdog: LeaseWatchdog) {
        // Somebody has revoked the lease. There is nothing left to protect, so the processes get their time.
        let isRevoked = lease == nil && bootNanoseconds() < leaseValidUntil && !watchdog.hasExpired
        while runner.end == nil {
            let limit = isRevoked ? .max : leaseValidUntil
            watchdog.extend(to: limit)
            runner.terminateAll(by: limit - min(limit, term.killMargin))
            wait(for: runner)
            if runner.end == nil, !watchdog.hasExpired { try? keepAlive() }
        }
    }
}
