// Acquires a lock on behalf of a client: `POST /lock/{name}` and `POST /election/{name}` (http-api.md §4).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastKeyValue
internal import RastService
internal import RastWire

/// Runs the lock protocol on the client's own node, with ordinary keys and leases.
///
/// A contender that finds the lock busy *joins* the queue by creating a key with a lease, which is its
/// *place*. It waits until no older place exists, and then *takes* the lock: one write creates the lock's key
/// and deletes the place. Only that creation provides mutual exclusion; the queue provides the order. Each
/// waiter subscribes to the place just ahead of its own, and the first to the lock's key, so a release wakes
/// one waiter.
///
/// The call *reports* its place to the leader when it begins, and every 2 s. The leader ends a place that has
/// no report for 10 s (`PlaceClock`). It cannot do that in format 10, whose members may send no reports. So
/// if the client asks for a TTL above 10 s, the place gets a *waiting lease* of 10 s. The requested lease is
/// granted once the waiter is first in line, so that the handover does not wait for it.
///
/// Any step can fail with an unknown outcome, and a client with its own lease may repeat its request on
/// another node while this one is still open. The call therefore does not remember how far it has come.
/// Whenever it wakes up or is in doubt, it reads the store, and derives the next step from the keys of its
/// leases. Every step except a grant is safe to repeat, and a surplus lease has no keys.
///
/// For example, lease 7 holds `lock/a`. A request with `wait=1m&ttl=6s` is granted lease 9, creates
/// `lock-queue/a/9`, and subscribes to `lock/a`. It renews its lease every 2 s. Revoking lease 7 wakes the
/// call. It takes the lock, renews its lease once more, and responds. With the release, that makes four log
/// entries, however long the queue is. Granting and revoking a waiting lease makes six.
final class LockCall: CallHandler {
    private enum State {
        /// It reads the store, or waits for a key to change.
        case watching
        /// It waits before it starts over after a failure.
        case pausing
        case executing(LockStep)
        /// It has the lock, and renews the lease so that the client gets the full TTL.
        case confirming(lease: UInt64, fence: Revision)
        /// Its time is over, and it revokes the lease of its place before it says so.
        case withdrawing(lease: UInt64, LockObstacle, Revision)
    }

    private let lock: LockRequest
    private let arrivedAt: UInt64
    private let deadline: UInt64
    private var state = State.watching
    /// The lease for the lock's key. Nil while the node is still to grant one.
    private var lease: UInt64?
    private var waitingLease: UInt64?
    private var ttlMilliseconds: UInt64
    /// When the present step was sent. A lease counts from then at the earliest.
    private var stepSentAt: UInt64 = 0
    private var renewAt = UInt64.max
    /// When the leader last learned from this call that it waits.
    private var reportedAt: UInt64?
    /// Whether it had a place when it last read the store.
    private var hasPlace = false
    /// Whether it has had a place, which is worth keeping through failures.
    private var hasJoined = false
    /// Whether an attempt to take the lock has ended without a result.
    private var mayHaveTaken = false

    /// Half of the silence after which the leader considers a place overdue.
    private static let reportInterval = Interval.milliseconds(2_000)

    private init(_ lock: LockRequest, at now: UInt64) {
        self.lock = lock
        arrivedAt = now
        deadline = now + .milliseconds(lock.waitMilliseconds)
        lease = lock.lease
        ttlMilliseconds = lock.ttlMilliseconds
    }

    static func start(_ call: borrowing CallContext) throws(Refusal) {
        let (body, bytes) = (call.body, call.body.bytes)
        let lock = try LockRequest(
            call.request, key: call.key.copied, value: bytes.span.extracting(body.range))
        if call.isFromPeer {
            guard let lease = lock.lease else { throw .badRequest("A forwarded report needs a lease.") }
            return LockStep.report(lease: lease).send(for: lock, call)
        }
        let handler = LockCall(lock, at: call.now)
        guard call.changes.mayWait(on: nil) else { return }
        guard call.reserve(parsedBytes: 0, isLasting: handler.waits) else { throw .bodyMemoryFull }
        call.handler = handler
        handler.begin(call)
    }

