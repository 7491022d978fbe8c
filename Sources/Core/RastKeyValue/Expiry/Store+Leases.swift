// Applies commands that grant, revoke and expire leases, and expires keys (http-api.md §4, rules 21 to 23).

extension Store {
    /// Grants a lease with the requested id, or with a free one, beginning with `first` or else with the
    /// entry's index.
    mutating func grant(
        _ requestedID: UInt64?, from first: UInt64?, ttlMilliseconds: UInt64, _ at: ClusterTime
    ) -> Reply {
        advance(to: at)
        let start = first ?? appliedIndex
        let last = first == nil ? Lease.idMax : Lease.generatedIDMax
        var id = requestedID ?? start
        if requestedID == nil {
            // A client may have chosen this id for its lease. The distance doubles within a long run of them.
            while leases.lease(id) != nil, id < last {
                let distance = id - start
                let isFar = rules.skipsRunsOfLeaseIDs && distance >= Lease.consecutiveIDsMax
                id = min(id + (isFar ? distance : 1), last)
            }
        }
        guard leases.lease(id) == nil else { return finish(.refused, .leaseExists) }
        let creator = rules.recordsLeaseCreators ? writers.name(numbered: writer) ?? [] : []
        leases.grant(id, ttlMilliseconds: ttlMilliseconds, by: creator)
        stateHash.mix(.grant, index: appliedIndex, at: clusterTime)
        stateHash.mix(id)
        stateHash.mix(ttlMilliseconds)
        if !creator.isEmpty { stateHash.mix(creator.span) }
        return .granted(lease: id, ttlMilliseconds: ttlMilliseconds)
    }

    /// Revokes a lease, and deletes its keys at one revision.
    mutating func revoke(_ id: UInt64, within prefixes: [[UInt8]]?, _ at: ClusterTime) -> Reply {
        guard revision < .largest else { return malformed() }
        advance(to: at)
        guard leases.lease(id) != nil else { return finish(.refused, .leaseNotFound(at: nil)) }
        if let prefixes, !leases.hasKeys(of: id, onlyIn: KeyCoverage(prefixes.map { KeyRange(prefix: $0) })) {
            return finish(.refused, .leaseForbidden)
        }
        var changeSet = makeChangeSet(now: clusterTime)
        exchangeTrees(with: &changeSet)
        let keys = changeSet.leases.keys(of: id)
        // Remove the lease first, so that its number of keys is not updated for each key.
        changeSet.leases.remove(id)
        for key in keys { changeSet.delete(key) }
        exchangeTrees(with: &changeSet)
        let count = changeSet.changes.count
        commit(&changeSet, .revoke)
        stateHash.mix(id)
        return .revoked(lease: id, deleted: count, revision: revision)
    }

    /// Removes the keys whose TTL is over at this command's time, and the leases that have expired by the
    /// leader's clock, with their keys. All changes have one revision.
    ///
    /// Whatever does not fit into this revision stays, and the leader then proposes the next command. Leases
    /// go first, because a lock must not wait until a million cache entries have expired.
    mutating func expire(_ ids: [UInt64], _ at: ClusterTime) -> Reply {
        guard revision < .largest else { return malformed() }
        advance(to: at)
        var changeSet = makeChangeSet(now: clusterTime)
        exchangeTrees(with: &changeSet)
        if !rules.expiresLeasesFirst { changeSet.expireKeys(by: clusterTime) }
        var ended: [UInt64] = []
        for id in ids {
            guard let lease = changeSet.leases.lease(id),
                changeSet.changes.count + lease.keyCount <= Transaction.changesMax
            else { continue }
            let keys = changeSet.leases.keys(of: id)
            changeSet.leases.remove(id)
            for key in keys { changeSet.expire(key) }
            ended.append(id)
        }
        if rules.expiresLeasesFirst { changeSet.expireKeys(by: clusterTime) }
        exchangeTrees(with: &changeSet)
        // A key leaves two trees, and leases count too: a follower may apply many such entries at once.
        effort += changeSet.changes.count + 2 * ended.count
        commit(&changeSet, .expire)
        for id in ended { stateHash.mix(id) }
        return .none
    }
}
