// Limits the writes in flight to the amount that keeps links and disks busy (rule 50).
public import RaftCore

/// A congestion window over the cost of writes, in bytes. It learns from the latency of completed writes.
///
/// Too few writes in flight leave links and disks idle. Too many form a backlog in the log, where no write
/// can overtake another. The right amount depends on the hardware, so the window measures it. It times one
/// write at a time, which makes a *round*. The round's *sample* is that latency, and its *load* is the cost
/// that was in flight. The *base latency* is that of a write without others before it.
///
/// The window is the cost that completes within the *target* latency. With group commit, even a write without
/// a backlog waits for two syncs. So the target is twice the base latency, plus a margin of 15 ms or a
/// quarter of the base, whichever is more. Unless the base comes from a write over 128 KiB, the target is
/// also at least three times the base. A slow sync takes many writes as fast as one, so the window doubles
/// while samples show no backlog.
///
/// Slow rounds mean a backlog, or a slower disk or link. A *probe* tells which: it lets the writes in flight
/// drain, and measures the base latency again. A probe follows two slow samples in a row, so a single stall
/// changes nothing. It also follows 32 rounds of over 15 ms under load. A burst after a light load begins
/// with an assumed window of at most 768 KiB. One slow sample is enough to refute that.
///
/// Two writes of any size always fit, except during a probe. *Express* writes, of up to 4 KiB, have a further
/// 32 KiB beside the window. An election forgets the writes in flight, but keeps the size.
///
/// For example, the base latency is 4 ms, so the target is 2 × 4 + 15 = 23 ms. A bulk job has 1 MB in flight,
/// and two samples take 80 ms each. A probe finds the base latency unchanged, so the rest was backlog. The
/// window becomes 1 MB × 23 / 80, about 290 kB.
public struct WriteWindow: Sendable {
    /// An admitted write, until its owner passes it to ``WriteWindow/end(_:isApplied:at:)``.
    public struct Flight: Sendable {
        fileprivate let number: UInt64
        fileprivate let cost: Int
        fileprivate let isExpress: Bool
    }

    private struct Round {
        let beganAt: Instant
        /// The timed write, its start, and the cost in flight with it.
        var number: UInt64
        var admittedAt: Instant
        var load: Int
        var isLoaded: Bool
    }

    private struct Sample {
        var load = 0
        var microseconds = Int.max
        var isLoaded = false
    }

    /// Small writes have an allowance beside the window, so they need not wait for a large one to complete.
    private static let expressCostMax = 4 << 10
    private static let expressBytesMax = 32 << 10
    /// This load delays no write noticeably.
    private static let lightBytes = 16 << 10
    private static let largeBytes = 128 << 10
    private static let bytesMin = 64 << 10
    /// A burst after a light load begins at 16 MB/s, but with no more than the journal syncs at once.
    private static let assumedBytesPerMicrosecond = 16
    private static let firstBytesMax = 768 << 10
    /// Scheduling alone varies the latency by this much.
    private static let jitterMicroseconds = 15_000
    /// Under load, only a probe notices a lower base latency. Each costs up to two rounds.
    private static let roundsPerProbe = 32

    /// While a follower catches up, the window admits as little as during a probe.
    public var isNarrowed = false

    private var bytes = bytesMin
    private var bytesMax = Int.max
    /// No load has tested this size yet, so a single slow sample refutes it.
    private var isAssumed = false
    private var inFlight = (count: 0, bytes: 0, expressBytes: 0)
    private var baseMicroseconds = 0
    /// Then the base latency includes a long transfer, so the target needs less of a margin.
    private var isBaseOfLargeWrite = false
    private var lastNumber: UInt64 = 0
    /// The flights up to this number belong to an earlier leader.
    private var lastForgotten: UInt64 = 0
    private var round: Round?
    /// A stall delays one round, so one sample neither shrinks a tested window nor raises the base latency.
    private var samples = (older: Sample(), newer: Sample())
    /// The highest latency that has lasted for two rounds since the load began.
    private var slowestMicroseconds = 0
    private var isProbing = true
    private var roundsSinceProbe = 0

    public init() {}

    /// With group commit, a write waits for the running sync, and then for its own.
    private var unqueuedMicroseconds: Int {
        2 * baseMicroseconds + max(baseMicroseconds / 4, Self.jitterMicroseconds)
    }
    private var targetMicroseconds: Int {
        max(unqueuedMicroseconds, isBaseOfLargeWrite ? 0 : 3 * baseMicroseconds)
    }
    private var isLoaded: Bool { inFlight.count > 1 && inFlight.bytes > Self.lightBytes }

    /// Whether a write may overtake those of other connections that wait for the window.
    public func isExpress(_ cost: Int) -> Bool {
        cost <= Self.expressCostMax && inFlight.expressBytes + cost <= Self.expressBytesMax
    }

