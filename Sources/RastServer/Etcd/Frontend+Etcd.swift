// Requests of etcd's API become requests to the core, and its replies become responses (decision 17).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastService
internal import RastWire

extension Frontend {
    /// The most records that a query visits.
    private static let threadScansMax = 50_000_000

    // Requests --------------------------------------------------------------------------------------------

    /// Begins a complete request, or repeats its current step after a change of the leader.
    mutating func dispatchEtcd(_ slot: Int, _ body: ByteSlice) {
        guard servesEtcd(slot) else {
            return refuse(
                slot, Refusal(404, .noRoute, "This port does not serve etcd's API: see --etcd-api."))
        }
        guard let call = connections[slot].current.request.etcdCall else {
            if connections[slot].current.request.route == .health { return request(.readiness, for: slot) }
            return respond(slot, etcd: EtcdHeader.version)
        }
        do throws(EtcdError) {
            guard let exchange = try etcdExchange(call, body, slot) else {
                return refuse(slot, .bodyMemoryFull)
            }
            guard exchange.needsLeader else { return try submit(exchange, slot) }
            // A leader of an older format may not know this API.
            if core.format < .pastRevisions { return request(.requireFormat(.pastRevisions), for: slot) }
            if let leader = forwardingTarget(slot) { return forward(slot, to: leader, body) }
            try submit(exchange, slot)
        } catch {
            respond(slot) { $0.append(etcd: error.reported(by: call), to: &$1) }
        }
    }

    private func servesEtcd(_ slot: Int) -> Bool {
        if configuration.etcd.isOnNormalPort || connections[slot].origin != nil { return true }
        guard let port = configuration.etcd.listen?.port else { return false }
        return connections[slot].socket.ownAddress()?.port == port
    }

    /// The exchange under way. For a new one, this parses the body, and checks its keys against the grants.
    /// Nil if there is no memory for it.
    private mutating func etcdExchange(
        _ call: EtcdCall, _ body: ByteSlice, _ slot: Int
    ) throws(EtcdError) -> EtcdExchange? {
        if let exchange = connections[slot].current.etcd { return exchange }
        let bytes = body.bytes
        let request = try EtcdRequest(
            call, body: bytes.span.extracting(body.range),
            limits: EtcdLimits(valueBytesMax: limits.requests.valueBytesMax))
        if connections[slot].origin == nil, let caller = connections[slot].security {
            let permissions = request.permissions
            // A stream checks each of its watches itself.
            let isSingle = permissions.count == 1 && call != .watch
            if isSingle { caller.permission = permissions[0] }
            if !isSingle, access.audit != nil { caller.operations = permissions }
            if call != .watch, let token = caller.token, !permissions.allSatisfy(token.has) {
                throw .permissionDenied
            }
        }
        let parsedBytes = request.memoryBytes(bodyBytes: body.count)
        guard holdRequest(parsedBytes: parsedBytes, isLasting: request.isLasting, slot) else { return nil }
        let exchange = EtcdExchange(call, request)
        connections[slot].current.etcd = exchange
        return exchange
    }

