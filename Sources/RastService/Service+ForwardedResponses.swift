// A follower passes on the leader's response to a write once its own store has that write (rule 32).
internal import DequeModule
internal import RaftCore
internal import RastAPI
public import RastIO
internal import RastKeyValue
internal import RastReplica
public import RastWire

/// A leader's response with a revision that this node has not applied yet.
struct EarlyResponse {
    let response: ForwardedResponse
    let ticket: SlotToken
    let deadline: Instant
}

extension Service {
    /// The leader has answered `/raft/propose` with status 200. The bytes hold the client's response.
    public mutating func forwarded(_ bytes: ByteSlice, for ticket: SlotToken) {
        guard let response = ForwardedResponse(bytes) else { return notForwarded(ticket, wasSent: true) }
        // A node that still lacks a write that it has answered is behind, and must not slow its clients down.
        guard !hasApplied(response), replica.store.revision >= forwardedRevision,
            let leader = state.otherLeader, replica.announcesCommits(leader)
        else { return pass(response, to: ticket) }
        earlyResponses.append(
            EarlyResponse(response: response, ticket: ticket, deadline: now + replica.settings.heartbeat))
    }

    /// Passes on the responses whose revisions are applied, or that have waited for too long.
    mutating func passEarlyResponses() {
        while let early = earlyResponses.first, hasApplied(early.response) || early.deadline <= now {
            earlyResponses.removeFirst()
            pass(early.response, to: early.ticket)
        }
    }

    /// The client's time is over. If the leader has responded, the client gets that response.
    mutating func cancelForwarding(of ticket: SlotToken, to leader: NodeID) {
        guard let at = earlyResponses.firstIndex(where: { $0.ticket == ticket }) else {
            return tasks.append(.cancelForwarding(to: leader, ticket: ticket))
        }
        pass(earlyResponses.remove(at: at).response, to: ticket)
    }

    private func hasApplied(_ response: ForwardedResponse) -> Bool {
        response.revision ?? .empty <= replica.store.revision
    }

    private mutating func pass(_ response: ForwardedResponse, to ticket: SlotToken) {
        forwardedRevision = max(forwardedRevision, response.revision ?? .empty)
        reply(.leaderResponse(response), to: ticket)
    }
}
