// Messages of deterministic modules for the operator's log.

/// A line for the log. The host adds the time, and limits repetitions.
public struct LogMessage: Sendable {
    public enum Severity: Sendable { case debug, info, notice, warning, error, critical }

    public let severity: Severity
    public let text: String
    /// Nil if only messages with the same text are limited together.
    public let kind: LimitedMessages?

    public init(_ severity: Severity, _ text: String, limitedAs kind: LimitedMessages? = nil) {
        self.severity = severity
        self.text = text
        self.kind = kind
    }
}

/// Similar messages that are limited together though their texts differ.
public struct LimitedMessages: Hashable, Sendable, CustomStringConvertible {
    public let description: String
    /// How many of them the log has in a minute before it leaves further ones out.
    public let countMax: Int
    /// Whether they describe a state, and repeat while it lasts. One that was left out would be untrue later.
    public let isOfLastingState: Bool

    public init(_ description: String, countMax: Int = 1, isOfLastingState: Bool = false) {
        self.description = description
        self.countMax = countMax
        self.isOfLastingState = isOfLastingState
    }

    /// How many messages about changes are logged in a minute before the rate limit applies.
    public static let burst = 10

    /// For messages about the changes of one subject. Each is logged, unless the subject keeps changing.
    public static func changes(of subject: String) -> LimitedMessages {
        LimitedMessages(subject, countMax: burst)
    }

    /// Each order of magnitude has its own limit, so that many short stalls do not hide a long one.
    public static func longIterations(ofNanoseconds duration: UInt64) -> LimitedMessages {
        LimitedMessages("long iterations \(String(duration).count)")
    }

    public static let failedHandshakes = LimitedMessages("failed handshakes", countMax: 5)
    public static let refusedPeers = LimitedMessages("refused peers", countMax: 3)
    public static let slowRequests = LimitedMessages("slow requests", countMax: 100)
    public static let terraform = LimitedMessages("warnings about Terraform", countMax: 20)
}
