// Watches and long polls: how they begin, catch up, get events, and end (http-api.md §2, §3, rule 24).
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastIO
internal import RastKeyValue
internal import RastService

/// Owns the calls that wait for changes: watches, long polls, and the locks and streams of etcd's API.
final class WatchHub {
    private var feeds = WatchFeeds()
    /// Watchers whose next events are to be found in the history, oldest first. Some may have ended.
    private var scanning: Deque<Watcher> = []
    /// Watchers whose cursor is ahead of the served events, or that wait for the next revision to be
    /// complete. Some may have ended.
    private var ahead: [Watcher] = []

    /// A watcher with this many unsent bytes gets no further events. It is behind, and continues at its
    /// cursor.
    private static let unsentBytesMax = 64 << 10
    /// The work of an iteration for all watchers that are behind: the events that are looked at, and more for
    /// those that are found.
    private static let scansMax = 16_384

    /// Live watchers and their topics refer to each other.
    deinit { for watcher in feeds.liveWatchers { feeds.endLive(watcher) } }

    var count: Int { feeds.table.count }
    var hasHistoryWork: Bool { feeds.hasMoreToWrite || !scanning.isEmpty }
    var wakeAt: UInt64 { feeds.serveAt }
    /// The memory of the events that watchers share.
    var bytesHeld: Int { feeds.large.bytes + feeds.excessBytes }

    func releaseLargeEvents(at now: UInt64, isMemoryShort: Bool) {
        feeds.large.releaseUnused(at: now, isMemoryShort: isMemoryShort)
    }

    // Beginning -------------------------------------------------------------------------------------------

    /// Begins a stream of events: after a cursor, or with the current keys of a store.
    func beginWatch(
        _ id: CallID, after cursor: EventID, _ revision: Revision, keysOf store: Store? = nil,
        _ calls: inout CallTable
    ) {
        guard let watch = calls[id].request.watch else { return }
        if calls.phase.isStopping { return calls.refuse(id, .shuttingDown) }
        guard calls.beginStream(id, { $0.appendWatchHead(watch.form, storeRevision: revision, to: &$1) })
        else {
            return
        }
        calls.endRequest(id)
        let watcher = Watcher(id, feeds.join(watch.keys), watch.form, after: cursor)
        (calls[id].watcher, calls[id].phase) = (watcher, .watching)
        calls.setDeadline(id, after: Watcher.progressTime)
        guard let store else {
            return send(id, &calls) { watch.form.appendProgress(cursor, isOpening: true, to: &$0) }
        }
        // The history would keep replaced records alive.
        watcher.mode = .currentKeys(CurrentKeys(watch.keys), store.forNewCluster())
        send(id, &calls) { watch.form.appendRetry(to: &$0) }
    }

    /// Begins a long poll. The keys have not changed after `since`, as far as the service knows: up to
    /// revision `known`.
    func awaitChange(
        of keys: WatchedKeys, after since: Revision, unchangedUpTo known: Revision, for time: Interval,
        _ id: CallID, _ calls: inout CallTable
    ) {
        let watcher = Watcher(
            id, feeds.join(keys), nil, after: .end(of: max(since, min(known, feeds.served))))
        (calls[id].watcher, calls[id].phase) = (watcher, .polling)
        calls.setDeadline(id, after: time)
        scan(watcher, &calls)
    }

    private func send(_ id: CallID, _ calls: inout CallTable, _ write: (inout [UInt8]) -> Void) {
        var lines: [UInt8] = []
        write(&lines)
        calls[id].sink.appendChunk(lines)
        calls.flushLater(id)
    }

    // Catching up -----------------------------------------------------------------------------------------

    /// Continues a long poll, or a watch that is behind once the kernel has its last events.
    func resume(_ id: CallID, _ calls: inout CallTable) {
        guard let watcher = calls[id].watcher else { return }
        if case .changed = watcher.mode { return endPoll(watcher, &calls) }
        guard watcher.isBehind else { return }
        if watcher.form != nil {
            guard calls[id].sink.isEmpty, calls.hasStreamMemory(for: ListStream.chunkBytes, id) else {
                return
            }
        }
        guard watcher.hasCurrentKeys else { return scan(watcher, &calls) }
        if calls.scheduler.pausesList(id, &calls) { return }
        if calls.service.historyFloor <= watcher.cursor.revision { return watcher.sendCurrentKeys(&calls) }
        // The events that follow were trimmed meanwhile, so the rest of the keys would be of no use.
        watcher.cursor = .end(of: Revision(0))
        calls[id].pin = nil
        endLagging(watcher, oldest: calls.service.historyFloor, &calls)
    }

