// Decodes a text file as people save it, and finds its format (files.md).
internal import RastJSON

/// The formats of texts that `rast import` reads.
public enum TextFormat: Sendable {
    case jsonLines, env, jsonObject, consul, etcd
}

/// The result of reading a source.
public struct SourceContents {
    /// In the order of the source.
    public var entries: [FileEntry]
    /// Whether the names are the keys of a store, not the names of settings.
    public let hasWholeKeys: Bool
    /// Whether a saved list was read as settings, because the user has named that format.
    public var isDumpAsSettings = false

    public init(_ entries: [FileEntry], hasWholeKeys: Bool = false) {
        self.entries = entries
        self.hasWholeKeys = hasWholeKeys
    }
}

/// A text in UTF-8 without a byte order mark, whose lines end with LF.
public struct SourceText {
    let name: String
    let bytes: [UInt8]

    /// - Parameters:
    ///   - file: UTF-8, or UTF-16 with a byte order mark.
    ///   - name: the file's name. Errors show it, and its extension helps to find the format.
    /// - Throws: if the file is not such a text.
    public init(_ file: [UInt8], name: String) throws(EntryError) {
        self.name = name
        guard let text = Notation.text(ofFile: file) else {
            throw EntryError("this is not valid UTF-16: save the file as UTF-8", in: name, line: 0)
        }
        let hasLineFeeds = text.contains(0x0A)
        var lines: [UInt8] = []
        lines.reserveCapacity(text.count)
        for byte in text {
            if byte == 0x0A, lines.last == 0x0D { lines.removeLast() }
            lines.append(byte == 0x0D && !hasLineFeeds ? 0x0A : byte)
        }
        bytes = lines
        guard lines.contains(0) || !isUTF8(lines.span) else { return }
        let index = lines.split(separator: 0x0A, omittingEmptySubsequences: false).firstIndex {
            let line = Array($0)
            return line.contains(0) || !isUTF8(line.span)
        }
        throw error("this is not text in UTF-8: save the file as UTF-8", line: (index ?? 0) + 1)
    }

    /// Parses the text.
    ///
    /// - Parameter format: nil to find it from the name and the content.
    /// - Returns: the entries.
    /// - Throws: the first error, with its line.
    public func contents(as format: TextFormat?) throws(EntryError) -> SourceContents {
        let first = bytes.first { $0 > 0x20 }
        let isJSON =
            first == UInt8(ascii: "{") || first == UInt8(ascii: "[")
            || [".json", ".jsonl", ".ndjson"].contains(where: name.lowercased().hasSuffix)
        if format == .env || format == nil && !isJSON { return SourceContents(try EnvFile.entries(of: self)) }
        let reader = try JSONEntryReader(self)
        let found = if let format { format } else { try reader.format() }
        var contents = SourceContents(
            try reader.entries(as: found, isNamed: format != nil), hasWholeKeys: found != .jsonObject)
        contents.isDumpAsSettings = found == .jsonObject && reader.isDump
        return contents
    }

    func error(_ problem: String, line: Int) -> EntryError { EntryError(problem, in: name, line: line) }
}
