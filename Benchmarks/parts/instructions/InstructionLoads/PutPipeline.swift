// Runs the steps of a PUT on the leader separately, to count the instructions of each.
import CCallgrind
import RaftCore
import RastAPI
import RastCollections
import RastHTTP
import RastKeyValue
import RastReplica
import RastSystem
import RastWire

/// A step of a PUT. The raw value is its name in the table.
enum PutStep: String, CaseIterable {
    case routed = "PUT, one step: head routed, key found"
    case encoded = "PUT, one step: entry encoded"
    case sent = "PUT, one step: entry to one peer, of 32"
    case applied = "PUT, one step: applied, 10,000 keys"
    case answered = "PUT, one step: reply encoded"
}

/// Runs batches of PUTs through all steps, and counts one step.
///
/// The code between the steps is left out: consensus, the table of waiting clients, and connection states.
struct PutPipeline {
    static let keys = 10_000
    var counting: PutStep?
    private let term = Term(1)
    private let commonFields = CommonFields(node: 1)
    private let limits = RequestLimits()
    private var scratch: [UInt8] = []
    /// One parser and one request for each connection.
    private var parsers: [RequestParser] = []
    private var parsed: [Request] = []
    private var keyBytes = 0
    private var block = EntryBlock(first: LogIndex(2))
    /// The size of the last block plus a quarter, as capacity for the next one.
    private var expectedBytes = 1 << 10
    private var peer = SendBuffer()
    private var store = Self.foundedStore()
    private var replies: [(reply: Reply, revision: Revision)] = []
    private var output: [UInt8] = []

    /// A store whose first entry has activated the newest format, as in a new cluster.
    private static func foundedStore() -> Store {
        var store = Store()
        let activation = Array("{\"at\":0,\"members\":{\"format\":\(FormatVersion.newest)}}".utf8)
        _ = store.apply(activation.span, index: 1)
        return store
    }

    /// Runs the PUTs of one iteration. All responses must have this status.
    mutating func run(_ requests: [[UInt8]], expecting status: String) throws {
        try parse(requests)
        try with(.routed) { try $0.route(requests) }
        try with(.encoded) { try $0.encode(requests) }
        with(.sent) { $0.send() }
        with(.applied) { $0.apply() }
        with(.answered) { $0.answer(requests) }
        guard keyBytes > 0, peer.count > block.bytes.count, replies.count == requests.count,
            String(decoding: output.prefix(status.utf8.count), as: UTF8.self) == status
        else { throw UnexpectedResult.answers(replies.count) }
        expectedBytes = block.bytes.count + block.bytes.count / 4
        peer.clear()
        replies.removeAll(keepingCapacity: true)
        output.removeAll(keepingCapacity: true)
    }

    private mutating func with(_ step: PutStep, _ body: (inout PutPipeline) throws -> Void) rethrows {
        let isCounted = step == counting
        if isCounted { callgrind_toggle() }
        defer { if isCounted { callgrind_toggle() } }
        try body(&self)
    }

    private mutating func parse(_ requests: [[UInt8]]) throws {
        while parsers.count < requests.count {
            parsers.append(RequestParser())
            parsed.append(.nothing)
        }
        for index in requests.indices {
            let bytes = requests[index]
            guard try parsers[index].advance(bytes.span, limits: HeadLimits()) else {
                throw UnexpectedResult.head
            }
        }
    }

    // The steps are not inlined, so that the compiler does not move code between them.

    @inline(never)
    private mutating func route(_ requests: [[UInt8]]) throws {
        for index in requests.indices {
            let bytes = requests[index]
            parsed[index] = try Request(
                parsers[index].head, in: bytes.span, limits: limits, scratch: &scratch)
            keyBytes += parsed[index].withKey(in: bytes.span, scratch: &scratch) { $0.count }
        }
    }

    @inline(never)
    private mutating func encode(_ requests: [[UInt8]]) throws {
        block = EntryBlock(first: block.last.next)
        block.bytes.reserveCapacity(expectedBytes)
        for index in requests.indices {
            let bytes = requests[index]
            let request = parsed[index]
            guard let content = parsers[index].head.completeBody(in: bytes.span) else {
                throw UnexpectedResult.head
            }
            block.begin(index: block.last.next, term: term)
            Command.appendPut(
                key: bytes.span.extracting(request.rawKey), value: bytes.span.extracting(content),
                contentType: bytes.span.extracting(request.contentType ?? 0..<0),
                precondition: request.precondition, lifetime: request.lifetime, at: store.clusterTime,
                to: &block.bytes)
            block.end()
        }
    }

    /// Encodes the append message with its entries, as for a peer. The few lines of HTTP around it are
    /// private to the server.
    @inline(never)
    private mutating func send() {
        let after = block.first.previous
        let append = Message.Append(
            after: EntryID(term: term, index: after),
            runs: [Message.Run(term: term, count: UInt64(block.count))], commit: after, recoveryIndex: .zero)
        let envelope = Envelope(
            cluster: ClusterID(high: 1, low: 1),
            message: Message(
                from: NodeID(1), to: NodeID(2), incarnation: Incarnation(1), term: term, body: .append(append)
            ))
        var head: [UInt8] = []
        head.reserveCapacity(192)
        envelope.encode(into: &head)
        let lines = ByteSlice(block.bytes, block.range(from: block.first, through: block.last))
        let peerRequest = PeerRequest(
            to: NodeID(2), channel: .appends, route: envelope.route, head: head, body: [lines])
        peer.bytes.append(contentsOf: peerRequest.head)
        for slice in peerRequest.body { peer.append(slice.bytes, slice.range) }
    }

    @inline(never)
    private mutating func apply() {
        let bytes = block.bytes
        var index = block.first
        while index <= block.last {
            let line = block.range(from: index, through: index)
            let command = EntryLine.commandRange(in: bytes.span, line: line)
            let reply = store.apply(bytes.span.extracting(command), index: index.rawValue)
            replies.append((reply, store.revision))
            index = index.next
        }
    }

    @inline(never)
    private mutating func answer(_ requests: [[UInt8]]) {
        for index in requests.indices {
            let bytes = requests[index]
            let request = parsed[index]
            let (reply, revision) = replies[index]
            let answer = ResponseWriter(
                commonFields, ResponseOptions(parsers[index].head), now: store.clusterTime)
            _ = request.withKey(in: bytes.span, scratch: &scratch) { key in
                answer.appendReply(
                    reply, key: key, route: request.route, storeRevision: revision, to: &output)
            }
        }
    }
}
