// Applies committed entries to the store, each once and in order, and answers the waiting clients.
internal import RaftCore
public import RastKeyValue
internal import RastWire

/// How far committed entries are applied, and the effort that this iteration still has for them.
///
/// Large transactions that are committed together would hold the loop for long. The effort depends only on
/// the entries, not on a clock, so a simulation stops at the same ones.
public struct ApplyProgress: Sendable {
    /// The shell's clock in nanoseconds, only for measurements and never for decisions. Nil in a simulation.
    public var stopwatch: (@Sendable () -> UInt64)?
    /// The duration of each application of committed entries, since this array was last emptied.
    public var nanoseconds: [UInt64] = []
    /// Whether ``newEvents`` is filled.
    public var keepsEvents = false
    /// The events of the entries that were applied since this array was last emptied. A later entry may have
    /// dropped them from the history (rule 24).
    public var newEvents: [Event] = []
    var committed = LogIndex.zero
    /// The last purge, until the journal learns of it.
    var purge: LogIndex?
    /// The number of purges since the node has started.
    public fileprivate(set) var purgeCount = 0
    var effortLeft = Self.effortMax
    /// The memory that entries may still take. The entry that exceeds it is still applied (rule 51).
    public var memoryLeft = Int.max
    /// Whether all entries wait because the resident memory has grown (rule 51).
    public var isPaused = false
    /// Whether the latest snapshot has released its copy of the store. Its file may still be verified.
    public var isSnapshotEncoded = false

    /// This many puts take 10 to 20 ms. The entry that exceeds it is still applied.
    static let effortMax = 20_000
    /// This many entries take less time than a further iteration.
    static let promptEntriesMax: UInt64 = 16
    /// An entry has the effort of one more put for each of these.
    static let bytesPerEffort = 1_024
}

extension Replica {
    /// Whether committed entries wait for the next iteration.
    public var hasUnappliedEntries: Bool { applied < progress.committed }

    /// Whether committed entries wait for the progress of a copy of the store, or in a pause after growth.
    public var waitsForMemory: Bool { !mayApply && hasUnappliedEntries }

    private var mayApply: Bool {
        progress.memoryLeft > 0 && !progress.isPaused && stateIntegrity != .released
    }

    /// Applies committed entries until the iteration's effort is spent. The next iteration continues.
    mutating func applyCommitted() {
        let began = progress.stopwatch?()
        defer {
            if let began, let ended = progress.stopwatch?() { progress.nanoseconds.append(ended &- began) }
        }
        let index = progress.committed
        let own = (raft.id, raft.incarnation)
        while applied < index, progress.effortLeft > 0, mayApply {
            let (effort, written) = (store.effort, store.history.writtenBytes)
            let next = applied.next
            var reply = Reply.none
            let isAwaited = waiting.hasWrites
            let revision = store.revision
            var forwardedNumber: UInt64?
            let bytes = cache.lineBytes(at: next) {
                forwardedNumber = ForwardedEntries.number(in: $0, of: own)
                reply = store.apply($0, index: next.rawValue, isAwaited: isAwaited || forwardedNumber != nil)
            }
            guard let bytes else { preconditionFailure("entries that are not applied are in the cache") }
            if progress.keepsEvents { keepEvents(after: revision) }
            if store.revision == revision { notePurge(at: next) }
            applied = next
            if verifier.checkpoints.isCheckpoint(next) {
                verifier.checkpoints.add(store, in: raft.configuration(at: next).membership.roster.format)
            }
            progress.effortLeft -= 1 + bytes / ApplyProgress.bytesPerEffort + store.effort - effort
            progress.memoryLeft &-=
                store.history.writtenBytes &- written &+ (1 &+ store.effort &- effort) &* Tree.leafBytes
            proposalBytes = max(0, proposalBytes - bytes)
            nextSnapshot.logBytes += bytes
            if storeLimit.shares.hasReservations {
                storeLimit.shares.settle(
                    next, bytes: store.lastStoredReplyBytes, replacing: store.lastReplacedReply, at: now)
            }
            if leading.leaseClock != nil { leading.noteLease(reply, at: next, in: store, now: now) }
            if let forwardedNumber { noteApplied(forwarded: forwardedNumber, reply) }
            if !isAwaited { continue }
            answerWaiting(for: next, reply)
        }
        // A diverged member keeps applying entries while it is repaired, which must not build a second store.
        if isStoreReleased { store = store.withoutData }
        clusterClock.follow(store.clusterTime, at: now, leads: raft.role == .leader)
        leading.leaseEnds.forgetRevocations(through: applied)
        // A leader measures leases from its first entry on.
        if raft.role == .leader, leading.leaseClock == nil, raft.log.term(at: applied) == raft.term {
            var clock = LeaseClock(at: now)
            clock.load(from: store, limit: settings.leasesPerIteration)
            leading.leaseClock = clock
        }
    }

    /// The cluster time that the store has once it has applied the whole log.
    ///
    /// A new leader's clock begins here. With earlier stamps, its writes would be applied at a later cluster
    /// time than they name, and so get a later time of day than its wall clock has (rule 40).
    var latestStamp: ClusterTime {
        var (latest, index) = (store.clusterTime, applied.next)
        while cache.withCommand(at: index, { latest = max(latest, Command.stamp(of: $0)) }) {
            index = index.next
        }
        return latest
    }

    /// Records the committed entry if it is a purge.
    mutating func notePurge(at index: LogIndex) {
        var isPurge = false
        _ = cache.withCommand(at: index) { isPurge = Command.isPurge($0) }
        guard isPurge else { return }
        progress.purge = index
        progress.purgeCount += 1
    }

    /// Returns true once after a purge, when the disk has all entries up to it (rule 33).
    public mutating func takeDurablePurge() -> Bool {
        guard let index = progress.purge, index <= raft.durable else { return false }
        progress.purge = nil
        return true
    }

    private mutating func keepEvents(after revision: Revision) {
        guard store.revision > revision else { return }
        var events = exchange(&progress.newEvents, with: [])
        store.history.forEach(after: .end(of: revision)) {
            events.append($0)
            return true
        }
        progress.newEvents = events
    }

    private mutating func answerWaiting(for index: LogIndex, _ reply: Reply) {
        guard let term = raft.log.term(at: index) else { return }
        let ticket = waiting.applied(index, of: term) {
            effects.append(.failed($0, .timedOut(.notApplied)))
        }
        guard let ticket else { return }
        effects.append(.replied(ticket, reply, revision: store.revision))
    }
}

/// Cluster time (rule 21): the last known time stamp, plus the time measured by this node's clock since
/// then. On a leader it never goes back. On other nodes it is an estimate for display.
struct ClusterClock: Sendable {
    private var base: ClusterTime
    /// Nil if no entry was applied since the start. Then the age of `base` is unknown.
    private var since: Instant?

    init(_ applied: ClusterTime) { base = applied }

    /// This node becomes the leader.
    mutating func begin(at now: Instant, from latest: ClusterTime) {
        base = latest
        since = now
    }

    /// Entries were applied. A leader continues with its own clock, but never behind the time stamps of
    /// earlier leaders.
    mutating func follow(_ applied: ClusterTime, at now: Instant, leads: Bool) {
        if leads, applied <= time(at: now) { return }
        base = applied
        since = now
    }

    func time(at now: Instant) -> ClusterTime {
        guard let since else { return base }
        return ClusterTime(milliseconds: base.milliseconds + (now - since).milliseconds)
    }
}
