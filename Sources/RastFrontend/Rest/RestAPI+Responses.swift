// The results of the service become responses of rast's own API (http-api.md §2, §5, §7).
internal import RastAPI
internal import RastKeyValue
internal import RastService
internal import RastWire

extension RestAPI {
    /// Takes the result that a call waits for.
    static func receive(_ result: ServiceResult, _ id: CallID, _ calls: inout CallTable) {
        switch result {
        case .written(.none, _) where calls[id].request.action == .changeTokens:
            respondTokensChanged(id, &calls)
        case .written(.transacted(let reply), _) where calls[id].request.action == .terraform:
            respondTerraform(id, reply, &calls)
        case .written(let reply, let revision): respond(id, to: reply, revision, &calls)
        case .record(let record, let revision, let staleness):
            respond(id, record, revision, staleness, &calls)
        case .changed: endPoll(id, &calls)
        case .unchanged(let since, let revision, let exists):
            poll(id, since: since, unchangedUpTo: exists ? revision : since, &calls)
        case .hasEvents(let since): poll(id, since: since, unchangedUpTo: since, &calls)
        case .watch(let cursor, let revision): calls.watches.beginWatch(id, after: cursor, revision, &calls)
        case .currentState(let store):
            calls.watches.beginWatch(
                id, after: .end(of: store.revision), store.revision, keysOf: store, &calls)
        case .compacted(let oldest, let revision):
            calls.respond(id) { $0.appendCompacted(oldest: oldest, storeRevision: revision, to: &$1) }
        case .unknownEvent(let event, let oldest, let revision):
            calls.respond(id) {
                $0.appendUnknownEvent(event, oldest: oldest, storeRevision: revision, to: &$1)
            }
        case .store(let store, _) where calls[id].request.action == .tokens:
            calls.respond(id) { $0.append(tokens: store.tokens?.valid ?? [], to: &$1) }
        case .store(let store, _) where calls[id].request.action == .terraform:
            admitTerraform(id, in: store, &calls)
        case .store(let store, let staleness):
            if calls.scheduler.postpones(id, &calls) { return }
            let isQuery = calls[id].request.action == .transaction
            if isQuery { evaluate(in: store, id, &calls) } else { read(from: store, staleness, id, &calls) }
        case .backup(let metadata, let store, let staleness): backUp(id, metadata, store, staleness, &calls)
        case .leases(let store, let times):
            // A keepalive cannot be repeated later: it counts from the moment of its request.
            if calls[id].request.action == .keepAlive || !calls.scheduler.postpones(id, &calls) {
                respondLeases(id, store, times, &calls)
            }
        case .leaseNotFound(let revision): respondLeaseNotFound(id, revision, &calls)
        case .status(var status):
            calls.shareCounts()
            status.watchers = UInt64(calls.identity.group.watchers)
            calls.respond(id) { $0.append(status, to: &$1) }
        case .readiness(let checks): respondReadiness(id, checks, &calls)
        case .memberChange(let response): calls.respond(id) { $0.append(response, to: &$1) }
        case .members(let members): calls.respond(id) { $0.append(members: members, to: &$1) }
        case .metrics(var metrics):
            if calls.scheduler.postpones(id, &calls) { return }
            calls.shareCounts()
            calls.identity.group.addCounts(to: &metrics)
            metrics.certificateExpiry = calls.access.credentials.certificateExpiry
            var body: [UInt8] = []
            metrics.append(to: &body)
            calls.respond(id, .metrics, body)
            calls.budget.noteLargeResponse()
        case .snapshotStored(let index, let bytes):
            calls.respond(id) { $0.append(snapshotIndex: index, bytes: bytes, to: &$1) }
        // The frontend handles each of these itself, or it is late.
        case .failed, .accepted, .leaderResponse, .notForwarded, .peerResponse, .peerRefusal,
            .forwardedRequest, .records, .pinned:
            return
        }
    }

    private static func respond(_ id: CallID, to reply: Reply, _ revision: Revision, _ calls: inout CallTable)
    {
        let (route, isKeyed) = (calls[id].request.route, calls[id].request.idempotencyKey != nil)
        if case .transacted(let transaction) = reply, transaction.answerBytes >= TimeBudget.largeBytes {
            let key = calls[id].key.copied
            return calls.respondInParts(id, .write, bytes: transaction.answerBytes) {
                $0.parts(of: reply, key: key.span, route: route, storeRevision: revision)
            }
        }
        let key = calls[id].key
        if key.count > Command.shortKeyBytesMax, case .deleted(0, _) = reply, route == .key {
            return calls.refuse(id, .keyTooLong(key.count))
        }
        calls.acknowledge(id) { writer, out in
            let bytes = key.bytes
            writer.appendReply(
                reply, key: bytes.span.extracting(key.range), route: route, storeRevision: revision,
                isKeyed: isKeyed, to: &out)
        }
    }

