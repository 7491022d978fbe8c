// A new node inherits the requirement for tokens from the other members (rule 39).
internal import RaftCore
public import RastKeyValue
public import RastWire

/// Decides whether a node must refuse clients without a token, though it may know no token itself.
public struct OwnProtection: Sendable {
    /// The host keeps it current.
    public var report = ProtectionReport()
    /// The content of `--tokens`. The host keeps it current.
    public var fileTokens: TokenSet?
    /// The node has the files of `rast init`, so advice names that command. The host sets it.
    public var isFromInit = false
    public private(set) var requiresTokens = false
    /// This node started with an empty log, and still lacks entries or the protection of a peer.
    private var isNew: Bool
    /// This node came with an empty disk to members that require tokens, and its log does not say so yet.
    private var hasJoinedClosed: Bool
    /// Whether the data directory has the file that preserves `hasJoinedClosed` across restarts.
    private var isMarked: Bool

    init(isLogEmpty: Bool, isMarked: Bool) {
        isNew = isLogEmpty
        hasJoinedClosed = isMarked
        self.isMarked = isMarked
    }

    private var hasTokensFile: Bool { report.options.contains(.tokensFile) }

    /// Members that were there before keep serving, so that a cluster can get tokens node by node.
    ///
    /// - Parameters:
    ///   - raft: this node's consensus state.
    ///   - roster: the latest known roster, which may be uncommitted or reported by a peer.
    ///   - peers: the other members.
    ///   - hasLostData: whether this node is rejoining after the loss of its data.
    ///   - isRising: whether this node is a learner that will be promoted.
    mutating func update(in raft: Raft, roster: Roster, peers: [Contact], hasLostData: Bool, isRising: Bool) {
        let reports = peers.map { $0.report?.protection?.options }
        let hasTokens = roster.protection.hasTokens || reports.contains { $0?.hasTokens == true }
        let isOpen = !roster.protection.hasTokens && reports.allSatisfy { $0?.contains(.tokensFile) == false }
        let isJoining = hasLostData || (isNew || isRising) && !hasTokensFile
        let committed = raft.configuration(at: raft.commit)
        let isStored = committed.index <= raft.durable && committed.membership.roster.requiresTokens(raft.id)

        let needsTokens = hasJoinedClosed && !hasTokensFile || isJoining && hasTokens
        hasJoinedClosed = needsTokens && !isOpen && !isStored
        requiresTokens = hasJoinedClosed || roster.requiresTokens(raft.id)
        // The first entry can lack the record of a founder with tokens, and arrive before its report.
        let knowsPeers = peers.allSatisfy { $0.report?.protection != nil || roster[$0.id] != nil }
        if raft.log.lastIndex > .zero, knowsPeers { isNew = false }
    }

    /// A node with a tokens file needs no mark. If it restarts without that file, it uses its own options.
    mutating func markDirectory(_ effects: inout [Effect]) {
        let needsMark = hasJoinedClosed && !hasTokensFile
        guard needsMark != isMarked else { return }
        isMarked = needsMark
        effects.append(.storeTokensMark(needsMark))
    }

    var announced: ProtectionReport {
        var report = report
        if hasJoinedClosed { report.options.insert(.requiresTokens) }
        return report
    }
}

extension Roster {
    func requiresTokens(_ node: NodeID) -> Bool {
        self[node]?.protection.contains(.requiresTokens) == true
    }
}
