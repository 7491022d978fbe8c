// The requests of clients: their bytes, their timeouts, and their ends.
internal import RaftCore
internal import RastAccess
internal import RastCollections
internal import RastFrontend
internal import RastHTTP
internal import RastKeyValue
internal import RastLocalNode
internal import RastService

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
    var isClientMessageLost: Bool {
        guard world.hasFaults, world.random.happens(world.profile.clientLoss) else { return false }
        world.counts.count(.clientMessageLost)
        return true
    }

    var admin: String { plan.hasTokensFile ? "root" : "app" }
    /// Such a node does not know the tokens of the file.
    func lacksTokensFile(_ connection: SimulatedConnection) -> Bool {
        connection.acceptor.installation.hasLackedTokensFile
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
        if let old = last, !old.isUsable || old.acceptor.index != node { close(old) }
        let connection = (last?.isUsable == true ? last : nil) ?? SimulatedConnection(owner, to: nodes[node])
        last = connection
        expectResponse(on: connection, within: patience)
        send(request, on: connection)
    }

    /// Sends one request on a connection of its own, `delay` after that is made. It waits for 3 s.
    func call(
        _ line: String, field: String = "Accept: */*", body: [UInt8] = [], from dialer: Machine? = nil,
        at address: String? = nil,
        to machine: Machine?, delay: UInt64 = 0, _ onResponse: @escaping (ReceivedResponse?) -> Void
    ) {
        guard let machine else { return world.after(world.latency) { onResponse(nil) } }
        let connection = connect(.call(onResponse), from: dialer, to: machine)
        if let address { connection.pipe.address = address }
        let bytes = request(line, "\(field)\r\nContent-Type: application/json\r\n", body: body)
        expectResponse(on: connection, within: 3_000 * millisecond)
        world.after(delay) { [self] in send(bytes, on: connection) }
    }

    private func expectResponse(on connection: SimulatedConnection, within patience: UInt64) {
        connection.requestCount += 1
        (connection.isWaiting, connection.requestedAt) = (true, connection.acceptor.clock(at: world.now))
        world.after(patience) { [self, number = connection.requestCount] in
            if connection.isWaiting, connection.requestCount == number { try end(connection, .lost) }
        }
    }

    /// The node's output, or the end of the connection, has reached the client.
    func readResponses(on connection: SimulatedConnection) throws(Violation) {
        let requestCount = connection.requestCount
        connection.reader.bytes += exchange(&connection.ends[0].unread, with: [])
        while !connection.isClosed, let response = try nextResponse(on: connection) {
            try end(connection, isDueTimeout(response, on: connection) ? .unreachable : .response(response))
        }
        guard connection.ends[0].hasClientEnded, connection.requestCount == requestCount else { return }
        try end(connection, connection.generation == nil ? .unreachable : .lost)
    }

    /// A node whose clock jumps between two parts of a request refuses it as too slow (http-api.md §10).
    private func isDueTimeout(_ response: ReceivedResponse, on connection: SimulatedConnection) -> Bool {
        guard response.status == 408, connection.isWaiting else { return false }
        let node = connection.acceptor
        return node.clock(at: world.now) >= connection.requestedAt + FrontendSettings(node: node.id).headTime
    }

    func nextResponse(on connection: SimulatedConnection) throws(Violation) -> ReceivedResponse? {
        do throws(MessageError) {
            return try connection.reader.next()
        } catch {
            throw Violation("wire: node \(connection.acceptor.number) sends no HTTP: \(error.message)")
        }
    }

    private func end(_ connection: SimulatedConnection, _ end: RequestEnd) throws(Violation) {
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
        // The history belongs to one cluster. ``PromiseChecker`` judges the responses of others.
        if !connection.acceptor.isChecked || connection.acceptor.hasForeignDisk { seen = .lost }
        switch connection.owner {
        case .call(let onResponse):
            connection.ends[0].written = []
            close(connection)
            if case .response(let response) = end { onResponse(response) } else { onResponse(nil) }
        case .keyClient, .etcdClient, .lockClient, .workloadClient:
            try clients?.take(seen, for: connection.owner)
        case .tokenClient, .prober: try clients?.take(end, for: connection.owner)
        case .intruder(let line):
            close(connection)
            guard case .response(let response) = end, response.status != 401, response.status != 403 else {
                return
            }
            // A node that is opening refuses a request before it reads the keys in its body.
            let body = JSONMembers(response.body)
            let isUnready =
                body.text("code") == "not_ready" || body.text("message") == "etcdserver: request timed out"
            if plan.foundingFormat != nil, isUnready { return }
            // A node that knows no token cannot judge one.
            if response.status >= 500, lacksTokensFile(connection) { return }
            throw Violation("access: \(line) gets \(response.status) without the right")
        case .watcher, .stream, .link: return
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
