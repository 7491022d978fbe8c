// Records the protection of each member, and warns about differences between them (rule 39).
public import RaftCore
internal import RastWire

extension MemberSurvey {
    /// The options for a further member.
    public var serveOptions: String {
        raft.membership.roster.protection.union(own.protection?.options ?? []).serveOptions
    }

    /// The members whose last report names a tokens file other than this node's.
    public var holdersOfOtherTokensFiles: [NodeID] {
        raft.membership.all.filter { id in
            guard id != raft.id, let hash = contacts[id]?.report?.protection?.fileHash else { return false }
            return !hash.isEmpty && hash != own.protection?.fileHash
        }
    }

    /// `isComplete`: all members have reported.
    func recordProtection(_ reports: [NodeReport], isComplete: Bool, in roster: inout Roster) {
        // Removing the last member with a tokens file must not open the others.
        let hasOpenMember = reports.contains {
            $0.protection?.options.hasTokens == false && !roster.requiresTokens($0.node)
        }
        let isOpen = isComplete && reports.map(\.protection).confirmNoTokensFile && hasOpenMember
        for record in roster.records {
            let report = reports.first {
                $0.node == record.id && !roster.supersedes($0.incarnation, of: $0.node)
            }
            let reported = report?.protection?.options
            var options = (reported ?? record.protection).union(
                record.protection.intersection(.requiresTokens))
            if isOpen || reported?.contains(.tokensFile) == true { options.remove(.requiresTokens) }
            if hasClusterTokens { options.insert(.requiresTokens) }
            roster[record.id]?.protection = options
        }
    }

    /// The warnings about members whose protection is known.
    func protectionWarnings(about members: Membership) -> [NodeWarning] {
        let reports = members.all.compactMap { id in
            (id == raft.id ? own : contacts[id]?.report)?.protection.map { (id: id, report: $0) }
        }
        var warnings = reports.compactMap {
            lack(of: $0.id, $0.report.options, beside: reports.map(\.report.options))
        }
        for (id, report) in reports where report.isFileRefused {
            let text =
                "Node \(id) failed to reload its tokens file, and is still using the previous tokens."
            warnings.append(NodeWarning(.tokensReloadFailed, id, text, "Fix the error shown in its log."))
        }
        let files = reports.filter { !$0.report.fileHash.isEmpty }
        guard files.contains(where: { $0.report.fileHash != files[0].report.fileHash }) else {
            return warnings
        }
        let hashes = files.map {
            "\(String(decoding: $0.report.fileHash.prefix(8), as: UTF8.self)) on node \($0.id)"
        }
        let text = "The members' tokens files differ: \(hashes.joined(separator: ", "))."
        let step = "Copy the same file to all nodes, or import it into the cluster."
        return warnings + [NodeWarning(.tokensDiffer, nil, text, step, command: "rast token import FILE")]
    }

    private func lack(of id: NodeID, _ options: Protection, beside all: [Protection]) -> NodeWarning? {
        let parts: [(text: String, fix: String, has: (Protection) -> Bool)] = [
            ("tokens", "add --tokens", { hasClusterTokens || $0.contains(.tokensFile) }),
            (
                "TLS for all clients",
                options.contains(.tls) ? "remove --allow-plain-http" : "add --tls-cert",
                { $0.contains(.tls) && !$0.contains(.plainHTTP) }
            ),
            ("client certificate check", "add --tls-client-ca", { $0.contains(.clientCertificates) }),
            ("audit log", "add --audit-log", { $0.contains(.auditLog) }),
            ("peer name check", "add --peer-allow-name", { $0.contains(.peerNames) }),
        ]
        var lacks = parts.filter { !$0.has(options) && all.contains(where: $0.has) }.map { ($0.text, $0.fix) }
        if options.contains(.insecurePeers),
            hasClusterTokens || all.contains(where: { !$0.contains(.insecurePeers) })
        {
            lacks.append(("peer authentication", "remove --insecure-peers"))
        }
        if lacks.isEmpty { return nil }
        return NodeWarning(
            .lessProtected, id,
            "Node \(id) is not fully protected: "
                + "it has no \(lacks.map(\.0).joined(separator: ", no ")).",
            "Restart it with these changes: \(lacks.map(\.1).joined(separator: ", ")).")
    }
}
