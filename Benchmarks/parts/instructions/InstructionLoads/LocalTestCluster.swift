// Three nodes in one thread with immediate delivery, so that each can be counted separately.
import CCallgrind
import RaftCore
import RastAPI
import RastFrontend
import RastHTTP
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import RastWire

/// A cluster of three. Clients send HTTP to the leader's frontend; peers' messages have no HTTP framing.
struct LocalTestCluster {
    private let members: [LocalNode]
    private var leader = 0
    /// The connections of clients.
    private let pipes = (0..<Instructions.batch).map { _ in MemoryPipe() }
    private let grpc = (pipe: MemoryPipe(), client: HTTP2Client(window: 1 << 30))
    private var parser = RequestParser()
    private var scratch: [UInt8] = []
    private let limits = (head: HeadLimits(), request: RequestLimits())
    /// The member whose instructions are counted.
    var counting: CountedMember = .none

    enum CountedMember { case none, leader, follower }

    init(versionBytesMax: Int = Versions.defaultBytesMax) throws {
        members = try (1...3).map { id in
            try LocalNode(FrontendSettings(node: NodeID(id)), of: 3) { $0.versionBytesMax = versionBytesMax }
        }
    }

    var hasEvictedVersions: Bool { members[leader].service.replica.store.versions.displacedCount > 0 }

    var revision: UInt64 { members[leader].service.replica.store.revision.rawValue }

    /// Runs `body` on a member, and counts it if it is the selected one.
    private func with<Value>(_ index: Int, _ body: (LocalNode) throws -> Value) rethrows -> Value {
        let isCounted =
            switch counting {
            case .none: false
            case .leader: index == leader
            case .follower: index == (leader + 1) % 3
            }
        if isCounted { callgrind_toggle() }
        defer { if isCounted { callgrind_toggle() } }
        return try body(members[index])
    }

    /// Has the leader send each entry and each commit index at once, as in a quiet cluster (rule 32).
    func addReaders() { for member in members { member.service.replica.noteLocalRead() } }

    /// Advances the time until a leader has begun its term.
    mutating func elect() throws {
        for _ in 0..<2_000 {
            for member in members {
                member.beginIteration(after: .milliseconds(10))
                member.finishIteration()
            }
            exchange()
            if let found = members.firstIndex(where: { $0.service.state.isLeader }),
                members.allSatisfy({ $0.service.state.format == .newest })
            {
                leader = found
                // A connection changes to HTTP/2 in one iteration, and reads its frames in the next.
                return try call("KV/Range", [])
            }
        }
        throw UnexpectedResult.noLeader
    }

    /// Advances the time until all members have applied the leader's entries.
    func settle() throws {
        for _ in 0..<2_000 {
            if members.allSatisfy({ $0.service.state.revision.rawValue == revision }) { return }
            iterate(reading: [])
        }
        throw UnexpectedResult.followerBehind
    }

    /// Delivers messages until there are none left.
    private func exchange() {
        while let from = members.firstIndex(where: { !$0.peerRequests.isEmpty }) {
            for request in Swift.exchange(&members[from].peerRequests, with: []) {
                deliver(request, from: from)
            }
        }
    }

    private func deliver(_ request: PeerRequest, from: Int) {
        var body = request.head
        for slice in request.body { body += slice.bytes[slice.range] }
        let answers = with(Int(request.to.rawValue) - 1) {
            $0.receive(request, body: body)
            return $0.finishIteration()
        }
        with(from) {
            for answer in answers {
                $0.service.receivedResponse(from: request.to, route: request.route, body: answer.span)
            }
            $0.finishIteration()
        }
    }

    /// Serves requests that arrive in one iteration. All responses must have this status.
    mutating func serve(_ requests: [[UInt8]], expecting status: String) throws {
        for (pipe, request) in zip(pipes, requests) {
            pipe.unread += request
            pipe.written.removeAll(keepingCapacity: true)
        }
        if Instructions.isSlowed { try parse(requests) }
        iterate(reading: pipes.prefix(requests.count))
        let answered = pipes.prefix(requests.count).count { $0.written.starts(with: status.utf8) }
        guard answered == requests.count else { throw UnexpectedResult.answers(answered) }
    }

    /// Serves calls of gRPC that arrive with one read. All of them must succeed.
    func call(_ method: String, _ messages: [ProtobufMessage]) throws {
        try serve(streams: messages.map { grpc.client.call(method, $0, []) }) { $0.grpcStatus == 0 }
    }

    /// The same for GETs over HTTP/2.
    func get(paths: [String]) throws {
        try serve(streams: paths.map { grpc.client.open("GET", $0) }) { $0.status == 200 }
    }

    private func serve(streams: [ReceivedStream], _ isSuccess: (ReceivedStream) -> Bool) throws {
        grpc.pipe.unread += Swift.exchange(&grpc.client.output, with: [])
        iterate(reading: [grpc.pipe])
        grpc.client.receive(grpc.pipe.written)
        grpc.pipe.written.removeAll(keepingCapacity: true)
        let answered = streams.count(where: isSuccess)
        guard answered == streams.count else { throw UnexpectedResult.answers(answered) }
    }

    private func iterate(reading pipes: ArraySlice<MemoryPipe>) {
        for index in members.indices { with(index) { $0.beginIteration(after: .milliseconds(1)) } }
        with(leader) { node in
            for pipe in pipes { node.notify(of: pipe) }
            node.finishIteration()
        }
        exchange()
    }

    /// Only parses requests: head, query, key and conditions.
    mutating func parse(_ requests: [[UInt8]]) throws {
        try with(leader) { _ in
            for bytes in requests {
                guard case .head(let head) = try parser.parse(bytes.span, limits: limits.head) else {
                    throw UnexpectedResult.head
                }
                _ = try Request(head, in: bytes.span, limits: limits.request, scratch: &scratch)
            }
        }
    }
}

enum UnexpectedResult: Error {
    case head
    case noLeader
    case followerBehind
    case budgetNotFull
    case answers(Int)
}
