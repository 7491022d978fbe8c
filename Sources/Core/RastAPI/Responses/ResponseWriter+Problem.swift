// Writes errors as problem objects, and redirects to the leader (RFC 9457, http-api.md §5).
public import RastHTTP
internal import RastJSON
public import RastKeyValue

/// The reason why no leader is known (http-api.md §5).
public enum NoLeaderReason: String, Sendable, CaseIterable {
    case noQuorum = "no_quorum"
    case election, starting
    case diskFailed = "disk_failed"
    /// This node has lost its data, or its term and vote, while its peers have a history.
    case lostData = "wiped"
    /// This node's log is corrupted, and not repaired yet.
    case corrupted = "damaged"
    /// This node's state differs from that of a majority.
    case divergedState = "wrong_state"
    /// No majority of the members has the same state.
    case statesDiffer = "states_differ"
    /// Configured peers of this node have the data of another cluster.
    case otherCluster = "other_cluster"
    /// This node does not lead, and the request was forwarded already or must not be redirected.
    case notLeading = "not_leading"
    /// The leader is known, but this node cannot reach it.
    case unreachable = "leader_unreachable"
    /// This node is no longer a member.
    case removed
    /// The cluster ignores this node's disk.
    case outdatedDisk = "outdated_disk"
    /// They end streams and waits: this node lags for long, or the leader's entries do not commit.
    case behind, stalled
}

/// The content of a `no_leader` error. The request was not applied.
public struct NoLeader: Sendable, Equatable {
    public var reason: NoLeaderReason
    /// The ids of the members that this node can reach, and of those that it cannot.
    public var reachable: [UInt64]
    public var missing: [UInt64]
    /// The id of the last leader that this node knew.
    public var lastLeader: UInt64?

    public init(reason: NoLeaderReason, reachable: [UInt64], missing: [UInt64], lastLeader: UInt64?) {
        self.reason = reason
        self.reachable = reachable
        self.missing = missing
        self.lastLeader = lastLeader
    }

    /// Whether this node and those that it can reach may be a majority.
    public var hasQuorum: Bool { reachable.count + 1 > missing.count }
}

extension NoLeader {
    /// The members that a majority lacks. If this node reaches one, the others may not reach this node.
    fileprivate var quorumDetail: String {
        if hasQuorum {
            return """
                This node can reach a majority of the members, but has not heard from a leader. Nothing was \
                applied. Run `rast status` to see the warnings.
                """
        }
        let names = missing.map(String.init).joined(separator: ", ")
        let subject = missing.count == 1 ? "node \(names) is" : "nodes \(names) are"
        return "There is no quorum, because \(subject) unreachable; nothing was applied."
    }
}

extension ResponseWriter {
    /// Writes an error as a problem object.
    @discardableResult
    public func append(_ refusal: Refusal, storeRevision: Revision? = nil, to out: inout [UInt8]) -> Int {
        appendProblem(refusal, storeRevision: storeRevision, to: &out)
    }

    /// `307` to the leader.
    ///
    /// - Parameters:
    ///   - leader: the leader's id.
    ///   - url: the leader's URL for clients, `http://host:port`, without a path.
    ///   - head: the request.
    ///   - bytes: the bytes that contain the head. Path and query are returned as received.
    ///   - out: receives the response.
    /// - Returns: the status.
    @discardableResult
    public func appendRedirect(
        leader: UInt64, url: Span<UInt8>, head: borrowing RequestHead, in bytes: Span<UInt8>,
        to out: inout [UInt8]
    ) -> Int {
        var fields: [UInt8] = []
        fields.append(literal: "Location: ")
        fields.append(bytes: url)
        if head.path.isEmpty { fields.append(UInt8(ascii: "/")) }
        fields.append(bytes: bytes.extracting(head.path.lowerBound..<head.target.upperBound))
        fields.append("\r\nRast-Leader: ", leader)
        fields.append(literal: "; url=\"")
        fields.append(bytes: url)
        fields.append(literal: "\"\r\n")
        let detail = """
            Node \(leader) is the leader. Follow the redirect (curl -L), or add ?redirect=no to have this \
            node forward the request.
            """
        return appendProblem(Refusal(307, .notLeader, detail), fields: fields.span, to: &out)
    }

