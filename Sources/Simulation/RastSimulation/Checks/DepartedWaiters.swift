// Checks that a waiter that has gone keeps its place for at most 10 s, under all faults.
internal import RaftCore
internal import RastReplica

/// Measures for how long the place of a departed waiter blocks a working cluster.
///
/// Only time in which the leader commits its entries counts, by that leader's clock. The time starts again
/// with a new leader, and when a renewal arrives that the waiter's node sent before it ended the request.
/// Faults rarely leave one leader for 10 s, so the check does not wait for the limit to pass: the time so far
/// plus the lease's remaining time must be within it.
struct DepartedWaiters {
    private struct Place {
        var remaining: Interval
        var blockedNanoseconds: UInt64 = 0
    }

    static let delayMax = Interval.milliseconds(10_000)
    /// The leader needs an iteration to notice an expiry, and a round to commit it.
    private static let tolerance = 1_000 * millisecond

    private var term: Term?
    private var lastIndex = LogIndex.zero
    /// By lease.
    private var places: [UInt64: Place] = [:]

    /// Takes the leases of the departed waiters that have a place, `interval` ns after the last call.
    mutating func check(_ leases: [UInt64], at leader: Machine, after interval: UInt64) throws(Violation) {
        guard let process = leader.process else { return }
        let (current, progress, hasBegun) = process.leaderProgress
        let commits = leader.isWorking && hasBegun && progress.applied >= lastIndex
        let earlier = term == current ? places : [:]
        (term, lastIndex, places) = (current, progress.last, [:])
        for lease in leases {
            guard let remaining = process.remainingTimes(lease) else { continue }
            var place = Place(remaining: remaining)
            if let known = earlier[lease], remaining <= known.remaining {
                // A leader that is busy with one iteration does not see the time pass.
                let passed =
                    remaining.nanoseconds == 0
                    ? interval : known.remaining.nanoseconds - remaining.nanoseconds
                place.blockedNanoseconds = known.blockedNanoseconds + (commits ? passed : 0)
            }
            places[lease] = place
            let delay = place.blockedNanoseconds + remaining.nanoseconds
            guard delay <= Self.delayMax.nanoseconds + Self.tolerance else {
                throw Violation(
                    "lock queue: the departed waiter with lease \(lease) delays others by "
                        + "\(delay / millisecond) ms")
            }
        }
    }
}
