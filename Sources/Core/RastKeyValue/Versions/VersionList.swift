// The kept versions of one key (rule 40).

/// The state of a key at a point in the past.
enum PastState {
    case record(Record)
    case absent
    /// The key had a TTL or a lease. `since` is the revision of one of its writes.
    case expiring(since: Revision)
    case unknown

    var isAbsent: Bool { if case .absent = self { true } else { false } }
}

/// The replaced records of a key and the marks between them, oldest first. The current record follows them.
public struct VersionList: Sendable {
    public let entries: [Record]
    /// Before this revision, the key may have had writes that repeated a value, and that the list omits.
    var repeatsEnd = Revision.empty

    /// The most versions, besides the mark of lost ones.
    static let countMax = 10

    /// - Parameters:
    ///   - point: a point before the current record.
    ///   - current: the key's record in the store.
    ///   - floor: before it, a key may have had versions of which no trace is left.
    /// - Returns: the key's state at that point.
    func state(at point: PastPoint, current: Record?, floor: WriteMoment) -> PastState {
        let count = entries.lastIndex { point.includes($0.moment) }.map { $0 + 1 } ?? 0
        if count > 0 {
            switch entries[count - 1].mark {
            case nil: return .record(entries[count - 1])
            case .lost: return .unknown
            case .expiring: return .expiring(since: entries[count - 1].revision)
            case .deleted, .expired: break
            }
        } else if !point.includes(floor) {
            return .unknown
        }
        guard let next = count < entries.count ? entries[count] : current, point.includes(next.creation)
        else { return .absent }
        return next.expiry == .none ? .unknown : .expiring(since: next.revision)
    }
}
