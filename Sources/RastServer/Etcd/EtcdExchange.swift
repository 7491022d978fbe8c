// A request of etcd's API while it is under way, and the settings of that API.
internal import RastAPI
internal import RastEtcdAPI
internal import RastKeyValue
public import RastNetwork

/// Where a node serves etcd's API.
public struct EtcdSettings: Hashable, Sendable {
    /// Whether the address of `--listen` has it.
    public var isOnNormalPort = true
    /// A further address, which always has it.
    public var listen: HostPort?

    /// The members with the URLs at which etcd's clients reach them.
    ///
    /// A node knows only its own `--etcd-listen`. It assumes the same port on other hosts.
    func reachable(_ members: [Status.Member]) -> [Status.Member] {
        let started = members.filter { $0.hasStarted && !$0.url.isEmpty }
        guard !isOnNormalPort, let port = listen?.port else { return started }
        let moved = started.map { member in
            var member = member
            guard let url = try? BaseURL(member.url, for: "url") else { return member }
            member.url =
                BaseURL(HostPort(host: url.place.host, port: port), isSecure: url.isSecure).description
            return member
        }
        let own = moved.first(where: \.isSelf)?.url
        return moved.filter { $0.isSelf || $0.url != own }
    }
}

/// Some requests take several replies of the core. This has the progress between them.
final class EtcdExchange {
    enum ExchangeProgress {
        case none
        /// The responses to the first keepalives of a body.
        case keptAlive(count: Int, lines: [UInt8])
        /// A candidate's key exists, and its place is read next.
        case entered
        /// Another candidate is before this one.
        case queued(EtcdCandidate.QueuePosition)
        /// The head of a stream is sent.
        case streaming(any EtcdStream)
    }

    let call: EtcdCall
    var request: EtcdRequest
    var progress = ExchangeProgress.none
    /// When a stream last reported its progress, or began.
    var notifiedAt: UInt64 = 0

    init(_ call: EtcdCall, _ request: EtcdRequest) {
        self.call = call
        self.request = request
    }

    var isStreaming: Bool { if case .streaming = progress { true } else { false } }

    var standing: EtcdCandidate.QueuePosition? {
        if case .queued(let standing) = progress { standing } else { nil }
    }

    /// Whether the leader executes its next step.
    var needsLeader: Bool {
        switch progress {
        case .none, .keptAlive: request.isForLeader
        case .entered, .queued, .streaming: false
        }
    }
}
