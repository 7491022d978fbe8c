// The part of a membership that no quorum depends on: format, addresses, removed members (rules 29, 30).

/// The URLs of a member: visible ASCII without quotes and backslashes.
///
/// ```swift
/// let urls = MemberURLs(client: "https://a:8001", peer: "https://a:8002")
/// let fit = [urls.client, urls.peer].allSatisfy { $0.utf8.count <= MemberURLs.bytesMax }
/// ```
public struct MemberURLs: Hashable, Sendable {
    /// The address for clients.
    public var client: String
    /// The address for other members.
    public var peer: String

    /// The maximum length of each. The longest host name fits.
    public static let bytesMax = 300

    /// `Raft` stores the addresses, and never uses them.
    public init(client: String, peer: String) {
        self.client = client
        self.peer = peer
    }
}

/// The log's record of one member.
///
/// ```swift
/// var record = MemberRecord(id: NodeID(4), urls: .init(client: "http://d:8001", peer: "http://d:8001"))
/// (record.replaces, record.hasStarted, record.overridesPeers) = (NodeID(3), false, true)
/// print(record.id, record.urls.peer, record.admitted == nil ? "first disk" : "replaced disk")
/// ```
public struct MemberRecord: Hashable, Sendable {
    /// The member.
    public let id: NodeID
    /// Its addresses.
    public var urls: MemberURLs
    /// A request or a move has set the address, so `--peers` may be outdated. Otherwise a different entry in
    /// `--peers` is taken for another route to the same address, such as a proxy.
    public var overridesPeers: Bool
    /// False from the request that adds the member until the leader first hears from it.
    public var hasStarted: Bool
    /// The member that leaves in the same change in which this rising learner becomes a voter.
    public var replaces: NodeID?
    /// An incarnation of the disk with which the member was last admitted; nil if it has its first one.
    public var admitted: Incarnation?
    /// The security options with which it last ran, as bits.
    package var protectionBits: UInt64 = 0
    package static let tokensFileBit: UInt64 = 1
    package static let requiresTokensBit: UInt64 = 2

    /// The record of a member that has its first disk.
    public init(
        id: NodeID, urls: MemberURLs, overridesPeers: Bool = false, hasStarted: Bool = true,
        replaces: NodeID? = nil
    ) {
        self.id = id
        self.urls = urls
        self.overridesPeers = overridesPeers
        self.hasStarted = hasStarted
        self.replaces = replaces
    }

    /// A new disk may be in a new machine, which lacks the tokens of the old one (rule 39).
    mutating func admit(_ incarnation: Incarnation) {
        admitted = incarnation
        if protectionBits & Self.tokensFileBit != 0 { protectionBits |= Self.requiresTokensBit }
    }

    /// Whether the incarnation belongs to a disk that another one has replaced. The first incarnation of a
    /// disk is random up to 2^52, and each start adds at most 2^14.
    func supersedes(_ incarnation: Incarnation) -> Bool {
        guard let admitted else { return false }
        return max(admitted, incarnation).rawValue - min(admitted, incarnation).rawValue > 1 << 40
    }
}

/// The format of a cluster, and its records of present and former members. In format 1, there are none.
///
/// ```swift
/// var roster = Roster(format: FormatVersion(2), removed: [NodeID(3)])
/// roster[NodeID(1)] = MemberRecord(id: NodeID(1), urls: .init(client: "http://a", peer: "http://a"))
/// print(roster.format, roster.records.map(\.id), roster.removed.count < Roster.removedMax)  // 2 [1] true
/// ```
public struct Roster: Hashable, Sendable {
    /// The format of this entry, and of all later ones. It never decreases along a log.
    public var format: FormatVersion
    /// Sorted by id. A member that `--peers` added has no record until it has announced its address.
    public private(set) var records: [MemberRecord]
    /// Former members, sorted. Only a request adds them again, not `--peers`.
    public private(set) var removed: [NodeID]

    /// Beyond this number of removed members, the lowest ids are forgotten.
    public static let removedMax = 1_000

    /// A caller that keeps addresses elsewhere uses the empty default.
    public init(format: FormatVersion = .first, records: [MemberRecord] = [], removed: [NodeID] = []) {
        self.format = format
        self.records = records.sorted { $0.id < $1.id }
        self.removed = removed.sorted()
    }

    /// The record of a member. Nil removes it.
    public subscript(id: NodeID) -> MemberRecord? {
        get { records.first { $0.id == id } }
        set {
            records.removeAll { $0.id == id }
            guard let newValue else { return }
            records.insert(newValue, at: records.firstIndex { $0.id > id } ?? records.count)
        }
    }

    /// Whether the member has been admitted with another disk than that of this incarnation.
    ///
    /// ```swift
    /// let isFromOldDisk = raft.membership.roster.supersedes(message.incarnation, of: message.from)
    /// ```
    public func supersedes(_ incarnation: Incarnation, of id: NodeID) -> Bool {
        for at in records.indices where records[at].id == id { return records[at].supersedes(incarnation) }
        return false
    }

    /// The roster after the members have changed from `before` to `after`.
    func following(from before: Membership, to after: Membership) -> Roster {
        guard format > .first else { return self }
        var kept = records.filter { after.contains($0.id) }
        for at in kept.indices {
            guard let old = kept[at].replaces else { continue }
            let isRising = after.rising.contains(kept[at].id) || after.voters.contains(kept[at].id)
            if !after.contains(old) || !isRising { kept[at].replaces = nil }
        }
        let former = (removed + before.all.filter { !removed.contains($0) }).filter { !after.contains($0) }
        return Roster(format: format, records: kept, removed: Array(former.sorted().suffix(Self.removedMax)))
    }
}
