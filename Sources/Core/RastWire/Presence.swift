// The part of an announcement with which a node asks the leader to join or to stop (rule 47).
public import RaftCore
internal import RastJSON

/// A part of ``NodeReport``. A request omits it if the intent is `stay`.
/// ```
/// ,"intent":0,"term":7,"needs":[2]
/// ```
public struct Presence: Hashable, Sendable {
    /// The raw values are sent.
    public enum Intent: UInt64, Sendable {
        case stay
        /// The node is no member, and asks to become a voter.
        case join
        /// It has got a signal to stop, and will ask the leader first.
        case drain
        /// It asks for a permit to stop.
        case stop
        /// It asks to be removed from the members.
        case leave
        /// It stops, with a permit or without.
        case exit

        public var isEnding: Bool { self != .stay && self != .join }
    }

    public var intent: Intent
    public var term: Term
    /// In a leader's response to `stop` or `leave`: the members that the quorum lacks without the node.
    /// An empty list is the permit.
    public var needs: [NodeID]?

    public init(_ intent: Intent, term: Term) { (self.intent, self.term) = (intent, term) }

    /// Reads what follows `,"intent":`.
    init(from reader: inout CanonicalReader, in bytes: Span<UInt8>) throws(WireError) {
        guard let intent = Intent(rawValue: try reader.number(from: 0, in: bytes)) else {
            throw reader.error(.limit)
        }
        self.init(intent, term: Term(try reader.number(",\"term\":", in: bytes)))
        if reader.accept(",\"needs\":", in: bytes) { needs = try reader.nodes("", in: bytes) }
    }

    func append(to out: inout [UInt8]) {
        out.append(",\"intent\":", intent.rawValue)
        out.append(",\"term\":", term.rawValue)
        if let needs { out.append(",\"needs\":", needs) }
    }
}
