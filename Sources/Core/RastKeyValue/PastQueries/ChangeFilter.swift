// Selects changes by their revision or time, and by their author (rule 40).

/// The changes after `from`, up to and including `to`, that one token has made. Nil sets no condition.
///
/// A write whose time is unknown, such as one from before a restore, counts as earlier than any time.
public struct ChangeFilter: Hashable, Sendable {
    public var from: PastPoint?
    public var to: PastPoint?
    /// The name of a token.
    public var writer: [UInt8]?

    public init(from: PastPoint? = nil, to: PastPoint? = nil, writer: [UInt8]? = nil) {
        (self.from, self.to, self.writer) = (from, to, writer)
    }

    /// Whether `from` is later than `to`. A revision and a time cannot be compared without a store.
    public var isReversed: Bool {
        switch (from, to) {
        case (.revision(let from), .revision(let to)): from > to
        case (.time(let from), .time(let to)): from > to
        default: false
        }
    }

    public func includes(_ moment: WriteMoment, writers: WriterNames) -> Bool {
        from?.includes(moment) != true && to?.includes(moment) != false
            && (writer == nil || writers.name(of: moment.stamp) == writer)
    }
}
