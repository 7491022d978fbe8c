// Calls of gRPC whose clients send messages at any time: watches and keepalives (rule 42).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastEtcdAPI
internal import RastIO
internal import RastKeyValue
internal import RastService
internal import RastWire

/// Ends the streams with `hasleader` on a node that has lost its leader, so that their clients move on.
struct LeaderlessTimer {
    /// When the streams end; nil while there is a leader.
    private var dueAt: UInt64?
    /// etcd waits for three election timeouts of 1 s.
    private static let patience: UInt64 = 3_000_000_000

    var wakeAt: UInt64 { dueAt ?? .max }

    /// Returns true once for each loss of the leader. Later calls are refused when they begin.
    mutating func fires(hasLeader: Bool, at now: UInt64) -> Bool {
        dueAt = hasLeader ? nil : dueAt ?? now + Self.patience
        guard let due = dueAt, now >= due else { return false }
        dueAt = .max
        return true
    }
}

extension EtcdAPI {
    /// The messages of a call are parsed in batches of about this size.
    private static let batchBytesMax = 32 << 10

    static func endLeaderless(_ calls: inout CallTable) {
        guard calls.leaderless.fires(hasLeader: calls.service.hasLeader, at: calls.now) else { return }
        for id in calls.ids where calls.contains(id) && calls[id].stream?.endsWithoutLeader == true {
            calls.cutOff(id, .noLeader)
        }
    }

    /// Writes the head of a response with many messages.
    static func beginMessages(_ id: CallID, _ calls: inout CallTable) {
        _ = calls.beginStream(id) { $0.appendEtcdStreamHead(to: &$1) }
        if let stream = calls[id].stream { stream.endsWithoutLeader = stream.requiresLeader }
    }

    /// Sends the head of the response. The call has no messages yet.
    static func open(_ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable) {
        if calls.phase.isStopping { return calls.refuse(id, .shuttingDown) }
        beginMessages(id, &calls)
        (exchange.isOpen, exchange.notifiedAt) = (true, calls.now)
        if exchange.call == .watch { exchange.progress = .streaming(EtcdWatchStream([], isOpen: true)) }
        calls.follow(id)
    }

    /// Bytes or the end of the request have arrived.
    static func messagesArrived(_ id: CallID, _ calls: inout CallTable) {
        if calls[id].isListening { return calls.follow(id) }
        if calls[id].isPolling, hasMessages(id, calls) { calls.watches.expire(id, &calls) }
    }

    static func hasMessages(_ id: CallID, _ calls: borrowing CallTable) -> Bool {
        calls[id].isDuplex && calls[id].stream.map { batchBytes(of: $0, bytesMax: 1) > 0 } == true
    }

    /// At the end of the request, an incomplete message is a batch too, which the reader refuses.
    private static func batchBytes(of stream: HTTP2Stream, bytesMax: Int) -> Int {
        let body = stream.body
        let count = EtcdCoding.completeMessages(in: body.span, batchBytes: bytesMax)
        return count == 0 && stream.hasEnded ? body.count : count
    }

    /// The client has all responses so far. The call takes its next messages, or reads the store again.
    static func follow(_ id: CallID, _ calls: inout CallTable) {
        calls[id].restartTimeout(at: calls.now)
        guard let exchange = calls[id].etcd, exchange.isOpen else {
            return calls.ask(.read(.store, .confirmed(isLocal: false)), for: id)
        }
        do throws(EtcdError) {
            if exchange.call == .watch {
                try followWatches(exchange, id, &calls)
            } else {
                try followKeepAlives(exchange, id, &calls)
            }
        } catch {
            calls.cutOff(id, error)
        }
    }

    /// Parses the next batch, and writes it to the audit log; nil if no message is complete.
    private static func takeMessages(
        _ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable
    ) throws(EtcdError) -> (request: EtcdRequest, body: [UInt8])? {
        guard let stream = calls[id].stream else { return nil }
        let count = batchBytes(of: stream, bytesMax: batchBytesMax)
        guard count > 0 else { return nil }
        let body = stream.take(count)
        stream.pendingSince = calls.now
        if Swift.exchange(&calls[id].memory.inputBytes, with: stream.bytesHeld) > 0 { calls.updateMemory(id) }
        let request = try EtcdRequest(
            exchange.call, body: body.span, coding: .protobuf,
            limits: EtcdLimits(valueBytesMax: calls.settings.valueBytesMax))
        if calls.settings.access.isAudited, let caller = calls[id].caller, !request.permissions.isEmpty {
            caller.unaudited = Caller.AuditDetails(lease: request.lease.map { "\(Int64(bitPattern: $0))" })
            // The call has the right for leases since it began, and a stream refuses single watches itself.
            try? calls.authorize(request, exchange.call, caller)
            calls.audit(id, status: 200)
        }
        return (request, body)
    }

    // Watches ---------------------------------------------------------------------------------------------

    private static func followWatches(
        _ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable
    ) throws(EtcdError) {
        exchange.awaitsLeader = false
        if case .streaming(let open) = exchange.progress, var stream = open as? EtcdWatchStream,
            !stream.hasCommands, let (request, body) = try takeMessages(exchange, id, &calls),
            case .watch(let commands) = request
        {
            let bytes = stream.memoryBytes + request.memoryBytes(bodyBytes: body.count, coding: .protobuf)
            stream.add(commands, isFull: !calls.holdRequest(parsedBytes: bytes, isLasting: true, id))
            exchange.progress = .streaming(stream)
            // A follower's store may lack writes that were acknowledged. Without a leader it is all there is.
            exchange.awaitsLeader = calls.service.hasLeader && commands.contains(where: \.needsCurrentStore)
        }
        calls.ask(.read(.store, exchange.awaitsLeader ? .current : .confirmed(isLocal: false)), for: id)
    }

    // Keepalives ------------------------------------------------------------------------------------------

    /// Each batch runs like a request of its own, so it is forwarded and held like one.
    private static func followKeepAlives(
        _ exchange: EtcdExchange, _ id: CallID, _ calls: inout CallTable
    ) throws(EtcdError) {
        if let (request, body) = try takeMessages(exchange, id, &calls) {
            (exchange.request, exchange.progress) = (request, .none)
            calls[id].message.body = ByteSlice(body)
            return begin(id, ByteSlice(body), &calls)
        }
        guard calls[id].stream?.hasEnded == false else { return calls.endStream(id) }
        if calls.phase.isStopping { return calls.refuse(id, .shuttingDown) }
        calls[id].phase = .listening
    }

    /// Sends the responses to a batch.
    static func send(keptAlive messages: [UInt8], _ id: CallID, _ calls: inout CallTable) {
        calls.send(chunks: [messages], id)
        calls.follow(id)
    }
}

extension NoLeader {
    /// Whether this node's store and history are sound.
    var lacksOnlyLeader: Bool {
        [.noQuorum, .election, .unreachable, .notLeading].contains(reason)
    }
}
