// The leader's commit index before its response to a forwarded request (http-api.md §9, rule 32).
public import RaftCore
internal import RastJSON

/// From format 5 on, the first line of the response to `/raft/propose`:
/// ```
/// {"term":7,"commit":1204}
/// ```
/// The HTTP response for the client follows it. The line is in the body, because only that has a proof.
public struct CommitLine: Hashable, Sendable {
    public let term: Term
    public let commit: LogIndex

    public init(term: Term, commit: LogIndex) { (self.term, self.commit) = (term, commit) }

    /// Reads the line if the bytes begin with one, and returns it with the offset of the HTTP response.
    public static func read(_ bytes: Span<UInt8>) throws(WireError) -> (line: CommitLine?, response: Int) {
        var reader = CanonicalReader(0..<bytes.count)
        guard reader.accept("{\"term\":", in: bytes) else { return (nil, 0) }
        let term = Term(try reader.number(in: bytes))
        let commit = LogIndex(try reader.number(",\"commit\":", in: bytes))
        try reader.expect("}\n", in: bytes)
        return (CommitLine(term: term, commit: commit), reader.position)
    }

    public func encode(into out: inout [UInt8]) {
        out.append("{\"term\":", term.rawValue)
        out.append(",\"commit\":", commit.rawValue)
        out.append(literal: "}\n")
    }
}
