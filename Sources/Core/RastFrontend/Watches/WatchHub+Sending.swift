// Sends events to subscribers: in turns, and as fast as their calls take them (http-api.md §3).
internal import DequeModule
internal import RaftCore
internal import RastCollections
internal import RastKeyValue
internal import RastService

extension WatchHub {
    /// A call with this many unsent bytes gets no further events.
    private static let unsentBytesMax = 64 << 10
    /// While its call takes nothing, a subscriber stays live for this many further bytes. Afterwards it
    /// continues from the history.
    private static let backlogBytesMax = 256 << 10
    /// A call takes this many backlogs from retained events in one iteration.
    private static let retainedBacklogsMax = 4

    /// Sends the new events, and ends the streams that must end. It is called once in each iteration.
    func serve(_ calls: inout CallTable) {
        health.follow(calls.service, at: calls.now, electionTimeout: calls.settings.electionTimeout)
        let holdsMemory = calls.memory.backlogBytes > 0 || !retention.isEmpty
        guard waiterCount > 0 || feed.hasTurns || !expiring.isEmpty || holdsMemory else { return }
        feed.memory.shareBytes = calls.shares.backlogBytesMax / max(1, calls.identity.group.shares.count - 1)
        endUnserved(&calls)
        feed.match(index)
        if calls.now >= feed.serveAt { serveSlice(&calls) }
        limitMemory(&calls)
        reportProgress(&calls)
        if calls.phase.isStopping { endServed(&calls) }
        lastPortion = nil
        calls.countBacklogs(min(feed.memory.bytes, feed.memory.shareBytes))
        reviewRetention(&calls)
    }

    // Turns -----------------------------------------------------------------------------------------------

    /// Gives live subscribers their turns, for a part of the loop's time.
    ///
    /// A thousand watchers take milliseconds. So they are served in slices, between which the loop does its
    /// other work. Each gets everything new in its turn: an event waits for one round at most. Under constant
    /// writes there are pauses between slices, so that events of that time go out together. The cost of a
    /// send hardly depends on its size.
    private func serveSlice(_ calls: inout CallTable) {
        let clocks = calls.clocks
        let (began, processorTime) = (clocks.monotonicNanoseconds, clocks.threadNanoseconds)
        let time = max(FrontendTimes.fanOutSlice.nanoseconds, began - calls.budget.beganAt)
        let (half, end) = (began + time / 2, began + time)
        var (turns, length) = (0, feed.plannedTurns)
        /// Returns whether the time allows a further turn. So at least one is taken, also if the thread has
        /// lost the processor for the whole slice.
        func serve(_ subscription: Subscription, until end: UInt64) -> Bool {
            turns += 1
            takeTurn(subscription, &calls)
            // A turn without a send takes little more time than reading the clock.
            return !unflushed.isEmpty && turns % 16 != 0 || clocks.monotonicNanoseconds < end
        }
        var hasTime = true
        while hasTime, feed.hasTurns {
            length = max(length, feed.plannedTurns)
            // Crowds get at least half of the slice.
            while hasTime, let subscription = feed.nextSmallTurn() {
                hasTime = serve(subscription, until: feed.hasCrowdedRounds ? half : end)
            }
            while let subscription = feed.nextCrowdedTurn() {
                hasTime = serve(subscription, until: end)
                if !hasTime { break }
            }
        }
        feed.rotateCrowdedRounds()
        flushWritten(&calls)
        // Time in which other processes had the processor does not count.
        feed.pause(after: clocks.threadNanoseconds - processorTime, from: began, turns: turns, of: length)
    }

    private func takeTurn(_ subscription: Subscription, _ calls: inout CallTable) {
        guard subscription.mode == .live, subscription.position < subscription.topic.end else { return }
        let waiter = subscription.waiter
        guard takeNewEvents(subscription) else {
            fallBehind(subscription, &calls)
            return continueLater(subscription, &calls)
        }
        if subscription.backlogBytes > Self.backlogBytesMax { fallBehind(subscription, &calls) }
        guard !subscription.backlog.isEmpty, !subscription.isStalled, calls.isOpen(waiter.id) else { return }
        // The stalled ones come first. Otherwise small events could keep a large one waiting for ever.
        if !waiter.stalled.isEmpty || !sendBacklog(subscription, &calls) {
            stall(subscription, at: calls.now)
        }
        // The events of many watches on one stream share their frames.
        if waiter.openCount == 1 {
            calls.flush(waiter.id)
        } else if !exchange(&waiter.isUnflushed, with: true) {
            unflushed.append(waiter)
        }
    }

    private func flushWritten(_ calls: inout CallTable) {
        while let waiter = unflushed.popLast() {
            waiter.isUnflushed = false
            calls.flush(waiter.id)
        }
    }

