// Recognises the small entries that can take long to apply (rule 48).

extension Store {
    /// Whether the command can change or read more keys than any transaction of the HTTP API.
    ///
    /// - Parameters:
    ///   - command: the command of an entry that is not applied yet.
    ///   - keysMax: a range with more keys than this takes long to delete.
    /// - Returns: false for a malformed command, too.
    public func mayTakeLong(_ command: Span<UInt8>, keysMax: Int) -> Bool {
        switch CommandReader.operation(ofEntry: command) {
        case .revert, .undo, .forget, .compact: return true
        case .deleteRange(let range): return tree.count(in: range) > keysMax
        case .members(let format): return mayConvertLong(to: format, keysMax: keysMax)
        case .transaction(let transaction):
            var count = 0
            for case .other(let step) in transaction.then + transaction.otherwise {
                count += deletedKeyCount(by: step)
            }
            return count > keysMax
        case .none?, .put, .delete, .grant, .revoke, .expire, .settings, .expireReplies,
            .createToken, .updateToken, .revokeToken, .revokeFileToken, .importKeys, .quota, nil:
            return false
        }
    }

    private func deletedKeyCount(by step: Transaction.Step) -> Int {
        switch step {
        case .deleteRange(let range): tree.count(in: range)
        case .withPrevious(let step), .conditional(_, _, let step): deletedKeyCount(by: step)
        case .nested(let inner): (inner.then + inner.otherwise).reduce(0) { $0 + deletedKeyCount(by: $1) }
        case .put, .get, .list, .delete, .deleteAll, .add, .update, .setExpiry, .count, .select: 0
        }
    }
}
