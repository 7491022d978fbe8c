// A new node inherits the requirement for tokens from the other members (rule 39).
internal import RaftCore
public import RastKeyValue
public import RastWire

/// Decides whether a node must refuse clients without a token, though it may know no token itself.
///
/// The requirement is normally a flag in the node's record in the roster. Until the node has stored that
/// record, the *requirement file* in its data directory, `requires-tokens`, preserves it across restarts.
public struct OwnProtection: Sendable {
    /// The host keeps it current.
    public var report = ProtectionReport()
    /// The content of `--tokens`. The host keeps it current.
    public var fileTokens: TokenSet?
    /// The node has the files of `rast init`, so advice names that command. The host sets it.
    public var isFromInit = false
    public private(set) var requiresTokens = false
    /// This node has no entries yet, or has never learned the protection of some peer.
    private var isNew: Bool
    /// This node came with an empty disk to members that require tokens, and its log does not say so yet.
    private var hasJoinedClosed: Bool
    private var hasRequirementFile: Bool

    /// The first log entry may lack the record of a founding member that has tokens, so a node can still
    /// count as new after a restart.
    init(in raft: Raft, hasRequirementFile: Bool) {
        let members = raft.membership
        isNew =
            raft.log.lastIndex == .zero || members.all.contains { $0 != raft.id && members.roster[$0] == nil }
        hasJoinedClosed = hasRequirementFile
        self.hasRequirementFile = hasRequirementFile
    }

    private var hasTokensFile: Bool { report.options.contains(.tokensFile) }

    /// A node that is no longer new keeps serving, so that a cluster can get tokens node by node.
    ///
    /// - Parameters:
    ///   - raft: this node's consensus state.
    ///   - roster: the latest known roster, which may be uncommitted or reported by a peer.
    ///   - peers: the other members.
    ///   - hasLostData: whether this node is rejoining after the loss of its data.
    ///   - isRising: whether this node is a learner that will be promoted.
    mutating func update(in raft: Raft, roster: Roster, peers: [Contact], hasLostData: Bool, isRising: Bool) {
        let reports = peers.map { $0.report?.protection }
        let hasTokens = roster.protection.hasTokens || reports.contains { $0?.options.hasTokens == true }
        let areTokensGone = !roster.protection.hasTokens && reports.confirmNoTokensFile
        let isJoining = hasLostData || (isNew || isRising) && !hasTokensFile
        let committed = raft.configuration(at: raft.commit)
        let isStored = committed.index <= raft.durable && committed.membership.roster.requiresTokens(raft.id)

        let needsTokens = hasJoinedClosed && !hasTokensFile || isJoining && hasTokens
        hasJoinedClosed = needsTokens && !areTokensGone && !isStored
        requiresTokens = hasJoinedClosed || roster.requiresTokens(raft.id)
        let knowsPeers = peers.allSatisfy { $0.report?.protection != nil || roster[$0.id] != nil }
        if raft.log.lastIndex > .zero, knowsPeers { isNew = false }
    }

    /// A node with a tokens file needs no requirement file, so that an operator can disable authentication by
    /// restarting it without `--tokens`.
    mutating func updateRequirementFile(_ effects: inout [Effect]) {
        let isNeeded = hasJoinedClosed && !hasTokensFile
        guard isNeeded != hasRequirementFile else { return }
        hasRequirementFile = isNeeded
        effects.append(.storeRequirementFile(isNeeded))
    }

    var announced: ProtectionReport {
        var report = report
        if hasJoinedClosed { report.options.insert(.requiresTokens) }
        return report
    }
}

extension [ProtectionReport?] {
    /// Whether every one of these members has reported that it has no tokens file.
    var confirmNoTokensFile: Bool { allSatisfy { $0?.options.contains(.tokensFile) == false } }
}

extension Roster {
    func requiresTokens(_ node: NodeID) -> Bool {
        self[node]?.protection.contains(.requiresTokens) == true
    }
}
