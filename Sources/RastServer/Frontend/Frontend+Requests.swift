// Complete requests are answered at once, or handed to the core (Interface §2, §5, §7).
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastReplica
internal import RastService
internal import RastWire

extension Frontend {
    // Before the body -------------------------------------------------------------------------------------

    /// A head is complete: the request is checked before its body is read.
    mutating func beginRequest(_ slot: Int) -> NextStep {
        do throws(Refusal) {
            let bytes = connections[slot].inbound.bytes
            let isForwarded = connections[slot].origin != nil
            let caller = isForwarded ? nil : connections[slot].security
            if let caller { try authenticate(slot, caller) }
            if isForwarded { try adoptForwardedToken(slot) }
            connections[slot].current.request = try Request(
                connections[slot].current.parser.head,
                in: bytes.span.extracting(connections[slot].inbound.unread),
                limits: isForwarded ? limits.forwardedRequests : limits.requests, scratch: &scratch)
            if let caller { try authorize(slot, caller) }
            if connections[slot].isReserved, !leavesReserve(slot),
                !connections[slot].current.request.action.isServedBeyondLimit
            {
                throw .tooManyConnections
            }
            if connections[slot].current.parser.head.framing == .chunked {
                let bytesMax = connections[slot].current.request.bodyBytesMax
                connections[slot].current.decoder = BodyDecoder(.chunked, bodyBytesMax: bytesMax)
                connections[slot].current.decodedBytes = connections[slot].current.parser.head.count
            }
            connections[slot].current.hasRequest = true
            if connections[slot].current.parser.head.expectation == .continue {
                return checkExpectation(
                    slot, connections[slot].current.parser.head, connections[slot].current.request)
            }
            return .next
        } catch {
            refuse(slot, error, closing: connections[slot].isReserved || error.code == .tlsRequired)
            return .next
        }
    }

    /// The client waits for `100 Continue` before it sends its body (RFC 9110 §10.1.1). It may be refused
    /// first, so that it need not send all of it.
    private mutating func checkExpectation(_ slot: Int, _ head: RequestHead, _ request: Request) -> NextStep {
        guard connections[slot].awaitsContinue else { return .next }
        if request.action.isForLeader, !core.isLeader, forwardingTarget(slot) == nil {
            // There is no leader to forward the request to, and the core explains why.
            self.request(.offer(key: connections[slot].key, valueBytes: 0), for: slot)
            return .wait
        }
        if request.action == .put, core.isLeader, core.lacksDiskSpace {
            refuse(slot, .diskFull)
            return .next
        }
        if case .length(let length) = head.framing, request.action == .put, request.idempotencyKey == nil,
            core.isLeader
        {
            self.request(.offer(key: connections[slot].key, valueBytes: length), for: slot)
            return .wait
        }
        inviteBody(slot)
        return .next
    }

    /// Sends `100 Continue`, if there is memory for the body.
    mutating func inviteBody(_ slot: Int) {
        if case .length(let length) = connections[slot].current.parser.head.framing,
            length > BufferPool.bufferBytes, !hasMemory(for: length, slot)
        {
            refuse(slot, .bodyMemoryFull)
            return
        }
        connections[slot].state = .body
        connections[slot].appendContinue()
        flushLater(slot)
    }

    // Dispatch --------------------------------------------------------------------------------------------

    /// The request is complete.
    mutating func dispatch(_ slot: Int, _ body: ByteSlice) -> NextStep {
        guard connections[slot].current.hasRequest else {
            finishRequest(slot)
            return .next
        }
        let action = connections[slot].current.request.action
        if case .peer(let call) = action {
            if !seat.isOnCoreThread {
                schedule.departing.append(connections.token(at: slot))
            } else if verifiesProof(slot, body) {
                submit(call, body, slot)
            }
            return .wait
        }
        // Responses go out in the order of the requests.
        if !connections[slot].peerRequests.isEmpty { return .wait }
        if core.format < .pastRevisions, needsThirdFormat(slot, body) {
            request(.requireFormat(.pastRevisions), for: slot)
            return .next
        }
        if action == .members || action.isForLeader && !connections[slot].current.request.mayRedirect,
            let leader = forwardingTarget(slot), action != .changeMembers || !core.followsFirstRelease
        {
            // (The leader knows more about the members, so such a request is always forwarded.)
            forward(slot, to: leader, body)
            return .next
        }
        execute(action, slot, body)
        return .next
    }

