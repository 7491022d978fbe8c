// The inputs that a replica starts with: its options, and the state on its disk.
public import RaftCore
public import RastKeyValue
public import RastWire

extension Replica {
    public struct Options: Sendable {
        public static let defaultCacheBytesMax = 64 << 20
        public static let defaultUnsyncedBytesMax = 8 << 20
        public static let defaultReplyBytes = 16 << 20
        public static let defaultSnapshotBytes = 256 << 20
        public static let defaultSnapshotEntries = 1_000_000

        public var node: NodeID
        /// The initial members, including this node.
        public var peers: [NodeID]
        /// The URL at which clients reach this node. Peers redirect clients to it.
        public var url: [UInt8]
        /// The URL at which peers reach this node, if it is not `url`.
        public var peerURL: String?
        /// The host and port of `--etcd-listen`, which the other members show in etcd's member list.
        public var etcdAddress: String?
        /// The URLs in `--peers`.
        public var namedURLs: [(id: NodeID, url: String)] = []
        /// This node belongs to an existing cluster, and never starts a new one.
        public var isJoining = false
        /// `--auto-join`: a node that is no member asks to become a voter, and a leader admits it.
        public var joinsByItself = false
        /// It removes itself from the members when it asks to stop.
        public var leavesAtStop = false
        /// The URLs in `--join`, without this node's own.
        public var joinURLs: [String] = []
        /// The members in the response to this node's `join`.
        public var joinedMembers: ReportedMembers?
        /// The newest format that this node reads. The simulator lowers it for the previous release.
        public var newestFormat = FormatVersion.newest
        /// The format of a new cluster's first entry, for tests that need data of an old release.
        public var foundingFormat: FormatVersion?
        /// No newer format is activated while this node is a member.
        public var heldFormat: FormatVersion?
        public var heartbeat = Raft.Settings.defaultHeartbeat
        /// The minimum election timeout. The actual one is random, up to twice as long.
        public var electionTimeout = Raft.Settings.defaultElectionTimeout
        /// Leadership moves to a healthy voter with a higher one (rule 45).
        public var leaderPriority = LeadershipReport.defaultPriority
        /// See `Raft.Settings.overlapTime` and `readRoundTimeout`.
        public var overlapTime: Interval? = ReplicaTimes.overlap
        public var appendDelay = ReplicaTimes.appendDelay
        public var appendBytesMax = 1 << 20
        /// The window of each disk: beyond it, entries wait for a sync (rule 32). It fills a link of 40 ms.
        public var unsyncedBytesMax = defaultUnsyncedBytesMax
        /// A slow disk leaves an append of each of the leader's batches unanswered.
        public var appendsInFlightMax = 2_048
        public var cacheBytesMax = defaultCacheBytesMax
        public var proposalsMax = 12_000
        public var proposalBytesMax = defaultCacheBytesMax
        /// The largest store that this node has memory for; see ``Replica/storeBytesMax``.
        public var storeBytesMax = Int.max
        /// That limit until format 11 is active, because a member with an older release holds no more.
        public var earlierStoreBytesMax = Int.max
        /// The memory for stored replies that does not count toward that limit (rule 34).
        public var replyBytes = defaultReplyBytes
        /// The memory for the last versions of keys. A majority's applies (rule 40).
        public var versionBytesMax = Versions.defaultBytesMax
        /// The most keys that the range deletes and other bulk writes in flight change, unless one alone
        /// does.
        public var bulkKeysMax = Transaction.changesMax
        /// The most memory that this node has for versions and history, whatever a majority wants.
        public var pastMemoryBytes: Int?
        /// The number of leases of earlier leaders whose deadlines a new leader sets in one iteration.
        public var leasesPerIteration = 4_000
        /// Entries that change more keys than this can delay heartbeats (rule 48).
        public var longEntryKeys = Transaction.changesMax
        public var readsMax = 24_000
        /// A snapshot is taken when the log has grown by this many bytes or entries since the last one.
        public var snapshotBytes = defaultSnapshotBytes
        public var snapshotEntries = UInt64(defaultSnapshotEntries)
        /// Whether that limit is only a minimum, and grows with the snapshot.
        public var growsSnapshotBytes = false
        /// The same for the entries. They then count by the work of their replay (decision 26).
        public var growsSnapshotEntries = false
        public var snapshotRetryTime = ReplicaTimes.snapshotRetry
        public var repairRetryTime = ReplicaTimes.repairRetry
        /// The number of entries between state-hash checks. A power of two, equal on all members.
        public var checkpointInterval: UInt64 = Replay.checkpointInterval
        /// The limits that this node proposes for the store as leader.
        public var store = Store.HistoryLimits.standard
        /// The size of a snapshot chunk.
        public var chunkBytes = 1 << 20
        /// The maximum rate of a snapshot transfer to one peer. It leaves half of a disk of 125 MB/s to the
        /// syncs of the log.
        public var snapshotBytesPerSecond: UInt64 = 64 << 20
        public init(node: NodeID, peers: [NodeID], url: [UInt8] = []) {
            self.node = node
            self.peers = peers.sorted()
            self.url = url
        }

