// The time of each revision, checked against the wall clock of the leader that proposed it (rule 40).
internal import RaftCore
internal import RastKeyValue

/// All times are milliseconds since 1970.
struct WriteTimeModel {
    /// The wall clock of the leader when it proposed each entry.
    var ofProposals: [EntryID: UInt64] = [:]
    /// By revision; 0 before the first clock of a leader.
    private var times: [UInt64] = [0, 0]
    private(set) var epoch: UInt64?
    /// The latest time that a write has had, or would have had.
    private var latest: UInt64 = 0
    /// The times that a leader's clock has gone back over.
    private var repeated: [Range<UInt64>] = []

    /// A leader writes its clock again when it differs by 50 ms.
    private static let errorMax: UInt64 = 100
    /// Writes keep the last time while a clock is behind it by this much.
    private static let heldMax: UInt64 = 1_000

    /// Follows a committed entry, which has a clock with `newEpoch` if that is not nil. Returns a problem.
    mutating func follow(_ entry: EntryID, newEpoch: UInt64?, from before: Store, to store: Store) -> String?
    {
        let leaderTime = ofProposals.removeValue(forKey: entry)
        if let epoch, before.history.count == 0 {
            latest = max(latest, before.clusterTime.milliseconds + epoch)
        }
        if epoch == nil, let newEpoch { latest = before.clusterTime.milliseconds + newEpoch }
        epoch = newEpoch ?? epoch
        let clock = epoch.map { store.clusterTime.milliseconds + $0 } ?? 0
        if newEpoch != nil, clock + Self.heldMax < latest {
            repeated.append(clock..<Self.end(ofSecond: latest))
        }
        guard store.revision > before.revision else { return nil }
        // An import has no event.
        var written: UInt64?
        store.history.forEach(after: .end(of: before.revision)) {
            written = $0.record.stamp.milliseconds
            return false
        }
        let previous = times[times.count - 1]
        while times.count <= store.revision.rawValue { times.append(written ?? max(previous, clock)) }
        latest = max(latest, clock)
        guard let written, epoch != nil else { return nil }
        let name = "write time: revision \(store.revision)"
        if let leaderTime, max(clock, leaderTime) - min(clock, leaderTime) > Self.errorMax {
            return "\(name) is written at \(clock), but its leader's clock showed \(leaderTime)"
        }
        let isDue =
            (clock...clock + Self.heldMax).contains(written) && (written >= previous || isRepeated(written))
        return isDue ? nil : "\(name) has the time \(written) after \(previous), by a clock of \(clock)"
    }

    private static func end(ofSecond time: UInt64) -> UInt64 { (time / 1_000 + 1) * 1_000 }

    func seconds(of revision: Revision) -> UInt64 { times[Int(revision.rawValue)] / 1_000 }

    /// The revision that a point names, in a store that has reached `latest`.
    func revision(at point: PastPoint, latest: Revision = .largest) -> Revision {
        switch point {
        case .revision(let revision): revision
        case .time(let time):
            Revision(UInt64(times.prefix(Int(latest.rawValue) + 1).lastIndex { $0 <= time } ?? 1))
        }
    }

    /// Whether a wrong clock is a reason to refuse this point.
    func excusesRefusal(of point: PastPoint) -> Bool {
        guard case .time(let time) = point else { return false }
        return isRepeated(UInt64(time))
    }

    /// Whether a write after this point precedes one before it, so that the point names no state.
    func isAmbiguous(_ point: PastPoint, latest: Revision) -> Bool {
        guard case .time(let time) = point else { return false }
        return times.prefix(Int(revision(at: point, latest: latest).rawValue)).contains { $0 > time }
    }

    private func isRepeated(_ time: UInt64) -> Bool {
        // A store joins the oldest ones of more than 16 periods.
        repeated.count > 16
            ? repeated.contains { $0.lowerBound <= time } && time < Self.end(ofSecond: latest)
            : repeated.contains { $0.contains(time) }
    }
}
