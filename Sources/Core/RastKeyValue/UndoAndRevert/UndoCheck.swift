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
/// the first key that the token may not write, and at the 100,001st key. It reads 8,192 keys in a step, and
/// the service gives these steps at most a quarter of the leader's time.
///
/// The store may change between two steps. No later entry lifts a refusal, and the undo's own entry finds any
/// that this check misses.
public struct UndoCheck: Sendable {
    public private(set) var refusal: UndoRefusal?
    private let revisions: [Revision]
    private var limits: UndoGuard
    /// The first key of the next step.
    private var next: [UInt8]? = []

    public init(_ undo: Undo) { (revisions, limits) = (undo.revisions, UndoGuard(undo)) }

    public var isComplete: Bool { next == nil }

    /// Searches up to `scansMax` keys, and in the first step the versions. Returns its ``Store/effort``.
    @discardableResult
    public mutating func advance(in store: Store, scansMax: Int = 8_192) -> Int {
        guard let start = next.take() else { return 0 }
        var (range, scans, changes) = (KeyRange(start: start), 0, 0)
        if store.isBeyondEvents(revisions) {
            store.tree.forEach(in: range) { record in
                scans += 1
                if scans > scansMax { range.end = record.key }
                return scans <= scansMax
            }
            if start.isEmpty { scans += store.versions.listCountMax(in: .all) }
        }
        do throws(UndoRefusal) {
            let known = revisions.filter { $0 <= store.revision }
            try store.forEachChange(at: known, in: range) { _, change throws(UndoRefusal) in
                changes += 1
                try limits.check(change.name)
            }
            next = range.end
        } catch {
            // A repeated undo must still get its stored reply once its versions are gone.
            if error == .forbidden || error == .tooManyKeys { refusal = error }
        }
        return changes + scans / 8
    }
}