    /// Looks for the next events of a watcher that is behind, or makes it a live one.
    private func scan(_ watcher: Watcher, _ calls: inout CallTable) {
        if watcher.cursor > .end(of: feeds.served) {
            waitForEvents(watcher)
        } else if watcher.hasChanged {
            endPoll(watcher, &calls)
        } else if watcher.cursor == .end(of: feeds.served) || watcher.topic.isQuiet(after: watcher.cursor) {
            becomeLive(watcher)
        } else {
            watcher.mode = .scanning
            scanning.append(watcher)
        }
    }

    /// Continues watchers that are behind.
    func catchUp(_ history: EventHistory, _ calls: inout CallTable) {
        if calls.service.endOfStreams?.lacksOnlyLeader == false { return }
        var left = Self.scansMax
        while left > 0, let watcher = scanning.popFirst() {
            guard watcher.isScanning else { continue }
            watcher.mode = .behind
            if watcher.hasChanged {
                endPoll(watcher, &calls)
            } else if watcher.topic.isQuiet(after: watcher.cursor) {
                // An earlier scan has found that out.
                becomeLive(watcher)
            } else if history.holds(after: watcher.cursor) {
                send(
                    watcher.nextEvents(in: history, through: feeds.served, scansLeft: &left), to: watcher,
                    &calls)
            } else {
                endLagging(watcher, oldest: history.floor, &calls)
            }
        }
    }

    private func send(_ found: FoundEvents, to watcher: Watcher, _ calls: inout CallTable) {
        guard let form = watcher.form else {
            if !found.matches.isEmpty { return endPoll(watcher, &calls) }
            watcher.cursor = found.cursor
            return found.isComplete ? becomeLive(watcher) : calls.makeRunnable(watcher.id)
        }
        calls.scratch.removeAll(keepingCapacity: true)
        var cursor = found.cursor
        for (index, match) in found.matches.enumerated() {
            if match.event.isLarge(in: form) {
                if index == 0 { return sendLarge(match, form, to: watcher, &calls) }
                // It follows the events that are written so far.
                cursor = found.matches[index - 1].cursor
                break
            }
            form.append(match.event, isLast: match.isLast, now: calls.service.clusterTime, to: &calls.scratch)
            if calls.scratch.count >= ListStream.chunkBytes {
                // Events that do not fit are requested again.
                cursor = match.cursor
                break
            }
        }
        advance(watcher, to: cursor)
        if !calls.scratch.isEmpty { return calls.send(chunks: [calls.scratch], watcher.id) }
        if !found.isComplete { calls.makeRunnable(watcher.id) }
    }

    private func advance(_ watcher: Watcher, to cursor: EventID) {
        watcher.cursor = cursor
        if cursor == .end(of: feeds.served) { becomeLive(watcher) }
    }

    /// A watcher has everything that was served. From now on it gets events as they come.
    private func becomeLive(_ watcher: Watcher) {
        // Otherwise the feeds have a part of the next revision, which this watcher lacks.
        if feeds.written.isEnd { feeds.beginLive(watcher) } else { waitForEvents(watcher) }
    }

    /// A watcher continues once more events are served.
    private func waitForEvents(_ watcher: Watcher) {
        watcher.mode = .ahead
        ahead.append(watcher)
    }

    // Large events ----------------------------------------------------------------------------------------

    /// Sends a large event to a watcher that is behind. It may have to wait for memory, or for the encoding.
    private func sendLarge(
        _ match: FoundEvents.Match, _ form: WatchFormat, to watcher: Watcher, _ calls: inout CallTable
    ) {
        let (now, time) = (calls.now, calls.service.clusterTime)
        let isKnown = feeds.large.known(match.event, isLast: match.isLast, form, at: now, time) != nil
        let bytes = isKnown ? nil : match.event.encodedBytesMax(in: form)
        if let bytes, !calls.hasStreamMemory(for: bytes, watcher.id) { return }
        let large = feeds.large.event(match.event, isLast: match.isLast, form, bytesMax: bytes, at: now, time)
        encodeLargeEvents(&calls)
        guard large.chunk == nil else { return send(large, to: watcher, &calls) }
        large.watchers.append((watcher, watcher.cursor))
    }

    private func send(_ large: LargeEvent, to watcher: Watcher, _ calls: inout CallTable) {
        advance(watcher, to: large.cursor)
        calls[watcher.id].sink.append(large)
        calls.flushLater(watcher.id)
    }

