// Slows entries that make the resident memory grow, once little of it is left (rule 51).
internal import RaftCore

/// A store that may not grow still takes writes that free as much as they add. If the new records do not fit
/// into the gaps of the old ones, such writes take new pages much faster than a relocation frees any.
///
/// So each measured growth is followed by a pause in which no entries are applied. Writes that reuse memory
/// cause no pause.
struct GrowthPause: Sendable {
    private var endsAt: Instant?
    /// The resident memory up to which growth has had its pause.
    private var paidBytes = 0

    /// Each 1/1,024 of the limit costs 1 s.
    private static let wholeLimitTime = Interval.milliseconds(1_024_000)
    /// One pause stays far below the lag limit, so faster growth is slowed less than in proportion.
    private static let pauseMax = Interval.milliseconds(1_000)

    var isActive: Bool { endsAt != nil }

    /// Call this at the end of each iteration, and pause the next one if the pause is still active. Then at
    /// least one iteration applies entries between two pauses, even if connections cause the growth.
    mutating func advance(to now: Instant) {
        if let endsAt, now >= endsAt { self.endsAt = nil }
    }

    /// - Parameters:
    ///   - excessBytes: the resident memory beyond the level at which pauses begin.
    ///   - limit: the memory of the process.
    ///   - now: the time of the measurement.
    mutating func observe(excessBytes: Int, of limit: Int, at now: Instant) {
        guard excessBytes > 0 else {
            self = GrowthPause()
            return
        }
        guard !isActive else { return }
        let growth = excessBytes - exchange(&paidBytes, with: excessBytes)
        guard growth > 0 else { return }
        let nanoseconds = Double(Self.wholeLimitTime.nanoseconds) * min(1, Double(growth) / Double(limit))
        endsAt = now + min(Interval(nanoseconds: UInt64(nanoseconds)), Self.pauseMax)
    }
}
