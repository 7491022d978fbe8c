// Requests of etcd's API become requests to the service, and its replies become responses (decision 17).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastIO
internal import RastKeyValue
internal import RastService
internal import RastWire

/// The steps of calls of etcd's API. Each step leaves its call answered or waiting.
enum EtcdAPI {
    // Requests --------------------------------------------------------------------------------------------

    /// Begins a complete request, or repeats its current step after a change of the leader.
    static func begin(_ id: CallID, _ body: ByteSlice, _ calls: inout CallTable) {
        guard let call = calls[id].request.etcdCall else {
            if calls[id].request.route == .health { return calls.ask(.readiness, for: id) }
            return respond(id, etcd: EtcdResponses.version, &calls)
        }
        if calls[id].stream?.requiresLeader == true, calls[id].etcd == nil, !calls.service.hasLeader {
            return respond(id, .noLeader, &calls)
        }
        do throws(EtcdError) {
            guard let exchange = try etcdExchange(call, body, id, &calls) else { return }
            if calls[id].isDuplex, !exchange.isOpen { return open(exchange, id, &calls) }
            guard exchange.needsLeader else { return try submit(exchange, id, &calls) }
            // A leader of an older format may not know this API.
            let format: FormatVersion = calls[id].message.isGRPC ? .tokens : .pastRevisions
            if calls.service.format < format { return calls.ask(.requireFormat(format), for: id) }
            if let leader = calls.forwarder.target(id, calls) {
                return calls.forwarder.forward(id, to: leader, body, &calls)
            }
            try submit(exchange, id, &calls)
        } catch {
            respond(id, error.reported(by: call), &calls)
        }
    }

    /// The exchange under way. For a new one, this parses the body, and checks its keys against the grants.
    /// Nil if the request is refused.
    private static func etcdExchange(
        _ call: EtcdCall, _ body: ByteSlice, _ id: CallID, _ calls: inout CallTable
    ) throws(EtcdError) -> EtcdExchange? {
        if let exchange = calls[id].etcd { return exchange }
        let (bytes, coding) = (body.bytes, calls[id].coding)
        let request = try EtcdRequest(
            call, body: bytes.span.extracting(body.range), coding: coding,
            limits: EtcdLimits(valueBytesMax: calls.settings.valueBytesMax))
        do throws(Refusal) {
            if !calls[id].isFromPeer, let caller = calls[id].caller {
                caller.unaudited?.lease = request.lease.map { "\(Int64(bitPattern: $0))" }
                try calls.authorize(request, call, caller)
            }
            let parsedBytes = request.memoryBytes(bodyBytes: body.count, coding: coding)
            guard calls.holdRequest(parsedBytes: parsedBytes, isLasting: request.isLasting, id) else {
                throw .bodyMemoryFull
            }
        } catch {
            guard error.deniesAccess else {
                calls.refuse(id, error)
                return nil
            }
            calls[id].caller?.unaudited?.isDenied = true
            throw .permissionDenied
        }
        let exchange = EtcdExchange(call, request)
        calls[id].etcd = exchange
        return exchange
    }

