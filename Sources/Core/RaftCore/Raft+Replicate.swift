// The leader's side of replication (§5.3): its own entries, and the appends to each peer.

/// The volatile state of a leader (Figure 2).
///
/// ```swift
/// if let leader = raft.leadership {
///     print("waits for", leader.peers.filter { $0.round < leader.lastRound }.map(\.id))
/// }
/// ```
public struct LeaderState: Sendable {
    /// The first entry of this term. Until it is committed, the leader neither commits by counting nor
    /// answers reads.
    let firstIndex: LogIndex
    /// The progress of the other members.
    public internal(set) var peers: [PeerProgress]
    var nextHeartbeat: Instant
    var nextQuorumCheck: Instant
    var transfer: Transfer?
    package var isTransferring: Bool { transfer != nil }
    package var transferTarget: NodeID? { transfer?.to }
    var rounds = ReadRounds()
    /// The disk of this leader, or those of too many members, have no space for new proposals.
    var lacksDiskSpace = false
    var choice = LeaderChoice()

    struct Transfer: Hashable, Sendable {
        let to: NodeID
        var deadline: Instant
        /// The deadline is not extended after this time.
        let latestDeadline: Instant
        /// The target's last acknowledged index, and since when this transfer has known it.
        var match = LogIndex.zero
        var matchSince: Instant
        var isTimeoutNowSent = false
    }

    /// The number of the last round of heartbeats that was sent.
    public var lastRound: UInt64 { rounds.sent }

    func position(of peer: NodeID) -> Int? { peers.firstIndex { $0.id == peer } }
}

extension Raft {
    /// The leader first appends an empty entry of its term, so that entries of earlier terms can be committed
    /// (§8).
    mutating func becomeLeader(into out: inout [RaftOutput]) {
        let next = log.lastIndex.next
        (election, awaitsVotesUntil) = (nil, nil)
        leader = id
        leadership = LeaderState(
            firstIndex: next,
            peers: membership.all.filter { $0 != id }.map { PeerProgress(id: $0, next: next, now: now) },
            nextHeartbeat: now, nextQuorumCheck: now + settings.electionTimeout)
        // This node's disk may already be full.
        updateDiskSpace()
        announce(into: &out)
        if configurationIndex == .zero {
            // The first leader of a new log writes the initial membership into it.
            var initial = membership
            initial.roster = initialRoster
            appendConfiguration(initial, into: &out)
        } else {
            append(1, into: &out)
        }
        tickLeader(into: &out)
    }

    mutating func append(_ count: UInt64, into out: inout [RaftOutput]) {
        let first = log.lastIndex.next
        log.append(count, of: term)
        out.append(.appended(first: first, count: count, term: term))
    }

    mutating func propose(_ count: UInt64, into out: inout [RaftOutput]) {
        guard leadership != nil else {
            out.append(.refused(.notLeader(leader)))
            return
        }
        guard leadership?.transfer == nil else {
            out.append(.refused(.transferring))
            return
        }
        append(count, into: &out)
    }

    /// Submits new entries to the disk. From then on they may be sent to peers.
    ///
    /// A leader's entries gather until its last batch is durable or committed, so batches grow with the load.
    mutating func submitToDisk(into out: inout [RaftOutput]) {
        guard submitted < log.lastIndex else { return }
        // During a leadership transfer the leader does not wait, because its stalled disk may be the reason.
        if leadership != nil, leadership?.transfer == nil, !writes.isEmpty {
            guard let batchDeadline, commit >= submitted || now >= batchDeadline else { return }
        }
        (submitted, submittedAt) = (log.lastIndex, now)
        let write = writes.add(through: submitted, in: term)
        out.append(.persist(write, through: log.last))
    }

    /// The time at which a leader's next batch begins beside the last one; nil if it waits for the disk.
    var batchDeadline: Instant? {
        guard submitted < log.lastIndex, leadership != nil, !isDiskBehind else { return nil }
        return settings.overlapTime.map { submittedAt + $0 }
    }

    /// Offers each peer the entries that it was not sent yet.
    mutating func replicate(into out: inout [RaftOutput]) {
        guard let count = leadership?.peers.count else { return }
        for at in 0..<count { offer(at, into: &out) }
    }

