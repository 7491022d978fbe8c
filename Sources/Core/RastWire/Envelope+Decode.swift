// Decodes messages from peers: accepts only the exact form, within limits. Never traps.
internal import RaftCore

extension Envelope {
    /// Reads a request.
    ///
    /// - Returns: the message, and the range of the bytes after its header. An append is followed by its
    ///   entries, for ``EntryBlock/init(_:in:after:runs:)``, and a snapshot chunk by its bytes. The range is
    ///   empty for all other requests.
    /// - Throws: `WireError`; always for a route without envelopes.
    public static func request(
        _ route: PeerRoute, _ bytes: Span<UInt8>
    ) throws(WireError) -> (envelope: Envelope, rest: Range<Int>) {
        var reader = CanonicalReader(0..<bytes.count)
        let head = try ForwardingHeader(&reader, in: bytes)
        let body: Message.Body
        var hashExchange: StateHashExchange?
        switch route {
        case .hello, .announce, .join:
            throw WireError(offset: 0, problem: .syntax)
        case .append:
            body = .append(try append(&reader, term: head.term, in: bytes))
        case .heartbeat:
            let commit = LogIndex(try reader.number(",\"commit\":", in: bytes))
            body = .heartbeat(commit: commit, round: try reader.number(",\"round\":", in: bytes))
            hashExchange = try StateHashExchange(&reader, isAnswer: false, in: bytes)
        case .preVote:
            body = .preVote(last: try reader.entryID(",\"last\":", in: bytes))
        case .vote:
            let last = try reader.entryID(",\"last\":", in: bytes)
            body = .vote(last: last, isTransfer: try reader.boolean(",\"transfer\":", in: bytes))
        case .timeoutNow:
            body = .timeoutNow
        case .readIndex:
            body = .readIndex(requestID: try reader.number(",\"question\":", in: bytes))
        case .snapshot:
            body = .chunk(try chunk(&reader, in: bytes))
        }
        var envelope = head.envelope(body, hashExchange)
        envelope.format = try reader.optionalFormat(in: bytes)
        if envelope.format > .first, route == .heartbeat {
            if reader.accept(",\"leaderCommit\":", in: bytes) {
                envelope.leaderCommit = LogIndex(try reader.number(in: bytes))
            }
            envelope.isStalled = reader.accept(",\"stalled\":true", in: bytes)
        }
        try reader.expect("}", in: bytes)
        try endHead(of: body, &reader, in: bytes)
        return (envelope, reader.position..<bytes.count)
    }

    /// Reads the end of the header, and checks the number of bytes after it. Two requests in one body are an
    /// error.
    private static func endHead(
        of body: Message.Body, _ reader: inout CanonicalReader, in bytes: Span<UInt8>
    ) throws(WireError) {
        switch body {
        case .append(let append):
            try reader.expect("\n", in: bytes)
            guard append.count > 0 || reader.isAtEnd else { throw reader.error(.count) }
        case .chunk(let chunk):
            try reader.expect("\n", in: bytes)
            let count = UInt64(reader.end - reader.position)
            guard count > 0, count <= chunkBytesMax, count <= chunk.bytes - chunk.offset else {
                throw reader.error(.count)
            }
        default:
            _ = reader.accept("\n", in: bytes)
            guard reader.isAtEnd else { throw reader.error(.syntax) }
        }
    }

    private static func chunk(
        _ reader: inout CanonicalReader, in bytes: Span<UInt8>
    ) throws(WireError) -> Message.Chunk {
        let snapshot = try reader.entryID(",\"snapshot\":", in: bytes)
        guard snapshot.index > .zero, snapshot.term > .zero else { throw reader.error(.order) }
        try reader.expect(",\"sum\":\"", in: bytes)
        let sum = try reader.checksumDigits(in: bytes)
        let total = try reader.number("\",\"bytes\":", in: bytes)
        let offset = try reader.number(",\"offset\":", in: bytes)
        guard offset < total else { throw reader.error(.order) }
        return Message.Chunk(snapshot: snapshot, sum: sum, bytes: total, offset: offset)
    }

