// Decides which pings are answered at once, and which with the next response (decision 30).

/// Clients of gRPC answer each body with a ping, to measure the bandwidth. On a busy connection the answers
/// would double the sends. So they follow the next frames, which also halves the pings.
///
/// All times are nanoseconds.
struct PingAnswers {
    /// When the present input has arrived.
    var now: UInt64 = 0
    var deferred: (payload: UInt64, dueAt: UInt64)?
    private var hasSentBody = false
    /// When a ping last followed a body.
    private var echoedAt: UInt64?

    private static let delayMax: UInt64 = 25_000_000

    mutating func noteBody() { hasSentBody = true }

    /// Takes a ping, and returns whether its answer waits. A quiet connection has no frames to wait for.
    mutating func defers(_ payload: UInt64) -> Bool {
        guard exchange(&hasSentBody, with: false), let last = exchange(&echoedAt, with: now),
            now < last + 2 * Self.delayMax
        else { return false }
        deferred = (payload, now + Self.delayMax)
        return true
    }
}