    /// Moves the new events of a live subscriber's topic to its backlog. Returns false, and moves none, if
    /// that needs a copy for which there is no memory.
    func takeNewEvents(_ subscription: Subscription) -> Bool {
        let topic = subscription.topic
        var events = topic.events[(subscription.position - topic.takenCount)...]
        guard let first = events.first else { return true }
        let mayOmit =
            first.id <= subscription.cursor || subscription.delivery?.omitsPuts == true
            || subscription.delivery?.omitsDeletes == true
        let wantedCount = mayOmit ? events.count { subscription.wants($0.event) } : events.count
        if subscription.backlog.isEmpty, wantedCount == events.count {
            (subscription.backlog, subscription.backlogBytes, subscription.position) = (events, 0, topic.end)
            return true
        }
        guard wantedCount == 0 || feed.memory.mayCopy(wantedCount, for: subscription) else { return false }
        subscription.position = topic.end
        if wantedCount == 0 { return true }
        if wantedCount < events.count { events = ArraySlice(events.filter { subscription.wants($0.event) }) }
        if subscription.backlog.isEmpty {
            (subscription.backlog, subscription.backlogBytes) = (events, 0)
        } else {
            subscription.backlog += events
            subscription.backlogBytes += events.reduce(0) { $0 + $1.waitingBytes }
        }
        subscription.countCopy(ofEvents: subscription.backlog.count, in: feed.memory)
        return true
    }

    // Backlogs --------------------------------------------------------------------------------------------

    /// Writes a backlog to its call. Returns false if a part of it must wait.
    private func sendBacklog(_ subscription: Subscription, _ calls: inout CallTable) -> Bool {
        let id = subscription.waiter.id
        while !subscription.backlog.isEmpty, calls.isOpen(id) {
            guard let delivery = subscription.delivery else {
                cancel(subscription)
                calls.wake(id)
                break
            }
            guard let portion = nextPortion(of: subscription, delivery, calls) else {
                lose(subscription, &calls)
                break
            }
            if portion.isLarge {
                guard hasRoom(for: .max, id, &calls),
                    let large = encode(portion, delivery.coding, for: subscription.waiter, &calls),
                    let bytes = large.bytes
                else { return false }
                (portion.bytes, portion.large) = (bytes, large)
            } else {
                let count = portion.bytes.count
                guard hasRoom(for: count, id, &calls),
                    BufferPool.excess(count) == 0 || calls.reserveForStream(count, for: id)
                else { return false }
            }
            let end = portion.events.endIndex
            if end == subscription.backlog.endIndex {
                subscription.clearBacklog(in: feed.memory)
            } else {
                subscription.backlog = subscription.backlog[end...]
            }
            let position = subscription.sentPosition(served: feed.served)
            calls.withCall(id) { delivery.receiver.send(portion, through: position, $0) }
        }
        return true
    }

    /// The next events of a backlog, with their bytes unless they are large.
    private func nextPortion(
        of subscription: Subscription, _ delivery: EventDelivery, _ calls: borrowing CallTable
    ) -> EventPortion? {
        let key = BacklogKey(subscription.backlog, of: subscription.topic, form: delivery.form)
        if key == lastBacklog, let lastPortion { return lastPortion }
        guard let portion = subscription.nextPortion(delivery) else { return nil }
        if portion.isLarge { return portion }
        portion.bytes = portion.encoded(
            in: delivery.coding, now: calls.service.clusterTime, writers: calls.service.writers)
        (lastPortion, lastBacklog) = (portion, key)
        return portion
    }

    /// Whether a call takes this many further bytes. One without unsent bytes takes any number.
    private func hasRoom(for count: Int, _ id: CallID, _ calls: inout CallTable) -> Bool {
        if count <= Self.unsentBytesMax - calls[id].sink.buffer.count || calls[id].sink.isEmpty {
            return true
        }
        return calls[id].sink.blockedSince == nil && flushInTurn(id, &calls)
    }

    /// Returns whether everything is sent. A large event waits for its turn among large outputs: sent at
    /// once to many watchers, it would delay all requests behind them.
    private func flushInTurn(_ id: CallID, _ calls: inout CallTable) -> Bool {
        if calls[id].sink.largePortions.isEmpty { return calls.flush(id) }
        calls.sendLater(id)
        return false
    }

    /// A large portion, which may not be encoded yet; nil while there is no memory for it. In both cases the
    /// call continues later.
    private func encode(
        _ portion: EventPortion, _ coding: any EventCoding, for waiter: Waiter, _ calls: inout CallTable
    ) -> LargePortion? {
        let id = waiter.id
        var large = calls.largePortions.known(portion, coding, at: calls.now)
        if large == nil {
            let bytes = portion.events.reduce(0) { $0 + coding.encodedBytesMax(of: $1.event) }
            guard calls.reserveForStream(bytes, for: id) else { return nil }
            let (now, time, host) = (calls.now, calls.service.clusterTime, calls.host)
            let writers = calls.service.writers
            large = calls.largePortions.encode(
                portion, coding, bytesMax: bytes, at: now, time, writers, on: host)
            calls.updateEventMemory()
        }
        if let large, large.bytes == nil {
            large.waiting.append(id)
            waiter.awaitedPortion = large
        }
        return large
    }

