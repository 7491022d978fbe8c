// Warns of a cluster that lacks the tokens it needs, or that nobody can administer (rule 39).
internal import RaftCore
package import RastKeyValue
internal import RastWire

extension Replica {
    var accessWarnings: [NodeWarning] {
        // An outdated store may lack the tokens.
        guard knownLeader != nil, appliedTerm == raft.term else { return [] }
        return [refusedClients, missingAuthentication, missingAdmin].compactMap { $0 }
    }

    /// Health probes pass at a closed node, so nothing else would show that its clients fail.
    private var refusedClients: NodeWarning? {
        guard gauges.hasRefusedClients, store.tokens == nil else { return nil }
        return NodeWarning(
            .clientsRefused, raft.id,
            "Node \(raft.id) has no tokens, and has refused clients on other machines or behind a proxy.",
            "To serve them, create tokens, or restart the node with --insecure.")
    }

    /// If another member authenticates clients, the comparison of the members reports this one.
    private var missingAuthentication: NodeWarning? {
        let all = raft.membership.roster.protection.union(protection.report.options)
        guard protection.report.options.contains(.tls), store.tokens == nil, !all.hasTokens,
            !all.contains(.clientCertificates)
        else { return nil }
        return NodeWarning(
            .lessProtected, nil,
            "The cluster uses TLS, but does not authenticate clients: it serves only local ones, or with "
                + "--insecure anyone, and they can read and write all keys.",
            "If the cluster had tokens before, it has lost its data and you should restore a backup. "
                + "Otherwise create an admin token.",
            command: "rast token create root --admin --to root.token")
    }

    private var missingAdmin: NodeWarning? {
        guard let wallClock, store.tokens != nil || protection.fileTokens != nil else { return nil }
        // Another member's file may have an admin.
        let hashes = contacts.all.compactMap { $0.report?.protection?.fileHash }
        guard hashes.allSatisfy({ $0.isEmpty || $0 == protection.report.fileHash }),
            protection.fileTokens != nil || !protection.report.options.contains(.tokensFile)
        else { return nil }
        let now = Timestamp(seconds: Int(wallClock / 1_000))
        let hasAdmin = [store.tokens, protection.fileTokens].contains { set in
            set?.tokens.contains { token in
                // The cluster's entry overrides that of a file.
                token.isAdmin && (store.tokens?.token(withHash: token.hash) ?? token).isValidAdmin(at: now)
            } == true
        }
        if hasAdmin { return nil }
        return NodeWarning(
            .noAdminToken, nil, "There is no valid admin token, so tokens and members cannot be changed.",
            "Create an admin token in a tokens file, and pass that file to a node with --tokens.",
            command: "rast token create rescue --admin --file FILE --to rescue.token")
    }
}

extension AccessToken {
    package func isValidAdmin(at now: Timestamp) -> Bool {
        isAdmin && origin != .revoked && expires.map { now < $0 } ?? true
    }
}
