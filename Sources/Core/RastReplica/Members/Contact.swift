// Another node that this one talks to: its address among several candidates, and its last report (rule 30).
public import RaftCore
public import RastWire

/// A peer, and the address at which this node tries to reach it.
///
/// Log, `--peers` and the peer itself may disagree, and each may be the outdated one. So an address stays
/// while the peer answers there, and the others are tried in turn while it does not.
public struct Contact: Sendable {
    public let id: NodeID
    /// The URL for requests of this node; nil while none is known.
    public private(set) var peerURL: String?
    /// The last response to `announce`. Anybody can send a request, so only responses count.
    public private(set) var report: NodeReport?
    /// The measurements in that response. They are kept apart, because they change every time.
    private(set) var vitals: Vitals?
    private(set) var roundTrips = RecentTimes()
    /// The milliseconds by which the peer's time of day is ahead of this node's.
    private(set) var clockLead: Int64?
    /// When the oldest open `announce` was sent, and when the peer last sent its own.
    private var askedAt: Instant?
    private var lastCallAt: Instant?
    /// The last request of the peer that named this cluster, until the peer answers.
    private(set) var claim: NodeReport?
    var incarnations = PeerIncarnations()
    /// The entry in `--peers`.
    private let named: String?
    private var record: MemberRecord?
    private var lastAnsweredURL: String?
    /// The time of the oldest request since the last response.
    private var unansweredSince: Instant?
    private var switchedAt = Instant(nanoseconds: 0)
    private var isClaimTried = false
    var nextAskAt = Instant(nanoseconds: 0)
    /// On the leader: the end of its log at an earlier time, until the peer has reached it.
    private(set) var lag: (goal: LogIndex, since: Instant)?
    /// The time that the peer has needed for the goal before that one.
    private var lastLag = Interval(nanoseconds: 0)

    init(_ id: NodeID, named: String?) {
        self.id = id
        self.named = named
        peerURL = named
    }

    /// The URL for clients, if the peer or the log has one.
    public var clientURL: String? { report?.urls.client ?? record?.urls.client }

    /// The newest format that the peer reads; nil until it has answered.
    public var reads: FormatVersion? { report?.reads }

    var allows: FormatVersion? { report?.allows }

    func isSilent(at now: Instant, for time: Interval) -> Bool {
        unansweredSince.map { now - $0 >= time } ?? false
    }

    /// On the leader: whether entries take longer than this to reach the peer, even if it keeps taking some.
    func lags(at now: Instant, byMoreThan time: Interval) -> Bool {
        lag.map { max(now - $0.since, lastLag) > time } ?? false
    }

    /// Whether the peer's requests still arrive, long after it has stopped answering those of this node.
    func callsWithoutAnswering(at now: Instant) -> Bool {
        guard let lastCallAt, let unansweredSince else { return false }
        return lastCallAt > unansweredSince + ReplicaTimes.announcement
            && now - lastCallAt < ReplicaTimes.callerTimeout
    }

    /// Whether an empty node that answers with this URL can be the member. After a move, the old machine may
    /// start again without its data, at the address that `--peers` still has.
    func mayBeEmptyNode(at clientURL: String) -> Bool {
        guard let record, record.overridesPeers else { return true }
        return peerURL == record.urls.peer || clientURL == record.urls.client
    }

    // Events ------------------------------------------------------------------------------------------------

    /// Sends this node's report if that is due.
    mutating func ask(_ own: NodeReport, at now: Instant, _ out: inout [Effect]) {
        guard nextAskAt <= now else { return }
        let isKnown = unansweredSince == nil && report?.cluster != nil
        nextAskAt = now + (isKnown ? ReplicaTimes.announcement : ReplicaTimes.greeting)
        (unansweredSince, askedAt) = (unansweredSince ?? now, askedAt ?? now)
        out.append(.send(PeerRequest(to: id, channel: .announcements, route: .announce, head: own.encoded)))
    }

    /// `match` is nil unless this node leads the peer.
    mutating func noteMatch(_ match: LogIndex?, of last: LogIndex, at now: Instant) {
        guard let match else {
            lag = nil
            lastLag = Interval(nanoseconds: 0)
            return
        }
        guard match >= lag?.goal ?? .zero else { return }
        lastLag = match == last ? Interval(nanoseconds: 0) : now - (lag?.since ?? now)
        lag = (last, now)
    }

