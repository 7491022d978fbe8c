// Small writes that copy large values, such as a change of a TTL, need memory for a moment (rule 51).
internal import RastKeyValue

extension Replica {
    /// The memory for records that exist twice until a write is applied. The memory plan leaves at least
    /// as much free as the log cache may take.
    var workingBytesMax: Int { spareBytes + max(settings.cacheBytesMax, Self.workingBytesMin) }

    private static let workingBytesMin = 16 << 20

    /// Whether a write copies so many values that the memory may not hold them, in its trial and in the
    /// store. The plan has room for one value of any size.
    @inline(never)
    func copiesTooMuch(_ transaction: Transaction) -> Bool {
        var bytes = (sum: 0, largest: 0)
        transaction.forEachKeyWithCopiedValue { key in
            let size = store.memoryBytes(ofKey: key.span)
            bytes = (bytes.sum + size, max(bytes.largest, size))
        }
        return 2 * (bytes.sum - bytes.largest) > workingBytesMax
    }
}

extension Transaction {
    fileprivate func forEachKeyWithCopiedValue(_ body: ([UInt8]) -> Void) {
        for step in then { step.forEachKeyWithCopiedValue(body) }
        for step in otherwise { step.forEachKeyWithCopiedValue(body) }
    }
}

extension Transaction.Step {
    fileprivate func forEachKeyWithCopiedValue(_ body: ([UInt8]) -> Void) {
        switch self {
        case .setExpiry(let key, _): body(key)
        case .update(let key, let value, _): if value == nil { body(key) }
        case .withPrevious(let step), .conditional(_, _, let step): step.forEachKeyWithCopiedValue(body)
        case .nested(let transaction): transaction.forEachKeyWithCopiedValue(body)
        case .put, .add, .get, .list, .select, .count, .delete, .deleteAll, .deleteRange: return
        }
    }
}
