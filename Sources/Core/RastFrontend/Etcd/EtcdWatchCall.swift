// The watches of one request of etcd's API: their ids, their commands and their messages (rule 42).
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastKeyValue
internal import RastService

/// In JSON, the body has all commands. A client of gRPC sends further ones at any time.
final class EtcdWatchCall: CallHandler {
    /// They wait for the store to be current.
    private var commands: [EtcdWatchCommand]
    private var watches: [Int64: EtcdWatcher] = [:]
    /// Oldest first. Up to half of them may have ended.
    private var created: [EtcdWatcher] = []
    private var nextID: Int64 = 0
    private var memoryBytes = 0
    private var progressRequests = 0
    /// When the watches with `progress_notify` are next told their progress, and whether one has ever asked.
    private var notifiesAt: UInt64 = 0
    private var hasNotifiedWatches = false
    /// The commands wait for the leader's revision, which they can do without.
    private var awaitsLeader = false
    /// Until then, further watches share the last request for that revision (rule 42).
    private var sharesReadUntil: UInt64 = 0
    private var checkedToken: AccessToken?
    /// The messages of all its watches are written one after the other.
    fileprivate var envelope = EtcdEnvelope()

    init(_ commands: [EtcdWatchCommand]) { self.commands = commands }

    private var orderedWatches: [EtcdWatcher] { created.filter { watches[$0.id] === $0 } }

    // Steps -----------------------------------------------------------------------------------------------

    func begin(_ call: borrowing CallContext) {
        guard call.isDuplex else { return call.ask(.read(.events(after: nil), .current)) }
        if call.stream.isOpen || open(call) { proceed(call) }
    }

    private func open(_ call: borrowing CallContext) -> Bool {
        (notifiesAt, checkedToken) = (call.now + FrontendTimes.etcdReview, call.caller?.token)
        return call.openMessages()
    }

    /// The store is as current as it can be.
    func receive(_ result: ServiceResult, _ call: borrowing CallContext) {
        guard call.stream.isOpen || open(call) else { return }
        // Without the leader's revision, a watch from now on would get the past as this node catches up.
        if call.isDuplex, !awaitsLeader, call.service.lacksPast, commands.contains(where: \.startsNow) {
            return call.changes.listen(until: call.now + FrontendTimes.emptyNodeWatch, takesMessages: false)
        }
        executeCommands(call)
        proceed(call)
    }

    func recovers(from failure: ServiceFailure, _ call: borrowing CallContext) -> Bool {
        guard call.stream.isOpen else { return false }
        if exchange(&awaitsLeader, with: false) {
            call.ask(.read(.events(after: nil), .local(atLeast: Revision(0))))
            return true
        }
        // A node that is starting can serve watches with a start revision.
        guard case .noLeader(let noLeader) = failure, noLeader.reason.scope != .node else { return false }
        receive(.accepted, call)
        return true
    }

    func changed(_ change: CallChange, _ call: borrowing CallContext) {
        switch change {
        case .woken, .timeIsOver, .clientEnded, .turnHasCome: proceed(call)
        case .progress(let revision): answerProgress(revision, call)
        case .streamEnds:
            // Go resumes a quiet watch after its last message, which the history of other nodes may not
            // reach.
            let middle = (call.service.historyFloor.rawValue + call.service.revision.rawValue) / 2
            guard call.isDuplex, call.service.historyFloor > .empty || call.service.isCompacted else {
                return
            }
            for watch in orderedWatches where watch.resumesAt.rawValue <= middle { watch.sendProgress(call) }
        }
    }

