// `rast exec --one-at-a-time`: restarts under a lock, and keeps values that have failed from other instances.
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport
internal import RastSystem

/// The turns of one instance.
///
/// An instance is *on trial* from a start with new values, or from a failure, until its command has stayed
/// up. It holds the lock or waits for it meanwhile. So it tries the next values before any healthy instance.
final class RestartTurns {
    private var records: RolloutRecords
    private let prefixes: [[UInt8]]
    private let minUptime: UInt64
    /// Whether the command has got its values in a turn, or while others were trying theirs. Otherwise a
    /// failure has another cause, and `rast` exits.
    private(set) var isRollingOut = false
    /// Whether an exit with status 0 is a failure also while no rollout is under way.
    var isExitFailure = false
    /// A failure from before the last start of the command. Staying up with the same keys refutes it.
    private var earlierFailure: RestartTrial?
    /// How long the last bad values took to fail. A trial must last that much longer.
    private var failureDelay: UInt64 = 0
    /// Set while the command is down.
    private var failure: (trial: RestartTrial, isRecorded: Bool)?
    /// The keys that this instance has refused last.
    private var refused: RestartTrial?
    /// The revision of the last failure for which this instance has given up a turn.
    private var yieldedTo: UInt64?
    private var outage = OutageReport()

    private static let term = LeaseTerm(ttlMilliseconds: 10_000)
    private static let retryNanoseconds: UInt64 = 1_000_000_000
    /// A command that fails starts again with the same values after this time, counted from its last start.
    private static let restartPause: UInt64 = 60_000_000_000
    private static let failureDelayMax: UInt64 = 60_000_000_000

    /// The command needs no restart any more, or must not have one.
    private struct TurnCancelled: Error {}
    private struct TrialEnded: Error {}

    /// Without `lock`, the lock is named after the first prefix.
    init(_ client: ClusterClient, lock: String?, prefixes: [[UInt8]], minUptime: UInt64) throws(UsageError) {
        let folder = prefixes[0].last == UInt8(ascii: "/") ? prefixes[0].dropLast() : prefixes[0][...]
        let name = lock ?? "restart/\(String(decoding: folder, as: UTF8.self))"
        try LockCommand.check(name: name)
        _ = try keyBytes("lock-queue/\(name)/\(UInt64.max)", isWritten: true)
        let (key, queue) = LockCommand.keys(of: name)
        if let prefix = prefixes.first(where: { key.starts(with: $0) || queue.starts(with: $0) }) {
            throw UsageError(
                "--one-at-a-time needs a PREFIX that does not include its lock's keys, not \(quoted(prefix))."
            )
        }
        records = RolloutRecords(client: client, lock: name)
        self.prefixes = prefixes
        self.minUptime = minUptime
    }

    /// Finds out whether the instance starts during a rollout. Reports a missing grant now, and not at the
    /// first change.
    func begin(mayLackLeader: Bool) throws {
        do {
            earlierFailure = try noteRollout()
        } catch is ClientError where mayLackLeader {
            return
        }
    }

    /// Returns the last failure.
    private func noteRollout() throws -> RestartTrial? {
        let failed = try records.read(.failed)
        isRollingOut = try failed?.stopsRollout == true || records.read(.trial) != nil
        if let failed { noteDelay(of: failed) }
        return failed
    }

    private func noteDelay(of failed: RestartTrial) {
        guard failed.hasFailed else { return }
        failureDelay = min(failed.uptimeMilliseconds, Self.failureDelayMax / 1_000_000) * 1_000_000
    }

    /// Restarts the command in turns. Returns when it has ended for good.
    func follow(_ service: RestartedCommand) throws {
        let runner = service.runner
        var savesAt = isRollingOut ? nil : provenAt(service)
        if isRollingOut { try prove(service) }
        while true {
            guard let end = runner.commandEnd else {
                let recoveryAt = advanceRecovery(service)
                if savesAt.map({ $0 <= bootNanoseconds() }) == true {
                    service.saveFallback()
                    savesAt = nil
                }
                if service.takeChange() == nil {
                    runner.wait(
                        until: [service.follower.settlesAt, recoveryAt, savesAt].compactMap { $0 }.min())
                } else {
                    try restart(service)
                }
                continue
            }
            if runner.isStopping { return }
            if end == .exited(0), !isExitFailure, !isBeingRolledOut(service) {
                guard isRollingOut else { return }
                // The next instance may be just before its turn.
                recordExit(of: service)
                return printError(
                    "\(runner.name) exited with status 0, so rast exits. With --exit-is-failure, it would "
                        + "wait for other values.")
            }
            if !isRollingOut { _ = try? noteRollout() }
            guard isRollingOut else { return recordExit(of: service) }
            try prove(service)
        }
    }

    /// Outdated keys need no record, which would replace that of the current ones.
    private func recordExit(of service: RestartedCommand) {
        guard service.takeChange() == nil, service.follower.settlesAt == nil else { return }
        _ = try? records.addFailure(endedTrial(of: service))
    }

