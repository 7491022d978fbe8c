// Reads the store's history for watchers. The event loop lends it to the frontend.
internal import DequeModule
internal import RastAPI
internal import RastIO
public import RastKeyValue
internal import RastService

/// The events that a scan of the history has found.
struct FoundEvents {
    struct Match {
        let event: Event
        /// Whether it is the last of its revision that is watched.
        let isLast: Bool

        /// The position after this event.
        var cursor: EventID { isLast ? .end(of: event.revision) : event.id }
    }
    var matches: [Match] = []
    /// All up to here was found, or is of other keys.
    var cursor: EventID
    /// Whether the scan has come to its end.
    var isComplete: Bool
}

/// The latest events, for all live watchers.
struct EventBatch {
    /// In order.
    var events: [Event] = []
    /// The batch has all events up to here.
    var through: EventID
    /// Events before the batch are missing: the history does not have them any more.
    var hasGap = false
}

extension Frontend {
    /// The work of an iteration for all watchers that are behind: the events that are looked at, and more for
    /// those that are found.
    private static let scansMax = 16_384
    /// A batch for the live watchers ends with the event that reaches this size.
    private static let batchBytes = 32 << 10
    /// The size of an event without its record, as far as limits are concerned.
    private static let eventBytes = 128

    /// While an I/O thread has the history, each batch of writes copies its last chunk and wakes the thread.
    public var needsHistory: Bool { !watches.table.isEmpty }

    /// Whether there is more to read in the history though no write comes.
    public var hasHistoryWork: Bool { watches.hasMoreToWrite || !watches.scanning.isEmpty }

    /// Continues watchers that are behind. The history ends at the revision of ``service``.
    public mutating func readHistory(_ history: EventHistory) {
        if service.divergence != nil { return }
        var left = Self.scansMax
        while left > 0, let token = watches.scanning.popFirst() {
            guard connections.contains(token), let watcher = connections[Int(token.slot)].watcher,
                watcher.isScanning
            else { continue }
            if watcher.isPoll, watcher.topic.hasEvent(after: watcher.cursor) {
                endPoll(Int(token.slot))
            } else if watcher.topic.isQuiet(after: watcher.cursor) {
                // An earlier scan has found that out.
                becomeLive(Int(token.slot))
            } else if history.holds(after: watcher.cursor) {
                take(nextEvents(of: watcher, in: history, scansLeft: &left), Int(token.slot))
            } else {
                endScan(Int(token.slot), oldest: history.floor)
            }
        }
    }

    private func nextEvents(
        of watcher: WatchPosition, in history: EventHistory, scansLeft: inout Int
    ) -> FoundEvents {
        var walk = EventWalk(watcher.topic.keys, after: watcher.cursor, through: watches.served)
        var matches: [FoundEvents.Match] = []
        var (bytes, encodedBytes) = (0, 0)
        walk.forEach(in: history, scansMax: scansLeft) { event, isLast in
            matches.append(FoundEvents.Match(event: event, isLast: isLast))
            let size = event.record.valueCount + event.record.keyCount + Self.eventBytes
            bytes += size
            // Another thread encodes large events.
            if !event.isLarge(in: watcher.form ?? .lines) { encodedBytes += size }
            // One event ends a long poll.
            return !watcher.isPoll && bytes < ListStream.chunkBytes
        }
        scansLeft -= walk.scans + 8 * matches.count + encodedBytes / 128
        return FoundEvents(matches: matches, cursor: walk.cursor, isComplete: walk.isOver)
    }

    /// Writes the new events for the live watchers.
    public mutating func writeEvents(from history: EventHistory) {
        if watches.table.isEmpty || service.divergence != nil { return }
        while let cursor = watches.nextBatch(through: service.revision, clocks) {
            take(events(after: cursor, in: history))
        }
    }

    private func events(after cursor: EventID, in history: EventHistory) -> EventBatch {
        var batch = EventBatch(through: .end(of: service.revision))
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
}
