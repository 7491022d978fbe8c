// The messages of `GET /watch`: events, progress, and the current keys (http-api.md §3).
internal import RaftCore
internal import RastAPI
internal import RastJSON
internal import RastKeyValue
internal import RastService

final class RestWatch: RestHandler, EventReceiver {
    private let request: WatchRequest
    private let start: EventID
    /// Nil while the current keys are sent.
    private var subscription: Subscription?

    private init(_ request: WatchRequest, after start: EventID) {
        self.request = request
        self.start = start
    }

    /// Asks where the watch begins. Every node serves watches from its own history.
    static func begin(_ call: borrowing CallContext) {
        guard let start = call.request.watch?.start, call.changes.mayWait(on: .healthy) else { return }
        // A node that is cut off must not send the first of the progress events that a client relies on.
        let isConfirmed = call.request.watch?.progressMilliseconds != nil
        let guarantee = isConfirmed ? ReadGuarantee.current : .local(atLeast: Revision(0))
        switch start {
        // Without events that were acknowledged before the request.
        case .now: call.ask(.read(.watch(after: nil), .current))
        case .currentKeys: call.ask(.read(.currentState, .current))
        case .after(let event): call.ask(.read(.watch(after: event), guarantee))
        case .resume(let event):
            // If this node has no such event, it may be behind, or the event is of another cluster.
            let isKnown = event <= .end(of: call.service.revision)
            // Without a leader, `resumedWatch` would settle for a store that has the event.
            let query = isKnown && isConfirmed ? ReadQuery.watch(after: event) : .resumedWatch(after: event)
            call.ask(.read(query, isKnown ? guarantee : .current))
        }
    }

    /// The history does not reach the start. A resumed watch may have missed nothing, which the store tells.
    static func beginBeforeHistory(oldest: Revision, at revision: Revision, _ call: borrowing CallContext) {
        if case .resume = call.request.watch?.start { return RestAPI.readAgain(call) }
        call.respond { $0.appendCompacted(oldest: oldest, storeRevision: revision, to: &$1) }
    }

    static func resume(in store: Store, _ call: borrowing CallContext) {
        guard let request = call.request.watch, case .resume(let event) = request.start else { return }
        var effort = 0
        let cursor = store.skipQuietRevisions(of: request.keys.range, after: event, effort: &effort)
        call.noteLargeResponse()
        if let cursor { return open(after: cursor, at: store.revision, call) }
        call.respond {
            $0.appendCompacted(oldest: store.history.floor, storeRevision: store.revision, to: &$1)
        }
    }

    /// Begins the stream: after a cursor, or with the current keys of a store.
    static func open(
        after cursor: EventID, at revision: Revision, keysOf store: Store? = nil,
        _ call: borrowing CallContext
    ) {
        guard let request = call.request.watch,
            call.stream.open(
                on: .healthy, { $0.appendWatchHead(request.form, storeRevision: revision, to: &$1) })
        else { return }
        let watch = RestWatch(request, after: cursor)
        call.handler = watch
        call.stream.releaseRequest()
        guard let store else {
            watch.sendProgress(cursor, isOpening: true, call)
            return watch.subscribe(call)
        }
        watch.send(call) { request.form.appendRetry(to: &$0) }
        // The history would keep replaced records alive.
        call.stream.send(watch.lines(of: store.withoutPast))
    }

    /// The current keys. They end early if the history has lost the events that follow them.
    private func lines(of store: Store) -> LineStream {
        var keys = CurrentKeys(request.keys)
        return LineStream { [form = request.form, start] service, lines in
            guard service.historyFloor <= start.revision else { return true }
            keys.append(
                form, from: store, now: service.clusterTime, writers: service.writers,
                bytesMax: LineStream.chunkBytes, to: &lines)
            return keys.isOver
        }
    }

    private func subscribe(_ call: borrowing CallContext) {
        let delivery = EventDelivery(receiver: self, coding: request.form, grouping: .any)
        subscription = call.changes.subscribe(to: request.keys, after: start, delivery)
        call.changes.listen(until: call.now + progressInterval)
    }

    private func send(_ call: borrowing CallContext, _ write: (inout [UInt8]) -> Void) {
        var lines: [UInt8] = []
        write(&lines)
        call.stream.send(lines)
    }

    func changed(_ change: CallChange, _ call: borrowing CallContext) {
        switch change {
        case .woken where subscription == nil:
            guard call.service.historyFloor <= start.revision else {
                return fellBehind(after: .end(of: Revision(0)), call)
            }
            sendProgress(start, call)
            subscribe(call)
        case .timeIsOver: sendRegularProgress(call)
        // The client may be gone: an early progress event tells.
        case .clientEnded: call.changes.listen(until: call.now + FrontendTimes.halfClosedProgress)
        // So the client resumes at a revision that other nodes still have.
        case .streamEnds: if call.service.historyFloor > start.revision { sendProgress(call) }
        case .woken, .turnHasCome, .progress: return
        }
    }

    private var progressInterval: Interval {
        request.progressMilliseconds.map { .milliseconds($0) } ?? FrontendTimes.watchProgress
    }

    /// A client that has asked for progress events takes silence as the sign to use another node.
    private func sendRegularProgress(_ call: borrowing CallContext) {
        var pause = progressInterval
        if request.progressMilliseconds == nil {
            sendProgress(call)
        } else if !call.service.isCurrent(at: Instant(nanoseconds: call.now)) || !sendProgress(call) {
            pause = FrontendTimes.progressRetry
        }
        call.changes.listen(until: call.now + pause)
    }

    /// Returns false, and sends nothing, while the client is behind.
    @discardableResult
    private func sendProgress(_ call: borrowing CallContext) -> Bool {
        guard !call.stream.hasUnsentBytes, let subscription,
            let position = call.changes.position(of: subscription)
        else { return false }
        sendProgress(position, call)
        return true
    }

    private func sendProgress(_ position: EventID, isOpening: Bool = false, _ call: borrowing CallContext) {
        let interval = request.progressMilliseconds
        send(call) { request.form.appendProgress(position, isOpening: isOpening, every: interval, to: &$0) }
    }

    func send(_ portion: EventPortion, through position: EventID, _ call: borrowing CallContext) {
        call.stream.send(portion)
    }

    func fellBehind(after position: EventID, _ call: borrowing CallContext) {
        let oldest = call.service.historyFloor
        send(call) { request.form.appendLagging(position, oldest: oldest, to: &$0) }
        call.stream.interrupt()
    }
}

extension WatchFormat: EventCoding {
    var number: Int { rawValue }

    func encodedBytesMax(of event: Event) -> Int {
        event.record.encodedBytesMax + (hasPrevious ? event.previous?.encodedBytesMax ?? 0 : 0)
    }
}

extension Record {
    /// A control character takes six bytes, so a value may grow as much.
    fileprivate var encodedBytesMax: Int {
        let value = withValue { text in
            guard let count = jsonStringCount(text) else { return (text.count + 2) / 3 * 4 }
            return count + lineSeparatorGrowth(of: text)
        }
        return value + 6 * (keyCount + contentTypeCount + AccessToken.nameBytesMax) + 1_024
    }
}
