// Decides which subscribers may retain events beyond the history, and for how long (rules 24 and 49).
internal import RaftCore
internal import RastKeyValue
internal import RastService

/// The hub's lists of ``RetainedEvents``.
struct EventRetention {
    /// A list without readers is empty, and is removed at the next review.
    fileprivate var lists: [RetainedEvents] = []
    fileprivate var reviewAt: UInt64 = 0
    /// The service's number of purges when the lists were last checked.
    fileprivate var purgeCount = 0

    var isEmpty: Bool { lists.isEmpty }
    var wakeAt: UInt64 { lists.isEmpty ? .max : reviewAt }
}

extension WatchHub {
    /// A live subscriber falls behind, and keeps its backlog. Its further events are retained if there is
    /// memory for them.
    func fallBehind(_ subscription: Subscription, _ calls: inout CallTable) {
        guard subscription.mode == .live else { return }
        endLive(subscription)
        // Long polls and observers read the store again instead.
        guard let delivery = subscription.delivery, delivery.grouping != .single else { return }
        endRetentionAfterPurge(calls.service)
        calls.countRetainedEvents(feed.memory.retainedBytes)
        guard calls.memory.bytesHeld <= calls.shares.retainingBytesMax else { return }
        let (topic, selection) = (subscription.topic, RetainedEvents.Selection(of: delivery))
        if let list = topic.retained.first(where: { $0.selection == selection }) {
            return list.add(subscription)
        }
        let list = RetainedEvents(selection, after: .end(of: feed.served), countedIn: feed.memory)
        topic.retained.append(list)
        retention.lists.append(list)
        list.add(subscription)
    }

    /// The list from which a subscriber continues; nil if it continues from the history.
    ///
    /// The history comes first, because a scan encodes each event once for all subscribers. But it may drop
    /// previous records before their events.
    func retainedEvents(for subscription: Subscription, _ service: ServiceState) -> RetainedEvents? {
        guard subscription.mode == .behind, let list = subscription.retained else { return nil }
        return list.selection.hasPrevious || subscription.cursor < .end(of: service.historyFloor) ? list : nil
    }

    /// Releases the retained events that are sent, those of stalled clients, and those beyond the memory.
    func reviewRetention(_ calls: inout CallTable) {
        if retention.isEmpty { return }
        endRetentionAfterPurge(calls.service)
        if calls.now >= retention.reviewAt {
            retention.reviewAt = calls.now + FrontendTimes.retentionReview
            for list in retention.lists {
                for reader in list.readers where hasStoppedReading(reader, calls) { list.remove(reader) }
                list.trim()
            }
            retention.lists.removeAll { $0.readers.isEmpty }
        }
        releaseRetainedEvents(downTo: calls.shares.retainingBytesMax, &calls)
    }

    private func hasStoppedReading(_ reader: Subscription, _ calls: borrowing CallTable) -> Bool {
        let id = reader.waiter.id
        guard calls.isOpen(id) else { return true }
        return calls[id].sink.blockedSince != nil
            && calls[id].sink.progress.at + FrontendTimes.stalledReader <= calls.now
    }

    /// Discards lists, the largest first, until all connections together hold at most `bytesMax`.
    func releaseRetainedEvents(downTo bytesMax: Int, _ calls: inout CallTable) {
        calls.countRetainedEvents(feed.memory.retainedBytes)
        guard calls.memory.bytesHeld > bytesMax, feed.memory.retainedBytes > 0 else { return }
        for list in retention.lists { list.trim() }
        calls.countRetainedEvents(feed.memory.retainedBytes)
        for list in retention.lists.sorted(by: { $0.bytes > $1.bytes }) {
            guard calls.memory.bytesHeld > bytesMax else { return }
            discard(list)
            calls.countRetainedEvents(feed.memory.retainedBytes)
        }
    }

    /// Discards all lists. Their readers continue from the history if they can.
    func endRetention() { retention.lists.forEach(discard) }

    /// A purge is meant to erase values, so a slow client must not keep them in memory.
    private func endRetentionAfterPurge(_ service: ServiceState) {
        if exchange(&retention.purgeCount, with: service.purgeCount) != service.purgeCount { endRetention() }
    }

    private func discard(_ list: RetainedEvents) {
        while let reader = list.readers.last { list.remove(reader) }
    }
}
