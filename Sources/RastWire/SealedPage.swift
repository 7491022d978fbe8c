// Reads a sealed object that is padded to a page: verifies checksum and padding, then reads the members.
internal import RaftCore

/// A page with a valid checksum and valid padding, whose members are read in order.
struct SealedPage {
    var reader: CanonicalReader

    /// Verifies the page that begins at `start`; `opening` is the text before the checksum's digits.
    init(_ opening: StaticString, _ bytes: Span<UInt8>, at start: Int) throws(WireError) {
        guard start >= 0, start <= bytes.count, bytes.count - start >= pageBytes else {
            throw WireError(offset: bytes.count, problem: .end)
        }
        guard let length = EntryLine.newline(in: bytes.extracting(start..<start + pageBytes), from: 0) else {
            throw WireError(offset: start + pageBytes, problem: .end)
        }
        reader = CanonicalReader(start..<start + length)
        try reader.expectSealed(opening, in: bytes)
        try checkPadding(bytes, in: reader.end + 1..<start + pageBytes)
    }

    mutating func expect(_ text: StaticString, in bytes: Span<UInt8>) throws(WireError) {
        try reader.expect(text, in: bytes)
    }

    mutating func number(
        _ name: StaticString, from least: UInt64 = 0, in bytes: Span<UInt8>
    ) throws(WireError) -> UInt64 {
        try reader.expect(name, in: bytes)
        return try reader.number(from: least, in: bytes)
    }

    mutating func clusterID(_ name: StaticString, in bytes: Span<UInt8>) throws(WireError) -> ClusterID {
        try reader.expect(name, in: bytes)
        return try reader.clusterID(in: bytes)
    }

    mutating func entryID(_ name: StaticString, in bytes: Span<UInt8>) throws(WireError) -> EntryID {
        try reader.expect(name, in: bytes)
        return try reader.entryID(in: bytes)
    }

    /// Reads the closing text, which must be the last.
    mutating func end(_ text: StaticString, in bytes: Span<UInt8>) throws(WireError) {
        try reader.expect(text, in: bytes)
        guard reader.isAtEnd else { throw reader.error(.syntax) }
    }
}
