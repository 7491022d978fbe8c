// Nodes announce their formats and addresses to each other, and learn members that their logs lack (rule 30).
public import RaftCore
internal import RastWire

/// The nodes that a member talks to.
public struct ContactList: Sendable {
    /// Sorted by id.
    public internal(set) var all: [Contact] = []
    /// Addresses whose node is not known: a caller from another cluster, and the URLs in `--join`. They are
    /// only asked for their cluster (rule 35).
    public internal(set) var probes: [Contact] = []
    /// The address that the members have or had for this node, if that is not its own (rule 35).
    var formerAddress: Contact?
    /// Rises when contacts or their URLs may have changed. The shell then updates its connections, before it
    /// carries out effects.
    public internal(set) var version: UInt64 = 0
    /// The newest configuration that a peer has reported. It only helps to find nodes: no quorum uses it.
    var reported: ReportedMembers?
    var nextRoundAt = Instant(nanoseconds: 0)
    /// Whether this node knows that it is no longer a member.
    public internal(set) var isRemoved = false
    /// Stored, because each iteration publishes it several times.
    fileprivate var isOnlyMember = false

    /// Unknown nodes become contacts only below this number.
    static let countMax = 2 * MemberRequest.membersMax

    /// All contacts that need connections.
    public var dialed: [Contact] { all + probes + [formerAddress].compactMap { $0 } }

    public subscript(id: NodeID) -> Contact? { (id.isProbe ? dialed : all).first { $0.id == id } }

    func position(of id: NodeID) -> Int? { all.firstIndex { $0.id == id } }

    /// Keeps the probes of these addresses, and those that have found another cluster than `own` by `--join`.
    fileprivate mutating func probe(_ wanted: [(id: NodeID, url: String)], in own: ClusterID?) {
        probes.removeAll { probe in
            let hasFound = probe.id != .caller && own != nil && probe.report?.cluster ?? own != own
            return !hasFound && !wanted.contains { $0.id == probe.id && $0.url == probe.peerURL }
        }
        for (id, url) in wanted where self[id] == nil { probes.append(Contact(id, named: url)) }
    }
}

extension NodeID {
    /// No node has such an id, so the probes use them.
    public var isProbe: Bool { self >= .caller }
    static let caller = NodeID(maxSafeInteger + 1)
    package static let formerAddress = NodeID(2 * maxSafeInteger)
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

