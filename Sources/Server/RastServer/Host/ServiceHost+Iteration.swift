// The work of the host: results go to the service, and its tasks to the threads and the peers.
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastFrontend
internal import RastJournal
internal import RastKeyValue
internal import RastLoop
internal import RastReplica
internal import RastService
internal import RastStorage
internal import RastSystem
internal import RastWire

extension ServiceHost {
    /// Opens the log.
    mutating func start() {
        followContacts()
        disk.carryOut(&core.service.operations)
    }

    /// Reviews the memory and the members, at the beginning of an iteration.
    mutating func review(at now: UInt64) {
        let core = core
        self.now = now
        residentMeter.check(&core.service, now: now)
        reclaimer.check(&core.service, now: now)
        hugePages.check(storeBytes: core.service.replica.store.memoryBytes, now: now)
        monitorMembers()
    }

    /// Reports a suspension of the machine. It must follow the input, which may have arrived after one.
    mutating func checkSuspension() {
        let suspended = suspendedNanoseconds()
        if suspended > suspendedTime + Self.suspensionMin { core.service.replica.resumedFromSuspension() }
        suspendedTime = max(suspendedTime, suspended)
    }
    /// Smaller differences come from reading two clocks.
    private static let suspensionMin: UInt64 = 10_000_000

    /// Returns whether the loop may sleep. If so, the disk thread wakes it for its next outcome.
    func beginSleep() -> Bool { disk.bell.beginSleep() }

    /// Passes on the outcomes of the disk thread.
    mutating func takeOutcomes() {
        disk.takeOutcomes(into: &buffers.outcomes)
        for outcome in buffers.outcomes {
            if outcome.syncNanoseconds > 0 {
                meters.diskSyncs.observe(nanoseconds: outcome.syncNanoseconds)
                core.service.replica.noteSync(Interval(nanoseconds: outcome.syncNanoseconds))
            }
            core.service.completed(outcome.id, failure: outcome.failure)
        }
        buffers.outcomes.removeAll(keepingCapacity: true)
        core.service.takeCompletions()
    }

    /// Passes on the results of the other threads.
    mutating func takeResults() {
        let core = core
        results.takeNow(into: &buffers.results)
        for result in buffers.results { core.service.take(result) }
        buffers.results.removeAll(keepingCapacity: true)
        var found: [(place: SlotToken, addresses: [SocketAddress])] = []
        lookups.takeNow(into: &found)
        for (place, addresses) in found { peers.resolved(place, addresses, &core.exchanges) }
    }

    mutating func followContacts() {
        let core = core
        peers.update(to: core.service.replica.contacts, &core.exchanges)
        listPeers()
    }

    mutating func carryOut(_ task: ServiceTask) {
        switch task {
        case .send(let request): core.exchanges.send(request)
        case .forward(let request): core.exchanges.forward(request, for: &core.service)
        case .cancelForwarding(let leader, let number):
            core.exchanges.cancelForwarding(of: number, to: leader, for: &core.service)
        case .learnURL(let node, let url):
            peers.learnURL(of: node, url)
            listPeers()
        case .readEntries(let extents, let after, let peer): reader.read(extents, after: after, for: peer)
        case .readChunk(let id, let offset, let count, let peer):
            reader.readSnapshot(id, offset: offset, count: count, for: peer)
        case .writeSnapshot(let writer, let headroom): worker.take(writer, headroom: headroom)
        case .openSnapshot(let keepsRecords): worker.open(keepsRecords: keepsRecords)
        case .spoolBackup(let backup):
            let (directory, reserve) = (directory, core.service.spoolReserveBytes)
            backups.repeatStep { backup.spoolNext { TemporaryFile(in: directory, leaving: reserve) } }
        case .mergeVersions(let merge): merger.run(merge)
        case .release(let store): worker.release(store)
        case .scrub(let event): take(event)
        case .measureDisk: reader.measure()
        case .removeKeptFiles: reader.removeKept()
        case .completeMetrics(let metrics, let ticket):
            core.service.reply(.metrics(complete(metrics)), to: ticket)
        case .report(let event): report(event)
        case .log(let message): log.log(message)
        }
    }

    private mutating func take(_ event: ScrubEvent) {
        switch event {
        case .read(let read): reader.scrub(read)
        case .found(let finding):
            meters.scrub.foundFiles += 1
            let advice = finding.isLoss ? "Never delete or rotate these files" : "Check the disk"
            log.error("\(configuration.data)/\(finding): this node replaces it from memory. \(advice)")
        case .repaired(let file):
            meters.scrub.repairedFiles += 1
            log.notice("\(configuration.data)/\(file) is replaced: the next start does not need the old file")
        case .passCompleted: meters.scrub.lastPassSeconds = wallClockSeconds()
        case .replaceSnapshot, .replaceLog: return
        }
    }

    private func complete(_ metrics: consuming Metrics) -> Metrics {
        (metrics.diskSyncs, metrics.loops, metrics.scrub) = (meters.diskSyncs, meters.loops, meters.scrub)
        metrics.peers = peers.otherPlaces.filter { !peers.members[$0].id.isProbe }.map {
            .init(id: peers.members[$0].id.rawValue, roundTrips: core.exchanges.roundTrips[$0])
        }
        let descriptors = metrics.process.openDescriptors
        metrics.process = ProcessNumbers.now(startedAt: meters.startedAtSeconds)
        metrics.process.openDescriptors = descriptors
        return metrics
    }

    private func report(_ event: OperatorEvent) {
        var urls: [String] = []
        var kind: LimitedMessages?
        if case .waitingFor(let nodes) = event {
            // In a usual start, the peers answer within a second.
            if now < core.service.meters.startedAt.nanoseconds + 1_000_000_000 { return }
            urls = nodes.map { waitingPlace(of: $0) }
            kind = LimitedMessages("waiting for \(nodes)", isOfLastingState: true)
        } else if case .refusedPeer(let node, _) = event {
            kind = LimitedMessages("refused messages of \(node.map(\.description) ?? "unknown nodes")")
        }
        let message = event.message(urls: urls)
        if kind == nil, event.level < .warning { return log.log(level: event.level, "\(message)") }
        log.log(event.level, message, limitedAs: kind ?? .changes(of: message))
    }

    /// The URL of a node that the first start waits for, and why it does not answer.
    private func waitingPlace(of id: NodeID) -> String {
        guard let place = peers.place(of: id) else { return "\(id)" }
        let location = peers.locations[place]
        return "\(peers.members[place].peerURL)" + (location.failure.map { " (\($0))" } ?? "")
    }
}
