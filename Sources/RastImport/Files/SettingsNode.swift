// Nested settings, as JSON and YAML have them, and their mapping to keys and back (files.md).
internal import RastBlockingClient
internal import RastJSON

/// A value in a JSON or YAML document. Nested names form a key: `{"db":{"port":5432}}` is `db/port`.
enum SettingsNode {
    struct Setting {
        let name: [UInt8]
        let value: SettingsNode
        var line = 0
    }

    case text([UInt8])
    /// A number, `true`, `false` or `null` in JSON's notation.
    case literal([UInt8])
    case array([SettingsNode])
    case object([Setting])

    /// The limit of JSON's scanner. It applies to YAML too.
    static let depthMax = 64
    private static let jsonType = "application/json"
    private static let slash = UInt8(ascii: "/")

    /// `line` finds the line of an offset in the JSON text.
    init(_ value: JSONValue, line: (Int) -> Int = { _ in 0 }) {
        switch value.variant {
        case .null: self = .literal(Array("null".utf8))
        case .boolean(let isTrue): self = .literal(Array("\(isTrue)".utf8))
        case .number(let digits): self = .literal(Array(digits.utf8))
        case .string(let bytes): self = .text(bytes)
        case .array(let elements): self = .array(elements.map { SettingsNode($0, line: line) })
        case .object(let members):
            self = .object(
                members.map {
                    Setting(
                        name: Array($0.name.utf8), value: SettingsNode($0.value, line: line),
                        line: line($0.value.range.lowerBound))
                })
        }
    }

    /// The value as JSON. Without `indent` it has no whitespace, so that the layout of a file changes no key.
    func json(indent: Int? = nil) -> [UInt8] {
        func enclosed(_ parts: [[UInt8]], _ open: String, _ close: String) -> [UInt8] {
            func lineStart(_ extra: Int) -> [UInt8] {
                guard let indent, !parts.isEmpty else { return [] }
                return [0x0A] + repeatElement(0x20, count: indent + extra)
            }
            let inner = Array(parts.joined(separator: Array(",".utf8) + lineStart(2)))
            return [Array(open.utf8), lineStart(2), inner, lineStart(0), Array(close.utf8)].flatMap { $0 }
        }
        let deeper = indent.map { $0 + 2 }
        switch self {
        case .text(let bytes): return textString(bytes)
        case .literal(let bytes): return bytes
        case .array(let elements): return enclosed(elements.map { $0.json(indent: deeper) }, "[", "]")
        case .object(let settings):
            let colon = Array((indent == nil ? ":" : ": ").utf8)
            return enclosed(
                settings.map { textString($0.name) + colon + $0.value.json(indent: deeper) }, "{", "}")
        }
    }

    // MARK: From settings to keys

    /// An entry for each value that is no object with members.
    static func entries(
        of settings: [Setting], below path: [UInt8] = [], in source: SourceText, refusesNull: Bool
    ) throws(EntryError) -> [FileEntry] {
        var entries: [FileEntry] = []
        var lines: [[UInt8]: Int] = [:]
        for setting in settings {
            var entry = FileEntry(key: path + setting.name, value: [], line: setting.line)
            func refusal(_ problem: String) -> EntryError {
                source.error("\(quoted(entry.key)) \(problem)", line: setting.line)
            }
            if setting.name.isEmpty { throw source.error("a name is empty", line: setting.line) }
            if entry.key.count > ImportPlan.exportedKeyBytesMax { throw refusal("is too long for a key") }
            if let first = lines.updateValue(setting.line, forKey: setting.name) {
                throw refusal("is given twice, first in line \(first)")
            }
            switch setting.value {
            case .object(let inner) where !inner.isEmpty:
                entries += try self.entries(
                    of: inner, below: entry.key + [slash], in: source, refusesNull: refusesNull)
                continue
            case .literal(let bytes) where refusesNull && bytes.elementsEqual("null".utf8):
                throw refusal("is null: remove it, or write \"\"")
            case .text(let bytes), .literal(let bytes): entry.value = bytes
            case .array, .object:
                (entry.value, entry.contentType, entry.isTypeInferred) = (
                    setting.value.json(), jsonType, true
                )
            }
            entries.append(entry)
        }
        return entries
    }

    // MARK: From keys to settings

    /// The object from which ``entries(of:below:in:refusesNull:)`` gets these entries again.
    ///
    /// A name keeps its slashes where it cannot be nested: beside `a`, the key `a/b` has the name `a/b`.
    init(nesting entries: [(name: ArraySlice<UInt8>, entry: FileEntry)], depth: Int = 1) {
        let names = Set(entries.map(\.name))
        var groups:
            [(
                name: ArraySlice<UInt8>, inner: [(name: ArraySlice<UInt8>, entry: FileEntry)],
                leaf: FileEntry?
            )] = []
        var positions: [ArraySlice<UInt8>: Int] = [:]
        for (name, entry) in entries {
            let folder = name.prefix { $0 != Self.slash }
            let rest = name.dropFirst(folder.count + 1)
            guard !folder.isEmpty, !rest.isEmpty, !names.contains(folder), depth < Self.depthMax / 2 else {
                groups.append((name, [], entry))
                continue
            }
            let position = positions[folder] ?? groups.count
            if position == groups.count { groups.append((folder, [], nil)) }
            positions[folder] = position
            groups[position].inner.append((rest, entry))
        }
        self = .object(
            groups.map { group in
                let value =
                    group.leaf.map { SettingsNode(valueOf: $0) }
                    ?? SettingsNode(nesting: group.inner, depth: depth + 1)
                return Setting(name: Array(group.name), value: value)
            })
    }

    /// Values have no types, so they are strings. Only an array that an import has stored becomes one again.
    private init(valueOf entry: FileEntry) {
        self = .text(entry.value)
        guard entry.contentType == Self.jsonType,
            entry.value.first == UInt8(ascii: "[") || entry.value.elementsEqual("{}".utf8),
            let node = JSONValue(entry.value).map({ SettingsNode($0) }), node.json() == entry.value,
            node.isPortable(depth: Self.depthMax / 2)
        else { return }
        self = node
    }

    /// Whether it fits below nested names, and has no repeated name, which YAML forbids.
    private func isPortable(depth: Int) -> Bool {
        switch self {
        case .text, .literal: true
        case .array(let elements): depth > 0 && elements.allSatisfy { $0.isPortable(depth: depth - 1) }
        case .object(let settings):
            depth > 0 && Set(settings.map(\.name)).count == settings.count
                && settings.allSatisfy { $0.value.isPortable(depth: depth - 1) }
        }
    }
}
