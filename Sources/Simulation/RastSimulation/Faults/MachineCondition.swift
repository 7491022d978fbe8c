// The lasting faults of a machine outside a sound quorum: of its disk, its process and its links.
internal import RaftCore

/// The disk and the process of a machine, as independent properties. Times are in nanoseconds.
struct MachineCondition: Equatable {
    /// Each sync, write or read takes this much longer.
    var syncTime: UInt64 = 0
    var writeTime: UInt64 = 0
    var readTime: UInt64 = 0
    /// The share of writes that fail, in millionths.
    var writeErrors: UInt64 = 0
    var isDiskFull = false
    var pausesEvery: UInt64?
    var crashesEvery: UInt64?
    /// The process runs for this part of each 100 ms, as under a cgroup's quota.
    var processorPercent: UInt64 = 100

    static let sound = MachineCondition()
    static let forever = UInt64.max
    private static let quotaPeriod = 100 * millisecond

    /// The time until the process may run again.
    func throttledTime(at now: UInt64) -> UInt64 {
        let elapsed = now % Self.quotaPeriod
        return elapsed < Self.quotaPeriod / 100 * processorPercent ? 0 : Self.quotaPeriod - elapsed
    }

    /// Draws each property by itself. Most stay sound.
    static func drawn(from random: inout Random) -> MachineCondition {
        var machine = MachineCondition()
        if random.happens(100_000) { machine.syncTime = random.draw(50...2_500) * millisecond }
        if random.happens(200_000) { machine.writeTime = drawTime(from: &random) }
        if random.happens(150_000) { machine.readTime = drawTime(from: &random) }
        if random.happens(70_000) { machine.writeErrors = 1_000 << random.draw(0...9) }
        machine.isDiskFull = random.happens(100_000)
        if random.happens(100_000) { machine.pausesEvery = random.draw(3_000...10_000) * millisecond }
        if random.happens(100_000) { machine.crashesEvery = random.draw(3_000...10_000) * millisecond }
        if random.happens(70_000) { machine.processorPercent = random.draw(1...50) }
        return machine
    }

    private static func drawTime(from random: inout Random) -> UInt64 {
        random.happens(600_000) ? forever : random.draw(50...2_500) * millisecond
    }
}

extension MachineCondition: CustomStringConvertible {
    var description: String {
        var faults: [String] = []
        for (action, time) in [("syncs", syncTime), ("writes", writeTime), ("reads", readTime)] where time > 0
        {
            faults.append(
                time == Self.forever ? "hangs in \(action)" : "\(action) in \(time / millisecond) ms")
        }
        if writeErrors > 0 { faults.append("fails \(writeErrors / 1_000) of 1,000 writes") }
        if isDiskFull { faults.append("has a full disk") }
        if let pausesEvery { faults.append("pauses every \(pausesEvery / millisecond) ms") }
        if let crashesEvery { faults.append("crashes every \(crashesEvery / millisecond) ms") }
        if processorPercent < 100 { faults.append("has \(processorPercent) % of a processor") }
        return faults.isEmpty ? "is sound itself" : faults.joined(separator: ", ")
    }
}

extension FaultInjector {
    /// Draws the conditions of a machine and of its links, until something is faulty. They never end.
    func failForGood(_ node: Machine) {
        world.counts.count(.minorityFailed)
        node.hasFailedForGood = true
        var hasFaultyLinks = false
        while node.condition == .sound, !hasFaultyLinks {
            node.condition = .drawn(from: &world.random)
            hasFaultyLinks = degradeLinks(of: node)
        }
        // Slow reads also slow snapshots. That matters most if memory is short, so the draw leans that way.
        if processes.hasShortMemory, node.condition.readTime == 0, world.random.happens(500_000) {
            node.condition.readTime = world.random.draw(50...2_500) * millisecond
        }
        world.line(node, "fails for good, and \(node.condition)")
        traceLinks()
        node.syncTime = node.condition.syncTime
        if let period = node.condition.pausesEvery { repeatFault(every: period) { [self] in pause(node) } }
        if let period = node.condition.crashesEvery {
            repeatFault(every: period) { [self] in processes.crash(node, isPower: false) }
        }
    }

    /// Draws one condition for the links from a machine, and one for those to it. A fault of the machine's
    /// own network hits all its peers, and one in between only some. Returns whether any link is faulty.
    @discardableResult
    func degradeLinks(of node: Machine) -> Bool {
        var isFaulty = false
        for isOutgoing in [true, false] where world.random.happens(350_000) {
            let condition = LinkCondition.drawn(from: &world.random)
            let hitsAll = world.random.happens(500_000)
            for peer in nodes where peer !== node && (hitsAll || world.random.happens(500_000)) {
                network.set(condition, from: isOutgoing ? node : peer, to: isOutgoing ? peer : node)
                isFaulty = true
            }
        }
        return isFaulty
    }

    private func repeatFault(every period: UInt64, _ fault: @escaping () -> Void) {
        fault()
        world.after(period) { [self] in repeatFault(every: period, fault) }
    }
}
