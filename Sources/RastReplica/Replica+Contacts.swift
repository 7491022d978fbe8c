// Nodes announce their formats and addresses to each other, and learn members that their logs lack (rule 30).
public import RaftCore
internal import RastWire

/// The nodes that a member talks to.
public struct ContactList: Sendable {
    /// Sorted by id.
    public internal(set) var all: [Contact] = []
    /// Rises when contacts or their URLs may have changed. The shell then updates its connections, before it
    /// carries out effects.
    public internal(set) var version: UInt64 = 0
    /// The newest configuration that a peer has reported. It only helps to find nodes: no quorum uses it.
    var reported: ReportedMembers?
    var nextRoundAt = Instant(nanoseconds: 0)
    /// Whether this node knows that it is no longer a member.
    public internal(set) var isRemoved = false

    /// Unknown nodes become contacts only below this number.
    static let countMax = 2 * MemberRequest.membersMax

    public subscript(id: NodeID) -> Contact? { all.first { $0.id == id } }

    func position(of id: NodeID) -> Int? { all.firstIndex { $0.id == id } }
}

extension Replica {
    /// The last configuration that this node knows to be committed, from its log or from a peer.
    var knownConfiguration: ClusterConfiguration {
        let own = raft.configuration(at: raft.commit)
        guard let reported = contacts.reported, reported.configuration.index > own.index,
            reported.cluster == bootstrap.cluster ?? reported.cluster
        else { return own }
        return reported.configuration
    }

    /// The members for display and for addresses: those in force, unless a peer has reported later ones.
    public var latestMembership: Membership {
        let known = knownConfiguration
        return known.index > raft.configuration.index ? known.membership : raft.membership
    }

    /// Whether this node knows that it is no longer a member.
    public var isRemoved: Bool { contacts.isRemoved }

    /// The nodes in `--peers`, without those that were removed since.
    var namedPeers: [NodeID] {
        let removed = latestMembership.roster.removed
        return settings.peers.filter { !removed.contains($0) }
    }

    /// Adds and drops contacts, and chooses their addresses.
    mutating func updateContacts() {
        let (latest, known) = (latestMembership, knownConfiguration)
        var ids = raft.membership.all + known.membership.all + namedPeers
        // A corrupted log may have lost the entries that brought removed nodes back.
        if isRunning, raft.votingStatus == .corrupted { ids += settings.peers }
        // A removed leader leads, and a removed follower follows, until the change is committed.
        ids += (raft.leadership?.peers.map(\.id) ?? []) + [raft.leader].compactMap { $0 }
        ids += contacts.all.filter { $0.claim?.configuration ?? .zero > known.index }.map(\.id)
        let isSecure = settings.urls.peer.hasPrefix("https:")
        var all: [Contact] = []
        for id in ids.sorted() where id != settings.node && id != all.last?.id {
            var contact = contacts[id] ?? Contact(id, named: settings.namedURL(of: id))
            let record = latest.roster[id] ?? raft.membership.roster[id] ?? known.membership.roster[id]
            contact.update(record, at: now, isSecure: isSecure)
            contact.chooseAddress(at: now, timeout: settings.electionTimeout, isSecure: isSecure)
            let match = raft.progress(of: id)?.match
            if match.map({ $0 >= contact.lag?.goal ?? .zero }) ?? true {
                contact.lag = (raft.log.lastIndex, now)
            }
            all.append(contact)
        }
        contacts.all = all
        contacts.version += 1
        bootstrap.setPeers(all.map(\.id))
        let isRemoved =
            known.membership.roster.removed.contains(settings.node) && !latest.contains(settings.node)
        if isRemoved, !contacts.isRemoved { effects.append(.report(.members(.removed))) }
        contacts.isRemoved = isRemoved
    }