    /// An older leader would not understand such a request, and could not say what it lacks.
    private func needsThirdFormat(_ slot: Int, _ body: ByteSlice) -> Bool {
        let request = connections[slot].current.request
        if request.action == .transaction, !core.isLeader {
            return (try? authorizedTransaction(slot, body))?.needsThirdFormat == true
        }
        return request.isReadingWrite
    }

    private mutating func execute(_ action: RequestAction, _ slot: Int, _ body: ByteSlice) {
        switch action {
        case .read, .list, .backup: read(slot)
        case .watch: openWatch(slot)
        case .etcd: dispatchEtcd(slot, body)
        case .put where connections[slot].current.request.isReadingWrite,
            .delete where connections[slot].current.request.isReadingWrite,
            .deleteRange where connections[slot].current.request.isReadingWrite:
            writeAndRead(slot, body)
        case .put: put(slot, body)
        case .delete:
            let precondition = connections[slot].current.request.precondition
            let idempotencyKey = connections[slot].idempotencyKey(ByteSlice([]))
            request(.delete(key: connections[slot].key, precondition, idempotencyKey), for: slot)
        case .transaction, .deleteRange, .grant, .revoke: write(action, slot, body)
        case .leases, .lease: readFromLeader(query(slot), slot)
        case .keepAlive:
            let lease = connections[slot].current.request.lease
            readFromLeader(.keepAlive(lease: lease, since: arrival(slot)), slot)
        case .transfer: transferLeadership(slot, body)
        case .changeMembers: changeMembers(slot, body)
        case .snapshot: request(.takeSnapshot, for: slot)
        case .members: request(.members, for: slot)
        case .ready: request(.readiness, for: slot)
        case .status: request(.status, for: slot)
        case .metrics: request(.metrics, for: slot)
        case .live: respond(slot) { $0.appendLive(to: &$1) }
        case .token: respondToken(slot)
        case .options(.peer(let call)): respondToChallenge(slot, .peer(call))
        case .options(let route): respond(slot) { $0.appendOptions(route, to: &$1) }
        case .openapi: respond(slot, .openapi, .openapi)
        case .dashboard:
            respond(slot, .dashboard(policy: EmbeddedDocument.dashboardPolicy.bytes), .dashboard)
        case .peer: break
        }
    }

    /// Hands the request under way to the core, and waits for the reply.
    mutating func request(_ operation: ServiceOperation, for slot: Int) {
        connections[slot].state = .waiting
        send(operation, for: slot)
    }

    mutating func send(_ operation: ServiceOperation, for slot: Int) {
        let timeout = Interval.milliseconds(connections[slot].current.remainingMilliseconds(at: now))
        requests.append(
            ServiceRequest(
                ticket: connections.token(at: slot), deadline: Instant(nanoseconds: now) + timeout,
                operation: operation))
    }

    // Writes ----------------------------------------------------------------------------------------------

    private mutating func put(_ slot: Int, _ body: ByteSlice) {
        let contentType = connections[slot].current.request.contentType.map { connections[slot].slice($0) }
        let put = PutOperation(
            key: connections[slot].key, value: body, contentType: contentType ?? ByteSlice([]),
            precondition: connections[slot].current.request.precondition,
            lifetime: connections[slot].current.request.lifetime,
            idempotencyKey: connections[slot].idempotencyKey(body))
        request(.put(put), for: slot)
    }

    private mutating func writeAndRead(_ slot: Int, _ body: ByteSlice) {
        let asked = connections[slot].current.request
        let transaction = asked.transaction(
            key: connections[slot].decodedKey, value: Array(body.bytes[body.range]),
            contentType: connections[slot].copy(asked.contentType ?? 0..<0))
        request(.transact(transaction, connections[slot].idempotencyKey(body)), for: slot)
    }

