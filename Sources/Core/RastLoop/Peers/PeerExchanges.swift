// This node's requests to its peers: their connections, back-off, and when a peer is silent (rule 16).
public import RaftCore
public import RastAPI
internal import RastCollections
public import RastFrontend
internal import RastHTTP
public import RastReplica
public import RastService

/// One connection to each peer for every kind of request.
///
/// The host gives each peer a place, makes the connections that ``events`` ask for, and reports their
/// changes. A link is the number of one connection.
public struct PeerExchanges: ~Copyable {
    /// For the host, which empties it.
    public var events: [LinkEvent] = []
    /// The time of the iteration, in nanoseconds.
    public var now: UInt64 = 0
    /// By place: the round trips of heartbeats.
    public internal(set) var roundTrips: [Histogram] = []

    /// Those of the peer at `place` are `links[place * linksPerPeer + purpose.number]`.
    var links = SlotMap<PeerLink>()
    var pool = BufferPool()
    let limits = HeadLimits()
    /// By place; nil where there is no peer.
    private var peers: [NodeID?] = []
    var reachability: [PeerReachability] = []
    /// When the service last got ``reachability``, and whether that has changed since.
    var describedAt: UInt64 = 0
    var hasNews = false
    var probe: LeaderProbe?
    private var timers = Timers()
    /// Forwarded requests whose connection was lost, until the service learns of it.
    private var lostRequests: [(number: UInt64, wasSent: Bool)] = []
    /// Set if the link for forwarded writes has failed, and the replica does not know it yet. The value is
    /// the time that the link had spent connecting.
    private var forwardingFailure: Interval?
    /// The link for forwarded writes, from its failure until it has a connection again.
    private var failedWriteLink: Int?
    /// Links that have something to send.
    private var touched: [Int] = []
    /// When connections that no request needs are made again.
    private var reconnectAt: UInt64 = 0
    let electionTimeout: UInt64
    private let backOffMax: UInt64
    private var jitter: Random

    public static let linksPerPeer = PeerLink.Purpose.all.count

    /// Whether this link carries the requests of clients.
    public static func isForwarding(_ link: Int) -> Bool {
        PeerLink.Purpose.all[link % linksPerPeer].isForwarding
    }

    public static func carries(_ channel: PeerChannel, on link: Int) -> Bool {
        link % linksPerPeer == PeerLink.Purpose.replica(channel).number
    }

    public init(electionTimeout: Interval, seed: UInt64) {
        self.electionTimeout = electionTimeout.nanoseconds
        backOffMax = Replica.Options.backOffMax(electionTimeout: electionTimeout).nanoseconds
        jitter = Random(seed: seed)
    }

    /// Whether there is something to do though no event comes.
    public var hasWork: Bool { !lostRequests.isEmpty || !events.isEmpty || !touched.isEmpty }
    public var wakeAt: UInt64 { min(timers.next ?? .max, nextProbeAt) }

    // Peers -----------------------------------------------------------------------------------------------

    /// Makes the links of a place lead to this peer, or to none. Their connections end.
    ///
    /// - Parameters:
    ///   - place: an existing place, or the next one.
    ///   - peer: the node there.
    ///   - authority: its host and port.
    public mutating func assign(_ place: Int, to peer: NodeID?, at authority: String) {
        if place == peers.count {
            peers.append(nil)
            reachability.append(PeerReachability())
            roundTrips.append(Histogram())
        }
        if peers[place] != peer { roundTrips[place] = Histogram() }
        (peers[place], reachability[place]) = (peer, PeerReachability())
        for purpose in PeerLink.Purpose.all {
            let link = link(at: place, purpose)
            let isNew = link == links.count
            if !isNew { disconnect(link) }
            var fresh = PeerLink(
                peer: peer ?? NodeID(0), purpose: purpose, authority: authority,
                attempt: isNew ? 0 : links[link].attempt)
            if isNew {
                _ = links.insert(fresh)
            } else {
                fresh.lossDueAt = links[link].lossDueAt
                links[link] = fresh
            }
        }
    }

    func place(of peer: NodeID) -> Int? { peers.firstIndex(of: peer) }

    func link(to peer: NodeID, _ purpose: PeerLink.Purpose) -> Int? {
        place(of: peer).map { link(at: $0, purpose) }
    }

    private func link(at place: Int, _ purpose: PeerLink.Purpose) -> Int {
        place * Self.linksPerPeer + purpose.number
    }

