// Starts of nodes: the server's recovery, and the checks of its result.
internal import RaftCore
internal import RastAPI
internal import RastFrontend
internal import RastJournal
internal import RastKeyValue
internal import RastLocalNode
internal import RastReplica
internal import RastService
internal import RastSnapshot
internal import RastWire

/// The result of a recovery.
struct RecoveryResult {
    let recovered: RecoveryReport
    let snapshot: EntryID?
    let log: [LogRecord]
}

extension SimulatedCluster {
    func restart(_ node: Machine) throws(Violation) {
        guard !node.isUp, node.health != .unusable else { return }
        if !plan.isOperated { faults.configure(node, isAlone: !isGrown) }
        let owner = try? Journal.owner(of: node.disk)
        if plan.isOperated, owner == nil, !node.flags.join.isEmpty {
            return join(node, at: node.flags.join[...])
        }
        try launch(node, as: node.flags.id ?? owner ?? NodeID(1))
    }

    private func join(_ node: Machine, at urls: ArraySlice<String>) {
        let generation = node.generation
        guard let url = urls.first else {
            return world.after(250 * millisecond) { [self] in
                if generation == node.generation { join(node, at: node.flags.join[...]) }
            }
        }
        let body = JoinRequest(node: node.flags.id, urls: node.urls, isVoter: true).encoded
        network.call("POST /raft/join", body: body, from: node, to: network.resolve(url)) { [self] response in
            guard generation == node.generation else { return }
            switch response.map({ JoinResult(status: $0.status, body: $0.body, ownURL: node.url) }) {
            case .joined(let id, let members):
                node.installation.joined = members
                world.attempt { try launch(node, as: id) }
            case .redirected(let leader): join(node, at: urls.count > 8 ? [] : [leader] + urls.dropFirst())
            case .refused: node.failure = response?.text
            case .notYet, nil: join(node, at: urls.dropFirst())
            }
        }
    }

    private func launch(_ node: Machine, as id: NodeID) throws(Violation) {
        node.id = id
        try faults.checkMissingFolders(of: node)
        let recovered: RecoveredNode
        let disk = StartingDisk(
            node.disk, failingAfter: world.hasFaults ? faults.readFaults.next() : nil, plan.bug)
        do throws(RecoveryError) {
            recovered = try recover(node, from: disk)
        } catch {
            if disk.hasFailed, case .disk = error { return faults.refuseStart(node) }
            return try refuseStart(of: node, error)
        }
        let found = recovered.log
        if found.cluster == nil, faults.awaitsJoin(node) { return }
        let isForeign = plan.isOperated && found.cluster ?? oracle.clusterID != oracle.clusterID
        node.isChecked = !node.isOutsider && !oracle.isSuspended && !isForeign
        if node.isChecked { try checkers.checkStart(of: node, recovered) }
        (node.generation, node.changedAt) = (node.generation + 1, world.now)
        let process = makeProcess(on: node, recovered)
        node.process = process
        world.line(
            node,
            "starts as node \(id), incarnation \(found.incarnation) last \(found.last) commit \(found.commit)"
                + (found.corruption != nil ? " with a corrupted log" : "")
                + (found.hasLostData ? " without its data" : ""))
        try faults.checkFormat(of: process.replica.raft.membership, on: node)
        startDisk(node)
        tick(node, after: world.isSteady ? 0 : node.random.next(below: 10 * millisecond))
    }

    private func refuseStart(of node: Machine, _ error: RecoveryError) throws(Violation) {
        world.line(node, "does not start: \(error)")
        node.failure = "\(error)"
        if node.hasForeignDisk { return }
        guard node.health == .corrupted else {
            throw Violation("recovery: node \(node.id) does not start: \(error)")
        }
        if error == .missingLog { faults.replaceDisk(of: node) } else { node.health = .unusable }
    }

