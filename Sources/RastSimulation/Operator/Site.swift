// The site of a run with an operator: machines, their names, and a network with bandwidth and a proxy.
internal import RaftCore
internal import RastFrontend
internal import RastHTTP
internal import RastReplica

/// A connection of a node or a client to a machine. Bytes stay in their sender's pipe until they arrive.
final class TCPConnection {
    let dialer: Machine?
    let acceptor: Machine
    /// The dialer's end and the acceptor's.
    let ends = [MemoryPipe(), MemoryPipe()]
    /// The link that it serves; nil for a single request.
    fileprivate(set) var link: Int?
    fileprivate var onResponse: ((ReceivedResponse?) -> Void)?
    /// Gets the bytes of a client that keeps its connection.
    fileprivate var onBytes: (([UInt8]) -> Void)?
    fileprivate var reader = PipeReader()
    /// By sending end: whether bytes are in transit.
    fileprivate var isSending = [false, false]
    /// By sending end: when the last bytes that have left it cover the distance.
    fileprivate var arrivesAt: [UInt64] = [0, 0]
    /// It carries nothing any more, not even its end: a machine has vanished, or a firewall has forgotten it.
    var isDead = false

    init(from dialer: Machine?, to acceptor: Machine) { (self.dialer, self.acceptor) = (dialer, acceptor) }

    var isOver: Bool { ends[0].hasNodeEnded && ends[1].hasNodeEnded }
}

/// Everything that an operator does not control.
final class Site {
    private(set) var now = millisecond
    var random: Random
    var trace: Trace
    var counts = FaultCounts()
    private(set) var machines: [Machine] = []
    private(set) var violation: Violation?
    let snapshotEntries: UInt64
    let unsyncedBytesMax: Int

    /// By number: the machine to which a name leads instead of its own.
    var staleNames: [Int?] = [] { didSet { changedAt = now } }
    /// It reaches no other machine.
    var isolated: Machine? { didSet { changedAt = now } }
    /// A firewall drops the connections in this direction only.
    var blocked: (from: Machine, to: Machine)? { didSet { changedAt = now } }
    /// When one of these three was last set.
    private(set) var changedAt: UInt64 = 0
    /// Machines with copies of the members' volumes. No client knows them.
    var clones: [Machine] = []
    /// Whether a firewall separates the clones from the other machines.
    var fencesClones = false
    /// Of each connection between machines.
    var bytesPerSecond = Site.fullBandwidth
    /// The further time that bytes take between two machines. Later ones follow without waiting.
    var distance: UInt64 = 0
    /// If it is set, only this machine has that distance from the others.
    var remote: Machine?
    /// Of a million forwarded requests, a proxy answers this many with an error after it has passed them on.
    var proxyErrors: UInt64 = 0
    /// Whether the cluster has no fault, so that every node must keep up with the leader.
    var isPrompt = false
    /// Hundreds of watches on this machine match the present writes.
    var crowded: Machine?
    /// Appends to this machine arrive no earlier than this.
    var lateAppends: (machine: Machine, until: UInt64)?
    /// A request for a vote breaks its connection, and does not arrive.
    var losesVoteRequests = false
    /// No new connection for announcements reaches this machine.
    var unannounced: Machine?
    /// Decides whether a connection from one running machine to another fails.
    var dialFailure: (_ from: Machine, _ to: Machine) -> DialFailure? = { _, _ in nil }

    enum DialFailure { case refused, reset }

    static let fullBandwidth: UInt64 = 100 << 20
    private static let windowBytes = 256 << 10
    private var queue = EventQueue<() -> Void>()
    /// The time that a message takes.
    let latency: UInt64

    init(seed: UInt64, machines count: Int, trace: Trace) {
        (random, self.trace) = (Random(seed: seed), trace)
        latency = random.draw(50_000...3_000_000)
        snapshotEntries = random.happens(500_000) ? random.draw(40...300) : 1_000_000
        unsyncedBytesMax = random.happens(500_000) ? 64 << 10 : Replica.Options.defaultUnsyncedBytesMax
        machines = (0..<count).map { Machine($0, at: self) }
    }

    var clock: Instant { Instant(nanoseconds: now) }

    func after(_ time: UInt64, _ event: @escaping () -> Void) { queue.add(event, at: now + time) }

