// Requests of etcd's API that last: locks, elections and streams. Between two changes, they are long polls.
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastService
internal import RastWire

extension Frontend {
    /// After this time, watches get their progress, and a candidate notices that its own key is gone.
    private static let etcdPollTime = Interval.milliseconds(5_000)

    // Waiting ---------------------------------------------------------------------------------------------

    private mutating func awaitChange(of keys: WatchedKeys, after revision: Revision, _ slot: Int) {
        if connections[slot].isEnding { return close(slot) }
        connections[slot].watcher = WatchPosition(watches.join(keys), nil, after: .end(of: revision))
        connections[slot].state = .polling
        connections[slot].inbound.shrinkToFit(to: &pool)
        setDeadline(slot, after: Self.etcdPollTime)
        continuePoll(slot)
    }

    /// One of the keys has changed, or the time is over.
    mutating func endPoll(of exchange: EtcdExchange, _ slot: Int) {
        if case .streaming(var stream) = exchange.progress, let watcher = connections[slot].watcher {
            if stream.isExhausted { return finishEtcdStream(slot) }
            let isIdle = now >= exchange.notifiedAt + Self.etcdPollTime.nanoseconds
            if isIdle { exchange.notifiedAt = now }
            stream.skip(through: watches.cursor(of: watcher).completeRevision, isIdle: isIdle)
            exchange.progress = .streaming(stream)
        }
        leaveWatch(slot)
        follow(slot)
    }

    /// Patroni overlooks the cancellation of a watch, and would keep a stale cache. It notices the end of the
    /// response. That comes after one poll, so that a client which repeats its request does not spin.
    private mutating func finishEtcdStream(_ slot: Int) {
        leaveWatch(slot)
        connections[slot].appendLastChunk()
        flushLater(slot)
        finishStream(slot)
        makeRunnable(slot)
    }

    /// Has the request read the store again.
    mutating func follow(_ slot: Int) {
        connections[slot].current.pin = nil
        connections[slot].state = .following
        setDeadline(slot, after: configuration.idleTime)
        makeRunnable(slot)
    }

    /// Reads the store again, once the kernel has the last messages.
    mutating func continueFollowing(_ slot: Int) {
        guard connections[slot].outbound.isEmpty, hasStreamMemory(for: ListStream.chunkBytes, slot) else {
            return
        }
        // The time of the request begins again.
        connections[slot].current.startedAt = now
        connections[slot].current.heldAt = 0
        request(.read(.store, .confirmed(isLocal: false)), for: slot)
    }

    // Streams ---------------------------------------------------------------------------------------------

    /// Sends the next messages, each in a chunk of its own.
    mutating func advanceStream(to store: Store, _ exchange: EtcdExchange, _ slot: Int) {
        let caller = connections[slot].security
        if let refusal = caller.flatMap(access.lapse) { return refuse(slot, refusal) }
        if isStopping, !exchange.isStreaming { return refuse(slot, .shuttingDown) }
        if connections[slot].origin != nil {
            return refuse(slot, .badRequest("A stream cannot be forwarded."))
        }
        if exchange.isStreaming, budget.isSpent { return follow(slot) }
        guard var stream = openStream(exchange, slot) else { return }
        exchange.progress = .streaming(stream)
        let messages = stream.advance(to: store, etcdHeader(store.revision), token: caller?.token)
        budget.noteLargeResponse()
        let bytes = messages.reduce(0) { $0 + $1.bytes }
        let isLarge = bytes >= 4 * TimeBudget.largeBytes
        if bytes > BufferPool.bufferBytes, !hasStreamMemory(for: reservedBytes(forParts: bytes, slot), slot) {
            // The stream stays at its position until there is memory.
            connections[slot].state = .following
            return setDeadline(slot, after: configuration.idleTime)
        }
        exchange.progress = .streaming(stream)
        if isLarge { return encodeLater(messages, bytes: bytes, slot) }
        for message in messages { connections[slot].appendChunk(message.encoded()) }
        flushLater(slot)
        sendIfLarge(slot)
        guard let keys = stream.awaitedKeys else { return follow(slot) }
        awaitChange(of: keys, after: store.revision, slot)
    }

    private mutating func encodeLater(_ messages: [EtcdMessage], bytes: Int, _ slot: Int) {
        let hasChunks = !connections[slot].isCloseDelimited
        let oldest = messages.map(\.revision.rawValue).min() ?? 0
        connections[slot].current.pin?.pastRevision = Revision(max(oldest, 1) - 1)
        connections[slot].current.pin?.bytesMax = bytes
        respondInParts(slot, .messages, bytes: bytes) { _ in
            var chunks = PartedText()
            for message in messages {
                var line = message.parts()
                let count = line.measure()
                // Clients take each chunk for a message (RFC 9112 §7.1).
                if hasChunks { chunks.bytes += "\(String(count, radix: 16))\r\n".utf8 }
                chunks.append(line)
                if hasChunks { chunks.bytes += "\r\n".utf8 }
            }
            return chunks
        }
    }

