// Decides which pings are answered at once, and which with a later response (decision 30).

/// Clients of gRPC answer each body with a ping, to measure the bandwidth. On a busy connection the answers
/// would double the sends, and each would cause the next ping. So they follow later frames.
///
/// All times are nanoseconds.
struct PingAnswers {
    /// When the present input has arrived.
    var now: UInt64 = 0
    var deferred: (payload: UInt64, dueAt: UInt64)?
    private var hasSentBody = false
    /// When a ping last followed a body.
    private var echoedAt: UInt64?
    private var bytesSincePing = 0

    private static let delayMax: UInt64 = 25_000_000
    /// gRPC widens its window if two thirds of it arrive before the answer. The smallest window has 64 KiB.
    private static let measuredBytes = 16 << 10

    mutating func noteBody(bytes: Int) { (hasSentBody, bytesSincePing) = (true, bytesSincePing &+ bytes) }

    /// Whether the deferred answer follows frames that are sent at this time. Only a transfer that may be
    /// limited by the window needs an early one.
    func followsFrames(at time: UInt64) -> Bool {
        guard let dueAt = deferred?.dueAt else { return false }
        return bytesSincePing >= Self.measuredBytes || time + Self.delayMax / 2 >= dueAt
    }

    /// Takes a ping, and returns whether its answer waits. A quiet connection has no frames to wait for.
    mutating func defers(_ payload: UInt64) -> Bool {
        bytesSincePing = 0
        guard exchange(&hasSentBody, with: false), let last = exchange(&echoedAt, with: now),
            now < last + 2 * Self.delayMax
        else { return false }
        deferred = (payload, now + Self.delayMax)
        return true
    }
}
