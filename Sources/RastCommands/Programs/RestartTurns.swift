// `rast exec --one-at-a-time`: restarts under a lock, and keeps values that have failed from other instances.
internal import RastBlockingClient
internal import RastNetwork
internal import RastProgram

/// The turns of one instance.
///
/// An instance whose command fails keeps the lock, and is the first to try the next values. So a series of
/// bad values still stops only one instance.
final class RestartTurns {
    private var client: ClusterClient
    private let lock: String
    /// The key of the ``RestartTrial``. It lies in the lock's queue, so the grant for the lock covers it.
    private let trialPath: [UInt8]
    private let prefixes: [[UInt8]]
    private let minUptime: UInt64
    /// The revision of a trial that is known to have failed.
    private var failedRevision: UInt64?
    private var outage = OutageReport()

    private static let term = LeaseTerm(ttlMilliseconds: 10_000)
    private static let retryNanoseconds: UInt64 = 1_000_000_000

    /// The command needs no restart any more, or must not have one.
    private struct TurnCancelled: Error {}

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
        self.client = client
        self.lock = name
        trialPath = keyPath(queue + "trial".utf8)
        self.prefixes = prefixes
        self.minUptime = minUptime
    }

    /// Reports a missing grant at the start, and not at the first change.
    func checkGrant() throws { _ = try readTrial() }

    /// Takes a turn for a change of the keys. If it returns without one, the caller calls again.
    func restart(_ service: RestartedCommand) throws {
        var holder = LockHolder(client, name: lock, Self.term)
        // The next attempt may have other endpoints.
        holder.outlastedOutages = .never
        defer { holder.release() }
        let trial: RestartTrial
        do {
            trial = try awaitTurn(service, &holder)
            outage.succeeded("\(service.runner.name) has its turn.")
        } catch {
            if !(error is TurnCancelled) {
                outage.failed("\(service.runner.name) cannot take its turn, and rast keeps trying: \(error)")
                findEndpoints(by: service.follower)
            }
            holder.release()
            service.runner.wait(until: bootNanoseconds() + Self.retryNanoseconds)
            return
        }
        try takeTurn(service, &holder, first: trial)
    }

    /// Turns to other members if the endpoints have failed.
    private func findEndpoints(by follower: KeyFollower) {
        try? follower.refresh()
        client = follower.client
    }

    /// Gets the lock, and records the trial.
    private func awaitTurn(_ service: RestartedCommand, _ holder: inout LockHolder) throws -> RestartTrial {
        _ = try holder.acquire(within: nil) { _ = try nextTrial(service, hasLock: false) }
        try service.follower.refresh()
        let trial = try nextTrial(service, hasLock: true)
        try holder.keepAlive()
        try write(trial)
        return trial
    }

    /// The trial that this instance would make. Throws ``TurnCancelled`` if it should make none.
    private func nextTrial(_ service: RestartedCommand, hasLock: Bool) throws -> RestartTrial {
        guard service.runner.commandEnd == nil, let keys = service.takeChange() else { throw TurnCancelled() }
        let own = RestartTrial(keys, prefixes: prefixes)
        // A trial whose instance has lost the lock has not succeeded.
        guard let other = try readTrial(), other.hasKeys(of: own),
            other.hasFailed || hasLock || other.revision == failedRevision
        else { return own }
        if other.revision != failedRevision {
            printError(
                "\(service.runner.name) keeps its old values until the keys change again: \(other.instance) "
                    + "has not stayed up with the new ones.")
        }
        failedRevision = other.revision
        throw TurnCancelled()
    }

    /// Restarts the command, and again after each change until it stays up.
    private func takeTurn(_ service: RestartedCommand, _ holder: inout LockHolder, first: RestartTrial) throws
    {
        let runner = service.runner
        // A lost lock does not end the command: the trial's key still holds the others back.
        func wait(until deadline: UInt64? = nil) {
            holder.wait(for: runner, until: deadline)
            try? holder.keepAlive()
        }
        var trial = first
        if service.stop() {
            while runner.end == nil { wait() }
            while !runner.isStopping, let failure = failureOfStart(service, wait: wait) {
                while runner.end == nil { wait() }
                printError("\(failure) It starts again when the keys change. The other instances wait.")
                trial.hasFailed = true
                var isRecorded = false
                while service.takeKeys().map({ RestartTrial($0, prefixes: prefixes).hasKeys(of: trial) })
                    != false
                {
                    isRecorded = isRecorded || (try? write(trial)) != nil
                    if !isRecorded { findEndpoints(by: service.follower) }
                    try runner.checkStop()
                    wait(until: service.follower.settlesAt)
                }
                trial = RestartTrial(service.wanted.keys, prefixes: prefixes)
                try? write(trial)
            }
        }
        while (try? removeTrial()) == nil, runner.commandEnd == nil, !runner.isStopping {
            findEndpoints(by: service.follower)
            wait()
        }
    }

    /// Starts the command. Returns a sentence if it does not stay up.
    private func failureOfStart(_ service: RestartedCommand, wait: (UInt64?) -> Void) -> String? {
        let runner = service.runner
        do {
            try service.start()
        } catch {
            return runner.isStopping ? nil : "\(error)"
        }
        let deadline = bootNanoseconds() + minUptime
        while runner.commandEnd == nil, !runner.isStopping, bootNanoseconds() < deadline { wait(deadline) }
        guard let end = runner.commandEnd, !runner.isStopping else { return nil }
        return "\(runner.name) has ended with \(end) soon after its start with the new values."
    }

    // The trial's key -------------------------------------------------------------------------------------

    private func readTrial() throws -> RestartTrial? {
        RestartTrial(try send(.read(trialPath), orStatus: 404))
    }

    private func write(_ trial: RestartTrial) throws {
        var request = ClientRequest.write(.put, trialPath)
        request.attach(json: trial.json)
        _ = try send(request)
    }

    /// Leaves the trial of another instance, which has got the lock after this one has lost it.
    private func removeTrial() throws {
        guard let found = try readTrial(), found.instance == RestartTrial.thisInstance,
            let revision = found.revision
        else { return }
        var request = ClientRequest.write(.delete, trialPath)
        WriteCondition.revision(revision).apply(to: &request)
        _ = try send(request, orStatus: 412)
    }

    private func send(_ request: ClientRequest, orStatus status: Int? = nil) throws -> ClientResponse {
        let response = try client.send(request)
        guard response.isSuccess || response.status == status else {
            throw LockError.refused(response, lock: lock)
        }
        return response
    }
}
