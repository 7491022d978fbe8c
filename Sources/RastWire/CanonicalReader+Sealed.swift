// Verifies the checksum of a sealed object, and the number of its format.
internal import RaftCore

extension CanonicalReader {
    /// Verifies checksum and padding of the page that begins at `start`. The reader continues after the
    /// checksum. `opening` is the text before the checksum's digits.
    init(page opening: StaticString, _ bytes: Span<UInt8>, at start: Int) throws(WireError) {
        guard start >= 0, start <= bytes.count, bytes.count - start >= pageBytes else {
            throw WireError(offset: bytes.count, problem: .end)
        }
        guard let length = EntryLine.newline(in: bytes.extracting(start..<start + pageBytes), from: 0) else {
            throw WireError(offset: start + pageBytes, problem: .end)
        }
        self.init(start..<start + length)
        try expectSealed(opening, in: bytes)
        try checkPadding(bytes, in: end + 1..<start + pageBytes)
    }

    /// Reads `opening`, which ends before the checksum's digits, then the digits and their quote. Throws if
    /// they are not the checksum of all that follows.
    mutating func expectSealed(_ opening: StaticString, in bytes: Span<UInt8>) throws(WireError) {
        let start = position
        try expect(opening, in: bytes)
        let sum = try checksumDigits(in: bytes)
        try expect("\"", in: bytes)
        guard checksum(bytes, in: position..<end) == sum else {
            throw WireError(offset: start, problem: .checksum)
        }
    }

    /// Reads the number of a format; throws if a newer version wrote it.
    mutating func format(_ name: StaticString, in bytes: Span<UInt8>) throws(WireError) -> FormatVersion {
        try expect(name, in: bytes)
        let offset = position
        let found = FormatVersion(try number(from: 1, in: bytes))
        guard found <= .newest else { throw WireError(offset: offset, problem: .format) }
        return found
    }
}
