// The `announce` message, with which nodes exchange their formats and addresses (rules 29, 30).
public import RaftCore
internal import RastJSON

/// A member's own limits for versions and history (rule 40).
public struct PastReport: Hashable, Sendable {
    public var versionBytes: Int
    public var historyEvents: Int
    public var historyBytes: Int
    /// The most that its volume can hold of both, beside the keys.
    public var diskBytes: Int
    /// The most that its memory can hold of both.
    public var memoryBytes: Int?

    public init(versionBytes: Int, historyEvents: Int, historyBytes: Int, diskBytes: Int) {
        (self.versionBytes, self.historyEvents) = (versionBytes, historyEvents)
        (self.historyBytes, self.diskBytes) = (historyBytes, diskBytes)
    }
}

/// A member's facts for the choice of the leader (rule 45).
public struct LeadershipReport: Hashable, Sendable {
    public static let priorities = 0...100
    public static let defaultPriority = 1

    public var priority: Int
    public var storeBytesMax: Int
    /// It is healthy and current, is not stopping, and has not given leadership up recently.
    public var isReady: Bool

    public init(priority: Int, storeBytesMax: Int, isReady: Bool) {
        (self.priority, self.storeBytesMax, self.isReady) = (priority, storeBytesMax, isReady)
    }
}

/// The problems of a member that all others list.
public struct MemberAlarms: OptionSet, Hashable, Sendable {
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }

    public static let storeFull = MemberAlarms(rawValue: 1)
    public static let diskFull = MemberAlarms(rawValue: 2)
    /// Its files are corrupted, or its state has diverged.
    public static let corrupted = MemberAlarms(rawValue: 4)
    /// It hears its leader, but cannot call it.
    public static let leaderUnreachable = MemberAlarms(rawValue: 8)
    /// It has lost its data or its disk has failed, so it does not vote.
    public static let noVote = MemberAlarms(rawValue: 16)
    /// Its last sync was slow, or most of the last ones were.
    public static let slowSync = MemberAlarms(rawValue: 32)
    /// It serves nothing, because of a conflict with another cluster.
    public static let otherCluster = MemberAlarms(rawValue: 64)
}

/// Request and response of `/raft/announce`. Its form is the same in all formats, because it negotiates them.
/// ```
/// {"node":1,"boot":3,"cluster":"32 hex","reads":2,"allows":2,"url":"…","peerUrl":"…","configuration":17}
/// ```
public struct NodeReport: Hashable, Sendable {
    public var node: NodeID
    public var incarnation: Incarnation
    public var cluster: ClusterID?
    /// The newest format that the node reads.
    public var reads: FormatVersion
    /// The newest format that a leader may activate. `--hold-format` lowers it.
    public var allows: FormatVersion
    public var urls: MemberURLs
    /// The index of the last configuration that the node knows to be committed.
    public var configuration: LogIndex
    /// That configuration, in a response to a node that has only an older one, and reads its format.
    public var members: Membership?
    /// In a response.
    public var protection: ProtectionReport?
    /// In a response.
    public var past: PastReport?
    /// In a response.
    public var alarms: MemberAlarms = []
    /// In a response.
    public var leadership: LeadershipReport?
    /// In a response.
    public var vitals: Vitals?
    public var presence: Presence?
    /// The end of a restored cluster's log, in a response to a node of another cluster.
    public var restoredLogEnd: LogIndex?
    /// The host and port of `--etcd-listen`, in a response.
    public var etcdAddress: String?

    public init(
        node: NodeID, incarnation: Incarnation, cluster: ClusterID?, reads: FormatVersion,
        allows: FormatVersion, urls: MemberURLs, configuration: LogIndex, members: Membership? = nil
    ) {
        self.node = node
        self.incarnation = incarnation
        self.cluster = cluster
        self.reads = reads
        self.allows = allows
        self.urls = urls
        self.configuration = configuration
        self.members = members
    }