    var hasLargeWrites: Bool { inFlight.count > 0 }

    /// Whether a write may begin. Two of any size fit, so that one is sent while the other one is synced.
    public func admits(_ cost: Int) -> Bool {
        let (count, limit) = isProbing || isNarrowed ? (1, Self.lightBytes) : (2, min(bytes, bytesMax))
        return inFlight.count < count || inFlight.bytes + cost <= limit || isExpress(cost)
    }

    public mutating func begin(_ cost: Int, at now: Instant) -> Flight {
        lastNumber += 1
        let flight = Flight(number: lastNumber, cost: cost, isExpress: isExpress(cost))
        add(flight, times: 1)
        // A forwarded one may overtake the load at the leader, and so does not measure it.
        if flight.isExpress, inFlight.count > 0 { return flight }
        var next = Round(
            beganAt: round?.beganAt ?? now, number: lastNumber, admittedAt: now, load: inFlight.bytes,
            isLoaded: isLoaded)
        // The last write of a burst is timed, because only it waits for the whole burst.
        if let round, Self.microseconds(now - round.beganAt) > baseMicroseconds / 4 {
            next = round
            next.isLoaded = round.isLoaded || isLoaded
        }
        round = next
        return flight
    }

    public mutating func end(_ flight: Flight, isApplied: Bool, at now: Instant) {
        guard flight.number > lastForgotten else { return }
        add(flight, times: -1)
        guard let timed = round, timed.number == flight.number else { return }
        round = nil
        let time = max(Self.microseconds(now - timed.admittedAt), 1)
        // A quick refusal has not used links and disks.
        guard isApplied || time > targetMicroseconds else { return }
        let sample = Sample(load: timed.load, microseconds: time, isLoaded: timed.isLoaded)
        if sample.isLoaded { learn(underLoad: sample) } else { learn(withoutLoad: sample) }
        samples = (samples.newer, sample)
    }

    /// Forgets the writes in flight, which may never complete after a change of the leader.
    public mutating func restart(bytesMax: Int) {
        (lastForgotten, inFlight, round) = (lastNumber, (0, 0, 0), nil)
        self.bytesMax = bytesMax
    }

    private mutating func add(_ flight: Flight, times sign: Int) {
        if flight.isExpress {
            inFlight.expressBytes += sign * flight.cost
        } else {
            inFlight.count += sign
            inFlight.bytes += sign * flight.cost
        }
    }

    private mutating func learn(underLoad sample: Sample) {
        baseMicroseconds = min(baseMicroseconds, sample.microseconds)
        // One lucky round must not widen the window until the next probe.
        bytes = max(bytes, min(capacity(by: sample), capacity(by: samples.newer)))
        if sample.microseconds > Self.jitterMicroseconds { roundsSinceProbe += 1 }
        let lasting = samples.newer.isLoaded ? min(sample.microseconds, samples.newer.microseconds) : 0
        slowestMicroseconds = max(slowestMicroseconds, lasting)
        // Slow start: a sync may take many more writes in the same time, and only trying shows that.
        if max(slowestMicroseconds, sample.microseconds) <= unqueuedMicroseconds {
            bytes = max(bytes, 2 * sample.load)
        }
        let delay = exchange(&isAssumed, with: false) ? sample.microseconds : lasting
        isProbing = delay > targetMicroseconds * 5 / 4 || roundsSinceProbe >= Self.roundsPerProbe
    }

    private mutating func learn(withoutLoad sample: Sample) {
        let (older, newer) = samples
        // Appends that were sent twice may still have filled the link, so a second write must confirm a rise.
        if isProbing, newer.isLoaded, sample.microseconds > targetMicroseconds { return }
        baseMicroseconds = min(sample.microseconds, older.microseconds, newer.microseconds)
        isBaseOfLargeWrite = sample.load > Self.largeBytes
        // A narrowed window keeps the load light, although a flood may be waiting.
        if !isNarrowed, !older.isLoaded, !newer.isLoaded, sample.load <= Self.lightBytes {
            bytes = min(Self.assumedBytesPerMicrosecond * targetMicroseconds, Self.firstBytesMax)
            (slowestMicroseconds, isAssumed) = (0, true)
        } else if isProbing {
            bytes = max(Self.bytesMin, capacity(by: older), capacity(by: newer))
        }
        (isProbing, roundsSinceProbe) = (false, 0)
    }

    /// The cost that completes within the target latency, at the rate of this sample (Little's law).
    private func capacity(by sample: Sample) -> Int {
        Int(Double(sample.load) * Double(targetMicroseconds) / Double(sample.microseconds))
    }

    private static func microseconds(_ interval: Interval) -> Int { Int(interval.nanoseconds / 1_000) }
}
