// `rast exec --one-at-a-time`: restarts under a lock, and keeps values that have failed from other instances.
internal import RastBlockingClient
internal import RastNetwork
internal import RastProgram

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
    /// How long the last bad values took to fail. A trial must last that much longer.
    private var failureDelay: UInt64 = 0
    /// Set while the command is down.
    private var failure: (trial: RestartTrial, isRecorded: Bool)?
    /// The keys that this instance has refused last.
    private var refused: RestartTrial?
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
        guard !name.isEmpty else { throw UsageError("--lock expects a name of at least one byte.") }
        _ = try keyBytes("lock-queue/\(name)/\(UInt64.max)", isWritten: true)
        let (key, queue) = LockCommand.keys(of: name)
        if let prefix = prefixes.first(where: { key.starts(with: $0) || queue.starts(with: $0) }) {
            throw UsageError("--one-at-a-time needs a PREFIX without its lock's keys, not \(quoted(prefix)).")
        }
        records = RolloutRecords(client: client, lock: name)
        self.prefixes = prefixes
        self.minUptime = minUptime
    }

    /// Finds out whether the instance starts during a rollout. Reports a missing grant now, and not at the
    /// first change.
    func begin(mayLackLeader: Bool) throws {
        do {
            try noteRollout()
        } catch is ClientError where mayLackLeader {
            return
        }
    }

    private func noteRollout() throws {
        let failed = try records.read(.failed)
        isRollingOut = try failed?.hasFailed == true || records.read(.trial) != nil
        if let failed { noteDelay(of: failed) }
    }

    private func noteDelay(of failed: RestartTrial) {
        guard failed.hasFailed else { return }
        failureDelay = min(failed.uptimeMilliseconds, Self.failureDelayMax / 1_000_000) * 1_000_000
    }

    /// Restarts the command in turns. Returns when it has ended for good.
    func follow(_ service: RestartedCommand) throws {
        let runner = service.runner
        if isRollingOut { try prove(service) }
        while true {
            guard let end = runner.commandEnd else {
                if service.takeChange() == nil {
                    runner.wait(until: service.follower.settlesAt)
                } else {
                    try restart(service)
                }
                continue
            }
            if runner.isStopping || end == .exited(0) { return }
            if !isRollingOut { try? noteRollout() }
            guard isRollingOut else {
                try? records.write(.failed, RestartTrial(service.appliedKeys, prefixes: prefixes))
                return
            }
            try prove(service)
        }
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
                outage.failed("\(runner.name) cannot take its turn, and rast keeps trying: \(error)")
                findEndpoints(by: service.follower)
            }
            holder.release()
            if runner.commandEnd == nil { runner.wait(until: bootNanoseconds() + Self.retryNanoseconds) }
            return
        }
        guard service.stop() else { return endTrial(service, &holder, hasStayedUp: false) }
        while runner.end == nil { wait(for: service, &holder) }
        isRollingOut = true
        if !runner.isStopping { start(service) }
        try prove(service, &holder, hasLock: true)
    }

    /// The trial that this instance would make. Throws ``TurnCancelled`` if it should make none.
    private func nextTrial(_ service: RestartedCommand, hasLock: Bool) throws -> RestartTrial {
        guard service.runner.commandEnd == nil, let keys = service.takeChange() else { throw TurnCancelled() }
        let own = RestartTrial(keys, prefixes: prefixes)
        let failed = try records.read(.failed)
        if let failed { noteDelay(of: failed) }
        var obstacle = failed?.hasKeys(of: own) == true ? failed : nil
        // A trial whose instance has lost the lock has not succeeded.
        if obstacle == nil, let other = try records.read(.trial), other.hasKeys(of: own),
            other.hasFailed || hasLock || other.revision == refused?.revision
        {
            obstacle = other
        }
        guard let obstacle else { return own }
        if refused?.hasKeys(of: own) != true {
            printError(
                "\(service.runner.name) keeps its old values until the keys change again: "
                    + "\(obstacle.instance) has not stayed up with the new ones.")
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
        endTrial(service, &holder, hasStayedUp: !service.runner.isStopping)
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
            noteFailure(service, "\(runner.name) has ended with \(end), \(seconds) s after its start.")
        }
        guard let (failed, isRecorded) = failure else { return true }
        let next = keys.map { RestartTrial($0, prefixes: prefixes) }
        let hasOtherKeys = next?.hasKeys(of: failed) == false
        if !isRecorded, !hasOtherKeys {
            failure?.isRecorded = (try? records.write(.failed, failed)) != nil
            if failure?.isRecorded != true { findEndpoints(by: service.follower) }
        }
        guard runner.end != nil, hasOtherKeys || bootNanoseconds() >= service.startedAt + Self.restartPause
        else { return true }
        if let next, hasOtherKeys, hasLock { try? records.write(.trial, next) }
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
        var trial = RestartTrial(service.appliedKeys, prefixes: prefixes)
        let uptime = bootNanoseconds() - service.startedAt
        // --min-uptime is enough to notice an earlier failure.
        (trial.hasFailed, trial.uptimeMilliseconds) = (true, uptime < minUptime ? 0 : uptime / 1_000_000)
        noteDelay(of: trial)
        failure = (trial, false)
        printError(
            "\(sentence) It starts again when the keys change, or a minute after that start. No other "
                + "instance restarts with these values.")
    }

    /// A lost lock does not end the command: the records still hold the others back.
    private func wait(
        for service: RestartedCommand, _ holder: inout LockHolder, until deadline: UInt64? = nil
    ) {
        holder.wait(for: service.runner, until: deadline)
        try? holder.keepAlive()
    }

    private func endTrial(_ service: RestartedCommand, _ holder: inout LockHolder, hasStayedUp: Bool) {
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
                return try records.remove(.trial) { $0.instance == own.instance || isOutdated($0) }
            } catch {
                guard service.runner.commandEnd == nil, !service.runner.isStopping else { return }
                findEndpoints(by: service.follower)
                wait(for: service, &holder)
            }
        }
    }
}
