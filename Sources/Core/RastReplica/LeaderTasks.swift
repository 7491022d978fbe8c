// The state that a member keeps only while it leads. Each change of role or term resets it.
internal import RaftCore
internal import RastKeyValue
internal import RastWire

/// The work of a leader besides consensus.
struct LeaderTasks: Sendable {
    var replication = ReplicationPolicy()
    /// When the leader next checks whether another voter should lead.
    var nextReview = Instant(nanoseconds: 0)
    /// Until then, a stuck voter is put down to the leader's own link.
    var linkBlamedUntil = Instant(nanoseconds: 0)
    var probes = DiskProbes()
    /// Blocks that were read from disk for a peer, until they are sent.
    var loadedBlocks: [(peer: NodeID, block: EntryBlock)] = []
    var snapshots = OutgoingSnapshots()
    var admissions = Admissions()
    var memberChanges = MemberChanges()
    var stopPermits = StopPermits()
    var hashCheck = StateHashCheck()
    var pausedEntries: PausedEntries?
    /// Deadlines of leases, once the leader has applied its first entry.
    var leaseClock: LeaseClock?
    var leaseEnds = ProposedLeaseEnds()
    var placeClock = PlaceClock()
    /// The last entry with limits of the history that it has proposed.
    var limitsEntry = LogIndex.zero
    /// The last clock that it has proposed since the members have changed. They may have a new format.
    var clock: LeaderClock?

    /// The next lines for a peer among the blocks that were read for it.
    func loadedLines(
        for peer: NodeID, after: LogIndex, through: LogIndex, bytesMax: Int
    ) -> (slices: [ByteSlice], through: LogIndex)? {
        for (owner, block) in loadedBlocks where owner == peer {
            guard block.first <= after.next, after.next <= block.last else { continue }
            let last = min(block.last, through)
            let end = max(block.fit(from: after.next, through: last, in: bytesMax), after.next)
            return ([ByteSlice(block.bytes, block.range(from: after.next, through: end))], end)
        }
        return nil
    }

    /// The entry at `index` is applied. Its effect on leases is recorded before the next entry is applied,
    /// which may grant the same id again.
    mutating func noteLease(_ reply: Reply, at index: LogIndex, in store: borrowing Store, now: Instant) {
        switch reply {
        case .granted(let lease, let ttl): leaseClock?.grant(lease, at: now, until: now + .milliseconds(ttl))
        case .revoked(let lease, _, _): leaseClock?.remove(lease)
        case .none, .malformed: finishExpiry(through: index, in: store, now: now)
        case .written, .deleted, .conditionFailed, .transacted, .tooManyKeys, .answerTooLarge, .leaseExists,
            .leaseNotFound, .leaseFull, .replayed, .keyReused, .keysFull, .leaseForbidden, .tokenRefused,
            .superseded, .failed, .reverted, .undoRefused, .tooLargeToKeep, .largeRepliesFull:
            return
        }
    }

    /// The expired leases have ended. Leases with too many keys for one revision are still due.
    mutating func finishExpiry(through index: LogIndex, in store: borrowing Store, now: Instant) {
        guard let expiry = leaseEnds.expiry, expiry.index <= index else { return }
        leaseEnds.expiry = nil
        leaseClock?.isBehind = true
        for lease in expiry.leases where store.lease(lease) != nil { leaseClock?.set(lease, until: now) }
    }
}

extension Raft {
    /// This leader's view of a peer; nil on other nodes.
    @inline(__always)
    func progress(of peer: NodeID) -> PeerProgress? { leadership?.peers.first { $0.id == peer } }
}
