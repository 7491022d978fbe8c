// Reads entries from JSON: an export, an object of settings, or a dump of rast, etcd or Consul (files.md).
internal import RastBlockingClient
internal import RastClientCore

/// The JSON values of a text. They may span lines, as after `jq .`.
struct JSONEntryReader {
    private struct Document {
        let value: JSONValue
        /// Its offset in the text.
        let start: Int
    }

    private let source: SourceText
    private let text: [UInt8]
    private var documents: [Document] = []
    /// The offsets of all line feeds.
    private var lineEnds: [Int] = []

    init(_ source: SourceText) throws(EntryError) {
        self.source = source
        text = try source.withoutComments()
        var start = 0
        var depth = 0
        var isInString = false
        var isEscaped = false
        for (offset, byte) in text.enumerated() {
            if byte == 0x0A { lineEnds.append(offset) }
            if isInString {
                isInString = isEscaped || byte != UInt8(ascii: "\"")
                isEscaped = !isEscaped && byte == UInt8(ascii: "\\")
                continue
            }
            switch Unicode.Scalar(byte) {
            case "\"": isInString = true
            case "{", "[": depth += 1
            case "}", "]":
                depth -= 1
                guard depth <= 0 else { continue }
                try parse(start..<(offset + 1))
                start = offset + 1
            default: continue
            }
        }
        if text[start...].contains(where: { $0 > 0x20 }) { try parse(start..<text.count) }
    }

    private mutating func parse(_ range: Range<Int>) throws(EntryError) {
        let text = Array(self.text[range])
        guard let value = JSONValue(text) else {
            // Blanks in the place of earlier documents keep the line and column of the error.
            let blanks = self.text[..<range.lowerBound].map { $0 == 0x0A ? $0 : 0x20 }
            let problem = JSONFile(blanks + text, name: source.name).syntaxError
            throw problem.map { EntryError($0) }
                ?? source.error("this is not JSON", line: line(at: range.lowerBound))
        }
        documents.append(Document(value: value, start: range.lowerBound))
    }

    private func line(at offset: Int) -> Int {
        var (low, high) = (0, lineEnds.count)
        while low < high {
            let middle = (low + high) / 2
            if lineEnds[middle] < offset { low = middle + 1 } else { high = middle }
        }
        return low + 1
    }

    private func line(of value: JSONValue, in document: Document) -> Int {
        line(at: document.start + value.range.lowerBound)
    }

    /// `named`: the format that the user has named.
    func contents(as named: TextFormat?) throws(EntryError) -> SourceContents {
        let format = if let named { named } else { try format() }
        guard format == .jsonObject else {
            return SourceContents(try entries(as: format, isNamed: named != nil), hasWholeKeys: true)
        }
        guard let document = documents.first else { return SourceContents([]) }
        let root = SettingsNode(document.value) { line(at: document.start + $0) }
        guard documents.count == 1, case .object(let settings) = root else {
            let wrong = documents.dropFirst().first ?? document
            throw source.error("one JSON object was expected", line: line(of: wrong.value, in: wrong))
        }
        var contents = SourceContents([])
        try SettingsNode.addEntries(of: settings, in: source, to: &contents)
        return contents
    }

    private func format() throws(EntryError) -> TextFormat {
        if let first = documents.first, let dump = KeyDump(first.value) {
            switch dump {
            case .page: return .jsonLines
            case .etcd: return .etcd
            case .other(let description):
                throw source.error(
                    "this is \(description). To store it as settings, add --format json",
                    line: line(of: first.value, in: first))
            }
        }
        guard documents.count == 1, let document = documents.first else { return .jsonLines }
        let line = line(of: document.value, in: document)
        if let elements = document.value.elements {
            if elements.first?["flags"] != nil || elements.first?["Flags"] != nil { return .consul }
            if let first = elements.first, first["key"] ?? first["keyBase64"] ?? first["Key"] == nil {
                throw source.error(
                    "this JSON array has no keys with values: an object was expected", line: line)
            }
            if elements.isEmpty || elements.first?["encoding"] != nil { return .jsonLines }
            throw source.error(
                "the values in this array may be text or base64: add --format jsonl or --format consul",
                line: line)
        }
        let name = source.name.lowercased()
        if name.hasSuffix(".jsonl") || name.hasSuffix(".ndjson") { return .jsonLines }
        guard document.value["key"]?.bytes != nil, document.value["value"] != nil else { return .jsonObject }
        if document.value["encoding"] != nil { return .jsonLines }
        throw source.error(
            "this may be one entry or an object of settings: add --format jsonl or --format json", line: line)
    }

    private func entries(as format: TextFormat, isNamed: Bool) throws(EntryError) -> [FileEntry] {
        var entries: [FileEntry] = []
        for document in documents {
            var line = line(of: document.value, in: document)
            do throws(EntryError) {
                for value in try elements(of: document.value, as: format, isNamed: isNamed) {
                    line = self.line(of: value, in: document)
                    var entry =
                        switch format {
                        case .consul: try FileEntry(consul: value)
                        case .etcd: try FileEntry(etcd: value)
                        default: try FileEntry(listed: value)
                        }
                    entry.line = line
                    if format != .consul || !entry.isFolderMarker { entries.append(entry) }
                }
            } catch {
                throw source.error(error.description, line: line)
            }
        }
        return entries
    }