    /// Hands the next step to the service.
    static func submit(_ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable) throws(EtcdError) {
        switch exchange.request {
        case .get(let key, let isSerializable):
            calls.ask(
                .read(.record(key: ByteSlice(key)), isSerializable ? .afterOwnWrites : .current), for: id)
        case .query(_, let isSerializable):
            calls.ask(.read(.store, isSerializable ? .afterOwnWrites : .current), for: id)
        case .leases, .watch, .observe: calls.ask(.read(.store, .current), for: id)
        case .nodeStatus where exchange.call != .status || calls.service.otherLeader == nil:
            calls.ask(.status, for: id)
        case .nodeStatus, .hash: calls.ask(.read(.store, .afterOwnWrites), for: id)
        case .put(let key, let value, let lifetime):
            let put = PutOperation(
                key: ByteSlice(key), value: ByteSlice(value), lifetime: lifetime, idempotencyKey: nil)
            calls.ask(.put(put), for: id)
        case .write(let transaction): calls.ask(.transact(transaction, nil), for: id)
        case .compact(let revision): calls.ask(.administer(.compact(before: revision)), for: id)
        case .grant(let lease, let ttl):
            calls.ask(.grant(LeaseRequest(id: lease, ttlMilliseconds: ttl), nil), for: id)
        case .revoke(let lease):
            let prefixes = calls[id].caller?.token?.writablePrefixes
            calls.ask(.revoke(lease: lease, within: prefixes, nil), for: id)
        case .timeToLive(let lease, _): calls.readFromLeader(.lease(lease), id)
        case .keepAlive(let leases):
            let (count, lines) = exchange.keptAlive
            guard count < leases.count else {
                return exchange.isOpen ? send(keptAlive: lines, id, &calls) : respond(id, etcd: lines, &calls)
            }
            calls.readFromLeader(.keepAlive(lease: leases[count], since: calls.arrival(id)), id)
        case .enqueue(let candidate): submit(candidate, exchange, id, &calls)
        case .authenticate(let name, let password):
            guard let token = calls.access.token(named: name, secret: password) else {
                if calls.mayAskForTokens(after: .unknownToken, id) { return calls.askForTokens(id) }
                guard calls.access.requiresTokens else { throw .noAuthentication }
                calls[id].caller?.unaudited?.isDenied = true
                throw .wrongPassword
            }
            calls[id].caller?.token = token
            // The secret itself is the token, so that every node knows it.
            respond(id, etcd: Self.header(calls.service.revision, id, calls).token(password), &calls)
        }
    }

    // Replies ---------------------------------------------------------------------------------------------

    static func header(_ revision: Revision, _ id: CallID, _ calls: borrowing CallTable) -> EtcdResponses {
        EtcdResponses(
            calls[id].coding, cluster: calls.service.cluster, member: calls.settings.node.rawValue,
            term: calls.service.term,
            revision: revision)
    }

    static func respond(_ id: CallID, etcd message: [UInt8], _ calls: inout CallTable) {
        calls.respond(id) { $0.append(etcd: message, to: &$1) }
    }

    private static func respond(_ id: CallID, _ error: EtcdError, _ calls: inout CallTable) {
        if calls[id].etcd?.isStreaming == true { return calls.endMessages(id, error) }
        calls.respond(id) { $0.append(etcd: error, to: &$1) }
    }

    /// Takes the result that a request of this API waits for.
    static func receive(
        _ result: ServiceResult, _ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable
    ) {
        do throws(EtcdError) {
            switch result {
            case .record(let record, let revision, _):
                let header = Self.header(revision, id, calls)
                let bytes = record?.valueCount ?? 0
                guard bytes >= TimeBudget.largeBytes else {
                    return respond(id, etcd: header.range(record), &calls)
                }
                guard calls.hasMemory(for: bytes, id) else { return calls.refuse(id, .bodyMemoryFull) }
                calls.respondLater(id, bytes: bytes) {
                    $0.append(etcd: header.range(record), to: &$1)
                }
            case .written(let reply, let revision): try receive(reply, revision, exchange, id, &calls)
            case .store(let store, _): try receive(store, exchange, id, &calls)
            case .leases(let store, let times):
                try receive(store, times, store.revision, exchange, id, &calls)
            case .leaseNotFound(let revision): try receive(nil, nil, revision, exchange, id, &calls)
            case .leaderResponse(let response): try receive(receipt: response, exchange, id, &calls)
            case .status(let status):
                let header = Self.header(Revision(status.revision), id, calls)
                guard exchange.call == .members else {
                    return respond(
                        id, etcd: exchange.call == .alarm ? header.alarms(status) : header.status(status),
                        &calls)
                }
                respond(id, etcd: header.members(calls.host.etcdMembers(status.members)), &calls)
            // The others answer no step of this API, or are late.
            default: return
            }
        } catch {
            respond(id, error.reported(by: exchange.call), &calls)
        }
    }

