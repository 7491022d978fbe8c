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

    /// Fewer parts than this are never pooled if one of them keeps a sixteenth of the budget.
    private static let pooledPartsMin = 64

    init(from before: Store, to store: Store) {
        (self.before, self.store, budget) = (before, store, store.versions.summary?.bytesMax ?? 0)
        archived = store.versions.runs.archive.versions.map { ($0.record.key, $0.bytes) }
        before.forEach(in: .all) { old in
            if old.withKey({ store.record($0) })?.revision != old.revision { replaced.append(old) }
            return true
        }
        let versions = (0..<before.versions.runs.count).map { before.versions.runs[$0].version }
        let added = replaced.map { KeptVersion($0, .replaced, at: $0.moment) }
        input = (versions + added).map { ($0.record.key, $0.bytes) }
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

    /// Each folder around the key must have had more than its siblings keep. Among the keys of its own
    /// folder, the same holds for each part of its name.
    private func problem(withLossOf key: [UInt8]) -> String? {
        guard input.reduce(0, { $0 + $1.bytes }) > budget else {
            return "merge: \(Self.text(key)) loses versions, although all fit the budget"
        }
        var isPooled = false
        var folder = key[..<0]
        for end in 0...key.count where end == 0 || Self.isSeparator(key[end - 1]) {
            folder = key[..<end]
            let comparison = Comparison(of: key, in: folder, input, archived, dividedBy: Self.isSeparator)
            if let problem = problem(with: comparison, of: key) { return problem }
            isPooled = isPooled || comparison.partCount >= Self.pooledPartsMin
        }
        guard store.rules.dividesSharesAtPunctuation else { return nil }
        func isOwn(_ size: Size) -> Bool {
            size.key.starts(with: folder) && !size.key[folder.count...].contains(where: Self.isSeparator)
        }
        let (had, kept) = (input.filter(isOwn), archived.filter(isOwn))
        for end in folder.count...key.count where end == folder.count || Self.isPunctuation(key[end - 1]) {
            let comparison = Comparison(of: key, in: key[..<end], had, kept, dividedBy: Self.isPunctuation)
            isPooled = isPooled || comparison.partCount >= Self.pooledPartsMin
            if !isPooled, let problem = problem(with: comparison, of: key) { return problem }
        }
        return nil
    }

    private func problem(with comparison: Comparison, of key: [UInt8]) -> String? {
        let most = comparison.mostKeptBytes
        guard most > max(comparison.ownBytes, budget / 16) else { return nil }
        return "merge: \(Self.text(key)) loses versions, although a larger folder keeps \(most) bytes"
    }

    /// What the key's part of a folder had before the merge, and what the largest part keeps.
    private struct Comparison {
        let partCount: Int
        let ownBytes: Int
        let mostKeptBytes: Int

        init(
            of key: [UInt8], in folder: ArraySlice<UInt8>, _ had: [Size], _ kept: [Size],
            dividedBy isSeparator: (UInt8) -> Bool
        ) {
            /// The key's subfolder, or the folder itself for a key in no subfolder.
            func part(of key: [UInt8]) -> ArraySlice<UInt8> {
                key[folder.count...].firstIndex(where: isSeparator).map { key[...$0] } ?? folder
            }
            func parts(_ sizes: [Size]) -> [ArraySlice<UInt8>: Int] {
                sizes.reduce(into: [:]) { sums, size in
                    if size.key.starts(with: folder) { sums[part(of: size.key), default: 0] += size.bytes }
                }
            }
            let before = parts(had)
            (partCount, ownBytes) = (before.count, before[part(of: key)] ?? 0)
            mostKeptBytes = parts(kept).values.max() ?? 0
        }
    }

    private static func isSeparator(_ byte: UInt8) -> Bool { "/:".utf8.contains(byte) }

    private static func isPunctuation(_ byte: UInt8) -> Bool {
        let character = Character(Unicode.Scalar(byte))
        return character.isASCII && !character.isLetter && !character.isNumber
    }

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
