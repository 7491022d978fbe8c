// Revokes the leases that this node has granted for lock requests, and that no client has received.
internal import RaftCore
internal import RastCollections
internal import RastKeyValue
internal import RastService

/// Repeats each revocation until the leader confirms it.
///
/// A lock request usually fails because there is no leader, which is also when a revocation fails. Its lease
/// may hold the lock nevertheless, if the outcome of the last write is unknown, and its TTL may be a day.
/// Generated ids are never reused, so a late revocation is harmless. Even a removed node keeps trying,
/// because it may become a member again.
final class UnusedLeases {
    private struct Revocation {
        let lease: UInt64
        /// The ticket of the latest attempt.
        var ticket: CallID?
        var retryAt: UInt64
    }

    /// In the order of their next attempts.
    private var revocations: [Revocation] = []

    /// When the next attempt is due.
    var wakeAt: UInt64 { revocations.first?.retryAt ?? .max }

    func revoke(_ lease: UInt64, _ calls: inout CallTable) {
        var revocation = Revocation(lease: lease, retryAt: calls.now + FrontendTimes.revocationRetry)
        if let leader = calls.service.otherLeader {
            revocation.ticket = calls.forwardForNode(to: leader, "DELETE /leases/\(lease)")
        } else if calls.service.isLeader {
            revocation.ticket = calls.writeForNode(.revoke(lease: lease, within: nil, nil))
        }
        revocations.append(revocation)
    }

    func repeatDue(_ calls: inout CallTable) {
        guard wakeAt <= calls.now else { return }
        let due = revocations.prefix { [now = calls.now] in $0.retryAt <= now }.map(\.lease)
        revocations.removeFirst(due.count)
        for lease in due { revoke(lease, &calls) }
    }

    /// Takes a reply that belongs to no call.
    func take(_ reply: ServiceReply) {
        guard let index = revocations.firstIndex(where: { $0.ticket == reply.ticket }) else { return }
        switch LockStep.revoke(lease: revocations[index].lease).outcome(of: reply.result) {
        case .done, .leaseNotFound: revocations.remove(at: index)
        // A refusal is temporary too, as that of a leader with a full disk.
        case .refused, .unavailable, .granted, .conditionFailed, nil: return
        }
    }
}
