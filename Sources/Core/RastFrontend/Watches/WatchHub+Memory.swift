// Limits the memory of events that wait for subscribers, which then continue from the history (rule 24).
internal import DequeModule
internal import RaftCore
internal import RastKeyValue
internal import RastService

extension WatchHub {
    /// Drops the backlogs that have waited too long, and the deferred events of topics that lag too far.
    func limitMemory(_ calls: inout CallTable) {
        let bytesMax = calls.shares.queuedEventBytesMax
        backlogTime = feed.memory.bytes > bytesMax ? FrontendTimes.slowWatcher : FrontendTimes.watchBacklog
        expireBacklogs(&calls)
        guard let topic = feed.laggingTopic(beyond: bytesMax) else { return }
        for subscription in topic.live.all { continueFromHistory(subscription, &calls) }
        feed.dropDeferredEvents(of: topic)
    }

    /// Drops a backlog that waits for its client or for memory, if the history has its events.
    ///
    /// Subscribers that catch up at different times share no events. Each could hold a large revision.
    func dropBacklogIfMemoryIsShort(_ subscription: Subscription, _ calls: inout CallTable) {
        let id = subscription.waiter.id
        guard feed.memory.bytes > feed.memory.shareBytes, subscription.mode == .behind,
            calls[id].sink.blockedSince != nil || calls[id].memory.bytesAwaited != nil,
            subscription.sentPosition(served: feed.served) >= .end(of: calls.service.historyFloor)
        else { return }
        dropBacklog(subscription, &calls)
    }

    private func expireBacklogs(_ calls: inout CallTable) {
        while let (subscription, since) = expiring.first, since + backlogTime <= calls.now {
            expiring.removeFirst()
            subscription.hasExpiry = false
            let id = subscription.waiter.id
            guard subscription.isStalled, !subscription.backlog.isEmpty, calls.isOpen(id) else { continue }
            let blockedSince = calls[id].sink.blockedSince ?? calls.now
            if blockedSince + backlogTime <= calls.now || calls[id].memory.bytesAwaited != nil {
                dropBacklog(subscription, &calls)
            } else {
                stall(subscription, at: calls.now)
            }
        }
    }

    private func dropBacklog(_ subscription: Subscription, _ calls: inout CallTable) {
        fallBehind(subscription, &calls)
        subscription.cursor = subscription.sentPosition(served: feed.served)
        subscription.retained?.takeBacklog(of: subscription)
        subscription.clearBacklog(in: feed.memory)
    }
}
