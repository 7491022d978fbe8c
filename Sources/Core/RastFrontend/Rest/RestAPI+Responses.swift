// The results of the service become responses of rast's own API (http-api.md §2, §5, §7).
internal import RastAPI
internal import RastCollections
internal import RastKeyValue
internal import RastService
internal import RastWire

extension RestAPI {
    /// Takes the result that a call waits for.
    static func receive(_ result: ServiceResult, _ call: borrowing CallContext) {
        switch result {
        case .written(.none, _) where call.request.action == .changeTokens: respondTokenChange(call)
        case .written(.tokenRefused(.notFound), _): respondTokenNotFound(call)
        case .written(.transacted(let reply), _) where call.request.action == .terraform:
            respondTerraform(reply, call)
        case .written(let reply, let revision):
            if case .changeQuota = call.request.action { return respondQuotaChange(reply, call) }
            respond(to: reply, revision, call)
        case .record(let record, let revision, let staleness):
            respond(record, revision, staleness, call)
        case .leaderResponse(let response):
            if call.request.action == .grant { call.caller?.audit { $0.lease = response.grantedLease } }
            call.respond(response)
        case .watch(let cursor, let revision): RestWatch.open(after: cursor, at: revision, call)
        case .currentState(let store):
            RestWatch.open(after: .end(of: store.revision), at: store.revision, keysOf: store, call)
        case .compacted(let oldest, let revision):
            RestWatch.beginBeforeHistory(oldest: oldest, at: revision, call)
        case .unknownEvent(let event, let oldest, let revision):
            call.respond {
                $0.appendUnknownEvent(event, oldest: oldest, storeRevision: revision, to: &$1)
            }
        case .store(let store, _) where call.request.action == .tokens:
            let tokens = call.access.validTokens(with: store.tokens)
            call.respond { $0.append(tokens: tokens, to: &$1) }
        case .store(let store, _) where call.request.action == .terraform: admitTerraform(in: store, call)
        case .store(let store, let staleness):
            if call.postpone() { return }
            switch call.request.action {
            case .transaction: evaluate(in: store, call)
            case .watch: RestWatch.resume(in: store, call)
            case .usage: respondUsage(of: store, call)
            case .undoCheck: respondUndoCheck(in: store, call)
            case .quotas: respondQuotas(of: store, call)
            case .clientUsage: respondClientUsage(store, call)
            default: read(from: store, staleness, call)
            }
        case .backup(let backup, let store, let staleness):
            call.sendBackup(
                backup, of: store,
                head: { $0.appendBackupHead(storeRevision: store.revision, staleness: staleness, to: &$1) })
        case .leases(let store, let times):
            // A keepalive cannot be repeated later: it counts from the moment of its request.
            if call.request.action == .keepAlive || !call.postpone() {
                respondLeases(store, times, call)
            }
        case .leaseNotFound(let revision): respondLeaseNotFound(revision, call)
        case .status(let status) where call.request.action == .ready:
            let probe = call.request.probe
            call.respond { $0.append(probe.readiness(ofRoleIn: status), isVerbose: probe.isVerbose, to: &$1) }
        case .status(var status):
            status.watchers = UInt64(call.currentCounts().watchers)
            status.time = Timestamp.text(milliseconds: call.host.clocks.wallClockMilliseconds)
            call.respond { $0.append(status, to: &$1) }
        case .readiness(let checks):
            let probe = call.request.probe
            let readiness = probe.readiness(call.readiness(checks))
            call.respond { $0.append(readiness, isVerbose: probe.isVerbose, to: &$1) }
        case .memberChange(let response): call.respond { $0.append(response, to: &$1) }
        case .members(let members): call.respond { $0.append(members: members, to: &$1) }
        case .metrics(var metrics):
            if call.postpone() { return }
            call.currentCounts().addCounts(to: &metrics)
            metrics.certificateExpiry = call.access.credentials.certificateExpiry
            metrics.tokenExpiry = UInt64(call.access.nextExpiry?.seconds ?? 0)
            var body: [UInt8] = []
            metrics.append(to: &body)
            call.respond(.metrics, body)
            call.noteLargeResponse()
        case .snapshotStored(let index, let bytes):
            call.respond { $0.append(snapshotIndex: index, bytes: bytes, to: &$1) }
        // The frontend or a handler takes each of these, or it is late.
        case .failed, .accepted, .notForwarded, .peerResponse, .peerRefusal, .forwardedRequest, .records,
            .leaderReplaced, .pinned, .changed, .unchanged, .hasEvents, .keptAlive, .queued, .dequeued:
            return
        }
    }

