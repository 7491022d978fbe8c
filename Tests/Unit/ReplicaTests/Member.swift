// A member under test, whose disk and peers are controlled by the test.
import RaftCore
import RastKeyValue
import RastReplica
import RastWire

let cluster = ClusterID(high: 7, low: 9)

/// One replica without a shell.
struct Member {
    var replica: Replica
    let id: NodeID
    let peers: [NodeID]
    /// Effects that the test has not taken yet.
    var effects: [Effect] = []
    /// Whether disk operations complete at once.
    var hasQuickDisk = true
    var milliseconds: UInt64 = 1
    private var exchanges: UInt64 = 1_000

    /// Creates a member. With `known`, it already belongs to `cluster` and has voted.
    init(
        _ id: UInt64, of peers: [UInt64], known: Bool = true, in other: ClusterID? = nil,
        term: Term = Term(1), runs: [Message.Run] = [], store: Store = Store(), replay: Replay? = nil,
        snapshot: StoredSnapshot? = nil, base: EntryID? = nil, isCorrupted: Bool = false,
        hasLostData: Bool = false, hasRequirementFile: Bool = false, incarnation: UInt64 = 1,
        tail: [EntryBlock] = [],
        change: (inout Replica.Options) -> Void = { _ in }
    ) {
        self.id = NodeID(id)
        self.peers = peers.map { NodeID($0) }
        var settings = Replica.Options(node: NodeID(id), peers: self.peers, url: Array("http://\(id)".utf8))
        // Tests of other rules expect each message at once.
        settings.appendDelay = .milliseconds(0)
        change(&settings)
        let recovered = Replica.RecoveredState(
            incarnation: Incarnation(incarnation), cluster: known ? other ?? cluster : nil,
            hardState: known ? HardState(term: term, vote: nil, count: 1) : nil, snapshot: snapshot,
            base: base ?? snapshot?.id ?? .zero, runs: runs, commit: LogIndex(store.appliedIndex), tail: tail,
            replay: replay ?? Replay(store, checkpointsEvery: settings.checkpointInterval),
            isCorrupted: isCorrupted,
            hasLostData: hasLostData, hasRequirementFile: hasRequirementFile)
        replica = Replica(settings: settings, recovered: recovered, seed: id)
        replica.started()
    }

    var now: Instant { Instant(nanoseconds: milliseconds * 1_000_000) }
    func later(_ milliseconds: UInt64) -> Instant { now + .milliseconds(milliseconds) }

    /// Lets time pass in steps of 10 ms.
    mutating func advance(_ milliseconds: UInt64) {
        for _ in 0..<milliseconds / 10 {
            self.milliseconds += 10
            replica.tick(now)
            endIteration()
        }
    }

    /// Lets time pass in one step, and then 20 ms in two more.
    mutating func jump(_ milliseconds: UInt64) {
        self.milliseconds += milliseconds
        advance(20)
    }

    /// Ends the iteration, and completes disk operations if `hasQuickDisk` is set.
    mutating func endIteration() {
        replica.iterationEnded()
        var taken: [Effect] = []
        replica.takeEffects(into: &taken)
        effects += taken
        guard hasQuickDisk else { return }
        var isMore = false
        for effect in taken {
            switch effect {
            case .persist(let write, _, _, _): replica.persisted(write)
            case .storeVote(let hardState): replica.stored(hardState)
            case .storeIdentity: replica.storedIdentity()
            case .installSnapshot(_, _, let write): replica.persisted(write)
            case .replied, .readable, .failed, .send, .answer, .refuse, .learnURL, .load, .report,
                .takeSnapshot, .snapshotted, .compact, .loadChunk, .receiveChunk, .openSnapshot, .release,
                .rejoined, .storeDataLoss, .setDataAside, .storeFormat, .changedMembers, .clearCorruption,
                .refuseToOpen, .storeRequirementFile:
                continue
            }
            isMore = true
        }
        if isMore { endIteration() }
        replica.checkInvariants()
    }

    mutating func takeEffects() -> [Effect] {
        var taken: [Effect] = []
        swap(&taken, &effects)
        return taken
    }

    // Peers -------------------------------------------------------------------------------------------------

    /// Sends a request of a peer. Returns the id of the exchange.
    @discardableResult
    mutating func request(
        by peer: UInt64, term: UInt64, _ body: Message.Body, lines: [UInt8] = [],
        format: FormatVersion = .newest
    ) -> Exchange {
        exchanges += 1
        var envelope = Envelope(
            cluster: cluster,
            message: Message(
                from: NodeID(peer), to: id, incarnation: Incarnation(1), term: Term(term), body: body))
        envelope.format = format
        var bytes: [UInt8] = []
        envelope.encode(into: &bytes)
        bytes += lines
        replica.receivedRequest(envelope.route, body: bytes.span, exchange: Exchange(exchanges))
        endIteration()
        return Exchange(exchanges)
    }