    /// Takes the next commands, or waits for them.
    private func proceed(_ call: borrowing CallContext) {
        // A client of JSON that sends no more has left.
        if call.hasClientEnded { return call.close() }
        if call.now >= notifiesAt {
            // Patroni overlooks the cancellation of a watch, and would keep a stale cache. It notices the end
            // of the response. That comes only now, so that a client which repeats its request does not spin.
            if !call.isDuplex, watches.isEmpty { return call.stream.end() }
            notifiesAt = call.now + FrontendTimes.etcdReview
            if hasNotifiedWatches, !call.stream.hasUnsentBytes {
                for watch in orderedWatches where watch.request.wantsProgress { watch.sendProgress(call) }
            }
        }
        do throws(EtcdError) {
            if commands.isEmpty, case .watch(let further) = try call.takeRequest(.watch)?.request {
                commands = further
            }
        } catch {
            return call.stream.interrupt(.failure(error, cause: nil))
        }
        guard commands.contains(where: \.needsCurrentStore) else {
            executeCommands(call)
            return call.changes.listen(until: notifiesAt)
        }
        awaitsLeader = call.service.hasLeader
        if call.needsLeader, !awaitsLeader {
            return call.changes.listen(until: notifiesAt, takesMessages: false)
        }
        call.restartTimeout()
        call.ask(.read(.events(after: nil), nextGuarantee(at: call.now)))
    }

    /// A follower's store may lack writes that were acknowledged. Without a leader it is all there is.
    ///
    /// Go creates a watch only when it has the response for the last one. So they cannot come in a batch.
    private func nextGuarantee(at now: UInt64) -> ReadGuarantee {
        guard awaitsLeader else { return .local(atLeast: Revision(0)) }
        if now < sharesReadUntil, !commands.contains(where: \.isProgress) { return .afterKnownWrites }
        sharesReadUntil = now + FrontendTimes.sharedWatchRead
        return .current
    }

    func checkRights(_ call: borrowing CallContext) {
        let token = call.caller?.token
        guard exchange(&checkedToken, with: token) !== token else { return }
        for watch in orderedWatches where !watch.request.isAllowed(for: token) {
            remove(watch, call)
            call.stream.send(call.header(at: call.service.revision).canceled(watch.id, reason: .denied))
        }
    }

    // Commands --------------------------------------------------------------------------------------------

    private func executeCommands(_ call: borrowing CallContext) {
        if commands.isEmpty { return }
        let header = call.header(at: call.service.revision)
        for command in exchange(&commands, with: []) {
            switch command {
            case .create(let request): call.stream.send(create(request, header, call))
            case .cancel(let id):
                guard let watch = watches[id] else { continue }
                remove(watch, call)
                call.stream.send(header.canceled(id))
            case .progress:
                progressRequests = min(progressRequests + 1, EtcdLimits.messagesMax)
                // Those of a gRPC batch are answered together, since each may look at all watches.
                if !call.isDuplex, let revision = call.changes.requestProgress() {
                    answerProgress(revision, call)
                }
            }
        }
        if progressRequests > 0, let revision = call.changes.requestProgress() {
            answerProgress(revision, call)
        }
    }

    /// Returns the response.
    private func create(
        _ wanted: EtcdWatch, _ header: EtcdResponses, _ call: borrowing CallContext
    ) -> [UInt8] {
        guard wanted.isAllowed(for: call.caller?.token) else { return header.notCreated(.denied) }
        if wanted.hasEmptyRange { return header.notCreated(.emptyRange) }
        if wanted.id != 0, watches[wanted.id] != nil { return header.notCreated(.duplicateID) }
        guard hold(wanted.memoryBytes, call) else { return header.notCreated(.noMemory) }
        var request = wanted
        if request.id == 0 {
            while watches[nextID] != nil { nextID += 1 }
            request.id = nextID
            nextID += 1
        }
        hasNotifiedWatches = hasNotifiedWatches || request.wantsProgress
        let watch = EtcdWatcher(request, of: self, call)
        watches[request.id] = watch
        created.append(watch)
        return header.created(request.id)
    }

