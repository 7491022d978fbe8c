// Finds out in bounded steps whether an undo is forbidden or too large (rule 40).

/// Ends the search for an undo's changes at the first forbidden key, and at the limit of keys.
struct UndoGuard: Sendable {
    private let allowed: KeyCoverage?
    private var keys = Tree()

    init(_ undo: Undo) { allowed = undo.allowed }

    mutating func check(_ name: Record) throws(UndoRefusal) {
        guard keys.put(name) == nil else { return }
        guard allowed?.contains(name.key) != false else { throw .forbidden }
        guard keys.count <= Transaction.rangeChangesMax else { throw .tooManyKeys }
    }
}

/// The leader's search for the keys of an undo, before it proposes that undo.
///
/// Every member repeats the search when it applies the entry, and beyond the events it reads the whole store.
/// Without this check, any token could stall all members by an undo that is then refused. The check ends at
/// the first key that the token may not write, and at the 100,001st key. It needs only the names of the keys,
/// so it reads single records and builds no lists of versions. A step takes less than a millisecond, and the
/// service gives these steps at most a quarter of the leader's time.
///
/// The store may change between two steps. A record moves from the tree to a buffer, and from there to the
/// archive, so a search in that order misses none. No later entry lifts a refusal.
public struct UndoCheck: Sendable {
    /// Where the search continues.
    private enum Cursor {
        case events(place: Int, after: EventID?)
        case keys(from: [UInt8])
        /// The number counts the versions that have been merged too.
        case buffers(from: Int)
        case archive(from: [UInt8])
    }

    public private(set) var refusal: UndoRefusal?
    private let revisions: [Revision]
    private let undoneRevisions: Set<Revision>
    private var limits: UndoGuard
    private var next: Cursor? = .events(place: 0, after: nil)
    /// The number of records that the current step may still read.
    private var scansLeft = 0

    /// A key of the undo takes as long as reading this many other records.
    private static let scansPerChange = 8

    public init(_ undo: Undo) {
        (revisions, undoneRevisions, limits) = (undo.revisions, Set(undo.revisions), UndoGuard(undo))
    }

    public var isComplete: Bool { next == nil || refusal != nil }

    /// Reads about `scansMax` records. Returns its ``Store/effort``.
    @discardableResult
    public mutating func advance(in store: Store, scansMax: Int = 8_192) -> Int {
        scansLeft = scansMax
        while hasRoom, let cursor = next {
            next =
                switch cursor {
                case .events(let place, let last): searchEvents(of: store, at: place, after: last)
                case .keys(let start): searchKeys(of: store, from: start)
                case .buffers(let start): searchBuffers(of: store.versions.runs, from: start)
                case .archive(let start): search(store.versions.runs.archive, from: start)
                }
        }
        return (scansMax - scansLeft) / Self.scansPerChange
    }

    private var hasRoom: Bool { scansLeft > 0 && refusal == nil }

    private mutating func searchEvents(of store: Store, at place: Int, after last: EventID?) -> Cursor? {
        guard place < revisions.count else {
            // The entry is refused without a search if the versions do not cover its revisions.
            guard let first = revisions.first, first <= store.oldestReadable else { return nil }
            return store.versionsCover(first) ? .keys(from: []) : nil
        }
        let revision = revisions[place]
        var next = Cursor.events(place: place + 1, after: nil)
        scansLeft -= 1
        guard revision > store.oldestReadable else { return next }
        store.history.forEach(after: last ?? .end(of: Revision(revision.rawValue - 1))) { event in
            guard event.revision == revision else { return false }
            read(event.record, isChanged: true)
            if !hasRoom { next = .events(place: place, after: event.id) }
            return hasRoom
        }
        return next
    }

    private mutating func searchKeys(of store: Store, from start: [UInt8]) -> Cursor {
        var next = Cursor.buffers(from: 0)
        store.tree.forEach(in: KeyRange(start: start)) { record in
            read(record, isChanged: isUndone(record.revision))
            if !hasRoom { next = .keys(from: record.key + [0]) }
            return hasRoom
        }
        return next
    }

    private mutating func searchBuffers(of runs: VersionRuns, from start: Int) -> Cursor {
        var position = max(0, start - runs.mergedCount)
        for (buffer, first) in [(runs.sealed, 0), (runs.open, runs.sealed.count)] {
            while position < first + buffer.count {
                guard hasRoom else { return .buffers(from: runs.mergedCount + position) }
                buffer.prefetch(position - first + 16)
                read(buffer[position - first])
                position += 1
            }
        }
        return .archive(from: [])
    }

    private mutating func search(_ archive: VersionArchive, from start: [UInt8]) -> Cursor? {
        let versions = archive.versions
        for index in archive.indexes(in: KeyRange(start: start)) {
            // A step ends between two keys, because a merge changes the positions.
            if !hasRoom, !versions[index].record.hasKey(of: versions[index - 1].record) {
                return .archive(from: versions[index].record.key)
            }
            versions.prefetch(index + 16)
            read(versions[index])
        }
        return nil
    }

    private func isUndone(_ revision: Revision) -> Bool {
        revision >= revisions[0] && revision <= revisions[revisions.count - 1]
            && undoneRevisions.contains(revision)
    }

    private mutating func read(_ version: KeptVersion) {
        let isListed = !version.hadExpiry && !version.endsPast
        let isChanged = isUndone(version.moment.revision) || isUndone(version.record.revision)
        read(version.record, isChanged: isListed && isChanged)
    }

    private mutating func read(_ name: Record, isChanged: Bool) {
        scansLeft -= isChanged ? Self.scansPerChange : 1
        guard isChanged, refusal == nil else { return }
        do throws(UndoRefusal) { try limits.check(name) } catch { refusal = error }
    }
}
