// Spaces the rounds of a topic with many subscribers, so that frequent revisions share messages (rule 24).

/// Watches that share a stream cost this node little, but their client needs microseconds for each message.
/// Under frequent writes, it gets its events sooner in fewer messages.
///
/// A writer that waits for its events would only be slowed down. So the spacing is a trial, which goes on as
/// long as it joins revisions. All times are nanoseconds.
struct RoundSpacing {
    /// The earliest time of a spaced round.
    private var spacedUntil: UInt64 = 0
    /// Counts the rounds that have followed each other closely. It wraps, so a failed trial is repeated.
    private var step: UInt8 = 0

    private static let trialSteps: Range<UInt8> = 4..<6
    private static let timePerSubscriber: UInt64 = 20_000
    /// Timers cannot keep a shorter one.
    private static let spacingMin: UInt64 = 1_000_000

    /// When the next round may begin.
    var dueAt: UInt64 { Self.trialSteps.contains(step) ? spacedUntil : 0 }

    mutating func noteRound(at now: UInt64, subscribers: Int, hasSeveralRevisions: Bool) {
        let spacing = min(UInt64(subscribers) * Self.timePerSubscriber, LiveFeed.roundTime)
        if spacing < Self.spacingMin || now > spacedUntil + spacing {
            step = 0
        } else if hasSeveralRevisions, step >= Self.trialSteps.lowerBound {
            step = Self.trialSteps.lowerBound
        } else {
            step &+= 1
        }
        spacedUntil = now + spacing
    }
}
