// A request of etcd's API while it is under way.
internal import RastAPI
internal import RastEtcdAPI
internal import RastKeyValue

/// Some requests take several replies of the service. This has the progress between them.
final class EtcdExchange {
    enum ExchangeProgress {
        case none
        /// The responses to the first keepalives of a body.
        case keptAlive(count: Int, lines: [UInt8])
        /// A candidate's key exists, and its position is read next.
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
    /// The head of a duplex call is sent, and its client may send further messages.
    var isOpen = false
    /// Its watches wait for the leader's revision, which they can do without.
    var awaitsLeader = false

    init(_ call: EtcdCall, _ request: EtcdRequest) {
        self.call = call
        self.request = request
    }

    var isStreaming: Bool { if case .streaming = progress { true } else { isOpen } }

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
