// A simulated node: its disk, its clock, and the process that runs on them.
internal import RaftCore
internal import RastCollections
internal import RastFrontend
internal import RastJournal
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSnapshot
internal import RastWire

/// A node of the simulated cluster. Only ``SimulatedCluster`` changes its properties.
final class SimulatedNode {
    let index: Int
    let id: NodeID
    var disk = SimulatedDisk()
    var installation = Installation()
    var permanentFaults: [PermanentFault] = []
    /// Nil while it has no limit.
    var memory: NodeMemory?
    var random: Random

    /// The running process; nil while the node is down.
    var process: NodeProcess?
    /// The generation of the process. It rises at each start and each crash, and events of older generations
    /// are ignored.
    var generation = 0
    var isPaused = false
    /// The node is paused soon after its next round of heartbeats.
    var pausesInRound = false
    /// Events that arrived while the node was paused.
    var heldEvents: [SimulationEvent] = []
    var isIterationDue = false
    /// The time of the next tick.
    var nextTick = UInt64.max
    /// The next start loads the snapshot with a different state hash.
    var loadsDifferentState = false
    /// The node's state has diverged, and is not repaired yet.
    var hasDivergedState = false
    /// The incarnation of the first start, for ``InjectedBug/keepIncarnation``.
    var incarnationStep: Incarnation?

    // The disk's queue. The first operation is in progress.
    var operations: [DiskOperation] = []
    var isDiskBusy = false
    /// The snapshot that the worker is writing.
    var snapshotTask: SnapshotWriter?
    /// The checksum and length of the snapshot's draft, once it was read back.
    var verifiedDraft: (sum: UInt32, bytes: UInt64)?
    /// The disk does nothing before this time.
    var diskStalledUntil: UInt64 = 0
    /// Until that moment, each operation takes this much longer.
    var slowDisk: (time: UInt64, until: UInt64)?
    var hasDiskFailed = false
    /// The process ends during the next disk operation.
    var crashesInOperation = false

    // The clock: its value at `clockSince`, and its rate in thousandths.
    var clockStart: UInt64
    var clockSince: UInt64 = 0
    var clockRate: UInt64 = 1_000

    // State that only the checks use.
    /// The lowest limits among the flags of all its starts.
    var lowestPastLimits: PastLimitValues?
    /// A copy of the disk after an earlier crash, which a fault may restore.
    var diskCopy: DiskCopy?
    /// The log as this process gave it to its journal.
    var log: [LogRecord] = []
    var durable = DurableState()
    /// The memberships when the process ended.
    var lastMemberships: [Membership] = []
    /// The durable state if an unconfirmed operation did succeed.
    var unconfirmed: DurableState?
    /// Snapshots that were renamed, and the entry after which the newest segment begins. Neither is durable
    /// yet.
    var renamedSnapshots: [EntryID] = []
    var newSegmentBase: EntryID?
    /// The last decoded snapshot, with its bytes.
    var snapshotRead: (bytes: [UInt8], decoded: SnapshotDecoder.Decoded)?
    /// The log before it was corrupted. The node must hold it again when it reports that it is repaired.
    var logBeforeCorruption: [LogRecord] = []
    /// For each incarnation with a corrupted log, the lowest recovery index that a leader has sent to it.
    var recoveryIndexes: [Incarnation: LogIndex] = [:]
    /// Its commit index in the last term that it led.
    var lastLed: (term: UInt64, commit: LogIndex) = (0, .zero)
    /// The last applied entry that was checked.
    var checkedIndex = 0
    var health = DataHealth.healthy
    var flipped = FlippedFiles()
    var isStarted = false
    /// The cluster's id that this process has sent, and that was found on its disk.
    var announcedCluster: (generation: Int, id: ClusterID)?
    /// The node lost its data, and the leader has readmitted it.
    var wasReadmitted = false
    /// The number of committed entries when the node lost its data. The entry that restores its vote comes
    /// later.
    var committedAtLoss = 0
    /// The number of committed entries when the node got an older disk.
    var committedAtRollback = 0
    /// The node has its vote back, but its disk does not record it yet.
    var isRegainingVote = false
    /// The number of the vote record that restores its vote.
    var regainedVoteCount: UInt64 = 0
    /// Recovery found corruption that is not repaired yet.
    var knowsCorruption = false
    /// The incarnation that the restored disk has forgotten. It must not be drawn again: a peer would mix up
    /// both. Production draws from 16,384 numbers, so a repetition is rare there.
    var forgottenIncarnation: Incarnation?
    /// The last incarnation that has sent a message.
    var lastActiveIncarnation = Incarnation(0)
    /// While the node leads: its cluster time and its clock at one moment of the term.
    var timeWhileLeading: (term: Term, time: UInt64, clock: Instant)?
    /// By term: the candidate that it voted for.
    var votes: [NodeID?] = []
    /// Votes from before it lost its disk. They may still be in transit.
    var lostVotes: [NodeID?] = []

    enum DataHealth {
        case healthy
        /// Durable data was changed, and is not repaired yet.
        case corrupted
        /// The node has lost its vote or all its data. It must not vote until it is readmitted and has caught
        /// up.
        case lostData
        /// The node cannot start. An operator would have to delete its data.
        case unusable
    }

    /// Its disk and its state are both correct, and no older ones.
    var isHealthy: Bool {
        health == .healthy && !hasDivergedState
            && (committedAtRollback == 0 || durable.log.count >= committedAtRollback)
    }

    init(index: Int, random: Random) {
        self.index = index
        id = NodeID(UInt64(index) + 1)
        self.random = random
        clockStart = self.random.draw(1...1_000_000_000_000)
    }

    var isUp: Bool { process != nil }
    /// The node is running, not paused, and its disk works.
    var isWorking: Bool { isUp && !isPaused && !hasDiskFailed }

    func clock(at now: UInt64) -> Instant {
        Instant(nanoseconds: clockStart + (now - clockSince) / 1_000 * clockRate)
    }

    func advanceClock(by nanoseconds: UInt64) { clockStart += nanoseconds }

    func setClock(rate: UInt64, at now: UInt64) {
        clockStart = clock(at: now).nanoseconds
        clockSince = now
        clockRate = rate
    }
}
