// The warnings that follow from the members' measurements: disks, distances, clocks and limits (rule 46).
internal import RaftCore
internal import RastJSON
internal import RastKeyValue
internal import RastWire

/// One member's last report.
struct MemberVitals {
    let id: NodeID
    let vitals: Vitals
    let alarms: MemberAlarms
    let leadership: LeadershipReport?
    let isVoter: Bool
    let url: String?
    /// The milliseconds by which its clock is ahead of this node's.
    let clockLead: Int64?
    /// The owner of the certificate that is due. Only the node itself knows it.
    var certificateName: String?

    var hasSlowDisk: Bool { vitals.syncMicroseconds * 1_000 >= RaftTimes.slowSync.nanoseconds }
}

/// The measurements of this node, and of the members that answer it.
struct VitalSurvey {
    /// Sorted by id.
    let members: [MemberVitals]
    let membership: Membership
    /// It includes this node, and members that report no measurements.
    let answering: [NodeID]
    let node: NodeID
    let leader: NodeID?
    /// The limit that the leader enforces.
    let storeBytesMax: Int
    /// This node's time of day, in seconds since 1970.
    let seconds: UInt64

    private static let nearPercent: UInt64 = 80
    /// A leader is far if its majority is this many times as far as another voter's.
    private static let farFactor: UInt64 = 3

    var warnings: [NodeWarning] {
        let kinds = [slowDisk, fullStore, fullDisk, connections, replies, certificate, handshake]
        return kinds.flatMap { members.compactMap($0) } + [farLeader, nearStoreLimit].compactMap { $0 }
            + links
            + clocks
    }

    private subscript(id: NodeID?) -> MemberVitals? { members.first { $0.id == id } }

    // Speed -------------------------------------------------------------------------------------------------

    private func slowDisk(_ member: MemberVitals) -> NodeWarning? {
        guard member.hasSlowDisk else { return nil }
        let isNeeded =
            member.isVoter && !membership.isQuorum { answering.contains($0) && self[$0]?.hasSlowDisk != true }
        return NodeWarning(
            .slowDisk, member.id,
            "The disk of node \(member.id) is slow: "
                + "fsync takes \(member.vitals.syncMicroseconds / 1_000) ms. "
                + (isNeeded ? "This delays writes and elections." : "Writes are not delayed yet."),
            "Check for other processes that use the disk, or move the data directory to a faster disk."
        ).onceLasting
    }

    /// A higher priority shows that the operator wants this leader.
    private var farLeader: NodeWarning? {
        guard let leader = self[leader], let priority = leader.leadership?.priority,
            case let distance = leader.vitals.majorityMicroseconds,
            distance * 1_000 >= ReplicaTimes.farLeader.nanoseconds
        else { return nil }
        let fitter = members.filter { member in
            guard let offer = member.leadership, offer.isReady, offer.priority >= priority else {
                return false
            }
            return member.isVoter && !member.hasSlowDisk && member.alarms.isEmpty
                && (1...distance / Self.farFactor).contains(member.vitals.majorityMicroseconds)
        }
        guard let best = fitter.first else { return nil }
        return NodeWarning(
            .farLeader, leader.id,
            "Leader \(leader.id) has high network latency: it needs \(distance / 1_000) ms to reach a "
                + "majority, while node \(best.id) needs "
                + "\((best.vitals.majorityMicroseconds + 999) / 1_000) ms.",
            "Transfer leadership. To make this permanent, lower node \(leader.id)'s --leader-priority.",
            command: "rast transfer-leader \(best.id)"
        ).onceLasting
    }

    // Limits ------------------------------------------------------------------------------------------------

    /// The part of a member's own limit that the store takes. One that catches up will get the leader's.
    private func percent(ofStoreAt member: MemberVitals) -> UInt64 {
        let bytes = max(member.vitals.storeBytes, self[leader]?.vitals.storeBytes ?? 0)
        return member.leadership.map { bytes * 100 / UInt64(max(1, $0.storeBytesMax)) } ?? 0
    }

    /// Does not advise deleting keys if a majority has enough memory for them.
    private func storeStep(for member: MemberVitals) -> String {
        guard !member.alarms.contains(.storeFull), member.vitals.storeBytes < UInt64(storeBytesMax) / 4 * 3
        else {
            return
                "Find the largest folders and delete keys, or revoke leases with `rast lease`. "
                + "Otherwise add memory and raise --max-store-bytes."
        }
        return "The other members allow a larger store, so node \(member.id) may run out of memory. Add "
            + "memory to that node and raise its --max-store-bytes, or lower the flag on the other nodes."
    }

    private func fullStore(_ member: MemberVitals) -> NodeWarning? {
        guard member.alarms.contains(.storeFull) else { return nil }
        return NodeWarning(
            .storeFull, member.id,
            "The store is full on node \(member.id): it uses \(readable(bytes: member.vitals.storeBytes)). "
                + "Keys with their own TTL may fill only 7/8 of the limit.",
            storeStep(for: member), command: "rast usage")
    }

    /// All members have the same store, so only the first with the smallest limit is named.
    private var nearStoreLimit: NodeWarning? {
        let limits = members.compactMap { member in member.leadership.map { (member, $0.storeBytesMax) } }
        guard let (member, limit) = limits.min(by: { $0.1 < $1.1 }),
            percent(ofStoreAt: member) >= Self.nearPercent,
            !members.contains(where: { $0.alarms.contains(.storeFull) })
        else { return nil }
        return NodeWarning(
            .storeNearLimit, member.id,
            "The store uses \(percent(ofStoreAt: member))% of its \(readable(bytes: limit)) limit on "
                + "node \(member.id).",
            storeStep(for: member), command: "rast usage")
    }

