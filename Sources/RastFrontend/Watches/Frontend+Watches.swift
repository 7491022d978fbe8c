// Watches and long polls: how they catch up, get events, and end (http-api.md §3, rule 24).
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
public import RastService

extension Frontend {
    /// A watcher with this many unsent bytes gets no further events. It is behind, and continues at its
    /// cursor.
    private static let watcherBytesMax = 64 << 10
    private static let progressTime = Interval.milliseconds(15_000)

    // Watches ---------------------------------------------------------------------------------------------

    /// The service has found where the watch begins.
    mutating func beginWatch(_ slot: Int, after cursor: EventID, _ revision: Revision) {
        guard let form = joinWatch(slot, after: cursor, revision) else { return }
        var opening: [UInt8] = []
        form.appendProgress(cursor, isOpening: true, to: &opening)
        append(opening, to: slot)
    }

    /// Writes the head of a stream of events, and adds its watcher. Answers the format; nil: the request was
    /// a HEAD, or the node stops, and it is answered.
    mutating func joinWatch(_ slot: Int, after cursor: EventID, _ revision: Revision) -> WatchFormat? {
        guard let watch = connections[slot].call.request.watch else { return nil }
        if isStopping {
            refuse(slot, .shuttingDown)
            return nil
        }
        let start = connections[slot].outbound.bytes.count
        writer(slot).appendWatchHead(
            watch.form, storeRevision: revision, to: &connections[slot].outbound.bytes)
        count(slot, from: start)
        flushLater(slot)
        if connections[slot].isHead {
            finishStream(slot)
            return nil
        }
        // The request is not needed any more, so a watcher holds no buffer.
        let count = min(connections[slot].incoming.byteCount, connections[slot].inbound.count)
        connections[slot].inbound.consume(count)
        connections[slot].endCall()
        connections[slot].inbound.release(to: &pool)
        updateMemory(slot)
        connections[slot].watcher = WatchPosition(watches.join(watch.keys), watch.form, after: cursor)
        connections[slot].state = .watching
        setDeadline(slot, after: Self.progressTime)
        return watch.form
    }

    /// Appends a chunk to a stream of events.
    mutating func append(_ lines: [UInt8], to slot: Int) {
        connections[slot].appendChunk(lines)
    }

    // Catching up -----------------------------------------------------------------------------------------

    /// Requests the next events of a watcher that is behind, once the kernel has the last ones.
    mutating func continueWatch(_ slot: Int) {
        guard let watcher = connections[slot].watcher, watcher.isBehind,
            connections[slot].outbound.isEmpty, !connections[slot].closesWhenSent
        else { return }
        guard hasStreamMemory(for: ListStream.chunkBytes, slot) else { return }
        if case .currentKeys(let keys) = watcher.mode { return sendCurrentKeys(keys, slot) }
        scan(watcher, slot)
    }

    /// Looks for the next events of a watcher that is behind, or makes it a live one.
    mutating func scan(_ watcher: WatchPosition, _ slot: Int) {
        if watcher.cursor > .end(of: watches.served) {
            waitForEvents(slot)
        } else if watcher.isPoll, watcher.topic.hasEvent(after: watcher.cursor) {
            endPoll(slot)
        } else if watcher.cursor == .end(of: watches.served) || watcher.topic.isQuiet(after: watcher.cursor) {
            becomeLive(slot)
        } else {
            connections[slot].watcher?.enter(.scanning)
            watches.scanning.append(connections.token(at: slot))
        }
    }

    /// Takes the next events from the history.
    mutating func take(_ found: FoundEvents, _ slot: Int) {
        guard let watcher = connections[slot].watcher else { return }
        connections[slot].watcher?.enter(.behind)
        guard let form = watcher.form else {
            watcher.topic.note(found, after: watcher.start)
            if !found.matches.isEmpty { return endPoll(slot) }
            connections[slot].watcher?.cursor = found.cursor
            if found.isComplete { becomeLive(slot) } else { makeRunnable(slot) }
            return
        }
        scratch.removeAll(keepingCapacity: true)
        var cursor = found.cursor
        for (place, match) in found.matches.enumerated() {
            if match.event.isLarge(in: form) {
                if place == 0 { return sendLarge(match, form, slot) }
                // It follows what is written so far.
                cursor = found.matches[place - 1].cursor
                break
            }
            form.append(match.event, isLast: match.isLast, now: service.clusterTime, to: &scratch)
            if scratch.count >= ListStream.chunkBytes {
                // Events that do not fit are requested again.
                cursor = match.cursor
                break
            }
        }
        connections[slot].watcher?.cursor = cursor
        if cursor == .end(of: watches.served) { becomeLive(slot) }
        if scratch.isEmpty {
            if !found.isComplete { makeRunnable(slot) }
            return
        }
        append(scratch, to: slot)
        flushLater(slot)
        sendIfLarge(slot)
    }

