// The requests of rast's own API become requests to the service (http-api.md §2, §5, §7).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastWire

/// The state of one of the few requests of rast's own API that need any.
protocol RestHandler: CallHandler {}

extension RestHandler {
    func begin(_ call: borrowing CallContext) { RestAPI.begin(call) }
    func receive(_ result: ServiceResult, _ call: borrowing CallContext) { RestAPI.receive(result, call) }
    func changed(_ change: CallChange, _ call: borrowing CallContext) {}
    func checkRights(_ call: borrowing CallContext) throws(Refusal) { try call.caller?.requirePermission() }
}

/// The leader knows more about the members. Without its response, this node answers with its own knowledge.
private final class MemberListing: RestHandler {
    func recovers(from failure: ServiceFailure, _ call: borrowing CallContext) -> Bool {
        if case .refused = failure { return false }
        call.ask(.members)
        return true
    }
}

/// The steps of calls of rast's own API. Each step leaves its call answered or waiting.
enum RestAPI {
    /// Begins a complete request, or repeats it after a change of the leader.
    static func begin(_ call: borrowing CallContext) {
        let action = call.request.action
        do throws(Refusal) {
            if !call.request.mayRedirect, action.traits.contains(.forLeader), let leader = call.otherLeader {
                return try forward(to: leader, call)
            }
            try execute(action, call)
        } catch {
            call.refuse(error)
        }
    }

    private static func forward(to leader: NodeID, _ call: borrowing CallContext) throws(Refusal) {
        var itemCount = 1
        var scope: WriteScope?
        if call.request.action == .transaction {
            do throws(Refusal) {
                let transaction = try transaction(call)
                // This node answers it like other reads, so that no large response crosses two nodes.
                if transaction.isReadOnly { return query(transaction, call) }
                itemCount = transaction.itemCount
                scope = transaction.scope
            } catch {
                // Otherwise the leader's limits decide.
                if inspector(call) != nil { throw error }
            }
        }
        if call.request.action == .revert, try isDryRun(call) { return try revert(call) }
        if call.request.action == .terraform { return try beginTerraform(call) }
        if scope == nil { scope = try Self.scope(call) }
        call.forward(
            to: leader, call.body, forwardingKind(of: call.request), itemCount: itemCount, scope: scope)
    }

    /// The scope of a write other than a transaction.
    private static func scope(_ call: borrowing CallContext) throws(Refusal) -> WriteScope? {
        switch call.request.action {
        case .deleteRange where !call.request.isHistory:
            call.request.listing.map { .deletion(of: [$0.range]) }
        case .revoke: .revocation(lease: call.request.lease)
        case .revert: try revertScope(call)
        default: nil
        }
    }

    private static func forwardingKind(of request: Request) -> Forwarding.Kind {
        if request.action.traits.contains(.read) { return .repeatable }
        // Only the leader has the secret of a new token. The other two have no command.
        let isLeadersOwn =
            request.route == .tokens || request.action == .changeMembers || request.action == .transfer
        return isLeadersOwn ? .untraceable : .write
    }

    private static func execute(_ action: RequestAction, _ call: borrowing CallContext) throws(Refusal) {
        switch action {
        case .read, .list, .usage, .clientUsage, .backup, .tokens, .quotas, .undoCheck:
            guard let wait = call.request.wait, wait.milliseconds > 0 else { return read(call) }
            LongPoll(wait).begin(call)
        case .watch: RestWatch.begin(call)
        case .lock: try LockCall.start(call)
        case .put, .delete, .deleteRange: write(action, call)
        case .revert: try revert(call)
        case .importKeys: try importKeys(call)
        case .terraform: try beginTerraform(call)
        case .transaction:
            let transaction = try transaction(call)
            if transaction.isReadOnly { return query(transaction, call) }
            call.write(.transact(transaction.requiringKeptKeys(), call.idempotencyKey(call.body)))
        case .grant:
            let (body, bytes) = (call.body, call.body.bytes)
            let lease = try LeaseRequest(reading: bytes.span.extracting(body.range))
            call.write(.grant(lease, call.idempotencyKey(body)))
        case .revoke:
            let (lease, prefixes) = (call.request.lease, call.caller?.token?.writablePrefixes)
            if lease == 0 { return respondLeaseNotFound(call.service.revision, call) }
            call.write(.revoke(lease: lease, within: prefixes, call.idempotencyKey(ByteSlice([]))))
        case .leases, .lease, .lockState: call.ask(.read(query(call), .onLeader))
        case .keepAlive:
            call.write(.read(.keepAlive(lease: call.request.lease, since: call.arrival), .onLeader))
        case .transfer:
            let (body, bytes) = (call.body, call.body.bytes)
            let member = try TransferRequest(bytes.span.extracting(body.range)).id
            call.write(.transferLeadership(to: member.map { NodeID($0) }))
        case .changeMembers:
            let change = try memberRequest(call.request, call.body, call.host)
            call.write(.changeMembers(change, isForced: call.request.isForced))
        case .changeTokens: try changeTokens(call)
        case .changeQuota: try changeQuota(call)
        case .snapshot: call.write(.takeSnapshot)
        case .members: listMembers(call)
        case .ready: call.ask(call.request.probe.concernsRole ? .status : .readiness)
        case .status: call.ask(.status)
        case .metrics: call.ask(.metrics)
        case .live:
            let probe = call.request.probe
            call.respond { $0.append(probe.liveness, isVerbose: probe.isVerbose, to: &$1) }
        case .token:
            let token = call.caller?.token
            call.respond { $0.append(token: token, to: &$1) }
        case .options(let route): call.respond { $0.appendOptions(route, to: &$1) }
        case .openapi: call.respond(.openapi, call.host.document(.openapi))
        case .dashboard:
            let policy = call.host.document(.dashboardPolicy)
            call.respond(.dashboard(policy: policy), call.host.document(.dashboard))
        case .peer, .etcd: return
        }
    }