    private static func respond(to reply: Reply, _ revision: Revision, _ call: borrowing CallContext) {
        let route = call.request.route
        if reply.answerBytes >= TimeBudget.largeBytes {
            let key = call.key.copied
            return call.respondInParts(.write, bytes: reply.answerBytes) {
                .http($0.parts(of: reply, key: key.span, route: route, storeRevision: revision))
            }
        }
        let key = call.key
        if key.count > Command.shortKeyBytesMax, case .deleted(0, _) = reply, route == .key {
            return call.refuse(.keyTooLong(key.count))
        }
        let lacksStrongTag = if case .written = reply { false } else { call.request.lacksStrongTag }
        let missesKeptKey = if case .written = reply { false } else { call.request.missesKeptKey(in: reply) }
        call.respond { writer, out in
            let bytes = key.bytes
            return writer.appendReply(
                reply, key: bytes.span.extracting(key.range), route: route, storeRevision: revision,
                lacksStrongTag: lacksStrongTag, missesKeptKey: missesKeptKey, to: &out)
        }
    }

    /// Answers a read of one key.
    static func respond(
        _ record: Record?, _ revision: Revision, _ staleness: Staleness?,
        _ call: borrowing CallContext
    ) {
        // The longer keys of etcd's clients are valid here only while they exist.
        if record == nil, call.key.count > Command.shortKeyBytesMax {
            return call.refuse(.keyTooLong(call.key.count))
        }
        let count = record?.valueCount ?? 0
        if count > BufferPool.bufferBytes, !call.reserve(count) { return call.refuse(.bodyMemoryFull) }
        if count >= TimeBudget.largeBytes {
            if call.request.wantsJSON || count > TimeBudget.copiedBytesMax {
                if count > TimeBudget.copiedBytesMax, call.postpone(isLong: true) { return }
                let request = call.request
                return call.respondLater(bytes: count) {
                    $0.appendRead(
                        record, for: request, storeRevision: revision, staleness: staleness, to: &$1)
                }
            }
            if call.postpone() { return }
        }
        let request = call.request
        let isFolderName = record == nil && request.route == .key && endsLikeFolder(call.key)
        call.respond {
            $0.appendRead(
                record, for: request, storeRevision: revision, staleness: staleness,
                isFolderName: isFolderName, to: &$1)
        }
        if count >= TimeBudget.largeBytes { call.noteLargeResponse() }
    }

    /// Whether a key ends as `app/` or `app/*` do.
    private static func endsLikeFolder(_ key: ByteSlice) -> Bool {
        guard let last = key.range.last else { return false }
        return key.bytes[last] == UInt8(ascii: "/") || key.bytes[last] == UInt8(ascii: "*")
    }

    /// Answers a transaction that cannot write.
    private static func evaluate(in store: Store, _ call: borrowing CallContext) {
        do throws(Refusal) {
            // Parsed again: that form can take many times the memory of the body, and was not kept.
            let (query, revision) = (try transaction(call), store.revision)
            call.respond(
                to: query, in: store.withoutPast.advanced(to: call.service.clusterTime),
                answerBytesMax: Transaction.answerBytesMax, scansMax: Transaction.scansMax
            ) { .http($0.parts(of: $1, key: Span(), route: .transaction, storeRevision: revision)) }
        } catch {
            call.refuse(error)
        }
    }

    private static func respondLeases(_ store: Store, _ times: LeaseTimes, _ call: borrowing CallContext) {
        defer { call.noteLargeResponse() }
        let request = call.request
        if request.action == .lockState {
            let queue = LockQueue(of: call.key.copied)
            return call.respond {
                $0.appendState(of: queue, in: store, remainingMilliseconds: times.milliseconds, to: &$1)
            }
        }
        if let listing = request.listing {
            let body: @Sendable (ResponseWriter) -> [UInt8] = {
                $0.leasesBody(listing, of: store, remainingMilliseconds: { times.milliseconds($0) })
            }
            let scansMax = listing.creator == nil ? listing.limit : .max
            if min(scansMax, store.leaseCount) >= TimeBudget.largePageEntries {
                return call.respondLater(.leases(store.revision), body)
            }
            return call.respond(.leases(store.revision), body(call.encoder.writer))
        }
        guard let lease = store.lease(request.lease) else {
            return respondLeaseNotFound(store.revision, call)
        }
        let (remaining, token) = (times.milliseconds(lease.id), call.caller?.token)
        let state = store.withoutPast
        let isRead = request.action != .keepAlive
        let showsCreator = token.map { $0.isAdmin || $0.name.utf8.elementsEqual(lease.creator) } ?? true
        // Forwarded responses are made one at a time anyway.
        if isRead, lease.keyCount >= TimeBudget.largePageEntries, !call.isFromPeer,
            call.postpone(isLong: true)
        {
            return
        }
        call.respond(withKeys: lease.keyCount, isRead ? .read : .write) { writer in
            var keys = state.keys(of: lease.id)
            if let token { keys.removeAll { !token.maySee($0) } }
            return .http(
                writer.parts(
                    of: lease, remainingMilliseconds: remaining, keys: keys,
                    hiddenKeys: lease.keyCount - keys.count, showsCreator: showsCreator,
                    storeRevision: state.revision))
        }
    }

    static func respondLeaseNotFound(_ revision: Revision, _ call: borrowing CallContext) {
        call.respond { $0.append(.leaseAbsent, storeRevision: revision, to: &$1) }
    }
}
