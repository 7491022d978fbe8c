// Reads quoted text of characters that need no escape.

extension CanonicalReader {
    /// Reads at most `max` characters of visible ASCII, without quote or backslash, and the closing quote.
    mutating func plainText(max: Int, in bytes: Span<UInt8>) throws(WireError) -> [UInt8] {
        var text: [UInt8] = []
        while position < end, bytes[position] != 0x22 {
            let byte = bytes[position]
            guard byte > 0x20, byte < 0x7F, byte != 0x5C else { throw error(.syntax) }
            guard text.count < max else { throw error(.limit) }
            text.append(byte)
            skipByte()
        }
        try expect("\"", in: bytes)
        return text
    }
}