    /// When the peer at this place last responded, with whatever status; nil: never.
    func lastResponse(at place: Int) -> UInt64? {
        var last: UInt64?
        for purpose in PeerLink.Purpose.all {
            if let time = links[link(at: place, purpose)].lastResponseAt { last = max(time, last ?? 0) }
        }
        return last
    }

    /// The latest round trip of a heartbeat.
    func roundTrip(at place: Int) -> UInt64? { links[link(at: place, .replica(.quick))].roundTrip }

    // Connecting ------------------------------------------------------------------------------------------

    /// Keeps a connection to each peer, though a follower has nothing to send to the other followers. So it
    /// notices when one of them ends, and the next election needs no new connections.
    public mutating func keepConnected(leader: NodeID?) {
        if now < reconnectAt { return }
        reconnectAt = now + 250_000_000
        for place in peers.indices where peers[place]?.isProbe == false {
            connectIfDue(link(at: place, .replica(.votes)))
        }
        restoreWriteLink(to: leader)
    }

    /// Keeps dialing the leader after the connection for forwarded writes has failed (rule 36).
    ///
    /// Only failures in close succession count against a leader. If writes alone caused attempts, a follower
    /// with few clients would fail each write, and yet never warn or withdraw its support.
    private mutating func restoreWriteLink(to leader: NodeID?) {
        guard let link = failedWriteLink, links[link].peer == leader else {
            failedWriteLink = nil
            return
        }
        connectIfDue(link)
    }

    private mutating func connectIfDue(_ link: Int) {
        guard case .disconnected(let until) = links[link].state, until <= now else { return }
        connect(link)
    }

    mutating func connect(_ link: Int) {
        links[link].beginConnecting(at: now)
        suspectSiblings(of: link)
        events.append(.connect(LinkAttempt(link: link, number: links[link].attempt)))
    }

    private func isLatest(_ attempt: LinkAttempt) -> Bool { links[attempt.link].attempt == attempt.number }

    private func isAwaited(_ attempt: LinkAttempt) -> Bool {
        guard case .connecting = links[attempt.link].state else { return false }
        return isLatest(attempt)
    }

    /// The connection is made, with its handshakes. Returns false if it is no longer needed.
    public mutating func opened(
        _ attempt: LinkAttempt, _ transport: any Transport, _ session: (any PeerProofs)?
    ) -> Bool {
        if isLatest(attempt) { note(on: attempt.link) { $0.isAccepting = true } }
        guard isAwaited(attempt) else { return false }
        if attempt.link == failedWriteLink { failedWriteLink = nil }
        suspectSiblings(of: attempt.link, dialedBefore: links[attempt.link].dialedAt)
        links[attempt.link].opened(transport, session, at: now)
        touch(attempt.link)
        return true
    }

    /// The connection could not be made. `isRefused`: the peer's machine has reported that nothing listens.
    public mutating func failed(_ attempt: LinkAttempt, isRefused: Bool) {
        if isRefused, isAwaited(attempt), probe?.link == attempt.link { probe?.isRefused = true }
        if isLatest(attempt) {
            note(on: attempt.link) { peer in
                peer.isAccepting = false
                peer.wasRefused = isRefused
                peer.muteSince = nil
            }
        }
        if isAwaited(attempt) { disconnect(attempt.link) }
    }

    /// The connection is lost. Requests in flight get no response.
    mutating func disconnect(_ link: Int) {
        if links[link].purpose.isForwarding { lostRequests += links[link].clientsInFlight }
        if links[link].carriesWrites, links[link].isConnecting || !links[link].isIdle {
            // An attempt exceeds its timeouts if the process was paused.
            let time = min(now - links[link].dialedAt, dialTime + handshakeTime)
            forwardingFailure = Interval(nanoseconds: links[link].isConnecting ? time : 0)
            failedWriteLink = link
        }
        if links[link].isConnecting, links[link].isReplicating { renewAnnouncements(after: link) }
        let hadRequests = links[link].disconnect(at: now, jitter: jitter.next(), backOffMax: backOffMax)
        if hadRequests, case .replica = links[link].purpose { reportLoss(link, at: retryAt(link)) }
    }

    /// Another node has responded on this link. The peer's idle connections probably lead there too, and new
    /// ones look its name up again.
    mutating func disconnect(fromStrangerOn link: Int) {
        for other in siblings(of: link) where other == link || links[other].isOpen && links[other].isIdle {
            links[other].backOffLong()
            disconnect(other)
        }
    }

