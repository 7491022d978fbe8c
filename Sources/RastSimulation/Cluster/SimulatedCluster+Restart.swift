// Crashes and starts of nodes: the state of the disk afterwards, and checks of each recovery.
internal import RaftCore
internal import RastFrontend
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSnapshot
internal import RastWire

/// The result of a recovery.
struct RecoveryResult {
    let journal: Journal
    let recovered: RecoveryReport
    let snapshot: StoredSnapshot?
    let replay: Replay
    let log: [LogRecord]
}

extension SimulatedCluster {
    /// Ends the process at once. A power loss (`isPower`) also affects unsynced data.
    func crash(_ node: SimulatedNode, isPower: Bool) {
        guard node.isUp else { return }
        world.line(node, isPower ? "loses power" : "is killed")
        world.counts.count(isPower ? .powerLost : .processKilled)
        if isPower, let process = node.process, process.replica.applied > process.replica.raft.durable {
            world.counts.count(.appliedEntriesLost)
        }
        if node.isDiskBusy, let operation = node.operations.first, !node.hasDiskFailed {
            world.counts.count(.crashedInOperation)
            interrupt(operation.action, node, isPower: isPower)
        }
        if !node.hasDiskFailed { interruptSnapshot(node, isPower: isPower) }
        if isPower {
            let losses: [SimulatedDisk.PowerLoss] = [.bySector, .bySector, .everything, .nothing]
            var loss = losses[node.random.index(losses.count)]
            if loss == .bySector, !plan.faults.contains(.sectorTorn) { loss = .everything }
            if loss == .everything, !plan.faults.contains(.sectorLost) { loss = .nothing }
            node.disk.losePower(loss, &node.random, &world.counts)
        }
        faults.copyDisk(of: node)
        node.lastMemberships = node.memberships
        network.breakConnections(of: node)
        node.process = nil
        node.generation += 1
        node.isPaused = false
        node.heldEvents = []
        node.operations = []
        node.isDiskBusy = false
        node.isIterationDue = false
        node.snapshotTask = nil
        node.nextTick = .max
        node.hasDiskFailed = false
        node.crashesInOperation = false
        node.isStarted = false
        world.queue.add(
            .restart(node.index),
            at: world.after(node.random.draw(10 * millisecond...2_000 * millisecond)))
    }

    /// Schedules a crash, which is a power loss in six of ten cases.
    func scheduleCrash(of node: SimulatedNode, within time: UInt64) {
        let isPower = node.random.happens(600_000) && plan.faults.contains(.powerLost)
        let moment = world.after(node.random.draw(0...time))
        world.queue.add(.crash(node.index, generation: node.generation, isPower: isPower), at: moment)
    }

    /// The crash interrupts the operation: part of it has reached the page cache.
    func interrupt(_ action: DiskAction, _ node: SimulatedNode, isPower: Bool) {
        switch action {
        case .write(let file, let offset, let slices, _):
            if node.isStarted, file.folder != .snapshot { node.noteUnconfirmed(action, oracle.table) }
            let total = slices.reduce(0) { $0 + $1.count }
            let limit = node.random.happens(600_000) ? total : node.random.index(total + 1)
            node.disk.write(file, at: Int(offset), slices, limit: limit)
        case .prepare(let file, let offset, let bytes, _):
            node.disk.writeZeros(file, at: Int(offset), count: node.random.index(Int(bytes) + 1))
        case .rename(let file, let other):
            if node.random.happens(500_000) {
                node.disk.rename(file, to: other)
                node.noteRenamed(to: other)
            }
        case .remove(let file):
            if node.random.happens(500_000) { node.disk.remove(file) }
        case .keep(let file):
            if node.random.happens(500_000) { node.disk.keep(file) }
        case .syncFolder(let folder):
            if node.random.happens(500_000) { node.disk.sync(folder) }
        }
    }

    /// Runs have few entries, so state hashes are compared more often than in production.
    private static let checkpointInterval: UInt64 = 16

