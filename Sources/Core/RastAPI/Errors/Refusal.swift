// Errors of requests, which are sent as problem objects (RFC 9457, http-api.md §5).
public import RastHTTP
internal import RastJSON
internal import RastKeyValue

/// The error codes of problem objects, for programs (http-api.md §5).
public enum ErrorCode: String, Sendable, CaseIterable {
    case notLeader = "not_leader"
    case badRequest = "bad_request"
    case badKey = "bad_key"
    case badJSON = "bad_json"
    case unknownParameter = "unknown_parameter"
    case partialPrefix = "partial_prefix"
    case duplicateKey = "duplicate_key"
    case answerTooLarge = "answer_too_large"
    case crossOrigin = "cross_origin"
    case unauthorized, forbidden
    case clientCertificateRequired = "client_certificate_required"
    case nodeClosed = "node_closed"
    case tlsRequired = "tls_required"
    case keyNotFound = "key_not_found"
    case leaseNotFound = "lease_not_found"
    case leaseExists = "lease_exists"
    case memberNotFound = "member_not_found"
    case tokenNotFound = "token_not_found"
    case tokenExists = "token_exists"
    case tooManyTokens = "too_many_tokens"
    case adminRequired = "admin_required"
    case noRoute = "no_route"
    case methodNotAllowed = "method_not_allowed"
    case requestTimeout = "request_timeout"
    case notCaughtUp = "not_caught_up"
    case changeInProgress = "change_in_progress"
    case formatNotActive = "format_not_active"
    case memberExists = "member_exists"
    case quorumAtRisk = "quorum_at_risk"
    case tooManyMembers = "too_many_members"
    case tooStale = "too_stale"
    case wrongCluster = "wrong_cluster"
    case compacted
    case changedSince = "changed_since"
    case futureRevision = "future_revision"
    case notANumber = "not_a_number"
    case counterOverflow = "counter_overflow"
    case lockHeld = "lock_held"
    case lockNotHeld = "lock_not_held"
    case lengthRequired = "length_required"
    case conditionFailed = "condition_failed"
    case tooLarge = "too_large"
    case headTooLarge = "head_too_large"
    case unsupportedEncoding = "unsupported_encoding"
    case badExpect = "bad_expect"
    case tooManyKeys = "too_many_keys"
    case idempotencyKeyReused = "idempotency_key_reused"
    case idempotencySuperseded = "idempotency_superseded"
    case alreadyApplied = "already_applied"
    case overloaded
    case idempotencyFull = "idempotency_full"
    case noMethod = "no_method"
    case noLeader = "no_leader"
    case notReady = "not_ready"
    case shuttingDown = "shutting_down"
    case tooManyConnections = "too_many_connections"
    case timeout
    case badVersion = "bad_version"
    case diskFull = "disk_full"
    case storeFull = "store_full"
    case quotaExceeded = "quota_exceeded"
}

/// An error that is sent as a problem object.
public struct Refusal: Error, Equatable, Sendable {
    public let status: Int
    public let code: ErrorCode
    /// A description for people: the problem, and its position.
    public let detail: String
    /// The route whose methods are in the Allow field.
    public let allowing: Route?
    /// The value of the Retry-After field. Every 429 and 503 has one.
    public let retryAfterSeconds: Int?
    /// Tells the cases of one code apart, for programs.
    public let reason: Reason?

    /// For clients that expect a folder at the path of a key, as Consul has it.
    static let listHint = "To list the keys of a folder, use GET /kv?prefix=FOLDER/."

    public enum Reason: String, Sendable {
        /// `token_exists`: the cluster remembers the token as revoked.
        case revoked
    }

    public init(
        _ status: Int, _ code: ErrorCode, _ detail: String, allowing: Route? = nil,
        retryAfterSeconds: Int? = nil, reason: Reason? = nil
    ) {
        self.reason = reason
        self.status = status
        self.code = code
        self.detail = detail
        self.allowing = allowing
        self.retryAfterSeconds = retryAfterSeconds ?? (status == 429 || status == 503 ? 1 : nil)
    }

    /// A message that cannot be parsed. Its connection must be closed after the response.
    ///
    /// - Parameters:
    ///   - error: the parser's error.
    ///   - limits: the limits of its head.
    ///   - bodyBytesMax: the maximum length of the body.
    public init(_ error: MessageError, limits: HeadLimits = HeadLimits(), bodyBytesMax: Int? = nil) {
        let code: ErrorCode =
            switch error.status {
            case 413: .tooLarge
            case 414, 431: .headTooLarge
            case 505: .badVersion
            default: .badRequest
            }
        let most: String? =
            switch error.flaw {
            case .requestLineTooLong: "\(limits.requestLineBytesMax) bytes"
            case .headTooLarge: "\(limits.fieldBytesMax) bytes"
            case .tooManyFields: "\(limits.fieldCountMax)"
            case .contentTooLarge: bodyBytesMax.map { readable(bytes: $0) }
            default: nil
            }
        let limit = most.map { " (at most \($0))" } ?? ""
        self.init(error.status, code, "At byte \(error.offset): \(error.message)\(limit).")
    }

