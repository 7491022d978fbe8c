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
        var changeSet = makeChangeSet(now: clusterTime)
        exchangeTrees(with: &changeSet)
        changeSet.delete(range)
        exchangeTrees(with: &changeSet)
        commit(&changeSet, .deleteRange)
        return .deleted(count: count, revision: revision)
    }

    /// The reply that a transaction would get now. The store does not change.
    public func evaluate(_ transaction: Transaction, answerBytesMax: Int, scansMax: Int) -> Reply {
        var copy = self
        let parsed = ParsedTransaction(
            comparisons: transaction.comparisons, then: transaction.then.map { .other($0) },
            otherwise: transaction.otherwise.map { .other($0) })
        let limits = TransactionLimits(answerBytesMax: answerBytesMax, scansMax: scansMax, isLogged: false)
        return copy.apply(parsed, Span(), clusterTime, hasResults: true, limits: limits)
    }

    /// Performs the branch that the comparisons select. If one operation fails, nothing changes.
    ///
    /// The size of the response decides whether it fails, so every member counts it, also without results.
    mutating func apply(
        _ transaction: ParsedTransaction, _ command: Span<UInt8>, _ at: ClusterTime, hasResults: Bool,
        limits: TransactionLimits
    ) -> Reply {
        guard revision < .largest else { return malformed() }
        var changeSet = makeChangeSet(now: max(clusterTime, at), limits: limits)
        let holds: Bool
        do throws(OperationFailure) {
            holds = try tree.satisfies(transaction.comparisons, &changeSet.budget)
            for case .other(let step) in holds ? transaction.then : transaction.otherwise {
                try changeSet.prepare(step, in: self)
            }
        } catch {
            effort += changeSet.effort
            advance(to: at)
            return finish(.refused, .failed(error, at: nil))
        }
        let steps = holds ? transaction.then : transaction.otherwise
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
            if let failure = changeSet.unreadableRevision { throw .failed(failure) }
        } catch {
            abortReason = error
        }
        let refusal = abortReason == nil ? limits.refusal(ofResponse: changeSet.answerBytes) : nil
        if abortReason != nil || refusal != nil {
            effort += 2 * changeSet.effort
            changeSet.undo()
        }
        exchangeTrees(with: &changeSet)
        if case .failed(let failure) = abortReason, number == steps.count {
            advance(to: at)
            return finish(.refused, .failed(failure, at: nil))
        }
        if let abortReason {
            return refuse(
                abortReason, Transaction.OperationPosition(isThen: holds, number: number, steps[number].kind),
                at)
        }
        advance(to: at)
        if let refusal { return finish(.refused, refusal) }
        commit(&changeSet, holds ? .then : .otherwise)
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
        case .malformed: return malformed()
        case .failed(let failure): reply = .failed(failure, at: position)
        case .conditionFailed(let current): reply = .conditionFailed(current: current)
        case .tooManyKeys(let count): reply = .tooManyKeys(count: count, at: position)
        case .leaseFull: reply = .leaseFull(at: position)
        case .answerTooLarge: reply = .answerTooLarge(at: position)
        case .leaseNotFound: reply = .leaseNotFound(at: position)
        }
        advance(to: at)
        return finish(.refused, reply)
    }

    func makeChangeSet(now: ClusterTime, limits: TransactionLimits = .logged) -> ChangeSet {
        ChangeSet(revision: revision.next, now: now, stamp: stamp(at: now), rules: rules, limits: limits)
    }

    /// Exchanges the trees of the store and of `changeSet`, so that nothing is copied. A second call returns
    /// them.
    mutating func exchangeTrees(with changeSet: inout ChangeSet) {
        swap(&changeSet.tree, &tree)
        swap(&changeSet.leases, &leases)
    }

    /// Commits all changes, and removes them from `changeSet`.
    mutating func commit(_ changeSet: inout ChangeSet, _ effect: StateHash.EntryEffect) {
        effort += changeSet.effort
        stateHash.mix(effect, index: appliedIndex, at: clusterTime)
        stateHash.mix(UInt64(changeSet.changes.count))
        if changeSet.changes.isEmpty { return }
        revision = changeSet.revision
        stateHash.mix(revision.rawValue)
        bytes += changeSet.bytes
        sameLeafDeleteCount += changeSet.sameLeafDeleteCount
        let size = versions.noteSize(of: changeSet)
        let moment = WriteMoment(revision, changeSet.stamp)
        for index in changeSet.changes.indices {
            changeSet.changes.prefetch(index + 16)
            let record = changeSet.changes[index].record
            switch changeSet.changes[index].kind {
            case .put(let replaced):
                stateHash.mix(StateHash.EntryEffect.put.rawValue)
                stateHash.mix(record)
                record.setRevisionSize(size)
                history.append(record, previous: replaced)
                if let replaced { versions.keep(replaced, replacedBy: record) }
            case .delete:
                stateHash.mix(StateHash.EntryEffect.delete.rawValue)
                record.withKey { stateHash.mix($0) }
                record.withKey { history.append(.delete, key: $0, previous: record, at: moment) }
                versions.keep(record, .deleted, at: moment, revisionSize: size)
            case .expire:
                stateHash.mix(StateHash.EntryEffect.expire.rawValue)
                record.withKey { stateHash.mix($0) }
                record.withKey { history.append(.expire, key: $0, previous: record, at: moment) }
                versions.keep(record, .expired, at: moment, revisionSize: size)
            }
        }
        changeSet.releaseChanges()
    }
}

/// The limits of one transaction's response, and of its reads of ranges.
struct TransactionLimits {
    var answerBytesMax = Transaction.answerBytesMax
    var scansMax = Transaction.scansMax
    /// Whether the reply is stored under an idempotency key.
    var isReplyStored = false
    /// Whether all members apply it, and must get the same result.
    var isLogged = true
    /// The size and the limit of the ``LargeReplies`` that a large response joins; nil if it is not kept.
    var largeReplies: (bytes: Int, bytesMax: Int)?

    static var logged: Self { Self() }

    /// The refusal of a transaction whose response of this size could not be repeated; otherwise nil.
    func refusal(ofResponse bytes: Int) -> Reply? {
        guard bytes > IdempotencyKey.answerBytesMax, let (kept, bytesMax) = largeReplies else { return nil }
        if bytes > bytesMax { return .tooLargeToKeep(bytes: bytes, bytesMax: bytesMax) }
        return kept + bytes > bytesMax ? .largeRepliesFull : nil
    }
}