    func restart(_ node: SimulatedNode) throws(Violation) {
        guard !node.isUp, node.health != .unusable else { return }
        try faults.checkMissingFolders(of: node)
        let read: RecoveryResult
        let disk = StartingDisk(
            node.disk, failingAfter: world.hasFaults ? faults.readFaults.next() : nil, plan.bug)
        do throws(RecoveryError) {
            read = try recoverWithNewIncarnation(node, from: disk)
            node.loadsDifferentState = false
        } catch {
            if disk.hasFailed, case .disk = error { return faults.refuseStart(node) }
            if node.health == .corrupted, error == .missingLog { return faults.replaceDisk(of: node) }
            guard node.health == .corrupted else {
                throw Violation("recovery: node \(node.id) does not start: \(error)")
            }
            node.health = .unusable
            return world.line(node, "does not start: \(error)")
        }
        if read.recovered.cluster == nil, try faults.awaitsJoin(node) { return }
        try checkers.checkRecovered(node, read)
        try checkers.checkCorruptedCopy(of: node, read)
        // Rule 2: each start has a higher incarnation number than any earlier start that sent a message.
        guard
            read.recovered.incarnation > node.lastActiveIncarnation || node.health != .healthy
                || plan.bug == .keepIncarnation
        else {
            throw Violation(
                "incarnation: node \(node.id) starts again as incarnation \(read.recovered.incarnation)")
        }
        node.generation += 1
        node.knowsCorruption = read.recovered.corruption != nil
        node.log = read.log
        node.checkedIndex = 0
        var replica = Replica(
            settings: replicaSettings(node), recovered: origin(node, read), seed: node.random.next())
        faults.installTokensFile(
            on: node, isEmpty: replica.raft.log.lastIndex == .zero && !node.knowsCorruption)
        if node.installation.hasTokensFile {
            replica.protection.report = .init(.tokensFile, fileHash: [0x30])
        }
        var settings = ServiceSettings()
        (settings.logTailBytes, settings.loadBytesMax) = (16 << 10, 32 << 10)
        node.process = NodeProcess(
            Service(
                settings, replica, read.journal,
                Scrubber(scrubSettings, replacing: read.recovered.unneededCorruption),
                addresses: AnyAddress(), now: node.clock(at: world.now)), frontendSettings(node),
            node.installation.hasTokensFile ? SimulatedNetwork.credentials : AccessCredentials())
        node.process?.host.nanosecondsPerReading = node.random.happens(200_000) ? 400_000 : 0
        describePeers(to: node)
        let found = read.recovered
        world.line(
            node,
            "starts, incarnation \(found.incarnation) last \(found.last) commit \(found.commit)"
                + (node.knowsCorruption ? " with a corrupted log" : "")
                + (found.hasLostData ? " without its data" : ""))
        try faults.checkFormat(of: replica.raft.membership, on: node)
        startDisk(node)
        tickSoon(node, within: 10 * millisecond)
    }

    private func recoverWithNewIncarnation(
        _ node: SimulatedNode, from disk: StartingDisk
    ) throws(RecoveryError) -> RecoveryResult {
        while true {
            let incarnationStep = node.random.draw(1...1 << 51)
            let read = try recover(node, from: disk, incarnationStep: incarnationStep)
            if read.recovered.incarnation != node.forgottenIncarnation { return read }
        }
    }

    private func frontendSettings(_ node: SimulatedNode) -> FrontendSettings {
        var settings = FrontendSettings(node: node.id)
        settings.idleTime = .milliseconds(node.random.draw(2_000...20_000))
        return settings
    }

