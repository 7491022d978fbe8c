// The nodes that an operator has named, which a certificate may admit to a cluster with tokens (rule 30).
public import RaftCore
internal import RastKeyValue
internal import RastWire

extension Replica {
    /// Whether this node decides about new members, and the CA's certificate is not enough for one.
    ///
    /// With `--peer-allow-name`, only the certificates with such a name get this far.
    public var admitsOnlyNamedNodes: Bool {
        let own = protection.report.options
        let hasTokens = store.tokens != nil || own.union(raft.membership.roster.protection).hasTokens
        return raft.leadership != nil && hasTokens && !own.contains(.peerNames)
    }

    /// The peer URLs of the members, including those that have not started yet, and those in `--peers`.
    public var namedNodes: [(id: NodeID, url: String)] {
        let listed = settings.namedURLs.filter { !refusesAsRemoved($0.id) }
        return raft.membership.roster.records.map { ($0.id, $0.urls.peer) } + listed
    }

    /// Whether a node cannot join with this id, because an operator has removed it.
    public func refusesAsRemoved(_ id: NodeID?) -> Bool {
        !settings.joinsByItself && raft.membership.roster.removed.contains { $0 == id }
    }
}
