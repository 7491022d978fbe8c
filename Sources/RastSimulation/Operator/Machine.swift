// A machine in a run with an operator: its command line, its volume, and the process that runs on them.
internal import RaftCore
internal import RastAPI
internal import RastFrontend
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSnapshot
internal import RastWire

/// The flags of `rast serve` that an operator chooses.
struct NodeFlags {
    var id: NodeID?
    var peers: [(id: NodeID, url: String)] = []
    var join: [String] = []
    var valueBytesMax = RequestLimits.defaultValueBytesMax
    var leaderPriority = LeadershipReport.defaultPriority
    /// With `join`, it stands for a `--peers` that does not name the node.
    var autoJoin = false
}

/// Its disk never fails: the other runs test that.
final class Machine {
    let number: Int
    let url: String
    var flags = NodeFlags()
    var disk = SimulatedDisk()
    var syncs = SlowSyncs()
    private(set) var process: NodeProcess?
    /// Rises with each start and each end of a process.
    private(set) var generation = 0
    /// The operator has started it, so a service manager restarts it after a kill.
    private(set) var isEnabled = false
    /// The process has ended by itself, for this reason.
    private(set) var failure: String?
    /// Its last graceful stop has ended before another node led.
    private(set) var hasEndedAsLeader = false
    /// When a process last began or ended.
    private(set) var changedAt: UInt64 = 0
    /// The number of snapshots that it has received.
    private(set) var snapshotCount = 0
    /// Gets each event that the node reports to its operator.
    var onEvent: (OperatorEvent) -> Void = { _ in }
    var connections: [TCPConnection] = []
    var acceptedAt: UInt64 = 0
    /// While it is set, all events belong to one iteration that has begun at this time.
    var longIterationSince: Instant?
    /// Until it is killed, the process hangs, while its kernel accepts connections and acknowledges bytes.
    var isFrozen = false
    /// The time that an entry takes if it changes more than ``longEntryKeys`` keys.
    var longEntryTime: UInt64 = 0

    static let chunkBytes = 16 << 10
    static let longEntryKeys = 40

    private unowned let site: Site
    private var random: Random
    /// The peers in the places of ``PeerExchanges``.
    private var peers: [(id: NodeID, url: String)?] = []
    private var contactsVersion: UInt64 = 0
    private var nextTick = UInt64.max
    private var shutdown = Shutdown(electionTimeout: .milliseconds(0))

    init(_ number: Int, at site: Site) {
        (self.number, self.site, url) = (number, site, "http://n\(number)")
        random = site.random.fork()
    }

    /// The id of its node, also while that is down.
    var id: NodeID {
        process?.replica.settings.node ?? flags.id ?? (try? Journal.owner(of: disk)) ?? NodeID(1)
    }
    /// A part of the id of the running node's cluster; nil while it has none.
    var cluster: UInt64? { process?.service.state.cluster == 0 ? nil : process?.service.state.cluster }
    var isListening: Bool { process != nil && !shutdown.refusesConnections }

    // Start and end -----------------------------------------------------------------------------------------

    func start() {
        kill()
        (isEnabled, failure) = (true, nil)
        site.note(self, "starts: \(flags)")
        guard !flags.join.isEmpty, (try? Journal.owner(of: disk)) == nil else { return launch(id, nil) }
        join(at: flags.join[...])
    }

    func stop() {
        if isEnabled { site.note(self, "is stopped") }
        isEnabled = false
        kill()
    }

    func terminate(drainTime: Interval, quorumWait: Interval = .milliseconds(0)) {
        isEnabled = false
        iterate {
            shutdown.request(
                signal: 15, drainTime: drainTime, quorumWait: quorumWait, &$0.frontend, &$0.service)
        }
    }

    func kill() {
        (process, isFrozen) = (nil, false)
        syncs = SlowSyncs(time: syncs.time)
        peers = []
        contactsVersion = 0
        nextTick = .max
        (generation, changedAt) = (generation + 1, site.now)
        for connection in exchange(&connections, with: []) {
            // The kernel also ends the connections that a frozen process has not accepted.
            if connection.acceptor === self { connection.ends[1].hasNodeEnded = true }
            site.transmit(connection)
        }
    }

    private func exit(_ reason: String) {
        site.note(self, "exits: \(reason)")
        kill()
        failure = reason
    }

    private func join(at urls: ArraySlice<String>) {
        let generation = generation
        guard let url = urls.first else {
            return site.after(250 * millisecond) { [self] in
                if generation == self.generation { join(at: flags.join[...]) }
            }
        }
        let body = JoinRequest(
            node: flags.id, urls: MemberURLs(client: self.url, peer: self.url), isVoter: true)
        site.request("POST /raft/join", body: body.encoded, from: self, to: site.resolve(url)) { [self] in
            guard generation == self.generation else { return }
            switch $0.map({ JoinResult(status: $0.status, body: $0.body, ownURL: self.url) }) {
            case .joined(let node, let members): launch(node, members)
            case .redirected(let leader): join(at: urls.count > 8 ? [] : [leader] + urls.dropFirst())
            case .refused: exit($0?.text ?? "")
            case .notYet, nil: join(at: urls.dropFirst())
            }
        }
    }

