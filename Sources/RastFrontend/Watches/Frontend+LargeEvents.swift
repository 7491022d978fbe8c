// Sends large events to watchers, once another thread has encoded them (http-api.md §3).

internal import RastAPI
internal import RastIO
internal import RastKeyValue
internal import RastService

extension Frontend {
    /// Sends a large event to a watcher that is behind, or has it encoded first.
    mutating func sendLarge(_ match: FoundEvents.Match, _ form: WatchFormat, _ slot: Int) {
        guard let large = largeEvent(match, form, slot) else { return }
        encodeLargeEvents()
        guard large.chunk == nil else { return send(large, upTo: match.cursor, slot) }
        guard let before = connections[slot].watcher?.cursor else { return }
        large.add(.init(token: connections.token(at: slot), before: before, after: match.cursor))
    }

    /// The event in the watcher's format. If there is no memory for a new one, the watcher waits for it, and
    /// the answer is nil.
    private mutating func largeEvent(
        _ match: FoundEvents.Match, _ form: WatchFormat, _ slot: Int
    ) -> LargeEvent? {
        let time = service.clusterTime
        if let known = watches.large.known(match.event, isLast: match.isLast, form, at: now, time) {
            return known
        }
        let bytes = match.event.encodedBytesMax(in: form)
        guard hasStreamMemory(for: bytes, slot) else { return nil }
        return watches.large.add(match.event, isLast: match.isLast, form, bytes: bytes, at: now, time)
    }

    /// Sends a large event to a watcher that is behind. Then it has everything up to `cursor`.
    private mutating func send(_ large: LargeEvent, upTo cursor: EventID, _ slot: Int) {
        connections[slot].watcher?.cursor = cursor
        if cursor == .end(of: watches.served) { becomeLive(slot) }
        connections[slot].append(large)
        flushLater(slot)
    }

    /// Has another thread encode large events that watchers need.
    mutating func encodeLargeEvents() {
        for (number, source) in watches.large.takeUnencoded() {
            host.makeNext(of: source, for: .watchers(ofEvent: number), on: .events)
        }
        updateLargeEventMemory()
    }

    mutating func takeLargeEvent(_ chunk: BackgroundChunk) {
        guard case .watchers(let number) = chunk.receiver, let bytes = chunk.bytes else { return }
        guard let large = watches.take(bytes, of: number, at: now) else { return }
        for waiting in large.takeWaiting() where connections.contains(waiting.token) {
            let slot = Int(waiting.token.slot)
            // It may have been continued twice, and have the event already.
            guard let watcher = connections[slot].watcher, watcher.isBehind, watcher.cursor == waiting.before,
                connections[slot].outbound.isEmpty
            else { continue }
            send(large, upTo: waiting.after, slot)
        }
        updateLargeEventMemory()
    }
}
