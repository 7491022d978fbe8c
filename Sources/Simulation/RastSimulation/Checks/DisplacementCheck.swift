// Checks that format 9 takes versions from the largest folder (rule 40).
internal import RastKeyValue

/// One entry that has displaced versions. It sums all lists anew, and uses none of the store's sums.
struct DisplacementCheck {
    /// The parts of one key add up: its list was not larger during the entry.
    private var bytesMax: [(key: [UInt8], bytes: Int)] = []
    /// By key: the older lists that are left.
    private var keptBytes: [(key: [UInt8], bytes: Int)] = []
    /// The keys whose lists the entry has evicted or condemned. Format 5 may drop the last change in any
    /// folder, if it is large.
    private var displaced: [[UInt8]] = []

    init(from before: Store, to store: Store) {
        var (changed, kept) = (Set<[UInt8]>(), Set<[UInt8]>())
        var lists: [EvictableList] = []
        before.forEach(in: .all) { record in
            guard record.withKey({ store.record($0) })?.revision != record.revision else { return true }
            changed.insert(record.key)
            // The old value, two marks, and the record that finds the list.
            bytesMax.append((record.key, record.value.count + 4 * record.key.count + 1_024))
            return true
        }
        before.versions.lists.forEachList(in: .all) {
            lists.append($0)
            bytesMax.append(($0.entries[0].key, $0.storedBytes))
            return true
        }
        store.versions.lists.forEachList(in: .all) {
            if !$0.isCondemned { kept.insert($0.entries[0].key) }
            // A large list counts as a subfolder.
            let suffix = $0.storedBytes > 64 << 10 ? "\0/" : ""
            if $0.isOlder { keptBytes.append(($0.entries[0].key + suffix.utf8, $0.storedBytes)) }
            return true
        }
        displaced = lists.filter { !$0.isCondemned }.map { $0.entries[0].key }
            .filter { !kept.contains($0) && !changed.contains($0) }
    }

    /// A folder must lose nothing while a large one beside it keeps more older versions.
    var problem: String? {
        let smallBytesMax = bytesMax.reduce(0) { $0 + $1.bytes } / 16
        for key in displaced {
            for end in 0..<key.count where end == 0 || key[end - 1] == UInt8(ascii: "/") {
                let own = Self.subfolder(of: key, in: key[..<end])
                let ownBytes = bytesMax.filter { Self.subfolder(of: $0.key, in: key[..<end]) == own }
                    .reduce(0) { $0 + $1.bytes }
                var others: [ArraySlice<UInt8>: Int] = [:]
                var most = 0
                for (other, bytes) in keptBytes {
                    guard let folder = Self.subfolder(of: other, in: key[..<end]) else { continue }
                    others[folder, default: 0] += bytes
                    most = max(most, others[folder, default: 0])
                }
                guard most > max(ownBytes, smallBytesMax) else { continue }
                return "displacement: \(String(decoding: key, as: UTF8.self)) loses its versions, although "
                    + "a larger folder keeps \(most) bytes of older ones"
            }
        }
        return nil
    }

    /// The folder itself for a key in no subfolder; nil for a key outside.
    private static func subfolder(of key: [UInt8], in folder: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        guard key.starts(with: folder) else { return nil }
        return key[folder.count...].firstIndex(of: UInt8(ascii: "/")).map { key[...$0] } ?? folder
    }
}