    private func replicaSettings(_ node: SimulatedNode) -> Replica.Options {
        let isJoining = node.installation.isJoining
        if node.installation.namedURLs.isEmpty || node.health != .healthy {
            node.installation.namedURLs = nodes.map { ($0.id, $0.url) }
        }
        var settings = Replica.Options(
            node: node.id, peers: isGrown && !isJoining ? nodes.map(\.id) : [node.id],
            url: Array(node.url.utf8))
        settings.namedURLs = isJoining ? [] : node.installation.namedURLs
        settings.isJoining = isJoining
        settings.joinedMembers = node.installation.joined.take()
        settings.newestFormat = faults.startingFormat(of: node)
        settings.cacheBytesMax = 1 << Int(node.random.draw(10...17))
        settings.appendBytesMax = 1 << Int(node.random.draw(9...16))
        if node.random.happens(500_000) { settings.appendsInFlightMax = 1 + node.random.index(8) }
        settings.unsyncedBytesMax = 1 << Int(node.random.draw(10...23))
        settings.proposalsMax = node.random.happens(100_000) ? 4 : 10_000
        // Only one start in eight takes frequent snapshots: they make a run slower.
        let isOften = node.random.happens(125_000)
        settings.snapshotEntries = isOften ? node.random.draw(8...100) : node.random.draw(200...800)
        // A batch takes a page of 4 KiB.
        settings.snapshotBytes = 1 << Int(node.random.draw(isOften ? 15...22 : 20...22))
        // Soon, to get a snapshot whose configuration has only this node.
        if !isGrown { settings.snapshotEntries = node.random.draw(2...30) }
        settings.chunkBytes = 1 << Int(node.random.draw(11...15))
        if plan.seed >> 8 & 1 == 0 { settings.leasesPerIteration = 1 }
        settings.snapshotBytesPerSecond = 8 << 20
        settings.checkpointInterval = Self.checkpointInterval
        if world.hasFaults, let storeBytesMax = checkers.storeBytesMax {
            settings.storeBytesMax = storeBytesMax
        }
        node.memory?.limit(&settings)
        settings.leaderPriority = node.installation.leaderPriority
        if plan.seed >> 9 & 1 == 0 {
            settings.versionBytesMax = 2_000 << ((plan.seed >> 10 & 3) + (node.id.rawValue & 1))
        }
        settings.store = workloads.limits ?? Workloads.drawLimits(&node.random)
        let limits = PastLimitValues(settings)
        node.lowestPastLimits = node.lowestPastLimits?.lowered(to: limits) ?? limits
        return settings
    }

    private func origin(_ node: SimulatedNode, _ read: RecoveryResult) -> Replica.RecoveredState {
        let recovered = read.recovered
        var incarnation = recovered.incarnation
        if plan.bug == .keepIncarnation {
            incarnation = node.incarnationStep ?? incarnation
            node.incarnationStep = incarnation
        }
        var origin = Replica.RecoveredState(
            incarnation: incarnation, cluster: recovered.cluster, hardState: recovered.hardState,
            snapshot: read.snapshot,
            base: recovered.base, runs: recovered.runs, commit: recovered.commit, tail: recovered.tail,
            replay: read.replay, isCorrupted: recovered.corruption != nil, hasLostData: recovered.hasLostData)
        plan.bug?.spoil(&origin, of: node.health, in: oracle.clusterID)
        return origin
    }

    func inspect(_ node: SimulatedNode, on disk: StartingDisk) throws(RecoveryError) -> RecoveryResult {
        try recover(node, from: disk, applies: false)
    }

