// The value of --at and --to: a revision, a time, or a duration before now.
internal import ArgumentParser
internal import Glibc
internal import RaftCore
internal import RastBlockingClient
internal import RastJSON
internal import RastKeyValue
internal import RastServer

/// A state of the store. A duration becomes a time at once, so that all pages and retries mean the same one.
enum PastMoment {
    case revision(UInt64)
    case time(Timestamp)

    static func help(_ purpose: String) -> ArgumentHelp {
        .value("when", "\(purpose): a revision, a time such as 2027-01-04T09:30:00Z, or 10m or 2d ago.")
    }

    init(_ argument: String, option: String) throws(UsageError) {
        let text = CommandLineWords.unmarked(argument)
        if let revision = UInt64(text), (1...Revision.largest.rawValue).contains(revision) {
            self = .revision(revision)
        } else if let time = Timestamp(text) {
            self = .time(time)
        } else if let seconds = Self.seconds(text) {
            self = .time(Timestamp(seconds: Glibc.time(nil) - seconds))
        } else {
            throw UsageError(
                "\(option) expects a revision from 1 on, a time with its zone such as 2027-01-04T09:30:00Z, "
                    + "or a duration such as 10m or 2d, not \(quoted(Array(text.utf8))).")
        }
    }

    /// The seconds of a duration. It needs a unit, because a plain number is a revision.
    private static func seconds(_ text: String) -> Int? {
        text.last?.isLetter == true ? Notation.nanoseconds(text).map { Int($0 / 1_000_000_000) } : nil
    }

    /// The value of the query parameter `at`.
    var parameter: String {
        switch self {
        case .revision(let revision): "\(revision)"
        case .time(let time): time.description
        }
    }

    var json: [UInt8] {
        switch self {
        case .revision: Array(parameter.utf8)
        case .time: jsonString(parameter)
        }
    }

    /// For messages, such as `revision 7`.
    var text: String {
        switch self {
        case .revision: "revision \(parameter)"
        case .time: parameter
        }
    }

    /// Prints the error response to a request for this state, and returns exit status 1.
    func refusal(_ response: ClientResponse, of keys: KeySelection) -> ExitCode {
        guard response.status == 410 else { return refused(response) }
        var cause = "Its versions are limited, and keys with a TTL or lease have none."
        if case .time = self {
            cause = "If it was created, restored or upgraded later, it has no state of that time. \(cause)"
        }
        return failed(
            "the cluster does not know \(keys.text) at \(text) exactly. \(cause) Try a later state or fewer "
                + "keys, or see the known changes: \(keys.command("history"))")
    }
}
