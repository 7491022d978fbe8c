// The inputs and outputs of a `RetryPlan`.

/// The properties of a request that decide its retries. Durations are nanoseconds.
package struct RetryTerms: Sendable {
    package let isWrite: Bool
    /// Whether it may arrive twice: it is a read, or idempotent by itself or by a key.
    package let isRepeatable: Bool
    package let timeout: UInt64
    /// The silence of a node after which a further attempt starts.
    package let patience: UInt64
    /// The length of a long poll. The timeout counts from its end.
    package var wait: UInt64 = 0
    package var bodyBytes = 0
    /// Whether its route is known to take `redirect=no`. Otherwise only a redirect proves that.
    package var isForwardable = false
    /// Whether a healthy node may work on it for seconds, which a duplicate would only prolong.
    package var isSearch = false

    package init(isWrite: Bool, isRepeatable: Bool, timeout: UInt64, patience: UInt64) {
        self.isWrite = isWrite
        self.isRepeatable = isRepeatable
        self.timeout = timeout
        self.patience = patience
    }

    /// Sets ``isSearch`` for a dry run, an undo check, and a history, diff or past state of a range.
    ///
    /// - Parameters:
    ///   - path: the request's path.
    ///   - query: its query, without the question mark.
    package mutating func noteTarget(path: some Sequence<UInt8>, query: [UInt8]) {
        let names = query.split(separator: UInt8(ascii: "&")).map { parameter in
            String(decoding: parameter.prefix { $0 != UInt8(ascii: "=") }, as: UTF8.self)
        }
        let route = String(decoding: Array(path), as: UTF8.self)
        let readsPast = route == "/kv" && names.contains { ["history", "diff", "at"].contains($0) }
        isSearch = !isWrite && (readsPast || ["/undo", "/undo/check", "/revert"].contains(route))
    }
}

/// One exchange with one node.
package struct RetryAttempt: Sendable {
    package internal(set) var id = 0
    package internal(set) var node: NodeRoute
    /// Whether the request has `redirect=no`.
    package internal(set) var isForwarded: Bool
    /// The redirect that has led here: its sender, and the request target that it named.
    package var redirect: (from: NodeRoute, target: [UInt8])?
    /// The time for a check of the node's cluster, and for a connection to the target of a redirect.
    package var checkNanoseconds: UInt64 = 0
    /// Whether it must use the token of the previous attempt, which may still be applied. Idempotency keys
    /// belong to a token's name, so a retry with a rotated token could apply the write a second time.
    package internal(set) var keepsToken = false

    /// The node of the first exchange, and the number of redirects since.
    let origin: NodeRoute
    var redirects = 0
    /// Whether less than half of the timeout was left at the first exchange.
    let isLate: Bool
    var activeAt: MonotonicTime
    var wasSent = false
    var isSilent = false
}

/// The end of an attempt.
package enum AttemptResult<Answer> {
    /// A final response. See ``RetryDecision/settles(status:code:)``.
    case answered(Answer, settles: Bool)
    /// Another attempt has applied the write, and only the response to that attempt has the results.
    case alreadyApplied(Answer)
    /// Nil stands for a location that the client must not use.
    case redirected(to: (endpoint: Endpoint, target: [UInt8])?)
    /// A response that reports a temporary error.
    case declined(NodeFailure, mayBeApplied: Bool, retryAfterSeconds: UInt64)
    /// No complete response.
    case failed(NodeFailure, wasSent: Bool)
}

extension AttemptResult {
    /// The result for a final response with this status and error code.
    package init(final answer: Answer, status: Int, code: String?) {
        self =
            code == RetryDecision.alreadyAppliedCode
            ? .alreadyApplied(answer)
            : .answered(answer, settles: RetryDecision.settles(status: status, code: code))
    }
}

/// The next duty of a client.
package enum RetryStep<Answer> {
    /// Call ``RetryPlan/beginRound(over:_:at:)``. The client may look for other endpoints first.
    case beginRound
    case send(RetryAttempt)
    /// Run the open attempts until one ends, or until this time.
    case wait(until: MonotonicTime)
    /// The remaining cases end the request. The client closes its open attempts.
    case answered(Answer)
    case outcomeUnknown(NodeFailure)
    /// A write was certainly not applied.
    case failed([NodeFailure])
}
