// Clients and probes that check rules 35 to 37 from outside, against the true state of the machines.
internal import RaftCore
internal import RastFrontend
internal import RastKeyValue
internal import RastLocalNode
internal import RastReplica
internal import RastService

/// Writes through all machines, asks them for their health, and keeps a watch open on each.
final class PromiseChecker {
    /// An increment of a key of its own, so the key shows how often it was applied.
    private struct Increment {
        /// The cluster that the operator meant when it was sent.
        let cluster: UInt64?
        var isAcknowledged = false
        var isRefused = false
    }

    /// The observations of one machine.
    private struct Observation {
        /// The generation of the process that was ready at the last probe.
        var ready: Int?
        /// Since when the real cluster could have shown it that it belongs there.
        var inTouchSince: UInt64?
        /// Since when it cannot serve current data, or no write commits.
        var unfitSince: UInt64?
        var watch: MemoryPipe?
        /// It was restored, and has taken a write before the old cluster reached it. So it must go on.
        var hasNewerWrites = false
    }

    /// The cluster that the operator means; nil until a new one takes its first write.
    private(set) var cluster: UInt64?
    /// When the last acknowledged write was sent.
    private(set) var lastWriteAt: UInt64 = 0
    private(set) var highestTerm = Term.zero
    private var increments: [Increment] = []
    private var highestRevision: UInt64 = 0
    private var leases: [UInt64] = []
    /// The commit index at each review, and since when the leader has had an entry after it.
    private var commits: [LogIndex] = []
    private var pending: (term: Term, since: UInt64)?
    private var electedAt: UInt64 = 0
    private var observations: [Observation]
    private var pausesWatches = false
    var pausesWrites = false
    /// Whether leases get a key. Its expiry changes the store, though no client writes.
    var attachesKeys = false
    /// The clients do not write through this machine.
    var avoided: Machine?
    private let world: SimulatedWorld
    private let network: SimulatedNetwork

    private static let reviewInterval = 250 * millisecond
    /// A silent dial, a back-off and a heartbeat take this long at most.
    private static let contactTime = 2_500 * millisecond
    /// A node must notice a lag or a stall within this time, and end its streams within it again.
    private static let noticeTime = 7_000 * millisecond
    /// After an election, nodes accept watches again until the lag limit shows that the new leader stalls.
    private static let firstCommitTime = 3_500 * millisecond

    init(on network: SimulatedNetwork) {
        (self.network, world) = (network, network.world)
        observations = network.nodes.map { _ in Observation() }
        world.after(0) { [self] in call() }
        world.after(0) { [self] in review() }
    }

    var callCount: Int { increments.count }
    var answeredCount: Int { increments.count { $0.isAcknowledged || $0.isRefused } }
    var leader: Machine? {
        let leaders = network.nodes.filter { $0.cluster == cluster && $0.process?.leads == true }
        return leaders.max { $0.process?.service.state.term ?? 0 < $1.process?.service.state.term ?? 0 }
    }

    func isReady(_ machine: Machine) -> Bool { observations[machine.index].ready == machine.generation }

    /// The operator means another cluster from now on. Even an empty one must grant new lease ids.
    func expect(restored: UInt64?) {
        cluster = restored
        commits = []
        pending = nil
        highestRevision = 0
        for number in observations.indices { observations[number] = Observation() }
    }

    /// Closes its watches until ``resumeWatches()``, so that followers can be without readers.
    func pauseWatches() {
        pausesWatches = true
        for machine in network.nodes {
            guard let watch = observations[machine.index].watch.take() else { continue }
            (watch.hasClientEnded, watch.capacity) = (true, 0)
            machine.iterate { watch.notify(&$0.frontend) }
        }
    }

    func resumeWatches() { pausesWatches = false }

    // Writes ------------------------------------------------------------------------------------------------

