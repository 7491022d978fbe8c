// Decides whether a response is final, a redirect, or safe to retry (RFC 9110 §9.2.2, http-api.md §5).

/// The next step after a response, for the command line and for `RastClient`.
package enum RetryDecision: Equatable, Sendable {
    /// Return the response to the caller.
    case final
    /// Send the request to the endpoint in `Location`.
    case redirect
    /// Retry after a delay: the request is a read, or was certainly not applied.
    case retry(NodeFailure.Cause, afterSeconds: UInt64)
    /// A write that may have been applied, or may still be. Only an idempotency key makes a retry safe.
    case outcomeUnknown(NodeFailure.Cause, afterSeconds: UInt64)

    /// Error codes that guarantee that the write was not applied, and that are temporary.
    private static let notApplied: Set = [
        "no_leader", "not_ready", "shutting_down", "too_many_connections", "too_stale", "overloaded",
        "idempotency_full", "request_timeout",
    ]
    private static let retryAfterSecondsMax: UInt64 = 60

    /// The error code for the repetition of a write that was applied, but whose large response the cluster
    /// no longer has. Only the results are lost.
    package static let alreadyAppliedCode = "already_applied"

    /// Errors that hold for all attempts of a write. Nodes store the first three under its idempotency key.
    /// The others answer writes that are idempotent by themselves, and report the resulting state. After
    /// the last one, no attempt can be applied any more, but an earlier one may have been.
    private static let settling: Set = [
        "condition_failed", "lease_not_found", "lease_exists",
        "member_not_found", "member_exists", "token_not_found", "token_exists",
        WriteSlots.supersededCode,
    ]

    /// Whether a final response also decides earlier attempts that may have been applied. Any other one may
    /// come from a proxy, or from a node with other limits.
    package static func settles(status: Int, code: String?) -> Bool {
        (200..<300).contains(status) || code.map(settling.contains) == true
    }

    /// - Parameters:
    ///   - status: the status of the response.
    ///   - code: the member `code` of its body. Without a code of rast, a proxy has responded, which may have
    ///     passed the request on before.
    ///   - outcome: the member `outcome` of its body.
    ///   - retryAfter: its field `Retry-After`, in seconds.
    ///   - isWrite: whether the request can change the store.
    package init(status: Int, code: String?, outcome: String?, retryAfter: UInt64?, isWrite: Bool) {
        var isNotApplied = code.map(Self.notApplied.contains) ?? false
        var (cause, seconds) = (NodeFailure.Cause.failed, UInt64(0))
        switch status {
        case 307, 308:
            self = .redirect
            return
        case 400 where code == "tls_required":
            // While nodes change to TLS one by one, the endpoints may list them with both schemes.
            (cause, isNotApplied) = (.rejected, true)
        case 408: cause = .timedOut
        case 429: (cause, seconds) = (.overloaded, min(retryAfter ?? 1, Self.retryAfterSecondsMax))
        case 500, 502: isNotApplied = false
        // Retries during an election do no harm, so they do not wait for Retry-After.
        case 503: if code == "no_leader" { cause = .noLeader }
        case 504: (cause, isNotApplied) = (.timedOut, outcome == "not_applied")
        default:
            self = .final
            return
        }
        self =
            isNotApplied || !isWrite
            ? .retry(cause, afterSeconds: seconds) : .outcomeUnknown(cause, afterSeconds: seconds)
    }
}