    private func launch(_ node: NodeID, _ joined: ReportedMembers?) {
        var journal = JournalSettings()
        (journal.segmentBytes, journal.firstSegmentBytes, journal.prepareBytes) = (
            256 << 10, 64 << 10, 64 << 10
        )
        let start = RecoveredNode.StartOptions(
            node: node, settings: journal, namesPeers: flags.peers.count > 1 || !flags.join.isEmpty,
            incarnationStep: Incarnation(random.draw(1...1 << 51)))
        let recovered: RecoveredNode
        do throws(RecoveryError) {
            recovered = try RecoveredNode(start, from: disk) { [disk] id throws(SnapshotError) in
                try SnapshotReader.decode(.snapshot(id), from: disk)
            }
        } catch {
            return exit("\(error)")
        }
        var options = Replica.Options(
            node: node, peers: flags.peers.isEmpty ? [node] : flags.peers.map(\.id),
            url: Array((flags.peers.first { $0.id == node }?.url ?? url).utf8))
        (options.namedURLs, options.joinURLs) = (flags.peers, flags.join)
        (options.isJoining, options.joinedMembers) = (!flags.join.isEmpty, joined)
        options.electionTimeout = .milliseconds(random.draw(450...700))
        (options.snapshotEntries, options.chunkBytes) = (site.snapshotEntries, Self.chunkBytes)
        (options.store.historyEvents, options.unsyncedBytesMax) = (50, site.unsyncedBytesMax)
        options.leaderPriority = flags.leaderPriority
        (options.joinsByItself, options.leavesAtStop) = (flags.autoJoin, flags.autoJoin && options.isJoining)
        options.longEntryKeys = Self.longEntryKeys
        var frontend = FrontendSettings(node: node)
        (frontend.electionTimeout, frontend.valueBytesMax) = (options.electionTimeout, flags.valueBytesMax)
        let service = Service(
            ServiceSettings(), Replica(settings: options, recovered: recovered.origin, seed: random.next()),
            recovered.journal, Scrubber(.init(interval: nil)), addresses: AnyAddress(), now: site.clock)
        process = NodeProcess(service, frontend, AccessCredentials())
        (shutdown, changedAt) = (Shutdown(electionTimeout: options.electionTimeout), site.now)
        iterate { _ in }
    }

    // Iterations --------------------------------------------------------------------------------------------

    /// Runs one iteration with this event, and those that the disk causes.
    func iterate(_ event: (NodeProcess) -> Void) {
        guard let process, !isFrozen else { return }
        if longEntryTime == 0 { checkElectionTimer(of: process) }
        let effort = process.replica.store.effort
        process.beginIteration(at: longIterationSince ?? site.clock)
        process.host.time = site.now
        process.exchanges.beginIteration(for: &process.service)
        event(process)
        process.exchanges.describeNews(to: &process.service)
        var hasWritten = true
        while hasWritten {
            process.frontend.resume(with: exchange(&process.host.chunks, with: []))
            process.frontend.exchange(with: &process.service)
            process.exchanges.keepConnected()
            process.exchanges.expireTimers(for: &process.service)
            process.exchanges.reportLostRequests(to: &process.service)
            process.service.decide()
            if process.replica.contacts.version != contactsVersion { followContacts(of: process) }
            if let problem = syncs.problem(in: process, window: site.unsyncedBytesMax) {
                site.fail("backpressure: n\(number) \(problem)")
            }
            process.service.carryOutEffects()
            for task in exchange(&process.service.tasks, with: []) {
                if case .openSnapshot = task { snapshotCount += 1 }
                carryOut(task, process)
            }
            if site.isPrompt { checkForwardedResponses(of: process) }
            process.frontend.respond(after: &process.service)
            process.frontend.serveWatchers()
            process.checkLeader()
            shutdown.proceed(
                &process.frontend, &process.service, Shutdown.Surroundings(acceptedAt: acceptedAt))
            let ended = syncs.complete(&process.service.operations, at: site.now)
            hasWritten = !ended.isEmpty
            for operation in ended {
                disk.perform(operation.action)
                if operation.action.syncs {
                    process.replica.noteSync(Interval(nanoseconds: syncs.time))
                }
                process.service.completed(operation.id, failure: nil)
            }
            process.service.takeCompletions()
        }
        if process.service.end == .withoutData {
            disk.eraseData()
            return start()
        }
        for message in exchange(&shutdown.messages, with: []) { site.note(self, message.text) }
        if process.service.end == .stopped || shutdown.isOver {
            process.frontend.flush()
            hasEndedAsLeader = process.leads
            site.note(self, "has stopped")
            // The process ends with this call, and only then are its connections closed.
            let connections = connections
            site.after(0) { [site] in for connection in connections { site.transmit(connection) } }
            return kill()
        }
        guard longEntryTime > 0, process.replica.store.effort > effort + Self.longEntryKeys else {
            return send(from: process)
        }
        isFrozen = true
        site.after(longEntryTime) { [self] in
            guard self.process === process else { return }
            isFrozen = false
            send(from: process)
            // A tick that was due meanwhile is lost, and the timers come before the sockets.
            nextTick = .max
            iterate { _ in }
            site.notifyAll(of: self)
        }
    }

