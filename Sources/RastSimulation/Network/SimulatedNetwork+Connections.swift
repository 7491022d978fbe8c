// TCP connections to the frontends of nodes: they carry HTTP, and stall, split bytes or break.
internal import RaftCore
internal import RastAccess
internal import RastCollections
internal import RastFrontend
internal import RastHTTP
internal import RastKeyValue
internal import RastService

/// A connection of a client, or of a node to its peer.
final class SimulatedConnection {
    enum ConnectionOwner {
        case keyClient(Int)
        case etcdClient(Int)
        case workloadClient(Int)
        case tokenClient(Int)
        case prober(Int)
        /// It takes its bytes when it wants to.
        case watcher
        /// A request that must be refused.
        case intruder(String)
        case peer(SimulatedLink)
    }

    let owner: ConnectionOwner
    let node: Int
    let pipe = MemoryPipe()
    /// The process that has accepted it.
    var generation: Int?
    var inTransit: [UInt8] = []
    var reader = PipeReader()
    /// A lost packet is not repeated in time, so no further byte arrives in either direction.
    var isStalled = false
    /// For a stalled request of a node: that node's clock at the last look, and the time that it has waited.
    var unanswered: (lookedAt: UInt64, time: UInt64)?
    var isDeliveryDue = false
    /// The client has closed it.
    var isClosed = false
    /// The number of requests so far, and whether the last one still lacks its response.
    var requestCount = 0
    var isWaiting = false
    /// The node's clock when the last request was sent.
    var requestedAt = Instant(nanoseconds: 0)

    init(_ owner: ConnectionOwner, to node: Int) {
        self.owner = owner
        self.node = node
    }

    var isUsable: Bool { !isClosed && !pipe.hasNodeEnded }
}

/// The end of a request, as its client sees it.
enum RequestEnd {
    case response(ReceivedResponse)
    /// No connection could be made.
    case unreachable
    /// There will be no response.
    case lost
}

/// Gets the ends of the requests that clients have sent.
protocol RequestOwner: AnyObject {
    func take(_ end: RequestEnd, for client: SimulatedConnection.ConnectionOwner) throws(Violation)
}

extension SimulatedNetwork {
    private var isClientMessageLost: Bool {
        guard world.hasFaults, world.random.happens(world.profile.clientLoss) else { return false }
        world.counts.count(.clientMessageLost)
        return true
    }

    var admin: String { plan.hasTokensFile ? "root" : "app" }
    /// Such a node does not know the tokens of the file.
    func lacksTokensFile(_ connection: SimulatedConnection) -> Bool {
        nodes[connection.node].installation.hasLackedTokensFile
    }
    static let credentials = MemoryHost().credentials([
        ("root", nil), ("app", Grant(prefix: [], mayRead: true, mayWrite: true)),
        ("leaver", Grant(prefix: [], mayRead: true, mayWrite: true)),
        ("tenant", Grant(prefix: Array("~".utf8), mayRead: true, mayWrite: true)),
        ("guest", Grant(prefix: Array("b/".utf8), mayRead: true, mayWrite: false)),
    ])

    /// A complete request. `fields` are whole lines.
    func request(
        _ line: String, _ fields: String = "", body: [UInt8]? = nil, as token: String = "app"
    ) -> [UInt8] {
        var text = "\(line) HTTP/1.1\r\nHost: node\r\n\(fields)"
        if plan.sendsTokens, !token.isEmpty { text += "Authorization: Bearer \(token)\r\n" }
        guard let body else { return Array(text.utf8) + "\r\n".utf8 }
        guard world.random.happens(50_000), !body.isEmpty else {
            return Array("\(text)Content-Length: \(body.count)\r\n\r\n".utf8) + body
        }
        var bytes = Array("\(text)Transfer-Encoding: chunked\r\n\r\n".utf8)
        MessageWriter.appendChunk(body.span, to: &bytes)
        MessageWriter.appendLastChunk(to: &bytes)
        return bytes
    }

