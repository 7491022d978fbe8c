// Follows a host's service through a start or restart.
internal import RastProgramSupport

extension ManagedHost {
    enum ServicePhase { case stopping, starting, running, failed }

    /// Succeeds while a start or restart is queued or in progress.
    static let hasJob = "systemctl list-jobs --no-legend rast.service | grep -q start"

    static func journalCommand(lines: Int) -> String {
        "journalctl --unit rast --lines \(lines) --output cat --no-pager --quiet"
    }

    /// Between the automatic restarts after a failure, the service is activating, but has no job.
    func servicePhase() throws(StartFailure) -> ServicePhase {
        let facts = try shell.words(
            "if \(Self.hasJob); then echo job; fi; systemctl show --value -p ActiveState rast")
        if facts.contains("job") { return facts.contains("deactivating") ? .stopping : .starting }
        return facts.contains("active") ? .running : .failed
    }

    func journal(lines: Int) throws(StartFailure) -> String {
        try shell.text("\(Self.journalCommand(lines: lines)) || true")
    }

    /// Identifies the service's current process in the journal.
    func invocation() throws(StartFailure) -> String { try shell.text("echo \(Self.invocationID)") }

    /// Whether that process stopped although the leader had answered that the quorum needs it.
    func hasStoppedWhileNeeded(_ invocation: String) throws(StartFailure) -> Bool {
        try shell.words(
            """
            journalctl _SYSTEMD_INVOCATION_ID=\(scriptQuoted(invocation)) -n 200 --output cat --no-pager |
                grep -q 'this node stops though the quorum needs this node' && echo needed || true
            """) == ["needed"]
    }
}
