// The measurements of this node, and their report to the other members (rule 46).
public import RaftCore
internal import RastKeyValue
internal import RastWire

/// The last five durations of one kind. One stall changes neither their median nor their minimum.
struct RecentTimes: Sendable {
    private var times: [Interval] = []
    private static let countMax = 5

    var last: Interval? { times.last }
    var least: Interval? { times.min() }
    var median: Interval? { times.isEmpty ? nil : times.sorted()[(times.count - 1) / 2] }

    mutating func add(_ time: Interval) {
        if times.count == Self.countMax { times.removeFirst() }
        times.append(time)
    }
}

/// The validity of a certificate, in seconds since 1970.
public struct CertificateTerm: Sendable {
    let name: String
    let starts: Int64
    let expires: Int64

    public init(of name: String, starts: Int64, expires: Int64) {
        (self.name, self.starts, self.expires) = (name, starts, expires)
    }
}

/// The facts about this node that its service and its host supply.
public struct NodeGauges: Sendable {
    public var connections = (count: 0, limit: 0)
    /// Whether it has recently refused a client with `node_closed`.
    public var hasRefusedClients = false
    /// The certificates whose end locks out clients or peers. Each path is a certificate, and then its CAs.
    public var certificatePaths: [[CertificateTerm]] = []
    /// The members with which the last handshake was refused.
    public var refusedPeers: [NodeID] = []
    /// When a write was last refused for its idempotency key.
    public var replyRefusedAt: Instant?
    /// The quota that has last refused a write.
    var quotaRefusal: (use: QuotaUse, at: Instant)?
    fileprivate(set) var syncs = RecentTimes()
    fileprivate var syncedAt = Instant(nanoseconds: 0)

    private static let renewalSecondsMax: Int64 = 30 * 86_400

    var seemsSlow: Bool {
        [syncs.last, syncs.median].contains { $0 ?? .milliseconds(0) >= RaftTimes.slowSync }
    }

    /// A certificate is due in the last quarter of its validity, but at most 30 days ahead. Automatic
    /// renewals come earlier. A CA gets at least the lead time of the certificate that it signs.
    func dueCertificate(at seconds: Int64) -> CertificateTerm? {
        let due = certificatePaths.flatMap { path in
            path.filter { term in
                let validity = max(term.expires - term.starts, path[0].expires - path[0].starts)
                return term.expires - seconds < min(validity / 4, Self.renewalSecondsMax)
            }
        }
        return due.min { $0.expires < $1.expires }
    }
}

extension Replica {
    public mutating func noteSync(_ time: Interval) {
        gauges.syncs.add(time)
        gauges.syncedAt = now
    }

    /// The memory of the responses that are stored for idempotency keys, and how much they may take.
    public var replyMemory: (bytes: Int, bytesMax: Int) {
        (store.storedReplyBytes, storeLimit.replyPoolBytes(beside: store))
    }

    /// The time that a member's syncs take, if it is known.
    public func syncMicroseconds(of id: NodeID) -> UInt64? {
        guard id != settings.node else {
            // Without a leader that measures it, a slow disk may have recovered unseen.
            let isOutdated = gauges.seemsSlow && now - gauges.syncedAt > ReplicaTimes.outdatedSync
            return isOutdated ? nil : gauges.syncs.median.map { $0.nanoseconds / 1_000 }
        }
        guard survey.isAnswering(id), let time = contacts[id]?.vitals?.syncMicroseconds else { return nil }
        return time > 0 ? time : nil
    }

    var ownDueCertificate: CertificateTerm? {
        wallClock.flatMap { gauges.dueCertificate(at: Int64($0 / 1_000)) }
    }

    var ownVitals: Vitals {
        var vitals = Vitals()
        let members = latestMembership
        let peers = contacts.all.filter { members.contains($0.id) }
        vitals.syncMicroseconds = syncMicroseconds(of: settings.node) ?? 0
        vitals.clock = wallClock ?? 0
        vitals.storeBytes = UInt64(storeLimit.countedBytes(of: store))
        vitals.connections = UInt64(gauges.connections.count)
        vitals.connectionsMax = UInt64(gauges.connections.limit)
        let isRefusing = gauges.replyRefusedAt.map { now - $0 < ReplicaTimes.refusedReply } ?? false
        vitals.replyPercent =
            isRefusing ? 100 : UInt64(min(99, replyMemory.bytes / (replyMemory.bytesMax / 100 + 1)))
        vitals.certificateEnd = UInt64(clamping: ownDueCertificate?.expires ?? 0)
        vitals.silent = silentPeers.filter(members.contains)
        vitals.refused = peers.map(\.id).filter(gauges.refusedPeers.contains)
        let times = peers.filter { members.isVoter($0.id) && !vitals.silent.contains($0.id) }
            .compactMap(\.roundTrips.least).sorted()
        let needed = members.voters.count / 2
        if needed > 0, times.count >= needed {
            vitals.majorityMicroseconds = max(1, times[needed - 1].nanoseconds / 1_000)
        }
        return vitals
    }
}
