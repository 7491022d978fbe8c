// The `hello` message, with which nodes find each other before they share a cluster id (rule 1).
public import RaftCore
internal import RastJSON

/// The identity of a node, and the state of its data: request and response of `/raft/hello`.
///
/// It is one line:
/// ```
/// {"node":1,"boot":3,"cluster":null,"history":false,"damaged":false,"wiped":false,"url":"http://…",
/// "offer":"32 hex","admitted":[0,0]}
/// ```
public struct Hello: Hashable, Sendable {
    public let node: NodeID
    public let incarnation: Incarnation
    /// The id of the node's cluster, if the node has stored one durably.
    public let cluster: ClusterID?
    /// Whether the node has ever voted, or holds an entry.
    public let hasHistory: Bool
    /// Whether durable data is missing from the node's log.
    public let isCorrupted: Bool
    /// Whether the node has lost its vote, and may have voted before. It asks to rejoin as a learner.
    public let hasLostData: Bool
    /// The URL for clients: visible ASCII, at most ``urlBytesMax`` bytes, possibly empty.
    public let url: [UInt8]
    /// In a request of the node with the lowest id: the cluster id that it proposes. The receiver responds
    /// when it has stored the id durably.
    public let offer: ClusterID?
    /// In a leader's response to a node that has lost its data: the entry that made the node a learner. The
    /// entry is committed and of the leader's own term. Zero if there is none.
    public let admitted: EntryID

    public init(
        node: NodeID, incarnation: Incarnation, cluster: ClusterID?, hasHistory: Bool, isCorrupted: Bool,
        hasLostData: Bool = false, url: [UInt8] = [], offer: ClusterID? = nil, admitted: EntryID = .zero
    ) {
        precondition(url.count <= Self.urlBytesMax)
        self.url = url
        self.node = node
        self.incarnation = incarnation
        self.cluster = cluster
        self.hasHistory = hasHistory
        self.isCorrupted = isCorrupted
        self.hasLostData = hasLostData
        self.admitted = admitted
        self.offer = offer
    }

    /// The maximum length of ``url``.
    public static let urlBytesMax = 1024

    /// Reads exactly one message, with or without its newline.
    public init(_ bytes: Span<UInt8>) throws(WireError) {
        var reader = CanonicalReader(0..<bytes.count)
        try reader.expect("{\"node\":", in: bytes)
        node = NodeID(try reader.number(from: 1, in: bytes))
        try reader.expect(",\"boot\":", in: bytes)
        incarnation = Incarnation(try reader.number(in: bytes))
        try reader.expect(",\"cluster\":", in: bytes)
        cluster = try Self.clusterOrNull(&reader, in: bytes)
        try reader.expect(",\"history\":", in: bytes)
        hasHistory = try reader.boolean(in: bytes)
        try reader.expect(",\"damaged\":", in: bytes)
        isCorrupted = try reader.boolean(in: bytes)
        try reader.expect(",\"wiped\":", in: bytes)
        hasLostData = try reader.boolean(in: bytes)
        try reader.expect(",\"url\":\"", in: bytes)
        url = try reader.plainText(max: Self.urlBytesMax, in: bytes)
        try reader.expect(",\"offer\":", in: bytes)
        offer = try Self.clusterOrNull(&reader, in: bytes)
        try reader.expect(",\"admitted\":", in: bytes)
        admitted = try reader.entryID(in: bytes)
        try reader.expect("}", in: bytes)
        _ = reader.accept("\n", in: bytes)
        guard reader.isAtEnd else { throw reader.error(.syntax) }
    }

    /// Appends the object and a newline.
    public func encode(into out: inout [UInt8]) {
        out.append(literal: "{\"node\":")
        out.append(decimal: node.rawValue)
        out.append(literal: ",\"boot\":")
        out.append(decimal: incarnation.rawValue)
        out.append(literal: ",\"cluster\":")
        Self.append(cluster, to: &out)
        out.append(literal: hasHistory ? ",\"history\":true" : ",\"history\":false")
        out.append(literal: isCorrupted ? ",\"damaged\":true" : ",\"damaged\":false")
        out.append(literal: hasLostData ? ",\"wiped\":true" : ",\"wiped\":false")
        out.append(literal: ",\"url\":\"")
        out.append(contentsOf: url)
        out.append(literal: "\",\"offer\":")
        Self.append(offer, to: &out)
        out.append(literal: ",\"admitted\":[")
        out.append(decimal: admitted.term.rawValue)
        out.append(0x2C)
        out.append(decimal: admitted.index.rawValue)
        out.append(literal: "]}\n")
    }

    static func clusterOrNull(
        _ reader: inout CanonicalReader, in bytes: Span<UInt8>
    ) throws(WireError) -> ClusterID? {
        if reader.accept("null", in: bytes) { return nil }
        try reader.expect("\"", in: bytes)
        let id = try reader.clusterID(in: bytes)
        try reader.expect("\"", in: bytes)
        return id
    }

    static func append(_ cluster: ClusterID?, to out: inout [UInt8]) {
        guard let cluster else { return out.append(literal: "null") }
        out.append(0x22)
        out.append(cluster: cluster)
        out.append(0x22)
    }
}