    /// Whether another instance is trying the command's keys, or has failed with them.
    private func isBeingRolledOut(_ service: RestartedCommand) -> Bool {
        guard isRollingOut else { return false }
        let own = RestartTrial(service.appliedKeys, prefixes: prefixes)
        if (try? records.read(.trial))?.hasKeys(of: own) == true { return true }
        return (try? records.read(.failed)).map { $0.stopsRollout && $0.hasKeys(of: own) } == true
    }

    /// The record of a command that has just ended.
    private func endedTrial(of service: RestartedCommand) -> RestartTrial {
        var trial = RestartTrial(service.appliedKeys, prefixes: prefixes)
        let uptime = bootNanoseconds() - service.startedAt
        // --min-uptime is enough to notice an earlier failure.
        trial.uptimeMilliseconds = uptime < minUptime ? 0 : uptime / 1_000_000
        return trial
    }

    /// Lets the rollout go on after a single failure, once the command has run twice as long with the same
    /// keys. Returns when to call it again.
    private func advanceRecovery(_ service: RestartedCommand) -> UInt64? {
        guard var failed = earlierFailure, let revision = failed.revision, !failed.isRepeated,
            !failed.isRecovered, failed.hasKeys(of: RestartTrial(service.appliedKeys, prefixes: prefixes))
        else { return nil }
        let uptime = min(failed.uptimeMilliseconds, UInt64(UInt32.max)) * 1_000_000
        let recoveryAt = service.startedAt + 2 * max(uptime, minUptime)
        if bootNanoseconds() < recoveryAt { return recoveryAt }
        failed.isRecovered = true
        do {
            // An instance that was ended after its failure has left its trial.
            try records.remove(.trial) { $0.instance == failed.instance && $0.hasKeys(of: failed) }
            try records.write(.failed, failed, if: .revision(revision))
        } catch {
            findEndpoints(by: service.follower)
            return bootNanoseconds() + Self.retryNanoseconds
        }
        earlierFailure = nil
        return nil
    }

    private func newHolder() -> LockHolder {
        var holder = LockHolder(records.client, name: records.lock, Self.term)
        // The next attempt may have other endpoints.
        holder.outlastedOutages = .never
        return holder
    }

    /// Turns to other members if the endpoints have failed.
    private func findEndpoints(by follower: KeyFollower) {
        try? follower.refresh()
        records.client = follower.client
    }

    // A turn ----------------------------------------------------------------------------------------------

    /// Takes a turn for a change of the keys. If it returns without one, the caller calls again.
    private func restart(_ service: RestartedCommand) throws {
        let runner = service.runner
        var holder = newHolder()
        defer { holder.release() }
        do {
            _ = try holder.acquire(within: nil) { _ = try nextTrial(service, hasLock: false) }
            try service.follower.refresh()
            let trial = try nextTrial(service, hasLock: true)
            try holder.keepAlive()
            try records.write(.trial, trial)
            outage.succeeded("\(runner.name) has its turn.")
        } catch {
            if !(error is TurnCancelled) {
                outage.failed("\(runner.name) cannot start its rolling restart; retrying", because: error)
                findEndpoints(by: service.follower)
            }
            holder.release()
            if runner.commandEnd == nil { runner.wait(until: bootNanoseconds() + Self.retryNanoseconds) }
            return
        }
        guard service.stop() else { return endTrial(service, &holder, hasStayedUp: false, hasLock: true) }
        while runner.end == nil { wait(for: service, &holder) }
        if runner.isStopping { return endTrial(service, &holder, hasStayedUp: false, hasLock: true) }
        isRollingOut = true
        start(service)
        try prove(service, &holder, hasLock: true)
    }

    /// The trial that this instance would make. Throws ``TurnCancelled`` if it should make none.
    private func nextTrial(_ service: RestartedCommand, hasLock: Bool) throws -> RestartTrial {
        guard service.runner.commandEnd == nil, let keys = service.takeChange() else { throw TurnCancelled() }
        let own = RestartTrial(keys, prefixes: prefixes)
        let failed = try records.read(.failed)
        if let failed { noteDelay(of: failed) }
        // Instances may differ in further prefixes. A restart for those spreads none of the shared keys.
        let applied = RestartTrial(service.appliedKeys, prefixes: prefixes)
        func isSpread(_ other: RestartTrial) -> Bool { other.hasKeys(of: own) && !other.hasKeys(of: applied) }
        var obstacle = failed.flatMap { !$0.isRecovered && isSpread($0) ? $0 : nil }
        // A trial whose instance has lost the lock has not succeeded.
        if obstacle == nil, let other = try records.read(.trial), isSpread(other),
            other.hasFailed || hasLock || other.revision == refused?.revision
        {
            obstacle = other
        }
        guard let obstacle else {
            // These keys may still have the bad value, so the failed instance in the queue goes first.
            guard hasLock, let failed, failed.stopsRollout, !failed.hasKeys(of: own),
                exchange(&yieldedTo, with: failed.revision) != failed.revision
            else { return own }
            throw TurnCancelled()
        }
        if refused?.hasKeys(of: own) != true {
            printError(
                "\(service.runner.name) keeps its old values, because \(obstacle.instance) failed "
                    + "with the new values.")
        }
        refused = obstacle
        throw TurnCancelled()
    }

