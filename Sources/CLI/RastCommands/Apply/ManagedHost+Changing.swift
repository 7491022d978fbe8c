// Installs the package and the files on a host, and controls its service.
internal import RastApplyPlan
internal import RastProgramSupport

extension ManagedHost {
    /// The package's default options must not replace the node's. Nor may the package restart the node: it
    /// would wait for the start, which can take any time, while the script holds the host's lock.
    private static let installPackage = """
        mkdir -p inert
        echo '#!/bin/sh' >inert/deb-systemd-invoke
        chmod +x inert/deb-systemd-invoke
        (umask 022; PATH=$PWD/inert:$PATH; dpkg --force-confold --install rast.deb)
        """

    /// Uploads all files, and validates them with the program and the user that will read them.
    func prepare(
        _ update: HostUpdate, of node: ClusterNode, files: [NodeFile], package: DebianPackage?
    ) throws(StartFailure) {
        if let package { try unpack(package.bytes) }
        // The package creates the user that owns the files. A running node keeps its program until the new
        // files have passed validation.
        if package != nil, update.activation == .start { try change(Self.installPackage, to: "install rast") }
        try stage(files, of: node, checkedBy: package == nil ? "rast" : "package/usr/bin/rast")
    }

    /// Marks an empty host as this cluster's, so that a later run can tell whether it was reinstalled.
    func claim() throws(StartFailure) { try shell.run(stampCommand(hashes: [])) }

    /// Installs and activates the prepared files. A start or restart is only queued.
    func perform(_ update: HostUpdate, of node: ClusterNode, files: [NodeFile]) throws(StartFailure) {
        let marker = "\(Self.pendingPrefix).\(update.activation == .reload ? "reload" : "restart")"
        var script = [Self.serviceAccount, "echo \(Self.invocationID) >\(marker)"]
        let selected = files.filter { !update.isPartial || update.files.contains($0.name) }
        let keptHashes = update.isPartial ? ["\"$(cat \(Self.stampFile) 2>/dev/null)\""] : []
        script.append(stampCommand(hashes: selected.map(\.hash) + keptHashes))
        script += selected.flatMap { installCommands(for: $0, of: node) } + linkCommands
        if !update.isPartial { script.append("echo \(Self.optionsChangeTime) >\(Self.optionsMarker)") }
        // A parent directory may still deny access.
        script += selected.filter(\.isReadByNode).map { "as_node cat \(installed($0.name)) >/dev/null" }
        if update.packageChange != nil, update.activation != .start { script.append(Self.installPackage) }
        script.append(activationCommands(update.activation))
        script.append("rm -f \(marker)")
        try change(script.joined(separator: "\n"), to: "install the changes")
    }

    /// The stamp keeps an outdated copy of the directory from starting the node again.
    func stop() throws(StartFailure) {
        let script = "\(stampCommand(hashes: []))\nsystemctl disable --now rast rast-backup.timer"
        try change(script, to: "stop its node")
    }

    func change(_ script: String, to purpose: String) throws(StartFailure) {
        try shell.run(script, to: purpose, within: RemoteShell.changeSeconds)
    }

    private func stage(
        _ files: [NodeFile], of node: ClusterNode, checkedBy program: String
    ) throws(StartFailure) {
        var script = [Self.serviceAccount, "rm -rf staged", "chmod 711 ."]
        for file in files {
            try shell.upload(file.bytes, as: file.hash)
            script.append(copyCommand(for: file, of: node, to: scriptQuoted("staged/\(file.name)")))
        }
        // The command line overrides the options that point to installed files.
        let folder = directory.layout.installFolder
        var check = ["as_node", program, "serve", "--check", "--config", "staged/rast.json"]
        if node.options["certs"] != nil { check.append("--certs=staged") }
        for entry in node.options.entries {
            let file = files.first { "\(folder)/\($0.name)" == node.options[entry.name] }
            if let file { check.append("--\(entry.name)=staged/\(file.name)") }
        }
        script.append(check.map(scriptQuoted).joined(separator: " "))
        do throws(StartFailure) {
            try shell.run(script.joined(separator: "\n"), to: "validate the new files")
        } catch {
            throw StartFailure("The new files failed validation, and were not installed: \(error)")
        }
    }

    private func stampCommand(hashes: [String]) -> String {
        """
        (umask 022; mkdir -p \(ClusterLayout.packageFolder))
        echo \(scriptQuoted(directory.revision)) \(hashes.joined(separator: " ")) >\(Self.stampFile).new
        sync \(Self.stampFile).new
        mv \(Self.stampFile).new \(Self.stampFile)
        """
    }

    /// The modes do not come from the directory, which may have lost them in version control.
    private func copyCommand(for file: NodeFile, of node: ClusterNode, to target: String) -> String {
        let isPublic = ["rast.json", "ca.pem", "\(node.name).pem"].contains(file.name)
        let owner = isPublic || !file.isReadByNode ? "-o root -g root" : "-o $user -g $group"
        let mode = isPublic ? "644" : file.isExecutable ? "700" : "600"
        // With `install -D`, uutils would apply the shell's umask to the folders, and lock the node out.
        return """
            (umask 022; mkdir -p "$(dirname \(target))")
            install \(owner) -m \(mode) \(file.hash) \(target)
            """
    }

    /// The rename is atomic, because a running node watches its files.
    private func installCommands(for file: NodeFile, of node: ClusterNode) -> [String] {
        let target = installed(file.name)
        return [
            "if ! \(file.isReadByNode ? "as_node " : "")cmp -s - \(target) <\(file.hash); then",
            copyCommand(for: file, of: node, to: "\(target).new"),
            "sync \(target).new",
            // With the same name twice, cp makes a backup such as rast.json.~1~.
            "[ ! -f \(target) ] || [ -L \(target) ] || cp -pf --backup=numbered \(target) \(target)",
            "mv -T \(target).new \(target)",
            "fi",
        ]
    }

    /// The units read these two files from the package's folder.
    private var linkCommands: [String] {
        guard directory.layout.installFolder != ClusterLayout.packageFolder else { return [] }
        return ["rast.json", "backup.env"].map { name in
            let link = "\(ClusterLayout.packageFolder)/\(name)"
            return "[ \(link) -ef \(installed(name)) ] || ln -sf --backup=numbered \(installed(name)) \(link)"
        }
    }

    private func activationCommands(_ activation: HostUpdate.Activation) -> String {
        let command = activation == .reload ? "systemctl reload rast" : "systemctl restart --no-block rast"
        return """
            systemctl is-enabled --quiet rast || systemctl enable --quiet rast
            \(command) || { \(Self.journalCommand(lines: 10)); exit 1; }
            case $(systemctl is-enabled rast-backup.timer) in
                masked) ;;
                enabled) systemctl start rast-backup.timer ;;
                *) systemctl enable --quiet --now rast-backup.timer ;;
            esac
            """
    }
}
