// The requests of rast's own API become requests to the service (http-api.md §2, §5, §7).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastWire

/// The steps of calls of rast's own API. Each step leaves its call answered or waiting.
enum RestAPI {
    /// Begins a complete request, or repeats it after a change of the leader.
    static func begin(_ id: CallID, _ body: ByteSlice, _ calls: inout CallTable) {
        let action = calls[id].request.action
        if calls.service.format < .pastRevisions, let format = requiredFormat(id, body, calls) {
            return calls.ask(.requireFormat(format), for: id)
        }
        if calls.service.format < .tokens,
            action == .changeTokens || action == .revert || action == .importKeys || action == .terraform
                || calls[id].request.isHistory && action.traits.contains(.forLeader)
        {
            return calls.ask(.requireFormat(.tokens), for: id)
        }
        do throws(Refusal) {
            // The leader knows more about the members, so such a request is always forwarded.
            let isMembers = if case .members = action { true } else { false }
            if isMembers || !calls[id].request.mayRedirect && action.traits.contains(.forLeader),
                let leader = calls.forwarder.target(id, calls),
                action != .changeMembers || !calls.service.followsFirstRelease
            {
                return try forward(id, to: leader, body, &calls)
            }
            try execute(action, id, body, &calls)
        } catch {
            calls.refuse(id, error)
        }
    }

    /// An older leader would not understand such a request, and could not say what it lacks.
    private static func requiredFormat(
        _ id: CallID, _ body: ByteSlice, _ calls: borrowing CallTable
    ) -> FormatVersion? {
        if calls[id].request.action == .transaction, !calls.service.isLeader {
            return (try? transaction(id, body, calls))?.requiredFormat.map { FormatVersion($0) }
        }
        return calls[id].request.isReadingWrite ? .pastRevisions : nil
    }

    private static func forward(
        _ id: CallID, to leader: NodeID, _ body: ByteSlice, _ calls: inout CallTable
    ) throws(Refusal) {
        if calls[id].request.action == .transaction {
            do throws(Refusal) {
                let transaction = try transaction(id, body, calls)
                // This node answers it like other reads, so that no large response crosses two nodes.
                if transaction.isReadOnly { return query(transaction, id, &calls) }
            } catch {
                // Otherwise the leader's limits decide.
                if inspector(id, calls) != nil { throw error }
            }
        }
        if calls[id].request.action == .revert, try revertRequest(id, body, calls).isDryRun {
            return try revert(id, body, &calls)
        }
        if calls[id].request.action == .terraform { return try beginTerraform(id, &calls) }
        calls.forwarder.forward(id, to: leader, body, &calls)
    }

    private static func execute(
        _ action: RequestAction, _ id: CallID, _ body: ByteSlice, _ calls: inout CallTable
    ) throws(Refusal) {
        switch action {
        case .read, .list, .backup, .tokens: read(id, &calls)
        case .watch: try watch(id, &calls)
        case .put, .delete, .deleteRange: write(action, id, body, &calls)
        case .revert: try revert(id, body, &calls)
        case .importKeys: try importKeys(id, body, &calls)
        case .terraform: try beginTerraform(id, &calls)
        case .transaction:
            let transaction = try transaction(id, body, calls)
            if transaction.isReadOnly { return query(transaction, id, &calls) }
            calls.ask(.transact(transaction, calls.idempotencyKey(body, id)), for: id)
        case .grant:
            let bytes = body.bytes
            let lease = try LeaseRequest(reading: bytes.span.extracting(body.range))
            calls.ask(.grant(lease, calls.idempotencyKey(body, id)), for: id)
        case .revoke:
            let (lease, prefixes) = (calls[id].request.lease, calls[id].caller?.token?.writablePrefixes)
            if lease == 0 { return respondLeaseNotFound(id, calls.service.revision, &calls) }
            calls.ask(
                .revoke(lease: lease, within: prefixes, calls.idempotencyKey(ByteSlice([]), id)), for: id)
        case .leases, .lease: calls.readFromLeader(query(calls[id]), id)
        case .keepAlive:
            calls.readFromLeader(.keepAlive(lease: calls[id].request.lease, since: calls.arrival(id)), id)
        case .transfer:
            let bytes = body.bytes
            let member = try TransferRequest(bytes.span.extracting(body.range)).id
            calls.ask(.transferLeadership(to: member.map { NodeID($0) }), for: id)
        case .changeMembers:
            let change = try memberRequest(calls[id].request, body, calls.host)
            calls.ask(.changeMembers(change, isForced: calls[id].request.isForced), for: id)
        case .changeTokens: try changeTokens(id, body, &calls)
        case .snapshot: calls.ask(.takeSnapshot, for: id)
        case .members: calls.ask(.members, for: id)
        case .ready: calls.ask(.readiness, for: id)
        case .status: calls.ask(.status, for: id)
        case .metrics: calls.ask(.metrics, for: id)
        case .live: calls.respond(id) { $0.appendLive(to: &$1) }
        case .token:
            let token = calls[id].caller?.token
            calls.respond(id) { $0.append(token: token, to: &$1) }
        case .options(let route): calls.respond(id) { $0.appendOptions(route, to: &$1) }
        case .openapi: calls.respond(id, .openapi, calls.host.document(.openapi))
        case .dashboard:
            let policy = calls.host.document(.dashboardPolicy)
            calls.respond(id, .dashboard(policy: policy), calls.host.document(.dashboard))
        case .peer, .etcd: return
        }
    }

