// Replies of the core become responses on the connections that wait for them (Interface §2, §5).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastService
internal import RastTLS
internal import RastWire

extension Frontend {
    /// Takes a batch of replies, and empties it.
    mutating func take(_ replies: inout [ServiceReply], _ core: ServiceState) {
        self.core = core
        for index in replies.indices { take(replies.span[index]) }
        schedule.postponed.noteAnswered(replies)
        replies.removeAll(keepingCapacity: true)
    }

    private mutating func take(_ reply: ServiceReply) {
        let token = reply.ticket
        // The client may have left meanwhile.
        guard connections.contains(token) else { return }
        let slot = Int(token.slot)
        switch reply.result {
        case .peerResponse(let body, let number):
            respond(
                to: PeerRequestID(connection: token, number: number), body, contentType: "application/json")
        case .peerRefusal(let refusal, let number):
            refuse(PeerRequestID(connection: token, number: number), refusal)
        case .forwardedRequest(let request, let number):
            execute(request, for: PeerRequestID(connection: token, number: number))
        case .leaderResponse(let response): if isForwarded(slot) { passOn(response, slot) }
        case .notForwarded(let wasSent, let noLeader):
            if isForwarded(slot) { lostForwarded(slot, wasSent: wasSent, noLeader) }
        case .failed(let failure) where isForwarded(slot): fail(slot, failure)
        default: if connections[slot].isWaiting { take(reply.result, slot) }
        }
        continueLater(token)
    }

    /// A pipelined request is in the buffer: it is processed in this iteration, if the core still takes
    /// requests in it.
    private mutating func continueLater(_ token: SlotToken) {
        guard connections.contains(token), !connections[Int(token.slot)].inbound.isEmpty else { return }
        switch connections[Int(token.slot)].state {
        case .head, .body, .discarding: schedule.answered.append(token)
        case .waiting, .submitting, .forwarded, .polling, .watching, .following, .streaming, .compressing,
            .closing:
            return
        }
    }

    private func isForwarded(_ slot: Int) -> Bool {
        if case .forwarded = connections[slot].state { true } else { false }
    }

    /// Takes the result that a connection waits for.
    mutating func take(_ result: ServiceResult, _ slot: Int) {
        if case .pinned(let result, let pin) = result { return take(result, pinnedBy: pin, slot) }
        if let exchange = connections[slot].current.etcd { return take(result, exchange, slot) }
        switch result {
        case .written(let reply, let revision): respondToWrite(slot, reply, revision)
        case .record(let record, let revision, let staleness):
            respondToRead(slot, record, revision, staleness)
        case .failed(let failure): fail(slot, failure)
        case .accepted: inviteBody(slot)
        case .changed: readAfterPoll(slot)
        case .unchanged(let since, let revision, let exists):
            poll(slot, since: since, unchangedUpTo: exists ? revision : since)
        case .hasEvents(let since): poll(slot, since: since, unchangedUpTo: since)
        case .watch(let cursor, let revision): beginWatch(slot, after: cursor, revision)
        case .currentState(let store): beginWatch(slot, withKeysOf: store)
        case .compacted(let oldest, let revision):
            respond(slot) { $0.appendCompacted(oldest: oldest, storeRevision: revision, to: &$1) }
        case .unknownEvent(let id, let oldest, let revision):
            respond(slot) { $0.appendUnknownEvent(id, oldest: oldest, storeRevision: revision, to: &$1) }
        case .store(let store, let staleness):
            if postpones(slot) { return }
            let isQuery = connections[slot].current.request.action == .transaction
            if isQuery { respondToQuery(from: store, slot) } else { read(from: store, staleness, slot) }
        case .backup(let metadata, let store, let staleness): backUp(slot, metadata, store, staleness)
        case .leases(let store, let times):
            // A keepalive cannot be repeated later: it counts from the moment of its request.
            let isKeepAlive = connections[slot].current.request.action == .keepAlive
            if isKeepAlive || !postpones(slot) { respondLeases(slot, store, times) }
        case .leaseNotFound(let revision): respondLeaseNotFound(slot, revision)
        case .status(var status):
            shareCounts()
            status.watchers = UInt64(seat.group.watchers)
            respond(slot) { $0.append(status, to: &$1) }
        case .readiness(let checks): respondReadiness(slot, checks)
        case .memberChange(let response): respond(slot) { $0.append(response, to: &$1) }
        case .members(let members): respond(slot) { $0.append(members: members, to: &$1) }
        case .metrics(let metrics): if !postpones(slot) { respondMetrics(slot, metrics) }
        case .snapshotStored(let index, let bytes):
            respond(slot) { $0.append(snapshotIndex: index, bytes: bytes, to: &$1) }
        // Each of these was handled before, or is late.
        case .leaderResponse, .notForwarded, .peerResponse, .peerRefusal, .forwardedRequest, .records,
            .pinned:
            return
        }
    }

