// Requests of etcd's API that last: locks, elections and streams. Between two changes, they are long polls.
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastService
internal import RastWire

extension EtcdAPI {
    /// After this time, watches get their progress, and a candidate notices that its own key is gone.
    private static var pollTime: Interval { .milliseconds(5_000) }

    // Waiting ---------------------------------------------------------------------------------------------

    private static func awaitChange(
        of keys: WatchedKeys, after revision: Revision, _ id: CallID, _ calls: inout CallTable
    ) {
        // A client that sends no more has left.
        if calls[id].sender.isEnding { return calls.close(id) }
        calls.watches.awaitChange(
            of: keys, after: revision, unchangedUpTo: revision, for: pollTime, id, &calls)
    }

    /// One of the keys has changed after `cursor`, or the time is over.
    static func endPoll(of exchange: EtcdExchange, at cursor: EventID, _ id: CallID, _ calls: inout CallTable)
    {
        if case .streaming(var stream) = exchange.progress {
            // Patroni overlooks the cancellation of a watch, and would keep a stale cache. It notices the
            // end of the response. That comes after one poll, so that a client which repeats its request does
            // not spin.
            if stream.isExhausted { return calls.endStream(id) }
            let isIdle = calls.now >= exchange.notifiedAt + pollTime.nanoseconds
            if isIdle { exchange.notifiedAt = calls.now }
            stream.skip(through: cursor.completeRevision, isIdle: isIdle)
            exchange.progress = .streaming(stream)
        }
        calls.follow(id)
    }

    // Streams ---------------------------------------------------------------------------------------------

    /// Sends the next messages, each in a chunk of its own.
    static func advanceStream(
        to store: Store, _ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable
    ) {
        let caller = calls[id].caller
        if calls.phase.isStopping, !exchange.isStreaming { return calls.refuse(id, .shuttingDown) }
        if calls[id].isFromPeer {
            return calls.refuse(id, .badRequest("A stream cannot be forwarded."))
        }
        if exchange.isStreaming, calls.budget.isSpent { return calls.follow(id) }
        guard var stream = openStream(exchange, id, &calls) else { return }
        exchange.progress = .streaming(stream)
        let messages = stream.advance(to: store, Self.header(store.revision, id, calls), token: caller?.token)
        calls.budget.noteLargeResponse()
        let bytes = messages.reduce(0) { $0 + $1.bytes }
        let isLarge = bytes >= 4 * TimeBudget.largeBytes
        // Without memory, the stream stays at its position.
        guard calls.reservesMessages(bytes: bytes, id) else { return }
        exchange.progress = .streaming(stream)
        if isLarge { return encodeLater(messages, bytes: bytes, id, &calls) }
        calls.send(chunks: messages.map { $0.encoded() }, id)
        guard let keys = stream.awaitedKeys, !hasMessages(id, calls) else { return calls.follow(id) }
        awaitChange(of: keys, after: store.revision, id, &calls)
    }

    /// A step of a stream has failed.
    static func interrupt(
        _ exchange: EtcdExchange, by failure: ServiceFailure, _ id: CallID, _ calls: inout CallTable
    ) {
        if exchange.awaitsLeader, calls[id].isWaiting { return calls.follow(id) }
        if exchange.needsLeader, calls.forwarder.holds(id, failure, &calls) { return }
        switch failure {
        case .noLeader, .notLeader: calls.endMessages(id, .noLeader)
        case .refused(let refusal): calls.endMessages(id, EtcdError(grpc: refusal))
        case .timedOut, .storeFull: calls.endMessages(id, calls.service.hasLeader ? .interrupted : .noLeader)
        }
    }

