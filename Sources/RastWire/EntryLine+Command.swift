// Finds the command in a line that this process has written or verified.

extension EntryLine {
    /// The range of the command in the line `bytes[line]`. Does not verify the line again.
    ///
    /// - Precondition: ``EntryBlock/end()`` wrote the line, or ``read(_:at:)`` has read it.
    public static func commandRange(in bytes: Span<UInt8>, line: Range<Int>) -> Range<Int> {
        // {"sum":"01234567","index":…,"term":…,"command":{…}}
        var offset = line.lowerBound + 26
        while bytes[offset] != 0x2C { offset += 1 }
        offset += 8
        while bytes[offset] != 0x2C { offset += 1 }
        return offset + 11..<line.upperBound - 2
    }
}