    // Writes ----------------------------------------------------------------------------------------------

    private static func write(
        _ action: RequestAction, _ id: CallID, _ body: ByteSlice, _ calls: inout CallTable
    ) {
        if calls[id].request.isHistory { return purge(id, &calls) }
        let contentType = calls[id].request.contentType.map { calls[id].message.slice($0) } ?? ByteSlice([])
        if calls[id].request.isReadingWrite {
            let transaction = calls[id].request.transaction(
                key: calls[id].key.copied, value: body.copied,
                contentType: contentType.copied)
            return calls.ask(.transact(transaction, calls.idempotencyKey(body, id)), for: id)
        }
        let precondition = calls[id].request.precondition
        let isPut = if case .put = action { true } else { false }
        let idempotencyKey = calls.idempotencyKey(isPut ? body : ByteSlice([]), id)
        if isPut {
            let put = PutOperation(
                key: calls[id].key, value: body, contentType: contentType, precondition: precondition,
                lifetime: calls[id].request.lifetime, idempotencyKey: idempotencyKey)
            calls.ask(.put(put), for: id)
        } else if let listing = calls[id].request.listing {
            calls.ask(.deleteRange(listing.range, idempotencyKey), for: id)
        } else {
            calls.ask(.delete(key: calls[id].key, precondition, idempotencyKey), for: id)
        }
    }

    private static func importKeys(_ id: CallID, _ body: ByteSlice, _ calls: inout CallTable) throws(Refusal)
    {
        let (bytes, limits) = (body.bytes, EtcdLimits(valueBytesMax: calls.settings.valueBytesMax))
        let keys = try KeyImport(
            reading: bytes.span.extracting(body.range), valueBytesMax: limits.valueBytesMax)
        calls.ask(.administer(.importKeys(keys)), for: id)
    }

    /// The caller, if the keys in its transaction are to be checked or recorded on this node.
    private static func inspector(_ id: CallID, _ calls: borrowing CallTable) -> Caller? {
        guard !calls[id].isFromPeer, let caller = calls[id].caller else { return nil }
        return caller.token?.isAdmin == false || calls.settings.access.isAudited ? caller : nil
    }

    /// Parses a transaction, and checks all its keys against the grants.
    static func transaction(
        _ id: CallID, _ body: ByteSlice, _ calls: borrowing CallTable
    ) throws(Refusal) -> Transaction {
        let bytes = body.bytes
        let transaction = try Transaction(
            reading: bytes.span.extracting(body.range), valueBytesMax: calls.settings.valueBytesMax)
        guard let caller = inspector(id, calls) else { return transaction }
        let permissions = Permission.all(of: transaction)
        caller.audit { $0.operations = permissions }
        caller.audit { $0.lease = transaction.attachedLeases.first?.description }
        for permission in permissions { try caller.token?.require(permission) }
        return transaction
    }

    private static func memberRequest(
        _ request: Request, _ body: ByteSlice, _ host: any FrontendHost
    ) throws(Refusal) -> MemberRequest {
        let id = NodeID(request.member)
        if request.route == .promote { return .promote(id) }
        if request.route == .demote { return .demote(id) }
        if request.route == .member { return .remove(id) }
        let bytes = body.bytes
        let new = try MemberBody(bytes.span.extracting(body.range), isReplacement: request.route == .replace)
        let urls = MemberURLs(
            client: try host.nodeURL(new.url, in: "url"),
            peer: try host.nodeURL(new.peerURL ?? new.url, in: "peerUrl"))
        if request.route == .members, let added = new.id {
            return .add(NodeID(added), urls, isVoter: new.isVoter)
        }
        return .replace(id, by: new.id.map { NodeID($0) }, urls)
    }

