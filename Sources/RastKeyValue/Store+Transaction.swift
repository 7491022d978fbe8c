// Applies transactions and range deletes: all changes at one revision, or none (rule 20).

extension Store {
    /// Deletes the keys of a range, unless there are too many (rule 23).
    mutating func apply(_ range: KeyRange, _ at: ClusterTime) -> Reply {
        guard revision < .largest else { return malformed() }
        advance(to: at)
        let count = tree.count(in: range)
        guard count <= Transaction.changesMax else {
            return finish(.refused, .tooManyKeys(count: count, at: nil))
        }
        var changeSet = ChangeSet(revision: revision.next, now: clusterTime)
        exchangeTrees(with: &changeSet)
        changeSet.delete(range)
        exchangeTrees(with: &changeSet)
        commit(changeSet, .deleteRange)
        return .deleted(count: count, revision: revision)
    }

    /// Performs the branch that the comparisons select. If one operation fails, nothing changes.
    ///
    /// The size of the response decides whether it fails, so every member counts it, also without results.
    mutating func apply(
        _ transaction: ParsedTransaction, _ command: Span<UInt8>, _ at: ClusterTime, hasResults: Bool,
        answerBytesMax: Int
    ) -> Reply {
        guard revision < .largest else { return malformed() }
        let holds = transaction.comparisons.allSatisfy { $0.holds(tree.record($0.key.span)) }
        let steps = holds ? transaction.then : transaction.otherwise
        var changeSet = ChangeSet(
            revision: revision.next, now: max(clusterTime, at), answerBytesMax: answerBytesMax)
        exchangeTrees(with: &changeSet)
        var results: [TransactionReply.Result] = []
        if hasResults { results.reserveCapacity(steps.count) }
        var number = 0
        changeSet.reserveCapacity(steps.count)
        var abortReason: ChangeSet.AbortReason?
        do throws(ChangeSet.AbortReason) {
            while number < steps.count {
                let result = try changeSet.perform(steps[number], of: command)
                if hasResults { results.append(result) }
                number += 1
            }
        } catch {
            effort += 2 * changeSet.effort
            changeSet.undo()
            abortReason = error
        }
        exchangeTrees(with: &changeSet)
        if let abortReason {
            return refuse(
                abortReason, Transaction.OperationPosition(isThen: holds, number: number, steps[number].kind),
                at)
        }
        advance(to: at)
        commit(changeSet, holds ? .then : .otherwise)
        return .transacted(
            TransactionReply(
                succeeded: holds, revision: revision, at: clusterTime, results: results,
                answerBytes: changeSet.answerBytes))
    }

    /// Refuses a transaction, because the operation at `position` failed.
    private mutating func refuse(
        _ abortReason: ChangeSet.AbortReason, _ position: Transaction.OperationPosition, _ at: ClusterTime
    ) -> Reply {
        let reply: Reply
        switch abortReason {
        case .duplicatePut: return malformed()
        case .tooManyKeys(let count): reply = .tooManyKeys(count: count, at: position)
        case .leaseFull: reply = .leaseFull(at: position)
        case .answerTooLarge: reply = .answerTooLarge(at: position)
        case .leaseNotFound: reply = .leaseNotFound(at: position)
        }
        advance(to: at)
        return finish(.refused, reply)
    }

    /// Exchanges the trees of the store and of `changeSet`, so that nothing is copied. A second call returns
    /// them.
    mutating func exchangeTrees(with changeSet: inout ChangeSet) {
        swap(&changeSet.tree, &tree)
        swap(&changeSet.leases, &leases)
    }

    /// Commits all changes.
    mutating func commit(_ changeSet: ChangeSet, _ effect: StateHash.EntryEffect) {
        effort += changeSet.effort
        stateHash.mix(effect, index: appliedIndex, at: clusterTime)
        stateHash.mix(UInt64(changeSet.changes.count))
        if changeSet.changes.isEmpty { return }
        revision = changeSet.revision
        stateHash.mix(revision.rawValue)
        bytes += changeSet.bytes
        for change in changeSet.changes {
            switch change {
            case .put(let record, _):
                stateHash.mix(StateHash.EntryEffect.put.rawValue)
                stateHash.mix(record)
                history.append(record)
            case .delete(let record):
                stateHash.mix(StateHash.EntryEffect.delete.rawValue)
                record.withKey { stateHash.mix($0) }
                record.withKey { history.append(.delete, key: $0, at: revision) }
            case .expire(let record):
                stateHash.mix(StateHash.EntryEffect.expire.rawValue)
                record.withKey { stateHash.mix($0) }
                record.withKey { history.append(.expire, key: $0, at: revision) }
            }
        }
    }
}

/// The changes of one revision while they are made in the store's trees. They can be undone.
struct ChangeSet {
    /// The reason why no change takes effect.
    enum AbortReason: Error {
        /// A key is put twice. No node proposes such a command.
        case duplicatePut
        /// The operations up to this one would change `count` keys.
        case tooManyKeys(count: Int)
        case answerTooLarge, leaseNotFound, leaseFull
    }

    enum AppliedChange {
        case put(Record, replaced: Record?)
        case delete(Record)
        /// The key's TTL is over, or its lease has ended.
        case expire(Record)
    }

    /// The store's trees, while the changes are made.
    var tree = Tree()
    var leases = Leases()
    /// The revision of all changes.
    let revision: Revision
    /// Cluster time.
    private let now: ClusterTime
    private let answerBytesMax: Int
    private(set) var changes: [AppliedChange] = []
    /// The difference in the bytes of all keys and values.
    private(set) var bytes = 0
    /// The size of the response so far.
    private(set) var answerBytes: Int