    private func encodeLargeEvents(_ calls: inout CallTable) {
        for (number, source) in feeds.large.takeUnencoded() {
            calls.host.makeNext(of: source, for: .watchers(ofEvent: number), on: .events)
        }
        calls.updateEventMemory()
    }

    /// Another thread has encoded a large event.
    func receive(_ chunk: [UInt8], ofEvent number: UInt64, _ calls: inout CallTable) {
        guard let large = feeds.receive(chunk, ofEvent: number, at: calls.now) else { return }
        // A watcher may have been continued twice, and have the event already.
        for (watcher, cursor) in exchange(&large.watchers, with: [])
        where watcher.isBehind && watcher.cursor == cursor && calls[watcher.id].sink.isEmpty {
            send(large, to: watcher, &calls)
        }
        calls.updateEventMemory()
    }

    // Live watchers ---------------------------------------------------------------------------------------

    /// Writes the new events to the feeds of the live watchers, and ends the long polls for their keys.
    func write(_ history: EventHistory, _ calls: inout CallTable) {
        if count == 0 || calls.service.endOfStreams?.lacksOnlyLeader == false { return }
        let revision = calls.service.revision
        while feeds.mayWrite(through: revision, calls.clocks) {
            guard history.holds(after: feeds.written) else {
                // A newer state has replaced the store's. Live watchers learn that when they catch up.
                for watcher in feeds.liveWatchers { wake(watcher, at: feeds.cursor(of: watcher), &calls) }
                feeds.skip(to: revision)
                continue
            }
            let served = EventID.end(of: feeds.served)
            let polls = feeds.writeBatch(
                from: history, through: revision, at: calls.now, calls.service.clusterTime)
            for poll in polls { wake(poll, at: served, &calls) }
            encodeLargeEvents(&calls)
        }
    }

    /// Has a live watch catch up, or a long poll end. There may be thousands, so later iterations do it.
    private func wake(_ watcher: Watcher, at cursor: EventID, _ calls: inout CallTable) {
        feeds.endLive(watcher)
        (watcher.cursor, watcher.mode) = (cursor, watcher.form == nil ? .changed : .behind)
        calls.makeRunnable(watcher.id)
    }

    /// Sends the new events to live watchers, for a part of the loop's time.
    ///
    /// A thousand watchers take milliseconds. So they are served in slices, between which the loop does its
    /// other work. They take turns, and each gets everything new: an event waits for one round at most. Under
    /// constant writes there are pauses between slices, so that events of that time go out together. The cost
    /// of a send hardly depends on its size.
    func serve(_ calls: inout CallTable) {
        if let reason = calls.service.endOfStreams { endAll(.noLeader(reason), &calls) }
        guard count > 0 else {
            if !scanning.isEmpty || !ahead.isEmpty { (scanning, ahead) = ([], []) }
            return feeds.idle(at: calls.service.revision)
        }
        resumeAhead(&calls)
        if calls.now >= feeds.serveAt { serveSlice(&calls) }
        feeds.endIteration(at: calls.service.revision)
        if calls.phase.isStopping { endServed(&calls) }
    }

    private func serveSlice(_ calls: inout CallTable) {
        let clocks = calls.clocks
        let (began, processorTime) = (clocks.monotonicNanoseconds, clocks.threadNanoseconds)
        let end = began + max(WatchFeeds.sliceTime, began - calls.now)
        let members = feeds.activeMembers
        var turns: UInt64 = 0
        // At least one watcher is served, also if the thread has lost the processor for the whole slice.
        while turns == 0 || clocks.monotonicNanoseconds < end, feeds.isActive {
            if let turn = feeds.takeTurn() { serve(turn.watcher, from: turn.feed, &calls) }
            turns += 1
        }
        // Time in which other processes had the processor does not count.
        feeds.pause(after: clocks.threadNanoseconds - processorTime, from: began, turns: turns, of: members)
    }

    private func serve(_ watcher: Watcher, from feed: WatchFeed, _ calls: inout CallTable) {
        guard let portion = feed.portion(from: watcher.position) else { return }
        let (id, unsent) = (watcher.id, calls[watcher.id].sink.buffer.count)
        switch portion {
        case .large(let large) where unsent == 0:
            calls[id].sink.append(large)
            feeds.advance(watcher, in: feed, to: watcher.position + 1)
        case .events(let count, let end)
        where (unsent == 0 || unsent + count <= Self.unsentBytesMax)
            && !calls.lacksMemory(forLarge: count, id):
            feed.append(watcher.position..<end, count: count, to: &calls[id].sink)
            feeds.advance(watcher, in: feed, to: end)
        case .large, .events:
            feeds.endLive(watcher)
            // With nothing unsent, no flush would continue it.
            if unsent == 0 { calls.makeRunnable(id) }
            return
        }
        calls.flush(id)
    }

