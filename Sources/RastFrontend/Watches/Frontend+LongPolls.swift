// Calls that wait for a change of keys: long polls, and etcd's locks and streams (http-api.md §2).
internal import RaftCore
internal import RastAPI
internal import RastIO
internal import RastKeyValue
internal import RastService

extension Frontend {
    /// The keys have not changed after `since`, as far as the service knows: up to revision `known`.
    mutating func awaitChange(
        of keys: WatchedKeys, after since: Revision, unchangedUpTo known: Revision, for time: Interval,
        _ slot: Int
    ) {
        let cursor = max(since, min(known, watches.served))
        connections[slot].watcher = WatchPosition(watches.join(keys), nil, after: .end(of: cursor))
        connections[slot].state = .polling
        connections[slot].inbound.shrinkToFit(to: &pool)
        setDeadline(slot, after: time)
        continuePoll(slot)
    }

    mutating func continuePoll(_ slot: Int) {
        guard let watcher = connections[slot].watcher else { return }
        if case .changed = watcher.mode { return endPoll(slot) }
        guard watcher.isBehind else { return }
        scan(watcher, slot)
    }

    /// The key has changed, or the time is over.
    mutating func endPoll(_ slot: Int) {
        let cursor = connections[slot].watcher.map { watches.cursor(of: $0) }
        leaveWatch(slot)
        guard let exchange = connections[slot].call.etcd else { return RestAPI.endPoll(slot, &self) }
        EtcdAPI.endPoll(of: exchange, at: cursor, slot, &self)
    }

    mutating func follow(_ slot: Int) {
        connections[slot].call.pin = nil
        connections[slot].state = .following
        setDeadline(slot, after: settings.idleTime)
        makeRunnable(slot)
    }

    /// Reads the store again, once the kernel has the last messages.
    mutating func continueFollowing(_ slot: Int) {
        guard connections[slot].outbound.isEmpty, hasStreamMemory(for: ListStream.chunkBytes, slot) else {
            return
        }
        connections[slot].call.restart(at: now)
        ask(.read(.store, .confirmed(isLocal: false)), for: slot)
    }
}