    /// Sends a client's request, on its last connection if that leads to the node.
    func send(
        _ request: [UInt8], on last: inout SimulatedConnection?, to node: Int,
        for owner: SimulatedConnection.ConnectionOwner, patience: UInt64
    ) {
        if let old = last, !old.isUsable || old.node != node { close(old) }
        let connection = (last?.isUsable == true ? last : nil) ?? SimulatedConnection(owner, to: node)
        last = connection
        connection.requestCount += 1
        (connection.isWaiting, connection.requestedAt) = (true, nodes[node].clock(at: world.now))
        world.queue.add(
            .clientTimeout(connection, request: connection.requestCount), at: world.after(patience))
        if isClientMessageLost { connection.isStalled = true }
        send(request, on: connection)
    }

    /// Sends bytes, sometimes in two parts.
    func send(_ bytes: [UInt8], on connection: SimulatedConnection) {
        if connection.isStalled { return }
        connection.inTransit += bytes
        let first = world.random.happens(50_000) ? world.random.index(bytes.count) : 0
        let time = world.after(world.random.longTailed(world.profile.messageTime))
        if first > 0 { world.queue.add(.toNode(connection, bytes: first), at: time) }
        world.queue.add(
            .toNode(connection, bytes: bytes.count - first),
            at: time + (first > 0 ? world.profile.messageTime : 0))
    }

    func close(_ connection: SimulatedConnection) {
        if connection.isClosed { return }
        (connection.isClosed, connection.isWaiting) = (true, false)
        world.queue.add(
            .toNode(connection, bytes: 0), at: world.after(world.random.longTailed(world.profile.messageTime))
        )
    }

    /// Bytes, the client's end, or space for more output have reached the node.
    func arrive(
        _ connection: SimulatedConnection, bytes count: Int, _ event: SimulationEvent
    ) throws(Violation) {
        let (node, pipe) = (nodes[connection.node], connection.pipe)
        if case .peer(let link) = connection.owner {
            if connection.isStalled || retransmits(event, on: connection, from: link.from, to: node.index) {
                return
            }
        }
        guard connection.generation != nil || count > 0 else { return }
        guard let process = node.process, !pipe.hasNodeEnded || connection.generation == node.generation
        else {
            // The kernel answers with a reset.
            pipe.hasNodeEnded = true
            return deliverSoon(connection)
        }
        guard processes.isAwake(node, generation: node.generation, else: event) else { return }
        if connection.generation == nil { process.connections.append(connection) }
        connection.generation = node.generation
        pipe.unread += connection.inTransit.prefix(count)
        connection.inTransit.removeFirst(count)
        if connection.isClosed, connection.inTransit.isEmpty {
            (pipe.hasClientEnded, pipe.capacity) = (true, 0)
        }
        processes.updateClock(of: node)
        pipe.notify(
            &process.frontend,
            as: node.installation.hasTokensFile
                ? Caller(address: "here", isLoopback: true, isAtPeerPort: false) : nil)
        try processes.endIterationSoon(node)
    }

    /// Sends the output of an iteration to the clients.
    func sendOutput(of process: NodeProcess) {
        for connection in process.connections
        where !connection.pipe.written.isEmpty || connection.pipe.hasNodeEnded {
            deliverSoon(connection)
        }
        process.connections.removeAll { $0.pipe.hasNodeEnded }
    }

    /// A crash ends all connections. Half of their clients learn of it.
    func breakConnections(of node: SimulatedNode) {
        // The kernel has taken bytes of these for a paused process, so no later process may accept the rest.
        for case .toNode(let connection, _) in node.heldEvents { connection.pipe.hasNodeEnded = true }
        for connection in node.process?.connections ?? [] {
            connection.pipe.hasNodeEnded = true
            if node.random.happens(500_000) { deliverSoon(connection) }
        }
        for connection in node.process?.links ?? [] where node.random.happens(500_000) { close(connection) }
    }