    /// Ends an iteration.
    private func send(from process: NodeProcess) {
        process.exchanges.flush()
        for case .connect(let attempt) in exchange(&process.exchanges.events, with: []) {
            site.dial(peers[attempt.link / PeerExchanges.linksPerPeer]?.url ?? "", for: attempt, from: self)
        }
        for connection in connections { site.transmit(connection) }
        connections.removeAll { $0.isOver }
        if let moment = syncs.endsAt { tick(at: moment) }
        tick(at: max(min(process.wakeAt.nanoseconds, shutdown.wakeAt(site.now)), site.now + millisecond))
    }

    /// Rule 17. Followers that notice their timeouts late campaign together, and split the votes.
    private func checkElectionTimer(of process: NodeProcess) {
        guard process.replica.nextDeadline != nil, let deadline = process.replica.raft.campaignDeadline else {
            return
        }
        let due = max(deadline, process.replica.time).nanoseconds
        guard site.now - min(due, site.now) > millisecond else { return }
        site.fail("promptness: n\(number) notices its election timeout \((site.now - due) / 1_000) µs late")
    }

    /// Rule 32. The entry would mostly be applied before the client could tell.
    private func checkForwardedResponses(of process: NodeProcess) {
        for index in process.service.replies[0].indices {
            guard case .leaderResponse(let response) = process.service.replies[0][index].result,
                let revision = response.revision, revision > process.replica.store.revision
            else { continue }
            site.fail("promptness: n\(number) acknowledges revision \(revision), and lacks it")
        }
    }

    private func tick(at moment: UInt64) {
        guard moment < nextTick else { return }
        nextTick = moment
        site.after(moment - site.now) { [self] in
            guard nextTick == moment else { return }
            nextTick = .max
            iterate { _ in }
        }
    }

    private func followContacts(of process: NodeProcess) {
        let contacts = process.replica.contacts
        contactsVersion = contacts.version
        let wanted = contacts.dialed.compactMap { peer in peer.peerURL.map { (peer.id, $0) } }
        for (place, peer) in peers.enumerated() {
            guard let peer, !wanted.contains(where: { $0 == peer }) else { continue }
            peers[place] = nil
            process.exchanges.assign(place, to: nil, at: "")
        }
        for peer in wanted where !peers.contains(where: { $0?.id == peer.0 }) {
            let place = peers.firstIndex { $0 == nil } ?? peers.count
            if place == peers.count { peers.append(peer) } else { peers[place] = peer }
            process.exchanges.assign(place, to: peer.0, at: "node")
        }
        process.service.peers = wanted.map { id, url in
            PeerStatus(id: id, clientURL: url, acceptsClients: true, peerURL: url, host: url)
        }
        process.exchanges.describePeers(to: &process.service)
    }

    private func carryOut(_ task: ServiceTask, _ process: NodeProcess) {
        switch task {
        case .send(let request): process.exchanges.send(request)
        case .forward(let request): process.exchanges.forward(request, for: &process.service)
        case .cancelForwarding(let leader, let number):
            process.exchanges.cancelForwarding(of: number, to: leader, for: &process.service)
        case .readEntries(let extents, let after, let peer):
            do throws(LoadError) {
                let blocks = try extents.map { extent throws(LoadError) in
                    try Journal.load(extent, from: disk)
                }
                process.service.take(.entries(blocks, for: peer))
            } catch {
                process.service.take(.unreadable(error, after: after, for: peer))
            }
        case .readChunk(let id, let offset, let count, let peer):
            let bytes = try? disk.read(.snapshot(id), offset: offset, count: count)
            process.service.take(.snapshotChunk(bytes, of: id, offset: offset, for: peer))
        case .writeSnapshot(let metadata, let store, _):
            var writer = SnapshotWriter(metadata, of: store)
            while let action = writer.next() { disk.perform(action) }
            guard let (sum, bytes) = try? writer.verify(disk) else {
                return site.fail("snapshot: it is invalid")
            }
            while let action = writer.next() { disk.perform(action) }
            process.service.take(.snapshotTaken(writer.id, sum: sum, bytes: bytes))
        case .openSnapshot: process.service.take(.opened(disk.incomingSnapshot, reason: "a fault"))
        case .report(.waitingFor), .learnURL, .release, .scrub, .measureDisk, .removeKeptFiles,
            .completeMetrics:
            return
        case .report(let event):
            site.note(self, "\(event)")
            onEvent(event)
        case .log(let message): site.note(self, message.text)
        }
    }
}
