// Checks that a place without requests ends within 10 s, whoever owns its lease, under all faults (rule 52).
internal import RaftCore
internal import RastKeyValue
internal import RastReplica

/// Measures for how long a working leader leaves a place on its lease, although no request reaches it.
///
/// The end must be in the log after 4 s, as a TTL of at most 6 s, so that no later leader restarts the time.
/// A lease below 10 s may keep its place for longer, and the other checks cover it.
struct SilentPlaces {
    private struct Silence {
        let lastReport: Instant?
        var nanoseconds: UInt64 = 0
    }

    private static let silenceMax = 4_000 * millisecond
    private static let ttlMillisecondsMax: UInt64 = 6_000
    /// The leader needs a round of its reviews to see a place, another to find it overdue, and a commit.
    private static let tolerance = 1_500 * millisecond

    private var last: (term: Term, progress: LeaseHistory.LeaderProgress)?
    /// By the revision of a place.
    private var silences: [Revision: Silence] = [:]

    /// Takes the places in the leader's store, `interval` ns after the last call.
    mutating func check(_ records: [Record], at leader: Machine, after interval: UInt64) throws(Violation) {
        guard let process = leader.process, process.replica.store.rules.endsSilentPlaces else { return }
        let (term, progress, hasBegun) = process.leaderProgress
        var passed: UInt64 = 0
        if let last, last.term == term, leader.isWorking, hasBegun, progress.applied >= last.progress.last,
            process.replica.mayProposeUpkeep, progress.time > last.progress.time
        {
            passed = min((progress.time - last.progress.time).nanoseconds, interval)
        }
        let earlier = last?.term == term ? silences : [:]
        (last, silences) = ((term, progress), [:])
        let store = process.replica.store
        for place in records {
            let name = String(decoding: place.key, as: UTF8.self)
            let latestEnd = store.clusterTime.milliseconds + Self.ttlMillisecondsMax
            guard place.expiry.end?.milliseconds ?? 0 <= latestEnd else {
                throw Violation("lock queue: the overdue place \(name) lasts for more than 6 s")
            }
            guard let lease = store.lease(place.lease),
                lease.ttlMilliseconds >= DepartedWaiters.delayMax.milliseconds
            else { continue }
            var silence = Silence(lastReport: process.placeReports[place.key])
            if let known = earlier[place.revision], known.lastReport == silence.lastReport {
                silence.nanoseconds = known.nanoseconds + passed
            }
            silences[place.revision] = silence
            guard silence.nanoseconds <= Self.silenceMax + Self.tolerance else {
                throw Violation("lock queue: the place \(name) stays on its lease without requests")
            }
        }
    }
}
