// The requests that this node has forwarded, until their clients have a result (rule 18).
internal import DequeModule
internal import RaftCore
internal import RastCollections
internal import RastKeyValue

/// A forwarded request whose client waits.
struct PendingForward {
    let number: UInt64
    let ticket: SlotToken
    let leader: NodeID
    /// The only term in which a numbered request can be proposed.
    let term: Term
    let kind: Forwarding.Kind
    var deadline: Instant
    let leaderlessDeadline: Instant
    /// A write that is sent again if its connection breaks; nil once the leader is known to have it.
    var request: ForwardedRequest?
    var resendAt: Instant?
    /// An attempt has left this node, and was not refused.
    var mayHaveArrived = false
    /// Its entry may be among those that this node has not applied one by one.
    var mayBeMissed = false
    /// Its time is over, and its link is to say whether it was sent.
    var isWithdrawn = false
    /// The leader's response, while it waits in ``PendingForwards/early``.
    var response: ForwardedResponse?
    /// The leader's `504`. This node's log may still tell more.
    var timeoutResponse: ForwardedResponse?
    /// A write's part of the window.
    var flight: WriteWindow.Flight?

    /// Whether the log has its result.
    var isTraceable: Bool { kind == .write || kind == .writeAfterGrant }

    /// Whether it may go to another leader. `leaderTerm` is the term of the newest leader that is known.
    ///
    /// A new leader may still commit the entries of its predecessor. Only an entry of its own ends that.
    func isSuperseded(leaderTerm: Term, appliedTerm: Term) -> Bool {
        kind == .repeatable ? term < leaderTerm : isTraceable && !mayBeMissed && term < appliedTerm
    }
}

struct PendingForwards {
    /// In the order of their numbers. Most end in that order too.
    private(set) var requests: Deque<PendingForward> = []
    var lastNumber: UInt64 = 0
    /// The requests whose responses have a revision that this node has not applied, in order of arrival.
    var early: Deque<(number: UInt64, deadline: Instant)> = []
    /// The highest revision in leaders' responses that clients have got.
    var passedRevision = Revision.empty
    var nextReview = Instant(nanoseconds: 0)
    /// The sum of the two terms of the last review.
    var reviewedTerms: UInt64 = 0

    var wakeAt: Instant? { requests.isEmpty ? nil : min(nextReview, early.first?.deadline ?? nextReview) }

    subscript(number: UInt64) -> PendingForward? { position(of: number).map { requests[$0] } }

    func contains(_ number: UInt64) -> Bool { position(of: number) != nil }

    mutating func append(_ pending: PendingForward) { requests.append(pending) }

    mutating func attachToLast(_ flight: WriteWindow.Flight) { requests[requests.count - 1].flight = flight }

    mutating func takeFlight(of number: UInt64) -> WriteWindow.Flight? {
        position(of: number).flatMap { requests[$0].flight.take() }
    }

    mutating func update(_ pending: PendingForward) {
        if let at = position(of: pending.number) { requests[at] = pending }
    }

    @discardableResult
    mutating func remove(_ number: UInt64) -> PendingForward? {
        position(of: number).map { requests.remove(at: $0) }
    }

    /// This node has passed over entries up to this term.
    mutating func noteMissed(through term: Term) {
        for at in requests.indices where requests[at].term <= term { requests[at].mayBeMissed = true }
    }

    private func position(of number: UInt64) -> Int? {
        guard !requests.isEmpty, number >= requests[0].number else { return nil }
        var (low, high) = (0, Int(min(UInt64(requests.count - 1), number - requests[0].number)))
        while low < high {
            let middle = (low + high) / 2
            if requests[middle].number < number { low = middle + 1 } else { high = middle }
        }
        return requests[low].number == number ? low : nil
    }
}

/// The time constants of forwarding.
enum ForwardingTimes {
    /// The leader observes the client's timeout. This node waits this much longer for its response.
    static let forwardingGrace = Interval.milliseconds(100)
    /// Deadlines of forwarded requests are checked this often, and writes with a broken connection resent.
    static let forwardingReview = Interval.milliseconds(10)
    /// A write that could not be resent waits this long for its next attempt, or the loop would spin.
    static let resendPause = Interval.milliseconds(50)
}
