// The end of the log after a clean stop: the file `stopped` (rule 8).
public import RaftCore
internal import RastJSON

/// The last batch and the last entry of a stopped node:
/// `{"sum":"8 hex","segment":3,"batch":17,"last":[2,40]}` and a newline, padded to 4 KiB. From format 4 on.
///
/// Without it, a log that has lost its end looks like a shorter log.
public struct LogEnd: Hashable, Sendable {
    public let segment: UInt64
    /// The sequence number of the last batch. It is durable.
    public let batch: UInt64
    public let last: EntryID

    public init(segment: UInt64, batch: UInt64, last: EntryID) {
        self.segment = segment
        self.batch = batch
        self.last = last
    }

    public func encode(into out: inout [UInt8]) {
        let start = out.count
        let digits = out.beginSealed()
        out.append(literal: ",\"segment\":")
        out.append(decimal: segment)
        out.append(literal: ",\"batch\":")
        out.append(decimal: batch)
        out.append(literal: ",\"last\":[")
        out.append(decimal: last.term.rawValue)
        out.append(0x2C)
        out.append(decimal: last.index.rawValue)
        out.append(literal: "]}")
        out.seal(digits: digits)
        out.append(0x0A)
        out.pad(from: start)
    }

    /// Reads and verifies a page.
    public init(_ bytes: Span<UInt8>) throws(WireError) {
        var page = try SealedPage("{\"sum\":\"", bytes, at: 0)
        segment = try page.number(",\"segment\":", from: 1, in: bytes)
        batch = try page.number(",\"batch\":", in: bytes)
        last = try page.entryID(",\"last\":", in: bytes)
        guard (last.term == .zero) == (last.index == .zero) else { throw page.reader.error(.order) }
        try page.end("}", in: bytes)
    }
}
