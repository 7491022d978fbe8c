// Runs the command of `rast lock`, and ends it if the lock is lost.
internal import Glibc
internal import RastBlockingClient
internal import RastNetwork

extension LockHolder {
    /// Runs the command and returns its exit status. Ends the command if the lock is lost.
    mutating func run(_ command: [String], revision: UInt64) throws -> Int32 {
        do {
            // Do not start the command if the lease has ended meanwhile.
            try keepAlive()
            if isEnding { throw keepAliveError }
            let watchdog = try makeWatchdog()
            var processes = try start(command, revision)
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
        _ processes: inout ProcessTree, _ watchdog: LeaseWatchdog
    ) throws -> Int32 {
        while true {
            processes.reap()
            if let status = processes.status {
                watchdog.disarm()
                return status
            }
            // The terminal sends the SIGINT of Ctrl-C to the command, too.
            while let signal = signals.next() {
                if signal != SIGINT, signal != SIGCHLD { processes.send(signal) }
            }
            do {
                if parent?.hasEnded == true { throw LockError.abandoned }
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

    private func start(_ command: [String], _ revision: UInt64) throws(LockError) -> ProcessTree {
        setenv("RAST_LOCK_REVISION", "\(revision)", 1)
        do throws(SystemError) {
            return try ProcessTree(command, inGroup: parent?.group)
        } catch {
            // Its process group disappears with the supervisor.
            if parent?.hasEnded == true { throw .abandoned }
            throw LockError(
                reason: "\(command[0]): \(error.reason).", exitStatus: error.code == ENOENT ? 127 : 126)
        }
    }

    /// Waits for a signal, such as SIGCHLD, or until the lease must be checked.
    private func waitForSignal() {
        var signal = pollfd(fd: signals.descriptor.raw, events: Int16(POLLIN), revents: 0)
        poll(&signal, 1, Int32(min(term.ttlMilliseconds / 12, 1_000)))
    }

    /// Ends the command and all its descendants: SIGTERM, and SIGKILL after 10 s.
    ///
    /// The lease is kept alive meanwhile, so that no other client has the lock. If that fails, SIGKILL comes
    /// before the lease can end.
    private mutating func end(_ processes: inout ProcessTree, _ watchdog: LeaseWatchdog) {
        let deadline = bootNanoseconds() + 10_000_000_000
        // Somebody has revoked the lease. There is nothing left to protect, so the processes get their time.
        // If it ended by itself, the watchdog is about to expire.
        if lease == nil, bootNanoseconds() < leaseValidUntil, !watchdog.hasExpired { watchdog.disarm() }
        processes.send(SIGTERM)
        while bootNanoseconds() < deadline, !watchdog.hasExpired {
            processes.reap()
            if processes.running.isEmpty { return }
            while signals.next() != nil {}
            if lease != nil {
                // The key may be gone, but the lease still protects the time until its end.
                try? keepAlive()
                if bootNanoseconds() + term.killMargin >= leaseValidUntil { break }
                watchdog.extend(to: leaseValidUntil)
            }
            waitForSignal()
        }
        // Repeat, because a process may start another one just then. Give up after 10 s: a process that waits
        // for a disk cannot be killed, and the user must learn that the lock is lost.
        let last = bootNanoseconds() + 10_000_000_000
        while bootNanoseconds() < last, processes.send(SIGKILL) {
            processes.reap()
            while signals.next() != nil {}
            waitForSignal()
        }
    }
}
