// Presents the versions of a range as one list per key, and as gaps (rule 40).

/// A read-only view of the versions of a range. Creating a view reads all of them, so a request should reuse
/// it.
public struct VersionView {
    let range: KeyRange
    /// See ``Versions/lists``.
    private let old: VersionLists?
    private let archive: VersionArchive
    /// The positions of the range in the archive.
    private let archived: Range<Int>
    /// The buffers' versions that belong to lists.
    private var recent = RecentVersions()
    /// The buffered versions that a merge would turn into gaps.
    private var traces: [KeptVersion] = []
    /// The ``Store/effort`` of its creation.
    let effort: Int
    private let countsBuffered: Bool

    fileprivate init(of range: KeyRange, after revision: Revision?, in versions: Versions) {
        let runs = versions.runs
        (self.range, old, archive) = (range, versions.lists, runs.archive)
        archived = archive.indexes(in: range)
        effort = runs.searchEffort + archived.count / 16
        countsBuffered = !versions.rules.revertsIgnoreBufferSize
        // Expiring records affect a list only if their key was once permanent. Tracking these few keys lets
        // the view skip all other expiring records.
        var gotExpiry = Tree()
        for index in archived where archive.versions[index].end == .expiring {
            gotExpiry.put(archive.versions[index].record)
        }
        runs.forEachBuffered(in: range, after: revision) { version, tag in
            if version.end == .expiring { gotExpiry.put(version.record) }
            if version.hadExpiry || version.endsPast { traces.append(version) }
            if version.hadExpiry, version.record.withKey({ gotExpiry.record($0) }) == nil { return }
            recent.append(version, tag: tag)
        }
        recent.buildIndex()
    }

    /// The number of records that a search of all lists is charged with, which decides whether a revert is
    /// refused. See ``ReplayRules/revertsIgnoreBufferSize``: most buffered versions may be repeats.
    var scanCount: Int {
        8 * (old?.count(in: range) ?? 0) + 2 * (archived.count + (countsBuffered ? recent.versions.count : 0))
    }

    /// - Precondition: the key is in the range.
    public func list(of key: Span<UInt8>) -> VersionList {
        if let entries = old?.entries(of: key) { return VersionList(entries: entries) }
        return list(archive.indexes(of: key, among: archived), recent.positions(of: key))
    }

    private func list(_ older: Range<Int>, _ newer: [Int]) -> VersionList {
        var versions: [KeptVersion] = []
        for index in older { versions.extendList(at: 0, with: archive.versions[index]) }
        recent.forEachDecisiveVersion(at: newer) { versions.extendList(at: 0, with: $0) }
        return VersionList(versions)
    }

    /// Calls `body` with the lists, until it returns false. Their order is the same on all members.
    ///
    /// Lists without a version that satisfies `isWanted` may be skipped, because building a list takes much
    /// longer than testing a version.
    public func forEachList<E: Error>(
        having isWanted: (KeptVersion) -> Bool = { _ in true }, _ body: (VersionList) throws(E) -> Bool
    ) throws(E) {
        try old?.forEachList(in: range) { list throws(E) in try body(VersionList(entries: list.entries)) }
        try forEachRunList(having: isWanted, body)
    }

    /// Calls `body` with at least those lists that contain a mark for a removal, or for a new TTL or lease.
    func forEachMarkedList(_ body: (VersionList) -> Bool) {
        forEachList(having: { $0.end != .replaced }, body)
    }

    /// Calls `body` with the lists that contain a mark for a removal, or for a new TTL or lease, at revision
    /// `first` or later. `body` returns the lowest revision that it still needs. Lists may be skipped if none
    /// of their marks satisfies `isWanted`. Returns the work done, for ``Store/effort``.
    func forEachMarkedList(
        from first: Revision, at isWanted: (WriteMoment) -> Bool = { _ in true },
        _ body: (VersionList) -> Revision
    ) -> Int {
        var (first, visits) = (first, (archived.count + recent.versions.count) / 64)
        old?.forEachList(in: range) {
            first = body(VersionList(entries: $0.entries))
            return true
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

    /// Visits each key that has a wanted version once, beginning with the most recently written keys.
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
    func gaps(_ cause: GapCause) -> [KeyGap] {
        var found = old?.gaps(cause, in: range) ?? []
        archive.gaps[Int(cause.rawValue)].forEach(in: range) { found.append($0) }
        for trace in traces where trace.leavesGap(cause) { found.append(KeyGap(trace)) }
        return found
    }

    /// Returns the moment of the latest gap with this cause, or `moment` if that is later.
    func latest(_ cause: GapCause, or moment: WriteMoment) -> WriteMoment {
        gaps(cause).reduce(moment) { $1.moment.revision > $0.revision ? $1.moment : $0 }
    }

    /// Whether a key may have changed after a revision without a trace in its versions.
    func hasGap(after revision: Revision, effort: inout Int) -> Bool {
        var isFound = old?.hasGap(in: range, after: revision, effort: &effort) ?? false
        for gaps in archive.gaps {
            gaps.forEach(in: range) { isFound = isFound || $0.moment.revision > revision }
            effort += gaps.all.count / 64
        }
        return isFound || traces.last?.moment.revision ?? .empty > revision
    }
}

extension Versions {
    public func view(of range: KeyRange) -> VersionView { VersionView(of: range, after: nil, in: self) }

    /// A view without the buffered versions that were replaced by a revision. Its lists show the changes
    /// after that revision, but may omit earlier ones.
    func view(of range: KeyRange, after revision: Revision) -> VersionView {
        VersionView(of: range, after: revision, in: self)
    }

    /// The versions of one key. For many keys, use one ``view(of:)``.
    public func list(of key: [UInt8]) -> VersionList { view(of: KeyRange(key: key)).list(of: key.span) }
}

/// Versions in the order of their writes, with a hash table of their keys.
private struct RecentVersions {
    private(set) var versions: [KeptVersion] = []
    private var tags: [VersionTag] = []
    /// The first position in each bucket, and for each position the next one; -1 ends a bucket.
    private var firsts: [Int32] = []
    private var nexts: [Int32] = []

    mutating func append(_ version: KeptVersion, tag: VersionTag) {
        versions.append(version)
        tags.append(tag)
    }

    mutating func buildIndex() {
        firsts = Array(repeating: -1, count: versions.count)
        nexts = firsts
        for position in tags.indices.reversed() {
            nexts[position] = exchange(&firsts[bucket(of: tags[position].hash)], with: Int32(position))
        }
    }

    private func bucket(of hash: UInt32) -> Int { (Int(hash) &* firsts.count) &>> UInt32.bitWidth }

    /// Calls `body` with the versions at the positions of one key, except those that cannot affect its list.
    func forEachDecisiveVersion(at positions: [Int], _ body: (KeptVersion) -> Void) {
        guard positions.count > VersionList.countMax else {
            for position in positions { body(versions[position]) }
            return
        }
        var selection = DecisiveVersions()
        for position in positions { selection.addCandidate(tags[position], at: position) }
        for version in selection.select({ versions[$0] }) { body(version) }
    }

    /// The positions of a key's versions, in ascending order.
    func positions(of key: Span<UInt8>) -> [Int] {
        if versions.isEmpty { return [] }
        let hash = VersionTag.hash(of: key)
        var (found, next) = ([Int](), Int(firsts[bucket(of: hash)]))
        let all = versions.span
        while next >= 0 {
            if tags[next].hash == hash, all[next].record.withKey({ compareBytes($0, key) == 0 }) {
                found.append(next)
            }
            next = Int(nexts[next])
        }
        return found
    }
}