    /// Writes whose body is parsed, or that concern many keys.
    private mutating func write(_ action: RequestAction, _ slot: Int, _ body: ByteSlice) {
        let hasBody = action == .transaction || action == .grant
        let idempotencyKey = connections[slot].idempotencyKey(hasBody ? body : ByteSlice([]))
        let (lease, listing) = (
            connections[slot].current.request.lease, connections[slot].current.request.listing
        )
        let bytes = body.bytes
        do throws(Refusal) {
            switch action {
            case .transaction:
                let transaction = try authorizedTransaction(slot, body)
                if transaction.isReadOnly { return query(transaction, slot) }
                request(.transact(transaction, idempotencyKey), for: slot)
            case .grant:
                request(
                    .grant(try LeaseRequest(reading: bytes.span.extracting(body.range)), idempotencyKey),
                    for: slot)
            case .revoke where lease == 0: respondLeaseNotFound(slot, core.revision)
            case .revoke:
                let prefixes = connections[slot].security?.token?.writablePrefixes
                request(.revoke(lease: lease, within: prefixes, idempotencyKey), for: slot)
            default: if let listing { request(.deleteRange(listing.range, idempotencyKey), for: slot) }
            }
        } catch {
            refuse(slot, error)
        }
    }

    private mutating func changeMembers(_ slot: Int, _ body: ByteSlice) {
        let (asked, bytes) = (connections[slot].current.request, body.bytes)
        do throws(Refusal) {
            let change = try MemberRequest(asked, body: bytes.span.extracting(body.range))
            request(.changeMembers(change, isForced: asked.isForced), for: slot)
        } catch {
            refuse(slot, error)
        }
    }

    private mutating func transferLeadership(_ slot: Int, _ body: ByteSlice) {
        let bytes = body.bytes
        do throws(Refusal) {
            let id = try TransferRequest(bytes.span.extracting(body.range)).id
            request(.transferLeadership(to: id.map { NodeID($0) }), for: slot)
        } catch {
            refuse(slot, error)
        }
    }

    // Reads -----------------------------------------------------------------------------------------------

    mutating func read(_ slot: Int) {
        if beginPoll(slot) { return }
        read(query(slot), slot)
    }

    /// Begins a long poll if the request is one. Answers whether it is.
    private mutating func beginPoll(_ slot: Int) -> Bool {
        guard let wait = connections[slot].current.request.wait, wait.milliseconds > 0,
            !connections[slot].current.hasPolled
        else { return false }
        if isStopping || !holdRequest(parsedBytes: 0, isLasting: true, slot) {
            refuse(slot, isStopping ? .shuttingDown : .bodyMemoryFull)
            return true
        }
        let mayRedirect = connections[slot].current.request.mayRedirect
        // The revision to wait for is known, or may be this node's. Otherwise the current one is read first.
        // A client that is to go to the leader gets its redirect by that read.
        let isLocal =
            connections[slot].current.request.consistency == .local
            || wait.after != nil && (core.isLeader || !mayRedirect)
        let guarantee =
            isLocal
            ? ReadGuarantee.local(atLeast: Revision(0))
            : .linearizable(atLeast: Revision(0), requestsReadIndex: !mayRedirect)
        let query =
            connections[slot].current.request.listing == nil
            ? ReadQuery.change(key: connections[slot].key, after: wait.after) : .events(after: wait.after)
        request(.read(query, guarantee), for: slot)
        return true
    }

    /// The part of the state that the request under way needs.
    private func query(_ slot: Int) -> ReadQuery {
        let action = connections[slot].current.request.action
        if action == .backup { return .backup }
        if action == .leases { return .leases }
        if action == .lease { return .lease(connections[slot].current.request.lease) }
        guard case .read = action, connections[slot].current.request.keyOptions == nil else { return .store }
        return .record(key: connections[slot].key)
    }

    /// Reads with the guarantee that the client has requested.
    private mutating func read(_ query: ReadQuery, _ slot: Int) {
        let revision = connections[slot].current.request.revisionMin
        if connections[slot].current.request.consistency == .local {
            if let limit = connections[slot].current.request.stalenessMax {
                return request(
                    .read(query, .bounded(atLeast: revision, age: .milliseconds(limit))), for: slot)
            }
            return request(.read(query, .local(atLeast: revision)), for: slot)
        }
        let guarantee = ReadGuarantee.linearizable(
            atLeast: revision, requestsReadIndex: !connections[slot].current.request.mayRedirect)
        request(.read(query, guarantee), for: slot)
    }

