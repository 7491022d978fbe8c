// Files that a running node has lost: the warning, and the last check before a stop (rule 33).
internal import RaftCore
internal import RastJournal
internal import RastReplica

extension Service {
    /// Whether a start would lack data that this process has in memory.
    public var hasLostFiles: Bool { scrubber.hasLostFiles || journal.failure?.reason == .absent }

    /// Begins to look for lost files.
    public mutating func checkFiles() { scrubber.checkPresence() }

    /// Whether this node is looking for lost files, or replacing them.
    public var isSecuringFiles: Bool {
        journal.isOpen && replica.mayScrub && (scrubber.isCheckingPresence || scrubber.hasLostFiles)
    }

    var lostFilesWarning: NodeWarning? {
        guard hasLostFiles else { return uncheckedFilesWarning }
        let (fact, hasFailed) = ("Files of node \(node) were deleted or moved.", journal.failure != nil)
        let code: NodeWarning.Code = hasFailed ? .diskFailed : .corrupted
        let step = hasFailed ? "It cannot recreate them." : "It is recreating them from memory."
        let isAlone = replica.raft.membership.all == [node]
        let backup =
            isAlone
            ? "The only copy of the data is in its memory: take a backup before you stop it."
            : "Unless a majority is healthy, take a backup from this node before you stop it."
        let restart = isAlone ? " Then restore that backup." : " Then start it with an empty data directory."
        return NodeWarning(
            code, node, fact, "\(step) \(backup)\(hasFailed ? restart : "")",
            command: "rast backup FILE --consistency local" + (isAlone ? "" : " --endpoints URL"))
    }

    private var uncheckedFilesWarning: NodeWarning? {
        scrubber.uncheckedFile.map { finding in
            NodeWarning(
                .corrupted, node, "Node \(node) cannot check that its files still exist: \(finding).",
                "Check its disk and the permissions of its data directory. Take a backup before you stop it."
            ).onceLasting
        }
    }
}
