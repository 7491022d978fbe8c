// The connections to all peers: sending, timeouts, and giving up on silent ones.
internal import Logging
internal import RaftCore
internal import RastAPI
internal import RastHTTP
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastReplica
internal import RastWire

/// The peers, and one connection to each for every ``PeerLink/Purpose``.
struct PeerLinks: ~Copyable {
    struct PeerAddress: Sendable {
        var id: NodeID
        /// Where clients reach it: as `--peers` says, until it says so itself.
        var url: BaseURL
        /// Whether `url` is from the member or the log.
        var isURLConfirmed = false
        /// Rises with each new address at this place, so that a late lookup is ignored.
        var generation: UInt32 = 0
        var roundTrips = Histogram()
    }

    /// The connections of the one at `place` are `links[place * Purpose.all.count + number]`.
    var members: [PeerAddress] = []
    /// The version of the replica's contacts that ``members`` has.
    var contactsVersion: UInt64 = 0
    /// By place in ``members``.
    var locations: [PeerLocation] = []
    let node: NodeID
    var links = SlotMap<PeerLink>()
    var timers = Timers()
    var pool = BufferPool()
    /// Those of responses.
    let limits = HeadLimits()
    /// The time of the iteration.
    var now: UInt64 = 0
    /// Forwarded requests whose connection was lost, until the host reports them.
    var lostRequests: [(ticket: SlotToken, wasSent: Bool)] = []
    let log: Logger
    private let electionTimeout: UInt64
    /// The address that connections come from, where the node listens at a certain one.
    let source: SocketAddress?
    let resolver: Resolver
    let handshakes: LinkHandshakes
    /// Links that have something to send, and those whose new connections are to be polled.
    private var touched: [UInt32] = []
    var unpolled: [Int] = []
    /// When connections that no request needs are made again.
    var reconnectAt: UInt64 = 0
    /// An existential on purpose. A value that has one is handled by its address alone. Otherwise the
    /// compiler's ownership checks count all fields of a node at each use of one of them, and this module
    /// compiles in six minutes instead of one.
    private var jitter: any RandomNumberGenerator & Sendable = SystemRandomNumberGenerator()

    init(
        _ configuration: NodeConfiguration, _ resolver: Resolver, _ handshakes: LinkHandshakes, _ log: Logger
    ) {
        self.handshakes = handshakes
        self.log = log
        self.resolver = resolver
        node = configuration.node
        electionTimeout = configuration.electionTimeout.nanoseconds
        source = configuration.listen.literal.flatMap { $0.isUnspecified ? nil : $0 }
        addPlace(for: node, at: configuration.peerURL)
        members[0].url = configuration.advertise
    }

    // Members ---------------------------------------------------------------------------------------------

    mutating func learnURL(of node: NodeID, _ url: [UInt8]) {
        guard let place = members.firstIndex(where: { $0.id == node }),
            let learned = try? BaseURL(String(decoding: url, as: UTF8.self), for: "url")
        else { return }
        members[place].url = learned
        members[place].isURLConfirmed = true
    }

    func link(to peer: NodeID, _ purpose: PeerLink.Purpose) -> Int? {
        guard let place = members.firstIndex(where: { $0.id == peer }) else { return nil }
        return link(at: place, purpose)
    }

    func link(at place: Int, _ purpose: PeerLink.Purpose) -> Int {
        place * PeerLink.Purpose.all.count + purpose.number
    }

    /// The place in ``members`` of the peer that a link leads to.
    func place(ofLink link: Int) -> Int { link / PeerLink.Purpose.all.count }

    /// When the member at this place last responded, with whatever status; nil: never.
    func lastResponse(_ place: Int) -> UInt64? {
        var last: UInt64?
        for purpose in PeerLink.Purpose.all {
            if let time = links[link(at: place, purpose)].lastResponseAt { last = max(time, last ?? 0) }
        }
        return last
    }

    // Sending ---------------------------------------------------------------------------------------------

    /// Sends a request of the replica, and connects first if need be. A request without capacity is lost, and
    /// the replica learns that later.
    mutating func send(_ request: PeerRequest) {
        guard let link = link(to: request.to, .replica(request.channel)) else { return }
        connectIfDue(link)
        guard links[link].hasCapacity else {
            reportLoss(link, at: retryAt(link))
            return
        }
        links[link].enqueue(request, at: now)
        touch(link)
        if case .disconnected(let until) = links[link].state {
            timers.set(until, for: LinkTimer.dial.name(link))
        }
    }

