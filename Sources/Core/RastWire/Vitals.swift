// The measurements that a member reports, from which every node derives the warnings of all (rule 46).
public import RaftCore
internal import RastJSON

/// A part of ``NodeReport``. A number is 0 if it is not known.
/// ```
/// ,"vitals":[420,310,1800000000000,52428800,12,10000,3,0],"silent":[3],"refused":[]
/// ```
public struct Vitals: Hashable, Sendable {
    /// The median of its last syncs.
    public var syncMicroseconds: UInt64 = 0
    /// The round trip in which it reaches a majority of the voters.
    public var majorityMicroseconds: UInt64 = 0
    /// Its time of day, in milliseconds since 1970.
    public var clock: UInt64 = 0
    /// The memory that counts toward its limit for the store.
    public var storeBytes: UInt64 = 0
    public var connections: UInt64 = 0
    public var connectionsMax: UInt64 = 0
    /// The use of the memory for idempotency keys. It is 100 after a refusal.
    public var replyPercent: UInt64 = 0
    /// The end of a certificate that is due for renewal, in seconds since 1970.
    public var certificateEnd: UInt64 = 0
    /// The members that do not answer it, in ascending order.
    public var silent: [NodeID] = []
    /// The members with which its last handshake was refused, in ascending order.
    public var refused: [NodeID] = []

    public init() {}

    /// Reads what follows `,"vitals":[`.
    init(from reader: inout CanonicalReader, in bytes: Span<UInt8>) throws(WireError) {
        syncMicroseconds = try reader.number(from: 0, in: bytes)
        majorityMicroseconds = try reader.number(",", in: bytes)
        clock = try reader.number(",", in: bytes)
        storeBytes = try reader.number(",", in: bytes)
        connections = try reader.number(",", in: bytes)
        connectionsMax = try reader.number(",", in: bytes)
        replyPercent = try reader.number(",", in: bytes)
        certificateEnd = try reader.number(",", in: bytes)
        silent = try reader.nodes("],\"silent\":", in: bytes)
        refused = try reader.nodes(",\"refused\":", in: bytes)
    }

    func append(to out: inout [UInt8]) {
        let numbers = [
            syncMicroseconds, majorityMicroseconds, clock, storeBytes, connections, connectionsMax,
            replyPercent, certificateEnd,
        ]
        out.append(literal: ",\"vitals\":[")
        out.append(separated: numbers) { $1.append(decimal: min($0, maxSafeInteger)) }
        out.append("],\"silent\":", silent)
        out.append(",\"refused\":", refused)
    }
}
