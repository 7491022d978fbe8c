// Checks the promises of `POST /lock`: one holder, rising fencing tokens, arrival order, and a moving queue.
internal import RaftCore
internal import RastClientCore
internal import RastKeyValue
internal import RastLocalNode
internal import RastReplica

/// Compares each acquisition with the committed log, and watches the queues for waiters that have left.
///
/// Acquisitions, and the time for which a departed waiter keeps its place, are checked under all faults. The
/// other limits apply only while the cluster is *calm*: the faults have ended, and all nodes follow one
/// leader. A new leader restarts all TTLs, so each limit counts from its election.
final class LockCheck {
    /// By their marks.
    var attempts: [String: LockAttempt] = [:]
    /// A lock with a long TTL whose client is gone, which no node can know. Somebody must delete its key.
    var strandedHolder: Record?
    private let nodes: [Machine]
    private let world: SimulatedWorld
    private let oracle: Oracle
    private var calm: (term: Term, since: UInt64)?
    /// By the creation of a key: when its client was first known to have left.
    private var departures: [Revision: UInt64] = [:]
    private var departedWaiters = DepartedWaiters()
    private var silentPlaces = SilentPlaces()
    /// By mark: the creation of the attempt's first place.
    private var firstPlaces: [String: Revision] = [:]

    /// It covers the keys of the locks and of their queues.
    private static let keys = KeyRange(prefix: Array("lock".utf8))
    private static let interval = 100 * millisecond
    /// A renewal may be in flight when a waiter leaves, and the expiry must be committed.
    private static let tolerance = 1_000 * millisecond
    /// A node repeats the revocation of a lease that it could not hand over.
    private static let revocationMax = 3_000 * millisecond

    init(_ nodes: [Machine], _ world: SimulatedWorld, _ oracle: Oracle) {
        self.nodes = nodes
        self.world = world
        self.oracle = oracle
    }

    // Acquisitions ----------------------------------------------------------------------------------------

    /// Takes the body of a `201`.
    func check(acquired body: JSONMembers, by attempt: LockAttempt) throws(Violation) {
        oracle.model.advance(through: oracle.table)
        let (key, fence) = (Array(attempt.keys.key.utf8), body.revision())
        let name = "\(attempt.keys.key) is acquired at \(fence)"
        guard let lease = attempt.lease ?? body.number("lease"),
            let record = oracle.model.record(of: key, at: fence) ?? nil, record.revision == fence,
            record.lease == lease, record.value.elementsEqual(attempt.mark.utf8)
        else { throw Violation("lock exclusion: \(name), and the client has not written it then") }
        guard record.createdRevision == fence else {
            throw Violation("lock exclusion: \(name), while the holder of \(record.createdRevision) has it")
        }
        // So the token is higher than that of every earlier holder.
        let latest = oracle.model.record(of: key, at: max(fence, attempt.revisionAtRequest)) ?? nil
        guard latest?.createdRevision == fence, attempt.fence ?? fence == fence else {
            throw Violation("fencing token: \(name), which was outdated when the request began")
        }
        (attempt.lease, attempt.fence) = (lease, fence)
        if attempt.method != .put { try checkOrder(of: attempt, lease: lease, fence: fence) }
    }

    /// Nobody may still wait who arrived earlier. A request without a place arrives when it is sent.
    private func checkOrder(of attempt: LockAttempt, lease: UInt64, fence: Revision) throws(Violation) {
        let keys = attempt.keys
        func places(at revision: Revision) -> [Record] {
            oracle.model.records(in: .prefix(Array(keys.queue.utf8)), at: revision).filter {
                // The queue of `a/1` has the prefix of the queue of `a`.
                $0.key.dropFirst(keys.queue.utf8.count).allSatisfy("0123456789".utf8.contains)
            }
        }
        let (before, after) = (places(at: Revision(fence.rawValue - 1)), places(at: fence))
        guard !after.contains(where: { $0.lease == lease }) else {
            throw Violation("lock queue: lease \(lease) keeps its place when it takes the lock")
        }
        let own = before.first { place in !after.contains { $0.key == place.key } }
        guard own.map({ attempt.waits && mark(of: $0) == attempt.mark }) ?? true else {
            throw Violation("lock order: lease \(lease) removes a place that it cannot have")
        }
        let arrival = own?.createdRevision ?? attempt.revisionAtStart.next
        if let ahead = after.first(where: { $0.createdRevision < arrival }) {
            throw Violation("lock order: lease \(lease) overtakes lease \(ahead.lease) at revision \(fence)")
        }
        if own != nil { world.counts.count(.lockAwaited) }
    }

    private func mark(of record: Record) -> String {
        String(decoding: record.withContentType { type in type.indices.map { type[$0] } }, as: UTF8.self)
    }

    // Waiters ---------------------------------------------------------------------------------------------

