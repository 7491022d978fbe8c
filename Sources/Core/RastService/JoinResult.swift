// The meaning of a response to `/raft/join` for a node without data (rule 30).
public import RaftCore
public import RastWire

/// The next step of a node that joins.
public enum JoinResult {
    case joined(NodeID, ReportedMembers)
    /// The node asks the leader at this URL.
    case redirected(String)
    /// It asks the next URL, or again later. Without a reason here, the response has one.
    case notYet(String?)
    /// Waiting would not help, so the start ends.
    case refused

    public init(status: Int, body: [UInt8], ownURL: String) {
        switch (status, try? JoinResponse(body.span)) {
        case (200, .joined(let node, let members)): self = .joined(node, members)
        case (200, .redirected(ownURL)): self = .notYet("it has not elected a new leader yet")
        case (200, .redirected(let url)): self = .redirected(url)
        case (200, nil): self = .notYet("its response is not valid")
        default: self = [400, 403, 409].contains(status) ? .refused : .notYet(nil)
        }
    }
}