    /// Ends the connections that rest on another secret than these.
    public mutating func disconnect(unlessSecuredBy secrets: [[UInt8]]) {
        for link in 0..<links.count {
            if let secret = links[link].session?.secret, !secrets.contains(secret) { disconnect(link) }
        }
    }

    // Sending ---------------------------------------------------------------------------------------------

    /// Sends a request of the replica, and connects first if need be. A request without capacity is lost, and
    /// the replica learns that later.
    public mutating func send(_ request: PeerRequest) {
        guard let link = link(to: request.to, .replica(request.channel)) else { return }
        connectIfDue(link)
        if request.channel == .announcements { identifyVotesLink(with: request) }
        // The replica repeats requests that take long. On a slow network, the copies would crowd them out.
        if request.channel == .snapshots, links[link].isInTransit(forAtLeast: 3 * electionTimeout, at: now) {
            return
        }
        // An empty append is queued, because the report of its loss would repeat the entries in flight.
        // Entries behind a lost append would only be rejected, and take the link's time.
        let isCongested =
            request.hasEntries
            && (links[link].lossDueAt != nil || links[link].isInTransit(forAtLeast: electionTimeout, at: now))
        guard links[link].hasCapacity, !isCongested else {
            return reportLoss(link, at: retryAt(link))
        }
        links[link].enqueue(request, at: now)
        touch(link)
        if case .disconnected(let until) = links[link].state {
            timers.set(until, for: LinkTimer.dial.name(link))
        }
    }

    /// Sends a client's request to the leader (rule 18).
    public mutating func forward(_ request: ForwardedRequest, for service: inout Service) {
        guard let link = link(to: request.leader, .forwarding(isUrgent: request.isUrgent)) else {
            return service.notForwarded(request.number, wasSent: false)
        }
        disconnectIfSilent(link)
        connectIfDue(link)
        if case .disconnected = links[link].state {
            return service.notForwarded(request.number, wasSent: false)
        }
        guard links[link].enqueue(request, at: now) else {
            return service.overloaded(forwarding: request.number)
        }
        touch(link)
    }

    /// The response to a request is no longer needed. Others on the same connection wait on.
    public mutating func cancelForwarding(of number: UInt64, to leader: NodeID, for service: inout Service) {
        var wasSent: Bool?
        for isUrgent in [false, true] {
            guard let link = link(to: leader, .forwarding(isUrgent: isUrgent)) else { continue }
            wasSent = wasSent ?? links[link].forget(number)
            if links[link].carriesWrites, links[link].isInTransit(forAtLeast: electionTimeout, at: now) {
                service.replica.noteForwardingLate(to: leader)
            }
            disconnectIfSilent(link)
        }
        // A request that is not in flight may have been on an earlier connection.
        service.notForwarded(number, wasSent: wasSent ?? true)
    }