    /// Hands the next step to the core.
    mutating func submit(_ exchange: EtcdExchange, _ slot: Int) throws(EtcdError) {
        switch exchange.request {
        case .get(let key, let isSerializable):
            request(
                .read(.record(key: ByteSlice(key)), isSerializable ? .afterOwnWrites : .current), for: slot)
        case .query(_, let isSerializable):
            request(.read(.store, isSerializable ? .afterOwnWrites : .current), for: slot)
        case .leases, .watch, .observe: request(.read(.store, .current), for: slot)
        case .nodeStatus where exchange.call != .status || core.otherLeader == nil:
            request(.status, for: slot)
        case .nodeStatus, .hash: request(.read(.store, .afterOwnWrites), for: slot)
        case .write(let transaction): request(.transact(transaction, nil), for: slot)
        case .compact(let revision): request(.compact(before: revision), for: slot)
        case .grant(let id, let ttl):
            request(.grant(LeaseRequest(id: id, ttlMilliseconds: ttl), nil), for: slot)
        case .revoke(let lease):
            let prefixes = connections[slot].security?.token?.writablePrefixes
            request(.revoke(lease: lease, within: prefixes, nil), for: slot)
        case .timeToLive(let id, _): readFromLeader(.lease(id), slot)
        case .keepAlive(let leases):
            let (count, lines) = exchange.keptAlive
            guard count < leases.count else { return respond(slot, etcd: lines) }
            readFromLeader(.keepAlive(lease: leases[count], since: arrival(slot)), slot)
        case .enqueue(let candidate): submit(candidate, exchange, slot)
        case .authenticate(let name, let password):
            guard access.credentials.tokens != nil else { throw .noAuthentication }
            guard let token = access.token(named: name, secret: password) else { throw .wrongPassword }
            connections[slot].security?.token = token
            // The secret itself is the token, so that every node knows it.
            respond(slot, etcd: etcdHeader(core.revision).token(password))
        }
    }

    // Replies ---------------------------------------------------------------------------------------------

    func etcdHeader(_ revision: Revision) -> EtcdHeader {
        EtcdHeader(
            cluster: core.cluster, member: configuration.node.rawValue, term: core.term, revision: revision)
    }

    mutating func respond(_ slot: Int, etcd message: [UInt8]) {
        respond(slot) { $0.append(etcd: message, to: &$1) }
    }

    /// Takes the result that a request of this API waits for.
    mutating func take(_ result: ServiceResult, _ exchange: EtcdExchange, _ slot: Int) {
        do throws(EtcdError) {
            switch result {
            case .record(let record, let revision, _):
                let header = etcdHeader(revision)
                let bytes = record?.valueCount ?? 0
                guard bytes >= TimeBudget.largeBytes else { return respond(slot, etcd: header.range(record)) }
                guard hasMemory(for: bytes, slot) else { return refuse(slot, .bodyMemoryFull) }
                respondLater(slot, bytes: bytes) {
                    $0.append(etcd: header.range(record), to: &$1)
                }
            case .written(let reply, let revision): try take(reply, revision, exchange, slot)
            case .store(let store, _): try take(store, exchange, slot)
            case .leases(let store, let times): try take(store, times, store.revision, exchange, slot)
            case .leaseNotFound(let revision): try take(nil, nil, revision, exchange, slot)
            case .leaderResponse(let response): try take(receipt: response, exchange, slot)
            case .status(let status):
                let header = etcdHeader(Revision(status.revision))
                guard exchange.call == .members else {
                    return respond(
                        slot, etcd: exchange.call == .alarm ? header.alarms(status) : header.status(status))
                }
                respond(slot, etcd: header.members(configuration.etcd.reachable(status.members)))
            case .failed(let failure): fail(slot, failure)
            // The others answer no step of this API, or are late.
            default: return
            }
        } catch {
            respond(slot) { $0.append(etcd: error.reported(by: exchange.call), to: &$1) }
        }
    }

    private mutating func take(
        _ reply: Reply, _ revision: Revision, _ exchange: EtcdExchange, _ slot: Int
    ) throws(EtcdError) {
        if case .enqueue(let candidate) = exchange.request {
            return try take(reply, of: candidate, exchange, slot)
        }
        let (header, call) = (etcdHeader(revision), exchange.call)
        if case .transacted(let transaction) = reply, transaction.answerBytes >= TimeBudget.largeBytes {
            if case .write(let written) = exchange.request {
                connections[slot].current.pin?.pastRevision = written.pastRevision
            }
            return respondInParts(slot, .write, bytes: transaction.answerBytes) {
                $0.parts(of: reply, to: call, header, written: revision)
            }
        }
        // The write is applied, so a lack of memory must not turn its response into a refusal.
        let start = connections[slot].outbound.bytes.count
        answer(slot).append(reply, to: call, header, written: revision, to: &connections[slot].outbound.bytes)
        endResponse(slot, from: start)
    }

