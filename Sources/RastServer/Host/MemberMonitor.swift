// Decides when the log says that a member is silent, and when it is back.
package import RaftCore

/// The other members as this node sees them, and what the log has about them.
///
/// A member is reported once when it has been silent for ``silence``, and once when it answers again. All
/// times are nanoseconds of the monotonic clock.
package struct MemberMonitor: Sendable {
    /// News for the log.
    package enum MemberNews: Hashable, Sendable {
        /// The member has not answered for this time; nil: not since this process started.
        case silent(NodeID, for: UInt64?)
        /// It answers again after this time; nil: for the first time.
        case back(NodeID, after: UInt64?)
    }

    private struct Watched: Sendable {
        let id: NodeID
        /// When it last answered. It counts as silent from ``MemberMonitor/silence`` after this moment on,
        /// which is later for a member that may still be starting.
        var seenAt: UInt64
        var hasAnswered = false
        /// The last answer before it was reported as silent.
        var silentSince: UInt64?
        var isReported = false
    }

    private var watched: [Watched] = []
    /// A member counts as silent after this time.
    package let silence: UInt64
    /// When a whole cluster starts, the other members may take this long.
    package static let startTime: UInt64 = 5_000_000_000

    package init(electionTimeout: Interval) {
        silence = max(1_000_000_000, 2 * electionTimeout.nanoseconds)
    }

    /// Takes over what is known of a member.
    ///
    /// - Parameters:
    ///   - id: the member.
    ///   - answeredAt: when it last answered; nil: it is not known to have answered.
    ///   - now: the present.
    /// - Returns: news for the log, if there is any.
    package mutating func observe(_ id: NodeID, answeredAt: UInt64?, at now: UInt64) -> MemberNews? {
        let place = watched.firstIndex { $0.id == id } ?? watched.count
        if place == watched.count {
            let mayStartFor = max(silence, Self.startTime) - silence
            watched.append(Watched(id: id, seenAt: now + mayStartFor))
        }
        if let answeredAt, answeredAt > watched[place].seenAt || !watched[place].hasAnswered {
            watched[place].seenAt = answeredAt
            watched[place].hasAnswered = true
        }
        let member = watched[place]
        let isSilent = now >= member.seenAt + silence
        if isSilent == member.isReported { return nil }
        watched[place].isReported = isSilent
        if isSilent {
            watched[place].silentSince = member.hasAnswered ? member.seenAt : nil
            return .silent(id, for: member.hasAnswered ? now - member.seenAt : nil)
        }
        return .back(id, after: member.silentSince.map { member.seenAt - min($0, member.seenAt) })
    }

    /// This process itself was stopped for this time, or had no processor: no member can be blamed for it.
    package mutating func excuse(_ pause: UInt64) {
        for place in watched.indices { watched[place].seenAt += pause }
    }

    /// Forgets nodes that are no members any more.
    package mutating func keepOnly(_ members: [NodeID]) {
        watched.removeAll { !members.contains($0.id) }
    }
}
