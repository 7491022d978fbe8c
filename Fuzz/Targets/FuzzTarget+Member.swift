// Fuzzing a member: arbitrary messages never end it, and all its messages can be decoded.
import RaftCore
import RastKeyValue
import RastReplica
import RastSnapshot
import RastWire

extension FuzzTarget {
    /// The input is a program of messages, ticks, disk completions and client requests.
    func feedMember(_ bytes: [UInt8]) throws(Contradiction) {
        var input = FuzzInput(bytes)
        var member = FuzzedMember(&input)
        for _ in 0..<256 where !input.isAtEnd { try member.step(&input) }
    }
}

private struct FuzzedMember {
    static let cluster = ClusterID(high: 7, low: 9)
    static let id = NodeID(1)
    private var replica: Replica
    private var milliseconds: UInt64 = 1
    private var count: UInt64 = 0
    /// Pending writes of the disk.
    private var writes: [WriteID] = []
    private var votes: [HardState] = []
    /// Requests that the member has sent. Responses to them reach more code than random ones.
    private var sentRequests: [(to: NodeID, route: PeerRoute)] = []
    /// The last received chunk of a snapshot.
    private var chunk: Message.Chunk?

    init(_ input: inout FuzzInput) {
        let flags = input.byte()
        let peers = (1...(flags & 1 == 1 ? 5 : 3)).map { NodeID(UInt64($0)) }
        let settings = Replica.Options(node: Self.id, peers: peers, url: Array("http://1".utf8))
        let isKnown = flags & 2 == 0
        var tail = EntryBlock(first: LogIndex(1))
        let count = isKnown ? UInt64(flags >> 4) : 0
        let command = Array("{\"none\":true}".utf8)
        for index in 1...(count + 1) where index <= count {
            tail.append(index: LogIndex(index), term: Term(index > 3 ? 2 : 1), command: command.span)
        }
        var runs: [Message.Run] = []
        if count > 0 { runs.append(Message.Run(term: Term(1), count: min(count, 3))) }
        if count > 3 { runs.append(Message.Run(term: Term(2), count: count - 3)) }
        let origin = Replica.RecoveredState(
            incarnation: Incarnation(2), cluster: isKnown ? Self.cluster : nil,
            hardState: isKnown ? HardState(term: Term(3), vote: nil, count: 1) : nil, runs: runs,
            commit: .zero,
            tail: count > 0 ? [tail] : [], replay: Replay(), isCorrupted: flags & 4 != 0,
            hasLostData: flags & 8 != 0, hasRequirementFile: (flags >> 4) % 3 == 2)
        replica = Replica(settings: settings, recovered: origin, seed: UInt64(flags))
        replica.started()
    }

    mutating func step(_ input: inout FuzzInput) throws(Contradiction) {
        switch input.below(16) {
        case 0, 1: advanceTime(input)
        case 2: if !writes.isEmpty { replica.persisted(writes.removeFirst()) }
        case 3: if !votes.isEmpty { replica.stored(votes.removeFirst()) }
        case 4: put(&input)
        case 5: replica.read(for: ticket(), until: now + .milliseconds(500), onFollower: input.isTrue())
        case 6:
            replica.connectionLost(
                peer(&input), PeerChannel.allCases[input.below(PeerChannel.allCases.count)])
        case 7: replica.loaded([], for: peer(&input))
        case 8: hello(&input)
        case 9: if input.below(8) == 7 { replica.transferLeadership(to: input.isTrue() ? peer(&input) : nil) }
        case 10, 11: respondToLastRequest(&input)
        case 15: sendChunk(&input)
        default: sendMessage(&input)
        }
        for _ in 0..<8 { try runIteration() }
        replica.checkInvariants()
    }

    private var now: Instant { Instant(nanoseconds: milliseconds * 1_000_000) }

    private mutating func ticket() -> Ticket {
        count += 1
        return Ticket(count)
    }

    private func peer(_ input: inout FuzzInput) -> NodeID { NodeID(UInt64(input.below(6))) }

    private mutating func advanceTime(_ input: FuzzInput) {
        var input = input
        for _ in 0...input.below(60) {
            milliseconds += 20
            replica.tick(now)
        }
    }

    private mutating func put(_ input: inout FuzzInput) {
        let bytes = input.bytes(16)
        let type: [UInt8] = []
        replica.put(
            key: bytes.span, value: bytes.span, contentType: type.span, precondition: Precondition(),
            for: ticket(), until: now + .milliseconds(500))
    }