    // Reads -----------------------------------------------------------------------------------------------

    /// Reads with the guarantee that the client has requested.
    private static func read(_ id: CallID, _ calls: inout CallTable) {
        if let wait = calls[id].request.wait, wait.milliseconds > 0, !calls[id].hasPolled {
            return beginPoll(after: wait.after, id, &calls)
        }
        let revision = calls[id].request.revisionMin
        let guarantee: ReadGuarantee =
            if calls[id].request.consistency != .local {
                .linearizable(atLeast: revision, requestsReadIndex: !calls[id].request.mayRedirect)
            } else if let limit = calls[id].request.stalenessMax {
                .bounded(atLeast: revision, age: .milliseconds(limit))
            } else {
                .local(atLeast: revision)
            }
        calls.ask(.read(query(calls[id]), guarantee), for: id)
    }

    /// The part of the state that a call needs.
    static func query(_ call: borrowing Call) -> ReadQuery {
        switch call.request.action {
        case .read where call.request.keyOptions == nil: .record(key: call.key)
        case .backup: .backup
        case .leases: .leases
        case .lease: .lease(call.request.lease)
        default: .store
        }
    }

    /// Begins a transaction that cannot write. Its idempotency key has no effect.
    private static func query(_ transaction: Transaction, _ id: CallID, _ calls: inout CallTable) {
        calls.ask(.query(transaction, requestsReadIndex: !calls[id].request.mayRedirect), for: id)
    }

    private static func beginPoll(after known: Revision?, _ id: CallID, _ calls: inout CallTable) {
        if calls.phase.isStopping { return calls.refuse(id, .shuttingDown) }
        guard calls.holdRequest(parsedBytes: 0, isLasting: true, id) else {
            return calls.refuse(id, .bodyMemoryFull)
        }
        let mayRedirect = calls[id].request.mayRedirect
        // The revision to wait for is known, or may be this node's. Otherwise the current one is read first.
        // A client that is to go to the leader gets its redirect by that read.
        let isLocal =
            calls[id].request.consistency == .local
            || known != nil && (calls.service.isLeader || !mayRedirect)
        let guarantee: ReadGuarantee =
            isLocal
            ? .local(atLeast: Revision(0))
            : .linearizable(atLeast: Revision(0), requestsReadIndex: !mayRedirect)
        let query: ReadQuery =
            calls[id].request.listing == nil
            ? .change(key: calls[id].key, after: known) : .events(after: known)
        calls.ask(.read(query, guarantee), for: id)
    }

    /// The key has not changed after `since`, and the service knows that up to revision `known`. Of a list,
    /// the history tells the rest.
    static func poll(_ id: CallID, since: Revision, unchangedUpTo known: Revision, _ calls: inout CallTable) {
        // A request that a peer has forwarded does not wait.
        guard let wait = calls[id].request.wait, !calls[id].isFromPeer else { return endPoll(id, &calls) }
        let keys = calls[id].request.listing?.watchedKeys ?? .key(calls[id].key.copied)
        calls.watches.awaitChange(
            of: keys, after: since, unchangedUpTo: known, for: .milliseconds(wait.milliseconds), id, &calls)
    }

    /// Reads the key for the response to a long poll. The client's timeout begins here.
    static func endPoll(_ id: CallID, _ calls: inout CallTable) {
        calls[id].hasPolled = true
        calls[id].restartTimeout(at: calls.now)
        read(id, &calls)
    }

    /// Every node serves watches from its own history.
    private static func watch(_ id: CallID, _ calls: inout CallTable) throws(Refusal) {
        if calls.phase.isStopping { throw .shuttingDown }
        guard let start = calls[id].request.watch?.start else { return }
        let local = ReadGuarantee.local(atLeast: Revision(0))
        switch start {
        // Without events that were acknowledged before the request.
        case .now: calls.ask(.read(.watch(after: nil), .current), for: id)
        case .currentKeys: calls.ask(.read(.currentState, .current), for: id)
        case .after(let event): calls.ask(.read(.watch(after: event), local), for: id)
        case .resume(let event):
            // If this node has no such event, it may be behind, or the event is of another cluster.
            let isKnown = event <= .end(of: calls.service.revision)
            calls.ask(.read(.resumedWatch(after: event), isKnown ? local : .current), for: id)
        }
    }
}
