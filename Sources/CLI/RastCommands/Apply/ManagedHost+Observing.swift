// Reads a host's files, service state and data identity, without changing them.
internal import RastApplyPlan
internal import RastClientCore
internal import RastProgramSupport

extension ManagedHost {
    /// A member that has a leader does not use these options.
    private static let peerOptions = ["peers", "join", "role"]
    /// The service's working directory.
    private static let stateFolder = "/var/lib/rast"

    /// `node` is the node that the host should run; nil for a former host.
    func observe(for node: ClusterNode?) throws(StartFailure) -> ObservedHost {
        var host = try serviceState()
        let options = try installedOptions()
        let stamp = try shell.words("cat \(Self.stampFile) 2>/dev/null || true")
        host.revision = stamp.first
        host.configuredID = options["id"].flatMap { Int($0) }
        let hasOurCA = try hashes(of: ["ca.pem"]).contains { $0.map(directory.knownHashes.contains) == true }
        if hasOurCA || host.revision.map(directory.desired.revisions.contains) == true {
            host.origin = .directory
        } else if !options.list("peers").isEmpty || !options.list("join").isEmpty {
            host.origin = .otherCluster
        }
        host.data = try data(at: (node?.options ?? options)["data"])
        guard let node else { return host }
        if host.data == nil, options["data"] != node.options["data"] {
            host.data = try data(at: options["data"])
            host.data?.isMisplaced = true
        }
        let files = directory.files(of: node)
        for (file, hash) in zip(files, try hashes(of: files.map(\.name))) where hash != file.hash {
            host.changedFiles.append(file.name)
            guard let hash, !stamp.contains(hash), !directory.knownHashes.contains(hash) else { continue }
            host.editedFiles.append(file.name)
        }
        host.changedFiles += try unreadable(files.filter { !host.changedFiles.contains($0.name) })
        let changed = node.options.names(differingFrom: options)
        let folder = directory.layout.installFolder
        host.changedOptions = changed.filter { !Self.peerOptions.contains($0) }.map {
            OptionChange(
                printable(Array($0.utf8)), from: options.shown($0, installedIn: folder),
                to: node.options.shown($0, installedIn: folder))
        }
        if host.isRunning, !host.isStarting { host.hasChangedSinceStart = try hasChangedSinceStart() }
        host.hasOtherPeers = changed.contains(where: Self.peerOptions.contains)
        if !changed.allSatisfy((Self.peerOptions + directory.reloadableOptions).contains) {
            host.needsRestart = true
        }
        return host
    }

    /// Asks the node from its own host, where no firewall is in the way.
    func isNodeReady() throws(StartFailure) -> Bool {
        let options = try installedOptions()
        guard let id = options["id"].flatMap({ Int($0) }),
            let node = try? ClusterLayout.node(id, options, in: shell.host)
        else { return false }
        let probe = "rast health --ready --endpoints \(scriptQuoted(node.url)) --timeout 2s"
        // The host may not know the CA of `tls-cert`, but a certificate can serve as its own trust anchor.
        let anchors = [installed("ca.pem")] + [options["tls-cert"]].compactMap { $0.map(scriptQuoted) }
        let attempts = (anchors.map { "\(probe) --cacert \($0)" } + [probe]).joined(separator: " || ")
        return try shell.words("if { \(attempts); } >/dev/null 2>&1; then echo ready; fi") == ["ready"]
    }