    private mutating func take(_ store: Store, _ exchange: EtcdExchange, _ slot: Int) throws(EtcdError) {
        let header = etcdHeader(store.revision)
        switch exchange.request {
        case .query(let transaction, _): evaluate(transaction, exchange.call, in: store, slot)
        case .observe(let prefix) where !exchange.isStreaming:
            try EtcdCandidate.checkCount(below: prefix, in: store)
            fallthrough
        case .watch, .observe: advanceStream(to: store, exchange, slot)
        case .enqueue(let candidate): try checkPlace(of: candidate, in: store, exchange, slot)
        case .hash: respond(slot, etcd: header.hash(of: store))
        case .nodeStatus: request(.status, for: slot)
        case .leases:
            if awaitsOthers(slot) { return }
            respondInParts(slot, .read, bytes: 0) {
                $0.parts(object: header.leases(of: store), revision: nil)
            }
        case .get, .write, .compact, .grant, .revoke, .keepAlive, .timeToLive, .authenticate: return
        }
    }

    private mutating func evaluate(_ query: Transaction, _ call: EtcdCall, in store: Store, _ slot: Int) {
        if postpones(slot) { return }
        let (header, past) = (etcdHeader(store.revision), query.pastRevision)
        connections[slot].current.pin?.pastRevision = past
        // Parts take little memory, but finding the length occupies a thread that others wait for.
        let bytesMax = max(configuration.connectionBytesMax, NodeConfiguration.Defaults.connectionBytesMax)
        evaluate(
            query, in: past == nil ? store.forNewCluster() : store, answerBytesMax: bytesMax,
            scansMax: Self.threadScansMax, slot
        ) { $0.parts(of: $1, to: call, header) }
    }

    /// Takes the state of leases. Without a store, the lease of a keepalive is gone.
    private mutating func take(
        _ store: Store?, _ times: LeaseTimes?, _ revision: Revision, _ exchange: EtcdExchange, _ slot: Int
    ) throws(EtcdError) {
        let header = etcdHeader(revision)
        if case .keepAlive(let leases) = exchange.request {
            var (count, lines) = exchange.keptAlive
            exchange.progress = .none
            lines += header.keptAlive(leases[count], store?.lease(leases[count]))
            exchange.progress = .keptAlive(count: count + 1, lines: lines)
            return try submit(exchange, slot)
        }
        guard case .timeToLive(let id, let listsKeys) = exchange.request, let store, let times else { return }
        let (lease, token) = (store.lease(id), connections[slot].security?.token)
        let (state, left) = (store.forNewCluster(), times.milliseconds(id))
        respond(slot, withKeys: listsKeys ? lease?.keyCount ?? 0 : 0, isRead: true) { writer in
            let keys = listsKeys ? state.keys(of: id).filter { token?.maySee($0) ?? true } : []
            let body = header.timeToLive(id, lease, remainingMilliseconds: left, keys: keys)
            return writer.parts(object: body, revision: nil)
        }
    }
}

extension EtcdExchange {
    fileprivate var keptAlive: (count: Int, lines: [UInt8]) {
        if case .keptAlive(let count, let lines) = progress { (count, lines) } else { (0, []) }
    }
}

extension ResponseWriter {
    fileprivate func parts(
        of reply: Reply, to call: EtcdCall, _ header: EtcdHeader, written: Revision? = nil
    ) -> PartedText {
        do throws(EtcdError) {
            return parts(object: try header.parts(to: call, reply), revision: written)
        } catch {
            var response = PartedText()
            append(etcd: error.reported(by: call), to: &response.bytes)
            return response
        }
    }

    fileprivate func append(
        _ reply: Reply, to call: EtcdCall, _ header: EtcdHeader, written: Revision? = nil,
        to out: inout [UInt8]
    ) {
        do throws(EtcdError) {
            append(etcd: try header.response(to: call, reply), written: written, to: &out)
        } catch {
            append(etcd: error.reported(by: call), to: &out)
        }
    }
}