    private static func receive(
        _ reply: Reply, _ revision: Revision, _ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable
    ) throws(EtcdError) {
        if case .leaseForbidden = reply { return calls.refuse(id, .leaseForbidden) }
        if case .enqueue(let candidate) = exchange.request {
            return try receive(reply, of: candidate, exchange, id, &calls)
        }
        let (header, call) = (Self.header(revision, id, calls), exchange.call)
        if case .transacted(let transaction) = reply, transaction.answerBytes >= TimeBudget.largeBytes {
            if case .write(let written) = exchange.request {
                calls[id].pin?.pastRevision = written.pastRevision
            }
            return calls.respondInParts(id, .write, bytes: transaction.answerBytes) {
                $0.parts(of: reply, to: call, header, written: revision)
            }
        }
        calls.acknowledge(id) { $0.append(reply, to: call, header, written: revision, to: &$1) }
    }

    private static func receive(
        _ store: Store, _ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable
    ) throws(EtcdError) {
        let header = Self.header(store.revision, id, calls)
        switch exchange.request {
        case .query(let transaction, _): evaluate(transaction, exchange.call, in: store, id, &calls)
        case .observe(let prefix) where !exchange.isStreaming:
            try EtcdCandidate.checkCount(below: prefix, in: store)
            fallthrough
        case .watch, .observe: advanceStream(to: store, exchange, id, &calls)
        case .enqueue(let candidate): try checkPosition(of: candidate, in: store, exchange, id, &calls)
        case .hash: respond(id, etcd: header.hash(of: store), &calls)
        case .nodeStatus: calls.ask(.status, for: id)
        case .leases:
            if calls.scheduler.awaitsOthers(id, &calls) { return }
            calls.respondInParts(id, .read, bytes: 0) {
                $0.parts(etcd: header.leases(of: store))
            }
        case .get, .put, .write, .compact, .grant, .revoke, .keepAlive, .timeToLive, .authenticate: return
        }
    }

    private static func evaluate(
        _ query: Transaction, _ call: EtcdCall, in store: Store, _ id: CallID, _ calls: inout CallTable
    ) {
        if calls.scheduler.postpones(id, &calls) { return }
        let (header, past) = (Self.header(store.revision, id, calls), query.pastRevision)
        calls[id].pin?.pastRevision = past
        calls.evaluate(
            query, in: past == nil ? store.forNewCluster() : store,
            answerBytesMax: EtcdLimits.queryAnswerBytesMax,
            scansMax: 50_000_000, id
        ) { $0.parts(of: $1, to: call, header) }
    }

    /// Takes the state of leases. Without a store, the lease of a keepalive is gone.
    private static func receive(
        _ store: Store?, _ times: LeaseTimes?, _ revision: Revision, _ exchange: EtcdExchange, _ id: CallID,
        _ calls: inout CallTable
    ) throws(EtcdError) {
        let header = Self.header(revision, id, calls)
        if case .keepAlive(let leases) = exchange.request {
            var (count, lines) = exchange.keptAlive
            exchange.progress = .none
            lines += header.keptAlive(leases[count], store?.lease(leases[count]))
            exchange.progress = .keptAlive(count: count + 1, lines: lines)
            return try submit(exchange, id, &calls)
        }
        guard case .timeToLive(let number, let listsKeys) = exchange.request, let store, let times else {
            return
        }
        let (lease, token) = (store.lease(number), calls[id].caller?.token)
        let (state, left) = (store.forNewCluster(), times.milliseconds(number))
        calls.respond(id, withKeys: listsKeys ? lease?.keyCount ?? 0 : 0, isRead: true) { writer in
            let keys = listsKeys ? state.keys(of: number).filter { token?.maySee($0) ?? true } : []
            let body = header.timeToLive(number, lease, remainingMilliseconds: left, keys: keys)
            return writer.parts(etcd: body)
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
        of reply: Reply, to call: EtcdCall, _ header: EtcdResponses, written: Revision? = nil
    ) -> PartedText {
        do throws(EtcdError) {
            return parts(etcd: try header.parts(to: call, reply), written: written)
        } catch {
            var response = PartedText()
            append(etcd: error.reported(by: call), to: &response.bytes)
            return response
        }
    }

    fileprivate func append(
        _ reply: Reply, to call: EtcdCall, _ header: EtcdResponses, written: Revision? = nil,
        to out: inout [UInt8]
    ) {
        do throws(EtcdError) {
            append(etcd: try header.response(to: call, reply), written: written, to: &out)
        } catch {
            append(etcd: error.reported(by: call), to: &out)
        }
    }
}