    private var queue: LockQueue { lock.queue }
    private var waits: Bool { lock.waitMilliseconds > 0 }
    /// Whether the node grants, renews and revokes the leases.
    private var managesLease: Bool { lock.lease == nil }
    private var needsWaitingLease: Bool {
        managesLease && lock.ttlMilliseconds > LockRequest.waitingMillisecondsMax
    }
    private var placeLease: UInt64? { needsWaitingLease ? waitingLease : lease }

    var needsCleanup: Bool { true }
    /// It can revoke a lease only once it knows its id.
    var outlivesClient: Bool { if case .executing(.grant) = state { true } else { false } }
    var hasLastingWrite: Bool { mayHaveTaken && !managesLease }

    func checkRights(_ call: borrowing CallContext) throws(Refusal) {
        try call.caller?.token?.require(.key(queue.key, .readAndWrite))
    }

    // Events ----------------------------------------------------------------------------------------------

    /// Starts over from a state that has all acknowledged writes.
    func begin(_ call: borrowing CallContext) {
        if case .withdrawing(_, let obstacle, let revision) = state {
            return refuse(obstacle, revision, call)
        }
        read(.current, call)
    }

    func changed(_ change: CallChange, _ call: borrowing CallContext) {
        call.restartTimeout()
        if case .pausing = state { begin(call) } else { read(.afterOwnWrites, call) }
    }

    func receive(_ result: ServiceResult, _ call: borrowing CallContext) {
        switch state {
        case .watching: if case .store(let store, _) = result { decide(in: store, call) }
        case .pausing: return
        case .executing(let step): proceed(after: step, result, call)
        case .confirming(let lease, _): proceed(after: .renew(lease: lease), result, call)
        case .withdrawing(let revoked, let obstacle, let revision):
            if case .done = LockStep.revoke(lease: revoked).outcome(of: result) { forget(revoked) }
            refuse(obstacle, revision, call)
        }
    }

    /// A waiter keeps its place through leader changes and overload, as long as its node serves watches.
    func recovers(from failure: ServiceFailure, _ call: borrowing CallContext) -> Bool {
        switch (state, failure) {
        case (.withdrawing(_, let obstacle, let revision), _):
            refuse(obstacle, revision, call)
            return true
        case (_, .timedOut(let outcome)):
            if case .executing(let step) = state, step.takesLock, outcome == .unknown { mayHaveTaken = true }
            return pauses(call)
        case (_, .noLeader), (_, .notLeader): return hasJoined && pauses(call)
        case (_, .refused(let refusal)): return hasJoined && refusal.status == 429 && pauses(call)
        case (_, .storeFull): return false
        }
    }

    /// Revokes the leases that the node has granted.
    func cancel(_ call: borrowing CallContext) {
        guard managesLease else { return }
        if let lease = lease.take() { call.revokeUnused(lease) }
        if let lease = waitingLease.take() { call.revokeUnused(lease) }
    }

    // Decisions -------------------------------------------------------------------------------------------