    /// Looks at the queues regularly, until the clients stop.
    func begin() {
        guard world.now + Self.interval < world.runEnd else { return }
        world.after(Self.interval) { [self] in
            try checkDepartedWaiters()
            try checkCalmCluster()
            begin()
        }
    }

    /// The keys in a node's store that the clients have created.
    private func contenders(at process: NodeProcess) -> [(record: Record, attempt: LockAttempt)] {
        var found: [(Record, LockAttempt)] = []
        process.replica.store.forEach(in: Self.keys) { record in
            if let attempt = attempts[mark(of: record)] { found.append((record, attempt)) }
            return true
        }
        return found
    }

    private func checkDepartedWaiters() throws(Violation) {
        let leaders = nodes.filter { $0.process?.leads == true }
        let leader = leaders.max {
            $0.process?.replica.raft.term ?? .zero < $1.process?.replica.raft.term ?? .zero
        }
        guard let leader, let process = leader.process else { return }
        var leases: [UInt64] = []
        strandedHolder = nil
        let found = contenders(at: process)
        for (record, attempt) in found {
            if !isPlace(record) {
                if isStranded(attempt) { strandedHolder = record }
            } else if attempt.method == .nodeLease,
                attempt.end == .answered || attempt.connection?.pipe.hasNodeEnded == true
            {
                leases.append(record.lease)
            }
        }
        try silentPlaces.check(found.map(\.record).filter(isPlace), at: leader, after: Self.interval)
        try departedWaiters.check(leases, at: leader, after: Self.interval)
    }

    private func checkCalmCluster() throws(Violation) {
        guard let leader = calmLeader, let process = leader.process else {
            calm = nil
            return
        }
        let (term, progress, _) = process.leaderProgress
        // A connection that a fault has killed silently delays all expiries until it is replaced.
        if calm?.term != term, progress.applied < progress.last { return }
        let since = calm?.term == term ? calm?.since ?? world.now : world.now
        calm = (term, since)
        for (record, attempt) in contenders(at: process) {
            let (name, created) = (String(decoding: record.key, as: UTF8.self), record.createdRevision)
            if isPlace(record), attempt.beganAt >= since + Self.tolerance {
                let first = firstPlaces[attempt.mark] ?? created
                firstPlaces[attempt.mark] = first
                guard created == first else {
                    throw Violation("lock order: the waiter at \(name) has lost its place without a fault")
                }
                guard record.lease != 0 || attempt.end != nil else {
                    throw Violation("lock order: the place \(name) is overdue although its waiter is asking")
                }
            }
            guard hasLeft(attempt), isPlace(record) || !isStranded(attempt) else { continue }
            let left = departures[created] ?? world.now
            departures[created] = left
            // A node that is still running revokes its own lease. An overdue place has left that lease.
            let isRevoked = attempt.method == .nodeLease && !hasLostNode(attempt) && record.lease != 0
            let limit =
                !attempt.hasLongTTL
                ? attempt.ttlMilliseconds * millisecond
                : isRevoked ? Self.revocationMax : DepartedWaiters.delayMax.nanoseconds
            guard world.now <= max(left, since) + limit * 1_000 / leader.clockRate + Self.tolerance else {
                throw Violation("lock queue: \(name) blocks the lock although its client has left")
            }
        }
    }

    private func isPlace(_ record: Record) -> Bool { record.key.starts(with: "lock-queue/".utf8) }

    /// Whether the response that granted a long TTL may have been sent, or the node has stopped just before.
    private func isStranded(_ attempt: LockAttempt) -> Bool {
        guard attempt.hasLongTTL, let end = attempt.end else { return false }
        if attempt.method == .ownLease { return true }
        return attempt.fence != nil || end == .unanswered || hasLostNode(attempt)
    }

    private func hasLostNode(_ attempt: LockAttempt) -> Bool {
        attempt.connection.map { !$0.acceptor.isUp || $0.generation != $0.acceptor.generation } ?? true
    }

    /// A node cannot know of a client that has left until the end of the connection arrives.
    private func hasLeft(_ attempt: LockAttempt) -> Bool {
        guard let end = attempt.end else { return false }
        guard attempt.method == .nodeLease, end == .unanswered, let pipe = attempt.connection?.pipe else {
            return true
        }
        return pipe.hasClientEnded || pipe.hasNodeEnded
    }

    private var calmLeader: Machine? {
        guard !world.hasFaults, let leader = nodes.first(where: { $0.process?.leads == true }),
            nodes.allSatisfy({ $0.isWorking && $0.process?.replica.view.leader == leader.id })
        else { return nil }
        return leader
    }

    /// A key of a lock or a queue that should have expired, and that one of these nodes still has.
    func remainingKey(in nodes: [Machine]) -> String? {
        let keys = nodes.compactMap(\.process).flatMap(contenders).filter { !$0.attempt.hasLongTTL }
        return keys.first.map { String(decoding: $0.record.key, as: UTF8.self) }
    }
}
