// The kinds of faults that a run can inject.

/// A kind of fault that a run injects and counts.
public enum Fault: Int, CaseIterable, Hashable, Sendable {
    case messageDropped, messageDuplicated, messageDelayed, messageReordered, messageCorrupted
    /// A broken connection is reported to the sender.
    case laneLost
    case partitioned, partitionedOneWay
    /// The process ends. Its writes stay in the page cache.
    case processKilled
    /// The machine loses power. Each unsynced sector is kept, lost or torn.
    case powerLost
    /// A crash during a disk operation.
    case crashedInOperation
    case allPowerLost
    case sectorLost, sectorTorn, nameLost
    case syncFailed, syncSlow, diskFull
    /// A read fails during a start. The node changes nothing, and starts again later.
    case readFailed
    /// The disk stalls.
    case diskStalled
    /// All syncs of one disk, or of several, are slow for seconds.
    case diskSlowed
    /// Round trips between the machines take 40 ms or more.
    case distanceGrown
    /// The members have different priorities as leader.
    case prioritiesDiffer
    /// A bit of durable data changes while the node is down.
    case bitRotted
    /// A bit changes while the node runs, and the node reads it for a peer.
    case bitRottedWhileRunning
    case diskWiped
    /// An older copy of the disk is restored, and the node does not know.
    ///
    /// This happens only if all others hold the lost entries and follow one leader. No protocol survives
    /// more.
    case diskRolledBack
    /// The log's files are lost, and no others: for example, a missing volume.
    case logLost
    /// A start loads a state with a different hash.
    ///
    /// This happens at most once in a run, with an odd number of nodes, all others correct.
    case stateChanged
    case paused, clockChanged
    case leadershipTransferred
    /// A slow leader continues beside its successor, and reaches only a node that was readmitted without data
    /// (``OutlivedLeader``). Needs five nodes or more.
    case leaderOutlived
    /// A crash while a snapshot is written or installed.
    case crashedInSnapshot
    case clientMessageLost
    /// A request to add, promote, demote, remove or replace a member succeeds.
    case membersChanged
    /// A member restarts at a new address.
    case memberMoved
    /// A node is upgraded or downgraded.
    case versionChanged
    /// The name of a peer leads to another node.
    case staleName
    /// A proxy passes forwarded requests on, and answers with an error in place of the leader.
    case proxyFailed
    /// Followers see signs of the leader's end, whether or not it has ended.
    case leaderSuspected
    /// At the end of a run, the nodes outside a quorum get faults that never end.
    case minorityFailed
    /// A client writes more than the links carry.
    case clientGreedy
    /// An operator restarts a node with an empty volume, for a time, or with an earlier copy.
    case volumeLost, volumeUnmounted, volumeOutdated
    /// A node with `--join` has no entries left, and starts before the others.
    case logEmptied
    /// A node with a cluster of its own gets `--join`.
    case joinAddedLate
    /// An empty node has the id of a member at another address, or one that only its own `--peers` names.
    case wrongIdentity
    /// All nodes restart while their names lead to other nodes.
    case addressesSwapped
    /// A write takes many seconds between the nodes, or exceeds `--max-value-size` of the followers.
    case networkSlowed, valueLimitRaised
    /// A new cluster replaces the old one, whose nodes may still run.
    case clusterRestored, clusterEmptied
    case machineMoved, memberRemoved
    /// A machine loses power, or a firewall its state. No connection is closed.
    case connectionsVanished
    /// Copies of volumes start on further machines, while the members run.
    case machinesCloned
    /// A node gets SIGTERM under load.
    case stoppedGracefully
    /// Several nodes with `--wait-for-quorum` get SIGTERM at once.
    case stoppedTogether
    /// Nodes with `--auto-join` come and go, as the pods of a StatefulSet.
    case clusterScaled
    /// Not faults, but counted too, to show that runs contain them.
    case snapshotTaken, snapshotInstalled
    /// A slow client has read a backup; a node has freed its store to load a snapshot.
    case backupRead, storeReleased
    /// A node lost power after it had applied more entries than it had synced.
    case appliedEntriesLost
    /// A client received the stored reply of its idempotency key.
    case writeReplayed
    /// A copy of a write with an idempotency key arrives late; a client gives up such a write.
    case writeDuplicated, writeAbandoned
    /// A client continues with a copy of another client's slots; the other one has used a slot first.
    case clientCloned, writeSuperseded
    /// A log segment began in the file of an earlier one.
    case segmentReused
    /// A scrub has replaced a corrupted file.
    case fileRepaired
    /// A follower has sent a client's request to the leader.
    case requestForwarded
    /// A client of etcd's API has got a lock.
    case lockAcquired
    /// A client of `POST /lock` has got a lock while others wait for it.
    case lockAwaited
    case grpcAnswered
    case tokenRevoked
    /// A node has come back with an empty disk, and without `--tokens`.
    case tokensFileForgotten
    /// A check has failed after a node with an old volume was cut off from its leader (recovery.md).
    case limitReached

    /// The kinds that can be injected.
    public static let injected = allCases.filter { $0.rawValue < snapshotTaken.rawValue }
    /// Those that only an operator causes.
    public static let mistakes = injected.filter { $0.rawValue >= volumeLost.rawValue }
}

/// A set of fault kinds.
public struct FaultSet: Hashable, Sendable {
    private var bits: UInt64

    public static let none = FaultSet(bits: 0)
    public static let all = FaultSet(bits: Fault.injected.reduce(0) { $0 | bit($1) })

    public var count: Int { bits.nonzeroBitCount }
    public func contains(_ fault: Fault) -> Bool { bits & Self.bit(fault) != 0 }
    public mutating func insert(_ fault: Fault) { bits |= Self.bit(fault) }
    public mutating func remove(_ fault: Fault) { bits &= ~Self.bit(fault) }

    private init(bits: UInt64) { self.bits = bits }
    private static func bit(_ fault: Fault) -> UInt64 { 1 << UInt64(fault.rawValue) }
}

extension Fault {
    /// The fault with this name.
    public init?(named name: String) {
        guard let fault = Self.allCases.first(where: { "\($0)" == name }) else { return nil }
        self = fault
    }
}

/// The number of injections of each fault.
struct FaultCounts {
    private(set) var counts = Array(repeating: 0, count: Fault.allCases.count)
    mutating func count(_ fault: Fault) { counts[fault.rawValue] += 1 }
}