    /// Continues watchers whose cursor is not ahead of the served events any more.
    private func resumeAhead(_ calls: inout CallTable) {
        for watcher in exchange(&ahead, with: []) {
            guard case .ahead = watcher.mode else { continue }
            if watcher.cursor > .end(of: feeds.served) || !feeds.written.isEnd {
                ahead.append(watcher)
            } else {
                watcher.mode = .behind
                calls.makeRunnable(watcher.id)
            }
        }
    }

    // Ending ----------------------------------------------------------------------------------------------

    /// Removes the watcher of a call, if it has one.
    func leave(_ call: inout Call) {
        guard let watcher = call.watcher.take() else { return }
        feeds.endLive(watcher)
        watcher.mode = .ended
        feeds.table.leave(watcher.topic)
    }

    /// The key has changed, or the time is over.
    private func endPoll(_ watcher: Watcher, _ calls: inout CallTable) {
        leave(&calls[watcher.id])
        guard let exchange = calls[watcher.id].etcd else { return RestAPI.endPoll(watcher.id, &calls) }
        EtcdAPI.endPoll(of: exchange, at: watcher.cursor, watcher.id, &calls)
    }

    /// The history does not have the next events any more.
    private func endLagging(_ watcher: Watcher, oldest: Revision, _ calls: inout CallTable) {
        guard let form = watcher.form else { return endPoll(watcher, &calls) }
        send(watcher.id, &calls) { form.appendLagging(watcher.cursor, oldest: oldest, to: &$0) }
        cutOff(watcher, &calls)
    }

    /// Ends a stream of events after its output: without the last chunk, since it is not complete.
    private func cutOff(_ watcher: Watcher, _ calls: inout CallTable) {
        leave(&calls[watcher.id])
        calls[watcher.id].sink.closesWhenSent = true
        calls.flushLater(watcher.id)
    }

    private func end(_ watcher: Watcher, _ failure: ServiceFailure, _ calls: inout CallTable) {
        guard watcher.form == nil else { return cutOff(watcher, &calls) }
        leave(&calls[watcher.id])
        calls.fail(watcher.id, failure)
    }

    /// Ends all watches, and all long polls with this failure.
    func endAll(_ failure: ServiceFailure, _ calls: inout CallTable) {
        if count == 0 { return }
        let lacksOnlyLeader =
            if case .noLeader(let noLeader) = failure { noLeader.lacksOnlyLeader } else { false }
        for watcher in calls.ids.compactMap({ calls[$0].watcher }) {
            // A client of gRPC says itself whether it needs a leader (rule 42).
            if lacksOnlyLeader, calls[watcher.id].message.isGRPC, calls[watcher.id].etcd?.isStreaming == true
            {
                continue
            }
            end(watcher, failure, &calls)
        }
    }

    /// Ends the streams and waits that have everything through their last revision (``ServicePhase``).
    private func endServed(_ calls: inout CallTable) {
        for watcher in calls.ids.compactMap({ calls[$0].watcher }) where !watcher.hasCurrentKeys {
            if case .changed = watcher.mode { continue }
            let isStream = watcher.form != nil || calls[watcher.id].etcd?.isStreaming == true
            guard let last = isStream ? calls.phase.lastStreamedRevision : calls.phase.lastPolledRevision,
                feeds.cursor(of: watcher) >= .end(of: last)
            else { continue }
            end(watcher, .refused(.shuttingDown), &calls)
        }
    }

    /// The call's deadline has come. A long poll ends. A watch gets a progress event, unless it is stuck.
    func expire(_ id: CallID, _ calls: inout CallTable) {
        // The watch is cut off, and its client does not read the end.
        guard let watcher = calls[id].watcher else { return calls.close(id) }
        guard let form = watcher.form else { return endPoll(watcher, &calls) }
        calls.setDeadline(id, after: Watcher.progressTime)
        if calls[id].sink.isEmpty {
            if watcher.isBehind || watcher.isScanning { return }
            send(id, &calls) { form.appendProgress(feeds.cursor(of: watcher), isOpening: false, to: &$0) }
        } else if calls[id].sink.blockedSince != nil,
            calls.now >= calls[id].sink.progress.at + calls.settings.idleTime.nanoseconds
        {
            calls.close(id)
        }
    }
}
