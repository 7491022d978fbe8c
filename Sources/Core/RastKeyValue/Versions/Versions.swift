// The last versions of all keys within a memory budget, a part of the replicated state (rule 40).

/// The past values of keys, from which undo, revert and reads of the past work once the events are gone.
///
/// Users expect the last versions of a key to last for months, while memory is limited and other keys change
/// all the time. So old versions must go, and two promises must hold. A past state is exact or refused, and a
/// busy folder does not take the versions of a quiet one. All members must drop the same versions at the same
/// entry, also after a snapshot. Copies of this value share memory.
///
/// ``VersionRuns`` stores the versions. Readers use a ``VersionView``, which presents them as one
/// ``VersionList`` per key. The current record of a key is only in the store's tree.
///
/// **Marks.** A *mark* is a version without a value: it says that the key was deleted, has expired, got a TTL
/// or lease, or has lost earlier versions. Records with a TTL or lease are not kept.
///
/// **Gaps.** A deleted key whose versions are dropped would seem never to have existed. A *gap* records the
/// key and the revision instead, and earlier states of it are refused. Gaps also stand for keys with a TTL or
/// lease, and for imported keys. Neighbouring gaps are joined, so that their memory is bounded.
public struct Versions: Sendable {
    /// The state besides the versions themselves.
    public struct Summary: Hashable, Sendable {
        /// The *budget*.
        public var bytesMax: Int
        /// The wall-clock time at cluster time 0, in milliseconds since 1970.
        public var epoch: UInt64
        /// No later write has an earlier time than these milliseconds, until the next clock.
        public var timeFloor: UInt64
        /// Past states begin here.
        public var start: WriteMoment
        /// The latest removal of a key that has lost all its versions in format 4, or else ``start``.
        public var floor: WriteMoment

        public init(bytesMax: Int, epoch: UInt64, timeFloor: UInt64, start: WriteMoment, floor: WriteMoment) {
            self.bytesMax = bytesMax
            self.epoch = epoch
            self.timeFloor = timeFloor
            self.start = start
            self.floor = floor
        }
    }

    public static let defaultBytesMax = 64 << 20
    public static let bytesRange = 0...(1 << 30)
    /// Clocks that differ by less count as equal.
    static let clockToleranceSeconds = 5

    /// Nil until a leader has written its clock to the log.
    public internal(set) var summary: Summary? {
        didSet {
            guard let budget = summary?.bytesMax, budget != oldValue?.bytesMax else { return }
            lists?.bytesMax = budget
            runs.setBudget(budget)
        }
    }
    /// See ``Store/rules``.
    public internal(set) var rules: ReplayRules {
        didSet {
            lists?.rules = rules
            runs.rules = rules
        }
    }
    /// The times that a leader's clock went back over, in milliseconds since 1970, in order. A period from 0
    /// on has the times of format 4.
    public internal(set) var repeatedTimes: [Range<UInt64>] = []
    /// The versions cannot undo this revision or an earlier one, because its ``Record/revisionSize`` was not
    /// recorded.
    public internal(set) var undoFloor = Revision.empty
    public internal(set) var runs = VersionRuns()
    /// The structure of the older formats. It is nil from format 11 on.
    public internal(set) var lists: VersionLists?

    init(rules: ReplayRules = .first) {
        self.rules = rules
        lists = rules.hasConvertedLists ? nil : VersionLists()
        lists?.rules = rules
        runs.rules = rules
    }

    /// The sum of the ``VersionCharge`` of all versions, which members compare. It is close to their memory.
    public var bytes: Int { runs.bytes + (lists?.bytes ?? 0) }

    /// How often the budget has taken versions from this copy. Not a part of the state.
    public var displacedCount: Int { runs.displacedCount + (lists?.displacedCount ?? 0) }

    /// The most memory for the buffers beside an archive with this budget. A small archive has smaller
    /// buffers.
    public static func bufferBytes(beside budget: Int) -> Int { budget / 2 }

    /// The revision of the last import; 0 without one.
    var lastImport: Revision { max(runs.lastImport, lists?.lastImport ?? Revision(0)) }

    /// Whether any key has versions.
    var hasLists: Bool { runs.hasLists || lists?.count(in: .all) ?? 0 > 0 }

    /// At least the number of keys with versions in a range. Versions of other keys count only while the
    /// sorting of the buffers is behind. It takes up to about 0.2 ms.
    func listCountMax(in range: KeyRange) -> Int {
        let buffered = runs.bufferedCount(in: range, scansMax: 2 * VersionBuffer.blockVersions)
        return runs.archive.indexes(in: range).count + buffered
    }
}

// MARK: - Writing

extension Versions {
    /// Keeps the record that a put replaces.
    @inline(__always)
    mutating func keep(_ old: Record, replacedBy new: Record) {
        guard summary != nil else { return }
        guard rules.keepsSortedRuns else {
            lists?.keep(old, replacedBy: new)
            return
        }
        let end: KeptVersion.End = old.expiry == .none && new.expiry != .none ? .expiring : .replaced
        runs.keep(old, end, at: new.moment, revisionSize: new.revisionSize)
    }

    /// Keeps the record of a key that is deleted or has expired.
    mutating func keep(_ old: Record, _ mark: VersionMark, at moment: WriteMoment, revisionSize: Int = 0) {
        guard summary != nil else { return }
        guard rules.keepsSortedRuns else {
            lists?.keep(old, mark, at: moment)
            return
        }
        runs.keep(old, mark == .expired ? .expired : .deleted, at: moment, revisionSize: revisionSize)
    }

    /// Returns the ``Record/revisionSize`` for the records of a revision.
    mutating func noteSize(of changeSet: ChangeSet) -> Int {
        guard summary != nil, changeSet.changes.count > 1 else { return 0 }
        guard rules.keepsSortedRuns else {
            lists?.noteSize(of: changeSet)
            return 0
        }
        return changeSet.changes.indices.count { index in
            changeSet.changes.prefetch(index + 16)
            let change = changeSet.changes[index]
            // An undo also restores a permanent value whose key gets a TTL.
            let isRestored = rules.takesBackTTLs && change.previous?.expiry == KeyExpiry.none
            return (change.isBetweenKeptStates || isRestored) && !change.isRepeat
        }
    }

    /// Follows each entry. Returns its effort.
    @inline(__always)
    mutating func endEntry(beside tree: Tree) -> Int {
        rules.keepsSortedRuns ? runs.endEntry() : trimLists(beside: tree)
    }

    /// An import has replaced the key, so its versions are void.
    mutating func endPast(of key: Span<UInt8>, at moment: WriteMoment) {
        guard rules.keepsSortedRuns else {
            lists?.endPast(of: key, at: moment)
            return
        }
        noteImport(of: key, at: moment)
    }

    mutating func noteImport(of key: Span<UInt8>, at moment: WriteMoment) {
        guard rules.keepsSortedRuns else {
            lists?.addGap(.imported, of: key, at: moment)
            return
        }
        runs.append(KeptVersion(Record(name: key), .imported, at: moment))
    }

    /// Drops all values of a range, and returns their number. The marks still tell what is not known.
    mutating func forget(_ range: KeyRange) -> Int { runs.forget(range) + (lists?.forget(range) ?? 0) }

    /// Moves a few hundred records to new allocations. Returns false if there is no such chunk.
    mutating func relocate(chunk: Int) -> Bool {
        runs.replace(inChunk: chunk) { $0.with($0.record.relocated) }
    }
}

extension Store {
    /// The work on the versions that another thread can begin now. It is returned only once.
    @inline(__always)
    public mutating func takeMerge() -> MergeWork? { versions.runs.takeMerge() }
}