    private func retryAt(_ link: Int) -> UInt64 {
        if case .disconnected(let until) = links[link].state { return max(until, now + 10_000_000) }
        return now + 100_000_000
    }

    /// Reports to the replica at `moment` that requests on this link were lost.
    mutating func reportLoss(_ link: Int, at moment: UInt64) {
        if links[link].lossDueAt != nil { return }
        links[link].lossDueAt = moment
        timers.set(moment, for: LinkTimer.loss.name(link))
    }

    mutating func touch(_ link: Int) {
        if links[link].isTouched { return }
        links[link].isTouched = true
        touched.append(UInt32(link))
    }

    mutating func flush() {
        for number in touched {
            let link = Int(number)
            links[link].isTouched = false
            guard links[link].isOpen else { continue }
            if links[link].flush() == .broken { disconnect(link) } else { watchForSilence(link) }
        }
        touched.removeAll(keepingCapacity: true)
    }

    // Disconnecting ---------------------------------------------------------------------------------------

    /// The connection is lost. Requests in flight get no response.
    mutating func disconnect(_ link: Int) {
        if links[link].purpose == .forwarding { lostRequests += links[link].clientsInFlight }
        let hadRequests = links[link].disconnect(at: now, jitter: jitter.next())
        if hadRequests, case .replica = links[link].purpose { reportLoss(link, at: retryAt(link)) }
    }

    // Silent peers ----------------------------------------------------------------------------------------

    /// How long a response may take.
    func patience(_ link: Int) -> UInt64 {
        switch links[link].purpose {
        // Another address may be better.
        case _ where !links[link].isOpen: max(1_000_000_000, 2 * electionTimeout)
        case .replica(.appends): max(5_000_000_000, 2 * electionTimeout)
        case .replica(.votes), .replica(.quick), .replica(.announcements): 2 * electionTimeout
        // The last chunk is answered when the peer has read the snapshot back and installed it.
        case .replica(.snapshots): 60_000_000_000
        // Requests with a waiting client are checked when its time is over (`disconnectIfSilent`). This limit
        // is for a connection without waiting clients: the longest timeout of a client and 10 s.
        case .forwarding: 70_000_000_000
        }
    }

    /// Sets a timer for the moment at which the response takes too long.
    mutating func watchForSilence(_ link: Int) {
        guard links[link].silenceTimerAt == nil, let since = links[link].waitsSince else { return }
        let moment = since + patience(link)
        links[link].silenceTimerAt = moment
        timers.set(moment, for: LinkTimer.silence.name(link))
    }

    mutating func checkSilence(_ link: Int) {
        links[link].silenceTimerAt = nil
        guard let since = links[link].waitsSince else { return }
        if now < since + patience(link) {
            watchForSilence(link)
        } else if case .dialing = links[link].state {
            connectionFailed(link, "Connection timed out")
        } else {
            log.debug("node \(links[link].peer) has been silent for too long: disconnecting")
            // (Other requests may wait for a slow disk.)
            if links[link].purpose == .replica(.quick) {
                locations[place(ofLink: link)].requestFailed("it accepts connections, but does not respond")
                locations[place(ofLink: link)].muteSince = since
            }
            disconnect(link)
        }
    }

    /// Disconnects from a leader whose oldest response is long overdue. Otherwise further requests would be
    /// lost with it.
    ///
    /// One client's timeout says little: responses come in order, and the oldest may have much time left. But
    /// a leader that works sends each at the latest when its time is over, or, during a transfer of
    /// leadership, after an election timeout.
    mutating func disconnectIfSilent(_ link: Int) {
        guard links[link].isSilent(for: max(5_000_000_000, 2 * electionTimeout), at: now) else { return }
        log.debug("node \(links[link].peer) answers no forwarded requests: disconnecting")
        disconnect(link)
    }
}

/// Why a link is to be woken. The name in the timers has the link's number in it.
enum LinkTimer: UInt32 {
    /// The replica learns that requests were lost.
    case loss
    /// The peer may have been silent for too long.
    case silence
    /// The back-off is over.
    case dial
    /// The name's lookup takes long: the last known addresses are tried.
    case lookup

    func name(_ link: Int) -> UInt64 {
        SlotToken(slot: UInt32(link), generation: rawValue).rawValue
    }
}
