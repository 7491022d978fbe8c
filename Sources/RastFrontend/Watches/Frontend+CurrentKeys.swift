// Watches that begin with the current keys (http-api.md §3).
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastService

/// The keys that a watch begins with, the state that has them, and the position among them.
final class CurrentKeysStream {
    private var keys: CurrentKeys
    private let store: Store

    init(_ keys: WatchedKeys, of store: Store) {
        self.keys = CurrentKeys(keys)
        // The history would keep replaced records alive.
        self.store = store.forNewCluster()
    }

    var revision: Revision { store.revision }
    var isOver: Bool { keys.isOver }

    func append(_ form: WatchFormat, now: ClusterTime, to lines: inout [UInt8]) {
        keys.append(form, from: store, now: now, bytesMax: ListStream.chunkBytes, to: &lines)
    }
}

extension Frontend {
    /// The service has the state that a watch begins with.
    mutating func beginWatch(_ slot: Int, withKeysOf store: Store) {
        let cursor = EventID.end(of: store.revision)
        guard let form = joinWatch(slot, after: cursor, store.revision),
            let keys = connections[slot].watcher?.topic.keys
        else { return }
        var opening: [UInt8] = []
        form.appendRetry(to: &opening)
        // (An empty chunk would end the stream.)
        if !opening.isEmpty { append(opening, to: slot) }
        connections[slot].watcher?.enter(.currentKeys(CurrentKeysStream(keys, of: store)))
    }

    /// Sends the next of the current keys, once the kernel has the last ones. After all of them, a progress
    /// event says so.
    mutating func sendCurrentKeys(_ keys: CurrentKeysStream, _ slot: Int) {
        guard let watcher = connections[slot].watcher, let form = watcher.form else { return }
        if now < streams.throttle.resumesAt { return pauseList(slot) }
        scratch.removeAll(keepingCapacity: true)
        // The events that follow were trimmed meanwhile, so the rest of the keys would be of no use.
        if service.historyFloor > keys.revision {
            form.appendLagging(.end(of: Revision(0)), oldest: service.historyFloor, to: &scratch)
            append(scratch, to: slot)
            connections[slot].call.pin = nil
            return cutWatch(slot)
        }
        let isThrottled = streams.throttle.isActive(logBatches: service.logBatches, now: now)
        let began = isThrottled ? clocks.threadNanoseconds : 0
        keys.append(form, now: service.clusterTime, to: &scratch)
        if keys.isOver {
            form.appendProgress(watcher.cursor, isOpening: false, to: &scratch)
            connections[slot].watcher?.enter(.behind)
            connections[slot].call.pin = nil
        }
        append(scratch, to: slot)
        flushLater(slot)
        sendIfLarge(slot)
        if isThrottled { streams.throttle.pause(after: clocks.threadNanoseconds - began, now: now) }
    }
}