        /// The longest pause between two attempts to connect to a peer.
        public static func backOffMax(electionTimeout: Interval) -> Interval {
            min(electionTimeout, .milliseconds(500))
        }

        /// A commit or a follower that lags for longer is unhealthy (rule 37).
        public var lagMax: Interval { .milliseconds(max(3_000, 4 * electionTimeout.milliseconds)) }

        /// A leader reports its commit index only if a majority has answered within this time (rule 31).
        var quorumSilenceMax: Interval {
            Interval(nanoseconds: max(electionTimeout.nanoseconds, 3 * heartbeat.nanoseconds) / 2)
        }

        var allowedFormat: FormatVersion { min(newestFormat, heldFormat ?? newestFormat) }

        var urls: MemberURLs {
            let client = String(decoding: url, as: UTF8.self)
            return MemberURLs(client: client, peer: peerURL ?? client)
        }

        func namedURL(of id: NodeID) -> String? { namedURLs.first { $0.id == id }?.url }
    }

    /// The state that recovery found on disk.
    public struct RecoveredState: Sendable {
        /// The number of this incarnation. It is new, and durable when ``Replica/started()`` is called.
        public var incarnation: Incarnation
        public var cluster: ClusterID?
        /// Term and vote, or nil if this node never voted.
        public var hardState: HardState?
        /// The newest valid snapshot.
        public var snapshot: StoredSnapshot?
        /// The entry before the first one of `runs`. It is not after the snapshot's last entry.
        public var base: EntryID
        public var runs: [Message.Run]
        /// The highest commit index on disk, at most the log's last index.
        public var commit: LogIndex
        /// All entries after `commit`.
        public var tail: [EntryBlock]
        /// The state after the snapshot and the entries up to `commit`.
        public var replay: Replay
        /// The log lacks entries that were durable.
        public var isCorrupted: Bool
        /// Term and vote are lost.
        public var hasLostData: Bool
        /// The node has inherited the requirement for tokens, which its log may not contain.
        public var hasRequirementFile: Bool
        public init(
            incarnation: Incarnation, cluster: ClusterID?, hardState: HardState?,
            snapshot: StoredSnapshot? = nil,
            base: EntryID = .zero, runs: [Message.Run], commit: LogIndex, tail: [EntryBlock], replay: Replay,
            isCorrupted: Bool, hasLostData: Bool, hasRequirementFile: Bool
        ) {
            self.incarnation = incarnation
            self.cluster = cluster
            self.hardState = hardState
            self.snapshot = snapshot
            self.base = base
            self.runs = runs
            self.commit = commit
            self.tail = tail
            self.replay = replay
            self.isCorrupted = isCorrupted
            self.hasLostData = hasLostData
            self.hasRequirementFile = hasRequirementFile
        }

        /// All configurations back to the last one that cannot be removed: that of the snapshot or the
        /// initial one, and then those of later entries.
        func configurations(naming peers: [NodeID]) -> [ClusterConfiguration] {
            let named = ClusterConfiguration(index: .zero, membership: Membership(voters: peers))
            return [snapshot?.configuration ?? named] + replay.configurations + tail.flatMap(\.configurations)
        }
    }
}
