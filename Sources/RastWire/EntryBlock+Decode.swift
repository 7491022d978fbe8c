// Verifies entries received from a peer against the header that announced them.
public import RaftCore
internal import RastJSON

extension EntryBlock {
    /// Copies the lines `bytes[range]`. They must be exactly the entries that follow `after`, with the terms
    /// in `runs`, and each must be valid.
    ///
    /// - Throws: `WireError` with the offset of the first line that is not.
    public init(
        _ bytes: Span<UInt8>, in range: Range<Int>, after: EntryID, runs: [Message.Run]
    ) throws(WireError) {
        self.init(first: after.index.next)
        let lines = bytes.extracting(range)
        var offset = 0
        for run in runs {
            for _ in 0..<run.count {
                let entry = try Self.entry(lines, at: offset, base: range.lowerBound)
                guard entry.id.index.rawValue == first.rawValue + UInt64(starts.count),
                    entry.id.term == run.term
                else { throw WireError(offset: range.lowerBound + offset, problem: .entry) }
                starts.append(UInt32(offset))
                offset = entry.line.upperBound
            }
        }
        guard offset == lines.count else {
            throw WireError(offset: range.lowerBound + offset, problem: .count)
        }
        self.bytes.append(bytes: lines)
    }

    private static func entry(
        _ lines: Span<UInt8>, at offset: Int, base: Int
    ) throws(WireError) -> EntryLine {
        guard offset < lines.count else { throw WireError(offset: base + offset, problem: .count) }
        guard lines.count <= UInt32.max else { throw WireError(offset: base, problem: .limit) }
        do throws(WireError) {
            return try EntryLine.read(lines, at: offset)
        } catch {
            throw WireError(offset: base + error.offset, problem: error.problem)
        }
    }
}
