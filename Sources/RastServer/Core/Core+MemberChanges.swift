// Changes of the members: between requests of clients and the replica (Interface §8).
internal import RaftCore
internal import RastAPI
internal import RastNetwork
internal import RastReplica
internal import RastWire

extension MemberRequest {
    /// The change that a client's request asks for.
    init(_ request: Request, body: Span<UInt8>) throws(Refusal) {
        let id = NodeID(request.member)
        if request.route == .promote {
            self = .promote(id)
        } else if request.route == .demote {
            self = .demote(id)
        } else if request.route == .member {
            self = .remove(id)
        } else {
            let new = try MemberBody(body, isReplacement: request.route == .replace)
            let urls: MemberURLs
            do throws(UsageError) {
                urls = MemberURLs(
                    client: try BaseURL(new.url, for: "url").description,
                    peer: try BaseURL(new.peerURL ?? new.url, for: "peerUrl").description)
            } catch {
                throw .badRequest(error.description)
            }
            if request.route == .members, let added = new.id {
                self = .add(NodeID(added), urls, isVoter: new.isVoter)
            } else {
                self = .replace(id, by: new.id.map { NodeID($0) }, urls)
            }
        }
    }
}

extension Core {
    /// Whether the leader runs the first release, which would not say why it cannot change the members.
    var followsFirstRelease: Bool {
        replica.usableFormat == .first && recentLeader.flatMap { replica.contacts[$0]?.reads } == .first
    }

    mutating func changeMembers(
        _ request: MemberRequest, isForced: Bool, for ticket: Ticket, until deadline: Instant
    ) {
        switch request {
        case .add(_, let urls, _), .replace(_, _, let urls):
            guard let refusal = refusal(ofNewMemberAt: urls) else { break }
            return reply(.failed(.refused(refusal)), to: SlotToken(rawValue: ticket.rawValue))
        case .promote, .demote, .remove, .join: break
        }
        if followsFirstRelease {
            changedMembers(
                ticket, .failure(.formatNotActive(.memberRecords, replica.holders(of: .memberRecords))))
        } else {
            replica.changeMembers(request, isForced: isForced, for: ticket, until: deadline)
        }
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
                case .formatNotActive, .outdated: .formatNotActive
                }
            return .refused(
                Refusal(code == .memberNotFound ? 404 : 409, code, refusal.description),
                blockers: refusal.blockers.map(\.rawValue), command: refusal.command)
        }
    }

    /// Why the members and a new one at these URLs could not reach each other.
    func refusal(ofNewMemberAt urls: MemberURLs) -> Refusal? {
        do throws(UsageError) {
            _ = try BaseURL(urls.client, for: "url")
            let (own, url) = (configuration.peerURL, try BaseURL(urls.peer, for: "peerUrl"))
            try configuration.security.check(peer: "The new node", at: url)
            if own.isLoopback == url.isLoopback { return nil }
            return .badRequest(
                "Other machines cannot reach \(own.isLoopback ? own : url): give that node an address with "
                    + "--listen or --advertise-peer.")
        } catch {
            return .badRequest(error.description)
        }
    }
}