    private func makeProcess(on node: Machine, _ recovered: RecoveredNode) -> NodeProcess {
        let settings = replicaSettings(node)
        var origin = recovered.origin
        if node.loadsDifferentState || plan.bug == .skipEntry {
            origin.replay = faultyReplay(of: node, recovered)
        }
        node.loadsDifferentState = false
        plan.bug?.spoil(&origin, of: node, in: oracle.clusterID)
        var replica = Replica(settings: settings, recovered: origin, seed: node.random.next())
        faults.installTokensFile(
            on: node, isEmpty: replica.raft.log.lastIndex == .zero && !node.knowsCorruption)
        if node.installation.hasTokensFile {
            replica.protection.report = .init(.tokensFile, fileHash: [0x30])
        }
        let service = Service(
            serviceSettings, replica, recovered.journal,
            Scrubber(scrubSettings, replacing: recovered.log.unneededCorruption), addresses: AnyAddress(),
            now: node.clock(at: world.now))
        let process = NodeProcess(
            service, frontendSettings(node, settings),
            node.installation.hasTokensFile ? SimulatedNetwork.credentials : AccessCredentials())
        process.host.nanosecondsPerReading = !world.isSteady && node.random.happens(200_000) ? 400_000 : 0
        return process
    }

    private func recover(_ node: Machine, from disk: StartingDisk) throws(RecoveryError) -> RecoveredNode {
        while true {
            var options = RecoveredNode.StartOptions(
                node: node.id, settings: journalSettings,
                namesPeers: node.flags.peers.count > 1 || !node.flags.join.isEmpty,
                incarnationStep: Incarnation(node.random.draw(1...1 << 51)))
            options.checkpointInterval = Self.checkpointInterval
            options.host = DelayedReplay(seed: mix(world.now, node.id.rawValue))
            let recovered = try RecoveredNode(options, from: disk) { id throws(SnapshotError) in
                try decodeSnapshot(id, of: node, from: disk)
            }
            if recovered.log.incarnation != node.forgottenIncarnation { return recovered }
        }
    }

    /// Replays the log onto a state with another hash, or without one of its entries.
    private func faultyReplay(of node: Machine, _ recovered: RecoveredNode) -> Replay {
        let disk = StartingDisk(node.disk)
        let store =
            recovered.snapshot.flatMap { try? decodeSnapshot($0.id, of: node, from: disk) }?.store ?? Store()
        var replay = Replay(
            node.loadsDifferentState ? store.withOtherHash : store,
            in: recovered.snapshot?.configuration.membership.roster.format,
            checkpointsEvery: Self.checkpointInterval)
        _ = try? readLog(of: node, on: disk) { bytes, entry in
            if plan.bug != .skipEntry || entry.id.index.rawValue != 7 { replay.apply(bytes, entry) }
        }
        return replay
    }

    func inspect(_ node: Machine, on disk: StartingDisk) throws(RecoveryError) -> RecoveryResult {
        try readLog(of: node, on: disk) { _, _ in }
    }

    private func readLog(
        of node: Machine, on disk: StartingDisk, onCommitted: (Span<UInt8>, EntryLine) -> Void
    ) throws(RecoveryError) -> RecoveryResult {
        let newest = try SnapshotReader.newest(in: disk) { id throws(SnapshotError) in
            try decodeSnapshot(id, of: node, from: disk)
        }
        let snapshot = newest.decoded?.head.last
        // A snapshot covers committed entries only.
        var log = oracle.table.records(upTo: snapshot?.index ?? .zero)
        let isPurge: (Span<UInt8>) -> Bool = { Command.isPurge($0) }
        let (_, recovered) = try Journal.recover(
            node: node.id, settings: journalSettings, snapshot: snapshot,
            corrupted: newest.corrupted.map(\.id),
            incarnationStep: Incarnation(1), from: disk, isPurge: isPurge
        ) { (bytes: Span<UInt8>, entry: EntryLine) throws(RecoveryError) in
            log.append(.after(log.last, bytes, entry))
            onCommitted(bytes, entry)
        }
        for block in recovered.tail {
            guard (try? log.appendLines(block.bytes.span, 0..<block.bytes.count)) != nil else {
                throw .inconsistent(segment: 0, offset: 0)
            }
        }
        return RecoveryResult(recovered: recovered, snapshot: snapshot, log: log)
    }

    private func decodeSnapshot(
        _ id: EntryID, of node: Machine, from storage: StartingDisk
    ) throws(SnapshotError) -> SnapshotDecoder.Decoded {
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
