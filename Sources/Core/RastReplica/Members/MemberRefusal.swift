// Refused changes of the members: the reason, the members that block them, and the safe alternative.
public import RaftCore

/// The reason why the members stay as they are.
public enum MemberRefusal: Error, Hashable, Sendable, CustomStringConvertible {
    case notFound(NodeID)
    /// The id belongs to a member with other URLs than these.
    case idTaken(NodeID, MemberURLs)
    case urlTaken(String, by: NodeID)
    /// A node with the id of a removed member asks to join.
    case wasRemoved(NodeID, MemberURLs)
    /// A node that does not read the cluster's format asks to join.
    case outdated(FormatVersion)
    case tooManyMembers
    case notCaughtUp(NodeID)
    /// An earlier change is not committed. These voters do not answer.
    case inProgress(blockers: [NodeID])
    case beingReplaced(NodeID, by: NodeID)
    case lastVoter(NodeID)
    /// The change needs a majority of `voters`, and `blockers` are down, behind or full. `isReversible`: the
    /// present voters have a quorum, so they could remove a blocker.
    case quorumAtRisk(voters: [NodeID], blockers: [NodeID], isReversible: Bool)

    /// The members that prevent the change.
    public var blockers: [NodeID] {
        switch self {
        case .inProgress(let blockers), .quorumAtRisk(_, let blockers, _): blockers
        case .idTaken(let id, _), .urlTaken(_, let id), .notCaughtUp(let id), .beingReplaced(_, let id): [id]
        case .notFound, .wasRemoved, .outdated, .tooManyMembers, .lastVoter: []
        }
    }

    /// The safe alternative.
    public var command: String? {
        switch self {
        case .idTaken(let id, let urls): "rast members replace \(id) --url \(urls.client)"
        case .wasRemoved(let id, let urls): "rast members add \(id) --url \(urls.client)"
        case .beingReplaced(_, let id): "rast members remove \(id)"
        case .lastVoter(let id): "rast members replace \(id) --url URL"
        case .quorumAtRisk(_, let blockers, let isReversible):
            isReversible ? blockers.first.map { "rast members replace \($0) --url URL" } : nil
        case .notFound, .urlTaken, .outdated, .tooManyMembers, .notCaughtUp, .inProgress: nil
        }
    }

    /// Whether the same request may succeed in a moment.
    var isTemporary: Bool {
        switch self {
        case .notCaughtUp, .inProgress, .quorumAtRisk: true
        case .notFound, .idTaken, .urlTaken, .wasRemoved, .outdated, .tooManyMembers, .beingReplaced,
            .lastVoter:
            false
        }
    }

    public var description: String { reason + (command.map { ": `\($0)`." } ?? ".") }

    private var reason: String {
        switch self {
        case .notFound(let id): "There is no member \(id)"
        case .idTaken(let id, _):
            "Member \(id) already exists with a different URL. Choose another id, or replace the member"
        case .urlTaken(let url, let id):
            "\(url) belongs to member \(id). A node that joins there without data becomes that member again"
        case .wasRemoved(let id, _): "Member \(id) was removed. Join without --id, or add it again"
        case .outdated(let format):
            "The cluster uses format \(format), which the node cannot read: upgrade it"
        case .tooManyMembers:
            "A cluster can have at most \(MemberRequest.membersMax) members: remove one first"
        case .notCaughtUp(let id): "Learner \(id) is down or has not caught up: start it, or wait for it"
        case .inProgress(let blockers):
            "Another membership change is in progress"
                + (blockers.isEmpty ? ": try again" : ", and is waiting for node \(blockers.listed)")
        case .beingReplaced(let old, let new):
            "Member \(old) is being replaced by \(new). Wait for the replacement to finish, or cancel it"
        case .lastVoter(let id): "Member \(id) is the only voter. Add another voter first, or replace it"
        case .quorumAtRisk(let voters, let blockers, let isReversible):
            "The change needs \(voters.count / 2 + 1) of the voters \(voters.listed), but node "
                + "\(blockers.listed) is down, lagging or out of space. First bring it back"
                + (isReversible ? ", remove it, or replace it" : "")
        }
    }
}

extension [NodeID] {
    var listed: String { map(\.description).joined(separator: ", ") }
}
