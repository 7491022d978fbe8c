// A client that behaves like etcd's for Go: it spreads its calls over its connections, and repeats what gRPC
// repeats (rules 18 and 42).
internal import RaftCore
internal import RastAPI
internal import RastFrontend
internal import RastLocalNode
internal import RastService

/// The connection to one node.
final class GoChannel {
    let machine: Machine
    let generation: Int
    let http = HTTP2Client()
    fileprivate var connection: SimulatedConnection?
    /// It has got a GOAWAY, and so takes no further call.
    fileprivate var isDraining = false
    /// Since when it takes calls, though its node is removed.
    fileprivate var misleadingSince: UInt64?
    /// The number of its pings, and when it has sent the last one.
    fileprivate var pings: (count: Int, sentAt: UInt64) = (0, 0)
    fileprivate var awaitsPingAnswer: Bool { http.answeredPings.count < pings.count }

    fileprivate init(to machine: Machine) { (self.machine, generation) = (machine, machine.generation) }

    /// Nil once the process has ended.
    var process: NodeProcess? { machine.generation == generation ? machine.process : nil }
    var isClosed: Bool { connection?.ends[0].hasClientEnded != false }
    fileprivate var isReady: Bool { http.hasSettings && !isDraining && !isClosed }

    /// Whether gRPC takes the stream for unprocessed, and so repeats it elsewhere (RFC 9113 §6.8, §8.7).
    fileprivate func hasRefused(_ stream: ReceivedStream) -> Bool {
        stream.resetCode == 7 || http.goAways.contains { $0.lastStream < stream.id }
    }
}

/// A call that renews leases in one batch or two.
private struct KeepAliveStream {
    let channel: GoChannel
    let stream: ReceivedStream
    var sentCount = 0
    var answeredCount = 0
    /// The last batch: when it was sent, and the number of keepalives before it.
    var batch: (sentAt: UInt64, start: Int) = (0, 0)
}

/// Writes, keeps leases alive, and watches, through all nodes of the cluster that the operator means.
final class GoClient {
    private let world: SimulatedWorld
    private let network: SimulatedNetwork
    private let checker: PromiseChecker
    private var random: Random
    private var cluster: UInt64?
    private var channels: [GoChannel] = []
    private var turn = 0
    private var puts: [(channel: GoChannel, stream: ReceivedStream, number: Int)] = []
    private var keepAlives: KeepAliveStream?
    private(set) var watches: GoWatches

    private static let stepTime = 100 * millisecond
    private static let keepAliveCount = 50

    init(on network: SimulatedNetwork, _ checker: PromiseChecker, random: Random) {
        (self.network, world, self.checker, self.random) = (network, network.world, checker, random)
        watches = GoWatches(on: network)
        world.after(0) { [self] in step() }
    }

    private func step() {
        guard world.isSteady else { return channels.forEach(close) }
        world.after(Self.stepTime) { [self] in step() }
        if exchange(&cluster, with: checker.cluster) != cluster {
            for channel in channels { close(channel) }
            (puts, keepAlives, watches) = ([], nil, GoWatches(replacing: watches))
        }
        watches.observe()
        channels.removeAll { $0.isClosed }
        for machine in network.nodes where cluster != nil && machine.cluster == cluster && machine.isListening
        {
            if !channels.contains(where: { $0.machine === machine && !$0.isDraining }) {
                connect(to: machine)
            }
        }
        channels.forEach(checkRemoval)
        channels.forEach(checkPing)
        if watches.channel == nil, let channel = pick() { watches.open(on: channel) }
        if random.happens(150_000), let channel = pick() { put(checker.beginWrite(), on: channel) }
        if random.happens(30_000), world.allowsPurges, let channel = pick() { purge(on: channel) }
        if keepAlives == nil, random.happens(30_000), let channel = pick() { keepAlive(on: channel) }
        channels.forEach(flush)
    }

    // Connections -------------------------------------------------------------------------------------------

    private func connect(to machine: Machine) {
        let channel = GoChannel(to: machine)
        let owner = SimulatedConnection.ConnectionOwner.stream { [weak self, weak channel] bytes in
            if let channel { self?.receive(bytes, on: channel) }
        }
        channel.connection = network.connect(owner, to: machine)
        channels.append(channel)
    }

    /// The next connection in turn that is ready.
    private func pick() -> GoChannel? {
        let ready = channels.filter(\.isReady)
        turn += 1
        return ready.isEmpty ? nil : ready[turn % ready.count]
    }

    private func flush(_ channel: GoChannel) {
        guard let connection = channel.connection, !channel.http.output.isEmpty else { return }
        network.send(exchange(&channel.http.output, with: []), on: connection)
    }

    private func close(_ channel: GoChannel) {
        guard let connection = channel.connection.take() else { return }
        connection.ends[0].written = []
        network.close(connection)
    }