    private func call() {
        guard world.isSteady else { return }
        world.after(world.random.draw(1...400 * millisecond)) { [self] in call() }
        let running = network.nodes.filter { $0.process != nil && $0 !== avoided }
        guard !running.isEmpty, !pausesWrites else { return }
        let machine = running[world.random.index(running.count)]
        let generation = machine.generation
        if world.random.happens(200_000) {
            return network.call("POST /v3/lease/grant", body: Array(#"{"TTL":2}"#.utf8), to: machine) {
                [self] in
                guard let lease = JSONMembers($0?.body ?? []).number("ID"), machine.cluster == cluster,
                    generation == machine.generation
                else { return }
                if leases.contains(lease) { world.fail("lease: \(lease) is granted a second time") }
                if lease >= 1 << 53 { world.fail("lease: JavaScript cannot read the id \(lease) exactly") }
                leases.append(lease)
                if attachesKeys {
                    network.call("PUT /kv/leased/\(lease)?lease=\(lease)", to: machine) { _ in }
                }
            }
        }
        increment(at: machine) { _, _ in }
    }

    /// Returns the number of a key that is to be written once.
    func beginWrite() -> Int {
        increments.append(Increment(cluster: cluster))
        return increments.count - 1
    }

    func noteAcknowledged(_ number: Int) { increments[number].isAcknowledged = true }
    func noteRefused(_ number: Int) { increments[number].isRefused = true }

    /// Passes on the number of its key, and the status if there is a response.
    func increment(at machine: Machine, delay: UInt64 = 0, _ onEnd: @escaping (Int, Int?) -> Void) {
        let meant = cluster
        let sentAt = world.now
        let revision = highestRevision
        let number = beginWrite()
        let generation = machine.generation
        network.call("POST /kv/w\(number)?add=1&redirect=no&timeout=2s", to: machine, delay: delay) {
            [self] in
            onEnd(number, $0?.status)
            guard let response = $0 else { return }
            guard response.status / 100 == 2 else {
                let isUnknown = JSONMembers(response.body).text("outcome") == "unknown"
                increments[number].isRefused = !isUnknown
                return
            }
            guard meant == cluster, generation == machine.generation else { return }
            cluster = cluster ?? machine.cluster
            guard machine.cluster == cluster else { return noteOtherStore(machine, "takes a write") }
            let written = response.number("rast-revision") ?? 0
            if written <= revision {
                world.fail("two stores: n\(machine.number) writes revision \(written) after \(revision)")
            }
            (highestRevision, lastWriteAt) = (max(highestRevision, written), max(lastWriteAt, sentAt))
            increments[number].isAcknowledged = true
        }
    }

    /// A node cannot know of a cluster that neither reaches it, nor answers at a URL in its flags.
    private func noteOtherStore(_ machine: Machine, _ action: String) {
        guard let since = observations[machine.index].inTouchSince, world.now - since > Self.contactTime,
            !observations[machine.index].hasNewerWrites
        else { return }
        world.fail(
            "two stores: n\(machine.number) \(action) for another cluster, though the real one reaches it")
    }

    /// Rule 18, and no acknowledged write is lost. The cluster must be healthy.
    func checkWrites() {
        guard let store = leader?.process?.replica.store else { return }
        for (number, increment) in increments.enumerated() where increment.cluster == cluster {
            let key = Array("w\(number)".utf8)
            let count = store.record(key.span)?.version ?? 0
            if count != 0, count != 1 || increment.isRefused {
                world.fail("outcome: w\(number) is applied \(count) times; refused: \(increment.isRefused)")
            }
            if count == 0, increment.isAcknowledged {
                world.fail("outcome: the acknowledged w\(number) is lost")
            }
        }
    }

    /// For a run that stops before the cluster has healed. A new or a deposed leader may lack acknowledged
    /// writes, so it must have applied an entry of its own term, and every entry known to be committed.
    func checkWritesIfCurrent() {
        guard let replica = leader?.process?.replica,
            replica.applied >= max(replica.raft.commit, commits.last ?? .zero),
            replica.raft.log.term(at: replica.applied) == replica.raft.term
        else { return }
        checkWrites()
    }

    // Health ------------------------------------------------------------------------------------------------

    private func review() {
        guard world.isSteady else { return }
        world.after(Self.reviewInterval) { [self] in review() }
        let leader = leader
        let raft = leader?.process?.replica.raft
        let (commit, term) = (max(raft?.commit ?? .zero, commits.last ?? .zero), raft?.term ?? .zero)
        if raft?.log.lastIndex ?? commit <= commit {
            pending = nil
        } else if commit != commits.last || pending?.term != term {
            pending = (term, world.now)
        }
        commits.append(commit)
        let isNewLeader = term != highestTerm
        if isNewLeader, leader != nil { electedAt = world.now }
        highestTerm = raft?.term ?? highestTerm
        let oldCommit = commits.dropLast(Int(Self.noticeTime / Self.reviewInterval)).last ?? .zero
        let isStalled = pending.map { world.now - $0.since > Self.noticeTime } ?? false
        for machine in network.nodes {
            var seen = observations[machine.index]
            let isInTouch = !isNewLeader && isInTouch(machine, raft?.membership, ledBy: leader)
            seen.inTouchSince = isInTouch ? seen.inTouchSince ?? world.now : nil
            if world.now - (seen.inTouchSince ?? world.now) <= Self.contactTime, let process = machine.process
            {
                seen.hasNewerWrites =
                    process.replica.applied >= .restoredMin && Self.hasPut(in: process.replica.store.history)
            }
            let isMember = cluster != nil && machine.cluster == cluster
            let isUnfit = isMember && (isStalled || machine.process?.replica.applied ?? .zero < oldCommit)
            seen.unfitSince = isUnfit ? seen.unfitSince ?? world.now : nil
            observations[machine.index] = seen
            if commits.count % 2 == 0 { probe(machine) }
        }
        network.nodes.forEach(checkPeers)
    }

    private static func hasPut(in history: EventHistory) -> Bool {
        var isFound = false
        history.forEach(after: .end(of: history.floor)) { event in
            isFound = event.kind == .put
            return !isFound
        }
        return isFound
    }

    /// A node notices that a peer has ended, unless the network has changed below its connections.
    private func checkPeers(of machine: Machine) {
        guard machine.changedAt > network.changedAt, !machine.isPaused, network.staleNames.isEmpty,
            network.isolated == nil
        else {
            return
        }
        for peer in machine.process?.service.peers ?? [] where peer.isReachable && !peer.id.isProbe {
            guard let other = network.resolve(peer.peerURL), other.process == nil,
                world.now > other.changedAt + Self.contactTime
            else { continue }
            world.fail("presence: n\(machine.number) counts n\(other.number) as reachable, which has ended")
        }
    }

    private func isInTouch(_ machine: Machine, _ members: Membership?, ledBy leader: Machine?) -> Bool {
        guard let leader, leader !== machine, network.staleNames.isEmpty, network.isolated == nil else {
            return false
        }
        if machine.flags.join.contains(where: { cluster != nil && network.resolve($0)?.cluster == cluster }) {
            return true
        }
        // The members try such a URL in turn with the real one.
        if leader.flags.peers.contains(where: { $0.id == machine.id && $0.url != machine.url }) {
            return false
        }
        return members?.roster.records.contains { $0.urls.peer == machine.url && $0.id == machine.id }
            ?? false
    }

    private func probe(_ machine: Machine) {
        let number = machine.index
        observations[number].ready = ask(machine, "/readyz")?.status == 200 ? machine.generation : nil
        guard machine.process != nil else { return }
        if isReady(machine), cluster != nil, machine.cluster != cluster {
            noteOtherStore(machine, "is ready")
        }
        checkOtherStore(of: machine)
        if machine.cluster == nil, ask(machine, "/kv/w0?consistency=local")?.status == 404,
            machine.cluster == nil
        {
            world.fail("health: n\(machine.number) has no cluster, but says that a key does not exist")
        }
        let hasEnded = observations[number].watch?.hasNodeEnded ?? true
        if hasEnded, !pausesWatches { observations[number].watch = open("/watch?key=idle", at: machine) }
        guard let since = observations[number].unfitSince else { return }
        if isReady(machine) {
            world.fail("health: n\(machine.number) is ready, but lacks old entries or cannot commit")
        }
        guard world.now - since > Self.noticeTime else { return }
        let isAfterElection = world.now - electedAt <= Self.firstCommitTime
        if observations[number].watch?.hasNodeEnded == false, !hasEnded, !isAfterElection {
            world.fail("health: a watch on n\(machine.number) stays open, and misses all changes")
        }
        let hasLeader =
            machine.process?.service.state.isLeader == true || machine.process?.service.recentLeader != nil
        if hasLeader, !hasWarning(machine, "") { world.fail("health: n\(machine.number) gives no cause") }
    }

    /// Rule 35 holds for gRPC too: a node that serves nothing creates no watch.
    private func checkOtherStore(of machine: Machine) {
        var servesNothing: Bool { machine.process?.replica.localReadObstacle == .otherCluster }
        guard servesNothing else { return }
        let (pipe, client) = (MemoryPipe(), HTTP2Client())
        let stream = client.call("Watch/Watch")
        client.send(([1: [1: "w", 2: "x", 3: 2]] as ProtobufMessage).framed, on: stream, isLast: false)
        pipe.unread = client.output
        for _ in 0..<3 { machine.iterate { pipe.notify(&$0.frontend) } }
        client.receive(pipe.written)
        pipe.hasClientEnded = true
        machine.iterate { pipe.notify(&$0.frontend) }
        if servesNothing, !stream.body.isEmpty {
            world.fail("two stores: n\(machine.number) serves nothing, but a watch of gRPC")
        }
    }

    /// Whether the machine's status has a warning whose code begins like this.
    func hasWarning(_ machine: Machine?, _ code: String) -> Bool {
        machine.flatMap { ask($0, "/status") }?.body.contains(text: "\"code\":\"\(code)") ?? false
    }

    func ask(_ machine: Machine, _ path: String) -> ReceivedResponse? {
        var reader = PipeReader()
        let pipe = open(path, at: machine)
        reader.bytes = pipe.written
        pipe.hasClientEnded = true
        machine.iterate { pipe.notify(&$0.frontend) }
        return try? reader.next()
    }

    /// A request without the network's delay, whose connection ends with its response.
    func open(_ path: String, _ fields: String = "", at machine: Machine) -> MemoryPipe {
        let pipe = MemoryPipe()
        pipe.unread = Array("GET \(path) HTTP/1.1\r\nHost: node\r\n\(fields)Connection: close\r\n\r\n".utf8)
        machine.iterate { pipe.notify(&$0.frontend) }
        return pipe
    }
}