    /// A node describes its own disk in more detail.
    private func fullDisk(_ member: MemberVitals) -> NodeWarning? {
        guard member.id != node, member.alarms.contains(.diskFull) else { return nil }
        return NodeWarning(.diskFull, member.id, "The disk of node \(member.id) is full.", "Free some space.")
    }

    private func connections(_ member: MemberVitals) -> NodeWarning? {
        let (count, limit) = (member.vitals.connections, member.vitals.connectionsMax)
        guard limit > 0, count * 100 >= limit * Self.nearPercent else { return nil }
        return NodeWarning(
            .connectionsNearLimit, member.id,
            "Node \(member.id) uses \(min(count, limit)) of \(limit) connections, and rejects new clients "
                + "at the limit.",
            "Find the client with the most connections, or add memory and raise --max-connections.",
            command: "rast usage --clients"
        ).onceLasting
    }

    /// Only the leader's limit counts.
    private func replies(_ member: MemberVitals) -> NodeWarning? {
        let percent = member.vitals.replyPercent
        guard member.id == leader, percent >= Self.nearPercent, !member.alarms.contains(.storeFull) else {
            return nil
        }
        return NodeWarning(
            .idempotencyNearLimit, member.id,
            percent >= 100
                ? "Leader \(member.id) is out of memory for idempotency keys, and rejects new ones."
                : "Idempotency keys use \(percent)% of their memory limit on leader \(member.id).",
            "Each Idempotency-Key is kept for 10 minutes. Send fewer of them, or add memory to all nodes.",
            command: "rast usage --clients")
    }

    // Connections between members ---------------------------------------------------------------------------

    private func certificate(_ member: MemberVitals) -> NodeWarning? {
        let end = member.vitals.certificateEnd
        guard end > 0 else { return nil }
        let subject = member.certificateName.map { "the certificate of \($0)" } ?? "a certificate"
        let date = Timestamp(seconds: Int(end))
        return NodeWarning(
            .certificateExpires, member.id,
            "On node \(member.id), \(subject) \(end > seconds ? "expires" : "expired") at \(date).",
            "Renew the certificate and copy it to the node. No restart is needed.",
            command: "rast cert create-node DIR --name NAME --force")
    }

    private func handshake(_ member: MemberVitals) -> NodeWarning? {
        // A peer without open connections is a link that is down.
        let refused = member.vitals.refused.filter { !member.vitals.silent.contains($0) }
        guard !refused.isEmpty else { return nil }
        return NodeWarning(
            .handshakeRefused, member.id,
            "New connections from node \(member.id) to \(refused.names) are rejected, because their "
                + "certificates or secrets do not match. Existing connections work until a node restarts.",
            "Do not restart any node. On all members, add both the old and the new CA to --peer-tls-ca, or "
                + "both secrets to --peer-secret-file. See the log of node \(member.id) for details.")
    }

    /// Another member gets no answers from a node that is running.
    private var links: [NodeWarning] {
        members.filter { $0.id != node }.flatMap { caller in
            caller.vitals.silent.compactMap { id -> NodeWarning? in
                guard let callee = self[id] else { return nil }
                guard id == leader, caller.alarms.contains(.leaderUnreachable) else {
                    return NodeWarning.linkDown(from: caller.id, to: id, at: callee.url).onceLasting
                }
                return .leaderUnreachable(from: caller.id, id, at: callee.url)
            }
        }
    }

    // Clocks ------------------------------------------------------------------------------------------------

    private var clocks: [NodeWarning] {
        let leads = members.compactMap(\.clockLead).sorted()
        guard leads.count > 1 else { return [] }
        let usual = leads[(leads.count - 1) / 2]
        let limit = ReplicaTimes.clockSkew.milliseconds
        let step =
            "Synchronise the clocks with NTP. Timestamps, token expiry and certificates depend on them."
        guard leads.count(where: { ($0 - usual).magnitude < limit }) > leads.count / 2 else {
            let spread = (leads[leads.count - 1] - leads[0] + 500) / 1_000
            return [
                NodeWarning(.clockSkew, nil, "The nodes' clocks differ by \(spread) s.", step)
                    .onceLasting
            ]
        }
        return members.compactMap { member in
            guard let lead = member.clockLead.map({ $0 - usual }),
                lead.magnitude >= limit
            else { return nil }
            return NodeWarning(
                .clockSkew, member.id,
                "The clock of node \(member.id) is \((lead.magnitude + 500) / 1_000) s "
                    + "\(lead > 0 ? "ahead of" : "behind") the other nodes.",
                step
            ).onceLasting
        }
    }
}

extension Replica {
    var vitalSurvey: VitalSurvey {
        let (members, survey) = (latestMembership, survey)
        var measured = contacts.all.compactMap { contact -> MemberVitals? in
            guard members.contains(contact.id), survey.isAnswering(contact.id), let vitals = contact.vitals,
                !contact.isSilent(at: now, for: settings.electionTimeout), let report = contact.report
            else { return nil }
            return MemberVitals(
                id: contact.id, vitals: vitals, alarms: report.alarms, leadership: report.leadership,
                isVoter: members.isVoter(contact.id), url: contact.peerURL, clockLead: contact.clockLead)
        }
        measured.append(
            MemberVitals(
                id: settings.node, vitals: ownVitals, alarms: alarms(of: settings.node),
                leadership: ownLeadershipReport, isVoter: members.isVoter(settings.node),
                url: settings.urls.peer, clockLead: 0, certificateName: ownDueCertificate?.name))
        return VitalSurvey(
            members: measured.sorted { $0.id < $1.id }, membership: members,
            answering: members.all.filter(survey.isAnswering),
            node: settings.node, leader: knownLeader, storeBytesMax: storeBytesMax,
            seconds: (wallClock ?? 0) / 1_000)
    }
}
