// Rebuilds a store from a snapshot: first its metadata, then its records in key order (rule 26).

/// A store that is being rebuilt from a snapshot's rows.
public struct Restoration: ~Copyable {
    var store = Store()
    private var tree = TreeBuilder()
    let keepsRecords: Bool
    /// The keys that stay in the tree although records are not kept.
    public var selection: KeyRange?
    /// The previous record, if records are not kept.
    private var last: Record?
    /// Nil if the store has never had a token.
    public var tokens: [AccessToken]?
    public private(set) var quotas: [Quota] = []
    private var lastLease: UInt64 = 0
    /// True while the format is not known, because a salvage must not lose leases with the header.
    private var mayHaveCreators = true
    private var lastReplyIndex: UInt64 = 0
    /// The number of stored replies so far.
    public private(set) var storedReplyCount = 0
    /// The number of records so far.
    public private(set) var count = 0
    /// All records were added. Only events may follow.
    private var isTreeComplete = false
    /// For each key, the record that its next event replaces: that of an earlier event, or of a `previous`
    /// row.
    private var replaced = Tree()
    var lastVersion: Record?
    var isLastListOlder = false

    /// Creates a store without keys, with the metadata of a snapshot's header.
    ///
    /// - Parameters:
    ///   - revision: the store's revision.
    ///   - clusterTime: its cluster time.
    ///   - appliedIndex: the index of the last applied entry.
    ///   - hash: the state hash.
    ///   - settings: its limits.
    ///   - floor: the revision after which its history begins; nil if there is no history.
    ///   - previousFloor: see ``EventHistory/previousFloor``.
    ///   - lastCompaction: see ``EventHistory/lastCompaction``.
    ///   - keepsRecords: if false, records are checked, but the store stays empty.
    public init(
        revision: Revision, clusterTime: ClusterTime, appliedIndex: UInt64, hash: UInt64,
        settings: Store.HistoryLimits = .standard, historyAfter floor: Revision? = nil,
        previousFloor: Revision? = nil, lastCompaction: Revision? = nil, keepsRecords: Bool = true
    ) {
        self.keepsRecords = keepsRecords
        store.history = EventHistory(after: floor ?? revision, limits: settings)
        store.history.previousFloor = previousFloor
        store.history.lastCompaction = lastCompaction
        store.revision = revision
        store.clusterTime = clusterTime
        store.appliedIndex = appliedIndex
        store.stateHash = StateHash(hash)
    }

    /// Adds the next quota. Prefixes must increase. Returns false if it is invalid here.
    public mutating func add(_ quota: Quota) -> Bool {
        guard Quota.isValid(prefix: quota.prefix), quotas.count < Quota.countMax,
            quotas.last?.prefix.lexicographicallyPrecedes(quota.prefix) != false
        else { return false }
        quotas.append(quota)
        return true
    }

    /// The number of leases so far.
    public var leaseCount: Int { store.leaseCount }

    /// Adds the next lease. Ids must increase. A lease must be added before its keys.
    ///
    /// - Returns: false, with nothing changed, if the lease is invalid here.
    public mutating func add(lease id: UInt64, ttlMilliseconds: UInt64, by creator: [UInt8] = []) -> Bool {
        guard Lease.isValid(id: id), Lease.longTTLMilliseconds.contains(ttlMilliseconds),
            count == 0, storedReplyCount == 0, lastLease < id,
            creator.count <= (mayHaveCreators ? AccessToken.nameBytesMax : 0)
        else { return false }
        lastLease = id
        store.leases.grant(id, ttlMilliseconds: ttlMilliseconds, by: creator)
        return true
    }

    /// Adds the next stored reply, in the order of the entries.
    ///
    /// - Returns: false, with nothing changed, if the reply is invalid here. Duplicate keys are found only at
    ///   the end, by ``hasDistinctAnswers()``.
    public mutating func add(_ answer: StoredReply, key: [UInt8]) -> Bool {
        let keyBytesMax = answer.slot == nil ? IdempotencyKey.keyBytesMax : IdempotencySlot.nameBytesMax
        guard (1...keyBytesMax).contains(key.count), lastReplyIndex < answer.index,
            answer.index <= store.appliedIndex, answer.at <= store.clusterTime,
            answer.slot?.appliedAt ?? .zero <= answer.at,
            answer.revision <= store.revision, Reply(answer) != nil
        else { return false }
        lastReplyIndex = answer.index
        storedReplyCount += 1
        if keepsRecords { store.storedReplies.append(key.span, answer) }
        return true
    }

    /// Whether all idempotency keys are distinct. Call this before ``finish()`` if the rows come from
    /// outside. If records are not kept, it is always true.
    public mutating func hasDistinctAnswers() -> Bool { store.storedReplies.indexKeys() }

    /// The bytes of all keys and values so far.
    public var bytes: Int { store.bytes }

