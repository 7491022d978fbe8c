// Watchers that are slower than a burst of events, and watchers that rely on progress events (rule 24).
internal import RastFrontend
internal import RastKeyValue
internal import RastLocalNode
internal import RastReplica
internal import RastService

/// A watch of `burst/` at one node, which reads a little at a time.
private final class SlowWatch {
    private let machine: Machine
    private let pipe: MemoryPipe
    private var grpc: (client: HTTP2Client, stream: ReceivedStream)?
    private var reader = PipeReader()
    /// The number of events that it has received.
    private(set) var eventCount = 0
    private(set) var isOpen = false
    private(set) var hasLostEvents = false

    /// The events of etcd's API are small, so its stream has this many equal watches.
    private static let grpcWatches = 8

    init(http pipe: MemoryPipe, at machine: Machine) { (self.pipe, self.machine) = (pipe, machine) }

    init(grpcAt machine: Machine) {
        (self.machine, pipe) = (machine, MemoryPipe())
        let client = HTTP2Client(window: 0)
        let stream = client.call("Watch/Watch")
        let creation: ProtobufMessage = [1: [1: "burst/", 2: "burst0", 6: 1]]
        let messages = repeatElement(creation.framed, count: Self.grpcWatches)
        client.send(Array(messages.joined()), on: stream, isLast: false)
        grpc = (client, stream)
    }

    func has(events count: Int) -> Bool { eventCount == count * (grpc == nil ? 1 : Self.grpcWatches) }

    func read(bytesMax: Int) {
        if let (client, stream) = grpc {
            client.widen(stream, by: max(1, bytesMax - stream.window))
            pipe.unread += exchange(&client.output, with: [])
            machine.iterate { pipe.notify(&$0.frontend) }
            client.receive(exchange(&pipe.written, with: []))
            for case let message? in stream.takeMessages() {
                isOpen = isOpen || message.number(2) == Self.grpcWatches - 1
                eventCount += message.messages(11).count
                hasLostEvents = hasLostEvents || message.number(4) == 1
            }
            return
        }
        reader.bytes += exchange(&pipe.written, with: [])
        pipe.capacity = bytesMax
        machine.iterate { pipe.notify(&$0.frontend) }
        _ = try? reader.next()
        while let end = reader.partial?.body.firstIndex(of: 0x0A) {
            let kind = ReceivedEvent(Array(reader.partial?.body[..<end] ?? []))?.kind
            reader.partial?.body.removeFirst(end + 1)
            isOpen = true
            if kind == "lagging" { hasLostEvents = true } else if kind != "progress" { eventCount += 1 }
        }
    }

    func close() {
        (pipe.hasClientEnded, pipe.capacity) = (true, 0)
        machine.iterate { pipe.notify(&$0.frontend) }
    }
}

extension Machine {
    fileprivate var purgeCount: Int? { process?.service.state.purgeCount }
}

extension Operator {
    private static let burstKeys = 60
    private static let burstRounds = 8