    private mutating func offer(_ at: Int, into out: inout [RaftOutput]) {
        guard let peer = leadership?.peers[at], peer.state != .snapshot, !peer.isFetching,
            peer.pausedUntil <= now
        else { return }
        let after = peer.next.previous
        guard let afterTerm = log.term(at: after) else {
            // A removed peer does not need a snapshot.
            if !peer.isRemoved { beginSnapshot(for: at, into: &out) }
            return
        }
        let entryID = EntryID(term: afterTerm, index: after)
        switch peer.state {
        case .probe:
            guard peer.appendsInFlight == 0, peer.match < submitted || !peer.hasSentRecoveryIndex else {
                return
            }
            sendAppend(at, after: entryID, through: after, into: &out)
        case .snapshot: return
        case .pipeline:
            if peer.next <= submitted {
                guard peer.appendsInFlight < settings.appendsInFlightMax else { return }
                out.append(.replicate(to: peer.id, after: entryID, through: submitted))
            } else if !peer.hasSentRecoveryIndex, peer.appendsInFlight == 0 {
                // There are no new entries, but a corrupted peer needs the recovery index.
                sendAppend(at, after: entryID, through: after, into: &out)
            }
        }
    }

    /// The replica sends the entries after the offered position, up to `through`.
    mutating func sent(to peer: NodeID, through: LogIndex, into out: inout [RaftOutput]) {
        guard let at = leadership?.position(of: peer), let progress = leadership?.peers[at],
            progress.state == .pipeline, progress.appendsInFlight < settings.appendsInFlightMax,
            through >= progress.next, through <= submitted,
            let afterTerm = log.term(at: progress.next.previous)
        else { return }
        let entryID = EntryID(term: afterTerm, index: progress.next.previous)
        sendAppend(at, after: entryID, through: through, into: &out)
        offer(at, into: &out)
    }

    mutating func sendAppend(
        _ at: Int, after: EntryID, through: LogIndex, into out: inout [RaftOutput]
    ) {
        guard let peer = leadership?.peers[at] else { return }
        let append = Message.Append(
            after: after, runs: log.runs(after: after.index, through: through), commit: commit,
            recoveryIndex: peer.recoveryIndex, recoveryIncarnation: peer.incarnation ?? Incarnation(0))
        leadership?.peers[at].next = through.next
        leadership?.peers[at].announcedCommit = min(commit, through)
        leadership?.peers[at].appendsInFlight += 1
        if peer.appendsInFlight == 0 { leadership?.peers[at].inFlightSince = now }
        if peer.incarnation != nil { leadership?.peers[at].hasSentRecoveryIndex = true }
        send(.append(append), to: peer.id, into: &out)
    }

    mutating func setFetching(_ isFetching: Bool, for peer: NodeID) {
        guard let at = leadership?.position(of: peer) else { return }
        leadership?.peers[at].isFetching = isFetching
    }

    /// The connection broke, or the peer does not answer. Appends in flight may not have arrived.
    mutating func abandonAppends(to peer: NodeID) {
        guard let at = leadership?.position(of: peer) else { return }
        probeAgain(at)
        leadership?.peers[at].pausedUntil = now + settings.heartbeat
    }

    private mutating func probeAgain(_ at: Int) {
        guard let peer = leadership?.peers[at] else { return }
        let next = peer.state == .probe ? peer.next : peer.match.next
        // If the log no longer has that entry, the leader probes at its end: a silent peer may not need a
        // snapshot.
        let isGone = peer.state == .snapshot || next <= log.base.index
        leadership?.peers[at].probe(from: isGone ? log.lastIndex.next : next)
    }

    /// The position of the responding peer in `peers`. Nil if the response belongs to another term or an
    /// earlier incarnation.
    mutating func peer(answering message: Message, into out: inout [RaftOutput]) -> Int? {
        guard joinTerm(of: message, into: &out), let at = leadership?.position(of: message.from),
            let known = leadership?.peers[at]
        else { return nil }
        guard known.isCurrent(message) else { return nil }
        leadership?.peers[at].lastHeard = now
        if known.incarnation != message.incarnation {
            trackIncarnation(message.incarnation, of: at)
            if known.incarnation != nil { leadership?.peers[at].probe(from: log.lastIndex.next) }
            if let before = known.incarnation, message.incarnation < before {
                leadership?.peers[at].isRolledBack = true
                reportRollback(at, into: &out)
            }
        }
        return at
    }

    /// Reports that this peer started from an older state of its disk. It has forgotten acknowledged entries,
    /// and perhaps votes. Each such incarnation is reported once.
    private mutating func reportRollback(_ at: Int, into out: inout [RaftOutput]) {
        guard let peer = leadership?.peers[at], let incarnation = peer.incarnation else { return }
        leadership?.peers[at].earlierMatch = .zero
        leadership?.peers[at].matchRejections = 0
        out.append(.rolledBack(by: peer.id, incarnation: incarnation))
    }

