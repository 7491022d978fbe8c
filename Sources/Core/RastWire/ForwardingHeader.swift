// The header of a client request that a member forwards to the leader (http-api.md §5, §9).
public import RaftCore
internal import RastJSON

/// The first line of a `/raft/propose` body:
/// ```
/// {"cluster":"32 hex","from":2,"boot":5,"to":1,"term":7,"number":17}
/// ```
/// The client's HTTP request follows it. Every ``Envelope`` begins with the same members.
public struct ForwardingHeader: Hashable, Sendable {
    public let cluster: ClusterID
    public let from: NodeID
    public let incarnation: Incarnation
    public let to: NodeID
    public let term: Term
    /// The request is executed only by the leader of ``term``, and only once.
    public var number: UInt64?

    public init(cluster: ClusterID, from: NodeID, incarnation: Incarnation, to: NodeID, term: Term) {
        self.cluster = cluster
        self.from = from
        self.incarnation = incarnation
        self.to = to
        self.term = term
    }

    /// Reads the line, and returns it with the offset at which the request begins.
    public static func read(
        _ bytes: Span<UInt8>
    ) throws(WireError) -> (forwarding: ForwardingHeader, request: Int) {
        var reader = CanonicalReader(0..<bytes.count)
        var forwarding = try ForwardingHeader(&reader, in: bytes)
        if reader.accept(",\"number\":", in: bytes) {
            forwarding.number = try reader.number(from: 1, in: bytes)
        }
        try reader.expect("}\n", in: bytes)
        return (forwarding, reader.position)
    }

    init(_ reader: inout CanonicalReader, in bytes: Span<UInt8>) throws(WireError) {
        cluster = try reader.clusterID("{\"cluster\":\"", in: bytes)
        from = NodeID(try reader.number("\",\"from\":", from: 1, in: bytes))
        incarnation = Incarnation(try reader.number(",\"boot\":", in: bytes))
        to = NodeID(try reader.number(",\"to\":", from: 1, in: bytes))
        term = Term(try reader.number(",\"term\":", in: bytes))
    }

    /// Appends the line.
    public func encode(into out: inout [UInt8]) {
        out.append("{\"cluster\":", cluster)
        out.append(",\"from\":", from.rawValue)
        out.append(",\"boot\":", incarnation.rawValue)
        out.append(",\"to\":", to.rawValue)
        out.append(",\"term\":", term.rawValue)
        if let number { out.append(",\"number\":", number) }
        out.append(literal: "}\n")
    }
}
