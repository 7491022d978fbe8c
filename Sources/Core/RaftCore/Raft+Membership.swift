// Membership: configurations in the log, joint consensus, learners (paper §6; thesis §4; rule 19).

extension Raft {
    /// The configuration in force: the last one in the log, committed or not.
    public var configuration: ClusterConfiguration { configurations[configurations.count - 1] }

    /// The configuration in force at an index, which must not precede the first known configuration.
    public func configuration(at index: LogIndex) -> ClusterConfiguration {
        configurations.last { $0.index <= index } ?? configurations[0]
    }

    /// Whether this node leads, and no earlier change or transfer prevents a change of the membership.
    ///
    /// ```swift
    /// let input: RaftInput? = raft.acceptsMembershipChange ? .changeMembership(.promote(NodeID(4))) : nil
    /// ```
    public var acceptsMembershipChange: Bool {
        guard let leadership else { return false }
        return leadership.transfer == nil && commit >= max(leadership.firstIndex, configurationIndex)
    }

    mutating func changeMembership(_ change: MembershipChange, into out: inout [RaftOutput]) {
        do throws(MembershipChangeRefusal) {
            let next = try changed(by: change)
            if case .readmit(let id, let incarnation) = change { trackOnly(id, to: incarnation) }
            appendConfiguration(next, into: &out)
            // The node becomes a peer only by the new configuration.
            if case .admit(let id, let incarnation) = change { trackOnly(id, to: incarnation) }
        } catch {
            out.append(.changeRefused(error))
        }
    }

    /// The membership after a change. Only one change may be in progress, and a quorum must be able to commit
    /// it.
    private func changed(by change: MembershipChange) throws(MembershipChangeRefusal) -> Membership {
        guard let leadership else { throw .notLeader }
        guard leadership.transfer == nil else { throw .transferring }
        guard commit >= leadership.firstIndex else { throw .notReady }
        guard configurationIndex <= commit else { throw .inProgress }
        let next = try membership.changed(by: change)
        if case .promote(let id) = change, !isCaughtUp(id) { throw .notCaughtUp }
        if case .become(_, isForced: true) = change { return next }
        var lost: NodeID?
        if case .readmit(let id, _) = change {
            guard id != self.id else { throw .noChange }
            lost = id
        }
        guard next.isQuorum(where: { $0 != lost && isHeard($0) }) else { throw .atRisk }
        return next
    }

    /// Whether this member has answered within an election timeout.
    package func isHeard(_ voter: NodeID) -> Bool {
        if voter == id { return true }
        for peer in leadership?.peers ?? [] where peer.id == voter {
            return now - peer.lastHeard <= settings.electionTimeout
        }
        return false
    }

    /// Whether the learner's last round was short, and its current one is not longer than an election timeout
    /// (thesis §4.2.1).
    public func isCaughtUp(_ learner: NodeID) -> Bool {
        for peer in leadership?.peers ?? [] where peer.id == learner {
            let isOnTime =
                peer.match >= peer.catchUp.goal || now - peer.catchUp.since <= settings.electionTimeout
            // A learner that holds the whole log is caught up, even if no new entry completes its current
            // round.
            let isUpToDate = peer.match == log.lastIndex || peer.catchUp.wasPreviousShort && isOnTime
            return peer.state == .pipeline && isUpToDate && isHeard(learner)
        }
        return false
    }

    // Configurations in the log -----------------------------------------------------------------------------

    mutating func appendConfiguration(_ membership: Membership, into out: inout [RaftOutput]) {
        let configuration = ClusterConfiguration(index: log.lastIndex.next, membership: membership)
        log.append(1, of: term)
        configurations.append(configuration)
        out.append(.configurationAppended(configuration, term))
        adoptConfiguration(into: &out)
    }

    /// A server uses the latest configuration in its log, whether it is committed or not (§6).
    mutating func adoptConfiguration(into out: inout [RaftOutput]) {
        let configuration = configuration
        membership = configuration.membership
        configurationIndex = configuration.index
        out.append(.configurationChanged(configuration, isCommitted: configuration.index <= commit))
        if leadership != nil { updatePeers() }
    }

