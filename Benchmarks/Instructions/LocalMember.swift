// A member driven as by the server, but without sockets and threads, and with a disk that completes at once.
import RaftCore
import RastAPI
import RastHTTP
import RastJournal
import RastKeyValue
import RastReplica
import RastWire

/// An empty disk.
struct EmptyStorage: Storage {
    func logFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] { [] }
    func snapshotFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] { [] }
    func read(_ file: File, offset: UInt64, count: Int) throws(DiskFailure) -> [UInt8]? { nil }
}

/// A replica with its journal, and one connection for all clients. The functions are parts of a loop
/// iteration.
struct LocalMember {
    let id: NodeID
    var replica: Replica
    private var journal: Journal
    private var parser = RequestParser()
    private let limits = HeadLimits()
    private let requestLimits = RequestLimits()
    private let commonFields: CommonFields
    private let isSlowed = Instructions.isSlowed
    private var scratch: [UInt8] = []
    private var effects: [Effect] = []
    private var operations: [DiskOperation] = []
    private var completions: [JournalCompletion] = []
    /// Requests without a response, by ticket.
    private var requests: [(head: RequestHead, request: Request)] = []
    private var now = Instant(nanoseconds: 0)
    /// Requests to peers, and responses to theirs, that are not delivered yet.
    var peerRequests: [PeerRequest] = []
    var answers: [(exchange: Exchange, body: [UInt8])] = []
    /// The bytes sent to clients.
    var output: [UInt8] = []
    var answered = 0

    init(_ id: UInt64, of count: UInt64) throws {
        self.id = NodeID(id)
        let peers = (1...count).map { NodeID($0) }
        let (journal, recovered) = try Journal.recover(node: self.id, from: EmptyStorage()) { _, _ in }
        self.journal = journal
        let origin = Replica.RecoveredState(
            incarnation: recovered.incarnation, cluster: recovered.cluster, hardState: recovered.hardState,
            runs: recovered.runs,
            commit: recovered.commit, tail: recovered.tail, replay: Replay(), isCorrupted: false,
            hasLostData: false
        )
        let url = Array("http://127.0.0.1:800\(id)".utf8)
        replica = Replica(
            settings: Replica.Options(node: self.id, peers: peers, url: url), recovered: origin, seed: id)
        commonFields = CommonFields(node: id)
        self.journal.start(into: &operations)
        finishWrites()
    }

    mutating func tick(_ now: Instant) {
        self.now = now
        replica.tick(now)
    }

    // Clients ---------------------------------------------------------------------------------------------

    /// Parses a request: head, query, key and conditions.
    @inline(never)
    mutating func parse(_ bytes: [UInt8]) throws -> (head: RequestHead, request: Request) {
        if isSlowed { _ = try parser.parse(bytes.span, limits: limits) }
        guard case .head(let head) = try parser.parse(bytes.span, limits: limits) else {
            throw UnexpectedResult.head
        }
        return (head, try Request(head, in: bytes.span, limits: requestLimits, scratch: &scratch))
    }

    /// Serves a complete request: passes it to the replica, or responds at once.
    mutating func take(_ bytes: [UInt8]) throws {
        let (head, request) = try parse(bytes)
        let ticket = Ticket(UInt64(requests.count))
        let deadline = now + .milliseconds(request.timeoutMilliseconds)
        let key = bytes.span.extracting(request.rawKey)
        switch request.action {
        case .put:
            guard let content = head.completeBody(in: bytes.span) else { throw UnexpectedResult.head }
            let type = bytes.span.extracting(request.contentType ?? 0..<0)
            replica.put(
                key: key, value: bytes.span.extracting(content), contentType: type,
                precondition: request.precondition, for: ticket, until: deadline)
            requests.append((head, request))
        case .read where request.consistency == .linearizable:
            replica.read(for: ticket, until: deadline)
            requests.append((head, request))
        case .read:
            let staleness = Staleness(appliedIndex: replica.applied.rawValue, leaderContactMilliseconds: 0)
            ResponseWriter(commonFields, ResponseOptions(head)).appendRead(
                replica.store.record(key), for: request, storeRevision: replica.store.revision,
                staleness: staleness,
                to: &output)
            answered += 1
        default: throw UnexpectedResult.head
        }
    }