    /// Answers a read of one key.
    static func respond(
        _ id: CallID, _ record: Record?, _ revision: Revision, _ staleness: Staleness?,
        _ calls: inout CallTable
    ) {
        // The longer keys of etcd's clients are valid here only while they exist.
        if record == nil, calls[id].key.count > Command.shortKeyBytesMax {
            return calls.refuse(id, .keyTooLong(calls[id].key.count))
        }
        let count = record?.valueCount ?? 0
        if calls.lacksMemory(forLarge: count, id) { return calls.refuse(id, .bodyMemoryFull) }
        if count >= TimeBudget.largeBytes {
            if calls[id].request.wantsJSON || count > TimeBudget.copiedBytesMax {
                if count > TimeBudget.copiedBytesMax, calls.scheduler.awaitsOthers(id, &calls) { return }
                let request = calls[id].request
                return calls.respondLater(id, bytes: count) {
                    $0.appendRead(
                        record, for: request, storeRevision: revision, staleness: staleness, to: &$1)
                }
            }
            if calls.scheduler.postpones(id, &calls) { return }
        }
        let request = calls[id].request
        calls.respond(id) {
            $0.appendRead(record, for: request, storeRevision: revision, staleness: staleness, to: &$1)
        }
        if count >= TimeBudget.largeBytes { calls.budget.noteLargeResponse() }
    }

    /// Answers a transaction that cannot write.
    private static func evaluate(in store: Store, _ id: CallID, _ calls: inout CallTable) {
        do throws(Refusal) {
            // Parsed again: that form can take many times the memory of the body, and was not kept.
            let (query, revision) = (
                try transaction(id, calls[id].message.body ?? ByteSlice([]), calls), store.revision
            )
            calls.evaluate(
                query, in: store.forNewCluster().advanced(to: calls.service.clusterTime),
                answerBytesMax: Transaction.answerBytesMax, scansMax: Transaction.scansMax, id
            ) { $0.parts(of: $1, key: Span(), route: .transaction, storeRevision: revision) }
        } catch {
            calls.refuse(id, error)
        }
    }

    private static func respondLeases(
        _ id: CallID, _ store: Store, _ times: LeaseTimes, _ calls: inout CallTable
    ) {
        defer { calls.budget.noteLargeResponse() }
        let request = calls[id].request
        if let listing = request.listing {
            let body: @Sendable (ResponseWriter) -> [UInt8] = {
                $0.leasesBody(listing, of: store, remainingMilliseconds: { times.milliseconds($0) })
            }
            if min(listing.limit, store.leaseCount) >= TimeBudget.largePageEntries {
                return calls.respondLater(id, .leases(store.revision), body)
            }
            return calls.respond(id, .leases(store.revision), body(calls.writer(id)))
        }
        guard let lease = store.lease(request.lease) else {
            return respondLeaseNotFound(id, store.revision, &calls)
        }
        let (remaining, token) = (times.milliseconds(lease.id), calls[id].caller?.token)
        let state = store.forNewCluster()
        calls.respond(id, withKeys: lease.keyCount, isRead: request.action != .keepAlive) { writer in
            var keys = state.keys(of: lease.id)
            if let token { keys.removeAll { !token.maySee($0) } }
            return writer.parts(
                of: lease, remainingMilliseconds: remaining, keys: keys,
                hiddenKeys: lease.keyCount - keys.count,
                storeRevision: state.revision)
        }
    }

    static func respondLeaseNotFound(_ id: CallID, _ revision: Revision, _ calls: inout CallTable) {
        calls.respond(id) { $0.append(.leaseAbsent, storeRevision: revision, to: &$1) }
    }

    private static func respondReadiness(_ id: CallID, _ checks: [Readiness.Check], _ calls: inout CallTable)
    {
        var readiness = Readiness(checks)
        if calls.phase.isStopping || calls.phase.isLeaving {
            readiness.checks.append(
                Readiness.Check("stopping", isOK: false, detail: "this node is shutting down"))
        }
        guard case .ready(let isVerbose) = calls[id].request.action else {
            return calls.respond(id) { $0.appendEtcdHealth(readiness.isReady, to: &$1) }
        }
        calls.respond(id) { $0.append(readiness, isVerbose: isVerbose, to: &$1) }
    }
}