    /// Runs events until a check fails, or the condition holds. Afterwards no machine runs.
    func run(until isOver: () -> Bool) {
        while violation == nil, !isOver(), let (time, event) = queue.next() {
            now = time
            event()
        }
        for machine in machines + clones { machine.kill() }
        queue = EventQueue()
    }

    func fail(_ text: String) {
        guard violation == nil else { return }
        violation = Violation(text)
        violation?.time = now
    }

    func note(_ machine: Machine? = nil, _ text: @autoclosure () -> String) {
        guard trace.isEnabled else { return }
        trace.begin(now)
        trace.text((machine.map { "n\($0.number) " } ?? "") + text())
        trace.end()
    }

    // Network -----------------------------------------------------------------------------------------------

    func resolve(_ url: String) -> Machine? {
        guard let number = machines.firstIndex(where: { $0.url == url }) else {
            return clones.first { $0.url == url }
        }
        return machines[(staleNames.isEmpty ? nil : staleNames[number]) ?? number]
    }

    func isCut(_ from: Machine?, _ to: Machine?) -> Bool {
        guard let from, let to else { return false }
        if from === blocked?.from, to === blocked?.to { return true }
        if fencesClones, clones.count(where: { $0 === from || $0 === to }) == 1 { return true }
        return (from === isolated) != (to === isolated)
    }

    func dial(_ url: String, for attempt: LinkAttempt, from machine: Machine) {
        let (target, generation) = (resolve(url), machine.generation)
        let isSilent = isCut(machine, target)
        func report() {
            guard generation == machine.generation else { return }
            // The kernel keeps the result for a process that is busy.
            guard !machine.isFrozen else { return after(millisecond, report) }
            machine.iterate { process in
                guard !isSilent, let target, target.isListening else {
                    return process.exchanges.failed(attempt, isRefused: !isSilent && target != nil)
                }
                let isHindered =
                    target === unannounced && PeerExchanges.carries(.announcements, on: attempt.link)
                if let failure = isHindered ? .reset : dialFailure(machine, target) {
                    return process.exchanges.failed(attempt, isRefused: failure == .refused)
                }
                let connection = TCPConnection(from: machine, to: target)
                guard process.exchanges.opened(attempt, connection.ends[0].transport, nil) else { return }
                connection.link = attempt.link
                connection.ends[0].capacity = Self.windowBytes
                machine.connections.append(connection)
                accept(connection)
            }
        }
        after(isSilent ? machine.process?.exchanges.dialTime ?? 0 : 2 * latency, report)
    }

    /// Ends connections between machines at both ends, as a proxy or a firewall does.
    func breakConnections(where isBroken: (_ from: Machine, _ to: Machine) -> Bool) {
        for machine in machines {
            for connection in machine.connections
            where connection.dialer === machine && isBroken(machine, connection.acceptor) {
                reset(connection)
            }
        }
    }

    func reset(_ connection: TCPConnection) {
        for end in 0...1 {
            connection.ends[end].hasClientEnded = true
            notify(end, of: connection)
        }
    }

    private func accept(_ connection: TCPConnection) {
        let generation = connection.acceptor.generation
        connection.acceptor.acceptedAt = now
        after(0) { [self] in
            guard generation == connection.acceptor.generation else {
                connection.ends[1].hasNodeEnded = true
                return transmit(connection)
            }
            if connection.acceptor !== connection.dialer {
                connection.acceptor.connections.append(connection)
            }
            notify(1, of: connection)
        }
    }

    /// Makes a client's connection. `onBytes` is called when bytes or the end have arrived.
    func connect(to machine: Machine, _ onBytes: @escaping ([UInt8]) -> Void) -> TCPConnection {
        let connection = TCPConnection(from: nil, to: machine)
        connection.onBytes = onBytes
        accept(connection)
        return connection
    }

    /// Sends one request on a connection of its own, `delay` after that is made. The response is nil if there
    /// is none within 3 s.
    func request(
        _ line: String, field: String = "Accept: */*", body: [UInt8] = [], from dialer: Machine? = nil,
        to machine: Machine?, delay: UInt64 = 0, _ onResponse: @escaping (ReceivedResponse?) -> Void
    ) {
        guard let machine, machine.isListening else { return after(latency) { onResponse(nil) } }
        let connection = TCPConnection(from: dialer, to: machine)
        let fields =
            "Host: node\r\n\(field)\r\nContent-Type: application/json\r\nContent-Length: \(body.count)"
        connection.onResponse = onResponse
        accept(connection)
        after(delay) { [self] in
            connection.ends[0].written = Array("\(line) HTTP/1.1\r\n\(fields)\r\n\r\n".utf8) + body
            transmit(connection)
        }
        after(3_000 * millisecond) { [self] in finish(connection, nil) }
    }

