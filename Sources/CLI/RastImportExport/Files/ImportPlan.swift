// Compares the entries of a source with those of a cluster, and finds the writes of an import (files.md).
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON

/// One write of an import.
public struct EntryChange: Sendable {
    public enum ChangeKind: String, Sendable { case add, change, delete }

    public let kind: ChangeKind
    public let entry: FileEntry
    /// The value in the cluster. For a deletion, the plan has read it only on request.
    public var oldValue: [UInt8]?
    var keepsTTL = false
    /// Whether the write must not remove a TTL or lease that the key gets after the plan was made.
    var sparesNewExpiry = false

    /// The operation for a transaction. The value is text or base64, whichever is shorter.
    var operation: [UInt8] {
        let isTextKey = isUTF8(entry.key.span)
        let (key, exactKey) =
            isTextKey ? (textString(entry.key), nil) : ([UInt8]?.none, base64String(entry.key))
        if kind == .delete { return jsonObject(["delete": jsonObject(["key": key, "keyBase64": exactKey])]) }
        var text: [UInt8] = []
        let isText = text.append(jsonString: entry.value.span, countMax: entry.value.count / 3 * 4 + 8)
        let put = jsonObject([
            "key": key, "keyBase64": exactKey, "value": isText ? text : nil,
            "base64": isText ? nil : base64String(entry.value),
            "contentType": isTextKey ? entry.contentType.map(jsonString) : nil,
            "ttl": keepsTTL ? jsonString("keep") : entry.ttl.map { Array("\(max(1, $0))".utf8) },
        ])
        return jsonObject(["put": put])
    }

    /// The request for a value that fits into no transaction.
    var put: ClientRequest {
        var request = ClientRequest.write(.put, keyPath(entry.key))
        if let type = entry.contentType { request.addField("Content-Type", type.utf8) }
        if let ttl = entry.ttl { request.add("ttl", "\(max(1, ttl))s") }
        if keepsTTL { request.add("ttl", "keep") }
        request.body = entry.value
        return request
    }
}

/// The writes that make a cluster's keys equal to those of a source.
public struct ImportPlan {
    /// What happens to the TTL of an existing key, if the source has none for it.
    public enum TTLChoice: Sendable {
        case keep, remove
        /// It is removed if the source records that the key is permanent. Otherwise the import is refused.
        case unspecified
    }

    /// Deletions come last, so that an interrupted import has lost no renamed key.
    public private(set) var changes: [EntryChange] = []
    public private(set) var unchangedCount = 0
    /// The source's keys with a lease, which are not written, and the cluster's keys with a TTL or lease,
    /// which are not pruned. They belong to a running application, and no undo would restore them.
    public private(set) var expiringKeys: [[UInt8]] = []
    /// Unchanged keys that lack the type which the source has for them.
    public private(set) var untypedKeys: [[UInt8]] = []
    private let ttlChoice: TTLChoice
    /// The keys with a TTL about which neither the user nor the source says anything.
    private var undecidedKeys: [[UInt8]] = []

    /// The highest --max-value-size.
    package static let valueBytesMax = 64 << 20
    static let keyBytesMax = 1_024
    /// An export can have such keys, which only etcd's clients can write.
    static let exportedKeyBytesMax = 4_096

    /// Refuses keys that are invalid or given twice. `file` names the source in the error.
    public static func check(_ entries: [FileEntry], from file: String) throws(EntryError) {
        var lines: [[UInt8]: Int] = [:]
        for entry in entries {
            guard (1...exportedKeyBytesMax).contains(entry.key.count) else {
                throw EntryError(
                    "the key \(quoted(entry.key)) has \(entry.key.count) bytes, not 1 to \(keyBytesMax)",
                    in: file, line: entry.line)
            }
            guard entry.value.count <= valueBytesMax else {
                throw EntryError(
                    "\(quoted(entry.key)) exceeds the value limit of 64 MiB", in: file, line: entry.line)
            }
            if let first = lines.updateValue(entry.line, forKey: entry.key) {
                throw EntryError(
                    "\(quoted(entry.key)) is given twice, first in line \(first)", in: file,
                    line: entry.line)
            }
        }
    }

