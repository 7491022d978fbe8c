// The operations since format 3: counters, queries, partial updates, previous values and nested transactions.
internal import RastJSON

extension ChangeSet {
    /// Evaluates the comparisons of nested transactions. They see the state before any operation.
    mutating func prepare(_ step: Transaction.Step, in store: borrowing Store) throws(OperationFailure) {
        switch step {
        case .nested(let transaction):
            let holds = try store.tree.satisfies(transaction.comparisons, &budget)
            nestedOutcomes.append(holds)
            for step in holds ? transaction.then : transaction.otherwise { try prepare(step, in: store) }
        case .select(let query):
            guard let past = query.revision else { return }
            do { try store.checkReadable(at: past) } catch {
                unreadableRevision = unreadableRevision ?? error
                return pastSelections.append(RangeSelection())
            }
            let selection =
                isLogged
                ? try store.tree(at: past, in: query.range, &budget).select(query, &budget)
                : try store.select(query, at: past, &budget)
            // The limit of the response applies only later, so this one bounds the memory until then.
            try budget.spend(8 * selection.records.count)
            pastSelections.append(selection)
        case .withPrevious(let step), .conditional(_, _, let step): try prepare(step, in: store)
        case .put, .get, .list, .delete, .deleteAll, .add, .update, .setExpiry, .deleteRange, .count: return
        }
    }

    mutating func add(_ amount: Int64, to key: [UInt8], _ lifetime: Lifetime) throws(AbortReason) -> Record {
        guard let present = tree.record(key.span) else {
            return try put(key.span, Array(String(amount).utf8).span, Array("text/plain".utf8).span, lifetime)
        }
        guard let number = present.withValue({ counterValue($0) }) else { throw .failed(.notANumber) }
        let (sum, isOverflow) = number.addingReportingOverflow(amount)
        if isOverflow { throw .failed(.counterOverflow) }
        let (value, type) = (Array(String(sum).utf8), present.contentType)
        if present.expiry == .none, rules.expiresPermanentCounters {
            return try put(key.span, value.span, type.span, lifetime)
        }
        return try put(key.span, value.span, type.span, expiry: present.expiry)
    }

    mutating func update(
        _ key: [UInt8], _ value: [UInt8]?, _ lifetime: Lifetime?
    ) throws(AbortReason) -> Record {
        if let value, let lifetime { return try put(key.span, value.span, Span(), lifetime) }
        guard let present = tree.record(key.span) else { throw absence(ofKeyWith: lifetime) }
        if value == nil {
            try scanning { _, budget throws(OperationFailure) in try budget.spend(present.valueCount / 128) }
        }
        let (bytes, type) = (value ?? present.value, value == nil ? present.contentType : [])
        guard let lifetime else { return try put(key.span, bytes.span, type.span, expiry: present.expiry) }
        return try put(key.span, bytes.span, type.span, lifetime)
    }

    mutating func setExpiry(of key: [UInt8], _ lifetime: Lifetime) throws(AbortReason) -> Record {
        guard let present = tree.record(key.span) else { throw .failed(.keyNotFound) }
        // The new record has a copy of the value. The budget allows 122 MiB, so the largest value fits.
        try scanning { _, budget throws(OperationFailure) in try budget.spend(present.valueCount / 512) }
        let (value, type) = (present.value, present.contentType)
        return try put(key.span, value.span, type.span, lifetime)
    }

    private func absence(ofKeyWith lifetime: Lifetime?) -> AbortReason {
        if case .lease(let id) = lifetime, leases.lease(id) == nil { return .failed(.keyAndLeaseNotFound) }
        return .failed(.keyNotFound)
    }

    mutating func select(_ query: RangeQuery) throws(AbortReason) -> TransactionReply.Result {
        guard !isReplyStored else { throw .malformed }
        let selection =
            query.revision != nil
            ? pastSelections.removeFirst()
            : try scanning { tree, budget throws(OperationFailure) in try tree.select(query, &budget) }
        return try fitting(.selected(selection))
    }

    mutating func perform(nested transaction: Transaction) throws(AbortReason) -> TransactionReply.Result {
        guard !isReplyStored else { throw .malformed }
        let holds = nestedOutcomes.removeFirst()
        var results: [TransactionReply.Result] = []
        for step in holds ? transaction.then : transaction.otherwise { results.append(try perform(step)) }
        return try fitting(.nested(succeeded: holds, results))
    }

    mutating func perform(withPrevious step: Transaction.Step) throws(AbortReason) -> TransactionReply.Result
    {
        let first = changes.count
        let result =
            if case .deleteRange(let range) = step { try deleteChecked(range) } else { try perform(step) }
        let records = changes[first...].compactMap(\.previous)
        for record in records { try addAnswer(record) }
        return try fitting(.withPrevious(result, records))
    }

    mutating func scanning<Found>(
        _ body: (Tree, inout ScanBudget) throws(OperationFailure) -> Found
    ) throws(AbortReason) -> Found {
        do { return try body(tree, &budget) } catch { throw .failed(error) }
    }
}

extension Tree {
    /// Whether all comparisons hold. An empty range counts as one absent key.
    func satisfies(_ comparisons: [Comparison], _ budget: inout ScanBudget) throws(OperationFailure) -> Bool {
        for (index, comparison) in comparisons.enumerated() {
            guard let holds = try satisfies(comparison, &budget) else {
                throw .comparedNotANumber(comparison: UInt16(truncatingIfNeeded: index))
            }
            if !holds { return false }
        }
        return true
    }

    /// Nil if the comparison needs counters, and meets another value before a key that fails it.
    private func satisfies(
        _ comparison: Comparison, _ budget: inout ScanBudget
    ) throws(OperationFailure) -> Bool? {
        guard let range = comparison.range else { return comparison.holds(record(comparison.key.span)) }
        var holds = comparison.holds(nil)
        try forEach(in: range) { record throws(OperationFailure) in
            holds = comparison.holds(record)
            switch comparison.subject {
            case .exists: return false
            case .number, .counter: try budget.spend(1)
            case .value: try budget.spend(1 + record.valueCount / 128)
            }
            return holds == true
        }
        return holds
    }
}