    /// The history does not have the next events any more.
    mutating func endScan(_ slot: Int, oldest: Revision) {
        guard let watcher = connections[slot].watcher else { return }
        guard let form = watcher.form else { return endPoll(slot) }
        var last: [UInt8] = []
        form.appendLagging(watcher.cursor, oldest: oldest, to: &last)
        append(last, to: slot)
        cutWatch(slot)
    }

    // Live watchers ---------------------------------------------------------------------------------------

    /// A watcher has everything that was served. From now on it gets events as they come.
    mutating func becomeLive(_ slot: Int) {
        guard let watcher = connections[slot].watcher else { return }
        // The feeds have a part of the next revision, which this watcher lacks.
        if !watches.written.isEnd { return waitForEvents(slot) }
        let token = connections.token(at: slot)
        if let feed = watcher.feed {
            connections[slot].watcher?.position = feed.end
            connections[slot].watcher?.enter(.live(feed.join(token)))
        } else {
            connections[slot].watcher?.enter(.live(watcher.topic.polls.count))
            watcher.topic.polls.append(token)
        }
    }

    /// A watcher continues once more events are served.
    private mutating func waitForEvents(_ slot: Int) {
        connections[slot].watcher?.enter(.ahead)
        watches.ahead.append(connections.token(at: slot))
    }

    /// A live watcher falls behind, and continues at its cursor.
    private mutating func endLive(_ slot: Int) {
        guard let watcher = connections[slot].watcher, case .live(let place) = watcher.mode else { return }
        connections[slot].watcher?.cursor = watches.cursor(of: watcher)
        connections[slot].watcher?.enter(.behind)
        if let moved = watches.removeLive(watcher, at: place) {
            connections[Int(moved.slot)].watcher?.enter(.live(place))
        }
    }

    // Serving ---------------------------------------------------------------------------------------------

    /// Writes events to the feeds of the live watchers, and ends long polls for their keys.
    mutating func take(_ batch: EventBatch) {
        if batch.hasGap {
            endLiveWatchers()
            watches.skip(to: service.revision)
            return
        }
        let served = watches.served
        watches.write(batch, at: now, service.clusterTime)
        encodeLargeEvents()
        for topic in watches.touched { endPolls(topic, unchangedThrough: served) }
        watches.clearTouched()
    }

    /// Sends what is new to live watchers, for a part of the loop's time.
    ///
    /// A thousand watchers take milliseconds. So they are served in slices, between which the loop does its
    /// other work. They take turns, and each gets everything new: an event waits for one round at most. Under
    /// constant writes there are pauses between slices, so that events of that time go out together. The cost
    /// of a send hardly depends on its size.
    public mutating func serveWatchers() {
        defer { if isStopping { endServedWatches() } }
        if let divergence = service.divergence { endWatches(.noLeader(divergence)) }
        guard !watches.table.isEmpty else {
            watches.deactivateFeeds()
            if !watches.scanning.isEmpty { watches.scanning.removeAll() }
            if !watches.ahead.isEmpty { watches.ahead = [] }
            watches.skip(to: service.revision)
            return
        }
        watches.finishWriting()
        resumeAhead()
        defer { watches.resumeWriting(through: service.revision) }
        guard let moment = watches.serveAt, now >= moment else { return }
        let (began, processorTime) = (clocks.monotonicNanoseconds, clocks.threadNanoseconds)
        let end = began + max(Watches.sliceTime, began - now)
        let members = watches.activeMembers
        var turns: UInt64 = 0
        // At least one watcher is served, also if the thread has lost the processor for the whole slice.
        while turns == 0 || clocks.monotonicNanoseconds < end, !watches.active.isEmpty {
            if let turn = watches.takeTurn() { serve(Int(turn.watcher.slot), from: turn.feed) }
            turns += 1
        }
        // Time in which other processes had the processor does not count.
        watches.pause(after: clocks.threadNanoseconds - processorTime, from: began, turns: turns, of: members)
    }

    private mutating func serve(_ slot: Int, from feed: WatchFeed) {
        guard let position = connections[slot].watcher?.position, let portion = feed.portion(from: position)
        else {
            return
        }
        let unsent = connections[slot].outbound.count
        var next = position + 1
        switch portion {
        case .large(let large) where unsent == 0: connections[slot].append(large)
        case .events(let count, let end)
        where (unsent == 0 || unsent + count <= Self.watcherBytesMax)
            && (count <= BufferPool.bufferBytes || hasMemory(for: count, slot)):
            if connections[slot].isCloseDelimited {
                feed.appendContent(position..<end, to: &connections[slot].outbound)
            } else {
                feed.append(position..<end, count: count, to: &connections[slot].outbound)
            }
            next = end
        case .large, .events:
            endLive(slot)
            // With nothing unsent, no flush would continue it.
            if unsent == 0 { makeRunnable(slot) }
            return
        }
        watches.bytesHeld -= feed.releaseChunks(position..<next)
        connections[slot].watcher?.position = next
        flush(slot)
    }