    /// Reads the cluster, and writes nothing.
    ///
    /// - Parameters:
    ///   - entries: with their final keys, which have passed ``check(_:from:)``.
    ///   - prefix: other keys with this prefix are deleted; nil deletes none.
    ///   - spared: keys that are not deleted. With a slash at its end, one stands for a folder.
    ///   - readsPruned: whether to read the values of the keys to delete.
    ///   - retypes: whether to write an unchanged setting to record its type for the first time.
    ///   - ttlChoice: the user's choice.
    ///   - store: the cluster.
    /// - Throws: if the cluster cannot be read, or the import is refused.
    public init(
        _ entries: [FileEntry], pruning prefix: [UInt8]?, sparing spared: [[UInt8]] = [],
        readsPruned: Bool = false, retypes: Bool = false, ttlChoice: TTLChoice = .unspecified,
        in store: inout EntryStore
    ) throws {
        self.ttlChoice = ttlChoice
        expiringKeys = entries.filter { $0.lease != nil }.map(\.key)
        var wanted = entries.filter { $0.lease == nil }
        // A new long key ends the import, so the other keys need not be read.
        if let long = wanted.first(where: { $0.key.count > Self.keyBytesMax }),
            try store.entries(of: [long.key]).isEmpty
        {
            wanted = [long]
        }
        wanted.sort { $0.key.lexicographicallyPrecedes($1.key) }
        let found = try store.entries(of: wanted.map(\.key)[...])
        let present = Dictionary(found.map { ($0.key, $0) }) { first, _ in first }
        for entry in wanted { try compare(entry, with: present[entry.key], retypes: retypes) }
        guard undecidedKeys.isEmpty else {
            throw EntryError(
                "the source does not say whether these keys keep their TTL: \(keyNames(undecidedKeys)). Add "
                    + "--keep-ttl to keep it, or --ttl none to make them permanent.")
        }
        if let long = changes.first(where: { $0.entry.key.count > Self.keyBytesMax })?.entry {
            throw EntryError(
                "the key \(quoted(long.key)) has \(long.key.count) bytes, not 1 to \(Self.keyBytesMax). "
                    + "Only etcd's clients and `rast restore` write longer ones",
                in: "the source", line: long.line)
        }
        guard let prefix else { return }
        let keys = Set(entries.map(\.key) + spared)
        let folders = spared.filter { $0.last == UInt8(ascii: "/") }
        for entry in try store.entries(below: prefix, hasValues: readsPruned) where !keys.contains(entry.key)
        {
            if folders.contains(where: { entry.key.starts(with: $0) }) { continue }
            if entry.expires {
                expiringKeys.append(entry.key)
            } else {
                changes.append(
                    EntryChange(kind: .delete, entry: entry, oldValue: readsPruned ? entry.value : nil))
            }
        }
    }

    private mutating func compare(_ entry: FileEntry, with old: FileEntry?, retypes: Bool) throws(EntryError)
    {
        let isPermanent = ttlChoice == .remove || ttlChoice == .unspecified && entry.statesExpiry
        let sparesExpiry = entry.ttl == nil && !isPermanent
        guard let old else {
            return changes.append(EntryChange(kind: .add, entry: entry, sparesNewExpiry: sparesExpiry))
        }
        let keepsTTL = sparesExpiry && old.ttl != nil
        if keepsTTL, ttlChoice != .keep { return undecidedKeys.append(old.key) }
        var new = entry
        // An export drops the layout of a JSON value, so its import must not count that as a change.
        if new.typeOrigin == .setting, new.value != old.value,
            [new, old].allSatisfy({ SettingType($0.contentType).notation == .json }),
            JSONValue(old.value).map({ SettingsNode($0).json() }) == new.value
        {
            new.value = old.value
        }
        if new.typeOrigin == .setting { new.contentType = SettingType.contentType(for: new, replacing: old) }
        if new.typeOrigin == .fileName, let inferred = new.contentType, let present = old.contentType,
            new.value == old.value || MediaType(present).isForm(of: MediaType(inferred))
        {
            new.contentType = nil
        }
        new.contentType = new.contentType ?? old.contentType
        let hasSameValue = new.value == old.value && (keepsTTL || (new.ttl == nil) == (old.ttl == nil))
        if hasSameValue, new.contentType == old.contentType {
            unchangedCount += 1
        } else if hasSameValue, new.typeOrigin == .setting, !retypes, !SettingType.isRecorded(in: old) {
            unchangedCount += 1
            untypedKeys.append(old.key)
        } else if let lease = old.lease {
            throw EntryError(
                "\(quoted(old.key)) belongs to lease \(lease), so only its holder should change it. "
                    + "Delete that key, or remove it from the source.")
        } else {
            changes.append(
                EntryChange(
                    kind: .change, entry: new, oldValue: old.value, keepsTTL: keepsTTL,
                    sparesNewExpiry: sparesExpiry && !keepsTTL))
        }
    }
}
