// The work of a frontend while the node stops: watchers get the events of all acknowledged writes first.

internal import DequeModule
internal import RastAPI
internal import RastEtcdAPI
internal import RastIO
internal import RastKeyValue

extension Frontend {
    /// Ends the streams and waits that have everything through their last revision (``ServicePhase``).
    mutating func endServedWatches() {
        if watches.table.isEmpty { return }
        for slot in 0..<connections.limit where connections.isTaken(slot) {
            guard let watcher = connections[slot].watcher else { continue }
            let isStream = watcher.form != nil || connections[slot].call.etcd?.isStreaming == true
            guard let last = isStream ? phase.lastStreamedRevision : phase.lastPolledRevision,
                watches.cursor(of: watcher) >= .end(of: last)
            else { continue }
            switch watcher.mode {
            case .currentKeys, .changed: continue
            case .live, .behind, .scanning, .ahead: break
            }
            if watcher.form != nil {
                cutWatch(slot)
            } else {
                leaveWatch(slot)
                refuse(slot, .shuttingDown)
            }
        }
    }

    /// Whether a long poll or a lock still needs the service: to read its result, or to withdraw its key.
    public var hasWaits: Bool {
        for slot in 0..<connections.limit where connections.isTaken(slot) {
            if connections[slot].call.request.wait != nil { return true }
            if case .enqueue = connections[slot].call.etcd?.request { return true }
        }
        return !requests.isEmpty
    }

    public var isBusy: Bool {
        !schedule.unflushed.isEmpty || !schedule.sending.isEmpty || streams.count > 0
            || !watches.table.isEmpty || hasRequestsInFlight
    }

    /// Whether a client is still to get a response, or the rest of one.
    public var hasRequestsInFlight: Bool {
        for slot in 0..<connections.limit where connections.isTaken(slot) && connections[slot].isInFlight {
            return true
        }
        return false
    }
}
