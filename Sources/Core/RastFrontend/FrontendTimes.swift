// The time constants of connections, calls and watches.
package import RaftCore

/// The times that no flag changes. ``FrontendSettings`` has the others.
enum FrontendTimes {
    // Iterations ------------------------------------------------------------------------------------------

    /// An iteration reads clients' requests for this time, so that peers get through.
    static let requestBudget = Interval.milliseconds(10)
    /// An iteration begins large responses for this time, so that small ones get through.
    static let largeResponseBudget = Interval.milliseconds(2)
    /// An iteration sends parts of large responses for this time.
    static let sendingBudget = Interval.milliseconds(2)
    /// The `Date` field has whole seconds.
    static let dateRefresh = Interval.milliseconds(1_000)
    /// The request rate of a client covers one to two of these periods.
    static let clientSample = Interval.milliseconds(5_000)
    /// How long the status shows that a node without tokens has refused a client.
    static let refusalWarning = Interval.milliseconds(600_000)
    /// Open calls end within this time after their token has expired.
    static let accessReview = Interval.milliseconds(250)

    // Throttled work --------------------------------------------------------------------------------------

    /// Fan-out runs this long at a time, or as long as the iteration before it.
    static let fanOutSlice = Interval(nanoseconds: 500_000)
    /// Fan-out gets a larger share if serving all subscribers once would take longer.
    static let fanOutRound = Interval.milliseconds(12)
    /// Fan-out may be this far ahead of its share, so that a single event does not wait.
    static let fanOutCredit = Interval.milliseconds(10)
    /// Lists may be this far ahead of their share, because timers fire late.
    static let listCredit = Interval.milliseconds(2)
    /// Lists are throttled for this time after a write, which bridges the gap to a client's next one.
    static let logIdle = Interval.milliseconds(2)

    // Connections -----------------------------------------------------------------------------------------

    /// Beyond `--max-connections`, a head must arrive in this time, so that probes find a slot.
    static let reservedHead = Interval.milliseconds(1_000)
    /// Each 16 KiB of a body extend its timeout by this time, against slow uploads.
    static let bodyPer16KiB = Interval.milliseconds(1_000)
    /// A peer's connection may be idle this long, since some serve only elections.
    static let peerIdle = Interval.milliseconds(600_000)
    /// A closing connection discards input for this time. A reset would drop unread responses.
    static let linger = Interval.milliseconds(2_000)
    /// A client of HTTP/2 has this time to answer the first GOAWAY.
    static let farewell = Interval.milliseconds(250)
    /// A long response may hold up a peer's later requests for this time.
    static let peerResponseStall = Interval.milliseconds(1_000)

    // Requests without a leader ---------------------------------------------------------------------------

    /// A refused request is tried again after this time, and then after as long as it has waited.
    static let heldPauseMin = Interval.milliseconds(5)
    static let heldPauseMax = Interval.milliseconds(40)
    /// Unless an election advances, a request waits for three election timeouts, but at most this long.
    static let heldMax = Interval.milliseconds(2_000)
    /// A request that waits for a lock repeats a failed step after this time.
    static let lockRetry = Interval.milliseconds(100)
    /// The revocation of a lease that no client has received is repeated after this time.
    static let revocationRetry = Interval.milliseconds(1_000)
    /// A client that has closed its half is assumed to be gone if its lock request takes longer.
    static let halfClosedLock = Interval.milliseconds(1_000)

    // Memory of connections -------------------------------------------------------------------------------

    /// A call whose upload or blocked output has lasted this long is closed when others need its memory.
    static let slowClient = Interval.milliseconds(2_000)
    /// A watcher is closed sooner, because it can resume.
    static let slowWatcher = Interval.milliseconds(100)
    /// Searches for slow clients are this far apart, because each visits all calls.
    static let memoryCheck = Interval.milliseconds(10)
    /// A thread waits at most this long for other threads to free memory.
    static let memoryReclaim = Interval.milliseconds(100)

    // Watches ---------------------------------------------------------------------------------------------

    /// New watches of a gRPC stream share one linearizable read for this time.
    static let sharedWatchRead = Interval.milliseconds(20)
    /// On a node without data, a watch from now on asks for the leader's revision this often.
    static let emptyNodeWatch = Interval.milliseconds(100)
    /// A blocked subscriber keeps its events for this time. Then it continues from the history.
    static let watchBacklog = Interval.milliseconds(1_000)
    /// A subscriber that is behind loses its retained events if its client reads nothing for this time.
    static let stalledReader = Interval.milliseconds(10_000)
    /// Retained events that are sent are released this often, because that visits all their readers.
    static let retentionReview = Interval.milliseconds(100)
    /// A large encoded event is kept this long for further subscribers.
    static let largeEventKept = Interval.milliseconds(200)
    /// An event with a TTL is encoded again after this time, because it names the seconds left.
    static let encodedTTL = Interval.milliseconds(1_000)
    /// A quiet watch gets a progress event, so that proxies keep it open.
    static let watchProgress = Interval.milliseconds(15_000)
    /// A watch that has asked for progress events, and could not get the last one, is tried again this soon.
    static let progressRetry = Interval.milliseconds(250)
    /// After a client has closed its half, an early progress event shows whether it is gone.
    static let halfClosedProgress = Interval.milliseconds(1_000)
    /// In etcd's API, watches get their progress, and a candidate notices that its key is gone.
    static let etcdReview = Interval.milliseconds(5_000)
    /// A stream of gRPC's health service notices a change of the readiness.
    static let healthReview = Interval.milliseconds(500)
    /// A stream with `hasleader` outlasts this time without a leader, or 3 election timeouts.
    static let leaderlessMin = Interval.milliseconds(3_000)
}

extension Interval {
    /// The frontend keeps readings of the monotonic clock as nanoseconds.
    package static func + (moment: UInt64, interval: Interval) -> UInt64 { moment + interval.nanoseconds }
}