    private static func encodeLater(
        _ messages: [EtcdMessage], bytes: Int, _ id: CallID, _ calls: inout CallTable
    ) {
        let hasChunks = calls[id].sink.hasChunks
        let oldest = messages.map(\.revision.rawValue).min() ?? 0
        calls[id].pin?.pastRevision = Revision(max(oldest, 1) - 1)
        calls[id].pin?.bytesMax = bytes
        calls.respondInParts(id, .messages, bytes: bytes) { _ in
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
    private static func openStream(
        _ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable
    ) -> (any EtcdStream)? {
        if case .streaming(let stream) = exchange.progress { return stream }
        beginMessages(id, &calls)
        exchange.notifiedAt = calls.now
        if case .watch(let commands) = exchange.request { return EtcdWatchStream(commands) }
        guard case .observe(let prefix) = exchange.request else { return nil }
        return EtcdObserver(prefix: prefix)
    }

    // Locks and elections ---------------------------------------------------------------------------------

    /// The leader grants a lease if need be, and creates the key. The client's own node then waits.
    static func submit(
        _ candidate: EtcdCandidate, _ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable
    ) {
        guard exchange.needsLeader else { return calls.ask(.read(.store, .current), for: id) }
        guard candidate.lease == 0 else { return calls.ask(.transact(candidate.entry, nil), for: id) }
        let lease = LeaseRequest(id: nil, ttlMilliseconds: EtcdCandidate.leaseMillisecondsDefault)
        calls.ask(.grant(lease, nil), for: id)
    }

    static func receive(
        _ reply: Reply, of candidate: consuming EtcdCandidate, _ exchange: EtcdExchange, _ id: CallID,
        _ calls: inout CallTable
    ) throws(EtcdError) {
        switch reply {
        case .granted(let lease, _): candidate.lease = lease
        case .transacted(let transaction):
            candidate.entered(transaction)
            if calls[id].isFromPeer { return respond(id, etcd: candidate.receipt, &calls) }
            exchange.progress = .entered
        default: throw EtcdError(reply)
        }
        exchange.request = .enqueue(candidate)
        try submit(exchange, id, &calls)
    }

    /// The leader has created the key of a forwarded request.
    static func receive(
        receipt response: ForwardedResponse, _ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable
    ) throws(EtcdError) {
        guard case .enqueue(var candidate) = exchange.request else { return }
        let body = response.body.copied
        try candidate.received(receipt: body.span)
        exchange.request = .enqueue(candidate)
        exchange.progress = .entered
        try submit(exchange, id, &calls)
    }

    static func checkPosition(
        of candidate: EtcdCandidate, in store: Store, _ exchange: EtcdExchange, _ id: CallID,
        _ calls: inout CallTable
    ) throws(EtcdError) {
        if calls.scheduler.postpones(id, &calls) { return }
        defer { calls.budget.noteLargeResponse() }
        let position: EtcdCandidate.QueuePosition?
        do {
            position = try candidate.position(in: store, known: exchange.standing)
        } catch {
            // The key exists, and a refusal withdraws it.
            if let own = candidate.record(in: store) { exchange.progress = .queued((own, nil)) }
            return calls.refuse(id, .badRequest(error.text))
        }
        guard let (own, before) = position else {
            // An earlier request with this lease was withdrawn, or the lease is gone. The leader knows which.
            exchange.progress = .none
            return calls.redispatch(id)
        }
        if let before {
            exchange.progress = .queued((own, before))
            return awaitChange(of: .key(before.key), after: store.revision, id, &calls)
        }
        guard case .queued = exchange.progress else {
            return respond(id, etcd: candidate.victory(own, Self.header(store.revision, id, calls)), &calls)
        }
        // This node may be behind, and the key may have expired meanwhile.
        exchange.progress = .entered
        try submit(exchange, id, &calls)
    }

    /// A client that waited has left, or gets an error. Its key is deleted, so that it does not win. If that
    /// fails, the key ends with its lease.
    static func withdraw(_ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable) {
        guard case .enqueue(let candidate) = exchange.request, let own = exchange.standing?.own else {
            return
        }
        let body = candidate.withdrawal(of: own)
        if let leader = calls.service.otherLeader {
            var head = Array("POST /v3/kv/txn HTTP/1.1\r\nHost: leader\r\n".utf8)
            AccessToken.node.appendForwardedFields(withGrants: false, to: &head)
            head += "Content-Length: \(body.count)\r\n\r\n".utf8
            calls.notify(.forward(request: head + body, to: leader, timeout: pollTime), for: id)
        } else if case .write(let transaction) = try? EtcdRequest(
            .transaction, body: body.span, limits: EtcdLimits(valueBytesMax: 0))
        {
            calls.notify(.transact(transaction, nil), as: .node, for: id)
        }
    }
}
