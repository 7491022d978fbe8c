// Drops the unselected entries of a JSON dump while it is read, so that they take no memory (files.md).
internal import RastClientCore

/// A text without the valid entries outside a prefix. Their line ends stay, so that errors keep their lines.
///
/// The entries are the objects of JSON lines, of an array as Consul writes it, or of etcd's `kvs`. Any other
/// text stays as it is.
package struct EntrySelection {
    /// The raw value is the number of brackets around an entry.
    private enum DumpLayout: Int { case lines, array, etcd }

    private let prefix: [UInt8]
    private var text: [UInt8] = []
    /// Nil once the rest of the text has no entries to drop.
    private var layout: DumpLayout?
    private var depth = 0
    private var isInString = false
    private var isEscaped = false
    private var entryStart = 0
    private var lastEntryEnd = 0
    private var keptCount = 0
    private var omittedCount = 0
    private var hasValue = false

    /// The first entries stay, because they show the format.
    private static let keptCountMin = 2
    private static let etcdHeaderBytesMax = 1_024

    package init(prefix: [UInt8]) {
        self.prefix = prefix
        layout = prefix.isEmpty ? nil : .lines
    }

    package func source(named name: String) throws(EntryError) -> SourceText {
        var source = try SourceText(text, name: name)
        source.omittedCount = omittedCount
        return source
    }

    package mutating func append(_ chunk: [UInt8]) {
        var (copied, index) = (0, 0)
        while index < chunk.count, layout != nil {
            let byte = chunk[index]
            index += 1
            if isInString {
                isInString = isEscaped || byte != UInt8(ascii: "\"")
                isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
                continue
            }
            switch Unicode.Scalar(byte) {
            case "{", "[", "}", "]":
                text += chunk[copied..<index]
                copied = index
                takeBracket(byte)
            // A comment can have quotes and brackets.
            case "/", "#": layout = nil
            case "\"" where depth > 0: isInString = true
            // UTF-16 has such bytes, and is decoded only when the text is complete.
            case "\0": layout = nil
            default: if depth == 0, (0x21..<0x80).contains(byte) { layout = nil }
            }
        }
        text += chunk[copied...]
    }

    /// The bracket is the last byte of the text.
    private mutating func takeBracket(_ bracket: UInt8) {
        guard let layout else { return }
        if bracket == UInt8(ascii: "{") || bracket == UInt8(ascii: "[") {
            if depth == layout.rawValue { entryStart = text.count - 1 }
            depth += 1
            guard bracket == UInt8(ascii: "["), layout == .lines, keptCount == 0 else { return }
            if depth == 1 { self.layout = .array } else if depth == 2, opensListOfEtcd { self.layout = .etcd }
            return
        }
        depth -= 1
        if depth < layout.rawValue { self.layout = nil }
        guard depth == layout.rawValue else { return }
        if keptCount >= Self.keptCountMin, isUnselected(in: layout) {
            text.replaceSubrange(lastEntryEnd..., with: text[lastEntryEnd...].filter { $0 == 0x0A })
            omittedCount += 1
        } else {
            keptCount += 1
        }
        lastEntryEnd = text.count
    }

    private var opensListOfEtcd: Bool {
        guard text.count <= Self.etcdHeaderBytesMax else { return false }
        let head = text.filter { $0 > 0x20 && $0 < 0x80 }
        return head.starts(with: #"{"header":{"#.utf8) && head.suffix(7).elementsEqual(#""kvs":["#.utf8)
    }

    /// Whether the last entry is outside the prefix. An invalid one stays for the reader's error.
    private mutating func isUnselected(in layout: DumpLayout) -> Bool {
        let separator = text[lastEntryEnd..<entryStart].filter { $0 > 0x20 }
        guard separator == (layout == .lines ? [] : [UInt8(ascii: ",")]),
            let object = JSONValue(Array(text[entryStart...]))
        else { return false }
        let entry: FileEntry? =
            switch layout {
            case .lines: try? FileEntry(listed: object)
            case .array: (try? FileEntry(listed: object)) ?? (try? FileEntry(consul: object))
            case .etcd: object["mod_revision"] == nil ? nil : try? FileEntry(etcd: object)
            }
        guard let entry else { return false }
        // Without any value, etcd's response looks like one of --keys-only.
        if layout == .etcd, !hasValue, !entry.value.isEmpty {
            hasValue = true
            return false
        }
        return !entry.key.starts(with: prefix)
    }
}
