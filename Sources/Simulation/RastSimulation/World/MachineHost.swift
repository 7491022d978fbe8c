// Gives the core of a node the simulated disk and network, and runs the checks within its iteration.
internal import RaftCore
internal import RastFrontend
internal import RastKeyValue
internal import RastLocalNode
internal import RastLoop
internal import RastReplica
internal import RastService

struct MachineHost: NodeHost {
    let cluster: SimulatedCluster
    let node: Machine
    let process: NodeProcess
    /// The decisions of this iteration, for an ``InjectedBug``.
    var effects: [Effect] = []

    private var world: SimulatedWorld { cluster.world }

    var surroundings: Shutdown.Surroundings { Shutdown.Surroundings(acceptedAt: process.acceptedAt) }

    func executeRequests() {
        for request in exchange(&process.frontend.requests, with: []) {
            world.attempt { try cluster.execute(request, on: node) }
        }
        process.service.publish()
        cluster.noteLeader(node)
        world.attempt { try cluster.takeReplies(node) }
    }

    mutating func reach(_ point: IterationPoint) {
        switch point {
        case .inputTaken: cluster.noteLeader(node)
        case .decided:
            world.attempt { try cluster.checkDecisions(of: node, process) }
            if cluster.plan.bug != nil { effects = process.service.effects }
        case .replied:
            for effect in effects { cluster.plan.bug?.anticipate(effect, in: &process.replica) }
            world.attempt { try cluster.takeReplies(node) }
        case .requestsExecuted, .responded: return
        }
    }

    func startDiskOperations() { cluster.startDisk(node) }

    func take(_ event: LinkEvent) {
        guard case .connect(let attempt) = event else { return }
        cluster.network.dial(
            process.peers[attempt.link / PeerExchanges.linksPerPeer]?.url, for: attempt, from: node)
    }

    func followContacts() {
        let wanted = process.replica.contacts.dialed.compactMap { peer in peer.peerURL.map { (peer.id, $0) } }
        for (place, peer) in process.peers.enumerated() {
            guard let peer, !wanted.contains(where: { $0 == peer }) else { continue }
            process.peers[place] = nil
            process.exchanges.assign(place, to: nil, at: "")
        }
        for peer in wanted where !process.peers.contains(where: { $0?.id == peer.0 }) {
            let place = process.peers.firstIndex { $0 == nil } ?? process.peers.count
            if place == process.peers.count {
                process.peers.append(peer)
            } else {
                process.peers[place] = peer
            }
            process.exchanges.assign(place, to: peer.0, at: "node")
        }
        process.service.peers = ([(node.id, node.url)] + wanted).map { id, url in
            PeerStatus(id: id, clientURL: url, acceptsClients: true, peerURL: url, host: url)
        }
        process.exchanges.describePeers(to: &process.service)
    }

    func carryOut(_ task: ServiceTask) {
        switch task {
        case .send(let request): world.attempt { try cluster.network.send(request, from: node) }
        case .forward(let request):
            world.counts.count(.requestForwarded)
            process.exchanges.forward(request, for: &process.service)
        case .cancelForwarding(let leader, let number):
            process.exchanges.cancelForwarding(of: number, to: leader, for: &process.service)
        case .readEntries(let extents, let after, let peer):
            if extents.isEmpty { world.fail("disk: node \(node.id) keeps its reader busy with empty reads") }
            cluster.scheduleAfterDiskTime(.load(extents, after: after, peer: peer), on: node)
        case .readChunk(let id, let offset, let count, let peer):
            cluster.scheduleAfterDiskTime(
                .loadChunk(of: id, offset: offset, count: count, peer: peer), on: node)
        case .writeSnapshot(let writer, _): cluster.take(writer, on: node)
        case .openSnapshot(let keepsRecords):
            if keepsRecords {
                cluster.checkLoad(on: node, process)
                node.snapshotCount += 1
            }
            if process.replica.stateIntegrity == .released { world.counts.count(.storeReleased) }
            cluster.scheduleAfterDiskTime(.open(keepsRecords: keepsRecords), on: node)
        case .spoolBackup(let stream): cluster.spool(stream, on: node)
        case .release:
            process.copyCheck.noteNewStore()
            process.heap?.noteNewStore()
        case .scrub(let event): world.attempt { try cluster.take(event, node) }
        case .measureDisk: world.attempt { try cluster.checkers.measureDisk(of: node) }
        case .report(let event): cluster.note(event, node)
        case .log(let message): world.line(node, message.text)
        case .mergeVersions(let merge): schedule(merge)
        case .learnURL, .removeKeptFiles, .completeMetrics: return
        }
    }

    /// A merge is complete immediately, within a second, or not before the store needs it.
    private func schedule(_ merge: MergeWork) {
        let draw = mix(world.now, node.id.rawValue)
        switch draw % 3 {
        case 0: merge.run()
        case 1: world.after(draw % (1_000 * millisecond)) { merge.run() }
        case _: return
        }
    }
}
