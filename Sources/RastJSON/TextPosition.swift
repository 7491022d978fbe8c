// The line and column of an offset in a text, for error messages.

/// A position in a UTF-8 text. Lines and columns count from 1, and a column is a character.
public struct TextPosition: Sendable {
    public let line: Int
    public let column: Int

    public init(of offset: Int, in text: [UInt8]) {
        let before = text.prefix(offset)
        let start = before.lastIndex(of: 0x0A).map { $0 + 1 } ?? 0
        line = before.count { $0 == 0x0A } + 1
        // Bytes from 0x80 to 0xBF continue a character.
        column = before[start...].count { $0 & 0xC0 != 0x80 } + 1
    }
}