    /// The store's state was replaced by a newer one without all events in between. Live watchers lack some,
    /// and learn that when they catch up.
    private mutating func endLiveWatchers() {
        var watchers: [SlotToken] = []
        var topics: [WatchTopic] = []
        watches.table.forEachTopic { topic in
            for feed in topic.feeds { watchers += feed.members }
            topics.append(topic)
        }
        for token in watchers {
            endLive(Int(token.slot))
            makeRunnable(Int(token.slot))
        }
        for topic in topics { endPolls(topic, unchangedThrough: watches.served) }
    }

    /// Ends the live polls of a topic, which may be thousands, in this and later iterations.
    private mutating func endPolls(_ topic: WatchTopic, unchangedThrough revision: Revision) {
        for token in topic.polls where connections.contains(token) {
            connections[Int(token.slot)].watcher?.enter(.changed)
            connections[Int(token.slot)].watcher?.cursor = .end(of: revision)
            makeRunnable(Int(token.slot))
        }
        topic.polls = []
    }

    /// Continues watchers whose cursor is not ahead of the served events any more.
    private mutating func resumeAhead() {
        if watches.ahead.isEmpty { return }
        var (ahead, seen) = ([SlotToken](), Set<SlotToken>())
        for token in watches.ahead where connections.contains(token) && seen.insert(token).inserted {
            let slot = Int(token.slot)
            guard let watcher = connections[slot].watcher, case .ahead = watcher.mode else { continue }
            if watcher.cursor > .end(of: watches.served) || !watches.written.isEnd {
                ahead.append(token)
            } else {
                connections[slot].watcher?.enter(.behind)
                makeRunnable(slot)
            }
        }
        watches.ahead = ahead
    }

    // Ending ----------------------------------------------------------------------------------------------

    /// The watch or long poll of a connection is over, or the connection is closed.
    mutating func leaveWatch(_ slot: Int) {
        guard let watcher = connections[slot].watcher else { return }
        endLive(slot)
        connections[slot].watcher = nil
        watches.table.leave(watcher.topic)
    }

    /// Ends a stream of events after what is written: without the last chunk, since it is not complete.
    mutating func cutWatch(_ slot: Int) {
        leaveWatch(slot)
        connections[slot].closesWhenSent = true
        flushLater(slot)
    }

    /// Ends all watches, and all long polls with this failure.
    public mutating func endWatches(_ failure: ServiceFailure) {
        if watches.table.isEmpty { return }
        for slot in 0..<connections.limit where connections.isTaken(slot) {
            guard let watcher = connections[slot].watcher else { continue }
            if watcher.form != nil {
                cutWatch(slot)
            } else {
                leaveWatch(slot)
                fail(slot, failure)
            }
        }
    }

    /// A watcher gets a progress event, or is closed if it does not read.
    mutating func expireWatcher(_ slot: Int) {
        // The watch is cut off, and its client does not read the end.
        guard let watcher = connections[slot].watcher, let form = watcher.form else { return close(slot) }
        guard connections[slot].outbound.isEmpty else {
            let load = connections[slot].load
            if load.blockedSince != nil, now >= load.progress.at + settings.idleTime.nanoseconds {
                close(slot)
            } else {
                setTimer(slot, after: Self.progressTime)
            }
            return
        }
        setTimer(slot, after: Self.progressTime)
        if watcher.isBehind || watcher.isScanning { return }
        var progress: [UInt8] = []
        form.appendProgress(watches.cursor(of: watcher), isOpening: false, to: &progress)
        append(progress, to: slot)
        flushLater(slot)
    }

    /// A watcher has taken everything. If it was blocked, it had more time: now its next progress event is
    /// due as usual.
    mutating func noteWatcherSent(_ slot: Int) {
        if !connections[slot].load.largeEvents.isEmpty { connections[slot].load.largeEvents = [] }
        guard connections[slot].watcher?.form != nil else { return }
        if connections[slot].timer.deadline > now + Self.progressTime.nanoseconds {
            setDeadline(slot, after: Self.progressTime)
        }
    }

    /// The client sends no more, and may be gone: an early progress event tells.
    mutating func probeWatcher(_ slot: Int) {
        if connections[slot].watcher?.form != nil { setDeadline(slot, after: .milliseconds(1_000)) }
    }
}
