// A request of etcd's API that has one response, and waits for no change of keys.
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastKeyValue
internal import RastService
internal import RastWire

/// The call of an HTTP/2 stream uses the same handler for its later requests.
final class EtcdUnaryCall: CallHandler {
    @safe @exclusivity(unchecked) private var procedure = EtcdCall.status
    @safe @exclusivity(unchecked) private var request = EtcdRequest.nodeStatus

    /// A slice keeps its whole body in memory, even after the client has left. So a key or a value is copied
    /// if the body has more than this many other bytes.
    private static let sharedSurplusMax = 1 << 10

    func prepare(_ procedure: EtcdCall, _ request: consuming EtcdRequest) {
        self.procedure = procedure
        self.request = request
    }

    /// Releases the memory of the request.
    func clear() { request = .nodeStatus }

    func checkRights(_ call: borrowing CallContext) throws(Refusal) { try call.authorize(request) }

    func changed(_ change: CallChange, _ call: borrowing CallContext) {
        call.ask(.read(.store, .confirmed(isLocal: false)))
    }

    // The request -----------------------------------------------------------------------------------------

    func begin(_ call: borrowing CallContext) {
        let kind: Forwarding.Kind = procedure == .timeToLive ? .repeatable : .write
        let itemCount = if case .write(let transaction) = request { transaction.itemCount } else { 1 }
        if request.isForLeader, !call.executesAsLeader(call.body, kind, itemCount: itemCount, scope: scope) {
            return
        }
        switch request {
        case .get(let key, let isSerializable):
            call.ask(
                .read(.record(key: slice(key, of: call.body)), isSerializable ? .afterOwnWrites : .current))
        case .query(_, let isSerializable):
            call.ask(.read(.store, isSerializable ? .afterOwnWrites : .current))
        case .leases: call.ask(.read(.store, .current))
        case .nodeStatus where procedure == .authStatus:
            let header = call.header(at: call.service.revision)
            call.respond(Response(message: header.authStatus(isEnabled: call.access.requiresTokens)))
        case .nodeStatus where procedure != .status || call.service.otherLeader == nil: call.ask(.status)
        case .nodeStatus, .hash: call.ask(.read(.store, .afterOwnWrites))
        case .put(let key, let value, let lifetime):
            let body = call.body
            let put = PutOperation(
                key: slice(key, of: body), value: slice(value, of: body), lifetime: lifetime,
                idempotencyKey: nil)
            call.write(.put(put))
        case .write(let transaction): call.write(.transact(transaction, nil))
        case .compact(let revision): call.write(.administer(.compact(before: revision)))
        case .grant(let lease, let ttl):
            call.write(.grant(LeaseRequest(id: lease, ttlMilliseconds: ttl), nil))
        case .revoke(let lease):
            call.write(.revoke(lease: lease, within: call.caller?.token?.writablePrefixes, nil))
        case .timeToLive(let lease, _): call.ask(.read(.lease(lease), .onLeader))
        case .authenticate(let name, let password): authenticate(name, password, call)
        case .watch, .keepAlive, .enqueue, .observe, .maintenance:
            preconditionFailure("these have handlers of their own")
        }
    }

    private func slice(_ bytes: EtcdBytes, of body: ByteSlice) -> ByteSlice {
        // A slice keeps the whole buffer alive, which may have been much fuller before it was inflated.
        guard case .inBody(let range) = bytes, body.count - range.count <= Self.sharedSurplusMax,
            body.bytes.capacity <= 2 * (range.count + Self.sharedSurplusMax)
        else {
            return ByteSlice(body.withSpan { bytes.array(in: $0) })
        }
        let start = body.range.lowerBound
        return ByteSlice(body.bytes, start + range.lowerBound..<start + range.upperBound)
    }

    private var scope: WriteScope? {
        switch request {
        case .write(let transaction): transaction.scope
        case .revoke(let lease): .revocation(lease: lease)
        default: nil
        }
    }

    private func authenticate(_ name: [UInt8], _ password: [UInt8], _ call: borrowing CallContext) {
        guard let token = call.access.token(named: name, secret: password) else {
            if call.askForTokens() { return }
            guard call.access.requiresTokens else { return call.respond(.error(.noAuthentication)) }
            call.caller?.audit { $0.isDenied = true }
            return call.respond(.error(.wrongPassword))
        }
        call.caller?.token = token
        // The secret itself is the token, so that every node knows it.
        call.respond(Response(message: call.header(at: call.service.revision).token(password)))
    }