    // Stalled subscribers ---------------------------------------------------------------------------------

    func stall(_ subscription: Subscription, at now: UInt64, isNext: Bool = false) {
        if !exchange(&subscription.isStalled, with: true) {
            let waiter = subscription.waiter
            if isNext { waiter.stalled.prepend(subscription) } else { waiter.stalled.append(subscription) }
        }
        if subscription.backlog.isEmpty || exchange(&subscription.hasExpiry, with: true) { return }
        expiring.append((subscription, now))
    }

    /// Has a later iteration send the backlog of a subscriber, or look for its next events.
    func continueLater(_ subscription: Subscription, _ calls: inout CallTable) {
        stall(subscription, at: calls.now)
        calls.makeRunnable(subscription.waiter.id)
    }

    /// Continues the stalled subscribers of a call, as far as it takes their events.
    func resume(_ waiter: Waiter, _ calls: inout CallTable) {
        let awaited = waiter.awaitedPortion.take()
        defer { withExtendedLifetime(awaited) {} }
        guard !waiter.stalled.isEmpty, calls.service.endOfStreams?.lacksOnlyLeader != false else { return }
        var backlogsLeft = Self.retainedBacklogsMax
        while let subscription = waiter.stalled.popFirst() {
            subscription.isStalled = false
            if subscription.backlog.isEmpty, let list = retainedEvents(for: subscription, calls.service) {
                guard backlogsLeft > 0 else {
                    stall(subscription, at: calls.now, isNext: true)
                    calls.makeRunnable(waiter.id)
                    break
                }
                backlogsLeft -= 1
                list.fillBacklog(of: subscription, served: feed.served)
                if subscription.cursor >= .end(of: feed.served) { beginLive(subscription) }
            }
            let count = subscription.backlog.count
            guard sendBacklog(subscription, &calls) else {
                stall(subscription, at: calls.now, isNext: subscription.backlog.count == count)
                dropBacklogIfMemoryIsShort(subscription, &calls)
                break
            }
            guard subscription.mode == .behind else { continue }
            // Events that the call does not take would be found in vain.
            guard calls[waiter.id].sink.blockedSince == nil else {
                stall(subscription, at: calls.now)
                break
            }
            if retainedEvents(for: subscription, calls.service) == nil {
                scan.add(subscription)
            } else {
                stall(subscription, at: calls.now)
            }
        }
        if !calls[waiter.id].sink.isEmpty, calls[waiter.id].sink.blockedSince == nil {
            _ = flushInTurn(waiter.id, &calls)
        }
    }

    // Progress --------------------------------------------------------------------------------------------

    /// The revision through which all subscriptions of a call have their events, and no later ones. Nil
    /// unless that is at least `revision`: then the call gets it later, as a change.
    ///
    /// With `allowsAhead`, a subscription may also begin after that revision.
    func progress(
        of waiter: Waiter, atLeast revision: Revision, allowsAhead: Bool, _ calls: inout CallTable
    ) -> Revision? {
        let isListed = waiter.awaitedProgress != nil
        waiter.awaitedProgress = (revision, allowsAhead)
        if let reached = settle(waiter, &calls) { return reached }
        if !isListed { reporting.append(waiter) }
        return nil
    }

    private func reportProgress(_ calls: inout CallTable) {
        if reporting.isEmpty { return }
        for waiter in exchange(&reporting, with: []) where calls.isOpen(waiter.id) {
            if let reached = settle(waiter, &calls) {
                calls.report(.progress(reached), to: waiter.id)
            } else if waiter.awaitedProgress != nil {
                reporting.append(waiter)
            }
        }
    }

    /// Gives all subscriptions of a call their turn at once, if it waits for its progress.
    private func settle(_ waiter: Waiter, _ calls: inout CallTable) -> Revision? {
        guard let (revision, allowsAhead) = waiter.awaitedProgress else { return nil }
        let served = waiter.openCount == 0 ? calls.service.revision : feed.served
        guard served >= revision else { return nil }
        defer { flushWritten(&calls) }
        // Begin with the subscription that was not ready last time. If it still is not, one check suffices.
        let subscriptions = waiter.subscriptions
        for step in subscriptions.indices {
            let index = (waiter.laggard + step) % subscriptions.count
            let subscription = subscriptions[index]
            takeTurn(subscription, &calls)
            let isAhead = !allowsAhead && subscription.cursor > .end(of: served)
            if subscription.mode == .ended { continue }
            guard subscription.mode == .live, subscription.backlog.isEmpty, !isAhead,
                subscription.takenPosition(served: served) >= .end(of: served)
            else {
                waiter.laggard = index
                return nil
            }
        }
        return waiter.awaitedProgress.take() == nil ? nil : served
    }
}