    // Responses -------------------------------------------------------------------------------------------

    /// The writer of the response to the request under way.
    func answer(_ slot: Int, closing: Bool = false) -> ResponseWriter {
        let isForEtcd = route(slot)?.isEtcd == true
        // The node that the client has asked adds the rest.
        if connections[slot].origin != nil {
            var options = ResponseOptions(isHead: connections[slot].isHead)
            options.isForEtcd = isForEtcd
            return ResponseWriter(.bare, options, now: core.clusterTime)
        }
        let commonFields = commonFields(slot)
        guard connections[slot].current.hasHead else {
            return ResponseWriter(commonFields, ResponseOptions(keepAlive: false), now: core.clusterTime)
        }
        var options = ResponseOptions(
            isHead: connections[slot].current.parser.head.method == .head,
            isVersion10: connections[slot].current.parser.head.isVersion10,
            keepAlive: connections[slot].current.parser.head.keepAlive)
        options.isForEtcd = isForEtcd
        if case .watch = connections[slot].current.request.route {
            let bytes = connections[slot].inbound.bytes
            options.isForEventSource = ResponseOptions.isEventSource(
                connections[slot].current.parser.head,
                in: bytes.span.extracting(connections[slot].inbound.unread))
        }
        return ResponseWriter(
            commonFields,
            closing || isStopping || isLeaving && !hasNextRequest(slot) ? options.closing : options,
            now: core.clusterTime)
    }

    /// Whether more bytes have arrived. After a response that announces the end of the connection, no request
    /// may be carried out (RFC 9112 §9.6).
    private func hasNextRequest(_ slot: Int) -> Bool {
        connections[slot].inbound.count > connections[slot].current.byteCount
    }

    /// The date and the node's id, and the permission for a web page that --allow-origin accepts.
    private func commonFields(_ slot: Int) -> CommonFields {
        guard let originPolicy = limits.requests.originPolicy else { return responses.commonFields }
        let hasHead = connections[slot].current.hasHead
        if hasHead, connections[slot].current.parser.head[.origin] == nil { return responses.commonFields }
        let bytes = connections[slot].inbound.bytes
        let unread = bytes.span.extracting(connections[slot].inbound.unread)
        return hasHead
            ? originPolicy.fields(
                responses.commonFields, for: connections[slot].current.parser.head, in: unread)
            : originPolicy.fields(responses.commonFields, forIncomplete: unread)
    }

    /// Writes a complete response, and ends the request.
    mutating func respond(_ slot: Int, _ write: (ResponseWriter, inout [UInt8]) -> Void) {
        let start = connections[slot].outbound.bytes.count
        write(answer(slot), &connections[slot].outbound.bytes)
        limitMemory(slot, from: start)
        endResponse(slot, from: start)
        sendIfLarge(slot)
    }

    mutating func endResponse(_ slot: Int, from start: Int) {
        count(slot, from: start)
        flushLater(slot)
        finishRequest(slot)
    }

    private mutating func respondToWrite(_ slot: Int, _ reply: Reply, _ revision: Revision) {
        if case .transacted(let transaction) = reply, transaction.answerBytes >= TimeBudget.largeBytes {
            let (key, route) = (connections[slot].decodedKey, connections[slot].current.request.route)
            respondInParts(slot, .write, bytes: transaction.answerBytes) {
                $0.parts(of: reply, key: key.span, route: route, storeRevision: revision)
            }
            return
        }
        let answer = answer(slot)
        let start = connections[slot].outbound.bytes.count
        let (request, bytes) = (connections[slot].current.request, connections[slot].inbound.bytes)
        let unread = bytes.span.extracting(connections[slot].inbound.unread)
        request.withKey(in: unread, scratch: &scratch) { key in
            answer.appendReply(
                reply, key: key, route: request.route, storeRevision: revision,
                isKeyed: request.idempotencyKey != nil, to: &connections[slot].outbound.bytes)
        }
        endResponse(slot, from: start)
    }

