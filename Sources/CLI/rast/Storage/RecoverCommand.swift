// `rast recover`: makes a new cluster of one member, after its majority is lost or its files are corrupted.
internal import ArgumentParser
internal import RaftCore
internal import RastCommands
internal import RastJSON
internal import RastJournal
internal import RastKeyValue
internal import RastServer
internal import RastService
internal import RastStorage
internal import RastWire

struct RecoverCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Create a new cluster from a surviving node or corrupted files.",
        discussion: """
            Without --yes, only reports what the stopped node contains and what may be lost. Run it on every \
            surviving node and choose the one whose last entry has the highest term, using the index to \
            break ties.

            With --yes, that node becomes the only member of a new cluster, which rejects the old members. \
            The old data is saved in DIR/before-recovery-N. If the recovery is interrupted, run it again; \
            the node cannot start until then.

            If files are corrupted, only the data before the first gap is kept by default.

            Manual: docs/operations/recovery.md

            EXAMPLES:
              rast recover --data data/1
              rast recover --data data/1 --yes
              rast recover --data data/1 --yes --keep-after-gaps

            EXIT STATUS: 0 recovered, 1 not recovered, 2 invalid usage.
            """)

    @Option(help: .value("dir", "The surviving node's data directory."), completion: .directory)
    var data: String

    @Flag(help: "Accept the possible data loss and perform the recovery.")
    var yes = false

    @Flag(help: "Also keep the valid data after gaps. The result may be a state that never existed.")
    var keepAfterGaps = false

    @Option(help: "text: a report with advice; json: one object.")
    var output = OutputFormat.text

    func run() throws {
        let survivor = try SurvivorDirectory(at: data)
        let kept = keepAfterGaps ? survivor.contents.salvaged : survivor.contents.intact
        let findings = findings(about: survivor, keeping: kept)
        if output == .text {
            for line in report(of: survivor, keeping: kept) { try writeLine(line) }
        } else if kept == nil || !yes {
            try writeOutput(JSONWriter.line(findings))
        }
        guard let kept else {
            throw failed("Nothing was changed. No complete state is left: add --keep-after-gaps.")
        }
        guard yes else {
            throw failed(
                "Nothing was changed. Stop all other members and run this command on each. Then add "
                    + "--yes on the node whose last entry has the highest term, using the index to break "
                    + "ties.")
        }
        // Clients may have seen later revisions than this node has.
        let highest = survivor.contents.salvaged.store.revision
        let half = (Revision.largest.rawValue - highest.rawValue) / 2
        let bump = min(half, RestoreCommand.automaticBump(after: highest, most: half))
        let revision = Revision(highest.rawValue + bump)
        let cluster = ClusterID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max))
        try survivor.rewrite(kept.store, as: cluster, revision: revision)
        RestoreCommand.warnIfAheadOfClock(revision)
        if output == .json {
            let result = JSONWriter.line {
                findings(&$0)
                $0.field("newCluster", "\(cluster)")
                $0.field("newRevision", revision.rawValue)
                $0.field("copy", survivor.copyPath)
            }
            return try writeOutput(result)
        }
        try writeLine(
            """

            Node \(survivor.node) is the only member of the new cluster \(cluster), at revision \(revision).
            A copy of the old data is in \(survivor.copyPath).
            \(RestoreInstructions.clientAdvice)
            Empty the directories of the other nodes, and start all with the same --peers as before.
            """)
        if let installed = InstalledNode(data: data) { return try writeLine("  \(installed.startCommand)") }
        let protection = kept.members?.roster.protection ?? []
        let options = protection.forMultipleMembers(hasTokens: kept.store.tokens != nil).serveOptions
        try writeLine(
            """
            Or start this node without --peers, and then new members with empty directories:
              rast serve --id \(survivor.node) --data \(shellQuoted(data)) --listen HOST:PORT\(options)
              rast serve --join URL --role voter --data DIR --listen HOST:PORT\(options)
            \(protection.advice(hasTokens: kept.store.tokens != nil))
            Then give this node --join too, so that it starts no empty cluster if it loses its disk.
            """)
        let hasOnlyCertificates =
            protection.intersection([.peerTLS, .peerNames, .peerSecret, .insecurePeers]) == .peerTLS
        guard hasOnlyCertificates, kept.store.tokens != nil || protection.hasTokens else { return }
        try writeLine(
            """
            The cluster has tokens, so each new member waits until you name it:
              rast members add ID --url MEMBER_URL --role voter
            """)
    }

    /// The fields of the report in JSON. Without a complete state, it has no `keys` and no `revision`.
    private func findings(
        about survivor: SurvivorDirectory, keeping kept: Survivor.AppliedState?
    ) -> (inout JSONWriter) -> Void {
        let (contents, node, cluster) = (survivor.contents, survivor.node, "\(survivor.cluster)")
        let last = (kept ?? contents.salvaged).last
        return { json in
            json.field("node", node.rawValue)
            json.field("cluster", cluster)
            json.field("term", last.term.rawValue)
            json.field("index", last.index.rawValue)
            json.field("keys", kept?.store.count)
            json.field("revision", kept?.store.revision.rawValue)
            json.field("voter", !contents.wasCatchingUp && kept?.members?.isVoter(node) != false)
            json.array("otherMembers", (kept?.members?.all ?? []).filter { $0 != node }) {
                $0.field(nil, $1.rawValue)
            }
            json.field("corruption", contents.corruption.map { "\($0)" })
            json.objects("gaps", contents.gaps) {
                $0.field("lost", text(of: $1.lost))
                $0.field("entriesBehind", $1.entries)
                $0.field("keysBehind", $1.keys)
            }
        }
    }

    private func report(of survivor: SurvivorDirectory, keeping kept: Survivor.AppliedState?) -> [String] {
        let contents = survivor.contents
        let title = "\(data): node \(survivor.node) of cluster \(survivor.cluster)"
        let last = (kept ?? contents.salvaged).last
        let position = "Its last entry has term \(last.term) and index \(last.index)."
        guard let kept else { return [title, position] + report(gapsIn: survivor) }
        var lines = [
            "\(title), \(keyCount(UInt64(kept.store.count))) at revision \(kept.store.revision)",
            position,
        ]
        let others = (kept.members?.all ?? []).filter { $0 != survivor.node }.map(\.description)
        if !others.isEmpty { lines.append("The other members were: \(others.joined(separator: ", ")).") }
        lines.append("Writes after revision \(kept.store.revision) may be missing, even acknowledged ones.")
        if case .rows = contents.gaps.first?.lost, keepAfterGaps {
            lines.append("Older keys are missing too, because the snapshot is corrupted.")
        }
        if let commit = contents.commit, kept.last.index > commit {
            lines.append("Entries after index \(commit) are not known to be committed. They are kept.")
        }
        if contents.wasCatchingUp || kept.members?.isVoter(survivor.node) == false {
            lines.append("This node was not a voter, so it may be far behind.")
        }
        return lines + report(gapsIn: survivor)
            + ["The watch history and the responses for idempotency keys are not kept."]
    }

    private func report(gapsIn survivor: SurvivorDirectory) -> [String] {
        let contents = survivor.contents
        var lines = contents.corruption.map { ["Startup check: \($0)."] } ?? []
        for (number, gap) in contents.gaps.enumerated() {
            let entries = gap.entries == 1 ? "1 valid entry" : "\(gap.entries) valid entries"
            let keys = keyCount(UInt64(gap.keys))
            lines.append("Gap \(number + 1): \(text(of: gap.lost)). After it: \(entries), \(keys).")
        }
        if !contents.gaps.isEmpty, !survivor.movedFiles.isEmpty {
            lines.append("Earlier starts have moved corrupted files away. To read them too, first run:")
            lines += survivor.movedFiles.map { "  cp -p \(shellQuoted($0.kept)) \(shellQuoted($0.original))" }
        }
        guard contents.gaps.contains(where: { $0.entries + $0.keys > 0 }) else { return lines }
        let all = keyCount(UInt64(contents.salvaged.store.count))
        return lines + [
            keepAfterGaps
                ? "The data after the gaps is kept."
                : "The data after the gaps is not kept. --keep-after-gaps keeps it, which gives \(all).",
            "That state may never have existed. A key may be missing or have an old value, a deleted key may",
            "be back, and a conditional write, counter or lease after a gap may have another result.",
        ]
    }

    private func text(of lost: Survivor.Gap.LostPart) -> String {
        switch lost {
        case .rows(let position): return "the keys in a part of the snapshot are lost (\(position))"
        case .entries(let indexes, let next):
            return lostText(indexes) + (next.map { " (before \($0))" } ?? " (the end of the log)")
        }
    }
}

/// Names lost entries.
func lostText(_ indexes: ClosedRange<LogIndex>) -> String {
    let (first, last) = (indexes.lowerBound, indexes.upperBound)
    return first == last ? "entry \(first) is lost" : "entries \(first) to \(last) are lost"
}
