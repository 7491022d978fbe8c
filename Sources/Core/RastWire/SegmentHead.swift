// The header of a log segment: its owner, and the position at which it continues the log (rule 6).
public import RaftCore
internal import RastJSON

/// The first page of a segment, which is one line:
/// ```
/// {"segment":{"sum":"8 hex","format":1,"cluster":"32 hex","node":1,"boot":3,"segment":2,"after":17,
/// "durable":18,"base":[2,40]}}
/// ```
/// It is padded to 4 KiB. The checksum covers every byte from its closing quote to the newline.
public struct SegmentHead: Hashable, Sendable {
    public let cluster: ClusterID
    public let node: NodeID
    public let incarnation: Incarnation
    public let segment: UInt64
    /// The sequence number of the last valid batch in earlier segments. Recovery ignores later batches there.
    public let after: UInt64
    /// The last batch that was durable, with all before it, when this file got its name. At least `after`.
    /// It is higher if the file began with batches that a start wrote again.
    public let durable: UInt64
    /// The entry after which this segment continues the log. Recovery removes all later entries that it has
    /// read before. If the log does not contain `base`, recovery discards the whole log; an installed
    /// snapshot replaces the log in this way. Zero if the log is empty.
    public let base: EntryID

    /// That of `rast.json` when the segment began. It keeps older versions out if that file is lost.
    public var format = FormatVersion.first
    /// The file was another segment before, so old batches may follow the new ones instead of zeros. Written
    /// as `"reused":true` after `base`, from format 3 on.
    public var isReused = false

    public init(
        cluster: ClusterID, node: NodeID, incarnation: Incarnation, segment: UInt64, after: UInt64,
        durable: UInt64,
        base: EntryID
    ) {
        self.cluster = cluster
        self.node = node
        self.incarnation = incarnation
        self.segment = segment
        self.after = after
        self.durable = durable
        self.base = base
    }

    /// Appends one page.
    public func encode(into out: inout [UInt8]) {
        let start = out.count
        out.append(literal: "{\"segment\":")
        let digits = out.beginSealed()
        out.append(",\"format\":", format.rawValue)
        out.append(",\"cluster\":", cluster)
        out.append(",\"node\":", node.rawValue)
        out.append(",\"boot\":", incarnation.rawValue)
        out.append(",\"segment\":", segment)
        out.append(",\"after\":", after)
        out.append(",\"durable\":", durable)
        out.append(",\"base\":", base)
        if isReused { out.append(literal: ",\"reused\":true") }
        out.append(literal: "}}")
        out.sealPage(digits: digits, from: start)
    }

    /// Reads and verifies the page that begins at `start`.
    ///
    /// - Throws: `WireError`; `.format` only if a newer version wrote the segment.
    public init(_ bytes: Span<UInt8>, at start: Int) throws(WireError) {
        var reader = try CanonicalReader(page: "{\"segment\":{\"sum\":\"", bytes, at: start)
        format = try reader.format(",\"format\":", in: bytes)
        cluster = try reader.clusterID(",\"cluster\":\"", in: bytes)
        node = NodeID(try reader.number("\",\"node\":", from: 1, in: bytes))
        incarnation = Incarnation(try reader.number(",\"boot\":", in: bytes))
        segment = try reader.number(",\"segment\":", in: bytes)
        after = try reader.number(",\"after\":", in: bytes)
        durable = try reader.number(",\"durable\":", in: bytes)
        base = try reader.entryID(",\"base\":", in: bytes)
        guard durable >= after, (base.term == .zero) == (base.index == .zero) else {
            throw reader.error(.order)
        }
        if StorageRules(format).reusesSegments { isReused = reader.accept(",\"reused\":true", in: bytes) }
        try reader.expectEnd("}}", in: bytes)
    }
}
