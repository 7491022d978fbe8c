// Presents the versions of a range as one list per key, and as gaps (rule 40).

/// The kept versions of a range, for reading. Creating it scans the buffers, so a request creates only one.
public struct VersionView {
    let range: KeyRange
    private let old: VersionLists
    private let archive: VersionArchive
    /// The positions of the range in the archive.
    private let archived: Range<Int>
    /// The buffers' versions that belong to lists.
    private var recent = RecentVersions()
    /// The buffers' versions that stand for gaps.
    private var traces: [KeptVersion] = []
    /// The ``Store/effort`` of its creation.
    let effort: Int

    fileprivate init(of range: KeyRange, in versions: Versions) {
        let runs = versions.runs
        (self.range, old, archive) = (range, versions.lists, runs.archive)
        archived = archive.indexes(in: range)
        effort = runs.bufferedCount / (range.isOneKey ? 4_096 : 64)
        // Most keys with a TTL or lease have no list. Searching one for each of their writes would be slow.
        var gotExpiry = Tree()
        for index in archived where archive.versions[index].end == .expiring {
            gotExpiry.put(archive.versions[index].record)
        }
        for buffer in [runs.sealed, runs.open] {
            buffer.forEach(in: range) { version, hash in
                if version.end == .expiring { gotExpiry.put(version.record) }
                if version.hadExpiry || version.endsPast { traces.append(version) }
                if version.hadExpiry, version.record.withKey({ gotExpiry.record($0) }) == nil { return }
                recent.append(version, hash: hash)
            }
        }
        recent.buildIndex()
    }

    /// The visits of records that a search of all its lists takes.
    var scanCount: Int { 8 * old.slots.count(in: range) + 2 * (archived.count + recent.versions.count) }

    /// - Precondition: the key is in the range.
    public func list(of key: Span<UInt8>) -> VersionList {
        guard old.slots.count == 0 else { return VersionList(entries: old.list(of: key).entries) }
        return list(archive.indexes(of: key, among: archived), recent.positions(of: key))
    }

    private func list(_ older: Range<Int>, _ newer: [Int]) -> VersionList {
        var versions: [KeptVersion] = []
        for index in older { versions.extendList(at: 0, with: archive.versions[index]) }
        for position in newer { versions.extendList(at: 0, with: recent.versions[position]) }
        return VersionList(versions)
    }

    /// Calls `body` with the lists, until it returns false. Their order is the same on all members.
    ///
    /// Building a list takes much longer than testing a version. So it may skip the lists that have no wanted
    /// version.
    public func forEachList<E: Error>(
        having isWanted: (KeptVersion) -> Bool = { _ in true }, _ body: (VersionList) throws(E) -> Bool
    ) throws(E) {
        try old.forEachList(in: range) { list throws(E) in try body(VersionList(entries: list.entries)) }
        try forEachRunList(having: isWanted, body)
    }

    /// The same, but it may skip the lists without a mark of a removal, or of a new TTL or lease.
    func forEachMarkedList(_ body: (VersionList) -> Bool) {
        forEachList(having: { $0.end != .replaced }, body)
    }

    /// Calls `body` with the lists that have a mark of a removal, or of a new TTL or lease, from the revision
    /// `first` on. `body` returns the first revision that it still needs. It may skip the lists
    /// whose marks have no wanted moment. Returns its effort.
    func forEachMarkedList(
        from first: Revision, at isWanted: (WriteMoment) -> Bool = { _ in true },
        _ body: (VersionList) -> Revision
    ) -> Int {
        var (first, visits) = (first, (archived.count + recent.versions.count) / 64)
        visits += old.slots.forEachNewest(in: range, kind: .all, from: first) {
            body(VersionList(entries: old[Int($0.version)].entries))
        }
        func hasWantedMark(_ version: KeptVersion) -> Bool {
            version.end != .replaced && version.moment.revision >= first && isWanted(version.moment)
        }
        forEachRunList(having: hasWantedMark) {
            (first, visits) = (body($0), visits + 1)
            return true
        }
        return visits
    }