    public init(_ bytes: Span<UInt8>) throws(WireError) {
        var reader = CanonicalReader(0..<bytes.count)
        node = NodeID(try reader.number("{\"node\":", from: 1, in: bytes))
        incarnation = Incarnation(try reader.number(",\"boot\":", in: bytes))
        cluster = try reader.clusterOrNull(",\"cluster\":", in: bytes)
        reads = FormatVersion(try reader.number(",\"reads\":", from: 1, in: bytes))
        allows = FormatVersion(try reader.number(",\"allows\":", from: 1, in: bytes))
        guard allows <= reads else { throw reader.error(.order) }
        urls = try reader.urls(in: bytes)
        configuration = LogIndex(try reader.number(",\"configuration\":", in: bytes))
        if reader.accept(",\"protection\":", in: bytes) {
            protection = ProtectionReport(
                Protection(rawValue: try reader.number(from: 0, in: bytes)),
                fileHash: try reader.plainText(",\"tokensFile\":\"", max: 64, in: bytes),
                isFileRefused: try reader.boolean(",\"refused\":", in: bytes))
        }
        if reader.accept(",\"past\":[", in: bytes) {
            past = PastReport(
                versionBytes: Int(try reader.number(from: 0, in: bytes)),
                historyEvents: Int(try reader.number(",", in: bytes)),
                historyBytes: Int(try reader.number(",", in: bytes)),
                diskBytes: Int(try reader.number(",", in: bytes)))
            if reader.accept(",", in: bytes) {
                past?.memoryBytes = Int(try reader.number(from: 0, in: bytes))
            }
            try reader.expect("]", in: bytes)
        }
        if reader.accept(",\"alarms\":", in: bytes) {
            alarms = MemberAlarms(rawValue: try reader.number(from: 1, in: bytes))
        }
        if reader.accept(",\"priority\":", in: bytes) {
            leadership = LeadershipReport(
                priority: Int(try reader.number(from: 0, in: bytes)),
                storeBytesMax: Int(try reader.number(",\"storeMax\":", in: bytes)),
                isReady: try reader.boolean(",\"ready\":", in: bytes))
        }
        if reader.accept(",\"vitals\":[", in: bytes) { vitals = try Vitals(from: &reader, in: bytes) }
        if reader.accept(",\"intent\":", in: bytes) { presence = try Presence(from: &reader, in: bytes) }
        if reader.accept(",\"restored\":", in: bytes) {
            restoredLogEnd = LogIndex(try reader.number(from: 1, in: bytes))
        }
        if reader.accept(",\"etcd\":", in: bytes) {
            etcdAddress = String(decoding: try reader.plainText("\"", max: 300, in: bytes), as: UTF8.self)
        }
        if reader.accept(",\"members\":", in: bytes) { members = try reader.membership(in: bytes) }
        try reader.endMessage(in: bytes)
    }

    /// The object and a newline.
    public var encoded: [UInt8] {
        var out: [UInt8] = []
        out.append("{\"node\":", node.rawValue)
        out.append(",\"boot\":", incarnation.rawValue)
        out.append(",\"cluster\":", cluster)
        out.append(",\"reads\":", reads.rawValue)
        out.append(",\"allows\":", allows.rawValue)
        out.append(urls: urls)
        out.append(",\"configuration\":", configuration.rawValue)
        if let protection {
            out.append(",\"protection\":", protection.options.rawValue)
            out += ",\"tokensFile\":\"".utf8 + protection.fileHash
            out.append("\",\"refused\":", protection.isFileRefused)
        }
        if let past {
            out += ",\"past\":[\(past.versionBytes),\(past.historyEvents),\(past.historyBytes),".utf8
            out += "\(past.diskBytes)\(past.memoryBytes.map { ",\($0)" } ?? "")]".utf8
        }
        if !alarms.isEmpty { out.append(",\"alarms\":", alarms.rawValue) }
        if let leadership {
            out.append(",\"priority\":", UInt64(leadership.priority))
            out.append(",\"storeMax\":", UInt64(leadership.storeBytesMax))
            out.append(",\"ready\":", leadership.isReady)
        }
        vitals?.append(to: &out)
        presence?.append(to: &out)
        if let restoredLogEnd { out.append(",\"restored\":", restoredLogEnd.rawValue) }
        if let etcdAddress { out += ",\"etcd\":\"\(etcdAddress)\"".utf8 }
        if let members {
            out.append(literal: ",\"members\":")
            MembershipCommand.append(members, to: &out)
        }
        out.append(literal: "}\n")
        return out
    }
}
