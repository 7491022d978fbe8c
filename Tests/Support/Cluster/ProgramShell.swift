// A shell with a cluster, for tests of commands that run programs.

/// Runs `body` in a shell whose `await` repeats a command until it succeeds, within the limit of
/// `run`.
package func withProgramShell(nodes: Int = 1, _ body: (ShellSession, TestCluster) throws -> Void) throws {
    try withCluster(of: nodes, isStarted: false) { cluster in
        if nodes > 1 { try cluster.authenticatePeers() }
        try cluster.start()
        try cluster.ready()
        _ = try cluster.newLeader()
        let shell = try ShellSession()
        shell.profile = """
            export RAST_ENDPOINTS=\(cluster.urls.joined(separator: ","))
            await() { until "$@" >/dev/null 2>&1; do sleep 0.03; done; }
            put() { rast put "$@" --timeout 30s >/dev/null; }
            trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
            set -e
            """
        try body(shell, cluster)
    }
}
