// The options of each start: the flags of its machine, and limits that the seed draws.
internal import RaftCore
internal import RastFrontend
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastWire

extension SimulatedCluster {
    /// Runs have few entries, so state hashes are compared more often than in production.
    static let checkpointInterval: UInt64 = 16
    static let drawnAppendsInFlightMax = 8

    var journalSettings: JournalSettings {
        var settings = JournalSettings()
        guard !plan.isOperated else {
            settings.segmentBytes = 256 << 10
            (settings.firstSegmentBytes, settings.prepareBytes) = (64 << 10, 64 << 10)
            return settings
        }
        settings.segmentBytes = 64 << 10
        settings.firstSegmentBytes = 16 << 10
        settings.prepareBytes = 16 << 10
        settings.largeBatchBytes = 4 << 10
        settings.reusableBytesMax = 512 << 10
        settings.reuseTime = .milliseconds(plan.seed >> 7 & 1 == 0 ? 10_000 : 300)
        settings.batchBytesMax = plan.seed >> 4 & 1 == 0 ? 512 : 32 << 10
        settings.batchesInFlightMax = plan.seed >> 5 & 3 == 3 ? 3 : 1
        return settings
    }

    var serviceSettings: ServiceSettings {
        var settings = ServiceSettings()
        settings.memory = memorySettings
        if !plan.isOperated { (settings.logTailBytes, settings.loadBytesMax) = (16 << 10, 32 << 10) }
        // As without the flags, the log follows the size of the store.
        if !plan.isOperated, plan.seed % 5 == 3 {
            settings.earlySnapshotBytes = 64 << (10 + plan.seed / 5 % 3)
            (settings.scalesSegments, settings.scalesLogTail, settings.logTailBytes) = (true, true, 128 << 10)
        }
        return settings
    }

    func frontendSettings(_ node: Machine, _ replica: Replica.Options) -> FrontendSettings {
        var settings = FrontendSettings(node: node.id)
        (settings.electionTimeout, settings.valueBytesMax) = (
            replica.electionTimeout, node.flags.valueBytesMax
        )
        if !plan.isOperated { settings.idleTime = .milliseconds(node.random.draw(2_000...20_000)) }
        return settings
    }

    func replicaSettings(_ node: Machine) -> Replica.Options {
        let flags = node.flags
        var settings = Replica.Options(
            node: node.id, peers: flags.peers.isEmpty ? [node.id] : flags.peers.map(\.id),
            url: Array((flags.peers.first { $0.id == node.id }?.url ?? node.url).utf8))
        (settings.namedURLs, settings.joinURLs) = (flags.peers, flags.join)
        (settings.isJoining, settings.joinedMembers) = (!flags.join.isEmpty, node.installation.joined.take())
        (settings.joinsByItself, settings.leavesAtStop) = (
            flags.autoJoin, flags.autoJoin && settings.isJoining
        )
        settings.leaderPriority = flags.leaderPriority
        settings.newestFormat = faults.startingFormat(of: node)
        settings.foundingFormat = plan.foundingFormat
        settings.checkpointInterval = Self.checkpointInterval
        if plan.isOperated { setScenarioLimits(&settings, node) } else { drawLimits(&settings, node) }
        node.memory?.limit(&settings)
        let limits = PastLimitValues(settings)
        node.lowestPastLimits = node.lowestPastLimits?.lowered(to: limits) ?? limits
        return settings
    }

    /// Small windows and batches would add round trips.
    private func setScenarioLimits(_ settings: inout Replica.Options, _ node: Machine) {
        // Equal options and equal delays leave only the random timeouts to resolve a split vote.
        let timeout = node.random.draw(450...700)
        if plan.seed % 3 > 0 { settings.electionTimeout = .milliseconds(timeout) }
        (settings.snapshotEntries, settings.chunkBytes) = (world.snapshotEntries, Machine.chunkBytes)
        (settings.store.historyEvents, settings.unsyncedBytesMax) = (50, world.unsyncedBytesMax)
        settings.longEntryKeys = Machine.longEntryKeys
    }

    private func drawLimits(_ settings: inout Replica.Options, _ node: Machine) {
        settings.cacheBytesMax = 1 << Int(node.random.draw(10...17))
        settings.appendBytesMax = 1 << Int(node.random.draw(9...16))
        if world.drawsAppendWindows, node.random.happens(500_000) {
            settings.appendsInFlightMax = 1 + node.random.index(Self.drawnAppendsInFlightMax)
        }
        settings.unsyncedBytesMax = 1 << Int(node.random.draw(10...23))
        settings.proposalsMax = node.random.happens(100_000) ? 4 : 10_000
        // Only one start in eight takes frequent snapshots: they make a run slower.
        let isOften = node.random.happens(125_000)
        settings.snapshotEntries = isOften ? node.random.draw(8...100) : node.random.draw(200...800)
        // A batch takes a page of 4 KiB.
        settings.snapshotBytes = 1 << Int(node.random.draw(isOften ? 15...22 : 20...22))
        // As without the flags, the interval then follows the snapshot's size and the work of a replay.
        settings.growsSnapshotEntries = node.random.happens(500_000)
        settings.growsSnapshotBytes = node.random.happens(500_000)
        // Soon, to get a snapshot whose configuration has only this node.
        if !isGrown { settings.snapshotEntries = node.random.draw(2...30) }
        settings.chunkBytes = 1 << Int(node.random.draw(11...15))
        if plan.seed >> 8 & 1 == 0 { settings.leasesPerIteration = 1 }
        settings.snapshotBytesPerSecond = 8 << 20
        if world.hasFaults, let storeBytesMax = checkers.storeBytesMax {
            (settings.storeBytesMax, settings.replyBytes) = (storeBytesMax, checkers.replyBytes)
        } else if world.hasFaults, plan.seed % 21 == 12 {
            // In a third of the runs with large responses, the nodes can keep only one or two.
            settings.replyBytes = 200_000 << (node.id.rawValue & 1)
        }
        if plan.seed >> 9 & 1 == 0 {
            settings.versionBytesMax = 2_000 << (plan.seed / 11 % 4 + (node.id.rawValue & 1))
        }
        settings.bulkKeysMax = 32
        settings.store = workloads.limits ?? Workloads.drawLimits(&node.random)
    }
}
