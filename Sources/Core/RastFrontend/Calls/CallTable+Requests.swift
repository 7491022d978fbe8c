// Checks a request before its body is read (http-api.md §5, §9, §10).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastCollections
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

extension CallTable {
    /// The call's message has a complete head. Afterwards the call is receiving, waiting or refused.
    mutating func begin(_ id: CallID) {
        calls[id].phase.receive()
        calls[id].startedAt = now
        if calls[id].stream == nil {
            calls[id].sink.framing = calls[id].message.head.isVersion10 ? .untilClose : .chunks
        }
        calls[id].tokenCheck = TokenCheck(generation: access.generation)
        var (isParsed, unknownToken) = (false, Refusal?.none)
        do throws(Refusal) {
            let isChecked = needsAccessCheck(id)
            if isChecked {
                defer { attributeToToken(id)?.noteRequest() }
                unknownToken = try authenticate(id)
            } else {
                noteRequestWithoutToken(id)
            }
            try calls[id].readRequest(limits, at: now, scratch: &scratch)
            (isParsed, calls[id].hasRequest) = (true, true)
            if isChecked, unknownToken == nil { try authorize(id) }
            if service.isOpening, !calls[id].request.action.isServedWhileOpening { throw .opening }
            if isChecked, calls[id].message.head.framing == .chunked { limitChunks(id) }
            if calls[id].sender.needsShare || calls[id].stream?.needsShare == true { try checkShares(id) }
            if unknownToken != nil { return askForTokens(id) }
            if calls[id].message.awaitsContinue { checkExpectation(id) }
        } catch {
            if !isParsed { calls[id].request = .nothing }
            calls[id].hasRequest = false
            let refusal = isParsed ? error : unknownToken ?? error
            let isBeyondLimit = calls[id].sender.isReserved || calls[id].stream?.isBeyondShare == true
            refuse(id, refusal, closing: isBeyondLimit || error.code == .tlsRequired)
        }
    }

    private mutating func limitChunks(_ id: CallID) {
        let audience = access.audience(of: calls[id].message, calls[id].route)
        guard audience == .probes || audience == .visitors || calls[id].message.head.method == .options else {
            return
        }
        calls[id].request.bodyBytesMax = min(
            calls[id].request.bodyBytesMax, AccessControl.visitorBodyBytesMax)
    }

    /// The client waits for `100 Continue` before it sends its body (RFC 9110 §10.1.1). It may be refused
    /// first, so that it need not send all of it.
    private mutating func checkExpectation(_ id: CallID) {
        let request = calls[id].request
        let isPut = request.action == .put && service.isLeader
        if request.action.traits.contains(.forLeader), !service.hasLeader,
            service.leaderlessReason != .election
        {
            // No leader is about to be elected, and the service explains why.
            ask(.offer(key: calls[id].key, valueBytes: 0), isWrite: false, for: id)
        } else if isPut, service.lacksDiskSpace {
            refuse(id, .diskFull)
        } else if isPut, request.idempotencyKey == nil,
            case .length(let count) = calls[id].message.head.framing
        {
            ask(.offer(key: calls[id].key, valueBytes: count), isWrite: false, for: id)
        } else {
            inviteBody(id)
        }
    }

    /// Sends `100 Continue`, if there is memory for the body.
    mutating func inviteBody(_ id: CallID) {
        if case .length(let count) = calls[id].message.head.framing, !reserve(ifLarge: count, for: id) {
            return refuse(id, .bodyMemoryFull)
        }
        calls[id].phase.receive()
        calls[id].message.awaitsContinue = false
        MessageWriter.appendContinue(to: &calls[id].sink.buffer.bytes)
        flushLater(id)
    }

    /// The client's idempotency key with the fingerprint of this request; nil if it has none.
    func idempotencyKey(_ body: ByteSlice, _ id: CallID) -> IdempotencyKey? {
        guard let range = calls[id].request.idempotencyKey else { return nil }
        let (head, headBytes) = (calls[id].message.head, calls[id].message.bytes)
        var key = headBytes.withSpan { bytes in
            body.withSpan { IdempotencyKey(at: range, of: head, in: bytes, body: $0) }
        }
        guard let name = calls[id].caller?.token?.name else { return key }
        // One token must neither replay nor block the writes of another.
        key.key = Hexadecimal.digits(of: host.sha256(Array(name.utf8) + [0] + key.key))
        key.setOwner(Array(name.utf8))
        return key
    }
}

extension RequestAction {
    /// Whether a node answers the request before a served format is active (rule 29).
    fileprivate var isServedWhileOpening: Bool {
        switch self {
        case .live, .ready, .status, .metrics, .openapi, .dashboard, .token, .backup, .options, .peer: true
        default: false
        }
    }
}
