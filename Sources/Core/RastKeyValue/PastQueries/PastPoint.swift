// Points in the store's past, as users name them (rule 40).

/// The state after a revision, or after all writes up to a time since 1970.
public enum PastPoint: Hashable, Sendable {
    case revision(Revision)
    case time(milliseconds: Int)

    /// The end of a second.
    public static func time(seconds: Int) -> PastPoint { .time(milliseconds: seconds * 1_000 + 999) }

    func includes(_ moment: WriteMoment) -> Bool {
        switch self {
        case .revision(let revision): moment.revision <= revision
        case .time(let milliseconds): Int(moment.stamp.milliseconds) <= milliseconds
        }
    }
}