    /// The store must have the grant of the place's lease, and every key that this call is known to have
    /// created. It may lack a later grant, so only the leader can tell that such a lease has expired.
    private func decide(in store: Store, _ call: borrowing CallContext) {
        if endsWithoutClient(call) { return }
        let holder = queue.holder(in: store)
        if let own = lock.lease.flatMap({ store.lease($0) }) { ttlMilliseconds = own.ttlMilliseconds }
        if let lease, let holder, holder.lease == lease {
            return acquired(at: holder.createdRevision, lease, call)
        }
        if let placeLease, store.lease(placeLease) == nil { return leaseEnded(placeLease, call) }
        let place = placeLease.flatMap { queue.place(of: $0, in: store) }
        hasPlace = place != nil
        hasJoined = hasJoined || hasPlace
        guard let ahead = queue.predecessor(of: place, in: store) ?? holder else { return take(call) }
        if !hasPlace, waits { return join(call) }
        if let place, let step = stepToKeep(place, in: store, at: call.now) { return execute(step, call) }
        guard let placeLease, call.now < deadline else {
            let obstacle: LockObstacle =
                holder.map { .holder($0) } ?? .waiter(queue.waiters(in: store).first ?? ahead)
            return giveUp(obstacle, store.revision, call)
        }
        if call.now >= renewAt { return execute(.renew(lease: placeLease), call) }
        if lease == nil, ahead.key == queue.key { return execute(.grant(for: .lock), call) }
        guard call.changes.mayWait(on: nil) else { return }
        let now = EventID.end(of: store.revision)
        call.changes.subscribe(to: .key(ahead.key), after: now, nil)
        // A client cancels its request by revoking its lease.
        if !managesLease { call.changes.subscribe(to: .key(queue.placeKey(of: placeLease)), after: now, nil) }
        call.changes.listen(until: min(deadline, renewAt, store.rules.endsSilentPlaces ? reportAt : .max))
    }

    private var reportAt: UInt64 { reportedAt.map { $0 + Self.reportInterval } ?? 0 }

    /// The step that keeps the leader from ending the place; nil if none is due.
    private func stepToKeep(_ place: Record, in store: Store, at now: UInt64) -> LockStep? {
        // Even a request that does not wait counts for the place of the client's own lease.
        guard let placeLease, store.rules.endsSilentPlaces,
            now < deadline || !managesLease && reportedAt == nil
        else { return nil }
        if place.lease == 0 { return .write(.reclaim(lease: placeLease)) }
        return now >= reportAt ? .report(lease: placeLease) : nil
    }

    private func proceed(after step: LockStep, _ result: ServiceResult, _ call: borrowing CallContext) {
        guard let outcome = step.outcome(of: result) else { return }
        if case .grant(let purpose) = step, case .granted(let granted) = outcome {
            note(granted, for: purpose, call)
        }
        if step.takesLock, case .done = outcome { mayHaveTaken = true }
        if endsWithoutClient(call) { return }
        switch (step, outcome) {
        case (.grant(.place), .granted): join(call)
        case (_, .granted): if hasPlace { read(.afterOwnWrites, call) } else { take(call) }
        case (.write(.take(let lease, _)), .done(let revision)): acquired(at: revision, lease, call)
        case (.renew(let renewed), .done(let revision)):
            if case .confirming(let lease, let fence) = state { return respond(fence, lease, revision, call) }
            if renewed == placeLease { scheduleRenewal() }
            if let lease, lease != renewed { return execute(.renew(lease: lease), call) }
            read(.afterOwnWrites, call)
        case (.report, .done), (.write, .done):
            // The leader counts from each write of a place, too.
            reportedAt = call.now
            read(.afterOwnWrites, call)
        case (_, .done): read(.afterOwnWrites, call)
        case (_, .conditionFailed): read(.current, call)
        case (_, .leaseNotFound): leaseEnded(step.lease, call)
        case (_, .unavailable):
            if step.takesLock { mayHaveTaken = true }
            if !hasJoined || !pauses(call) { passOn(result, call) }
        case (_, .refused): passOn(result, call)
        }
    }

    private func note(_ granted: UInt64, for purpose: LockStep.Purpose, _ call: borrowing CallContext) {
        if purpose == .place, needsWaitingLease { waitingLease = granted } else { lease = granted }
        if granted == placeLease { scheduleRenewal() }
        call.caller?.audit { $0.lease = "\(granted)" }
    }

    private func acquired(at fence: Revision, _ lease: UInt64, _ call: borrowing CallContext) {
        guard managesLease else { return respond(fence, lease, call.service.revision, call) }
        if let waitingLease = waitingLease.take() { call.revokeUnused(waitingLease) }
        state = .confirming(lease: lease, fence: fence)
        LockStep.renew(lease: lease).send(for: lock, call)
    }

