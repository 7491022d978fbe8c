// Writes keys as one nested object in JSON or YAML, which the import reads back (files.md).
internal import RastBlockingClient
internal import RastJSON

/// Keys as nested settings.
public struct SettingsDocument {
    private let entries: [FileEntry]
    private let root: SettingsNode

    /// - Parameters:
    ///   - entries: distinct keys.
    ///   - prefix: the beginning of all keys, which the names lack.
    /// - Throws: if a key has no name in text.
    public init(_ entries: [FileEntry], without prefix: [UInt8]) throws(EntryError) {
        let named = entries.map { (name: $0.key.dropFirst(prefix.count), entry: $0) }
        for (name, entry) in named where name.isEmpty || !isUTF8(Array(name).span) {
            let problem = name.isEmpty ? "is the prefix itself, so it has no name" : "has no name in UTF-8"
            throw EntryError("\(quoted(entry.key)) \(problem): use --format jsonl.")
        }
        self.entries = entries
        root = SettingsNode(nesting: named)
    }

    /// - Throws: if a value is not text.
    public func json() throws(EntryError) -> [UInt8] {
        if let binary = entries.first(where: { !isUTF8($0.value.span) }) {
            throw EntryError("the value of \(quoted(binary.key)) is not text: use --format yaml or jsonl.")
        }
        return root.json(indent: 0) + [0x0A]
    }

    /// Values that are not text get the tag `!!binary`.
    public func yaml() throws(EntryError) -> [UInt8] { try YAMLWriter.text(of: root) }
}