    private mutating func hello(_ input: inout FuzzInput) {
        let flags = input.byte()
        let from = peer(&input)
        let known = ClusterID(high: 7, low: flags & 1 == 1 ? 9 : 8)
        let hello = Hello(
            node: from, incarnation: Incarnation(UInt64(input.below(4))),
            cluster: flags & 2 == 0 ? nil : known,
            hasHistory: flags & 4 != 0, isCorrupted: flags & 8 != 0, url: Array("http://x".utf8),
            offer: flags & 16 != 0 ? known : nil)
        var bytes: [UInt8] = []
        hello.encode(into: &bytes)
        if flags & 32 == 0 {
            replica.receivedResponse(from: from, route: .hello, body: bytes.span)
        } else {
            replica.receivedRequest(.hello, body: bytes.span, exchange: Exchange(0))
        }
    }

    // Messages from peers
    // ------------------------------------------------------------------------------------

    private func number(_ input: inout FuzzInput, near: UInt64) -> UInt64 {
        let flags = input.byte()
        if flags > 0xF8 { return min(input.number(), maxSafeInteger) }
        return min(max(near, 3) - 3 + UInt64(flags % 6), maxSafeInteger)
    }

    private func index(_ input: inout FuzzInput) -> LogIndex {
        LogIndex(number(&input, near: replica.raft.log.lastIndex.rawValue))
    }

    private func term(_ input: inout FuzzInput) -> Term {
        let flags = input.byte()
        let now = replica.raft.term.rawValue
        if flags > 0xFC { return Term(min(input.number(), maxSafeInteger)) }
        return Term(flags > 0xF0 ? min(now + 1, maxSafeInteger) : flags > 0xE8 ? now / 2 : now)
    }

    private func entry(_ input: inout FuzzInput) -> EntryID {
        let index = index(&input)
        let known = replica.raft.log.term(at: index) ?? .zero
        return EntryID(term: input.below(4) == 3 ? term(&input) : known, index: index)
    }

    private mutating func respondToLastRequest(_ input: inout FuzzInput) {
        guard !sentRequests.isEmpty else { return }
        let last = sentRequests.remove(at: input.below(sentRequests.count) % sentRequests.count)
        let body: Message.Body
        var term = replica.raft.term
        switch last.route {
        case .append:
            let match = input.isTrue() ? replica.raft.log.lastIndex : index(&input)
            body =
                input.below(4) == 3
                ? .rejected(after: index(&input), hint: entry(&input)) : .appended(match: match)
        case .heartbeat: body = .heard(round: number(&input, near: 3))
        case .preVote:
            body = .preVoted(granted: true)
            term = Term(term.rawValue + 1)
        case .vote: body = .voted(granted: true)
        case .readIndex: body = .readIndexed(requestID: number(&input, near: 3), index: index(&input))
        default: return
        }
        answer(
            Message(
                from: last.to, to: Self.id, incarnation: Incarnation(UInt64(input.below(3))), term: term,
                body: body))
    }

    private mutating func answer(_ message: Message) {
        let envelope = Envelope(cluster: Self.cluster, message: message)
        var bytes: [UInt8] = []
        envelope.encode(into: &bytes)
        replica.receivedResponse(from: message.from, route: envelope.route, body: bytes.span)
    }

    private mutating func sendMessage(_ input: inout FuzzInput) {
        var lines: [UInt8] = []
        let body: Message.Body
        switch input.below(14) {
        case 0...3: body = append(&input, &lines)
        case 4: body = .appended(match: index(&input))
        case 5: body = .rejected(after: index(&input), hint: entry(&input))
        case 6: body = .heartbeat(commit: index(&input), round: number(&input, near: 3))
        case 7: body = .heard(round: number(&input, near: 3))
        case 8: body = .preVote(last: entry(&input))
        case 9: body = .vote(last: entry(&input), isTransfer: input.isTrue())
        case 10: body = input.isTrue() ? .preVoted(granted: input.isTrue()) : .voted(granted: input.isTrue())
        case 11: body = .timeoutNow
        case 12: body = .readIndex(requestID: number(&input, near: 3))
        default: body = .readIndexed(requestID: number(&input, near: 3), index: index(&input))
        }
        sendMessage(body, lines, &input)
    }

    /// Sends a chunk of any snapshot, or a peer's progress with one.
    private mutating func sendChunk(_ input: inout FuzzInput) {
        let snapshot = entry(&input)
        let bytes = input.bytes(32)
        let total = number(&input, near: UInt64(bytes.count) + 2)
        let offset = input.isTrue() ? 0 : number(&input, near: total)
        guard input.isTrue() else {
            sendMessage(
                .chunkReceived(snapshot: snapshot, next: offset, isInstalled: input.isTrue()), [], &input)
            return
        }
        let chunk = Message.Chunk(snapshot: snapshot, sum: 1, bytes: total, offset: offset)
        self.chunk = chunk
        sendMessage(.chunk(chunk), bytes, &input)
    }

