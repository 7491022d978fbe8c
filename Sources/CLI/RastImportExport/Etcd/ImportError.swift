// The reasons why an import stops or starts over.

/// Why an import cannot continue. The description is a complete message for the user.
public enum ImportError: Error, Equatable, CustomStringConvertible {
    /// A cluster gave no usable response in time.
    case unavailable(String)
    /// A cluster answered with an error. `reason` is its own text.
    case refused(cluster: String, status: Int, reason: String)
    /// The copy cannot be updated from etcd's history, so all keys must be compared again.
    case outdated(String)
    /// The checkpoint no longer belongs to this process.
    case superseded
    /// The user must act.
    case failed(String)

    static let compacted = outdated("etcd has compacted a revision that the import needs")

    static func malformed(_ field: String) -> ImportError {
        .failed("a response has no valid \"\(field)\": check that the URLs point to etcd and rast.")
    }

    /// Whether a cluster refused the request with these words.
    func mentions(_ words: String) -> Bool {
        if case .refused(_, _, let reason) = self { reason.contains(words) } else { false }
    }

    var isAboutSize: Bool { mentions("too large") || mentions("too long") }

    public var description: String {
        switch self {
        case .unavailable(let text), .failed(let text): text
        case .refused(let cluster, let status, let reason): "\(cluster) answers \(status): \(reason)"
        case .outdated(let reason): "\(reason), repeatedly. Run the import again once that has stopped."
        case .superseded: "Another import has taken over or finished, so this import has stopped."
        }
    }
}