    private func deliverSoon(_ connection: SimulatedConnection) {
        if case .watcher = connection.owner { return }
        if connection.isDeliveryDue || connection.isClosed || connection.isStalled { return }
        connection.isStalled = connection.isWaiting && isClientMessageLost
        if connection.isStalled { return }
        connection.isDeliveryDue = true
        world.queue.add(
            .toClient(connection), at: world.after(world.random.longTailed(world.profile.messageTime)))
    }

    /// The node's output, or the end of the connection, has reached the client.
    func deliver(_ connection: SimulatedConnection, _ event: SimulationEvent) throws(Violation) {
        if case .peer(let link) = connection.owner { return try deliver(connection, to: link, event) }
        connection.isDeliveryDue = false
        let requestCount = connection.requestCount
        connection.reader.bytes += exchange(&connection.pipe.written, with: [])
        while !connection.isClosed, let response = try nextResponse(on: connection) {
            try end(connection, isDueTimeout(response, on: connection) ? .unreachable : .response(response))
        }
        guard connection.pipe.hasNodeEnded, connection.requestCount == requestCount else { return }
        try end(connection, connection.generation == nil ? .unreachable : .lost)
    }

    /// A node whose clock jumps between two parts of a request refuses it as too slow (http-api.md §10).
    private func isDueTimeout(_ response: ReceivedResponse, on connection: SimulatedConnection) -> Bool {
        guard response.status == 408, connection.isWaiting else { return false }
        let node = nodes[connection.node]
        return node.clock(at: world.now) >= connection.requestedAt + FrontendSettings(node: node.id).headTime
    }

    func nextResponse(on connection: SimulatedConnection) throws(Violation) -> ReceivedResponse? {
        do throws(MessageError) {
            return try connection.reader.next()
        } catch {
            throw Violation("wire: node \(connection.node + 1) sends no HTTP: \(error.message)")
        }
    }

    func end(_ connection: SimulatedConnection, _ end: RequestEnd) throws(Violation) {
        let wasWaiting = exchange(&connection.isWaiting, with: false)
        if case .response(let response) = end {
            guard wasWaiting else {
                throw Violation("reply: a client gets \(response.status) without a request")
            }
            if response.field("connection") == "close" { close(connection) }
        } else {
            close(connection)
        }
        guard wasWaiting else { return }
        var seen = end
        if case .response(let response) = end, response.status == 401, lacksTokensFile(connection) {
            seen = .unreachable
        }
        switch connection.owner {
        case .keyClient, .etcdClient, .workloadClient: try clients?.take(seen, for: connection.owner)
        case .tokenClient, .prober: try clients?.take(end, for: connection.owner)
        case .intruder(let line):
            close(connection)
            guard case .response(let response) = end, response.status != 401, response.status != 403 else {
                return
            }
            // A node that knows no token cannot judge one.
            if response.status >= 500, lacksTokensFile(connection) { return }
            throw Violation("access: \(line) gets \(response.status) without the right")
        case .watcher, .peer: return
        }
    }

    /// Sends a request that its token does not permit.
    func intrude() {
        let requests: [(line: String, body: String?, token: String)] = [
            ("GET /kv/a", nil, "guest"), ("GET /kv/b/1", nil, ""), ("GET /kv?prefix=b", nil, "guest"),
            ("DELETE /kv/b/1?redirect=no", nil, "guest"), ("GET /backup", nil, "app"),
            ("POST /txn", #"{"then":[{"get":{"key":"b/1"}},{"delete":{"key":"b/2"}}]}"#, "guest"),
            ("POST /txn?redirect=no", #"{"then":[{"delete":{"key":"a"}}]}"#, "guest"),
            ("POST /v3/kv/deleterange", #"{"key":"YQ=="}"#, "guest"),
        ]
        let (line, body, token) = requests[world.random.index(requests.count)]
        var connection: SimulatedConnection?
        send(
            request(line, body: body.map { Array($0.utf8) }, as: token), on: &connection,
            to: world.random.index(nodes.count), for: .intruder(line), patience: 3_000 * millisecond)
    }
}