    private mutating func sendMessage(_ body: Message.Body, _ lines: [UInt8], _ input: inout FuzzInput) {
        let message = Message(
            from: peer(&input), to: input.below(16) == 15 ? NodeID(2) : Self.id,
            incarnation: Incarnation(UInt64(input.below(3))), term: term(&input), body: body)
        guard !body.isAnswer else { return answer(message) }
        let envelope = Envelope(cluster: Self.cluster, message: message)
        var bytes: [UInt8] = []
        envelope.encode(into: &bytes)
        count += 1
        bytes += lines
        replica.receivedRequest(envelope.route, body: bytes.span, exchange: Exchange(count))
    }

    /// A valid command, or any bytes in braces.
    private func command(_ input: inout FuzzInput) -> [UInt8] {
        if input.isTrue() { return Array("{\"none\":true}".utf8) }
        return [0x7B] + input.bytes(40).filter { $0 != 0x0A } + [0x7D]
    }

    private func append(_ input: inout FuzzInput, _ lines: inout [UInt8]) -> Message.Body {
        let after = entry(&input)
        var block = EntryBlock(first: LogIndex(min(after.index.rawValue + 1, maxSafeInteger)))
        var runs: [Message.Run] = []
        var runTerm = max(input.isTrue() ? replica.raft.term : after.term, Term(1))
        for _ in 0..<input.below(3) {
            let entries = UInt64(input.below(3)) + 1
            for _ in 0..<entries where block.last.rawValue < maxSafeInteger {
                let command = self.command(&input)
                block.append(index: block.first + UInt64(block.count), term: runTerm, command: command.span)
            }
            runs.append(Message.Run(term: runTerm, count: entries))
            runTerm = Term(min(runTerm.rawValue + 1, maxSafeInteger))
        }
        lines = block.bytes
        return .append(
            Message.Append(
                after: after, runs: runs, commit: index(&input), recoveryIndex: index(&input),
                recoveryIncarnation: Incarnation(UInt64(input.below(3)))))
    }

    // Effects ----------------------------------------------------------------------------------------------

    private mutating func runIteration() throws(Contradiction) {
        replica.iterationEnded()
        var effects: [Effect] = []
        replica.takeEffects(into: &effects)
        for effect in effects {
            switch effect {
            case .persist(let write, _, _, _): writes.append(write)
            case .storeVote(let hardState): votes.append(hardState)
            case .storeIdentity: replica.storedIdentity()
            case .clearCorruption: break
            case .installSnapshot(_, _, let write): writes.append(write)
            case .receiveChunk(let bytes, let offset, _):
                replica.received(upTo: offset + UInt64(bytes.count))
            case .openSnapshot(let id): replica.opened(opened(id))
            case .loadChunk(let id, let offset, let count, let peer):
                replica.loadedChunk(
                    [UInt8](repeating: 0, count: count), of: id, offset: offset, for: peer)
            case .takeSnapshot(let metadata, _): replica.snapshotTaken(metadata.last, sum: 1, bytes: 100)
            case .send(let peerRequest):
                let bytes = peerRequest.head + peerRequest.body.flatMap { $0.bytes[$0.range] }
                try expect(
                    Self.isReadable(peerRequest.route, bytes),
                    "a \(peerRequest.route) that no peer can decode")
                sentRequests.append((peerRequest.to, peerRequest.route))
                if sentRequests.count > 16 { sentRequests.removeFirst() }
            case .replied, .readable, .failed, .answer, .refuse, .learnURL, .load, .report, .snapshotted,
                .compact, .release, .rejoined, .storeDataLoss, .setDataAside, .refuseToOpen, .storeFormat,
                .changedMembers, .storeRequirementFile:
                continue
            }
        }
    }

    /// The received snapshot as the decoder would return it. Every third one is invalid.
    private func opened(_ id: EntryID) -> OpenedSnapshot? {
        guard let chunk, chunk.bytes % 3 > 0 else { return nil }
        let store = Restoration(
            revision: Revision(5), clusterTime: .zero, appliedIndex: id.index.rawValue, hash: 1
        ).finish()
        let metadata = SnapshotMetadata(
            cluster: Self.cluster, last: id,
            configuration: ClusterConfiguration(
                index: chunk.bytes % 2 == 0 ? .zero : id.index,
                membership: Membership(voters: [Self.id, NodeID(2), NodeID(3)])))
        return OpenedSnapshot(
            head: SnapshotHead(metadata, of: store), store: store, sum: chunk.sum, bytes: chunk.bytes)
    }

    private static func isReadable(_ route: PeerRoute, _ bytes: [UInt8]) -> Bool {
        if route == .announce { return (try? NodeReport(bytes.span)) != nil }
        if route == .hello { return (try? Hello(bytes.span)) != nil }
        guard let (envelope, entries) = try? Envelope.request(route, bytes.span) else { return false }
        guard case .append(let append) = envelope.message.body else { return true }
        return (try? EntryBlock(bytes.span, in: entries, after: append.after, runs: append.runs)) != nil
    }
}
