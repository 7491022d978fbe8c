// The leader's upper bounds for the use of each quota, including its proposed entries (rule 34).
internal import DequeModule
internal import RaftCore
internal import RastKeyValue

/// The keys that a write may enlarge.
enum GrowingKeys {
    /// Only the key of a put, if the write is one.
    case ownKey
    /// The key of a put that sets a TTL, or may keep one.
    case ownKeyWithTTL
    case of(Transaction)
    /// Only a trial finds them.
    case unknown
}

/// Decides without a trial whether a write certainly fits into its quotas.
struct QuotaLedger: Sendable {
    /// The most bytes that a write adds to a quota.
    typealias Charge = (quota: Quota, bytes: Int)

    private struct Balance {
        /// The charges of the entries that are not applied.
        var proposedBytes = 0
        /// At least this much is free after all proposed entries. The store is measured when it runs out.
        var freeBytes = 0
    }

    /// The term for which it is valid.
    private var term: Term?
    /// The store's quotas, and until ``unknownThrough`` is applied, also those that entries may set.
    private var quotas = QuotaSet()
    private var hasQuotas = false
    /// The last entry without charges, such as one of an earlier leader; nil once it is applied.
    private var unknownThrough: LogIndex?
    private var balances: [[UInt8]: Balance] = [:]
    private var proposed: Deque<(index: LogIndex, charge: Charge)> = []

    @inline(__always)
    func mayLimitWrites(in term: Term) -> Bool { hasQuotas || self.term != term }

    /// Catches up with the applied entries. A new ledger first finds the quotas in the other entries.
    mutating func follow(_ store: borrowing Store, in term: Term, lastIndex: LogIndex, _ cache: LogCache) {
        let applied = LogIndex(store.appliedIndex)
        if self.term != term {
            var (all, index) = (store.quotas.all, applied.next)
            func add(_ command: Span<UInt8>) {
                guard let quota = Command.quota(setBy: command) else { return }
                if !all.contains(where: { $0.prefix == quota.prefix }) { all.append(quota) }
            }
            while cache.withCommand(at: index, add) { index = index.next }
            self = QuotaLedger()
            (self.term, quotas, unknownThrough) = (term, QuotaSet(all), lastIndex)
        }
        if let last = unknownThrough, last <= applied { (quotas, unknownThrough) = (store.quotas, nil) }
        hasQuotas = !quotas.all.isEmpty
        while let (index, charge) = proposed.first, index <= applied {
            balances[charge.quota.prefix]?.proposedBytes -= charge.bytes
            proposed.removeFirst()
        }
    }

    /// The charges of a write that adds at most `bytes` to the store, one for each quota.
    func charges(of keys: GrowingKeys, key: Span<UInt8>, bytes: Int) -> [Charge] {
        guard hasQuotas, bytes > 0 else { return [] }
        var charges: [Charge] = []
        switch keys {
        case .ownKey, .ownKeyWithTTL: quotas.forEach(covering: key) { charges.append(($0, bytes)) }
        // This never fits. An estimate would make the writes to all quotas need trials until it is applied.
        case .unknown: charges = quotas.all.map { ($0, $0.bytes + 1) }
        case .of(let transaction):
            var positions: [[UInt8]: Int] = [:]
            StoreGrowth.forEachKey(of: transaction) { key, bytes in
                quotas.forEach(covering: key.span) { quota in
                    let position = positions[quota.prefix] ?? charges.count
                    if position == charges.count { charges.append((quota, 0)) }
                    positions[quota.prefix] = position
                    charges[position].bytes += bytes
                }
            }
        }
        return charges
    }

    /// Whether the charges certainly fit. `isHarmless`: the write replaces a value that is no smaller.
    mutating func admits(_ charges: [Charge], isHarmless: Bool, in store: borrowing Store) -> Bool {
        guard unknownThrough == nil else { return charges.isEmpty }
        for (quota, bytes) in charges {
            var balance = balances[quota.prefix] ?? Balance()
            if bytes <= balance.freeBytes { continue }
            let unused = quota.bytes - store.use(of: quota).usedBytes
            balance.freeBytes = unused - balance.proposedBytes
            balances[quota.prefix] = balance
            guard bytes <= balance.freeBytes || isHarmless && unused >= 0 else { return false }
        }
        return true
    }

    /// Makes the charges exact, after a trial. Returns the quota that the write would exceed.
    static func measure(
        _ charges: inout [Charge], from before: borrowing Store, to after: borrowing Store
    ) -> QuotaUse? {
        for (index, charge) in charges.enumerated() {
            charges[index].bytes = 0
            guard let quota = before.quotas[charge.quota.prefix] else { continue }
            let (old, new) = (before.use(of: quota), after.use(of: quota))
            if new.usedBytes > max(quota.bytes, old.usedBytes) { return old }
            charges[index].bytes = max(0, new.usedBytes - old.usedBytes)
        }
        return nil
    }

    /// The write becomes the entry at `index`.
    mutating func record(_ charges: [Charge], at index: LogIndex) {
        for charge in charges where charge.bytes > 0 {
            var balance = balances[charge.quota.prefix] ?? Balance()
            balance.proposedBytes += charge.bytes
            balance.freeBytes -= charge.bytes
            balances[charge.quota.prefix] = balance
            proposed.append((index, charge))
        }
    }
}