    /// The message did not arrive in time. Its connection must be closed after the response.
    public static let requestTimeout = Refusal(408, .requestTimeout, "The request did not arrive in time.")
    /// A limit of the queue or of memory is reached. The request was not applied.
    public static let overloaded = Refusal(
        429, .overloaded, "Too many requests are in progress; nothing was applied.")
    /// The connections together use the maximum memory. The request was not applied.
    public static let bodyMemoryFull = Refusal(
        429, .overloaded, "This node is out of memory for requests and responses; nothing was applied.")
    /// The maximum number of backups is in progress.
    public static let tooManyBackups = Refusal(
        429, .overloaded, "This node is already sending four backups; try again when one has finished.")
    /// A local read has a limit for its age, and the leader cannot confirm this node's state.
    public static let tooStale = Refusal(
        503, .tooStale,
        "This node's data may be older than max-staleness, and no leader is available to confirm it.")

    /// This node is shutting down.
    public static let shuttingDown = Refusal(503, .shuttingDown, "This node is shutting down.")
    /// The maximum number of connections is open.
    public static let tooManyConnections = Refusal(
        503, .tooManyConnections,
        "This node has too many connections: see --max-connections. `rast usage --clients` lists them."
    )
    public static let tooManyStreams = Refusal(
        503, .tooManyConnections,
        "This connection has too many concurrent HTTP/2 streams: see --max-connection-memory.")
    /// The disk is full. The write was refused before it was proposed.
    public static let diskFull = Refusal(507, .diskFull, "The disk is full; nothing was applied.")

    public static func keyTooLong(_ count: Int) -> Refusal {
        Refusal(
            400, .badKey, "The key is too long: \(count) bytes, and the limit is \(Command.shortKeyBytesMax)."
        )
    }

    /// Refuses a prefix with a `PrefixFlaw`, such as `tenants/1`, which would also affect `tenants/10/`.
    ///
    /// Callers have their own rule for an empty prefix. `option` is how this request allows a partial prefix.
    public static func requireSeparator(endingPrefix prefix: [UInt8], or option: String) throws(Refusal) {
        guard let flaw = PrefixFlaw(of: prefix) else { return }
        let text = (prefix.count > 128 ? "…" : "") + String(decoding: prefix.suffix(128), as: UTF8.self)
        throw Refusal(
            400, .partialPrefix,
            flaw.explanation(of: "\"\(text)\"", consent: option) + " Nothing was changed.")
    }

    /// A range delete or a transaction would change too many keys.
    public static func tooManyKeys(_ count: Int) -> Refusal {
        let most = Transaction.changesMax
        return Refusal(
            422, .tooManyKeys,
            "The request would change \(count) keys, but the limit is \(most): delete in batches. Nothing "
                + "was changed.")
    }
    /// A transaction was not applied, because its response would be too large.
    public static let answerTooLarge = Refusal(
        400, .answerTooLarge,
        "The response would exceed \(readable(bytes: Transaction.answerBytesMax)). Nothing was changed.")
    /// The lease has the maximum number of keys.
    public static let leaseFull = Refusal(
        422, .tooManyKeys, "The lease already has the maximum of \(Lease.keysMax) keys; nothing was changed.")
    /// `409`: the lease that a write names does not exist.
    public static let noSuchLease = Refusal(
        409, .leaseNotFound, "There is no such lease: it has expired or was revoked. Nothing was changed.")
    /// `404`: the lease in the request's path does not exist.
    public static let leaseAbsent = Refusal(
        404, .leaseNotFound, "There is no such lease: it has expired, was revoked, or never existed.")
    public static let leaseExists = Refusal(409, .leaseExists, "A lease with this id already exists.")
    /// The idempotency key was used for another request.
    public static let keyReused = Refusal(
        422, .idempotencyKeyReused,
        "This Idempotency-Key was already used for a different request; nothing was changed.")
    /// The slot of the idempotency key has moved on.
    public static let superseded = Refusal(
        409, .idempotencySuperseded,
        """
        Another write has used this Idempotency-Key's slot with the same or a higher sequence. This request \
        changed nothing, but an earlier copy of it may have been applied.
        """)
    /// The maximum number of idempotency keys is stored.
    public static let keysFull = Refusal(
        429, .idempotencyFull,
        "Too many idempotency keys were used in the last ten minutes; nothing was applied.",
        retryAfterSeconds: 60)

    /// `413`: the body is too large.
    public static func tooLarge(bytesMax: Int) -> Refusal {
        Refusal(413, .tooLarge, "The body exceeds this node's limit of \(readable(bytes: bytesMax)).")
    }

    /// `409`: a peer's message that is meant for another cluster or another receiver.
    public static func wrongCluster(_ detail: String) -> Refusal { Refusal(409, .wrongCluster, detail) }

    /// `503`: this node cannot answer yet.
    public static func notReady(_ detail: String) -> Refusal { Refusal(503, .notReady, detail) }
    /// The node's data have a format that it does not serve.
    public static let opening = notReady(
        "This node has data of an older release. It serves once a majority runs this release, and no member "
            + "runs an older one."
    )

    /// `400`.
    public static func badRequest(_ detail: String) -> Refusal { Refusal(400, .badRequest, detail) }
}
