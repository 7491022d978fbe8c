// Runs the command of `rast lock`, and ends it if the lock is lost.
internal import Glibc
internal import RastBlockingClient
internal import RastNetwork

extension LockHolder {
    /// Runs the command and returns its exit status. Ends the command if the lock is lost.
    mutating func run(revision: UInt64) throws -> Int32 {
        do {
            // Do not start the command if the lease has ended meanwhile.
            try keepAlive()
            if isEnding { throw keepAliveError }
            setenv("RAST_LOCK_REVISION", "\(revision)", 1)
            let watchdog = try makeWatchdog()
            var processes: ProcessTree? = try runner.start()
            return try supervise(&processes, watchdog)
        } catch is LeaseEnded {
            throw LockError.leaseEnded
        } catch is ClientError {
            throw keepAliveError
        }
    }

    /// Whether too little of the lease is left for the command to go on.
    private var isEnding: Bool { bootNanoseconds() + term.grace >= leaseValidUntil }

    private mutating func supervise(
        _ processes: inout ProcessTree?, _ watchdog: LeaseWatchdog
    ) throws -> Int32 {
        while true {
            runner.passSignals(to: &processes)
            if let status = processes?.takeStatus() {
                watchdog.disarm()
                return status
            }
            do {
                try runner.checkParent()
                try keepAlive()
                if isEnding { throw keepAliveError }
                watchdog.extend(to: leaseValidUntil)
            } catch {
                end(&processes, watchdog)
                throw error
            }
            waitForSignal()
        }
    }

    private func makeWatchdog() throws(LockError) -> LeaseWatchdog {
        do throws(SystemError) {
            return try LeaseWatchdog(until: leaseValidUntil)
        } catch {
            throw LockError(reason: "\(error.description).", exitStatus: 1)
        }
    }

    /// Waits for a signal, such as SIGCHLD, or until the lease must be checked.
    private func waitForSignal() { runner.wait(milliseconds: Int32(min(term.ttlMilliseconds / 12, 1_000))) }

    /// Ends the command and all its descendants: SIGTERM, and SIGKILL after 10 s.
    ///
    /// The lease is kept alive meanwhile, so that no other client has the lock. If that fails, SIGKILL comes
    /// before the lease can end.
    private mutating func end(_ processes: inout ProcessTree?, _ watchdog: LeaseWatchdog) {
        let deadline = bootNanoseconds() + CommandRunner.graceNanoseconds
        // Somebody has revoked the lease. There is nothing left to protect, so the processes get their time.
        // If it ended by itself, the watchdog is about to expire.
        if lease == nil, bootNanoseconds() < leaseValidUntil, !watchdog.hasExpired { watchdog.disarm() }
        processes?.send(SIGTERM)
        while bootNanoseconds() < deadline, !watchdog.hasExpired {
            while runner.signals.next() != nil {}
            processes?.reap()
            if processes?.running.isEmpty != false { return }
            if lease != nil {
                // The key may be gone, but the lease still protects the time until its end.
                try? keepAlive()
                if bootNanoseconds() + term.killMargin >= leaseValidUntil { break }
                watchdog.extend(to: leaseValidUntil)
            }
            waitForSignal()
        }
        runner.kill(&processes)
    }
}
