// One HTTP/1.1 connection to a node, for one request at a time.
internal import Glibc
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import RastBlockingClient
internal import RastClientCore

/// A time of the clock that also counts while the machine is suspended, as leases need it.
typealias CallDeadline = ContinuousClock.Instant

/// It closes when the last reference is released, so neither clients nor watches need a shutdown.
final class NodeConnection: Sendable {
    let node: NodeRoute
    private let channel: any Channel
    private let inbox: NIOLoopBound<ResponseInbox>

    var endpoint: Endpoint { node.endpoint }
    var isOpen: Bool { channel.isActive }

    private init(_ channel: any Channel, to node: NodeRoute) throws {
        self.node = node
        self.channel = channel
        inbox = NIOLoopBound(ResponseInbox(), eventLoop: channel.eventLoop)
        let pipeline = channel.pipeline.syncOperations
        if endpoint.isSecure {
            guard let session = endpoint.credentials.session(on: -1, host: endpoint.host) else {
                throw TLSFailure(description: "this host name is not valid for TLS", isRejection: true)
            }
            try pipeline.addHandler(TLSLayer(session))
        }
        try pipeline.addHTTPClientHandlers()
        try pipeline.addHandler(inbox.value)
    }

    deinit { close() }

    static func open(
        to node: NodeRoute, on group: any EventLoopGroup, until deadline: CallDeadline
    ) async throws -> NodeConnection {
        // Until a failure, SwiftNIO chooses the address (RFC 8305).
        let addresses = node.rotation == 0 ? [] : await node.addresses(until: deadline)
        var hosts = addresses.count > 1 ? addresses : [node.endpoint.host]
        while true {
            do {
                return try await open(to: node, at: hosts.removeFirst(), on: group, until: deadline)
            } catch {
                if hosts.isEmpty || Task.isCancelled || .now >= deadline { throw error }
            }
        }
    }

    private static func open(
        to node: NodeRoute, at host: String, on group: any EventLoopGroup, until deadline: CallDeadline
    ) async throws -> NodeConnection {
        let (connections, result) = AsyncThrowingStream<NodeConnection, any Error>.makeStream()
        ClientBootstrap(group: group).connectTimeout(TimeAmount(deadline - .now))
            // As on all sockets of rast: probes after 15 s of silence, and the end after 30 s.
            .channelOption(.socketOption(.so_keepalive), value: 1)
            .channelOption(.tcpOption(.init(rawValue: TCP_KEEPIDLE)), value: 15)
            .channelOption(.tcpOption(.init(rawValue: TCP_KEEPINTVL)), value: 5)
            .channelOption(.tcpOption(.init(rawValue: TCP_KEEPCNT)), value: 3)
            .connect(host: host, port: Int(node.endpoint.port))
            .flatMapThrowing { try NodeConnection($0, to: node) }
            .whenComplete { result.yield(with: $0.mapError(explained)) }
        // Unlike a future, a stream ends when the task is cancelled.
        for try await connection in connections { return connection }
        throw CancellationError()
    }

    private static func explained(_ error: any Error) -> any Error {
        guard let attempts = error as? NIOConnectionError else { return error }
        guard let cause = attempts.connectionErrors.last?.error else {
            return AttemptFailure(description: "the host name cannot be resolved")
        }
        guard let code = (cause as? IOError)?.errnoCode else { return cause }
        return AttemptFailure(description: String(cString: strerror(code)))
    }

    func send(_ head: HTTPRequestHead, body: ByteBuffer?) {
        channel.eventLoop.execute { [channel] in
            channel.write(HTTPClientRequestPart.head(head), promise: nil)
            if let body { channel.write(HTTPClientRequestPart.body(.byteBuffer(body)), promise: nil) }
            channel.writeAndFlush(HTTPClientRequestPart.end(nil), promise: nil)
        }
    }

    /// The next parts of the response, or none at the deadline. Cancelling the task closes the connection.
    func receive(until deadline: CallDeadline) async throws -> [HTTPClientResponsePart] {
        let parts = channel.eventLoop.flatSubmit { [channel, inbox] in
            inbox.value.take(from: channel, timeout: TimeAmount(deadline - .now))
        }
        return try await withTaskCancellationHandler(operation: { try await parts.get() }, onCancel: close)
    }

    private func close() { if isOpen { channel.close(promise: nil) } }
}

extension NodeRoute {
    /// The IP addresses of the host; none if they are not known in time.
    func addresses(until deadline: CallDeadline) async -> [String] {
        let (results, continuation) = AsyncStream<[String]>.makeStream()
        lookUp { continuation.yield($0) }
        let timer = Task {
            try? await Task.sleep(until: deadline)
            continuation.finish()
        }
        defer { timer.cancel() }
        return await results.first { _ in true } ?? []
    }
}