    mutating func answered() {
        unansweredSince = nil
        lastAnsweredURL = peerURL
        claim = nil
    }

    /// Takes the measurements out of a response. `clock` is this node's.
    mutating func takeVitals(from report: inout NodeReport, at now: Instant, clock: UInt64?) {
        vitals = report.vitals.take()
        guard let time = askedAt.take().map({ now - $0 }), time < ReplicaTimes.announcement else { return }
        roundTrips.add(time)
        guard let clock, let theirs = vitals?.clock, theirs > 0 else { return }
        clockLead = Int64(theirs + time.milliseconds / 2) - Int64(clock)
    }

    /// The peer has answered `announce`.
    mutating func answered(with report: NodeReport) {
        if report.cluster == nil, !mayBeEmptyNode(at: report.urls.client) { return }
        // Another program, or an empty node, at the old address must not hold back a move.
        if report.cluster == nil, record != nil, let claim, !isClaimTried, claim.urls.peer != peerURL,
            claim.urls.peer != record?.urls.peer
        {
            return
        }
        answered()
        self.report = report
        self.report?.members = nil
    }

    mutating func forgetReport() { report = nil }

    mutating func claimed(_ request: NodeReport, at now: Instant) {
        incarnations.noteCall(request, at: now)
        if incarnations.isCopy(request.incarnation) { return }
        if request.incarnation != claim?.incarnation { isClaimTried = false }
        (claim, lastCallAt) = (request, now)
    }

    /// Takes the log's record. A new address in it is used at once.
    mutating func update(_ new: MemberRecord?, at now: Instant, isSecure: Bool) {
        guard let new, new != record else { return }
        let isMoved = new.urls.peer != record?.urls.peer
        if let report, report.urls != new.urls, new.urls != record?.urls { self.report = nil }
        record = new
        guard isMoved, candidates(isSecure: isSecure).contains(new.urls.peer) else { return }
        // A log that is catching up passes through addresses that are long outdated.
        let isReached = lastAnsweredURL != nil && lastAnsweredURL == peerURL && unansweredSince == nil
        if !isReached || report?.urls.peer == new.urls.peer { use(new.urls.peer, at: now) }
    }

    // Choice of the address ---------------------------------------------------------------------------------

    /// Tries another address if the peer is silent. A peer that answers is never displaced by a claim, which
    /// may come from a copy of its data directory.
    mutating func chooseAddress(at now: Instant, timeout: Interval, isSecure: Bool) {
        guard peerURL == nil || isSilent(at: now, for: timeout) else { return }
        let candidates = candidates(isSecure: isSecure)
        if let url = claim?.urls.peer, !isClaimTried, candidates.contains(url) {
            isClaimTried = true
            return use(url, at: now)
        }
        guard !candidates.isEmpty, peerURL == nil || now >= switchedAt + timeout + timeout else { return }
        let next = candidates.firstIndex { $0 == peerURL }.map { $0 + 1 } ?? 0
        use(candidates[next % candidates.count], at: now)
    }

    private mutating func use(_ url: String, at now: Instant) {
        if url != peerURL { nextAskAt = now }
        peerURL = url
        switchedAt = now
    }

    /// `isSecure`: this node's own peer URL has TLS.
    private func candidates(isSecure: Bool) -> [String] {
        let own = (claim ?? report)?.urls.peer
        if let named {
            guard let record, record.overridesPeers || (own ?? record.urls.peer) != record.urls.peer else {
                return [named]
            }
        }
        // A node that starts at the member's address must be called at once (rule 35).
        let named = lastAnsweredURL != nil && lastAnsweredURL == record?.urls.peer ? nil : named
        var urls: [String] = []
        for case let url? in [own, record?.urls.peer, named, lastAnsweredURL] where !urls.contains(url) {
            urls.append(url)
        }
        // Silence must not lead back to a connection without TLS. Only the peer itself can ask for one.
        guard isSecure, urls.contains(where: { $0.hasPrefix("https:") }) else { return urls }
        return urls.filter { $0.hasPrefix("https:") || $0 == own }
    }
}
