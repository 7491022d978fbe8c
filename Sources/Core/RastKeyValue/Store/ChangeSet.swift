// Makes the changes of one revision in the store's trees, and undoes them if an operation fails.
internal import RastJSON

/// The changes of one revision while they are made in the store's trees. They can be undone.
struct ChangeSet {
    /// The reason why no change takes effect.
    enum AbortReason: Error {
        /// No node proposes such a command, such as one that puts a key twice.
        case malformed
        /// The operations up to this one would change `count` keys.
        case tooManyKeys(count: Int)
        case answerTooLarge, leaseNotFound, leaseFull
        case conditionFailed(current: Revision?)
        case failed(OperationFailure)
    }

    struct AppliedChange: RecordHolder {
        enum Kind {
            case put(replaced: Record?)
            case delete
            /// The key's TTL is over, or its lease has ended.
            case expire
        }

        /// The record that is stored or removed.
        let record: Record
        let kind: Kind

        init(_ kind: Kind, _ record: Record) { (self.record, self.kind) = (record, kind) }

        var previous: Record? {
            switch kind {
            case .put(let replaced): replaced
            case .delete, .expire: record
            }
        }

        /// Whether the key has no TTL or lease, before and after it.
        var isBetweenKeptStates: Bool {
            record.expiry == .none && previous.map { $0.expiry == .none } ?? true
        }

        var isRepeat: Bool {
            if case .put(let replaced?) = kind { record.repeats(replaced) } else { false }
        }
    }

    /// The store's trees, while the changes are made.
    var tree = Tree()
    var leases = Leases()
    /// The revision of all changes.
    let revision: Revision
    /// Cluster time.
    private let now: ClusterTime
    let stamp: WriteStamp
    let rules: ReplayRules
    private let answerBytesMax: Int
    private(set) var changes: [AppliedChange] = []
    /// The difference in the bytes of all keys and values.
    private(set) var bytes = 0
    /// See ``Store/sameLeafDeleteCount``.
    private(set) var sameLeafDeleteCount = 0
    /// The size of the response so far.
    private(set) var answerBytes: Int
    private var changesMax = Transaction.changesMax
    let isReplyStored: Bool
    let isLogged: Bool
    var budget: ScanBudget
    /// Results that depend on the state before the first change, in the order of their operations.
    var nestedOutcomes: [Bool] = []
    var pastSelections: [RangeSelection] = []
    /// The first query of a revision outside the history. As in etcd, a failed write takes precedence.
    var unreadableRevision: OperationFailure?

    init(
        revision: Revision, now: ClusterTime, stamp: WriteStamp, rules: ReplayRules, limits: TransactionLimits
    ) {
        self.rules = rules
        self.stamp = stamp
        self.revision = revision
        self.now = now
        answerBytesMax = limits.answerBytesMax
        isReplyStored = limits.isReplyStored
        isLogged = limits.isLogged
        budget = ScanBudget(limit: limits.scansMax)
        answerBytes = TransactionReply.frameBytes(revision)
    }

    /// See ``Store/effort``. A list takes little time for each of its bytes.
    var effort: Int { changes.count + answerBytes / 512 + budget.spent / 16 }

    /// Reserves memory for about `count` changes.
    mutating func reserveCapacity(_ count: Int) { changes.reserveCapacity(count) }

    mutating func perform(
        _ step: ParsedTransaction.Step, of command: Span<UInt8>
    ) throws(AbortReason) -> TransactionReply.Result {
        switch step {
        case .put(let plain):
            let put = try put(
                command.extracting(plain.key), command.extracting(plain.value),
                command.extracting(plain.contentType), plain.lifetime)
            return try fitting(.put(put))
        case .other(let step): return try perform(step)
        }
    }

