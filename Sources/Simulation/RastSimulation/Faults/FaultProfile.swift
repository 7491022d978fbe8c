// The probabilities and durations of the faults in one run.
internal import RaftCore

/// The probabilities of one run.
///
/// Each kind is disabled in some runs, and has a random strength in the others. If everything happened at
/// once, bugs that need a long quiet period would stay hidden.
///
/// | fault | unit | runs | probability |
/// | --- | --- | --- | --- |
/// | message dropped | a message | 1/2 | 0.1 % to 10 % |
/// | message duplicated | a message | 1/2 | 0.1 % to 30 % |
/// | long delay (5 to 400 ms, a quarter of them to 3 s) | a message | 1/2 | 0.1 % to 10 % |
/// | overtaken by a later message | a message | 1/3 | 1 % to 30 % |
/// | one bit flipped | a message | 1/2 | 0.05 % to 1 % |
/// | broken connection reported | a lost message | all | 50 % |
/// | client's message lost | a message | 1/2 | 0.1 % to 3 % |
/// | slow sync (20 to 1,500 ms) | a disk operation | 1/3 | 0.05 % to 1 % |
/// | failed sync | a write | 1/4 | 0.02 % to 0.3 % |
/// | disk full for a spare segment | a preparation | 1/4 | 5 % to 50 % |
/// | disk full for a chunk of a snapshot, own or received | a write of it | 1/4 | 0.6 % to 6 % |
/// | failed read, and with it the start | a start | 1/3 | 2 % to 50 % |
/// | crash while a snapshot is written or installed | a snapshot | 1/2 | 0.5 % to 20 % |
/// | faults of whole nodes (below) | at random times | all | every 50 to 2,500 ms |
///
/// Faults of whole nodes are drawn by weight (``nodeFaultWeights``). A third of them choose the leader. Two
/// thirds of the crashes wait until the node's disk is in the middle of an operation, and half of the pauses
/// wait for a round of heartbeats. Each of these kinds is disabled with probability 1/4, and a changed state
/// with 7/10, because stores are not compared after it.
///
/// - A node is down for 10 ms to 2 s, paused for 20 ms to 3 s, and cut off for 50 ms to 4 s. Its disk stalls
///   for 50 ms to 3 s. Four stalls in ten also cut off the node and the leader, and last up to 5 s.
/// - A slow disk takes 10 to 600 ms for each operation, for 1 to 8 s. Half of them end in a power loss.
/// - A power loss keeps all unsynced data, or none (a quarter each). Otherwise each sector has its own fate:
///   two in five are kept, one is torn, two are lost. Unsynced file names are lost from some moment on
///   (7/10), or independently. Six of ten crashes during a disk operation are power losses.
/// - A clock runs at 0.4 to 2.5 times its rate until the next fault of that kind, or jumps by up to 10 s
///   (3/10).
/// - A bit rots in the newest snapshot (1/5, if there is one), or in a part of the log that a later header
///   states to be durable. A node cannot tell any other change from a torn write.
/// - Bit rot, lost data and a lost log happen only if the remaining nodes form a healthy majority in every
///   configuration that may be in effect. A changed state happens once in a run, with an odd number of nodes
///   that are all healthy.
struct FaultProfile {
    var drop: UInt64 = 0
    var duplicate: UInt64 = 0
    var delay: UInt64 = 0
    var reorder: UInt64 = 0
    var corrupt: UInt64 = 0
    var clientLoss: UInt64 = 0
    var slowSync: UInt64 = 0
    var failSync: UInt64 = 0
    var full: UInt64 = 0
    var crashInSnapshot: UInt64 = 0
    /// A crash after a write to the log, while the node has the file `requires-tokens`.
    var crashWithRequirementFile: UInt64 = 0
    /// Typical duration of a message and of a disk operation, in nanoseconds.
    var messageTime: UInt64 = 300_000
    var diskTime: UInt64 = 400_000
    /// Maximum number of clients that start a call at the same time.
    var burstMax: UInt64 = 1
    var nodeFaults: [(fault: Fault, weight: UInt64)] = []
    /// Maximum time between two faults of whole nodes, in nanoseconds.
    var faultIntervalMax: UInt64 = 1_000_000_000

    /// No faults.
    static let none = FaultProfile()

