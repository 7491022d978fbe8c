// Small writes that copy large values, such as a change of a TTL, need memory for a moment (rule 51).
internal import RaftCore
internal import RastKeyValue

extension Replica {
    /// The memory for records that exist twice until a write is applied. The memory plan leaves at least
    /// as much free as the log cache may take.
    private var workingBytesMax: Int { spareBytes + max(settings.cacheBytesMax, Self.workingBytesMin) }

    private static let workingBytesMin = 16 << 20

    /// The memory for the records of the entries that a trial applies first. Those of ordinary writes take at
    /// most twice the bytes of their entries.
    var projectionBytesMax: Int { workingBytesMax + 2 * proposalBytes }

    /// The failure of a write that copies more values than the memory holds; nil for any other write.
    @inline(never)
    mutating func refusal(ofCopiesIn transaction: Transaction, _ key: IdempotencyKey?) -> RequestFailure? {
        guard raft.role == .leader, copiesTooMuch(transaction) else { return nil }
        guard let key else { return storeFullFailure }
        // An earlier attempt may have been admitted when more memory was free.
        let proposed = storeLimit.project(
            store, to: raft.log.lastIndex, in: raft.term, from: cache, bytesMax: projectionBytesMax)
        guard let proposed else { return .overloaded }
        return proposed.hasSeen(key) ? nil : storeFullFailure
    }

    /// The values are copied in a trial and in the store. The plan has room for one value of any size.
    private func copiesTooMuch(_ transaction: Transaction) -> Bool {
        var bytes = (sum: 0, largest: 0)
        transaction.forEachOperation { step in
            guard let key = step.keyWithCopiedValue else { return }
            let size = store.memoryBytes(ofKey: key.span)
            bytes = (bytes.sum + size, max(bytes.largest, size))
        }
        return 2 * (bytes.sum - bytes.largest) > workingBytesMax
    }
}

extension Transaction.Step {
    /// The key whose present value it writes again.
    fileprivate var keyWithCopiedValue: [UInt8]? {
        switch self {
        case .setExpiry(let key, _): key
        case .update(let key, let value, _): value == nil ? key : nil
        case .put, .add, .get, .list, .select, .count, .delete, .deleteAll, .deleteRange: nil
        case .withPrevious, .conditional, .nested: nil
        }
    }
}
