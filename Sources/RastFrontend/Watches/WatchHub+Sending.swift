// Sends events to subscribers: in turns, and as fast as their calls take them (http-api.md §3).
internal import DequeModule
internal import RaftCore
internal import RastIO
internal import RastKeyValue
internal import RastService

extension WatchHub {
    /// A call with this many unsent bytes gets no further events.
    private static let unsentBytesMax = 64 << 10
    /// While its call takes nothing, a subscriber stays live for this many further bytes. Afterwards it
    /// continues from the history.
    private static let backlogBytesMax = 256 << 10

    /// Sends the new events, and ends the streams that must end. It is called once in each iteration.
    func serve(_ calls: inout CallTable) {
        health.follow(calls.service, at: calls.now, electionTimeout: calls.settings.electionTimeout)
        guard waiterCount > 0 || feed.hasTurns || !expiring.isEmpty else { return }
        endUnserved(&calls)
        feed.match(index)
        if calls.now >= feed.serveAt { serveSlice(&calls) }
        expireBacklogs(&calls)
        reportProgress(&calls)
        if calls.phase.isStopping { endServed(&calls) }
        lastPortion = nil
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
        let end = began + max(FrontendTimes.fanOutSlice.nanoseconds, began - calls.budget.beganAt)
        var (turns, length) = (0, 0)
        while feed.hasTurns {
            guard let subscription = feed.nextTurn() else { continue }
            (turns, length) = (turns + 1, max(length, feed.roundLength))
            takeTurn(subscription, &calls)
            // At least one is served, also if the thread has lost the processor for the whole slice.
            // A turn without a send takes little more time than reading the clock.
            if unflushed.isEmpty || turns % 16 == 0, clocks.monotonicNanoseconds >= end { break }
        }
        flushWritten(&calls)
        // Time in which other processes had the processor does not count.
        feed.pause(after: clocks.threadNanoseconds - processorTime, from: began, turns: turns, of: length)
    }

    private func takeTurn(_ subscription: Subscription, _ calls: inout CallTable) {
        guard subscription.mode == .live, subscription.position < subscription.topic.end else { return }
        let waiter = subscription.waiter
        takeNewEvents(subscription)
        if subscription.backlogBytes > Self.backlogBytesMax { endLive(subscription) }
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

    /// Moves the new events of a live subscriber's topic to its backlog.
    func takeNewEvents(_ subscription: Subscription) {
        let topic = subscription.topic
        var events = topic.events[(subscription.position - topic.takenCount)...]
        subscription.position = topic.end
        guard let first = events.first else { return }
        if first.id <= subscription.cursor || subscription.delivery?.omitsPuts == true
            || subscription.delivery?.omitsDeletes == true
        {
            events = ArraySlice(events.filter { subscription.wants($0.event) })
        }
        guard !subscription.backlog.isEmpty else {
            (subscription.backlog, subscription.backlogBytes) = (events, 0)
            return
        }
        subscription.backlog += events
        subscription.backlogBytes += events.reduce(0) { $0 + $1.event.waitingBytes }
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
            guard let portion = nextPortion(of: subscription, delivery, calls.service.clusterTime) else {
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
            subscription.backlog = end == subscription.backlog.endIndex ? [] : subscription.backlog[end...]
            let position = subscription.sentPosition(served: feed.served)
            calls.withCall(id) { delivery.receiver.send(portion, through: position, $0) }
        }
        return true
    }

    /// The next events of a backlog, with their bytes unless they are large.
    private func nextPortion(
        of subscription: Subscription, _ delivery: EventDelivery, _ time: ClusterTime
    ) -> EventPortion? {
        let key = BacklogKey(subscription.backlog, of: subscription.topic, form: delivery.form)
        if key == lastBacklog, let lastPortion { return lastPortion }
        guard let portion = subscription.nextPortion(delivery) else { return nil }
        if portion.isLarge { return portion }
        portion.bytes = portion.encoded(in: delivery.coding, now: time)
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
            large = calls.largePortions.encode(portion, coding, bytesMax: bytes, at: now, time, on: host)
            calls.updateEventMemory()
        }
        if let large, large.bytes == nil {
            large.waiting.append(id)
            waiter.awaitedPortion = large
        }
        return large
    }

    // Stalled subscribers ---------------------------------------------------------------------------------

    private func stall(_ subscription: Subscription, at now: UInt64, isNext: Bool = false) {
        if !exchange(&subscription.isStalled, with: true) {
            let waiter = subscription.waiter
            if isNext { waiter.stalled.prepend(subscription) } else { waiter.stalled.append(subscription) }
        }
        if subscription.backlog.isEmpty || exchange(&subscription.hasExpiry, with: true) { return }
        expiring.append((subscription, now + FrontendTimes.watchBacklog))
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
        while let subscription = waiter.stalled.popFirst() {
            subscription.isStalled = false
            let count = subscription.backlog.count
            guard sendBacklog(subscription, &calls) else {
                stall(subscription, at: calls.now, isNext: subscription.backlog.count == count)
                break
            }
            guard subscription.mode == .behind else { continue }
            // Events that the call does not take would be found in vain.
            guard calls[waiter.id].sink.blockedSince == nil else {
                stall(subscription, at: calls.now)
                break
            }
            scan.add(subscription)
        }
        if !calls[waiter.id].sink.isEmpty, calls[waiter.id].sink.blockedSince == nil {
            _ = flushInTurn(waiter.id, &calls)
        }
    }

    /// Drops the backlogs that have waited too long for their clients, or for memory.
    private func expireBacklogs(_ calls: inout CallTable) {
        while let (subscription, due) = expiring.first, due <= calls.now {
            expiring.removeFirst()
            subscription.hasExpiry = false
            let id = subscription.waiter.id
            guard subscription.isStalled, !subscription.backlog.isEmpty, calls.isOpen(id) else { continue }
            let blockedSince = calls[id].sink.blockedSince ?? calls.now
            guard
                blockedSince + FrontendTimes.watchBacklog <= calls.now || calls[id].memory.bytesAwaited != nil
            else {
                stall(subscription, at: calls.now)
                continue
            }
            endLive(subscription)
            subscription.cursor = subscription.sentPosition(served: feed.served)
            subscription.backlog = []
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
        // The last laggard comes first, so that a long wait costs little.
        let subscriptions = waiter.subscriptions
        for step in subscriptions.indices {
            let index = (waiter.laggard + step) % subscriptions.count
            let subscription = subscriptions[index]
            takeTurn(subscription, &calls)
            let isAhead = !allowsAhead && subscription.cursor > .end(of: served)
            if subscription.mode == .ended { continue }
            guard subscription.mode == .live, subscription.backlog.isEmpty, !isAhead else {
                waiter.laggard = index
                return nil
            }
        }
        return waiter.awaitedProgress.take() == nil ? nil : served
    }
}