    private static func listMembers(_ call: borrowing CallContext) {
        if let obstacle = call.service.unknownMembers { return call.fail(.noLeader(obstacle)) }
        guard let leader = call.otherLeader else { return call.ask(.members) }
        call.handler = MemberListing()
        call.forward(to: leader, call.body, .repeatable)
    }

    // Writes ----------------------------------------------------------------------------------------------

    private static func write(_ action: RequestAction, _ call: borrowing CallContext) {
        if call.request.isHistory { return purge(call) }
        let body = call.body
        let contentType = call.request.contentType.map { call.message.slice($0) } ?? ByteSlice([])
        let isExpiryChange = call.request.isExpiryChange
        if isExpiryChange, body.count > 0 { return call.refuse(.valueInExpiryChange) }
        if isExpiryChange || call.request.isReadingWrite {
            let transaction = call.request.transaction(
                key: call.key.copied, value: body.copied,
                contentType: contentType.copied)
            return call.write(.transact(transaction, call.idempotencyKey(body)))
        }
        let precondition = call.request.writePrecondition
        let isPut = if case .put = action { true } else { false }
        let idempotencyKey = call.idempotencyKey(isPut ? body : ByteSlice([]))
        if isPut {
            let put = PutOperation(
                key: call.key, value: body, contentType: contentType, precondition: precondition,
                lifetime: call.request.lifetime, idempotencyKey: idempotencyKey)
            call.write(.put(put))
        } else if let listing = call.request.listing {
            call.write(.deleteRange(listing.range, idempotencyKey))
        } else {
            call.write(.delete(key: call.key, precondition, idempotencyKey))
        }
    }

    private static func importKeys(_ call: borrowing CallContext) throws(Refusal) {
        let body = call.body
        let (bytes, limits) = (body.bytes, EtcdLimits(valueBytesMax: call.settings.valueBytesMax))
        let keys = try KeyImport(
            reading: bytes.span.extracting(body.range), valueBytesMax: limits.valueBytesMax)
        call.write(.administer(.importKeys(keys)))
    }

    /// The caller, if the keys in its transaction are to be checked or recorded on this node.
    private static func inspector(_ call: borrowing CallContext) -> Caller? {
        guard !call.isFromPeer, let caller = call.caller else { return nil }
        return caller.token?.isAdmin == false || call.settings.access.isAudited ? caller : nil
    }

    /// Parses a transaction, and checks all its keys against the grants.
    static func transaction(_ call: borrowing CallContext) throws(Refusal) -> Transaction {
        let (body, bytes) = (call.body, call.body.bytes)
        let transaction = try Transaction(
            reading: bytes.span.extracting(body.range), valueBytesMax: call.settings.valueBytesMax)
        guard let caller = inspector(call) else { return transaction }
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
    static func read(_ call: borrowing CallContext) {
        let revision = call.request.revisionMin
        let guarantee: ReadGuarantee =
            if call.request.consistency != .local {
                .linearizable(atLeast: revision, requestsReadIndex: !call.request.mayRedirect)
            } else if let limit = call.request.stalenessMax {
                .bounded(atLeast: revision, age: .milliseconds(limit))
            } else {
                .local(atLeast: revision)
            }
        call.ask(.read(query(call), guarantee))
    }

    /// Reads once more for a response that was postponed.
    static func readAgain(_ call: borrowing CallContext) {
        guard call.request.action != .metrics else { return call.ask(.metrics) }
        call.ask(.read(query(call), .confirmed(isLocal: call.request.consistency == .local)))
    }

    /// The part of the state that a call needs.
    private static func query(_ call: borrowing CallContext) -> ReadQuery {
        switch call.request.action {
        case .read where call.request.keyOptions == nil: .record(key: call.key)
        case .backup: .backup
        case .leases, .lockState: .leases
        case .lease: .lease(call.request.lease)
        default: .store
        }
    }

    /// Begins a transaction that cannot write. Its idempotency key has no effect.
    private static func query(_ transaction: Transaction, _ call: borrowing CallContext) {
        call.ask(.query(transaction, requestsReadIndex: !call.request.mayRedirect))
    }
}
