// The wrong behaviour of the store's mutants.

/// The active mutants of the store. The simulator sets them, because this module does not import RaftCore.
public enum StoreMutants {
    nonisolated(unsafe) public static var cursorSkipsKey = false
    nonisolated(unsafe) public static var idempotencyKeysIgnored = false
    nonisolated(unsafe) public static var delayedWriteApplied = false
    nonisolated(unsafe) public static var cloneTakenForRetry = false
    nonisolated(unsafe) public static var leaseGrantedTwice = false
    nonisolated(unsafe) public static var revokedWriteApplied = false
    nonisolated(unsafe) public static var versionsLostInSnapshot = false
    nonisolated(unsafe) public static var revertKeepsNewKeys = false
    nonisolated(unsafe) public static var undoIgnoresLaterWrites = false
    nonisolated(unsafe) public static var lostVersionsTakenForAbsent = false
    nonisolated(unsafe) public static var timesGoBack = false
    nonisolated(unsafe) public static var compactionHidesVersions = false
    nonisolated(unsafe) public static var gapsSpanFolders = false
    nonisolated(unsafe) public static var repeatedTimeAnswered = false
    nonisolated(unsafe) public static var mergeLeavesNoGap = false
    nonisolated(unsafe) public static var mergeAdoptedWhenComplete = false
    nonisolated(unsafe) public static var mergeIgnoresFolders = false
    nonisolated(unsafe) public static var latestChangeMerged = false
    nonisolated(unsafe) public static var mergeIgnoresBudget = false
    nonisolated(unsafe) public static var bufferFollowsBudget = false
    nonisolated(unsafe) public static var mergeIgnoresPunctuation = false
    nonisolated(unsafe) public static var sortedBlockSkipped = false
    nonisolated(unsafe) public static var diffEndsWithFirstPart = false
    nonisolated(unsafe) public static var diffHidesGaps = false
    nonisolated(unsafe) public static var diffOmitsDeletedKeys = false
    nonisolated(unsafe) public static var searchIgnoresAuthor = false
    nonisolated(unsafe) public static var searchIgnoresEvents = false
    nonisolated(unsafe) public static var searchHidesLostKeys = false
    nonisolated(unsafe) public static var searchHidesGaps = false
    nonisolated(unsafe) public static var searchShrinksChange = false
    nonisolated(unsafe) public static var searchTrustsFirstVersion = false
    nonisolated(unsafe) public static var repeatedTimeInFuture = false
    nonisolated(unsafe) public static var expiredNameProtectsKey = false
    nonisolated(unsafe) public static var revertSkipsNewTTL = false
    nonisolated(unsafe) public static var undoSkipsNewTTL = false
    nonisolated(unsafe) public static var sameValueKeepsTTL = false
    nonisolated(unsafe) public static var revertDeletesSessions = false
    nonisolated(unsafe) public static var diffForgetsExpiredKeys = false
    nonisolated(unsafe) public static var verdictIgnoresShares = false
    nonisolated(unsafe) public static var firstVersionSkipped = false
    nonisolated(unsafe) public static var importKeepsRevision = false
    nonisolated(unsafe) public static var keptExpiryLost = false
    nonisolated(unsafe) public static var putDetachesLock = false
    nonisolated(unsafe) public static var transactionDetachesLock = false
    nonisolated(unsafe) public static var keptExpiryCreatesKey = false
    nonisolated(unsafe) public static var largeReplyStored = false
    nonisolated(unsafe) public static var largeReplyForgotten = false
    nonisolated(unsafe) public static var largeReplyLost = false
    nonisolated(unsafe) public static var counterStaysPermanent = false
    nonisolated(unsafe) public static var compactionRefusedBelowHistory = false
}

extension Store {
    /// For `Mutant.snapshotLacksReplies`.
    public mutating func forgetReplies() { storedReplies = IdempotencyTable() }

    /// For `Mutant.snapshotLacksEvents`.
    public mutating func forgetEvents() { history.removeEvents() }

    /// For `Mutant.transactionHalfApplied`: applies the first half of a transaction. Returns nil, without an
    /// effect, if the command is not a transaction.
    public mutating func applyHalf(_ command: Span<UInt8>, index: UInt64) -> Reply? {
        guard let entry = try? CommandReader.read(command), case .transaction(var half) = entry.operation
        else { return nil }
        half.then.removeLast(half.then.count / 2)
        appliedIndex = index
        guard let idempotencyKey = entry.idempotencyKey else {
            return apply(half, command, entry.at, hasResults: true, limits: .logged)
        }
        return apply(idempotencyKey, entry.at) {
            $0.apply(half, command, entry.at, hasResults: true, limits: $0.limits(for: idempotencyKey))
        }
    }
}