    /// Visits each key once that has a wanted version, and those with the newest ones first.
    private func forEachRunList<E: Error>(
        having isWanted: (KeptVersion) -> Bool, _ body: (VersionList) throws(E) -> Bool
    ) throws(E) {
        var isVisited = [Bool](repeating: false, count: recent.versions.count)
        for position in isVisited.indices.reversed() where !isVisited[position] {
            recent.versions.prefetch(max(0, position - 16))
            guard isWanted(recent.versions[position]) else { continue }
            let name = recent.versions[position].record
            let newer = name.withKey { recent.positions(of: $0) }
            for position in newer { isVisited[position] = true }
            let list = list(name.withKey { archive.indexes(of: $0, among: archived) }, newer)
            if !list.entries.isEmpty, try !body(list) { return }
        }
        var next = archived.lowerBound
        for index in archived where index >= next {
            archive.versions.prefetch(index + 16)
            guard isWanted(archive.versions[index]) else { continue }
            let older = archive.indexes(around: index)
            next = older.upperBound
            let newer = archive.versions[index].record.withKey { recent.positions(of: $0) }
            if let position = newer.first, isVisited[position] { continue }
            let list = list(older, newer)
            if !list.entries.isEmpty, try !body(list) { return }
        }
    }
}

// MARK: - Gaps

extension VersionView {
    /// The gaps of a cause that overlap the range.
    func gaps(_ cause: GapCause) -> [GapExtent] {
        var found = old.gaps(cause, in: range)
        archive.gaps[Int(cause.rawValue)].forEach(in: range) { found.append(GapExtent($0)) }
        for trace in traces where trace.leavesGap(cause) { found.append(GapExtent(KeyGap(trace))) }
        return found
    }

    /// The latest of a moment and of those gaps.
    func latest(_ cause: GapCause, or moment: WriteMoment) -> WriteMoment {
        gaps(cause).reduce(moment) { $1.last.revision > $0.revision ? $1.last : $0 }
    }

    /// Whether a key may have changed after a revision without a trace in its versions.
    func hasGap(after revision: Revision, effort: inout Int) -> Bool {
        var isFound = old.hasGap(in: range, after: revision, effort: &effort)
        for gaps in archive.gaps {
            gaps.forEach(in: range) { isFound = isFound || $0.moment.revision > revision }
            effort += gaps.all.count / 16
        }
        return isFound || traces.last?.moment.revision ?? .empty > revision
    }
}

extension Versions {
    public func view(of range: KeyRange) -> VersionView { VersionView(of: range, in: self) }

    /// The versions of one key. For many keys, use one ``view(of:)``.
    public func list(of key: [UInt8]) -> VersionList { view(of: KeyRange(key: key)).list(of: key.span) }
}

/// Versions in the order of their writes, with a hash table of their keys.
private struct RecentVersions {
    private(set) var versions: [KeptVersion] = []
    private var hashes: [UInt32] = []
    /// The first position in each bucket, and for each position the next one; -1 ends a bucket.
    private var firsts: [Int32] = []
    private var nexts: [Int32] = []

    mutating func append(_ version: KeptVersion, hash: UInt32) {
        versions.append(version)
        hashes.append(hash)
    }

    mutating func buildIndex() {
        firsts = Array(repeating: -1, count: versions.count)
        nexts = firsts
        for (position, hash) in hashes.enumerated().reversed() {
            nexts[position] = exchange(&firsts[bucket(of: hash)], with: Int32(position))
        }
    }

    private func bucket(of hash: UInt32) -> Int { (Int(hash) &* firsts.count) &>> UInt32.bitWidth }

    /// The positions of a key's versions, in ascending order.
    func positions(of key: Span<UInt8>) -> [Int] {
        if versions.isEmpty { return [] }
        let hash = VersionBuffer.hash(of: key)
        var (found, next) = ([Int](), Int(firsts[bucket(of: hash)]))
        while next >= 0 {
            if hashes[next] == hash, versions[next].record.withKey({ compareBytes($0, key) == 0 }) {
                found.append(next)
            }
            next = Int(nexts[next])
        }
        return found
    }
}
