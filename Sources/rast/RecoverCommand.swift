// `rast recover`: makes a new cluster of one surviving member, after its majority is lost.
internal import ArgumentParser
internal import RaftCore
internal import RastKeyValue
internal import RastServer
internal import RastWire

struct RecoverCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Create a new cluster from a survivor, after a majority is lost.",
        discussion: """
            Without --yes, it reports what the stopped node holds and what may be missing, and changes \
            nothing. Run it on all survivors, and choose the one whose last entry has the highest term, and \
            then the highest index.

            With --yes, the node becomes the only member of a cluster with a new id, so that the old members \
            cannot return. The old data stay in DIR/before-recovery-N. After an interruption no node starts \
            there, and the same command completes the recovery.

            EXAMPLES:
              rast recover --data data/1
              rast recover --data data/1 --yes

            EXIT STATUS: 0 done, 1 not done, 2 usage.
            """)

    @Option(help: ArgumentHelp("The survivor's data directory.", valueName: "dir"), completion: .directory)
    var data: String

    @Flag(help: "Accept the possible loss, and change the directory.")
    var yes = false

    func run() throws {
        let survivor = try SurvivorDirectory(at: data)
        for line in report(of: survivor) { try writeLine(line) }
        guard yes else {
            throw failed("Nothing was changed. Stop all other members, and repeat this with --yes.")
        }
        // Clients may have seen later revisions than this node has.
        let half = (Revision.largest.rawValue - survivor.store.revision.rawValue) / 2
        let bump = min(half, RestoreCommand.automaticBump(after: survivor.store.revision, most: half))
        let revision = Revision(survivor.store.revision.rawValue + bump)
        let cluster = ClusterID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max))
        try survivor.rewrite(as: cluster, revision: revision)
        try writeLine(
            """

            Node \(survivor.node) is the only member of the new cluster \(cluster), at revision \(revision).
            A copy of the old data is in \(survivor.copyPath).
            Start it without --peers, and then new members with empty directories:
              rast serve --id \(survivor.node) --data \(shellWord(data)) --listen HOST:PORT
              rast serve --join URL --role voter --data DIR --listen HOST:PORT
            Then give this node --join too, so that it starts no empty cluster if it loses its disk.
            """)
    }

    private func report(of survivor: SurvivorDirectory) -> [String] {
        let last = survivor.last
        var lines = [
            "\(data): node \(survivor.node) of cluster \(survivor.cluster), "
                + "\(keyCount(UInt64(survivor.store.count))) at revision \(survivor.store.revision)",
            "Its last entry has term \(last.term) and index \(last.index).",
        ]
        let others = (survivor.members?.all ?? []).filter { $0 != survivor.node }.map(\.description)
        if !others.isEmpty { lines.append("The other members were: \(others.joined(separator: ", ")).") }
        lines.append(
            "Writes after revision \(survivor.store.revision) may be missing, even acknowledged ones.")
        if last.index > survivor.commit {
            lines.append(
                "Entries after index \(survivor.commit) are not known to be committed. They are kept.")
        }
        if let corruption = survivor.corruption { lines.append("The log is incomplete: \(corruption).") }
        if survivor.wasCatchingUp || survivor.members?.isVoter(survivor.node) == false {
            lines.append("This node was not a voter, so it may be far behind.")
        }
        return lines + ["The watch history and the responses for idempotency keys are not kept."]
    }
}