    private func finish(_ connection: TCPConnection, _ response: ReceivedResponse?) {
        guard let onResponse = connection.onResponse.take() else { return }
        (connection.ends[0].written, connection.ends[0].hasNodeEnded) = ([], true)
        transmit(connection)
        onResponse(response)
    }

    /// Begins to carry the next bytes of each end, or its close.
    func transmit(_ connection: TCPConnection) {
        for end in 0...1 where !connection.isSending[end] {
            let (source, sink) = (connection.ends[end], connection.ends[1 - end])
            guard !source.written.isEmpty || source.hasNodeEnded && !sink.hasClientEnded else { continue }
            let rate = connection.dialer == nil ? Self.fullBandwidth : bytesPerSecond
            let count = min(source.written.count, Self.windowBytes, Int(rate / 10))
            connection.isSending[end] = true
            after(latency + UInt64(count) * 1_000_000_000 / rate) { [self] in
                deliver(count, from: end, connection)
            }
        }
    }

    private func deliver(_ count: Int, from end: Int, _ connection: TCPConnection) {
        if connection.isDead { return }
        if isCut(connection.dialer, connection.acceptor) {
            return after(SimulatedNetwork.retransmissionTime) { [self] in
                deliver(count, from: end, connection)
            }
        }
        if let (machine, until) = lateAppends, now < until, connection.acceptor === machine,
            let link = connection.link, PeerExchanges.carries(.appends, on: link)
        {
            return after(until - now) { [self] in deliver(count, from: end, connection) }
        }
        let source = connection.ends[end]
        if losesVoteRequests, source.written.starts(with: "POST /raft/vote ".utf8) {
            return reset(connection)
        }
        var bytes = Array(source.written.prefix(count))
        let wasFull = source.written.count >= source.capacity
        let isForwarding = connection.link.map(PeerExchanges.isForwarding) == true
        // A proxy cannot replace a response that it has begun to pass on.
        if end == 1, count > 0, isForwarding, random.happens(proxyErrors),
            source.written.starts(with: "HTTP/1.1 ".utf8)
        {
            counts.count(.proxyFailed)
            bytes = SimulatedNetwork.proxyError
        }
        source.written.removeFirst(min(count, source.written.count))
        // After the close, nothing follows.
        connection.isSending[end] = source.hasNodeEnded && source.written.isEmpty
        carry(bytes, isLast: connection.isSending[end], from: end, connection)
        if wasFull { notify(end, of: connection) }
        transmit(connection)
    }

    /// Passes bytes that have left their sender to the other end, in order.
    private func carry(_ bytes: [UInt8], isLast: Bool, from end: Int, _ connection: TCPConnection) {
        func arrive() {
            connection.ends[1 - end].unread += bytes
            connection.ends[1 - end].hasClientEnded = isLast
            notify(1 - end, of: connection)
        }
        let isNear = remote.map { $0 !== connection.dialer && $0 !== connection.acceptor } ?? false
        let delay = connection.dialer == nil || isNear ? 0 : distance
        if delay == 0, connection.arrivesAt[end] < now { return arrive() }
        connection.arrivesAt[end] = max(connection.arrivesAt[end], now + delay)
        after(connection.arrivesAt[end] - now, arrive)
    }

    /// Reports the events that a frozen process has missed.
    func notifyAll(of machine: Machine) {
        for connection in machine.connections {
            notify(connection.dialer === machine ? 0 : 1, of: connection)
        }
    }

    private func notify(_ end: Int, of connection: TCPConnection) {
        let pipe = connection.ends[end]
        if pipe.hasNodeEnded { return }
        if end == 1 { return connection.acceptor.iterate { pipe.notify(&$0.frontend) } }
        if let link = connection.link {
            connection.dialer?.iterate { $0.exchanges.take(pipe.event, of: link, for: &$0.service) }
            return
        }
        if let onBytes = connection.onBytes { return onBytes(exchange(&pipe.unread, with: [])) }
        connection.reader.bytes += exchange(&pipe.unread, with: [])
        let response = try? connection.reader.next()
        if response != nil || pipe.hasClientEnded { finish(connection, response) }
    }
}