    fileprivate func remove(_ watch: EtcdWatcher, _ call: borrowing CallContext) {
        if let subscription = watch.subscription { call.changes.unsubscribe(subscription) }
        watches[watch.id] = nil
        if created.count > 2 * watches.count { created = orderedWatches }
        _ = hold(-watch.request.memoryBytes, call)
    }

    /// The watches of a JSON request are counted with its body.
    private func hold(_ bytes: Int, _ call: borrowing CallContext) -> Bool {
        guard !call.isDuplex || call.reserve(parsedBytes: memoryBytes + bytes, isLasting: true) || bytes < 0
        else { return false }
        memoryBytes += bytes
        return true
    }

    /// Go resumes each watch after this revision, also one that was to start later.
    private func answerProgress(_ revision: Revision, _ call: borrowing CallContext) {
        let message = call.header(at: revision).progress()
        for _ in 0..<exchange(&progressRequests, with: 0) { call.stream.send(message) }
    }
}

/// One watch of a stream.
private final class EtcdWatcher: EventReceiver {
    let request: EtcdWatch
    /// The subscription has this watcher until it ends.
    private(set) var subscription: Subscription?
    /// The revision at which Go would resume it: after its last event, or at the header of a later message.
    private(set) var resumesAt: Revision
    /// The store's revision when it was created.
    private let createdAt: Revision
    /// Its subscriptions end before it does.
    private unowned let stream: EtcdWatchCall

    var id: Int64 { request.id }

    init(_ request: EtcdWatch, of stream: EtcdWatchCall, _ call: borrowing CallContext) {
        self.request = request
        self.stream = stream
        createdAt = call.service.revision
        let omitted = request.lastOmitted(
            at: createdAt, floor: call.service.historyFloor, isCompacted: call.service.isCompacted)
        resumesAt = request.startsNow ? createdAt : omitted.next
        // Over gRPC, the revisions that wait for it share a message, as for a watcher of etcd that is behind.
        let grouping = EventGrouping.revisions(
            areJoined: call.isDuplex,
            fragmentBytes: request.mayFragment ? EtcdWatch.fragmentBytesMax : .max)
        let delivery = EventDelivery(
            receiver: self,
            coding: EtcdEventCoding(call.coding, request.hasPrevious ? .eventWithPrevious : .event),
            grouping: grouping, omitsPuts: request.omitsPuts, omitsDeletes: request.omitsDeletes,
            needsPrevious: request.hasPrevious,
            // As in etcd, no watch begins at a revision that a client has compacted.
            endsBehindHistory: omitted.next < call.service.lastCompaction)
        subscription = call.changes.subscribe(to: request.keys, after: .end(of: omitted), delivery)
    }

    func send(_ portion: EventPortion, through position: EventID, _ call: borrowing CallContext) {
        // Clients resume after a header's revision, so only the last past event may have a later one.
        let isLastPast = portion.revision < createdAt && subscription?.backlog.isEmpty == true
        let reported = isLastPast ? min(position.completeRevision, createdAt) : portion.revision
        resumesAt = portion.revision.next
        let stream = stream
        stream.envelope.enclose(
            .events(watch: id, isFragment: !portion.endsRevision), bytes: portion.bytes.count,
            call.header(at: max(reported, portion.revision)))
        call.stream.send(portion, opening: stream.envelope.opening, closing: stream.envelope.closing)
    }

    func sendProgress(_ call: borrowing CallContext) {
        guard let subscription, let position = call.changes.position(of: subscription), position.isEnd,
            position.revision <= call.service.revision
        else { return }
        resumesAt = position.revision
        call.stream.send(call.header(at: position.revision).progress(id))
    }

    func fellBehind(after position: EventID, _ call: borrowing CallContext) {
        let previousFloor = request.hasPrevious ? call.service.previousFloor ?? .empty : .empty
        let floor = max(call.service.historyFloor, previousFloor, position.completeRevision)
        stream.remove(self, call)
        call.stream.send(call.header(at: floor).compacted(id, oldest: floor.next))
    }
}
