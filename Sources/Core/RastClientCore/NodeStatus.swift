// Reads a node's own report, and its report on the other members (http-api.md §7).

/// A node's response to `GET /status`.
public struct NodeStatus: Sendable {
    public struct MemberReport: Sendable {
        public let id: UInt64
        public let url: String
        public let peerURL: String
        public let isVoter: Bool
        /// Whether it is a learner that becomes a voter when it has caught up.
        public let isRising: Bool
        /// The voter whose place it takes when it has caught up.
        public let replaces: UInt64?
        /// False if it was added and has never run.
        public let hasStarted: Bool
        public let isHealthy: Bool?
        /// Whether its disk is full, according to the leader.
        public let isFull: Bool?
        /// The number of entries that it lacks. Nil if the leader does not know it.
        public let lag: UInt64?
        /// Milliseconds, as the JSON number is written.
        public let roundTrip: String?
        public let syncTime: String?
        public let leaderPriority: UInt64

        public init?(_ member: JSONValue) {
            guard let id = member["id"]?.number else { return nil }
            self.id = id
            url = member["url"]?.string ?? ""
            peerURL = member["peerUrl"]?.string ?? url
            isRising = member["rising"]?.boolean ?? false
            replaces = member["replaces"]?.number
            hasStarted = member["started"]?.boolean != false || member["healthy"]?.boolean == true
            isVoter = member["role"]?.string != "learner"
            isHealthy = member["healthy"]?.boolean
            isFull = member["full"]?.boolean
            lag = member["lag"]?.number
            roundTrip = member["rttMs"]?.digits
            syncTime = member["syncMs"]?.digits
            leaderPriority = member["leaderPriority"]?.number ?? 1
        }

        /// The members in a response of `/status` or `/cluster/members`.
        public static func all(in document: JSONValue) -> [MemberReport] {
            (document["members"]?.elements ?? []).compactMap { MemberReport($0) }
        }
    }

    public let id: UInt64
    public let url: String
    public let role: String
    /// The node's condition as in the HTTP API: `whole`, `disk_full`, …
    public let condition: String?
    public let clusterID: String?
    public let clusterName: String?
    public let leader: UInt64?
    /// The leader's URL, as the node knows it.
    public let leaderURL: String?
    /// The time since the node last heard the leader.
    public let leaderContactMilliseconds: UInt64?
    public let term: UInt64
    public let commitIndex: UInt64
    public let appliedIndex: UInt64
    public let revision: UInt64
    public let keys: UInt64
    /// Whether the store has reached its memory limit.
    public let isStoreFull: Bool
    public let leases: UInt64
    /// The memory of the store and of its idempotency keys, if the node reports it.
    public let storeMemory: (bytes: UInt64, bytesMax: UInt64)?
    public let idempotencyMemory: (bytes: UInt64, bytesMax: UInt64)?
    public let members: [MemberReport]
    package let warnings: [ClusterWarning]
    package let format: FormatSummary?

    /// Parses a status; nil if the JSON is not one.
    public init?(_ document: JSONValue) {
        guard let node = document["node"], let id = node["id"]?.number, let role = node["role"]?.string else {
            return nil
        }
        self.id = id
        self.role = role
        url = node["url"]?.string ?? ""
        condition = node["condition"]?.string
        clusterID = document["cluster"]?["id"]?.string
        clusterName = document["cluster"]?["name"]?.string
        leader = document["cluster"]?["leader"]?["id"]?.number
        leaderURL = document["cluster"]?["leader"]?["url"]?.string
        leaderContactMilliseconds = document["raft"]?["lastLeaderContactMs"]?.number
        term = document["cluster"]?["term"]?.number ?? 0
        commitIndex = document["raft"]?["commitIndex"]?.number ?? 0
        appliedIndex = document["raft"]?["appliedIndex"]?.number ?? 0
        revision = document["store"]?["revision"]?.number ?? 0
        keys = document["store"]?["keys"]?.number ?? 0
        isStoreFull = document["store"]?["full"]?.boolean ?? false
        leases = document["store"]?["leases"]?.number ?? 0
        func memory(_ use: String, _ limit: String) -> (bytes: UInt64, bytesMax: UInt64)? {
            guard let bytes = document["store"]?[use]?.number else { return nil }
            return document["store"]?[limit]?.number.map { (bytes, $0) }
        }
        storeMemory = memory("memoryBytes", "maxBytes")
        idempotencyMemory = memory("idempotencyBytes", "idempotencyMaxBytes")
        members = MemberReport.all(in: document)
        warnings = (document["warnings"]?.elements ?? []).compactMap(ClusterWarning.init)
        format = document["cluster"]?["format"].flatMap(FormatSummary.init)
    }
}
