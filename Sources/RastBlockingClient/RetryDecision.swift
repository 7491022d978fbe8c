// Decides whether a response is final, a redirect, or safe to retry (RFC 9110 §9.2.2, Interface §5).

/// The next step of the client after a response.
enum RetryDecision {
    /// Return the response to the caller.
    case final
    /// Send the request to another endpoint.
    case redirect(Endpoint, target: [UInt8])
    /// Retry after a delay: the request is a read, or was certainly not applied.
    case retry(NodeFailure.Cause, afterSeconds: UInt64)
    /// A write that may have been applied, or may still be.
    case outcomeUnknown(NodeFailure.Cause)

    /// Error codes that guarantee that the write was not applied, and that are temporary.
    private static let notApplied: Set = [
        "no_leader", "not_ready", "shutting_down", "too_many_connections", "overloaded", "idempotency_full",
    ]

    init(_ response: ClientResponse, isWrite: Bool) {
        switch response.status {
        case 307, 308:
            guard let location = response.field("Location"),
                let (endpoint, target) = response.endpoint.resolving(location)
            else {
                self = .final
                return
            }
            self = .redirect(endpoint, target: target)
        case 400 where response.problem?.code == "tls_required":
            // While nodes change to TLS one by one, the endpoints may list them with both schemes.
            self = .retry(.rejected, afterSeconds: 0)
        case 429, 503:
            // Without a code of rast, a proxy responded. It may have forwarded the request before.
            let code = response.problem?.code
            guard !isWrite || code.map(Self.notApplied.contains) == true else {
                self = .outcomeUnknown(.failed)
                return
            }
            if response.status == 429 {
                // Wait as long as an overloaded node asks. Retries during an election do no harm.
                self = .retry(.overloaded, afterSeconds: min(response.number("Retry-After") ?? 1, 60))
            } else {
                self = .retry(code == "no_leader" ? .noLeader : .failed, afterSeconds: 0)
            }
        case 504:
            if response.problem?.outcome == "not_applied" || !isWrite {
                self = .retry(.timedOut, afterSeconds: 0)
            } else {
                self = .outcomeUnknown(.timedOut)
            }
        case 500, 502:
            self = isWrite ? .outcomeUnknown(.failed) : .retry(.failed, afterSeconds: 0)
        default:
            self = .final
        }
    }
}