    /// Adds the next record. Keys must increase.
    ///
    /// - Returns: false, with nothing changed, if the record is invalid here. Its key may be empty, too long,
    ///   or not greater than the last one. Its revisions may be out of order, or later than the store's. Its
    ///   lease may be absent or full.
    public mutating func add(
        key: Span<UInt8>, value: Span<UInt8>, contentType: Span<UInt8>,
        revision: Revision, createdRevision: Revision, version: UInt64, expiry: KeyExpiry = .none,
        stamp: WriteStamp = .unknown, revisionSize: Int = 0
    ) -> Bool {
        guard !isTreeComplete, revision <= store.revision, Command.isValidKey(key),
            Self.areValid(value, contentType, revision, createdRevision, version)
        else { return false }
        // In a corrupted snapshot, the name may be lost. Its number must not mean a later writer.
        let isNamed = stamp.writer <= store.writers.names.count
        let record = Record(
            key: key, value: value, contentType: contentType, revision: revision,
            createdRevision: createdRevision, version: version, expiry: expiry,
            stamp: isNamed ? stamp : WriteStamp(milliseconds: stamp.milliseconds), revisionSize: revisionSize)
        // A lease with more keys could never end, because no revision changes so many.
        guard expiry.lease == 0 || store.lease(expiry.lease).map({ $0.keyCount < Lease.keysMax }) ?? false,
            keepsRecords ? tree.append(record) : follows(record)
        else { return false }
        if keepsRecords {
            store.leases.updateIndexes(from: nil, to: record)
        } else {
            store.leases.count(expiry.lease, by: 1)
            if selection?.contains(key) == true { _ = tree.append(record) }
        }
        count += 1
        store.bytes += key.count + value.count
        return true
    }

    /// Whether a record can have this content and these numbers.
    private static func areValid(
        _ value: Span<UInt8>, _ contentType: Span<UInt8>, _ revision: Revision, _ createdRevision: Revision,
        _ version: UInt64
    ) -> Bool {
        value.count <= Int(UInt32.max) && contentType.count <= Command.contentTypeBytesMax
            && Revision.empty < createdRevision && createdRevision <= revision
            && version > 0 && version <= revision.rawValue
    }

    /// Whether the record's key is greater than all previous ones.
    private mutating func follows(_ record: Record) -> Bool {
        if let last, unsafe last.keyBytes.compare(record.keyBytes) >= 0 { return false }
        last = record
        return true
    }

    /// The complete store.
    ///
    /// - Precondition: all idempotency keys are distinct.
    public consuming func finish() -> Store {
        endRecords()
        endLastList()
        store.versions.lists?.sortLists()
        store.tokens = tokens.map(TokenSet.init(tokens:))
        store.quotas = QuotaSet(quotas)
        let areDistinct = store.storedReplies.indexKeys()
        precondition(areDistinct, "two replies have the same idempotency key")
        return store
    }

    /// Builds the tree. No further records may follow.
    mutating func endRecords() {
        guard !isTreeComplete else { return }
        isTreeComplete = true
        var builder = TreeBuilder()
        swap(&builder, &tree)
        store.tree = builder.finish()
    }
}

// MARK: - Events

extension Restoration {
    /// The number of events so far.
    public var eventsCount: Int { store.history.count }

    /// Whether the events lead up to the store's revision without a gap.
    public var isHistoryComplete: Bool { store.history.last == store.revision }

    /// Adds the next event: the put of a record that is still current.
    ///
    /// - Returns: false, with nothing changed, if there is no such record, or if the event is invalid here.
    ///   If records are not kept, the record is not checked.
    public mutating func addPut(key: Span<UInt8>, revision: Revision) -> Bool {
        endRecords()
        guard isNext(revision), Command.isValidKey(key) else { return false }
        guard keepsRecords else {
            store.history.append(.put, key: key, previous: nil, at: WriteMoment(revision))
            return true
        }
        guard let record = store.tree.record(key), record.revision == revision else { return false }
        return appendPut(record)
    }

    /// Adds the next event: the put of a record that was replaced or removed later.
    public mutating func addPut(
        key: Span<UInt8>, value: Span<UInt8>, contentType: Span<UInt8>,
        revision: Revision, createdRevision: Revision, version: UInt64, expiry: KeyExpiry = .none,
        stamp: WriteStamp = .unknown
    ) -> Bool {
        endRecords()
        guard isNext(revision), Command.isValidKey(key),
            Self.areValid(value, contentType, revision, createdRevision, version)
        else { return false }
        guard keepsRecords else {
            store.history.append(.put, key: key, previous: nil, at: WriteMoment(revision))
            return true
        }
        return appendPut(
            Record(
                key: key, value: value, contentType: contentType, revision: revision,
                createdRevision: createdRevision, version: version, expiry: expiry, stamp: stamp))
    }

