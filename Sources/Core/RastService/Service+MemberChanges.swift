// Changes of the members: between requests of clients and the replica (http-api.md §8).
internal import RaftCore
internal import RastAPI
internal import RastCollections
internal import RastReplica
internal import RastWire

extension Service {
    mutating func changeMembers(
        _ request: MemberRequest, isForced: Bool, for ticket: Ticket, until deadline: Instant
    ) {
        switch request {
        case .add(_, let urls, _), .replace(_, _, let urls):
            guard let refusal = addresses.refusal(ofNewMemberAt: urls) else { break }
            return reply(.failed(.refused(refusal)), to: SlotToken(rawValue: ticket.rawValue))
        case .promote, .demote, .remove, .join: break
        }
        replica.changeMembers(request, isForced: isForced, for: ticket, until: deadline)
    }

    mutating func changedMembers(_ ticket: Ticket, _ result: Result<MemberOutcome, MemberRefusal>) {
        reply(.memberChange(response(to: result)), to: SlotToken(rawValue: ticket.rawValue))
    }

    private func response(to result: Result<MemberOutcome, MemberRefusal>) -> MemberChangeResponse {
        switch result {
        case .success(.done): return .members(status.members, isPending: false)
        case .success(.replacing): return .members(status.members, isPending: true)
        case .success(.added(let id)), .success(.known(let id)):
            // The next request may have removed it in the same iteration.
            let member = status.members.first { $0.id == id.rawValue }
            return .member(
                member ?? Status.Member(id: id.rawValue, url: "", peerURL: "", isVoter: false),
                isNew: result == .success(.added(id)))
        case .failure(let refusal):
            let code: ErrorCode =
                switch refusal {
                case .notFound: .memberNotFound
                case .idTaken, .urlTaken, .wasRemoved: .memberExists
                case .tooManyMembers: .tooManyMembers
                case .notCaughtUp: .notCaughtUp
                case .inProgress, .beingReplaced: .changeInProgress
                case .lastVoter, .quorumAtRisk: .quorumAtRisk
                case .outdated: .formatNotActive
                }
            return .refused(
                Refusal(code == .memberNotFound ? 404 : 409, code, refusal.description),
                blockers: refusal.blockers.map(\.rawValue), command: refusal.command)
        }
    }
}
