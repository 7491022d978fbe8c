// The times of one call, and the results of its attempts.
internal import RastBlockingClient

struct CallAttempts {
    /// A request whose response has not begun.
    struct Sent {
        let connection: NodeConnection
        let at: CallDeadline
    }

    let deadline: CallDeadline
    /// The silence after which a further attempt starts.
    let patience: Duration
    /// Whether the call is a read, or has an idempotency key.
    let isRepeatable: Bool
    /// The final response.
    var response: CallResponse?
    var count = 0
    var reasons: [Endpoint: String] = [:]
    var rejections: Set<Endpoint> = []
    /// Why the endpoints are not those of one cluster.
    var ambiguity: String?
    var mayBeApplied = false
    var retryAfter = Duration.zero

    var error: RastError {
        let lines = reasons.map { "\($0): \($1)" }.sorted()
        let text =
            lines.isEmpty ? "the time ended before the request was sent" : lines.joined(separator: "; ")
        if mayBeApplied { return .outcomeUnknown(ambiguity ?? text) }
        if let ambiguity { return .invalidArgument("Nothing was sent, because \(ambiguity).") }
        return !lines.isEmpty && rejections.count == lines.count ? .tls(text) : .unavailable(text)
    }

    /// Adds the results of concurrent attempts.
    mutating func merge(_ other: CallAttempts) {
        response = other.response ?? response
        reasons.merge(other.reasons) { $1 }
        rejections.formUnion(other.rejections)
        ambiguity = other.ambiguity ?? ambiguity
        mayBeApplied = mayBeApplied || other.mayBeApplied
    }
}