    /// When a keepalive has arrived. The core may have granted its lease since an I/O thread read the clock.
    func arrival(_ slot: Int) -> Instant {
        let isExact = seat.isOnCoreThread || connections[slot].current.heldAt != 0
        return Instant(nanoseconds: isExact ? connections[slot].current.startedAt : monotonicNanoseconds())
    }

    /// Reads what only the leader knows.
    mutating func readFromLeader(_ query: ReadQuery, _ slot: Int) {
        request(.read(query, .linearizable(atLeast: Revision(0), requestsReadIndex: false)), for: slot)
    }

    // Large responses -------------------------------------------------------------------------------------

    /// Leaves a large response to a later iteration if this one has no time for it. Answers whether it does.
    ///
    /// The state is read again then. It is newer, so the response is still linearizable.
    mutating func postpones(_ slot: Int) -> Bool {
        guard budget.isSpent else { return false }
        connections[slot].state = .waiting
        schedule.postponed.append(connections.token(at: slot))
        return true
    }

    /// Whether the client's timeout is over. That of a transaction does not cover its response, whether it
    /// writes or not.
    func isTimedOut(_ slot: Int) -> Bool {
        if connections[slot].current.request.action == .transaction { return false }
        let milliseconds = connections[slot].current.request.timeoutMilliseconds
        return connections[slot].current.startedAt + milliseconds * 1_000_000 <= now
    }

    /// Continues with the oldest postponed responses. Further ones follow once the core has replied.
    mutating func resumePostponed() {
        guard schedule.postponed.isDue else { return }
        // An I/O thread resumes several, because it waits for the replies.
        let countMax = seat.isOnCoreThread ? 1 : 16
        while schedule.postponed.resumed.count < countMax, let token = schedule.postponed.popFirst() {
            guard connections.contains(token) else { continue }
            let slot = Int(token.slot)
            guard connections[slot].isWaiting, connections[slot].current.hasRequest else { continue }
            let request = connections[slot].current.request
            if isTimedOut(slot) {
                fail(slot, .timedOut(.notApplied))
                continue
            }
            if request.action == .metrics {
                send(.metrics, for: slot)
            } else {
                let isLocal = request.consistency == .local
                send(.read(query(slot), .confirmed(isLocal: isLocal)), for: slot)
            }
            schedule.postponed.resumed.append(token)
        }
    }

    // Forwarding ------------------------------------------------------------------------------------------

    /// The leader that executes the request on behalf of this node, which does not lead. A request that was
    /// forwarded already goes no further.
    func forwardingTarget(_ slot: Int) -> NodeID? {
        // A leader of an older format would ignore the grants of a revocation. The core explains that.
        if core.format < .restrictedRevoke, connections[slot].current.request.action == .revoke,
            connections[slot].security?.token?.writablePrefixes != nil
        {
            return nil
        }
        return connections[slot].origin == nil ? core.otherLeader : nil
    }

    /// Has the leader execute a request, once (Interface §5, rule 18).
    mutating func forward(_ slot: Int, to leader: NodeID, _ body: ByteSlice) {
        if connections[slot].current.request.action == .transaction {
            do throws(Refusal) {
                let transaction = try authorizedTransaction(slot, body)
                // This node answers it like other reads, so that no large response crosses two nodes.
                if transaction.isReadOnly { return query(transaction, slot) }
            } catch {
                // Otherwise the leader's limits decide.
                if inspectsTransaction(slot) { return refuse(slot, error) }
            }
        }
        let milliseconds = connections[slot].current.remainingMilliseconds(at: now)
        let request = connections[slot].forwardedRequest(body)
        send(.forward(request: request, to: leader, timeout: .milliseconds(milliseconds)), for: slot)
        connections[slot].state = .forwarded(to: leader)
        // The leader observes the client's timeout. This node waits a little longer for its response.
        setDeadline(slot, after: .milliseconds(milliseconds + Self.forwardingGraceMilliseconds))
    }
    private static let forwardingGraceMilliseconds: UInt64 = 100
}
