// Events for watchers, from the store's history.
internal import RaftCore
internal import RastAPI
internal import RastKeyValue
internal import RastNetwork
internal import RastReplica

extension Core {
    /// The work of an iteration for all watchers that are behind: the events that are looked at, and more for
    /// those that are found (``scanCost(of:bytes:)``).
    static let scansMax = 16_384
    /// A batch for the live watchers ends with the event that reaches this size.
    private static let batchBytes = 32 << 10
    /// The size of an event without its record, as far as limits are concerned.
    private static let eventBytes = 128

    /// The next events for the live watchers, which have all up to `cursor`.
    func events(after cursor: EventID) -> EventBatch {
        let history = replica.store.history
        var batch = EventBatch(through: .end(of: replica.store.revision))
        guard history.holds(after: cursor) else {
            batch.hasGap = true
            return batch
        }
        var bytes = 0
        history.forEach(after: cursor) { event in
            if bytes >= Self.batchBytes, let last = batch.events.last {
                batch.through = event.revision == last.revision ? last.id : .end(of: last.revision)
                return false
            }
            bytes += event.record.valueCount + event.record.keyCount + Self.eventBytes
            batch.events.append(event)
            return true
        }
        return batch
    }

    /// The cost of encoding found events, where looking at an event costs 1.
    private static func scanCost(of count: Int, bytes: Int) -> Int { 8 * count + bytes / 128 }

    /// Finds the next events for one watcher that is behind the live ones.
    mutating func scan(_ scan: EventScan, for ticket: SlotToken) {
        let history = replica.store.history
        guard history.holds(after: scan.after) else {
            reply(.eventsGone(oldest: history.floor), to: ticket)
            return
        }
        var found = FoundEvents(cursor: scan.after, isComplete: false)
        guard scansLeft > 0 else {
            reply(.events(found), to: ticket)
            return
        }
        var walk = EventWalk(scan.keys, after: scan.after, through: scan.through)
        var (bytes, encodedBytes) = (0, 0)
        walk.forEach(in: history, scansMax: scansLeft) { event, isLast in
            found.matches.append(FoundEvents.Match(event: event, isLast: isLast))
            let size = event.record.valueCount + event.record.keyCount + Self.eventBytes
            bytes += size
            // Another thread encodes large events.
            if !event.isLarge { encodedBytes += size }
            return bytes < scan.bytesMax
        }
        scansLeft -= walk.scans + Self.scanCost(of: found.matches.count, bytes: encodedBytes)
        found.cursor = walk.cursor
        found.isComplete = walk.isOver
        reply(.events(found), to: ticket)
    }
}