    /// `503`: no leader is known, and the request was not applied.
    @discardableResult
    public func append(_ noLeader: NoLeader, to out: inout [UInt8]) -> Int {
        let detail =
            switch noLeader.reason {
            case .noQuorum: noLeader.quorumDetail
            case .election: "A leader is being elected; nothing was applied."
            case .starting:
                "The new cluster is waiting for all members in --peers to start; nothing was applied."
            case .diskFailed:
                "A write to this node's disk has failed; see `rast status`. Nothing was applied."
            case .lostData:
                "This node has lost its data and has not rejoined yet; nothing was applied. See /readyz."
            case .corrupted:
                "This node's data is corrupted. It needs a leader or `rast recover`; nothing was applied."
            case .divergedState:
                "This node's data has diverged from the majority and is being repaired; nothing was applied."
            case .statesDiffer: "The nodes' data has diverged and no majority agrees; nothing was applied."
            case .otherCluster:
                "This node and its peers belong to different clusters; nothing was applied. See /readyz."
            case .outdatedDisk: "This node's data directory is outdated; nothing was applied. See /readyz."
            case .behind: "This node is far behind the leader: try another node. Nothing was applied."
            case .stalled: "The leader cannot commit writes; nothing was applied. See /readyz."
            case .unreachable: "The leader cannot be reached from this node; nothing was applied."
            case .removed: "This node was removed from the cluster: try another node. Nothing was applied."
            case .notLeading: "This node is not the leader; nothing was applied."
            }
        return appendProblem(Refusal(503, .noLeader, detail), to: &out) {
            $0.field("reason", noLeader.reason.rawValue)
            $0.array("reachable", noLeader.reachable) { $0.field(nil, $1) }
            $0.array("missing", noLeader.missing) { $0.field(nil, $1) }
            $0.field("lastLeader", noLeader.lastLeader)
        }
    }

    /// `504`: the request has timed out. For a write, `outcome` says whether it may still take effect.
    @discardableResult
    public func appendTimeout(_ outcome: WriteOutcome?, to out: inout [UInt8]) -> Int {
        let detail =
            switch outcome {
            case .unknown: "The write timed out; it may still be applied."
            case .notApplied: "The write timed out and was not applied, so it is safe to retry."
            case nil: "The read timed out before a majority confirmed it."
            }
        return appendProblem(Refusal(504, .timeout, detail), to: &out) {
            $0.field("outcome", outcome?.rawValue)
        }
    }

    /// `507`: the store has no memory left for the write, which was not applied.
    ///
    /// - Parameters:
    ///   - bytes: the memory of the store that counts toward its limit.
    ///   - bytesMax: the maximum memory of the store.
    ///   - out: receives the response.
    /// - Returns: the status.
    @discardableResult
    public func appendStoreFull(bytes: UInt64, bytesMax: UInt64, to out: inout [UInt8]) -> Int {
        let detail = """
            This write does not fit into the store, which uses \(readable(bytes: bytes)) of its limit of \
            \(readable(bytes: bytesMax)); nothing was applied. Keys with their own TTL may fill only 7/8 of \
            the limit. `rast usage` shows the largest folders, and `rast quota set` limits one. Delete keys, \
            revoke leases, or raise --max-store-bytes on nodes that have more memory.
            """
        return appendProblem(Refusal(507, .storeFull, detail), to: &out) {
            $0.field("memoryBytes", bytes)
            $0.field("maxBytes", bytesMax)
        }
    }

    /// Appends a problem object. `fields` are additional header lines, and `members` adds to the object.
    func appendProblem(
        _ refusal: Refusal, storeRevision: Revision? = nil, fields: Span<UInt8> = Span(),
        to out: inout [UInt8], members: (inout JSONWriter) -> Void = { _ in }
    ) -> Int {
        if options.isForEtcd { return append(forEtcd: refusal, to: &out) }
        if options.isForEventSource, refusal.isTemporary { return appendRetry(after: refusal, to: &out) }
        let status = begin(
            refusal.status, "Cache-Control: no-store\r\nContent-Type: application/problem+json\r\n", to: &out)
        out.append(bytes: fields)
        if let route = refusal.allowing { out.append(text: "Allow: \(route.allow)\r\n") }
        if let seconds = refusal.retryAfterSeconds {
            field("Retry-After: ", UInt64(max(seconds, 0)), to: &out)
        }
        if refusal.code == .unsupportedEncoding { out.append(literal: "Accept-Encoding: identity\r\n") }
        if let storeRevision { field("Rast-Revision: ", storeRevision.rawValue, to: &out) }
        let body = JSONWriter.line {
            $0.field("type", "about:blank")
            $0.field("title", MessageWriter.title(of: refusal.status).description)
            $0.field("status", refusal.status)
            $0.field("detail", refusal.detail)
            $0.field("code", refusal.code.rawValue)
            if let reason = refusal.reason { $0.field("reason", reason.rawValue) }
            members(&$0)
        }
        end(body.span, to: &out)
        return status
    }
}

extension [UInt8] {
    /// Appends the text without escapes.
    mutating func append(text: String) { append(contentsOf: text.utf8) }

    /// Appends a key as a JSON string. Only etcd's clients can write bytes that are not UTF-8. They are
    /// replaced.
    ///
    /// - Returns: whether the string is exact.
    @discardableResult
    mutating func append(keyText key: Span<UInt8>) -> Bool {
        if append(jsonString: key, countMax: .max) { return true }
        var bytes: [UInt8] = []
        bytes.append(bytes: key)
        append(jsonText: String(decoding: bytes, as: UTF8.self))
        return false
    }

    /// Appends the value of the member `key`. If that is not exact, `keyBase64` follows.
    mutating func append(keyOf record: Record) {
        if record.withKey({ append(keyText: $0) }) { return }
        append(literal: ",\"keyBase64\":\"")
        record.withKey { append(base64: $0) }
        append(UInt8(ascii: "\""))
    }
}
