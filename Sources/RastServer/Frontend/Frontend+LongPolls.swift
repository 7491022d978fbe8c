// Long polls: reads that wait until their key, or a key of their list, has changed (Interface §2).
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastNetwork

extension Frontend {
    /// The key has not changed after `since`, and the core knows that up to revision `known`. Of a list, the
    /// history tells the rest.
    mutating func poll(_ slot: Int, since: Revision, unchangedUpTo known: Revision) {
        guard let wait = connections[slot].current.request.wait else { return }
        // (A request that a peer has forwarded does not wait.)
        guard connections[slot].origin == nil else { return readAfterPoll(slot) }
        let cursor = max(since, min(known, watches.served))
        let keys =
            connections[slot].current.request.listing?.watchedKeys ?? .key(connections[slot].decodedKey)
        connections[slot].watcher = WatchPosition(watches.join(keys), nil, after: .end(of: cursor))
        connections[slot].state = .polling
        connections[slot].inbound.shrinkToFit(to: &pool)
        setDeadline(slot, after: .milliseconds(wait.milliseconds))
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
        if let exchange = connections[slot].current.etcd { return endPoll(of: exchange, slot) }
        leaveWatch(slot)
        readAfterPoll(slot)
    }

    /// Reads the key for the response to a long poll.
    mutating func readAfterPoll(_ slot: Int) {
        connections[slot].current.hasPolled = true
        // The client's timeout begins here.
        connections[slot].current.startedAt = now
        connections[slot].current.heldAt = 0
        read(slot)
    }
}