    private mutating func appendPut(_ record: Record) -> Bool {
        let previous = store.history.previousFloor == nil ? nil : replaced.put(record)
        guard !hasPrevious(at: record.revision) || previous?.version ?? 0 == record.version - 1 else {
            return false
        }
        store.history.append(record, previous: previous)
        return true
    }

    private func hasPrevious(at revision: Revision) -> Bool {
        keepsRecords && revision > store.history.previousFloor ?? revision
    }

    /// Adds a record from before the history, which the next event replaces or removes.
    public mutating func addPrevious(
        key: Span<UInt8>, value: Span<UInt8>, contentType: Span<UInt8>,
        revision: Revision, createdRevision: Revision, version: UInt64, expiry: KeyExpiry, stamp: WriteStamp
    ) -> Bool {
        guard store.history.previousFloor != nil, revision <= store.history.floor, Command.isValidKey(key),
            Self.areValid(value, contentType, revision, createdRevision, version)
        else { return false }
        guard keepsRecords else { return true }
        let record = Record(
            key: key, value: value, contentType: contentType, revision: revision,
            createdRevision: createdRevision, version: version, expiry: expiry, stamp: stamp)
        return replaced.put(record) == nil
    }

    /// Adds the next event: the deletion or the expiry of a key.
    public mutating func addRemoval(
        _ kind: Event.Kind, key: Span<UInt8>, revision: Revision, stamp: WriteStamp = .unknown
    ) -> Bool {
        endRecords()
        guard isNext(revision), Command.isValidKey(key), kind != .put else { return false }
        let previous = replaced.remove(key)
        guard !hasPrevious(at: revision) || previous != nil else { return false }
        store.history.append(kind, key: key, previous: previous, at: WriteMoment(revision, stamp))
        return true
    }

    private func isNext(_ revision: Revision) -> Bool {
        let history = store.history
        guard revision <= store.revision else { return false }
        return revision == history.last.next || revision == history.last && history.count > 0
    }
}

// MARK: - Versions

extension Restoration {
    /// Begins the versions. This and the next functions return false if the row is invalid here.
    public mutating func add(
        _ summary: Versions.Summary, repeatedTimes times: [Range<UInt64>], in row: ReplayRules.VersionsRow
    ) -> Bool {
        guard store.versions.summary == nil, Versions.bytesRange.contains(summary.bytesMax),
            summary.start.revision <= summary.floor.revision, summary.floor.revision <= store.revision,
            times.count <= Versions.repeatedTimesMax,
            zip(times, times.dropFirst()).allSatisfy({ $0.upperBound < $1.lowerBound })
        else { return false }
        store.versions = Versions(rules: store.rules.matching(row))
        store.versions.summary = summary
        store.versions.repeatedTimes = times
        return true
    }

    /// Follows the summary, from format 11 on.
    public mutating func add(undoFloor: Revision) -> Bool {
        guard store.versions.summary != nil, store.versions.lists == nil, store.versions.undoFloor == .empty,
            undoFloor > .empty, undoFloor <= store.revision
        else { return false }
        store.versions.undoFloor = undoFloor
        return true
    }

    /// Sets the format of the snapshot's last entry.
    public mutating func setFormat(_ format: UInt64) {
        store.versions = Versions(rules: ReplayRules(format: format))
        mayHaveCreators = store.rules.recordsLeaseCreators
    }

    /// Adds the next name of a writer. They precede the records.
    public mutating func add(writer name: Span<UInt8>, number: UInt64) -> Bool {
        count == 0 && number == store.writers.names.count + 1 && store.writers.number(of: name) == number
    }

    /// Adds the next gap of the archive.
    public mutating func add(archivedGap record: Record) -> Bool {
        guard store.rules.keepsSortedRuns, let (gap, cause) = validGap(record) else { return false }
        return store.versions.runs.restore(gap, of: cause)
    }

    func validGap(_ record: Record) -> (VersionGap, GapCause)? {
        let gap = VersionGap(stored: record)
        guard store.versions.summary != nil, gap.isValid, gap.moment.revision <= store.revision,
            !gap.isConverted || store.versions.lists == nil
        else { return nil }
        return gap.cause.map { (gap, $0) }
    }

    /// Adds the next version of the archive, or of a buffer.
    public mutating func add(_ version: KeptVersion, to part: VersionRuns.Part) -> Bool {
        let record = version.record
        guard store.rules.keepsSortedRuns, store.versions.summary != nil, record.withKey(Command.isValidKey),
            record.expiry == .none, record.version > 0 || record.mark == .lost || record.mark == .expiring,
            record.revision <= version.moment.revision, version.moment.revision <= store.revision
        else { return false }
        return !keepsRecords || store.versions.runs.restore(version, to: part)
    }
}
