// The time constants of a node's end (rule 43).
internal import RaftCore

enum ShutdownTimes {
    /// Long polls and locks get this time to end.
    static let waits = Interval.milliseconds(1_000)
    /// Meanwhile, a follower waits this long for its leader's revision.
    static let catchUp = Interval.milliseconds(500)
    /// Then requests in flight get this time.
    static let drain = Interval.milliseconds(5_000)
    /// Streams end at least this long before that limit, so that their last events arrive.
    static let streams = Interval.milliseconds(2_500)
    /// A snapshot that only shortens the next start is given up this long before that limit.
    static let afterSnapshot = Interval.milliseconds(3_000)
    /// The journal gets at least this time to close.
    static let journal = Interval.milliseconds(1_000)
    /// The connection that was accepted last gets this time to send its request.
    static let firstRequest = Interval.milliseconds(100)
    /// A second signal in this time is ignored: `timeout` signals a process, and then its group.
    static let repeatedSignal = Interval.milliseconds(1_000)
    /// A stopping node checks this often whether its threads are done.
    static let check = Interval.milliseconds(5)
    /// A node logs why it waits to stop only after this time. A permit takes two rounds of announcements.
    static let quietWait = Interval.milliseconds(1_500)
}
