// Finds the situations in which `rast apply` must not change anything.

struct SafetyChecks {
    typealias Node = DesiredCluster.Node

    let desired: DesiredCluster
    let observed: ObservedCluster

    func run() throws(ApplyRefusal) {
        for (node, host) in reached(desired.nodes + desired.formerNodes) where isOurs(host) {
            try checkRevision(of: host, for: node)
        }
        if desired.isReplaced(by: observed) { throw replacedCluster }
        for (node, host) in reached(desired.nodes) {
            try checkOwner(of: host, for: node)
            try checkMove(of: node, to: host)
        }
        try checkSingleCluster()
        if desired.managesHosts, observed.availability == .down { try checkFirstStart() }
        for (node, host) in reached(desired.nodes) { try checkProgram(on: host, for: node) }
        try checkReleases()
        if let refusal = NetworkCheck(desired, observed).refusal { throw refusal }
    }

    func reached(_ nodes: [Node]) -> [(node: Node, host: ObservedHost)] {
        nodes.compactMap { node in observed.hosts[node.host].map { (node, $0) } }
    }

    func isOurs(_ host: ObservedHost) -> Bool {
        host.origin == .directory || host.data != nil && host.data?.cluster == observed.clusterID
    }

    private var undo: String { "`rast init \(desired.path) --undo`" }

    private func checkProgram(on host: ObservedHost, for node: Node) throws(ApplyRefusal) {
        guard let change = host.missingPackage else {
            if host.hasProgram { return }
            throw ApplyRefusal(
                .missingProgram,
                "The rast package is not installed on \(node.host). Add --package FILE.deb.")
        }
        if change.fitsHost { return }
        throw ApplyRefusal(
            .wrongArchitecture,
            "This package is for \(change.architecture), but \(node.host) needs the one for "
                + "\(change.hostArchitecture). If the hosts have different architectures, install the "
                + "packages yourself, one host at a time, and omit --package.")
    }

    /// Only consecutive releases can run in one cluster. A node that is the only one can skip any number.
    private func checkReleases() throws(ApplyRefusal) {
        guard desired.nodes.count > 1 || observed.members.count > 1 else { return }
        for (node, host) in reached(desired.nodes) where host.isRunning {
            guard let change = host.missingPackage, change.skipsRelease else { continue }
            throw ApplyRefusal(
                .skippedRelease,
                "The package would \(change) on \(node.host), which skips a release while nodes are running. "
                    + "Apply one release at a time. Or take a backup, run `sudo systemctl stop rast` on "
                    + "every host, and repeat this command: see docs/operations/upgrade.md.")
        }
    }

    private func checkRevision(of host: ObservedHost, for node: Node) throws(ApplyRefusal) {
        if let revision = host.revision {
            if desired.revisions.contains(revision) { return }
            throw ApplyRefusal(
                .outdatedDirectory,
                "\(desired.path) is outdated: \(node.host) was updated from another copy of the directory "
                    + "(revision \(revision)). Use that copy. If it is lost, delete /etc/rast/applied on "
                    + "each host.")
        }
        // On a host that was set up by hand, unfamiliar credentials or peers may be the newer ones.
        var guarded = ["tokens.json", "ca.pem", "node\(node.id).pem"]
        let knownIDs = (desired.nodes + desired.formerNodes).map(\.id)
        if host.hasOtherPeers, observed.members.contains(where: { !knownIDs.contains($0.id) }) {
            guarded.append("rast.json")
        }
        guard let file = host.editedFiles.first(where: guarded.contains) else { return }
        throw ApplyRefusal(
            .outdatedDirectory,
            "\(desired.path) may be outdated: it has never contained the \(file) that is on \(node.host). "
                + "Use the latest copy of the directory. Otherwise, copy that file into the directory and "
                + "run `rast init \(desired.path) --update`, or delete the file on the host.")
    }

    private func checkOwner(of host: ObservedHost, for node: Node) throws(ApplyRefusal) {
        guard let data = host.data else {
            guard host.origin == .directory, host.isRunning,
                let other = host.configuredID.flatMap(desired.node),
                other.id != node.id, observed.hosts[other.host]?.configuredID == other.id
            else { return }
            throw ApplyRefusal(
                .occupiedHost,
                "\(node.host) already runs \(other), and each node needs its own host. Correct the hosts "
                    + "with `rast init \(desired.path) --update HOSTS`.")
        }
        let discard = "If the data is no longer needed, stop rast on that host and move \(data.path) aside."
        if isOurs(host), data.node != node.id {
            throw ApplyRefusal(
                .occupiedHost,
                "\(node.host) holds the data of node \(data.node), but should run node \(node.id). Revert "
                    + "the update with \(undo), and list the hosts again. To rename a host, list it as "
                    + "OLD=NEW. \(discard)")
        }
        let mayAdopt = host.origin == .standalone && data.node == node.id && observed.availability == .down
        if !isOurs(host), !mayAdopt {
            let wayOut =
                desired.hasRun || observed.availability != .down
                ? "If it is the wrong host, revert the update with \(undo)."
                : "To grow a single node, create a new directory with `rast init`, and list its host first."
            throw ApplyRefusal(
                .occupiedHost,
                "\(node.host) holds the data of another cluster (as node \(data.node)). \(wayOut) \(discard)")
        }
        if data.isMisplaced {
            throw ApplyRefusal(
                .missingData,
                "\(node.host) keeps its data in \(data.path), but node\(node.id)/rast.json specifies another "
                    + "path. Correct \"data\" in that file, or stop the node and move its data.")
        }
    }

    /// A second process with a member's id could vote twice.
    private func checkMove(of node: Node, to host: ObservedHost) throws(ApplyRefusal) {
        guard let member = observed.member(node.id), member.url != node.url else { return }
        let runsElsewhere = member.isReady && (!host.isRunning || host.data == nil)
        guard runsElsewhere || host.data == nil && member.role == .voter else { return }
        throw ApplyRefusal(
            .missingData,
            "Node \(node.id) is at \(member.url), and \(node.host) is a different or reinstalled machine. "
                + "Stop the node and move its data there, or run \(undo) and list \(node.host) as a new host."
        )
    }

    private func checkSingleCluster() throws(ApplyRefusal) {
        // New voters that were started too early have formed their own cluster beside the former nodes.
        let running = reached(desired.formerNodes).filter { node, host in
            observed.availability == .serving && !observed.isRestored
                && observed.clusterID != desired.clusterID
                && host.origin == .directory && host.isRunning && host.configuredID == node.id
                && desired.node(node.id) == nil
        }
        var owners = (reached(desired.nodes) + running).compactMap { node, host in
            host.data.map { (name: node.host, cluster: $0.cluster) }
        }
        if let cluster = observed.clusterID { owners.append(("the leader", cluster)) }
        guard owners.contains(where: { $0.cluster != owners[0].cluster }) else { return }
        let list = owners.map { "\($0.name): \($0.cluster)" }.joined(separator: ", ")
        throw ApplyRefusal(
            .occupiedHost,
            "The hosts hold data of different clusters (\(list)). Stop rast on the hosts with the unwanted "
                + "data, and move their data directories aside. After a restore, keep only the restored data."
        )
    }
}