    /// The request's stream. For a new one, this writes the head.
    private mutating func openStream(_ exchange: EtcdExchange, _ slot: Int) -> (any EtcdStream)? {
        if case .streaming(let stream) = exchange.progress { return stream }
        let start = connections[slot].outbound.bytes.count
        answer(slot).appendEtcdStreamHead(to: &connections[slot].outbound.bytes)
        count(slot, from: start)
        flushLater(slot)
        exchange.notifiedAt = now
        if case .watch(let commands) = exchange.request { return EtcdWatchStream(commands) }
        guard case .observe(let prefix) = exchange.request else { return nil }
        return EtcdObserver(prefix: prefix)
    }

    // Locks and elections ---------------------------------------------------------------------------------

    /// The leader grants a lease if need be, and creates the key. The client's own node then waits.
    mutating func submit(_ candidate: EtcdCandidate, _ exchange: EtcdExchange, _ slot: Int) {
        guard exchange.needsLeader else { return request(.read(.store, .current), for: slot) }
        guard candidate.lease == 0 else { return request(.transact(candidate.entry, nil), for: slot) }
        let lease = LeaseRequest(id: nil, ttlMilliseconds: EtcdCandidate.leaseMillisecondsDefault)
        request(.grant(lease, nil), for: slot)
    }

    mutating func take(
        _ reply: Reply, of candidate: consuming EtcdCandidate, _ exchange: EtcdExchange, _ slot: Int
    ) throws(EtcdError) {
        switch reply {
        case .granted(let lease, _): candidate.lease = lease
        case .transacted(let transaction):
            candidate.take(entered: transaction)
            if connections[slot].origin != nil { return respond(slot, etcd: candidate.receipt) }
            exchange.progress = .entered
        default: throw EtcdError(reply)
        }
        exchange.request = .enqueue(candidate)
        try submit(exchange, slot)
    }

    /// The leader has created the key of a forwarded request.
    mutating func take(
        receipt response: ForwardedResponse, _ exchange: EtcdExchange, _ slot: Int
    ) throws(EtcdError) {
        guard case .enqueue(var candidate) = exchange.request else { return }
        let body = Array(response.body.bytes[response.body.range])
        try candidate.take(receipt: body.span)
        exchange.request = .enqueue(candidate)
        exchange.progress = .entered
        try submit(exchange, slot)
    }

    mutating func checkPlace(
        of candidate: EtcdCandidate, in store: Store, _ exchange: EtcdExchange, _ slot: Int
    ) throws(EtcdError) {
        if postpones(slot) { return }
        defer { budget.noteLargeResponse() }
        guard let (own, before) = try candidate.position(in: store, known: exchange.standing) else {
            // An earlier request with this lease was withdrawn, or the lease is gone. The leader knows which.
            exchange.progress = .none
            connections[slot].state = .body
            return makeRunnable(slot)
        }
        if let before {
            exchange.progress = .queued((own, before))
            return awaitChange(of: .key(before.key), after: store.revision, slot)
        }
        guard case .queued = exchange.progress else {
            return respond(slot, etcd: candidate.victory(own, etcdHeader(store.revision)))
        }
        // This node may be behind, and the key may have expired meanwhile.
        exchange.progress = .entered
        try submit(exchange, slot)
    }

    /// A client that waited has left, or gets an error. Its key is deleted, so that it does not win. If that
    /// fails, the key ends with its lease.
    mutating func withdraw(_ exchange: EtcdExchange, _ slot: Int) {
        guard case .enqueue(let candidate) = exchange.request, let own = exchange.standing?.own else {
            return
        }
        let body = candidate.withdrawal(of: own)
        if let leader = core.otherLeader {
            let head = "POST /v3/kv/txn HTTP/1.1\r\nHost: leader\r\nContent-Length: \(body.count)\r\n\r\n"
            send(
                .forward(request: Array(head.utf8) + body, to: leader, timeout: Self.etcdPollTime), for: slot)
        } else if case .write(let transaction) = try? EtcdRequest(
            .transaction, body: body.span, limits: EtcdLimits(valueBytesMax: 0))
        {
            send(.transact(transaction, nil), for: slot)
        }
    }
}