    /// Sends `announce` to each contact once a second, and more often while it is unknown or has no data.
    mutating func announce() {
        contacts.nextRoundAt = now + .milliseconds(250)
        updateContacts()
        guard settings.newestFormat > .first else { return }
        for at in contacts.all.indices where contacts.all[at].nextAskAt <= now {
            let contact = contacts.all[at]
            let isKnown = contact.isFirstRelease || contact.report?.cluster != nil
            contacts.all[at].nextAskAt = now + .milliseconds(isKnown ? 1_000 : 250)
            contacts.all[at].asked(at: now)
            let request = PeerRequest(
                to: contact.id, channel: .announcements, route: .announce, head: ownReport.encoded)
            effects.append(.send(request))
        }
        proposeRosterIfDue()
    }

    var ownReport: NodeReport {
        NodeReport(
            node: settings.node, incarnation: raft.incarnation, cluster: bootstrap.cluster,
            reads: settings.newestFormat, allows: settings.allowedFormat, urls: settings.urls,
            configuration: knownConfiguration.index)
    }

    mutating func receivedAnnouncement(_ request: NodeReport, _ exchange: Exchange) {
        guard isStarted else { return effects.append(.refuse(exchange, .notReady("this node is starting"))) }
        let known = knownConfiguration
        let isSameCluster = request.cluster != nil && request.cluster == bootstrap.cluster
        var response = ownReport
        let format = known.membership.roster.format
        if isSameCluster || request.cluster == nil, request.configuration < known.index,
            format >= .memberRecords, format <= request.reads
        {
            response.members = known.membership
        }
        effects.append(.answer(exchange, response.encoded))

        // The sender may have joined while this node was down.
        if isSameCluster, request.configuration > known.index, request.node != settings.node,
            contacts[request.node] == nil, contacts.all.count < ContactList.countMax
        {
            contacts.all.append(Contact(request.node, named: nil))
        }
        if bootstrap.cluster == nil, !bootstrap.hasLostData, request.configuration > .zero,
            contacts.all.allSatisfy({ $0.isSilent(at: now, for: settings.electionTimeout) })
        {
            effects.append(.report(.members(.expected(by: request.urls.peer))))
        }
        guard let at = contacts.position(of: request.node), !isSuperseded(request) else { return }
        let contact = contacts.all[at]
        // A joining node has not stored the cluster's id yet, and the addresses that it got may be outdated.
        let cluster = bootstrap.cluster ?? contacts.reported?.cluster
        if cluster != nil, request.cluster == cluster { contacts.all[at].claimed(request) }
        guard request.incarnation != contact.report?.incarnation else { return }
        contacts.all[at].nextAskAt = now
        if isSameCluster, request.incarnation != contact.claim?.incarnation { contacts.nextRoundAt = now }
    }

    /// Whether the report is from a disk that was replaced. A later configuration may have admitted it.
    private func isSuperseded(_ report: NodeReport) -> Bool {
        report.cluster != nil && report.configuration <= raft.configuration(at: raft.commit).index
            && raft.membership.roster.supersedes(report.incarnation, of: report.node)
    }

    mutating func receivedReport(_ report: NodeReport, from peer: NodeID) {
        guard report.node == peer, !isSuperseded(report), let at = contacts.position(of: peer),
            report.cluster == nil || bootstrap.cluster == nil || report.cluster == bootstrap.cluster
        else { return }
        let isNew = contacts.all[at].report != report
        contacts.all[at].answered(with: report)
        // During the first start, only the named nodes decide whether there is a cluster already.
        if let members = report.members, let cluster = report.cluster,
            report.configuration > knownConfiguration.index, bootstrap.cluster != nil || bootstrap.hasLostData
        {
            let configuration = ClusterConfiguration(index: report.configuration, membership: members)
            contacts.reported = ReportedMembers(cluster: cluster, configuration: configuration)
            updateContacts()
            updateIdentity()
        }
        guard isNew else { return }
        contacts.version += 1
        proposeRosterIfDue()
    }

    /// A peer has answered `announce` with `404`: it runs the first release.
    public mutating func announcementNotUnderstood(by peer: NodeID) {
        guard let at = contacts.position(of: peer) else { return }
        contacts.all[at].answered(with: nil)
        proposeRosterIfDue()
    }
}
