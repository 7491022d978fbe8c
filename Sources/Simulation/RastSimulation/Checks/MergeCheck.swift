// Checks that a merge drops versions only from large folders, and never the latest change (rule 40).
internal import RastKeyValue

/// One entry whose merge has dropped versions. It sums all versions anew, and uses none of the store's sums.
struct MergeCheck {
    private typealias Size = (key: [UInt8], bytes: Int)

    private let before: Store
    private let store: Store
    private let budget: Int
    /// The records that the entry has replaced or removed.
    private var replaced: [Record] = []
    /// All that the merge may have had.
    private var input: [Size] = []
    private let archived: [Size]

    init(from before: Store, to store: Store) {
        (self.before, self.store, budget) = (before, store, store.versions.summary?.bytesMax ?? 0)
        archived = store.versions.runs.archive.versions.map { ($0.record.key, $0.bytes) }
        before.forEach(in: .all) { old in
            if old.withKey({ store.record($0) })?.revision != old.revision { replaced.append(old) }
            return true
        }
        let versions = (0..<before.versions.runs.count).map { before.versions.runs[$0].version }
        input = versions.map { ($0.record.key, $0.bytes) } + replaced.map { ($0.key, $0.storedBytes) }
    }

    var problem: String? {
        let view = store.versions.view(of: .all)
        if replaced.reduce(0, { $0 + $1.storedBytes }) <= budget,
            let old = replaced.first(where: { old in !old.hasExpiry && !view.list(of: old.key.span).has(old) }
            )
        {
            return "merge: the latest change fits the budget, but \(Self.text(old.key)) has lost its value"
        }
        var found: String?
        before.versions.view(of: .all).forEachList { list in
            let key = list.entries[0].key
            let kept = view.list(of: key.span)
            let isFull = kept.entries.count >= VersionModel.versionsMax
            if !isFull, list.entries.contains(where: { $0.version > 0 && !kept.has($0) }) {
                found = problem(withLossOf: key)
            }
            return found == nil
        }
        return found
    }

    /// Each folder around the key must have had more than its siblings keep.
    private func problem(withLossOf key: [UInt8]) -> String? {
        guard input.reduce(0, { $0 + $1.bytes }) > budget else {
            return "merge: \(Self.text(key)) loses versions, although all fit the budget"
        }
        for end in 0...key.count where end == 0 || Self.isSeparator(key[end - 1]) {
            let (had, kept) = (
                Self.parts(of: key[..<end], in: input), Self.parts(of: key[..<end], in: archived)
            )
            let ownBytes = Self.part(of: key, in: key[..<end]).flatMap { had[$0] } ?? 0
            guard let most = kept.values.max(), most > max(ownBytes, budget / 16) else { continue }
            return "merge: \(Self.text(key)) loses versions, although a larger folder keeps \(most) bytes"
        }
        return nil
    }

    private static func parts(of folder: ArraySlice<UInt8>, in sizes: [Size]) -> [ArraySlice<UInt8>: Int] {
        sizes.reduce(into: [:]) { sums, size in
            if let part = part(of: size.key, in: folder) { sums[part, default: 0] += size.bytes }
        }
    }

    /// The key's subfolder; the folder itself for a key in no subfolder; nil for a key outside.
    private static func part(of key: [UInt8], in folder: ArraySlice<UInt8>) -> ArraySlice<UInt8>? {
        guard key.starts(with: folder) else { return nil }
        return key[folder.count...].firstIndex(where: isSeparator).map { key[...$0] } ?? folder
    }

    private static func isSeparator(_ byte: UInt8) -> Bool { "/:".utf8.contains(byte) }
    private static func text(_ key: [UInt8]) -> String { String(decoding: key, as: UTF8.self) }
}

extension VersionList {
    /// Whether it has this record or mark, or an earlier write that the record may have repeated.
    func has(_ record: Record) -> Bool {
        entries.contains {
            $0.revision == record.revision && $0.version == record.version
                || $0.revision < record.revision && record.isRepeat(of: $0)
        }
    }
}