    /// Answers a read of one key.
    mutating func respondToRead(
        _ slot: Int, _ record: Record?, _ revision: Revision, _ staleness: Staleness?
    ) {
        let count = record?.valueCount ?? 0
        if count > BufferPool.bufferBytes, isMemoryShort, !hasMemory(for: count, slot) {
            refuse(slot, .bodyMemoryFull)
            return
        }
        if count >= TimeBudget.largeBytes {
            let request = connections[slot].current.request
            if request.wantsJSON || count > TimeBudget.copiedBytesMax {
                if count > TimeBudget.copiedBytesMax, awaitsOthers(slot) { return }
                respondLater(slot, bytes: count) {
                    $0.appendRead(
                        record, for: request, storeRevision: revision, staleness: staleness, to: &$1)
                }
                return
            }
            if postpones(slot) { return }
        }
        let answer = answer(slot)
        let start = connections[slot].outbound.bytes.count
        answer.appendRead(
            record, for: connections[slot].current.request, storeRevision: revision, staleness: staleness,
            to: &connections[slot].outbound.bytes)
        if count >= TimeBudget.largeBytes { budget.noteLargeResponse() }
        limitMemory(slot, from: start)
        endResponse(slot, from: start)
        sendIfLarge(slot)
    }

    private mutating func respondLeases(_ slot: Int, _ store: Store, _ times: LeaseTimes) {
        defer { budget.noteLargeResponse() }
        let request = connections[slot].current.request
        if let listing = request.listing {
            if min(listing.limit, store.leaseCount) >= TimeBudget.largePageEntries {
                if awaitsOthers(slot) { return }
                respondLater(slot, .leases(store.revision)) {
                    $0.leasesBody(listing, of: store, remainingMilliseconds: { times.milliseconds($0) })
                }
                return
            }
            let body = answer(slot).leasesBody(
                listing, of: store, remainingMilliseconds: { times.milliseconds($0) })
            respond(slot, .leases(store.revision), body)
            return
        }
        guard let lease = store.lease(request.lease) else {
            respondLeaseNotFound(slot, store.revision)
            return
        }
        let remaining = times.milliseconds(lease.id)
        let token = connections[slot].security?.token
        let state = store.forNewCluster()
        respond(slot, withKeys: lease.keyCount, isRead: request.action != .keepAlive) { writer in
            var keys = state.keys(of: lease.id)
            if let token { keys.removeAll { !token.maySee($0) } }
            return writer.parts(
                of: lease, remainingMilliseconds: remaining, keys: keys,
                hiddenKeys: lease.keyCount - keys.count,
                storeRevision: state.revision)
        }
    }

    /// Answers with a lease and this many of its keys.
    mutating func respond(
        _ slot: Int, withKeys count: Int, isRead: Bool,
        _ response: @escaping @Sendable (ResponseWriter) -> PartedText
    ) {
        guard count >= TimeBudget.largePageEntries else { return respond(slot) { $1 += response($0).joined } }
        // Forwarded responses are made one at a time anyway.
        let isQueued = isRead && connections[slot].current.etcd == nil && connections[slot].origin == nil
        if isQueued, awaitsOthers(slot) { return }
        respondInParts(slot, isRead ? .read : .write, bytes: count * Command.keyBytesMax, response)
    }

    mutating func respondLeaseNotFound(_ slot: Int, _ revision: Revision) {
        respond(slot) { $0.append(.leaseAbsent, storeRevision: revision, to: &$1) }
    }

    private mutating func respondReadiness(_ slot: Int, _ checks: [RastAPI.Readiness.Check]) {
        var readiness = RastAPI.Readiness(checks)
        if isStopping || isLeaving {
            readiness.checks.append(
                RastAPI.Readiness.Check("stopping", isOK: false, detail: "this node is shutting down"))
        }
        guard case .ready(let isVerbose) = connections[slot].current.request.action else {
            return respond(slot) { $0.appendEtcdHealth(readiness.isReady, to: &$1) }
        }
        respond(slot) { $0.append(readiness, isVerbose: isVerbose, to: &$1) }
    }

    private mutating func respondMetrics(_ slot: Int, _ metrics: RastAPI.Metrics) {
        var metrics = metrics
        shareCounts()
        metrics.requests = seat.group.requestCounts.withLock { $0 }
        for share in seat.group.shares { share.loops.withLock { metrics.loops.add($0) } }
        metrics.watchers = UInt64(seat.group.watchers)
        metrics.connections = UInt64(seat.group.connections)
        metrics.connectionBytes = UInt64(max(0, seat.group.clientBytes))
        metrics.certificateExpiry =
            access.credentials.certificates.map { UInt64(clamping: $0.expires) }.min() ?? 0
        var body: [UInt8] = []
        metrics.append(to: &body)
        respond(slot, .metrics, body)
        budget.noteLargeResponse()
    }
}