    /// Adds the configurations of an append that are new in this log.
    mutating func addConfigurations(
        _ new: [ClusterConfiguration], after index: LogIndex, into out: inout [RaftOutput]
    ) {
        guard let last = new.last, last.index > index else { return }
        configurations += new.filter { $0.index > index }
        adoptConfiguration(into: &out)
    }

    /// The entries after `index` were removed, so the configuration before them is in force again (§6).
    mutating func dropConfigurations(after index: LogIndex, into out: inout [RaftOutput]) {
        guard configurationIndex > index else { return }
        while configurations.count > 1, configuration.index > index { configurations.removeLast() }
        adoptConfiguration(into: &out)
    }

    // A leader's peers -------------------------------------------------------------------------------------

    /// Starts to probe new members at the log's end.
    ///
    /// Removed members stay peers for a while. They learn that they were removed, and do not campaign in
    /// vain.
    private mutating func updatePeers() {
        guard let known = leadership?.peers else { return }
        let members = membership.all
        var peers: [PeerProgress] = []
        for id in members where id != self.id {
            var peer = known.first { $0.id == id } ?? PeerProgress(id: id, next: log.lastIndex.next, now: now)
            peer.isRemoved = false
            peer.forgetAt = nil
            peers.append(peer)
        }
        for var peer in known where !members.contains(peer.id) && isHeard(peer.id) {
            peer.isRemoved = true
            peers.append(peer)
        }
        leadership?.peers = peers.sorted { $0.id < $1.id }
    }

    /// Voids everything that a node said before it lost its data. The leader now accepts messages only of
    /// this incarnation.
    private mutating func trackOnly(_ id: NodeID, to incarnation: Incarnation) {
        guard let at = leadership?.position(of: id) else { return }
        leadership?.peers[at].isReadmitted = true
        trackIncarnation(incarnation, of: at)
        leadership?.peers[at].earlierMatch = .zero
        leadership?.peers[at].probe(from: log.lastIndex.next)
    }

    // Automatic steps ---------------------------------------------------------------------------------------

    /// Continues a change when the current configuration and an entry of the leader's own term are committed.
    ///
    /// The leader ends joint consensus. If it is no longer a voter, it steps down (§6).
    mutating func maybeEndChange(committedBefore before: LogIndex, into out: inout [RaftOutput]) {
        guard let leadership else { return }
        let due = max(configurationIndex, leadership.firstIndex)
        guard before < due, commit >= due else { return }
        if !membership.outgoing.isEmpty {
            appendConfiguration(membership.final, into: &out)
            return
        }
        for at in leadership.peers.indices where leadership.peers[at].isRemoved {
            self.leadership?.peers[at].forgetAt = now + settings.electionTimeout
        }
        if mustStepDown { stepDown(into: &out) }
    }

    /// Whether the committed configuration no longer has this leader as a voter.
    var mustStepDown: Bool {
        guard let leadership else { return false }
        return commit >= max(configurationIndex, leadership.firstIndex) && !membership.isVoter(id)
    }

    /// The leader transfers leadership, so that the cluster does not wait for an election timeout.
    private mutating func stepDown(into out: inout [RaftOutput]) {
        guard leadership?.transfer == nil else { return }
        if let successor = successor() {
            beginTransfer(to: successor, into: &out)
        } else {
            becomeFollower(of: nil, in: term, into: &out)
        }
    }

    mutating func tickMembership(into out: inout [RaftOutput]) {
        func isForgotten(_ peer: PeerProgress) -> Bool {
            peer.isRemoved && peer.forgetAt.map { $0 <= now } == true
        }
        // The caller shares the peers, so each removal would copy them.
        if let peers = leadership?.peers, peers.contains(where: isForgotten) {
            leadership?.peers = peers.filter { !isForgotten($0) }
        }
        guard !membership.rising.isEmpty, leadership?.transfer == nil else { return }
        for id in membership.rising where isCaughtUp(id) && isDiskFull(of: id) != true {
            // A request may have made a learner rise that ended a moment before, and still looks caught up.
            let match = leadership?.peers.first { $0.id == id }?.match ?? .zero
            if membership.roster.format > .first, match < configurationIndex { continue }
            guard let next = try? changed(by: .promote(id)) else { continue }
            appendConfiguration(next, into: &out)
            return
        }
    }
}
