// The limits of the event history, and the command that sets them (rules 20 and 24).
internal import RastJSON

extension Store {
    /// Limits that affect the result of `apply`. So they are part of the replicated state: a command changes
    /// them, and snapshots have them (rule 20).
    public struct HistoryLimits: Hashable, Sendable {
        /// The maximum number of events.
        public var historyEvents: Int
        /// The maximum bytes of keys, content types and values in events.
        public var historyBytes: Int

        public init(historyEvents: Int, historyBytes: Int) {
            self.historyEvents = historyEvents
            self.historyBytes = historyBytes
        }

        /// The limits of a new store.
        public static let standard = HistoryLimits(historyEvents: 100_000, historyBytes: 64 << 20)

        /// The allowed limits, which fit into the memory of a common node.
        public static let historyEventsRange = 1...10_000_000
        public static let historyBytesRange = 1...(16 << 30)

        /// Whether all limits are allowed.
        public var isValid: Bool {
            Self.historyEventsRange.contains(historyEvents) && Self.historyBytesRange.contains(historyBytes)
        }
    }

    public var historyLimits: HistoryLimits { history.limits }

    mutating func apply(_ settings: HistoryLimits, _ at: ClusterTime) -> Reply {
        advance(to: at)
        history.limits = settings
        history.trim()
        effort += versions.lists?.continueEviction(beside: tree) ?? 0
        stateHash.mix(.settings, index: appliedIndex, at: clusterTime)
        stateHash.mix(UInt64(settings.historyEvents))
        stateHash.mix(UInt64(settings.historyBytes))
        return .none
    }
}

extension Command {
    /// Appends a command that sets the store's limits.
    public static func append(_ settings: Store.HistoryLimits, at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out.append(",\"settings\":{\"historyEvents\":", UInt64(settings.historyEvents))
        out.append(",\"historyBytes\":", UInt64(settings.historyBytes))
        out.append(literal: "}}")
    }
}

extension CommandReader {
    /// Reads the limits, each of which must be given once.
    mutating func readSettings(_ bytes: Span<UInt8>) throws(MalformedCommand) -> Store.HistoryLimits {
        var eventsMax: UInt64?
        var bytesMax: UInt64?
        try expectObject(bytes)
        while let name = try nextName(bytes) {
            if name.equals("historyEvents", in: bytes), eventsMax == nil {
                eventsMax = try number(bytes)
            } else if name.equals("historyBytes", in: bytes), bytesMax == nil {
                bytesMax = try number(bytes)
            } else {
                throw MalformedCommand()
            }
        }
        guard let eventsMax, let bytesMax else { throw MalformedCommand() }
        // Numbers in JSON are at most 2^53−1.
        let settings = Store.HistoryLimits(historyEvents: Int(eventsMax), historyBytes: Int(bytesMax))
        guard settings.isValid else { throw MalformedCommand() }
        return settings
    }
}