    /// Starts to track a new incarnation. It is not certain that the peer still has its earlier entries (rule
    /// 2).
    mutating func trackIncarnation(_ incarnation: Incarnation, of at: Int) {
        guard let before = leadership else { return }
        leadership?.peers[at].earlierMatch = max(before.peers[at].earlierMatch, before.peers[at].match)
        leadership?.peers[at].firstHeardInRound = before.rounds.sent
        leadership?.peers[at].matchRejections = 0
        leadership?.peers[at].incarnation = incarnation
        leadership?.peers[at].recoveryIndex = log.lastIndex
        leadership?.peers[at].hasSentRecoveryIndex = false
        leadership?.peers[at].match = .zero
        leadership?.peers[at].catchUp = PeerProgress.CatchUpRound(
            goal: log.lastIndex, since: now, wasPreviousShort: false)
    }

    mutating func receiveAppended(_ message: Message, _ match: LogIndex, into out: inout [RaftOutput]) {
        guard let at = peer(answering: message, into: &out), match <= log.lastIndex,
            var progress = leadership?.peers[at]
        else { return }
        progress.appendsInFlight = max(0, progress.appendsInFlight - 1)
        progress.inFlightSince = now
        progress.matchRejections = 0
        progress.match = max(progress.match, match)
        progress.next = max(progress.next, progress.match.next)
        // Responses to earlier appends may be lost.
        if progress.next == match.next { progress.appendsInFlight = 0 }
        if progress.match >= progress.catchUp.goal {
            let isShort = now - progress.catchUp.since <= settings.electionTimeout
            progress.catchUp = PeerProgress.CatchUpRound(
                goal: log.lastIndex, since: now, wasPreviousShort: isShort)
        }
        switch progress.state {
        case .pipeline: break
        case .probe:
            progress.state = .pipeline
            progress.next = progress.match.next
        case .snapshot:
            // The peer has caught up by itself, so that entries are enough.
            guard progress.match >= log.base.index else { break }
            progress.state = .pipeline
            progress.next = progress.match.next
        }
        leadership?.peers[at] = progress
        maybeCommit(into: &out)
    }

    mutating func receiveRejected(
        _ message: Message, _ after: LogIndex, _ hint: EntryID, into out: inout [RaftOutput]
    ) {
        guard let at = peer(answering: message, into: &out), let progress = leadership?.peers[at] else {
            return
        }
        leadership?.peers[at].appendsInFlight = max(0, progress.appendsInFlight - 1)
        leadership?.peers[at].inFlightSince = now
        // The peer's log ends before an index that its earlier incarnations had acknowledged.
        if hint.index < progress.earlierMatch { reportRollback(at, into: &out) }
        // A response that does not belong to the current probe is outdated.
        switch progress.state {
        case .pipeline: break
        case .probe: guard after == progress.next.previous else { return }
        case .snapshot: return
        }
        guard after > progress.match else {
            // The peer rejects entries that it had acknowledged. An immediate retry would only repeat this.
            if progress.state == .probe { leadership?.peers[at].pausedUntil = now + settings.heartbeat }
            noteMatchRejection(at, after, hint, into: &out)
            return
        }
        let agreement = log.lastAgreement(before: hint)
        // Each rejection moves the next index back, regardless of the hint.
        leadership?.peers[at].probe(from: min(agreement.index.next, after))
    }

    /// The peer lacks entries that this same incarnation has acknowledged.
    ///
    /// One rejection may be late. Several in a row mean that the node restarted from an older state of its
    /// disk, with the same incarnation number.
    private mutating func noteMatchRejection(
        _ at: Int, _ after: LogIndex, _ hint: EntryID, into out: inout [RaftOutput]
    ) {
        guard let peer = leadership?.peers[at], let incarnation = peer.incarnation, peer.state == .probe,
            after == peer.match, hint.index > .zero, hint.index < after
        else { return }
        leadership?.peers[at].matchRejections += 1
        // The leader probes the peer again, although the peer seems to have everything.
        leadership?.peers[at].hasSentRecoveryIndex = false
        guard peer.matchRejections + 1 >= Self.matchRejectionsMin else { return }
        trackIncarnation(incarnation, of: at)
        leadership?.peers[at].probe(from: log.lastIndex.next)
        leadership?.peers[at].isRolledBack = true
        reportRollback(at, into: &out)
    }
    private static let matchRejectionsMin = 3
}
