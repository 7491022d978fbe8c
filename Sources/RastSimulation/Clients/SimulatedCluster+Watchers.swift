// Watching clients: they continue from their last event id on any node, across crashes, partitions and
// snapshots (rule 24).
internal import RaftCore
internal import RastKeyValue
internal import RastReplica

extension SimulatedCluster {
    /// Adds one to three watchers, and chooses the limits of the event history. Most runs use the same limits
    /// on all nodes; in the others, each new leader changes them.
    func drawWatchers() {
        for index in 0..<1 + random.index(3) {
            let draws: [WatchedKeys] = [.prefix([]), .prefix(Array("b/".utf8)), .key(Self.keys[0])]
            watchers.append(
                SimulatedWatcher(
                    index: index, keys: draws[random.index(draws.count)], node: random.index(plan.nodes),
                    random: random.fork()))
        }
        if !random.happens(150_000) { limits = Self.drawLimits(&random) }
    }

    static func drawLimits(_ random: inout Random) -> Store.HistoryLimits {
        var limits = Store.HistoryLimits.standard
        // Small enough that a snapshot with the events can be sent within seconds.
        limits.historyEvents = random.happens(400_000) ? 2 + random.index(60) : 200
        if random.happens(200_000) { limits.historyBytes = 200 + random.index(8_000) }
        return limits
    }

    /// The watcher receives the events that were sent, and its node sends more.
    func take(_ watcher: SimulatedWatcher) throws(Violation) {
        queue.add(
            .watcherStep(watcher.index),
            at: after(watcher.random.draw(Self.millisecond...(hasFaults ? 300 : 60) * Self.millisecond)))
        try arrive(for: watcher)
        let node = nodes[watcher.node]
        guard node.isStarted, !node.isPaused, let process = node.process else {
            if watcher.random.happens(500_000) { leave(watcher) }
            return
        }
        // A node with a diverged state must not send events.
        guard process.replica.stateIntegrity == .trusted else { return leave(watcher) }
        if watcher.generation == nil, !connect(watcher, node, process) { return }
        sendOn(watcher, process.replica.store)
    }

    /// Delivers the sent events. If the connection is lost, only some of them arrive.
    private func arrive(for watcher: SimulatedWatcher) throws(Violation) {
        guard let generation = watcher.generation else { return }
        let isLost =
            nodes[watcher.node].generation != generation || hasFaults && watcher.random.happens(60_000)
        let count = isLost ? watcher.random.index(watcher.inTransit.count + 1) : watcher.inTransit.count
        for item in watcher.inTransit.prefix(count) {
            switch item {
            case .event(let event, let isLast): try model.take(event, isLast: isLast, by: watcher)
            case .progress(let id): try model.pass(watcher, through: Int(id.completeRevision.rawValue))
            }
        }
        watcher.inTransit = []
        if isLost { leave(watcher) }
    }

    /// Ends the connection. The next one usually goes to another node.
    private func leave(_ watcher: SimulatedWatcher) {
        watcher.generation = nil
        watcher.inTransit = []
        if watcher.random.happens(700_000) { watcher.node = watcher.random.index(plan.nodes) }
    }

    /// Connects to the node after the last event id. Returns false if later events are no longer retained:
    /// the watcher then reads the keys, and continues from their revision.
    private func connect(
        _ watcher: SimulatedWatcher, _ node: SimulatedNode, _ process: SimulatedNode.MemberProcess
    ) -> Bool {
        trace.begin(now)
        trace.text("watcher ", UInt64(watcher.index) + 1)
        trace.text(" connects to ", UInt64(watcher.node) + 1)
        trace.text(" after ", watcher.id.revision.rawValue)
        if !watcher.id.isEnd { trace.text(".", UInt64(watcher.id.place)) }
        defer { trace.end() }
        guard let cursor = process.replica.watchPosition(after: watcher.id) else {
            let revision = process.replica.store.revision
            trace.text(", which is no longer retained: it continues after ", revision.rawValue)
            watcher.id = .end(of: revision)
            watcher.seen = []
            return false
        }
        watcher.cursor = cursor
        watcher.generation = node.generation
        return true
    }

    /// The node sends some of the next events, up to its own revision.
    private func sendOn(_ watcher: SimulatedWatcher, _ store: Store) {
        // The watcher is behind the retained events: the server reports this, and the watcher reconnects.
        guard store.history.holds(after: watcher.cursor) else { return leave(watcher) }
        guard watcher.cursor <= .end(of: store.revision) else { return }
        var walk = EventWalk(watcher.keys, after: watcher.cursor, through: store.revision)
        var left = 1 + watcher.random.index(8)
        walk.forEach(in: store.history, scansMax: 1 + watcher.random.index(80)) { event, isLast in
            watcher.inTransit.append(.event(event, isLast: isLast))
            left -= 1
            return left > 0
        }
        watcher.cursor = walk.cursor
        if walk.isOver, watcher.random.happens(300_000) { watcher.inTransit.append(.progress(walk.cursor)) }
    }
}