    /// Replies to clients whose requests were on a connection that was lost.
    public mutating func reportLostRequests(to service: inout Service) {
        if let time = forwardingFailure.take() { service.replica.noteForwardingFailed(afterConnecting: time) }
        if lostRequests.isEmpty { return }
        for request in lostRequests { service.notForwarded(request.number, wasSent: request.wasSent) }
        lostRequests.removeAll()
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

    private mutating func reportDueLoss(_ link: Int, to service: inout Service) {
        links[link].lossDueAt = nil
        // The replica then sends all unacknowledged entries again. Copies of those that are still on their
        // way would keep a narrow link congested, and so cause the next loss.
        if links[link].hasEntriesInFlight { return reportLoss(link, at: now + 10_000_000) }
        if case .replica(let channel) = links[link].purpose {
            service.lostRequests(to: links[link].peer, on: channel)
        }
    }

    mutating func touch(_ link: Int) {
        if links[link].isTouched { return }
        links[link].isTouched = true
        touched.append(link)
    }

    /// Sends the requests of this iteration.
    public mutating func flush() {
        for link in touched {
            links[link].isTouched = false
            guard links[link].isOpen else { continue }
            if links[link].flush() == .broken { disconnect(broken: link) } else { watchForSilence(link) }
        }
        touched.removeAll(keepingCapacity: true)
    }

    // Timeouts --------------------------------------------------------------------------------------------

    public mutating func expireTimers(for service: inout Service) {
        while let name = timers.due(at: now) {
            let token = SlotToken(rawValue: name)
            let link = Int(token.slot)
            switch LinkTimer(rawValue: token.generation) {
            case .loss: reportDueLoss(link, to: &service)
            case .dial: if !links[link].isIdle { connectIfDue(link) }
            case .silence: checkSilence(link)
            case nil: continue
            }
        }
    }

    /// How long the connection to one address may take. Another address may be better.
    /// A silent machine sends no refusal.
    public var dialTime: UInt64 { max(1_000_000_000, 2 * electionTimeout) }

    /// How long TLS and the challenge may take. They need up to three round trips.
    public var handshakeTime: UInt64 { 3 * dialTime }

    /// How long a response may take.
    private func patience(_ link: Int) -> UInt64 {
        switch links[link].purpose {
        // A peer that needs longer to install a snapshot gets the last chunk again, and reports its progress.
        case .replica(.appends), .replica(.snapshots): max(5_000_000_000, 2 * electionTimeout)
        // A vote that has arrived waits for a batch, and then for two syncs.
        case .replica(.votes) where !links[link].isInTransit(forAtLeast: 0, at: now):
            3 * max(5_000_000_000, 2 * electionTimeout)
        case .replica(.votes), .replica(.quick), .replica(.announcements): 2 * electionTimeout
        // Requests with a waiting client are checked when its time is over (`disconnectIfSilent`). This limit
        // is for a connection without waiting clients: the longest timeout of a client and 10 s.
        case .forwarding where links[link].hasDeliveredOldest: 70_000_000_000
        // The kernel of a busy leader acknowledges a request at once. A firewall may have dropped the path.
        case .forwarding: dialTime
        }
    }

    /// Sets a timer for the moment at which the response takes too long, or for an earlier look at the
    /// progress of the request.
    private mutating func watchForSilence(_ link: Int) {
        guard links[link].silenceTimerAt == nil, let since = links[link].waitsSince else { return }
        let interval = links[link].purpose.isPatient ? dialTime : patience(link)
        let moment = min(since + patience(link), now + interval / 4)
        links[link].silenceTimerAt = moment
        timers.set(moment, for: LinkTimer.silence.name(link))
    }

    private mutating func checkSilence(_ link: Int) {
        links[link].silenceTimerAt = nil
        links[link].noteProgress(at: now)
        guard let since = links[link].waitsSince else { return }
        // The path may have been dropped after the oldest request passed it.
        let isCut = links[link].purpose.isPatient && links[link].isUnacknowledged(for: dialTime, at: now)
        if now < since + patience(link), !isCut { return watchForSilence(link) }
        log(.debug, "node \(links[link].peer) has been silent for too long: disconnecting")
        // (Other requests may wait for a slow disk.)
        if links[link].purpose == .replica(.quick) {
            note(on: link) { $0.muteSince = since }
            events.append(.mute(link: link))
        }
        disconnect(broken: link)
    }

    /// Disconnects from a leader whose oldest response is long overdue. Otherwise further requests would be
    /// lost with it.
    ///
    /// One client's timeout says little: responses come in order, and the oldest may have much time left. But
    /// a leader that works sends each at the latest when its time is over, or, during a transfer of
    /// leadership, after an election timeout.
    private mutating func disconnectIfSilent(_ link: Int) {
        guard links[link].isSilent(for: max(5_000_000_000, 2 * electionTimeout), at: now) else { return }
        log(.debug, "node \(links[link].peer) answers no forwarded requests: disconnecting")
        discard(link)
    }

    mutating func log(_ severity: LogMessage.Severity, _ text: String) {
        events.append(.log(LogMessage(severity, text)))
    }
}

/// One attempt to make the connection of a link.
public struct LinkAttempt: Hashable, Sendable {
    public let link: Int
    let number: UInt32
}

/// A request of ``PeerExchanges`` to its host, or news about a peer.
public enum LinkEvent: Sendable {
    /// Answered by ``PeerExchanges/opened(_:_:_:)`` or ``PeerExchanges/failed(_:isRefused:)``.
    case connect(LinkAttempt)
    /// Another node than the peer has responded. `isNew`: it was not the last one to respond there.
    case stranger(link: Int, NodeID, isNew: Bool)
    /// The peer refuses a request, for example because it is still starting. `problem` is the body.
    case refused(link: Int, status: Int, problem: [UInt8])
    /// The peer accepts connections, but answers no heartbeats.
    case mute(link: Int)
    case log(LogMessage)
}

/// Why a link is to be woken. The name in the timers has the link's number in it.
private enum LinkTimer: UInt32 {
    /// The replica learns that requests were lost.
    case loss
    /// The peer may have been silent for too long.
    case silence
    /// The back-off is over.
    case dial

    func name(_ link: Int) -> UInt64 { SlotToken(slot: UInt32(link), generation: rawValue).rawValue }
}