    init(revision: Revision, now: ClusterTime, answerBytesMax: Int = Transaction.answerBytesMax) {
        self.revision = revision
        self.now = now
        self.answerBytesMax = answerBytesMax
        answerBytes = TransactionReply.frameBytes(revision)
    }

    /// See ``Store/effort``. A list takes little time for each of its bytes.
    var effort: Int { changes.count + answerBytes / 512 }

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
            return try fitting(put)
        case .other(let step): return try perform(step)
        }
    }

    private mutating func perform(_ step: Transaction.Step) throws(AbortReason) -> TransactionReply.Result {
        switch step {
        case .put(let key, let value, let contentType, let lifetime):
            return try fitting(put(key.span, value.span, contentType.span, lifetime))
        case .get(let key):
            let record = tree.record(key.span)
            if let record { try checkAnswer(has: record) }
            return try fitting(.got(record))
        case .list(let prefix, let limit): return try list(KeyRange(prefix: prefix), limit)
        case .delete(let key):
            guard let record = tree.remove(key.span) else { return try fitting(.deleted(0)) }
            try addChecked(.delete(record))
            return try fitting(.deleted(1))
        case .deleteAll(let prefix):
            let range = KeyRange(prefix: prefix)
            let count = tree.count(in: range)
            try checkLimit(adding: count)
            delete(range)
            return try fitting(.deleted(count))
        }
    }

    private mutating func put(
        _ key: Span<UInt8>, _ value: Span<UInt8>, _ contentType: Span<UInt8>, _ lifetime: Lifetime
    ) throws(AbortReason) -> TransactionReply.Result {
        var expiry = KeyExpiry.none
        if lifetime != .unbounded {
            let present = tree.record(key)
            if present?.revision == revision { throw .duplicatePut }
            switch leases.expiry(lifetime, for: present, now: now) {
            case .success(let requested): expiry = requested
            case .failure(.leaseNotFound): throw .leaseNotFound
            case .failure(.leaseFull): throw .leaseFull
            }
        }
        var replaced: Record?
        var stored: Record?
        tree.put(key) { present in
            if let present, present.revision == revision { return present }
            let record = Record(
                key: key, value: value, contentType: contentType, revision: revision,
                createdRevision: present?.createdRevision ?? revision, version: (present?.version ?? 0) + 1,
                expiry: expiry)
            (replaced, stored) = (present, record)
            return record
        }
        guard let record = stored else { throw .duplicatePut }
        try addChecked(.put(record, replaced: replaced))
        return .put(record)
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
            try checkAnswer(has: record)
            try addAnswerBytes(TransactionReply.bytes(of: record, now: now))
            count += 1
            return true
        }
        return .listed(ListedRecords(count, in: range, of: tree), isMore: isMore)
    }

    /// Deletes a range. The caller has checked that it does not have too many keys.
    mutating func delete(_ range: KeyRange) {
        var records: [Record] = []
        tree.forEach(in: range) { record in
            records.append(record)
            return true
        }
        for record in records {
            record.withKey { _ = tree.remove($0) }
            add(.delete(record))
        }
    }

    /// Removes an expired key, if it exists.
    mutating func expire(_ key: [UInt8]) {
        if let record = tree.remove(key.span) { add(.expire(record)) }
    }

    /// Deletes a key, if it exists.
    mutating func delete(_ key: [UInt8]) {
        if let record = tree.remove(key.span) { add(.delete(record)) }
    }

    private mutating func addChecked(_ change: AppliedChange) throws(AbortReason) {
        add(change)
        try checkLimit(adding: 0)
    }

    /// Checks that the revision can have `more` changes.
    private func checkLimit(adding more: Int) throws(AbortReason) {
        let count = changes.count + more
        guard count <= Transaction.changesMax else { throw .tooManyKeys(count: count) }
    }

    /// Records a change that was made in the tree, and updates the counters and leases.
    private mutating func add(_ change: AppliedChange) {
        changes.append(change)
        switch change {
        case .put(let record, let replaced):
            bytes += record.valueCount - (replaced?.valueCount ?? -record.keyCount)
            leases.updateIndexes(from: replaced, to: record)
        case .delete(let record), .expire(let record):
            bytes -= record.keyCount + record.valueCount
            leases.updateIndexes(from: record, to: nil)
        }
    }

    private mutating func addAnswerBytes(_ bytes: Int) throws(AbortReason) {
        answerBytes += bytes
        guard answerBytes <= answerBytesMax else { throw .answerTooLarge }
    }

    /// Refuses a record that is too large for the response, before its escapes are counted.
    private func checkAnswer(has record: Record) throws(AbortReason) {
        guard answerBytes + record.keyCount + record.valueCount <= answerBytesMax else {
            throw .answerTooLarge
        }
    }

    /// Returns the result, if the response can hold it.
    private mutating func fitting(
        _ result: TransactionReply.Result
    ) throws(AbortReason) -> TransactionReply.Result {
        try addAnswerBytes(result.bytes(now: now))
        return result
    }

    /// Undoes all changes, the last one first.
    mutating func undo() {
        for change in changes.reversed() {
            switch change {
            case .put(let record, let replaced?):
                tree.put(replaced)
                leases.updateIndexes(from: record, to: replaced)
            case .put(let record, nil):
                record.withKey { _ = tree.remove($0) }
                leases.updateIndexes(from: record, to: nil)
            case .delete(let record), .expire(let record):
                tree.put(record)
                leases.updateIndexes(from: nil, to: record)
            }
        }
        changes.removeAll()
        bytes = 0
    }
}
