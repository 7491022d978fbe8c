// Transfers of leadership: at a client's request (http-api.md §8), and before a shutdown (cli.md).
public import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastJournal
internal import RastKeyValue
public import RastReplica

/// A transfer of leadership that a client has requested.
struct RequestedTransfer {
    let ticket: SlotToken
    let deadline: Instant
}

extension Service {
    // At a client's request -------------------------------------------------------------------------------

    mutating func transferLeadership(to member: NodeID?, for ticket: SlotToken, until deadline: Instant) {
        let view = replica.view
        guard view.role == .leader else {
            fail(ticket, view.leader.map { .notLeader($0) } ?? .noLeader(view.unavailability))
            return
        }
        if member == node {
            reply(.members(status.members), to: ticket)
            return
        }
        if let refusal = refusal(ofTransferTo: member, view) {
            reply(.failed(.refused(refusal)), to: ticket)
            return
        }
        transfer = RequestedTransfer(ticket: ticket, deadline: deadline)
        replica.transferLeadership(to: member)
    }

    private func refusal(ofTransferTo id: NodeID?, _ view: Replica.View) -> Refusal? {
        if let id {
            guard let member = view.members.first(where: { $0.id == id }) else {
                return Refusal(404, .memberNotFound, "There is no member \(id).")
            }
            if !member.isVoter { return Refusal(409, .notCaughtUp, "Member \(id) is a learner.") }
        } else if !view.members.contains(where: { $0.isVoter && $0.id != node }) {
            return Refusal(409, .notCaughtUp, "There is no other voter that could lead.")
        }
        if transfer != nil || transferTarget != nil {
            return Refusal(409, .changeInProgress, "A leadership transfer is already in progress.")
        }
        return nil
    }

    mutating func transferred(_ isDone: Bool) {
        guard let ticket = transfer?.ticket else { return }
        transfer = nil
        if isDone {
            reply(.members(status.members), to: ticket)
        } else {
            let detail = """
                The other member did not take over: it is unreachable or behind. This node remains the \
                leader.
                """
            reply(.failed(.refused(Refusal(409, .notCaughtUp, detail))), to: ticket)
        }
    }

    mutating func expireTransfer() {
        guard let transfer, transfer.deadline <= now else { return }
        self.transfer = nil
        fail(transfer.ticket, .timedOut(.unknown))
    }

    // Before a shutdown -----------------------------------------------------------------------------------

    /// From now on, no leader transfers leadership to this node by itself.
    public mutating func beginLeaving() { replica.beginDraining() }

    /// Whether the other members can do without this node (rule 47).
    public mutating func askToStop() -> StopVerdict { replica.askToStop() }

    /// From now on, no leader counts on this node when it lets another one stop.
    public mutating func beginExit() { replica.beginExit() }

    /// Takes no further request of a client, and fails the writes that have not begun.
    public mutating func close() {
        replica.close()
        restartQueue()
    }

    /// The member to which leadership is being transferred, for whatever reason.
    public var transferTarget: NodeID? { replica.raft.leadership?.transferTarget }

    public var hasWaitingRequests: Bool { replica.hasWaiting || replica.hasOpenProposals }

    /// Whether there is a member to which leadership should be transferred.
    public var leadsOthers: Bool {
        replica.raft.role == .leader && replica.raft.membership.voters != [node]
    }

    /// Transfers leadership to the best voter. Returns which one; nil if there is none, this node does not
    /// lead, or an earlier transfer is still under way.
    public mutating func transferLeadership(after asked: [NodeID]) -> NodeID? {
        guard transferTarget == nil, let successor = successor(after: asked) else { return nil }
        replica.transferLeadership(to: successor)
        return successor
    }

    /// The fittest of the active voters that were asked least often.
    private func successor(after asked: [NodeID]) -> NodeID? {
        func attempts(_ id: NodeID) -> Int { asked.count { $0 == id } }
        let successors = replica.raft.successors.filter { replica.mayPassLeadership(to: $0.id) }
        let least = successors.map { attempts($0.id) }.min()
        let due = successors.filter { attempts($0.id) == least }
        let staying = due.filter { replica.isStaying($0.id) }
        return (staying.isEmpty ? due : staying).max { $0.rank < $1.rank }?.id
    }

    /// Writes the journal's last batch. ``end`` is set when it is durable.
    public mutating func stopJournal() {
        journal.stop(
            commit: replica.raft.commit, into: &completions, operations: &operations)
        takeCompletions()
    }
}
