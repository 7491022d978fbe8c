// A request is checked, and becomes a call of its API (http-api.md §2, §5, §7).
internal import DequeModule
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastWire

extension Frontend: CallTable {
    // Before the body -------------------------------------------------------------------------------------

    /// A head is complete: the request is checked before its body is read.
    mutating func beginRequest(_ slot: Int) -> NextStep {
        do throws(Refusal) {
            let bytes = connections[slot].inbound.bytes
            let isForwarded = connections[slot].origin != nil
            let caller = isForwarded ? nil : connections[slot].caller
            if let caller { try authenticate(slot, caller) }
            if isForwarded { try adoptForwardedToken(slot) }
            connections[slot].call.request = try Request(
                connections[slot].incoming.parser.head,
                in: bytes.span.extracting(connections[slot].inbound.unread),
                limits: isForwarded ? limits.forwardedRequests : limits.requests, scratch: &scratch)
            if let caller { try authorize(slot, caller) }
            if connections[slot].isReserved, !leavesReserve(slot),
                !connections[slot].call.request.action.traits.contains(.servedBeyondLimit)
            {
                throw .tooManyConnections
            }
            if connections[slot].incoming.parser.head.framing == .chunked {
                let bytesMax = connections[slot].call.request.bodyBytesMax
                connections[slot].incoming.decoder = BodyDecoder(.chunked, bodyBytesMax: bytesMax)
                connections[slot].incoming.decodedBytes = connections[slot].incoming.parser.head.count
            }
            connections[slot].call.hasRequest = true
            if connections[slot].incoming.parser.head.expectation == .continue {
                return checkExpectation(
                    slot, connections[slot].incoming.parser.head, connections[slot].call.request)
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
        if request.action.traits.contains(.forLeader), !service.isLeader, forwardingTarget(slot) == nil {
            // There is no leader to forward the request to, and the service explains why.
            ask(.offer(key: connections[slot].key, valueBytes: 0), for: slot)
            return .wait
        }
        if request.action == .put, service.isLeader, service.lacksDiskSpace {
            refuse(slot, .diskFull)
            return .next
        }
        if case .length(let length) = head.framing, request.action == .put, request.idempotencyKey == nil,
            service.isLeader
        {
            ask(.offer(key: connections[slot].key, valueBytes: length), for: slot)
            return .wait
        }
        inviteBody(slot)
        return .next
    }

    /// Sends `100 Continue`, if there is memory for the body.
    mutating func inviteBody(_ slot: Int) {
        if case .length(let length) = connections[slot].incoming.parser.head.framing,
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
        guard connections[slot].call.hasRequest else {
            finishRequest(slot)
            return .next
        }
        let action = connections[slot].call.request.action
        if case .peer(let call) = action {
            if !identity.isOnMainThread {
                schedule.departing.append(connections.token(at: slot))
            } else if verifiesProof(slot, body) {
                submit(call, body, slot)
            }
            return .wait
        }
        // Responses go out in the order of the requests.
        if !connections[slot].peerRequests.isEmpty { return .wait }
        switch action {
        case .etcd: EtcdAPI.begin(slot, body, &self)
        case .options(.peer(let call)): respondToChallenge(slot, .peer(call))
        default: RestAPI.begin(slot, body, &self)
        }
        return .next
    }

    mutating func redispatch(_ slot: Int) {
        connections[slot].state = .body
        makeRunnable(slot)
    }

    mutating func ask(_ operation: ServiceOperation, for slot: Int) {
        connections[slot].state = .waiting
        notify(operation, for: slot)
    }

    mutating func notify(_ operation: ServiceOperation, for slot: Int) {
        let timeout = Interval.milliseconds(connections[slot].call.remainingMilliseconds(at: now))
        requests.append(
            ServiceRequest(
                ticket: connections.token(at: slot), deadline: Instant(nanoseconds: now) + timeout,
                operation: operation))
    }

    // The request of a call -------------------------------------------------------------------------------

    subscript(slot: Int) -> Call {
        @inline(__always) _read { yield connections[slot].call }
        @inline(__always) _modify { yield &connections[slot].call }
    }

    func key(_ slot: Int) -> ByteSlice { connections[slot].key }
    func body(_ slot: Int) -> ByteSlice { connections[slot].body }
    func slice(_ range: Range<Int>, _ slot: Int) -> ByteSlice { connections[slot].slice(range) }
    func caller(_ slot: Int) -> Caller? { connections[slot].caller }
    func isFromPeer(_ slot: Int) -> Bool { connections[slot].origin != nil }
    func isHead(_ slot: Int) -> Bool { connections[slot].isHead }

    func isAtEtcdPort(_ slot: Int) -> Bool {
        settings.etcdPort != nil && connections[slot].transport?.localPort == settings.etcdPort
    }

    func idempotencyKey(_ body: ByteSlice, _ slot: Int) -> IdempotencyKey? {
        guard var key = connections[slot].idempotencyKey(body) else { return nil }
        if let name = connections[slot].caller?.token?.name {
            // One token must neither replay nor block the writes of another.
            key.key = Hexadecimal.digits(of: host.sha256(Array(name.utf8) + [0] + key.key))
            key.setOwner(Array(name.utf8))
        }
        return key
    }

    /// When a keepalive has arrived. Its lease may have been granted since an I/O thread read the clock.
    func arrival(_ slot: Int) -> Instant {
        let isExact = identity.isOnMainThread || connections[slot].call.heldAt != 0
        return Instant(nanoseconds: isExact ? connections[slot].call.startedAt : clocks.monotonicNanoseconds)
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
        if connections[slot].call.request.action == .transaction { return false }
        let milliseconds = connections[slot].call.request.timeoutMilliseconds
        return connections[slot].call.startedAt + milliseconds * 1_000_000 <= now
    }

    /// Continues with the oldest postponed responses. Further ones follow once the service has replied.
    mutating func resumePostponed() {
        guard schedule.postponed.isDue else { return }
        // An I/O thread resumes several, because it waits for the replies.
        let countMax = identity.isOnMainThread ? 1 : 16
        while schedule.postponed.resumed.count < countMax, let token = schedule.postponed.popFirst() {
            guard connections.contains(token) else { continue }
            let slot = Int(token.slot)
            guard connections[slot].isWaiting, connections[slot].call.hasRequest else { continue }
            let request = connections[slot].call.request
            if isTimedOut(slot) {
                fail(slot, .timedOut(.notApplied))
                continue
            }
            if request.action == .metrics {
                notify(.metrics, for: slot)
            } else {
                let isLocal = request.consistency == .local
                notify(.read(RestAPI.query(slot, self), .confirmed(isLocal: isLocal)), for: slot)
            }
            schedule.postponed.resumed.append(token)
        }
    }
}