    /// Reads the response to a request of this route.
    ///
    /// - Throws: `WireError`; always for a route without envelopes.
    public static func answer(_ route: PeerRoute, _ bytes: Span<UInt8>) throws(WireError) -> Envelope {
        var reader = CanonicalReader(0..<bytes.count)
        let head = try ForwardingHeader(&reader, in: bytes)
        let body: Message.Body
        var hashExchange: StateHashExchange?
        var lacksReaders = false
        switch route {
        case .hello, .announce, .join:
            throw WireError(offset: 0, problem: .syntax)
        case .append:
            if reader.accept(",\"match\":", in: bytes) {
                body = .appended(match: LogIndex(try reader.number(in: bytes)))
                lacksReaders = reader.accept(",\"readers\":false", in: bytes)
            } else if reader.accept(",\"full\":", in: bytes) {
                body = .full(last: try reader.entryID("", in: bytes))
            } else {
                let after = LogIndex(try reader.number(",\"rejected\":", in: bytes))
                body = .rejected(after: after, hint: try reader.entryID(",\"hint\":", in: bytes))
            }
        case .heartbeat:
            let round = try reader.number(",\"round\":", in: bytes)
            body = .heard(round: round, isFull: reader.accept(",\"full\":true", in: bytes))
            hashExchange = try StateHashExchange(&reader, isAnswer: true, in: bytes)
        case .preVote:
            body = .preVoted(granted: try reader.boolean(",\"granted\":", in: bytes))
        case .vote:
            body = .voted(granted: try reader.boolean(",\"granted\":", in: bytes))
        case .timeoutNow:
            body = .noted
        case .readIndex:
            let requestID = try reader.number(",\"question\":", in: bytes)
            body = .readIndexed(
                requestID: requestID, index: LogIndex(try reader.number(",\"index\":", in: bytes)))
        case .snapshot:
            let snapshot = try reader.entryID(",\"snapshot\":", in: bytes)
            let next = try reader.number(",\"next\":", in: bytes)
            body = .chunkReceived(
                snapshot: snapshot, next: next, isInstalled: try reader.boolean(",\"installed\":", in: bytes))
        }
        try reader.endMessage(in: bytes)
        var envelope = head.envelope(body, hashExchange)
        envelope.lacksReaders = lacksReaders
        return envelope
    }

    /// Reads the rest of an append's header. Terms must not decrease, and must not exceed the sender's term.
    private static func append(
        _ reader: inout CanonicalReader, term: Term, in bytes: Span<UInt8>
    ) throws(WireError) -> Message.Append {
        let after = try reader.entryID(",\"after\":", in: bytes)
        guard after.term <= term, (after.index == .zero) == (after.term == .zero) else {
            throw reader.error(.order)
        }
        try reader.expect(",\"runs\":[", in: bytes)
        let runs = try Self.runs(&reader, after: after, term: term, in: bytes)
        let commit = try reader.number(",\"commit\":", in: bytes)
        let recoveryIncarnation = try reader.number(",\"whole\":[", in: bytes)
        let recoveryIndex = try reader.number(",", in: bytes)
        try reader.expect("]", in: bytes)
        return Message.Append(
            after: after, runs: runs, commit: LogIndex(commit), recoveryIndex: LogIndex(recoveryIndex),
            recoveryIncarnation: Incarnation(recoveryIncarnation))
    }

    private static func runs(
        _ reader: inout CanonicalReader, after: EntryID, term: Term, in bytes: Span<UInt8>
    ) throws(WireError) -> [Message.Run] {
        var runs: [Message.Run] = []
        var count: UInt64 = 0
        while !reader.accept("]", in: bytes) {
            if !runs.isEmpty { try reader.expect(",", in: bytes) }
            guard runs.count < runsMax else { throw reader.error(.limit) }
            let run = Term(try reader.number("[", from: 1, in: bytes))
            let isRising = runs.last.map { $0.term < run } ?? (after.term <= run)
            guard isRising, run <= term else { throw reader.error(.order) }
            let entries = try reader.number(",", from: 1, in: bytes)
            guard entries <= entriesMax - count else { throw reader.error(.limit) }
            count += entries
            try reader.expect("]", in: bytes)
            runs.append(Message.Run(term: run, count: entries))
        }
        guard count <= maxSafeInteger - after.index.rawValue else { throw reader.error(.limit) }
        return runs
    }
}

extension ForwardingHeader {
    fileprivate func envelope(_ body: Message.Body, _ hashExchange: StateHashExchange?) -> Envelope {
        Envelope(
            cluster: cluster,
            message: Message(from: from, to: to, incarnation: incarnation, term: term, body: body),
            hashExchange: hashExchange)
    }
}