    mutating func response(by peer: UInt64, term: UInt64, _ body: Message.Body, lacksReaders: Bool = false) {
        var envelope = Envelope(
            cluster: cluster,
            message: Message(
                from: NodeID(peer), to: id, incarnation: Incarnation(1), term: Term(term), body: body))
        envelope.lacksReaders = lacksReaders
        var bytes: [UInt8] = []
        envelope.encode(into: &bytes)
        replica.receivedResponse(from: NodeID(peer), route: envelope.route, body: bytes.span)
        endIteration()
    }

    mutating func hello(from peer: UInt64, _ hello: Hello) {
        var bytes: [UInt8] = []
        hello.encode(into: &bytes)
        replica.receivedResponse(from: NodeID(peer), route: .hello, body: bytes.span)
        endIteration()
    }

    /// Makes this member the leader, with the votes of node 2.
    mutating func elect() {
        while replica.raft.role != .leader {
            advance(10)
            let term = replica.raft.term.rawValue
            switch replica.raft.role {
            case .preCandidate: response(by: 2, term: term + 1, .preVoted(granted: true))
            case .candidate: response(by: 2, term: term, .voted(granted: true))
            case .follower, .leader: continue
            }
        }
    }

    /// A peer acknowledges all entries, so that they are committed.
    mutating func acknowledge(by peer: UInt64 = 2, lacksReaders: Bool = false) {
        response(
            by: peer, term: replica.raft.term.rawValue, .appended(match: replica.raft.log.lastIndex),
            lacksReaders: lacksReaders)
    }

    // Clients -----------------------------------------------------------------------------------------------

    mutating func put(_ key: String, _ value: String, ticket: UInt64, deadline: UInt64 = 10_000) {
        let key = Array(key.utf8)
        let value = Array(value.utf8)
        let type: [UInt8] = []
        replica.put(
            key: key.span, value: value.span, contentType: type.span, precondition: .none,
            for: Ticket(ticket), until: later(deadline))
        endIteration()
    }

    mutating func read(ticket: UInt64, deadline: UInt64 = 10_000) {
        replica.read(for: Ticket(ticket), until: later(deadline))
        endIteration()
    }
}

extension [Effect] {
    /// The responses to this ticket, in order.
    func answers(to ticket: UInt64) -> [String] {
        compactMap { effect in
            switch effect {
            case .replied(Ticket(ticket), let reply, _): "\(reply)".prefix { $0 != "(" }.description
            case .readable(Ticket(ticket)): "readable"
            case .failed(Ticket(ticket), let failure): "\(failure)"
            default: nil
            }
        }
    }

    func failure(of ticket: UInt64) -> RequestFailure? {
        for case .failed(Ticket(ticket), let failure) in self { return failure }
        return nil
    }

    /// The requests to a peer on one route.
    func peerRequests(to peer: UInt64, _ route: PeerRoute) -> [PeerRequest] {
        compactMap { effect in
            if case .send(let peerRequest) = effect, peerRequest.to == NodeID(peer),
                peerRequest.route == route
            {
                peerRequest
            } else {
                nil
            }
        }
    }

    /// The decoded appends to a peer, with the bytes of their lines.
    func appends(to peer: UInt64) throws -> [(append: Message.Append, lines: [UInt8])] {
        var found: [(append: Message.Append, lines: [UInt8])] = []
        for peerRequest in peerRequests(to: peer, .append) {
            let bytes = peerRequest.head + peerRequest.body.flatMap { $0.bytes[$0.range] }
            let (envelope, entries) = try Envelope.request(.append, bytes.span)
            guard case .append(let append) = envelope.message.body else { continue }
            found.append((append, [UInt8](bytes[entries])))
        }
        return found
    }

    func answer(to exchange: Exchange, _ route: PeerRoute) throws -> Message.Body? {
        for case .answer(exchange, let bytes) in self {
            return try Envelope.answer(route, bytes.span).message.body
        }
        return nil
    }

    func refusal(of exchange: Exchange) -> PeerRefusal? {
        for case .refuse(exchange, let refusal) in self { return refusal }
        return nil
    }

    var storesVote: Bool { contains { if case .storeVote = $0 { true } else { false } } }
}

/// The lines of `count` entries from `first` on. Each puts one key.
func lines(from first: UInt64, count: UInt64, term: UInt64) -> [UInt8] {
    var block = EntryBlock(first: LogIndex(first))
    for index in first..<first + count {
        block.begin(index: LogIndex(index), term: Term(term))
        let key = Array("k\(index)".utf8)
        Command.appendPut(
            key: key.span, value: key.span, contentType: [UInt8]().span, precondition: .none, at: .zero,
            to: &block.bytes)
        block.end()
    }
    return block.bytes
}

func append(
    after index: UInt64, of term: UInt64, _ runs: [(term: UInt64, count: UInt64)] = [], commit: UInt64 = 0
) -> Message.Body {
    .append(
        Message.Append(
            after: EntryID(term: Term(term), index: LogIndex(index)),
            runs: runs.map { Message.Run(term: Term($0.term), count: $0.count) }, commit: LogIndex(commit),
            recoveryIndex: .zero))
}
