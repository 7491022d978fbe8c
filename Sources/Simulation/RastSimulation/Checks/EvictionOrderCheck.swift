// Checks that format 6 evicts whole changes, and that an oversized change evicts only itself (rule 40).
internal import RastKeyValue

/// One entry that has displaced versions. It compares the lists before and after it.
struct EvictionOrderCheck {
    private let before: Store
    private let store: Store
    /// The lists of unchanged keys that the entry has chosen for eviction.
    private var chosen: [EvictableList] = []
    /// The lists that neither it nor an earlier entry has chosen.
    private var safe: [EvictableList] = []

    init(from before: Store, to store: Store) {
        (self.before, self.store) = (before, store)
        before.versions.lists.forEachList(in: .all) { old in
            let key = old.entries[0].key
            guard !old.isCondemned, before.record(key.span)?.revision == store.record(key.span)?.revision
            else { return true }
            let kept = store.versions.keptList(of: key)
            guard kept?.lastChange ?? old.lastChange == old.lastChange else { return true }
            if kept?.isCondemned == false { safe.append(old) } else { chosen.append(old) }
            return true
        }
    }

    var problem: String? {
        guard let first = chosen.first else { return nil }
        if isOversized {
            return "eviction: a change that exceeds the budget takes the versions of \(Self.name(of: first))"
        }
        for lost in chosen where Self.isFlat(lost) {
            let folder = Self.folder(of: lost)
            let rest = safe.first {
                $0.lastChange <= lost.lastChange && Self.isFlat($0) && Self.folder(of: $0) == folder
            }
            guard let rest else { continue }
            return "eviction: \(Self.name(of: lost)) loses its versions, but \(Self.name(of: rest)) keeps "
                + "those of the same or an older change"
        }
        return nil
    }

    /// Whether the versions created by this entry alone exceed the budget, and no eviction is pending. Such
    /// an entry must not evict versions of other keys. Subsequent entries free the space for any folders
    /// that it retains.
    private var isOversized: Bool {
        let budget = store.versions.summary?.bytesMax ?? 0
        var replacedBytes = 0
        before.forEach(in: .all) { old in
            let isReplaced = old.withKey { store.record($0) }?.revision != old.revision
            // A list has at least the value, and the record that finds the list.
            if isReplaced, old.expiry == .none { replacedBytes += old.storedBytes + 160 }
            return true
        }
        return replacedBytes > budget && before.versions.bytes <= budget
    }

    /// A larger list counts as a subfolder.
    private static func isFlat(_ list: EvictableList) -> Bool { list.storedBytes <= 64 << 10 }

    private static func folder(of list: EvictableList) -> ArraySlice<UInt8> {
        let key = list.entries[0].key
        return key.prefix(key.lastIndex(of: UInt8(ascii: "/")).map { $0 + 1 } ?? 0)
    }

    private static func name(of list: EvictableList) -> String {
        String(decoding: list.entries[0].key, as: UTF8.self)
    }
}