    // The end of an iteration -----------------------------------------------------------------------------

    /// Ends the iteration of the replica, and carries out its effects. `sent` has the bytes of the requests,
    /// by ticket.
    mutating func finishIteration(_ sent: [[UInt8]] = []) throws {
        replica.iterationEnded()
        replica.takeEffects(into: &effects)
        for effect in effects { try carryOut(effect, sent) }
        effects.removeAll(keepingCapacity: true)
        journal.iterationEnded(now: now, commit: replica.raft.commit, into: &operations)
        if answered >= requests.count { requests.removeAll(keepingCapacity: true) }
    }

    private mutating func carryOut(_ effect: Effect, _ sent: [[UInt8]]) throws {
        switch effect {
        case .replied(let ticket, let reply, let revision):
            let bytes = sent[Int(ticket.rawValue)]
            let (head, request) = requests[Int(ticket.rawValue)]
            ResponseWriter(commonFields, ResponseOptions(head)).appendReply(
                reply, key: bytes.span.extracting(request.rawKey), storeRevision: revision, to: &output)
            answered += 1
        case .readable(let ticket):
            let bytes = sent[Int(ticket.rawValue)]
            let (head, request) = requests[Int(ticket.rawValue)]
            ResponseWriter(commonFields, ResponseOptions(head)).appendRead(
                replica.store.record(bytes.span.extracting(request.rawKey)), for: request,
                storeRevision: replica.store.revision, to: &output)
            answered += 1
        case .send(let peerRequest): peerRequests.append(peerRequest)
        case .answer(let exchange, let body): answers.append((exchange, body))
        case .persist(let write, let slices, let first, let last):
            journal.append(slices, first: first, last: last, write: write)
        case .storeVote(let hardState): journal.store(hardState, into: &operations)
        case .storeIdentity(let cluster): journal.store(identity: cluster, into: &operations)
        case .clearCorruption: journal.clearCorruption(into: &operations)
        case .storeFormat(let format): journal.store(format: format, into: &operations)
        case .learnURL, .report: break
        case .failed, .refuse, .load, .takeSnapshot, .snapshotted, .compact, .loadChunk, .receiveChunk,
            .openSnapshot, .installSnapshot, .release, .rejoined, .storeDataLoss, .setDataAside,
            .changedMembers:
            throw UnexpectedResult.effect("\(effect)")
        }
    }

    /// Completes all disk operations. Returns whether there were any.
    @discardableResult
    mutating func finishWrites() -> Bool {
        let wasBusy = !operations.isEmpty
        while !operations.isEmpty {
            let done = operations
            operations.removeAll(keepingCapacity: true)
            for operation in done {
                journal.completed(
                    operation.id, failure: nil, into: &completions, operations: &operations)
            }
            for completion in completions {
                switch completion {
                case .started: replica.started()
                case .persisted(let write): replica.persisted(write)
                case .stored(let hardState): replica.stored(hardState)
                case .storedIdentity: replica.storedIdentity()
                case .clearedCorruption: replica.clearedCorruption()
                case .storedCorruption, .compacted, .received, .notReceived, .notRemoved, .stopped, .failed:
                    break
                }
            }
            completions.removeAll(keepingCapacity: true)
        }
        return wasBusy
    }

    /// Starts a new batch of requests, and clears the output.
    mutating func beginBatch() {
        output.removeAll(keepingCapacity: true)
        requests.removeAll(keepingCapacity: true)
        answered = 0
    }
}

enum UnexpectedResult: Error {
    case head
    case effect(String)
    case noLeader
    case answers(Int)
}