    private func elements(
        of value: JSONValue, as format: TextFormat, isNamed: Bool
    ) throws(EntryError) -> [JSONValue] {
        if format == .etcd {
            return try KeyDump.entries(
                ofEtcd: value, mayLackValues: isNamed, omittedCount: source.omittedCount)
        }
        if format == .jsonLines, case .page = KeyDump(value) { return try KeyDump.entries(ofPage: value) }
        return value.elements ?? [value]
    }
}

extension JSONValue {
    /// Requires an object without repeated names.
    ///
    /// - Parameter allowed: nil allows all names.
    /// - Throws: for any other value.
    fileprivate func requireNames(_ allowed: [String]?) throws(EntryError) {
        guard case .object(let members) = variant else {
            throw EntryError(#"an object such as {"key":"a","value":"x"} was expected"#)
        }
        var seen: Set<String> = []
        for name in members.map(\.name) {
            guard allowed?.contains(name) != false else {
                throw EntryError("\(quoted(Array(name.utf8))) is not a field of an entry")
            }
            guard seen.insert(name).inserted else {
                throw EntryError("\(quoted(Array(name.utf8))) is given twice")
            }
        }
    }

    /// Reads a member that may be absent.
    fileprivate func member<Value>(
        _ name: String, _ expected: String, _ read: (JSONValue) -> Value?
    ) throws(EntryError) -> Value? {
        guard let member = self[name] else { return nil }
        guard let value = read(member) else { throw EntryError("\"\(name)\" must be \(expected)") }
        return value
    }
}

extension FileEntry {
    private static let names = [
        "key", "keyBase64", "value", "encoding", "contentType", "ttl", "lease", "revision", "createdRevision",
        "version",
    ]

    /// Reads an entry of an export or a list. The error is a part of a sentence.
    init(listed object: JSONValue, isFromNode: Bool = false) throws(EntryError) {
        if let pair = try FileEntry(capitalised: object) {
            self = pair
            return
        }
        // A newer node may add members. In a file, an unknown name is probably a typing error.
        if !isFromNode { try object.requireNames(Self.names) }
        let exact = try object.member("keyBase64", "base64", \.base64)
        let named = try object.member("key", "a string", \.bytes)
        guard let key = exact ?? named else { throw EntryError("\"key\" is missing") }
        let encoding = try object.member("encoding", "utf-8 or base64") { member in
            member.string.flatMap { ["utf-8", "base64"].contains($0) ? $0 : nil }
        }
        let value =
            try encoding == "base64"
            ? object.member("value", "base64", \.base64) : object.member("value", "a string", \.bytes)
        guard value != nil || isFromNode else { throw EntryError("\"value\" is missing") }
        self.init(key: key, value: value ?? [])
        contentType = try object.member("contentType", "a media type such as text/plain") { member in
            let type = member.bytes ?? []
            let isValid =
                type.count <= 255 && type.contains(0x2F) && type.allSatisfy { (0x20...0x7E).contains($0) }
            return isValid || isFromNode ? member.string : nil
        }
        ttl = try object.member("ttl", "a number of seconds", \.number)
        lease = try object.member("lease", "a string", \.string)
        statesExpiry = true
    }

    /// Reads `{"Key":…,"Value":…}`, as in the tags of AWS and the pairs of .NET; nil for any other object.
    private init?(capitalised object: JSONValue) throws(EntryError) {
        guard let key = try object.member("Key", "a string", \.bytes),
            let value = try object.member("Value", "a string", \.bytes)
        else { return nil }
        try object.requireNames(["Key", "Value"])
        self.init(key: key, value: value)
    }

    /// Reads an element of `consul kv export`, or of `/v1/kv/?recurse`, which capitalises the names. Consul's
    /// flags have no counterpart.
    init(consul object: JSONValue) throws(EntryError) {
        try object.requireNames(nil)
        let names = object["Key"] == nil ? (key: "key", value: "value") : (key: "Key", value: "Value")
        let value = try object.member(names.value, "base64") { member -> [UInt8]? in
            if case .null = member.variant { [] } else { member.base64 }
        }
        guard let key = try object.member(names.key, "a string", \.bytes), let value else {
            throw EntryError("\"\(names.key)\" or \"\(names.value)\" is missing")
        }
        self.init(key: key, value: value)
        // Like a lease, a session holds the key for a running process.
        lease = object["Session"]?.string.flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Reads etcd's `KeyValue`. etcdctl writes numbers, and etcd's gateway strings.
    init(etcd object: JSONValue) throws(EntryError) {
        try object.requireNames(nil)
        guard let key = try object.member("key", "base64", \.base64) else {
            throw EntryError("\"key\" is missing")
        }
        self.init(key: key, value: try object.member("value", "base64", \.base64) ?? [])
        let id = try object.member("lease", "a number") { $0.digits ?? $0.string }
        lease = id == "0" ? nil : id
    }
}