    private func serviceState() throws(StartFailure) -> ObservedHost {
        let facts = try shell.words(
            """
            command -v systemctl >/dev/null || { echo 'The host has no systemd: use --no-ssh.'; exit 1; }
            set +e
            exec 2>/dev/null
            command -v rast >/dev/null && echo program
            \(Self.hasJob) && echo starting
            systemctl is-active --quiet rast && echo running
            systemctl is-enabled --quiet rast && case $(systemctl is-enabled rast-backup.timer) in
                masked) echo enabled ;;
                enabled) systemctl is-active --quiet rast-backup.timer && echo enabled ;;
            esac
            for action in reload restart; do
                pending=$(cat \(Self.pendingPrefix).$action) && [ "$pending" = \(Self.invocationID) ] &&
                    echo $action
            done
            [ -z "$(ls /var/lib/rast-backups)" ] || echo backups
            """)
        var host = ObservedHost()
        host.hasProgram = facts.contains("program")
        host.isStarting = facts.contains("starting") && !facts.contains("running")
        host.isRunning = facts.contains("running") || host.isStarting
        host.isEnabled = facts.contains("enabled")
        host.needsReload = facts.contains("reload")
        host.needsRestart = facts.contains("restart")
        host.hasBackups = facts.contains("backups")
        return host
    }

    /// Whether the program or rast.json was replaced under the running node, other than by `rast apply`.
    private func hasChangedSinceStart() throws(StartFailure) -> Bool {
        try shell.words(
            """
            report() { echo changed; exit; }
            process=$(systemctl show --value -p MainPID rast)
            case $(readlink /proc/$process/exe) in */rast*' (deleted)') report; esac
            [ -f \(ClusterLayout.packageFolder)/rast.json ] || report
            started=$(date +%s -d "$(TZ=UTC systemctl show --value -p ExecMainStartTimestamp rast)")
            changed=\(Self.optionsChangeTime)
            [ "$changed" != "$(cat \(Self.optionsMarker) 2>/dev/null)" ] || exit 0
            [ ${changed%[.,]*} -le $started ] || report
            """) == ["changed"]
    }

    /// A missing or invalid file has no options, so all of them count as changed.
    private func installedOptions() throws(StartFailure) -> NodeOptions {
        let path = "\(ClusterLayout.packageFolder)/rast.json"
        let text = try shell.run("[ ! -e \(path) ] || cat \(path)")
        return (try? NodeOptions(text, from: path)) ?? NodeOptions()
    }

    /// A manual installation may have left a file with the right content but the wrong owner.
    private func unreadable(_ files: [NodeFile]) throws(StartFailure) -> [String] {
        let names = files.filter(\.isReadByNode).map(\.name)
        if names.isEmpty { return [] }
        let tests = names.enumerated().map { "as_node cat \(installed($1)) >/dev/null || echo \($0)" }
        let failed = try shell.words(([Self.serviceAccount] + tests).joined(separator: "\n"))
        return names.indices.filter { failed.contains("\($0)") }.map { names[$0] }
    }

    /// Nil for a missing file.
    private func hashes(of names: [String]) throws(StartFailure) -> [String?] {
        let hashes = try shell.words(
            """
            for file in \(names.map(installed).joined(separator: " ")); do
                if [ -f "$file" ]; then sha256sum <"$file"; else echo missing; fi
            done
            """
        ).filter { $0 != "-" }
        guard hashes.count == names.count else {
            throw StartFailure("Unexpected output from sha256sum: \(hashes.joined(separator: " "))")
        }
        return hashes.map { $0 == "missing" ? nil : $0 }
    }

    private func data(at option: String?) throws(StartFailure) -> ObservedHost.StoredData? {
        let path = option.map { $0.hasPrefix("/") ? $0 : "\(Self.stateFolder)/\($0)" } ?? Self.stateFolder
        let folder = scriptQuoted(path)
        let text = try shell.run("[ ! -e \(folder)/rast.json ] || cat \(folder)/rast.json")
        if text.isEmpty { return nil }
        let shown = shellQuoted(path)
        guard let identity = JSONValue(text), let cluster = identity["cluster"]?.bytes,
            let node = identity["node"]?.number
        else { throw StartFailure("\(shown)/rast.json is corrupted, so the owner of the data is unknown.") }
        var data = ObservedHost.StoredData(
            cluster: printable(cluster), node: Int(clamping: node), path: shown)
        data.hasSnapshot = try !shell.run("ls \(folder)/snapshot 2>/dev/null || true").isEmpty
        return data
    }
}
