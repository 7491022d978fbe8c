// The `announce` message, with which nodes exchange their formats and addresses (rules 29, 30).
public import RaftCore
internal import RastJSON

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
        try reader.expect("{\"node\":", in: bytes)
        node = NodeID(try reader.number(from: 1, in: bytes))
        try reader.expect(",\"boot\":", in: bytes)
        incarnation = Incarnation(try reader.number(in: bytes))
        try reader.expect(",\"cluster\":", in: bytes)
        cluster = try Hello.clusterOrNull(&reader, in: bytes)
        try reader.expect(",\"reads\":", in: bytes)
        reads = FormatVersion(try reader.number(from: 1, in: bytes))
        try reader.expect(",\"allows\":", in: bytes)
        allows = FormatVersion(try reader.number(from: 1, in: bytes))
        guard allows <= reads else { throw reader.error(.order) }
        urls = try reader.urls(in: bytes)
        try reader.expect(",\"configuration\":", in: bytes)
        configuration = LogIndex(try reader.number(in: bytes))
        if reader.accept(",\"members\":", in: bytes) { members = try reader.membership(in: bytes) }
        try reader.endMessage(in: bytes)
    }

    /// The object and a newline.
    public var encoded: [UInt8] {
        var out: [UInt8] = []
        out.append(literal: "{\"node\":")
        out.append(decimal: node.rawValue)
        out.append(literal: ",\"boot\":")
        out.append(decimal: incarnation.rawValue)
        out.append(literal: ",\"cluster\":")
        Hello.append(cluster, to: &out)
        out.append(literal: ",\"reads\":")
        out.append(decimal: reads.rawValue)
        out.append(literal: ",\"allows\":")
        out.append(decimal: allows.rawValue)
        out.append(urls: urls)
        out.append(literal: ",\"configuration\":")
        out.append(decimal: configuration.rawValue)
        if let members {
            out.append(literal: ",\"members\":")
            MembershipCommand.append(members, to: &out)
        }
        out.append(literal: "}\n")
        return out
    }
}