    // A trial ---------------------------------------------------------------------------------------------

    private func prove(_ service: RestartedCommand) throws {
        var holder = newHolder()
        defer { holder.release() }
        try prove(service, &holder, hasLock: false)
    }

    /// Starts the command again after each failure, until it has stayed up. That needs no lock, because the
    /// instance is down anyway. The lock keeps the others waiting.
    private func prove(_ service: RestartedCommand, _ holder: inout LockHolder, hasLock: Bool) throws {
        var hasLock = hasLock
        while advanceTrial(service, hasLock: hasLock) {
            if !hasLock {
                do {
                    _ = try holder.acquire(within: nil) {
                        if !advanceTrial(service, hasLock: false) { throw TrialEnded() }
                    }
                    hasLock = true
                    continue
                } catch is TrialEnded {
                    break
                } catch {
                    findEndpoints(by: service.follower)
                }
            }
            wait(
                for: service, &holder, until: failure == nil ? provenAt(service) : service.follower.settlesAt)
            if holder.lease == nil { (holder, hasLock) = (newHolder(), false) }
        }
        if failure != nil { try service.runner.checkStop() }
        // A liveness probe may have stopped it for these values, so its record stays.
        if !service.runner.isStopping { endTrial(service, &holder, hasStayedUp: true, hasLock: hasLock) }
    }

    private func provenAt(_ service: RestartedCommand) -> UInt64 {
        service.startedAt + minUptime + failureDelay
    }

    /// Returns false once the command has stayed up, or `rast` must stop.
    private func advanceTrial(_ service: RestartedCommand, hasLock: Bool) -> Bool {
        let runner = service.runner
        let (end, keys) = (runner.commandEnd, service.takeKeys())
        if runner.isStopping { return false }
        if failure == nil {
            guard let end else { return bootNanoseconds() < provenAt(service) }
            let seconds = (bootNanoseconds() - service.startedAt) / 1_000_000_000
            noteFailure(service, "\(runner.name) exited with \(end), \(seconds) s after its start.")
        }
        guard let (failed, isRecorded) = failure else { return true }
        let next = keys.map { RestartTrial($0, prefixes: prefixes) }
        let hasOtherKeys = next?.hasKeys(of: failed) == false
        // The failure of outdated keys must not replace that of the current ones.
        if !isRecorded, !hasOtherKeys || next.flatMap({ try? records.read(.failed)?.hasKeys(of: $0) }) != true
        {
            earlierFailure = try? records.addFailure(failed)
            failure?.isRecorded = earlierFailure != nil
            if earlierFailure == nil { findEndpoints(by: service.follower) }
        }
        guard runner.end != nil, hasOtherKeys || bootNanoseconds() >= service.startedAt + Self.restartPause
        else { return true }
        if let next, hasOtherKeys, hasLock { _ = try? records.write(.trial, next) }
        start(service)
        return true
    }

    private func start(_ service: RestartedCommand) {
        failure = nil
        do { try service.start() } catch {
            if !service.runner.isStopping { noteFailure(service, "\(error)") }
        }
    }

    private func noteFailure(_ service: RestartedCommand, _ sentence: String) {
        var trial = endedTrial(of: service)
        trial.hasFailed = true
        noteDelay(of: trial)
        failure = (trial, false)
        printError(
            "\(sentence) It starts again when the keys change, or a minute after that start. No other "
                + "instance restarts with these values meanwhile.")
    }

    /// A lost lock does not end the command: the records still hold the others back.
    private func wait(
        for service: RestartedCommand, _ holder: inout LockHolder, until deadline: UInt64? = nil
    ) {
        holder.wait(for: service.runner, until: deadline)
        try? holder.keepAlive()
    }

    private func endTrial(
        _ service: RestartedCommand, _ holder: inout LockHolder, hasStayedUp: Bool, hasLock: Bool
    ) {
        let own = RestartTrial(service.appliedKeys, prefixes: prefixes)
        func isOutdated(_ other: RestartTrial) -> Bool {
            hasStayedUp && service.takeChange() == nil && other.sharesPrefix(with: own)
                && !other.hasKeys(of: own)
        }
        if hasStayedUp { service.saveFallback() }
        failureDelay = 0
        while true {
            do {
                try records.remove(.failed, if: isOutdated)
                // Another instance may have got the lock after this one has lost it.
                return try records.remove(.trial) { other in
                    // With the lock, this instance has completed the trial of one that has ended.
                    other.instance == own.instance || isOutdated(other)
                        || hasStayedUp && hasLock && holder.lease != nil && other.hasKeys(of: own)
                }
            } catch {
                guard service.runner.commandEnd == nil, !service.runner.isStopping else { return }
                findEndpoints(by: service.follower)
                wait(for: service, &holder)
            }
        }
    }
}
