// The value of --at, --from and --to: a revision, a time, or a duration before now.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem

/// A state of the store. A duration becomes a time at once, so that all pages and retries mean the same one.
enum PastMoment {
    case revision(UInt64)
    /// In the form of RFC 3339, in UTC.
    case time(String)

    static func help(_ purpose: String) -> ArgumentHelp {
        .value("when", "\(purpose): a revision, a time such as '2027-01-04 09:30', or 10m or 2w ago.")
    }

    /// A time without a zone is a local one. Standard error then says what it means.
    init(_ argument: String, option: String, _ cluster: ClientOptions) throws {
        let text = CommandLineWords.unmarked(argument)
        if let revision = UInt64(text), (1...Revision.largest.rawValue).contains(revision) {
            self = .revision(revision)
        } else if let typed = TypedTime(text) {
            self = .time(typed.utc)
            if let zone = typed.localZone {
                printError("\(option) \(text) in the local zone, \(zone), is \(typed.utc).")
            }
        } else if let milliseconds = TypedTime.milliseconds(ago: text) {
            var client = try cluster.client()
            let now = try client.leaderMilliseconds()
            if case let lead = (Int(now) - Int(wallClockMilliseconds())) / 1_000, abs(lead) >= 5 {
                printError(
                    "the cluster's clock is \(abs(lead)) s \(lead > 0 ? "ahead of" : "behind") this "
                        + "machine's. \(option) \(text) counts back from its time, "
                        + "\(Timestamp.text(milliseconds: now))."
                )
            }
            self = .time(Timestamp.text(milliseconds: now - min(now, milliseconds)))
        } else {
            throw UsageError(
                "\(option) expects a revision, a time such as 2027-01-04, '2027-01-04 09:30' or "
                    + "2027-01-04T09:30:00Z, or a duration such as 10m or 2w, not "
                    + "\(quoted(Array(text.utf8)))."
            )
        }
    }

    var isRevision: Bool { if case .revision = self { true } else { false } }

    /// The value of the query parameter `at`.
    var parameter: String {
        switch self {
        case .revision(let revision): "\(revision)"
        case .time(let time): time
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

    /// Requests a page of a list in this state. The second of a time may not be over, so later pages name
    /// the first one's `revision`. Beyond the watch history, a node may know the state only by its time,
    /// which no write can join anymore.
    func send(
        _ page: ClientRequest, revision: UInt64?, with client: inout ClusterClient
    ) throws -> ClientResponse {
        func send(at moment: PastMoment) throws -> ClientResponse {
            var request = page
            request.add("at", moment.parameter)
            return try client.send(request)
        }
        guard case .time = self, let revision else { return try send(at: self) }
        let response = try send(at: .revision(revision))
        return response.status == 410 ? try send(at: self) : response
    }

    /// Explains a refusal to read a prefix in this state, before a command begins with its output.
    func requireKnown(below prefix: [UInt8], with client: inout ClusterClient) throws {
        var request = ClientRequest.keys(prefix: prefix)
        request.add("limit", "1")
        let response = try send(request, revision: nil, with: &client)
        if !response.isSuccess { throw refusal(response, of: .prefix(prefix), with: &client) }
    }

    /// Prints the error response to a request for this state, and returns exit status 1. For `410`, it asks
    /// for the cause, and for the earliest state that works.
    func refusal(
        _ response: ClientResponse, of keys: KeySelection, isRevert: Bool = false,
        with client: inout ClusterClient
    ) -> ExitCode {
        guard response.status == 410 else { return refused(response) }
        var request = keys.historyRequest()
        if case .prefix = keys { request.add("limit", "1") }
        let history = (try? client.send(request)).flatMap { JSONValue($0.body) }
        let unknown = "the history of \(keys.text) is incomplete at \(text)."
        let hint = "the known changes: \(keys.command("history"))"
        let clock = history?["repeatedTimes"]?.elements?.first(where: isWithin)?["detail"]?.bytes
        guard let earliest = history?["earliest"]?[isRevert ? "revert" : "read"],
            let revision = earliest["revision"]?.number, let detail = clock ?? earliest["detail"]?.bytes
        else { return failed("\(unknown) Try a later state or fewer keys, or see \(hint)") }
        let time = earliest["time"]?.bytes.flatMap { clock == nil ? ", of \(printable($0))" : nil } ?? ""
        return failed(
            "\(unknown) \(printable(detail)) The oldest available revision is "
                + "\(revision)\(time). See \(hint)"
        )
    }

    private func isWithin(_ period: JSONValue) -> Bool {
        guard case .time(let text) = self, let time = Timestamp(text) else { return false }
        let bounds = ["from", "to"].compactMap { period[$0]?.string.flatMap { Timestamp($0) } }
        return bounds.count == 2 && bounds[0] <= time && time < bounds[1]
    }
}