    private static let nodeFaultWeights: [(fault: Fault, weight: UInt64)] = [
        (.processKilled, 14), (.powerLost, 12), (.allPowerLost, 3), (.paused, 8), (.partitioned, 10),
        (.partitionedOneWay, 6), (.clockChanged, 5), (.bitRotted, 5), (.bitRottedWhileRunning, 3),
        (.diskWiped, 1), (.leadershipTransferred, 8), (.diskStalled, 5), (.stateChanged, 2), (.logLost, 1),
        (.leaderOutlived, 6), (.diskRolledBack, 4), (.diskSlowed, 6), (.stoppedGracefully, 6),
        (.clientGreedy, 1),
    ]
}

extension FaultProfile {
    /// Draws the probabilities of a run.
    static func drawn(from random: inout Random, only faults: FaultSet) -> FaultProfile {
        var profile = FaultProfile()
        profile.drop = strength(1, in: 2, 1_000...100_000, &random)
        profile.duplicate = strength(1, in: 2, 1_000...300_000, &random)
        profile.delay = strength(1, in: 2, 1_000...100_000, &random)
        profile.reorder = strength(1, in: 3, 10_000...300_000, &random)
        profile.corrupt = strength(1, in: 2, 500...10_000, &random)
        profile.clientLoss = strength(1, in: 2, 1_000...30_000, &random)
        profile.slowSync = strength(1, in: 3, 500...10_000, &random)
        profile.failSync = strength(1, in: 4, 200...3_000, &random)
        profile.full = strength(1, in: 4, 50_000...500_000, &random)
        profile.crashInSnapshot = strength(1, in: 2, 5_000...200_000, &random)
        profile.crashWithRequirementFile = 500_000
        profile.messageTime = random.draw(50_000...2_000_000)
        profile.diskTime = random.draw(50_000...3_000_000)
        profile.burstMax = random.draw(1...6)
        profile.nodeFaults = nodeFaultWeights.filter { fault, _ in
            // Stores are not compared after a changed state.
            !random.happens(fault == .stateChanged ? 700_000 : 250_000)
        }
        profile.faultIntervalMax = random.draw(200_000_000...2_500_000_000)
        profile.keep(only: faults)
        return profile
    }

    /// Ends all faults. Messages and disks are fast from now on.
    mutating func disable() {
        var calm = FaultProfile.none
        calm.messageTime = min(messageTime, millisecond)
        calm.diskTime = min(diskTime, 2 * millisecond)
        calm.burstMax = burstMax
        self = calm
    }

    /// Disables all other faults. The remaining ones keep the probabilities that they have among all.
    private mutating func keep(only faults: FaultSet) {
        if !faults.contains(.messageDropped) { drop = 0 }
        if !faults.contains(.messageDuplicated) { duplicate = 0 }
        if !faults.contains(.messageDelayed) { delay = 0 }
        if !faults.contains(.messageReordered) { reorder = 0 }
        if !faults.contains(.messageCorrupted) { corrupt = 0 }
        if !faults.contains(.clientMessageLost) { clientLoss = 0 }
        if !faults.contains(.syncSlow) { slowSync = 0 }
        if !faults.contains(.syncFailed) { failSync = 0 }
        if !faults.contains(.diskFull) { full = 0 }
        if !faults.contains(.crashedInSnapshot) { crashInSnapshot = 0 }
        if !faults.contains(.processKilled) { crashWithRequirementFile = 0 }
        nodeFaults.removeAll { !faults.contains($0.fault) }
    }

    /// Draws from a logarithmic distribution, so that small values are as likely as large ones.
    private static func strength(
        _ part: UInt64, in total: UInt64, _ range: ClosedRange<UInt64>, _ random: inout Random
    ) -> UInt64 {
        guard random.next(below: total) < part else { return 0 }
        var top = range.upperBound
        while top / 2 > range.lowerBound, random.happens(500_000) { top /= 2 }
        return random.draw(range.lowerBound...top)
    }

    /// Whether older copies of disks may be restored.
    var mayRollBack: Bool { nodeFaults.contains { $0.fault == .diskRolledBack } }

    /// The next fault of a whole node.
    func nodeFault(_ random: inout Random) -> Fault? {
        let total = nodeFaults.reduce(0) { $0 + $1.weight }
        guard total > 0 else { return nil }
        var draw = random.next(below: total)
        for (fault, weight) in nodeFaults {
            if draw < weight { return fault }
            draw -= weight
        }
        return nil
    }
}