    /// The node's lease expires if the node was paused or cut off. The request then starts over.
    private func leaseEnded(_ ended: UInt64?, _ call: borrowing CallContext) {
        guard managesLease else { return call.refuse(.noSuchLease) }
        forget(ended)
        guard call.now < deadline else { return call.fail(.timedOut(.notApplied)) }
        read(.current, call)
    }

    private func forget(_ ended: UInt64?) {
        if lease == ended { lease = nil }
        if waitingLease == ended { waitingLease = nil }
    }

    private func giveUp(_ obstacle: LockObstacle, _ revision: Revision, _ call: borrowing CallContext) {
        guard managesLease, let placeLease else { return refuse(obstacle, revision, call) }
        state = .withdrawing(lease: placeLease, obstacle, revision)
        LockStep.revoke(lease: placeLease).send(for: lock, call)
    }

    /// Ends the call if its client may have left, so that the lock is not taken for nobody.
    ///
    /// TCP does not tell a client that has left from one that has only finished sending, as `nc -N` does.
    /// Such a client is served like that of any write, unless it asks to wait, its request is delayed, or
    /// its TTL would block the lock for longer than a departed waiter may.
    private func endsWithoutClient(_ call: borrowing CallContext) -> Bool {
        if call.hasClientLeft {
            call.close()
            return true
        }
        let isDelayed = call.now > arrivedAt + FrontendTimes.halfClosedLock
        guard call.hasClientEnded, waits || isDelayed || needsWaitingLease else { return false }
        if hasLastingWrite { call.fail(.timedOut(.unknown)) } else { call.refuse(.lockRequestAbandoned) }
        return true
    }

    // Actions ---------------------------------------------------------------------------------------------

    private func read(_ guarantee: ReadGuarantee, _ call: borrowing CallContext) {
        state = .watching
        call.ask(.read(.store, guarantee))
    }

    private func join(_ call: borrowing CallContext) {
        execute(placeLease.map { .write(.join(lease: $0)) } ?? .grant(for: .place), call)
    }

    private func take(_ call: borrowing CallContext) {
        guard let lease else { return execute(.grant(for: .lock), call) }
        execute(.write(.take(lease: lease, place: hasPlace ? placeLease : nil)), call)
    }

    private func execute(_ step: LockStep, _ call: borrowing CallContext) {
        state = .executing(step)
        stepSentAt = call.now
        step.send(for: lock, call)
    }

    /// A third of the TTL leaves time for a renewal to fail and be repeated.
    private func scheduleRenewal() {
        renewAt = stepSentAt + .milliseconds(min(ttlMilliseconds, LockRequest.waitingMillisecondsMax) / 3)
    }

    /// Waits a moment before it starts over. Returns false if the client is to get the failure instead.
    private func pauses(_ call: borrowing CallContext) -> Bool {
        guard call.now < deadline, call.service.endOfStreams == nil, !call.hasClientEnded else {
            return false
        }
        state = .pausing
        call.changes.listen(until: call.now + FrontendTimes.lockRetry)
        return true
    }

    // Responses -------------------------------------------------------------------------------------------

    private func respond(
        _ fence: Revision, _ lease: UInt64, _ revision: Revision, _ call: borrowing CallContext
    ) {
        call.caller?.audit { ($0.revision, $0.lease) = (fence, "\(lease)") }
        call.respond {
            $0.appendAcquired(
                key: queue.key, fence: fence, lease: lease, ttlMilliseconds: ttlMilliseconds,
                storeRevision: max(revision, fence), to: &$1)
        }
    }

    private func refuse(_ obstacle: LockObstacle, _ revision: Revision, _ call: borrowing CallContext) {
        cancel(call)
        call.respond { $0.appendLockHeld(by: obstacle, storeRevision: revision, to: &$1) }
    }

    /// Answers with the refusal of a step, as a client would get it for that step.
    private func passOn(_ result: ServiceResult, _ call: borrowing CallContext) {
        cancel(call)
        RestAPI.receive(result, call)
    }
}