    /// Recovers a node from a disk. With `applies` false, entries are read for comparison only, and not
    /// applied.
    private func recover(
        _ node: SimulatedNode, from disk: StartingDisk, incarnationStep: UInt64 = 1, applies: Bool = true
    ) throws(RecoveryError) -> RecoveryResult {
        var settings = JournalSettings()
        settings.segmentBytes = 64 << 10
        settings.firstSegmentBytes = 16 << 10
        settings.prepareBytes = 16 << 10
        settings.largeBatchBytes = 4 << 10
        settings.reusableBytesMax = 512 << 10
        settings.reuseTime = .milliseconds(plan.seed >> 7 & 1 == 0 ? 10_000 : 300)
        settings.batchBytesMax = plan.seed >> 4 & 1 == 0 ? 512 : 32 << 10
        settings.batchesInFlightMax = plan.seed >> 5 & 3 == 3 ? 3 : 1
        let newest = try openSnapshot(node, from: disk)
        let decoded = newest.decoded
        let snapshot = decoded.map {
            StoredSnapshot(
                id: $0.head.last, configuration: $0.head.configuration, sum: $0.sum, bytes: $0.bytes)
        }
        let store = decoded?.store ?? Store()
        var replay = Replay(
            node.loadsDifferentState ? store.withOtherHash : store,
            in: snapshot?.configuration.membership.roster.format, checkpointsEvery: Self.checkpointInterval)
        // A snapshot covers committed entries only.
        var log = oracle.table.records(upTo: snapshot?.id.index ?? .zero)
        let skips = plan.bug == .skipEntry
        let isPurge: (Span<UInt8>) -> Bool = { Command.isPurge($0) }
        let (journal, recovered) = try Journal.recover(
            node: node.id, settings: settings, snapshot: snapshot?.id,
            corrupted: newest.corrupted.map(\.id), incarnationStep: Incarnation(incarnationStep), from: disk,
            isPurge: isPurge
        ) { (bytes: Span<UInt8>, entry: EntryLine) throws(RecoveryError) in
            log.append(.after(log.last, bytes, entry))
            guard applies else { return }
            if skips, entry.id.index.rawValue == 7 {
                var nothing = EntryBlock(first: entry.id.index)
                nothing.append(index: entry.id.index, term: entry.id.term, command: Self.nothing.span)
                guard let line = try? EntryLine.read(nothing.bytes.span, at: 0) else { return }
                replay.apply(nothing.bytes.span, line)
            } else {
                replay.apply(bytes, entry)
            }
        }
        for block in recovered.tail {
            guard (try? log.appendLines(block.bytes.span, 0..<block.bytes.count)) != nil else {
                throw .inconsistent(segment: 0, offset: 0)
            }
        }
        return RecoveryResult(
            journal: journal, recovered: recovered, snapshot: snapshot, replay: replay, log: log)
    }

    private func openSnapshot(
        _ node: SimulatedNode, from storage: StartingDisk
    ) throws(RecoveryError) -> NewestSnapshot {
        try SnapshotReader.newest(in: storage) { id throws(SnapshotError) in
            // Decoding is slow, so the result is reused while the bytes are the same.
            let bytes = storage.disk.bytes(of: .snapshot(id))
            if let known = node.snapshotRead, known.bytes == bytes,
                (try? storage.read(.snapshot(id), offset: 0, count: 1))?.isEmpty == false
            {
                return known.decoded
            }
            let decoded = try SnapshotReader.decode(.snapshot(id), from: storage)
            node.snapshotRead = (bytes, decoded)
            return decoded
        }
    }

    private static let nothing = Array(#"{"at":0,"none":true}"#.utf8)
}

extension InjectedBug {
    /// Reports a write to the replica before the disk has it.
    func anticipate(_ effect: Effect, in replica: inout Replica) {
        if self == .acknowledgeBeforeSync, case .persist(let write, _, _, _) = effect {
            replica.persisted(write)
        }
        if self == .voteBeforeSync, case .storeVote(let hardState) = effect { replica.stored(hardState) }
    }

    func spoil(
        _ origin: inout Replica.RecoveredState, of health: SimulatedNode.DataHealth, in cluster: ClusterID?
    ) {
        switch self {
        case .forgetVote:
            // Recovery still knows the terms of the entries.
            let term = origin.runs.last?.term ?? .zero
            origin.hardState = HardState(term: term, vote: nil, count: origin.hardState?.count ?? 0)
        case .forgetTail:
            guard let run = origin.runs.last, let block = origin.tail.last, block.count > 0 else { return }
            origin.runs.removeLast()
            if run.count > 1 { origin.runs.append(Message.Run(term: run.term, count: run.count - 1)) }
            origin.tail.removeLast()
            guard block.count > 1 else { return }
            let end = Int(block.starts[block.count - 1])
            origin.tail.append(
                EntryBlock(
                    first: block.first, bytes: Array(block.bytes[..<end]), starts: block.starts.dropLast()))
        case .ignoreCorruption: origin.isCorrupted = false
        case .voteAfterDataLoss:
            origin.hasLostData = false
            if health == .lostData { origin.cluster = cluster }
        case .acknowledgeBeforeSync, .voteBeforeSync, .readWithoutRound, .writeTwice, .claimNotApplied,
            .claimApplied, .skipSync, .skipFolderSync, .skipEntry, .keepIncarnation, .endListAtError,
            .loseUnreadableSnapshot:
            return
        }
    }
}