    mutating func perform(_ step: Transaction.Step) throws(AbortReason) -> TransactionReply.Result {
        switch step {
        case .put(let key, let value, let contentType, let lifetime):
            return try fitting(.put(put(key.span, value.span, contentType.span, lifetime)))
        case .get(let key):
            let record = tree.record(key.span)
            if let record { try checkAnswer(has: record) }
            return try fitting(.got(record))
        case .list(let prefix, let limit): return try list(KeyRange(prefix: prefix), limit)
        case .delete(let key):
            guard let record = tree.remove(key.span) else { return try fitting(.deleted(0)) }
            try addChecked(AppliedChange(.delete, record))
            return try fitting(.deleted(1))
        case .deleteAll(let prefix): return try deleteChecked(KeyRange(prefix: prefix))
        case .deleteRange(let range):
            changesMax = Transaction.rangeChangesMax
            return try deleteChecked(range)
        case .add(let key, let amount, let lifetime):
            return try fitting(.added(add(amount, to: key, lifetime)))
        case .update(let key, let value, let lifetime): return try fitting(.put(update(key, value, lifetime)))
        case .setExpiry(let key, let lifetime): return try fitting(.expirySet(setExpiry(of: key, lifetime)))
        case .count(let range):
            let count = try scanning { tree, budget throws(OperationFailure) in
                try tree.count(in: range, &budget)
            }
            return try fitting(.counted(count))
        case .select(let query): return try select(query)
        case .nested(let transaction): return try perform(nested: transaction)
        case .withPrevious(let step): return try perform(withPrevious: step)
        case .conditional(let key, let precondition, let step):
            let current = tree.record(key.span)?.revision
            guard precondition.holds(current: current) else { throw .conditionFailed(current: current) }
            return try perform(step)
        }
    }

    mutating func put(
        _ key: Span<UInt8>, _ value: Span<UInt8>, _ contentType: Span<UInt8>, _ lifetime: Lifetime
    ) throws(AbortReason) -> Record {
        var expiry = KeyExpiry.none
        if lifetime != .unbounded {
            let present = tree.record(key)
            if present?.revision == revision { throw .malformed }
            switch leases.expiry(lifetime, for: present, now: now) {
            case .success(let requested): expiry = requested
            case .failure(.leaseNotFound): throw .leaseNotFound
            case .failure(.leaseFull): throw .leaseFull
            }
        }
        return try put(key, value, contentType, expiry: expiry)
    }

    mutating func put(
        _ key: Span<UInt8>, _ value: Span<UInt8>, _ contentType: Span<UInt8>, expiry: KeyExpiry
    ) throws(AbortReason) -> Record {
        var replaced: Record?
        var stored: Record?
        tree.put(key) { present in
            if let present, present.revision == revision { return present }
            let record = Record(
                key: key, value: value, contentType: contentType, revision: revision,
                createdRevision: present?.createdRevision ?? revision, version: (present?.version ?? 0) + 1,
                expiry: expiry, stamp: stamp)
            (replaced, stored) = (present, record)
            return record
        }
        guard let record = stored else { throw .malformed }
        try addChecked(AppliedChange(.put(replaced: replaced), record))
        if let replaced, replaced.isLockLosingLease(to: expiry), rules.keepsLocksOnLeases {
            throw .failed(.lockLosesLease)
        }
        return record
    }

    /// Writes a past record's value again. The caller has checked the number of changes.
    mutating func restore(_ past: Record) {
        changesMax = .max
        past.withKey { key in
            past.withContentType { contentType in
                past.withValue { _ = try? put(key, $0, contentType, expiry: .none) }
            }
        }
    }

    private mutating func list(
        _ range: KeyRange, _ limit: Int
    ) throws(AbortReason) -> TransactionReply.Result {
        try addAnswerBytes(TransactionReply.listBytes(limit: limit))
        var count = 0
        var isMore = false
        try tree.forEach(in: range, limit: limit + 1) { record throws(AbortReason) in
            isMore = count == limit
            if isMore { return false }
            try addAnswer(record)
            count += 1
            return true
        }
        return .listed(ListedRecords(count, in: range, of: tree), isMore: isMore)
    }

    mutating func deleteChecked(_ range: KeyRange) throws(AbortReason) -> TransactionReply.Result {
        let count = tree.count(in: range)
        try checkLimit(adding: count)
        delete(range)
        return try fitting(.deleted(count))
    }