    // The response ----------------------------------------------------------------------------------------

    func receive(_ result: ServiceResult, _ call: borrowing CallContext) {
        switch result {
        case .record(let record, let revision, _):
            let (header, bytes) = (call.header(at: revision), record?.valueCount ?? 0)
            guard bytes >= TimeBudget.largeBytes else {
                return call.respond(.message(header.range(record, in: call.takeSpareBuffer())))
            }
            call.respondInParts(.read, bytes: bytes) { _ in .message(header.range(record)) }
        case .written(let reply, let revision): receive(reply, revision, call)
        case .store(let store, _): receive(store, call)
        case .leases(let store, let times): receive(store, times, call)
        case .status(let status):
            let header = call.header(at: Revision(status.revision))
            let version = call.settings.etcdVersion
            let message =
                procedure == .members
                ? header.members(call.host.etcdMembers(status.members, askedAt: call.localAddress))
                : header.status(status, version: version.description, storageVersion: version.ofCluster)
            call.respond(Response(message: message))
        case .leaderResponse(let response):
            if procedure == .grant {
                let coding = call.coding
                call.caller?.audit {
                    $0.lease = response.body.withSpan { coding.grantedLease(in: $0) }?.description
                }
            }
            call.respond(response)
        // The others answer no step of this call, or are late.
        default: return
        }
    }

    private func receive(_ reply: Reply, _ revision: Revision, _ call: borrowing CallContext) {
        if case .leaseForbidden = reply { return call.refuse(.leaseForbidden) }
        let header = call.header(at: revision)
        guard case .transacted(let transaction) = reply, transaction.answerBytes >= TimeBudget.largeBytes
        else {
            return call.respond(
                Response(reply, to: procedure, header, written: revision, in: call.takeSpareBuffer()))
        }
        if case .write(let written) = request { call.pin?.pastRevision = written.pastRevision }
        call.respondInParts(.write, bytes: transaction.answerBytes) { [procedure] _ in
            Response(reply, to: procedure, header, written: revision)
        }
    }

    private func receive(_ store: Store, _ call: borrowing CallContext) {
        let header = call.header(at: store.revision)
        switch request {
        case .query(let query, _):
            if call.postpone() { return }
            call.pin?.pastRevision = query.pastRevision
            call.respond(
                to: query, in: query.pastRevision == nil ? store.withoutPast : store,
                answerBytesMax: procedure == .rangeStream
                    ? EtcdLimits.streamBytesMax : EtcdLimits.queryAnswerBytesMax, scansMax: 50_000_000
            ) { [procedure] in Response($1, to: procedure, header) }
        case .hash: call.respond(Response(message: header.hash(of: store)))
        case .leases:
            if call.postpone(isLong: true) { return }
            call.respondInParts(.read, bytes: 0) { _ in .message(header.leases(of: store)) }
        default: call.ask(.status)
        }
    }

    private func receive(_ store: Store, _ times: LeaseTimes, _ call: borrowing CallContext) {
        guard case .timeToLive(let number, let listsKeys) = request else { return }
        let (lease, token, header) = (
            store.lease(number), call.caller?.token, call.header(at: store.revision)
        )
        let (state, left) = (store.withoutPast, times.milliseconds(number))
        call.respond(withKeys: listsKeys ? lease?.keyCount ?? 0 : 0, .read) { _ in
            let keys = listsKeys ? state.keys(of: number).filter { token?.maySee($0) ?? true } : []
            return .message(header.timeToLive(number, lease, remainingMilliseconds: left, keys: keys))
        }
    }
}

extension Response {
    fileprivate init(
        _ reply: Reply, to procedure: EtcdCall, _ header: EtcdResponses, written: Revision? = nil,
        in buffer: consuming [UInt8] = []
    ) {
        do throws(EtcdError) {
            self = .message(try header.parts(to: procedure, reply, in: buffer), written: written)
        } catch {
            self = .error(error.reported(by: procedure))
        }
    }
}