    /// Whether the cluster has no other voter and no learner.
    public var isOnlyMember: Bool { contacts.isOnlyMember }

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
            contact.noteMatch(match, of: raft.log.lastIndex, at: now)
            all.append(contact)
        }
        contacts.all = all
        contacts.isOnlyMember = latest.all == [settings.node]
        reviewStoreLimit()
        contacts.probe(addressesToProbe, in: bootstrap.cluster)
        updateFormerAddress()
        // A rising learner may have restarted before a leader recorded its protection.
        let isRising = [latest, known.membership].contains { $0.rising.contains(settings.node) }
        protection.update(
            in: raft, roster: latest.roster, peers: all, hasLostData: bootstrap.hasLostData,
            isRising: isRising)
        if isStarted { protection.updateRequirementFile(&effects) }
        contacts.version += 1
        bootstrap.setPeers(all.map(\.id))
        let isRemoved =
            known.membership.roster.removed.contains(settings.node) && !latest.contains(settings.node)
        if isRemoved, !contacts.isRemoved, !expectsRemoval { effects.append(.report(.members(.removed))) }
        contacts.isRemoved = isRemoved
    }

    /// Whether the members of a caller from another cluster can keep this node from serving.
    private func needsMembers(ofCallerAt url: String) -> Bool {
        guard bootstrap.cluster != nil else { return !bootstrap.hasLostData }
        // One member with a foreign disk must not stop the others.
        let isMember =
            latestMembership.roster.records.contains { $0.urls.peer == url }
            || contacts.all.contains { $0.peerURL == url }
        return isAlone || !isRestored && !isMember
    }

    /// A node that has a leader and other voters does not ask the URLs of `--join`.
    private var addressesToProbe: [(id: NodeID, url: String)] {
        var wanted: [(id: NodeID, url: String)] = []
        if let url = identity.caller?.url, needsMembers(ofCallerAt: url) {
            wanted.append((.caller, url))
        }
        if bootstrap.cluster != nil, isAlone || knownLeader == nil || now < identity.probesUntil {
            let first = NodeID.caller.rawValue + 1
            wanted += zip(first..., settings.joinURLs).map { (NodeID($0), $1) }
        }
        // A contact is asked anyway. But a new member may have the address of an outdated one.
        return wanted.filter { probe in !contacts.all.contains { $0.peerURL == probe.url && $0.report != nil }
        }
    }

    /// Sends `announce` to each contact once a second, and more often while something is unknown or missing.
    mutating func announce() {
        contacts.nextRoundAt = now + ReplicaTimes.greeting
        updateContacts()
        updateIdentity()
        askFormerAddress()
        if isCopy { return }
        let isUrgent = continueDeparture()
        var report = ownReport
        if ownPresence.intent != .stay { report.presence = ownPresence }
        for at in contacts.all.indices {
            // The reports tell whether an election is under way, and so whether requests wait for it.
            if isUrgent || leaderlessSince != nil { contacts.all[at].nextAskAt = now }
            contacts.all[at].ask(report, at: now, &effects)
        }
        report.presence = nil
        for at in contacts.probes.indices {
            // Without a configuration, this is no call. Only a node without a cluster gets foreign members.
            (report.configuration, report.cluster) = (
                .zero, contacts.probes[at].id == .caller ? nil : bootstrap.cluster
            )
            contacts.probes[at].ask(report, at: now, &effects)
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
        if isSameCluster {
            response.past = ownPastReport
            response.alarms = alarms(of: settings.node)
            response.leadership = ownLeadershipReport
            response.vitals = ownVitals
        }
        if isSameCluster || request.cluster == nil {
            if request.configuration < known.index, known.membership.roster.format <= request.reads {
                response.members = known.membership
            }
            response.presence = presence(answering: request)
        } else if isRestored {
            response.restoredLogEnd = raft.log.lastIndex
        }
        if isSameCluster || request.cluster == nil || bootstrap.cluster == nil {
            response.protection = protection.announced
        }
        response.etcdAddress = settings.etcdAddress
        effects.append(.answer(exchange, response.encoded))
        noteIfDuplicate(request)

        // The sender may have joined while this node was down.
        if isSameCluster, request.configuration > known.index, request.node != settings.node,
            contacts[request.node] == nil, contacts.all.count < ContactList.countMax
        {
            contacts.all.append(Contact(request.node, named: nil))
        }
        if let cluster = request.cluster, !isSameCluster, request.configuration > .zero {
            identity.noteCall(from: cluster, url: request.urls.peer, isLeader: false, at: now)
        }
        defer { if raft.membership.voters == [settings.node] { updateIdentity() } }
        guard let at = contacts.position(of: request.node), !request.isSuperseded(in: raft) else { return }
        let contact = contacts.all[at]
        // A joining node has not stored the cluster's id yet, and the addresses that it got may be outdated.
        let cluster = bootstrap.cluster ?? contacts.reported?.cluster
        if cluster != nil, request.cluster == cluster { contacts.all[at].claimed(request, at: now) }
        guard request.incarnation != contact.report?.incarnation else { return }
        contacts.all[at].nextAskAt = now
        if isSameCluster, request.incarnation != contact.claim?.incarnation { contacts.nextRoundAt = now }
    }

    mutating func receivedReport(_ report: NodeReport, from peer: NodeID) {
        if peer == .formerAddress { return receivedReport(fromFormerAddress: report) }
        // During the first start, only the named nodes decide whether there is a cluster already.
        var knowsCluster = bootstrap.cluster != nil || bootstrap.hasLostData
        if let at = contacts.probes.firstIndex(where: { $0.id == peer }) {
            // A name may stand for all members. It no longer leads to the node that answered before.
            guard report.node != settings.node || report.incarnation != raft.incarnation else {
                return contacts.probes[at].forgetReport()
            }
            contacts.probes[at].answered(with: report)
            let urls = report.members?.roster[settings.node]?.urls
            let isExpected =
                peer == .caller && report.cluster == identity.caller?.id
                && (urls?.peer == settings.urls.peer || urls?.client == settings.urls.client)
            if peer == .caller { identity.caller?.expectsNode = isExpected }
            let rejoins = isExpected && !knowsCluster && bootstrap.clusterBeingStored == nil
            if rejoins {
                bootstrap.hasLostData = true
                effects.append(.report(.lostData))
            }
            knowsCluster = rejoins || report.cluster == bootstrap.cluster
        } else {
            if report.restoredLogEnd ?? .zero > raft.log.lastIndex { identity.restoredMember = (peer, now) }
            guard report.node == peer, !report.isSuperseded(in: raft), let at = contacts.position(of: peer),
                report.cluster == nil || bootstrap.cluster == nil || report.cluster == bootstrap.cluster
            else { return }
            var report = report
            if let presence = report.presence { received(presence, from: peer) }
            contacts.all[at].takeVitals(from: &report, at: now, clock: wallClock)
            let isNew = contacts.all[at].report != report
            contacts.all[at].answered(with: report)
            contacts.all[at].incarnations.noteReport(report, at: now)
            guard isNew else { return }
            reviewStoreLimit()
            contacts.version += 1
        }
        if let members = report.members, let cluster = report.cluster, knowsCluster,
            report.configuration > knownConfiguration.index
        {
            let configuration = ClusterConfiguration(index: report.configuration, membership: members)
            contacts.reported = ReportedMembers(cluster: cluster, configuration: configuration)
            updateContacts()
        }
        if !peer.isProbe { stopIfOpeningIsRefused(by: report) }
        updateIdentity()
        proposeRosterIfDue()
    }
}

extension NodeReport {
    /// Whether the report is from a disk that was replaced. A later configuration may have admitted it.
    func isSuperseded(in raft: Raft) -> Bool {
        cluster != nil && configuration <= raft.configuration(at: raft.commit).index
            && raft.membership.roster.supersedes(incarnation, of: node)
    }
}
