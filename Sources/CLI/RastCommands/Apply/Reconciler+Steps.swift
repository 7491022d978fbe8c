// Executes a single step of `rast apply`.
internal import RastApplyPlan
internal import RastClientCore
internal import RastProgramSupport
internal import RastSystem

extension Reconciler {
    mutating func execute(_ step: ApplyStep, _ observed: ObservedCluster) throws {
        switch step {
        case .update(let planned, let update):
            try onHost(of: planned, for: step) { try $0.perform(update, of: planned, on: $1, observed) }
            // If the restart takes the cluster down, the next plan would restart the others without waiting.
            if update.activation == .restart, observed.member(planned.id)?.role == .voter {
                printLine("==> \(ApplyStep.awaitReady(planned))")
                try execute(.awaitReady(planned), observed)
            }
        case .stop(let node): try onHost(of: node, for: step) { _, host in try host.stop() }
        case .addMember(let planned):
            let node = directory.node(planned)
            let member = PlannedMember(
                id: UInt64(node.id), endpoint: try Endpoint(node.url), peer: try Endpoint(node.peerURL))
            var members = MembersClient(probe.client(as: directory.root.secret))
            _ = try members.send(.post, body: member.body(role: node.isVoter ? "voter" : "learner"))
            memberAddedAt = monotonicNanoseconds()
        case .removeMember(let node):
            var members = MembersClient(probe.client(as: directory.root.secret))
            _ = try members.send(.delete, "/\(node.id)")
        case .rotateRoot: try rotate(.root)
        case .rotateBackup: try rotate(.backup)
        case .saveContext: try context.save()
        case .awaitLeader: try waitForLeader(observed)
        case .awaitStart(let node):
            try wait(orFail: "Node \(node.id) is not running at \(node.url)") { observed, _ in
                observed.responding.contains(node.id)
            }
        case .awaitReady(let node):
            try wait(for: directory.node(node), orFail: "Node \(node.id) did not become ready") {
                observed, _ in
                observed.isSettled(node)
            }
        }
    }

    private mutating func rotate(_ kind: TokenRotation.Kind) throws {
        try TokenRotation(kind: kind, probe: probe).perform()
        try wait(orFail: "An earlier \(kind) token still works") { observed, probe in
            try observed.availability == .serving && !TokenRotation(kind: kind, probe: probe).isNeeded()
        }
    }

    private mutating func onHost(
        of node: DesiredCluster.Node, for step: ApplyStep, _ change: (inout Self, ManagedHost) throws -> Void
    ) throws {
        do {
            let host = try fleet.connect(to: node.host).get()
            try change(&self, host)
        } catch let failure as WaitFailure {
            throw failure
        } catch {
            guard let host = step.hostToSkipOnFailure else { throw StartFailure("\(node.host): \(error)") }
            printLine("    This step failed. Continuing without \(host).")
            fleet.skip(host, after: .failed("\(error)"))
        }
    }

    private mutating func perform(
        _ update: HostUpdate, of planned: DesiredCluster.Node, on host: ManagedHost,
        _ observed: ObservedCluster
    ) throws {
        let node = directory.node(planned)
        let files =
            update.activation == .reload ? directory.files(of: node) : startFiles(of: node, update, observed)
        // The options may need the new program, even if this update does not install it yet.
        let package = observed.hosts[planned.host]?.missingPackage == nil ? nil : fleet.package
        try host.prepare(update, of: node, files: files, package: package)
        // In this order, an interruption neither hides a start nor makes the host look reinstalled.
        if !desired.hasRun {
            if let state = observed.hosts[planned.host], state.origin != .directory, state.data == nil {
                try host.claim()
            }
            try recordStart(of: planned)
        }
        let isWatched = ApplyStep.update(planned, update).reliesOnQuorum
        let invocation = isWatched ? try host.invocation() : nil
        try host.perform(update, of: node, files: files)
        guard update.activation != .reload else { return }
        try waitForService(of: planned, on: host, watchesWrites: isWatched)
        if let invocation, observed.member(planned.id)?.isReady == true {
            wasStopForced = try host.hasStoppedWhileNeeded(invocation)
        }
    }

    /// A starting node dials the addresses in `peers`. Members that are yet to be renamed have no certificate
    /// for their new names, so the node starts with their current addresses. A later step corrects the file.
    private func startFiles(
        of node: ClusterNode, _ update: HostUpdate, _ observed: ObservedCluster
    ) -> [NodeFile] {
        var options = node.options
        var voters = directory.layout.nodes.filter(\.isVoter).map { voter in
            let current = observed.members.first { $0.id == voter.id && $0.id != node.id && $0.isReady }
            return (
                id: voter.id,
                url: current.flatMap { $0.url.hasPrefix("https:") ? $0.url : nil } ?? voter.peerURL
            )
        }
        if update.joinsAsSoleVoter {
            voters += observed.members.filter { $0.role == .voter && $0.id != node.id }.map {
                ($0.id, $0.url)
            }
        }
        if node.isVoter {
            options.setList("peers", to: voters.map { "\($0.id)=\($0.url)" })
        } else {
            options.setList("join", to: voters.map(\.url))
        }
        return directory.files(of: node).map {
            $0.name == "rast.json" && options != node.options
                ? NodeFile(name: $0.name, bytes: options.text) : $0
        }
    }
}
