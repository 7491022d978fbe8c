// The time that members take to apply a long entry does not count as their silence (rule 48).
internal import RaftCore
internal import RastKeyValue

/// Each member applies the same entry, the leader first. So a successor would stall just as long.
struct LongEntries: Sendable {
    /// The start of the last iteration, if it applied or tried more than `longEntryKeys` keys.
    var appliedSince: Instant?
    /// Until then, the others may still be busy with the entries of such an iteration.
    fileprivate var excusedUntil = Instant(nanoseconds: 0)
    /// The leader's last message before a silence that was examined already.
    fileprivate var examinedContact: Instant?

    /// The leader applies the first entries that a follower holds. Reading more would stall the follower.
    fileprivate static let examinedBytesMax = 1 << 20
    /// Larger entries have values, so their work grows with their size.
    fileprivate static let commandBytesMax = 64 << 10
}

extension Replica {
    /// Called at the end of each iteration.
    ///
    /// Trying an entry on a copy of the store blocks the leader for as long as applying it. Trials need no
    /// quorum, so they must not keep a leader in office that has lost contact with its followers.
    mutating func noteLongEntries() {
        var effort = ApplyProgress.effortMax - progress.effortLeft
        let trialEffort = StoreLimit.trialEffortMax - storeLimit.trialEffortLeft
        if trialEffort > 0, raft.membership.isQuorum(where: raft.isHeard) { effort += trialEffort }
        if effort > settings.longEntryKeys { longEntries.appliedSince = freshness.tickedAt }
    }

    /// Precedes each tick of consensus.
    mutating func excuseLongEntries() {
        // The others may only begin now, and may be slower.
        if let time = longEntries.appliedSince.take().map({ now - $0 }) {
            let wait = min(Interval(nanoseconds: 2 * time.nanoseconds), settings.lagMax)
            longEntries.excusedUntil = max(longEntries.excusedUntil, now + wait)
        }
        // A message restarts the timeout, but the leader may have sent it before it stalled.
        if now < longEntries.excusedUntil { raft.postponeTimeouts(until: longEntries.excusedUntil) }
        guard let deadline = raft.campaignDeadline, now >= deadline, raft.leader != nil,
            let heard = raft.leaderSupportedAt, exchange(&longEntries.examinedContact, with: heard) != heard,
            holdsLongEntry
        else { return }
        raft.postponeTimeouts(until: heard + settings.lagMax)
    }

    private var holdsLongEntry: Bool {
        var (index, bytes, isLong) = (applied.next, 0, false)
        func examine(_ command: Span<UInt8>) {
            guard command.count <= LongEntries.commandBytesMax else { return }
            bytes += command.count
            isLong = store.mayTakeLong(command, keysMax: settings.longEntryKeys)
        }
        while !isLong, bytes < LongEntries.examinedBytesMax, cache.withCommand(at: index, examine) {
            index = index.next
        }
        return isLong
    }
}