    private func receive(_ bytes: [UInt8], on channel: GoChannel) {
        guard channel.connection != nil, world.isSteady else { return }
        let bodyBytes = channel.http.bodyBytes
        channel.http.receive(bytes)
        // gRPC follows each body with a ping, to measure the bandwidth.
        if channel.http.bodyBytes > bodyBytes, !channel.awaitsPingAnswer {
            channel.http.send(.ping, [UInt8](repeating: 1, count: 8))
            channel.pings = (channel.pings.count + 1, world.now)
        }
        if let problem = channel.http.problem {
            world.fail("http2: n\(channel.machine.number) sends \(problem)")
        }
        if !channel.http.goAways.isEmpty, !exchange(&channel.isDraining, with: true), !channel.isClosed {
            // A call that has chosen this connection follows the answer to the node's ping.
            put(checker.beginWrite(), on: channel)
        }
        if watches.channel === channel { watches.read() }
        readPuts(on: channel)
        readKeepAlives(on: channel)
        if channel.isClosed { close(channel) }
        channels.forEach(flush)
    }

    /// A removed node must not look ready, or it would get its share of the calls.
    private func checkRemoval(_ channel: GoChannel) {
        let isMisleading = channel.isReady && channel.process?.service.state.endOfStreams?.reason == .removed
        channel.misleadingSince = isMisleading ? channel.misleadingSince ?? world.now : nil
        guard let since = channel.misleadingSince, world.now > since + 500 * millisecond else { return }
        world.fail("streams: the removed n\(channel.machine.number) keeps a client of gRPC")
    }

    /// A node answers at once. The network takes at most 12 ms.
    private func checkPing(_ channel: GoChannel) {
        guard channel.isReady, channel.process != nil, !channel.machine.isPaused, channel.awaitsPingAnswer,
            world.now > max(channel.pings.sentAt, channel.machine.continuedAt) + 25 * millisecond
        else { return }
        world.fail("http2: n\(channel.machine.number) does not answer a ping")
    }

    // Writes ------------------------------------------------------------------------------------------------

    private func put(_ number: Int, on channel: GoChannel) {
        let key = ProtobufMessage.Value.bytes(Array("w\(number)".utf8))
        puts.append((channel, channel.http.call("KV/Put", [1: key, 2: "1"]), number))
    }

    private func readPuts(on channel: GoChannel) {
        for put in exchange(&puts, with: []) {
            let cause = put.stream["rast-error"]
            if put.channel !== channel {
                puts.append(put)
            } else if channel.hasRefused(put.stream) {
                if let other = pick() {
                    self.put(put.number, on: other)
                } else {
                    checker.noteRefused(put.number)
                }
            } else if put.stream.grpcStatus == 0 {
                checker.noteAcknowledged(put.number)
            } else if cause != nil, cause != "timeout" {
                checker.noteRefused(put.number)
            } else if !put.stream.isOver, !channel.isClosed {
                puts.append(put)
            }
        }
    }

    /// The nodes apply these three together, so their history loses the first event at once.
    private func purge(on channel: GoChannel) {
        put(checker.beginWrite(), on: channel)
        _ = channel.http.call("KV/Put", [1: "secret"])
        _ = channel.http.open("DELETE", "/kv/secret?history&redirect=no")
    }

    // Keepalives --------------------------------------------------------------------------------------------

    private func keepAlive(on channel: GoChannel) {
        guard channel.http.output.isEmpty else { return }
        keepAlives = KeepAliveStream(channel: channel, stream: channel.http.call("Lease/LeaseKeepAlive"))
        sendKeepAlives(
            through: random.happens(300_000) ? 1 + random.index(Self.keepAliveCount) : Self.keepAliveCount)
    }

    private func sendKeepAlives(through last: Int) {
        guard let call = keepAlives else { return }
        let messages = (call.sentCount + 1...last).flatMap {
            ([1: .number(UInt64($0))] as ProtobufMessage).framed
        }
        call.channel.http.send(messages, on: call.stream, isLast: last == Self.keepAliveCount)
        keepAlives?.batch = (world.now, call.sentCount)
        keepAlives?.sentCount = last
    }

    /// Keepalives that arrive together share a round to the quorum, and so are answered together.
    ///
    /// A node reads 1 KiB of frames at a time, so the client begins no stream together with other calls. A
    /// node that was paused still finds a batch behind the frames that have queued up. One boundary between
    /// its reads may then divide the batch, and the second response must contain all the rest. A stream may
    /// end before that only with an error.
    private func readKeepAlives(on channel: GoChannel) {
        guard let call = keepAlives, call.channel === channel else { return }
        let count = call.stream.takeMessages().count
        let (answered, name) = (call.answeredCount + count, "keepalives: n\(channel.machine.number)")
        keepAlives?.answeredCount = answered
        let isFirstOfTwo =
            call.answeredCount == call.batch.start && answered < call.sentCount
            && channel.machine.continuedAt >= call.batch.sentAt
        if count > 0, answered != call.sentCount, !isFirstOfTwo {
            world.fail("\(name) answers \(count) of \(call.sentCount - call.batch.start) at once")
        }
        if call.stream.grpcStatus == 0, answered != Self.keepAliveCount {
            world.fail("\(name) ends the stream after \(answered) of \(Self.keepAliveCount) responses")
        }
        if call.stream.isOver || channel.isClosed || channel.hasRefused(call.stream) {
            keepAlives = nil
        } else if answered == call.sentCount, answered < Self.keepAliveCount {
            flush(channel)
            sendKeepAlives(through: Self.keepAliveCount)
        }
    }
}
