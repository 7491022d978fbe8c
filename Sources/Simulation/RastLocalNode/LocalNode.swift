// A whole node without faults, sockets and threads: for tests, fuzzing and instruction counts.
public import RaftCore
internal import RastAPI
internal import RastCollections
public import RastFrontend
public import RastJournal
public import RastLoop
public import RastReplica
public import RastService
public import RastSnapshot
internal import RastWire

/// A frontend and a service whose disk completes each operation at once, and keeps nothing.
public final class LocalNode {
    private let core: NodeCore
    public let host: MemoryHost
    /// Requests to peers that the owner has not delivered yet.
    public var peerRequests: [PeerRequest] = []
    public var forwardedRequests: [ForwardedRequest] = []
    /// The backups whose chunks the owner is to write to a file.
    public var spooledBackups: [BackupStream] = []
    /// The snapshots that the node has begun. Nothing writes them.
    public private(set) var snapshotWriters: [SnapshotWriter] = []
    private let hasCallers: Bool
    private var peerResponses: [[UInt8]] = []
    private var operations: [DiskOperation] = []

    public var service: Service {
        _read { yield core.service }
        _modify { yield &core.service }
    }

    public var frontend: Frontend {
        _read { yield core.frontend }
        _modify { yield &core.frontend }
    }

    private struct EmptyStorage: Storage {
        func logFiles() -> [(file: File, bytes: UInt64)] { [] }
        func snapshotFiles() -> [(file: File, bytes: UInt64)] { [] }
        func read(_ file: File, offset: UInt64, count: Int) -> [UInt8]? { nil }
    }

    /// Starts a node without data, in a cluster of the nodes 1 to `count`.
    public init(
        _ settings: FrontendSettings = FrontendSettings(node: NodeID(1)), of count: UInt64 = 1,
        credentials: AccessCredentials = AccessCredentials(),
        configure: (inout Replica.Options) -> Void = { _ in }
    ) throws(RecoveryError) {
        let start = RecoveredNode.StartOptions(
            node: settings.node, settings: JournalSettings(), namesPeers: true,
            incarnationStep: Incarnation(1))
        let recovered = try RecoveredNode(start, from: EmptyStorage()) { _ in
            preconditionFailure("an empty disk has no snapshot")
        }
        var options = Replica.Options(
            node: settings.node, peers: (1...count).map { NodeID($0) },
            url: Array("http://127.0.0.1:800\(settings.node)".utf8))
        configure(&options)
        let host = MemoryHost()
        var replica = Replica(settings: options, recovered: recovered.origin, seed: settings.node.rawValue)
        if credentials.tokens != nil { replica.protection.report = .init(.tokensFile, fileHash: [0x30]) }
        let service = Service(
            ServiceSettings(), replica,
            recovered.journal, Scrubber(.init(interval: nil)), addresses: AnyAddress(),
            now: Instant(nanoseconds: 0))
        let frontend = Frontend(
            settings, FrontendIdentity(0, in: FrontendGroup(ioThreads: 0)), credentials, host: host)
        core = NodeCore(service, frontend, PeerExchanges(electionTimeout: options.electionTimeout, seed: 0))
        self.host = host
        hasCallers = credentials.tokens != nil || settings.access.isAudited
    }

    /// Begins an iteration after this time.
    public func beginIteration(after interval: Interval) {
        host.time += interval.nanoseconds
        core.beginIteration(at: host.time)
    }

    /// Has the frontend read from a pipe, or write to it.
    public func notify(of pipe: MemoryPipe) {
        pipe.notify(
            &frontend,
            as: hasCallers
                ? Caller(address: pipe.address, isLoopback: pipe.isLoopback, isAtPeerPort: false) : nil)
    }

    /// Passes on a peer's request. Its response is among the results of ``finishIteration()``.
    public func receive(_ request: PeerRequest, body: [UInt8]) {
        let operation = ServiceOperation.peer(PeerCall(request.route), body: ByteSlice(body), number: 0, nil)
        service.execute(
            ServiceRequest(
                ticket: TicketOwner.peer.ticket(0), deadline: Instant(nanoseconds: 0), operation: operation))
    }

    /// Finishes the iteration, and those that the disk causes. Returns the responses to peers.
    @discardableResult
    public func finishIteration() -> [[UInt8]] {
        var node = self
        while true {
            if !host.chunks.isEmpty { frontend.take(exchange(&host.chunks, with: [])) }
            core.finishIteration(on: &node)
            if operations.isEmpty { return exchange(&peerResponses, with: []) }
            core.beginIteration(at: host.time)
            for operation in operations { service.completed(operation.id, failure: nil) }
            operations.removeAll(keepingCapacity: true)
            service.takeCompletions()
        }
    }

    /// Runs iterations of a millisecond, until there is no work for the next one. Returns false if the work
    /// does not end within a second.
    @discardableResult
    public func settle() -> Bool {
        for _ in 0..<1_000 {
            beginIteration(after: .milliseconds(1))
            finishIteration()
            if !core.hasWork, host.chunks.isEmpty { return true }
        }
        return false
    }

    /// Lets time pass, with an iteration every `step`.
    public func wait(for time: Interval, step: Interval = .milliseconds(50)) {
        for _ in 0..<time.nanoseconds / step.nanoseconds {
            beginIteration(after: step)
            finishIteration()
        }
        settle()
    }

    /// Sends bytes on a pipe, and does all work that needs no time. Returns whether that ends.
    @discardableResult
    public func send(_ bytes: some Sequence<UInt8>, on pipe: MemoryPipe) -> Bool {
        pipe.unread += bytes
        notify(of: pipe)
        return settle()
    }

    /// Starts a cluster of one, and waits until it takes writes.
    public static func leader(
        _ settings: FrontendSettings = FrontendSettings(node: NodeID(1)),
        credentials: AccessCredentials = AccessCredentials(),
        configure: (inout Replica.Options) -> Void = { _ in }
    ) throws(RecoveryError) -> LocalNode {
        let node = try LocalNode(settings, credentials: credentials, configure: configure)
        for _ in 0..<100 where node.service.state.format != .newest { node.wait(for: .milliseconds(50)) }
        return node
    }
}

/// Its owner carries the messages, so it has no connections to peers.
extension LocalNode: NodeHost {
    public var surroundings: Shutdown.Surroundings { Shutdown.Surroundings(acceptedAt: 0) }

    public func executeRequests() { service.execute(&frontend.requests) }
    public func followContacts() {}
    public func take(_ event: LinkEvent) {}
    public func startDiskOperations() { swap(&operations, &service.operations) }

    public func carryOut(_ task: ServiceTask) {
        switch task {
        case .send(let request): peerRequests.append(request)
        case .forward(let request): forwardedRequests.append(request)
        case .spoolBackup(let backup): spooledBackups.append(backup)
        case .writeSnapshot(let writer, _): snapshotWriters.append(writer)
        case .cancelForwarding(_, let number): service.notForwarded(number, wasSent: true)
        case .completeMetrics(let metrics, let ticket): service.reply(.metrics(metrics), to: ticket)
        default: return
        }
    }

    public func reach(_ point: IterationPoint) {
        guard point == .replied else { return }
        for index in service.replies[0].indices
        where service.replies[0][index].ticket == TicketOwner.peer.ticket(0) {
            if case .peerResponse(let body, _) = service.replies[0][index].result {
                peerResponses.append(body)
            }
        }
    }
}
