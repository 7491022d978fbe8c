// Verifies the checksum of a sealed object, and the number of its format.

extension CanonicalReader {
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
    @discardableResult
    mutating func checkFormat(_ format: UInt64, in bytes: Span<UInt8>) throws(WireError) -> UInt64 {
        let offset = position
        let found = try number(from: 1, in: bytes)
        guard found <= format else { throw WireError(offset: offset, problem: .format) }
        return found
    }
}
