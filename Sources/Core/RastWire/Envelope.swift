// Encodes messages between members: one JSON object, followed by entries or snapshot bytes.
public import RaftCore
internal import RastJSON

/// A message with the id of its cluster.
public struct Envelope: Hashable, Sendable {
    public let cluster: ClusterID
    public let message: Message
    /// In a heartbeat and its response: the state hash that members compare.
    public let hashExchange: StateHashExchange?
    /// In a request: the format of the sender's log. Older versions refuse the request, and so never receive
    /// entries that they would skip (rule 29).
    public var format = FormatVersion.first
    /// In a heartbeat: the leader's own commit index, once it knows that (rule 31).
    public var leaderCommit: LogIndex?
    /// In a heartbeat: the leader's writes do not commit (rule 37).
    public var isStalled = false
    /// In an acknowledgement of entries: no client watches or reads the sender's state (rule 32).
    public var lacksReaders = false

    /// The maximum number of entries in an append.
    public static let entriesMax: UInt64 = 1_000_000
    /// The maximum number of runs in an append; a run is consecutive entries of one term.
    public static let runsMax = 10_000
    /// The maximum length of a snapshot chunk.
    public static let chunkBytesMax = 1 << 20

    public init(cluster: ClusterID, message: Message, hashExchange: StateHashExchange? = nil) {
        self.cluster = cluster
        self.message = message
        self.hashExchange = hashExchange
    }

    /// The route of a request; for a response, the route of its request.
    public var route: PeerRoute {
        switch message.body {
        case .append, .appended, .full, .rejected: .append
        case .heartbeat, .heard: .heartbeat
        case .preVote, .preVoted: .preVote
        case .vote, .voted: .vote
        case .timeoutNow, .noted: .timeoutNow
        case .readIndex, .readIndexed: .readIndex
        case .chunk, .chunkReceived: .snapshot
        }
    }

    /// Appends the object and a newline. The caller sends the entries of an append, or the bytes of a
    /// snapshot chunk, after them.
    public func encode(into out: inout [UInt8]) {
        out.append("{\"cluster\":", cluster)
        out.append(",\"from\":", message.from.rawValue)
        out.append(",\"boot\":", message.incarnation.rawValue)
        out.append(",\"to\":", message.to.rawValue)
        out.append(",\"term\":", message.term.rawValue)
        message.body.encode(into: &out)
        switch message.body {
        case .heartbeat, .heard: hashExchange?.encode(into: &out)
        case .appended where lacksReaders: out.append(literal: ",\"readers\":false")
        default: break
        }
        if format > .first {
            out.append(",\"format\":", format.rawValue)
            if let leaderCommit { out.append(",\"leaderCommit\":", leaderCommit.rawValue) }
            if isStalled { out.append(literal: ",\"stalled\":true") }
        }
        out.append(literal: "}\n")
    }
}

extension Message.Body {
    fileprivate func encode(into out: inout [UInt8]) {
        switch self {
        case .append(let append):
            append.encode(into: &out)
        case .appended(let match):
            out.append(",\"match\":", match.rawValue)
        case .full(let last):
            out.append(",\"full\":", last)
        case .rejected(let after, let hint):
            out.append(",\"rejected\":", after.rawValue)
            out.append(",\"hint\":", hint)
        case .heartbeat(let commit, let round):
            out.append(",\"commit\":", commit.rawValue)
            out.append(",\"round\":", round)
        case .heard(let round, let isFull):
            out.append(",\"round\":", round)
            if isFull { out.append(literal: ",\"full\":true") }
        case .preVote(let last):
            out.append(",\"last\":", last)
        case .vote(let last, let isTransfer):
            out.append(",\"last\":", last)
            out.append(",\"transfer\":", isTransfer)
        case .preVoted(let granted), .voted(let granted):
            out.append(",\"granted\":", granted)
        case .timeoutNow, .noted:
            break
        case .readIndex(let requestID):
            out.append(",\"question\":", requestID)
        case .readIndexed(let requestID, let index):
            out.append(",\"question\":", requestID)
            out.append(",\"index\":", index.rawValue)
        case .chunk(let chunk):
            out.append(",\"snapshot\":", chunk.snapshot)
            out.append(literal: ",\"sum\":\"")
            out.append(hexadecimal8: chunk.sum)
            out.append("\",\"bytes\":", chunk.bytes)
            out.append(",\"offset\":", chunk.offset)
        case .chunkReceived(let snapshot, let next, let isInstalled):
            out.append(",\"snapshot\":", snapshot)
            out.append(",\"next\":", next)
            out.append(",\"installed\":", isInstalled)
        }
    }
}

extension Message.Append {
    fileprivate func encode(into out: inout [UInt8]) {
        out.append(",\"after\":", after)
        out.append(literal: ",\"runs\":[")
        out.append(separated: runs) { run, out in
            out.append("[", run.term.rawValue)
            out.append(",", run.count)
            out.append(0x5D)
        }
        out.append("],\"commit\":", commit.rawValue)
        out.append(",\"whole\":[", recoveryIncarnation.rawValue)
        out.append(",", recoveryIndex.rawValue)
        out.append(0x5D)
    }
}
