// Chooses the keys and folders that the undo of a change reverts.

extension KeySelection {
    /// The number of commands that a user can still check before pasting them.
    private static let coverCountMax = 10

    /// A few selections that include all these keys, and as few others as possible: the keys themselves, or
    /// else their innermost folders. Nil if that needs their whole `prefix`, by default the whole store.
    static func cover(of changed: [KeySelection], below prefix: [UInt8] = []) -> [KeySelection]? {
        guard var cover = groups(of: changed, after: prefix.count) else { return nil }
        var index = 0
        while index < cover.count {
            let (keys, members) = cover[index]
            if !members.contains(keys), let parts = groups(of: members, after: keys.bytes.count),
                cover.count - 1 + parts.count <= coverCountMax
            {
                cover.replaceSubrange(index...index, with: parts)
            } else {
                index += 1
            }
        }
        return cover.map(\.keys)
    }

    /// Groups the contents of a folder, whose name has `length` bytes, by their subfolders. Nil if there are
    /// too many groups, or if one needs the whole folder.
    private static func groups(
        of contents: [KeySelection], after length: Int
    ) -> [(keys: KeySelection, members: [KeySelection])]? {
        var members: [KeySelection: [KeySelection]] = [:]
        for keys in contents {
            let slash = keys.bytes.dropFirst(length).firstIndex(of: UInt8(ascii: "/"))
            members[slash.map { .prefix(Array(keys.bytes[...$0])) } ?? keys, default: []].append(keys)
            if members.count > coverCountMax { return nil }
        }
        let groups = members.values.map { (keys: KeySelection(around: $0), members: $0) }
        guard groups.allSatisfy({ $0.keys.bytes.count > length }) else { return nil }
        return groups.sorted { $0.keys.bytes.lexicographicallyPrecedes($1.keys.bytes) }
    }

    private init(around members: [KeySelection]) {
        let first = members[0]
        let isExact = members.allSatisfy { $0 == first } && Self.typable(first.bytes) == first.bytes
        self = isExact ? first : KeySelection(folderOf: members.map(\.bytes), below: [])
    }

    private var bytes: [UInt8] {
        switch self {
        case .key(let bytes), .prefix(let bytes): bytes
        }
    }
}
