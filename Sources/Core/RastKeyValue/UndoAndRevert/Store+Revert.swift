// Reverts keys to a past state, and decides which keys a revert leaves alone (rule 40).

extension Store {
    /// Whether a revert neither restores nor deletes this record.
    func isLock(_ record: Record?) -> Bool {
        record.map { $0.expiry != .none || $0.isTerraformLock && rules.skipsTerraformLocks } ?? false
    }

    /// Whether a revert does not even replace this record by a permanent value from the past.
    ///
    /// A lease or a lock belongs to a running application. A TTL may only mark a value as temporary.
    func isHeld(_ record: Record?) -> Bool {
        guard rules.takesBackTTLs, let record else { return isLock(record) }
        // `rast lock --hold` leaves a lock with a TTL.
        return record.lease != 0 || record.isTerraformLock || record.expiry != .none && record.hasLockName
    }

    /// Whether a revert leaves a key alone, because of its present record or the state to restore.
    func skips(_ current: Record?, withPast past: PastState, versions: [Record] = []) -> Bool {
        switch past {
        case .record(let record): isLock(record) || isHeld(current)
        case .absent: isLock(current)
        case .expiring: true
        case .unknown: isLock(current, withUnknownPast: versions)
        }
    }

    /// Whether a key must be written to get a permanent value back.
    func differs(_ current: Record?, from past: Record) -> Bool {
        guard let current, current.hasContent(of: past) else { return true }
        return rules.takesBackTTLs && current.expiry != .none
    }

    /// The state that a revert assumes for a key that has the record `other` now.
    ///
    /// A permanent key counts as new even if an expiring key had the same name before its creation. Otherwise
    /// the store would have to remember the name of every key that has ever expired, and the expiries in
    /// other folders would eventually prevent a revert.
    func effectiveState(_ state: PastState, beside other: @autoclosure () -> Record?) -> PastState {
        let since: Revision
        switch state {
        case .expiring(let revision): since = revision
        case .record(let record) where record.expiry != .none: since = record.revision
        case .record, .absent, .unknown: return state
        }
        guard rules.takesNamesakesForNew, let other = other(), other.expiry == .none else { return state }
        return other.createdRevision > since ? .absent : state
    }

    /// Whether a revert writes or deletes this key.
    func revertWrites(_ key: ChangedKey) -> Bool {
        let current = key.name.withKey { record($0) }
        guard !skips(current, withPast: key.past) else { return false }
        guard case .record(let past) = key.past else { return key.past.isAbsent && current != nil }
        return differs(current, from: past)
    }

    /// Whether a revert skips a key whose past state is lost. A lock changes twice as often as its state.
    func isLock(_ current: Record?, withUnknownPast versions: [Record]) -> Bool {
        current == nil ? versions.contains { isLock($0) } : isHeld(current)
    }

    /// The store after `rast delete --prefix`, which takes several steps for many keys. It tells beforehand
    /// whether a revert can undo that.
    public func afterDeleting(_ range: KeyRange) -> Store {
        var store = self
        while store.count(in: range) > 0 {
            var step = range
            if store.count(in: range) > Transaction.changesMax {
                var last: Record?
                store.forEach(in: range, limit: Transaction.changesMax / 2) {
                    last = $0
                    return true
                }
                step.end = last.map { $0.key + [0] }
            }
            guard case .deleted = store.apply(step, clusterTime) else { break }
            _ = store.versions.endEntry(beside: store.tree)
        }
        return store
    }

    mutating func revert(_ range: KeyRange, to point: PastPoint, _ at: ClusterTime) -> Reply {
        guard revision < .largest else { return malformed() }
        advance(to: at)
        effort += (history.count + tree.count(in: range)) / 8
        let plan: RevertPlan
        do throws(OperationFailure) {
            plan = try RevertPlan(range, to: point, in: self, writesMax: Transaction.rangeChangesMax)
        } catch {
            return finish(.refused, .failed(error, at: nil))
        }
        guard plan.count <= Transaction.rangeChangesMax else {
            return finish(.refused, .tooManyKeys(count: plan.count, at: nil))
        }
        return carryOut(plan)
    }

    mutating func carryOut(_ plan: RevertPlan) -> Reply {
        var changeSet = makeChangeSet(now: clusterTime)
        changeSet.reserveCapacity(plan.count)
        exchangeTrees(with: &changeSet)
        for index in plan.restored.indices {
            plan.restored.prefetch(index + 16)
            changeSet.restore(plan.restored[index])
        }
        for index in plan.deleted.indices {
            plan.deleted.prefetch(index + 16)
            changeSet.delete(plan.deleted[index].key)
        }
        exchangeTrees(with: &changeSet)
        commit(&changeSet, .revert)
        var reply = plan.reply
        reply.revision = revision
        return .reverted(reply)
    }
}

extension StoreGrowth {
    /// A revert or an undo. It restores only records that the versions or the events have.
    public init(revertIn store: borrowing Store, idempotencyKey: IdempotencyKey?) {
        self.init(idempotencyKey: idempotencyKey)
        bytes = 1 + 2 * (store.versions.bytes + store.history.memoryBytes)
        if idempotencyKey != nil { answerBytes += 2 * RevertReply.keyBytesMax }
    }
}