    /// Watchers that keep reading get all events of a burst that is ten times as long as the history.
    ///
    /// A purge ends the retention, so the watches may then end with an error. In that case the check runs
    /// again without purges.
    func checkSlowWatchers() {
        let machine = anyMember()
        let (snapshotCount, purgeCount) = (machine.snapshotCount, machine.purgeCount)
        let pipe = checker.open("/watch?prefix=burst/&previous", Self.lines, at: machine)
        let watches = [SlowWatch(http: pipe, at: machine), SlowWatch(grpcAt: machine)]
        var (bytesMax, isWritten) = (256, false)
        func read() {
            for watch in watches { watch.read(bytesMax: bytesMax) }
        }
        world.crowded = machine
        expect("the slow watches are open") { _ in
            read()
            return watches.allSatisfy(\.isOpen)
        }
        then { [self] in writeBurst(rounds: Self.burstRounds, expires: happens(500_000)) { isWritten = true }
        }
        expect("the burst is written") { _ in
            read()
            return isWritten
        }
        // By then, the keys have expired, and the node has dropped the backlogs.
        expect("the slow watchers are behind") { [self] began in
            read()
            return world.now > began + 1_500 * millisecond
        }
        expect("the slow watchers have all events") { [self] _ in
            bytesMax = 1 << 20
            read()
            // A snapshot has only the events of the history.
            guard machine.snapshotCount == snapshotCount else { return true }
            let mayLoseEvents = world.allowsPurges && machine.purgeCount != purgeCount
            if !mayLoseEvents, watches.contains(where: \.hasLostEvents) {
                world.fail("streams: n\(machine.number) ends a watch that has kept reading")
            }
            let count = (Self.burstRounds + 1) * Self.burstKeys
            return watches.allSatisfy { $0.hasLostEvents || $0.has(events: count) }
        }
        then { [self] in
            let isCutShort = machine.purgeCount != purgeCount && watches.contains(where: \.hasLostEvents)
            world.allowsPurges = !isCutShort
            for watch in watches { watch.close() }
        }
        // Go's client notes the number of turns meanwhile.
        wait(100...100)
        then { [self] in world.crowded = nil }
        heal()
        then { [self] in if !world.allowsPurges { checkSlowWatchers() } }
    }

    /// Overwrites the same keys several times. Then they expire, or are deleted.
    private func writeBurst(rounds: Int, expires: Bool, _ onEnd: @escaping () -> Void) {
        if rounds == 0, expires { return onEnd() }
        let ttl = rounds == 1 && expires ? #","ttl":1"# : ""
        let puts = (0..<Self.burstKeys).map { #"{"put":{"key":"burst/\#($0)","value":"\#(rounds)"\#(ttl)}}"# }
        let steps = rounds == 0 ? #"{"delete":{"prefix":"burst/"}}"# : puts.joined(separator: ",")
        network.call("POST /txn?redirect=no", body: Array(#"{"then":[\#(steps)]}"#.utf8), to: checker.leader)
        {
            [self] response in
            guard response?.status == 200 else {
                return world.fail("promptness: a write of a burst gets \(response?.status ?? 0)")
            }
            if rounds == 0 { onEnd() } else { writeBurst(rounds: rounds - 1, expires: expires, onEnd) }
        }
    }

    private static let lines = "Accept: application/x-ndjson\r\n"

    /// A follower sends the requested progress events only while it has a leader.
    func checkRequestedProgress() {
        guard let leader = checker.leader else { return }
        let follower = anyMember(besides: leader)
        let fields = Self.lines + "Rast-Progress: 1s\r\n"
        var watches = [checker.open("/watch?key=idle", fields, at: follower)]
        func hasProgress(_ watch: MemoryPipe) -> Bool {
            exchange(&watch.written, with: []).contains(text: "\"progress\"")
        }
        func resume() {
            let revision = follower.process?.replica.store.revision.rawValue ?? 0
            watches.append(checker.open("/watch?key=idle&since=\(revision)", fields, at: follower))
        }
        expect("the watch is open") { _ in hasProgress(watches[0]) }
        expect("the watch gets progress", within: 2) { _ in hasProgress(watches[0]) }
        then { [self] in
            world.counts.count(.partitioned)
            network.isolated = follower
            // The follower does not know yet that it is cut off.
            resume()
        }
        expect("the follower has lost its leader") { _ in follower.process?.service.state.hasLeader != true }
        then {
            watches[0].written = []
            resume()
        }
        wait(1_100...1_200)
        then { [self] in
            if watches.contains(where: { $0.written.contains(text: " 200 ") || hasProgress($0) }) {
                world.fail("health: n\(follower.number) is cut off, but reports progress")
            }
            network.isolated = nil
            for watch in watches {
                (watch.hasClientEnded, watch.capacity) = (true, 0)
                follower.iterate { watch.notify(&$0.frontend) }
            }
        }
        heal()
    }
}