    /// Deletes a range. The caller has checked that it does not have too many keys.
    mutating func delete(_ range: KeyRange) {
        var records: [Record] = []
        tree.forEach(in: range) { record in
            records.append(record)
            return true
        }
        for index in records.indices {
            records.prefetch(index + 16)
            tree.removePresentKey(of: records[index])
            add(AppliedChange(.delete, records[index]))
        }
        // The range spans at most `count / countMin + 2` leaves. Doubling that allows for their parents and
        // siblings, which may be copied too. Keys with a TTL or lease get no such discount, because each is
        // also in an index with another order, where it may have a leaf to itself.
        let leavesMax = 2 * (records.count / TreeNode.countMin + 2)
        sameLeafDeleteCount += max(0, records.count { $0.expiry == .none } - leavesMax)
        records.removeInBatches(from: 0)
    }

    /// Removes as many keys whose TTL is over as the revision has room for.
    mutating func expireKeys(by time: ClusterTime) {
        guard changes.count < changesMax else { return }
        for key in leases.expired(by: time, limit: changesMax - changes.count) { expire(key) }
    }

    /// Removes an expired key, if it exists.
    mutating func expire(_ key: [UInt8]) {
        if let record = tree.remove(key.span) { add(AppliedChange(.expire, record)) }
    }

    /// Deletes a key, if it exists.
    mutating func delete(_ key: [UInt8]) {
        if let record = tree.remove(key.span) { add(AppliedChange(.delete, record)) }
    }

    private mutating func addChecked(_ change: AppliedChange) throws(AbortReason) {
        add(change)
        try checkLimit(adding: 0)
    }

    /// Checks that the revision can have `more` changes.
    private func checkLimit(adding more: Int) throws(AbortReason) {
        let count = changes.count + more
        guard count <= changesMax else { throw .tooManyKeys(count: count) }
    }

    /// Records a change that was made in the tree, and updates the counters and leases.
    private mutating func add(_ change: AppliedChange) {
        changes.append(change)
        let record = change.record
        switch change.kind {
        case .put(let replaced):
            bytes += record.valueCount - (replaced?.valueCount ?? -record.keyCount)
            leases.updateIndexes(from: replaced, to: record)
        case .delete, .expire:
            bytes -= record.keyCount + record.valueCount
            leases.updateIndexes(from: record, to: nil)
        }
    }

    private mutating func addAnswerBytes(_ bytes: Int) throws(AbortReason) {
        answerBytes += bytes
        guard answerBytes <= answerBytesMax else { throw .answerTooLarge }
    }

    mutating func addAnswer(_ record: Record) throws(AbortReason) {
        try checkAnswer(has: record)
        try addAnswerBytes(TransactionReply.bytes(of: record, now: now))
    }

    /// Refuses a record that is too large for the response, before its escapes are counted.
    private func checkAnswer(has record: Record) throws(AbortReason) {
        guard answerBytes + record.keyCount + record.valueCount <= answerBytesMax else {
            throw .answerTooLarge
        }
    }

    /// Returns the result, if the response can hold it.
    mutating func fitting(
        _ result: TransactionReply.Result
    ) throws(AbortReason) -> TransactionReply.Result {
        try addAnswerBytes(result.bytes(now: now))
        return result
    }

    /// Forgets the changes once they are committed.
    mutating func releaseChanges() { changes.removeInBatches(from: 0) }

    /// Undoes all changes, the last one first.
    mutating func undo() {
        for change in changes.reversed() {
            let record = change.record
            switch change.kind {
            case .put(let replaced?):
                tree.put(replaced)
                leases.updateIndexes(from: record, to: replaced)
            case .put(nil):
                record.withKey { _ = tree.remove($0) }
                leases.updateIndexes(from: record, to: nil)
            case .delete, .expire:
                tree.put(record)
                leases.updateIndexes(from: nil, to: record)
            }
        }
        changes.removeAll()
        bytes = 0
    }
}
