// Installs the package and the files on a host, and controls its service.
internal import RastApplyPlan
internal import RastProgramSupport

extension ManagedHost {
    /// The package's default options must not replace the node's.
    private static let installPackage = "(umask 022; dpkg --force-confold --install rast.deb)"

    /// The unit from the archive takes precedence over the package's, and would keep running the old program.
    private static let checkUnit = """
        case $(systemctl show --value -p ExecStart rast) in *path=/usr/local/bin/rast*)
            echo 'rast was installed from the archive. Remove it from /usr/local, or omit --package.'
            exit 1
        esac
        """

    /// Validates all files with the program that will read them, and then installs the changed ones.
    func perform(
        _ update: HostUpdate, of node: ClusterNode, files: [NodeFile], package: DebianPackage?
    ) throws(StartFailure) {
        if let package {
            try shell.run(Self.checkUnit)
            try unpack(package.bytes)
        }
        // The package creates the user that owns the files. But it also restarts a running node, which must
        // find its new files by then.
        if package != nil, update.activation == .start { try shell.run(Self.installPackage) }
        try stage(files, of: node, checkedBy: package == nil ? "rast" : "package/usr/bin/rast")
        let marker = "\(Self.pendingPrefix).\(update.activation == .reload ? "reload" : "restart")"
        var script = ["before=\(Self.invocationID)", "echo \"$before\" >\(marker)"]
        let selected = files.filter { !update.isPartial || update.files.contains($0.name) }
        let keptHashes = update.isPartial ? ["\"$(cat \(Self.stampFile) 2>/dev/null)\""] : []
        script.append(stampCommand(hashes: selected.map(\.hash) + keptHashes))
        script += selected.flatMap { installCommands(for: $0, of: node) } + linkCommands
        if package != nil, update.activation != .start { script.append(Self.installPackage) }
        script.append(activationCommands(update.activation))
        script.append("rm -f \(marker)")
        try shell.run(script.joined(separator: "\n"))
    }

    /// The stamp keeps an outdated copy of the directory from starting the node again.
    func stop() throws(StartFailure) {
        try shell.run("\(stampCommand(hashes: []))\nsystemctl disable --now rast rast-backup.timer")
    }

    private func stage(
        _ files: [NodeFile], of node: ClusterNode, checkedBy program: String
    ) throws(StartFailure) {
        var script = ["rm -rf staged"]
        for (index, file) in files.enumerated() {
            try shell.upload(file.bytes, as: "file\(index)")
            script.append("install -D -m 600 file\(index) \(shellWord("staged/\(file.name)"))")
        }
        // The command line overrides the options that point to installed files.
        let folder = directory.layout.installFolder
        var check = [program, "serve", "--check", "--config", "staged/rast.json"]
        if node.options["certs"] != nil { check.append("--certs=staged") }
        for entry in node.options.entries {
            let file = files.first { "\(folder)/\($0.name)" == node.options[entry.name] }
            if let file { check.append("--\(entry.name)=staged/\(file.name)") }
        }
        script.append(check.map(shellWord).joined(separator: " "))
        do throws(StartFailure) {
            try shell.run(script.joined(separator: "\n"))
        } catch {
            throw StartFailure("The new files failed validation, and were not installed: \(error)")
        }
    }

    private func stampCommand(hashes: [String]) -> String {
        """
        (umask 022; mkdir -p \(ClusterLayout.packageFolder))
        echo \(shellWord(directory.revision)) \(hashes.joined(separator: " ")) >\(Self.stampFile).new
        sync \(Self.stampFile).new
        mv \(Self.stampFile).new \(Self.stampFile)
        """
    }

    /// The rename is atomic, because a running node watches its files. The modes do not come from the
    /// directory, which may have lost them in version control.
    private func installCommands(for file: NodeFile, of node: ClusterNode) -> [String] {
        let isPublic = ["rast.json", "ca.pem", "\(node.name).pem"].contains(file.name)
        // systemd reads backup.env as root.
        let owner = isPublic || file.name == "backup.env" ? "root" : "rast"
        let mode = isPublic ? "644" : file.isExecutable ? "700" : "600"
        let source = shellWord("staged/\(file.name)")
        let target = installed(file.name)
        return [
            "if ! cmp -s \(source) \(target); then",
            "install -D -o \(owner) -g \(owner) -m \(mode) \(source) \(target).new",
            "sync \(target).new",
            // With the same name twice, cp makes a backup such as rast.json.~1~.
            "[ ! -f \(target) ] || [ -L \(target) ] || cp -pf --backup=numbered \(target) \(target)",
            "mv -T \(target).new \(target)",
            "elif [ ! -L \(target) ]; then",
            // A manual installation may have left the file unreadable for the node.
            "chown \(owner) \(target)",
            "chmod \(isPublic ? "a" : "u")+r \(target)",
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
        let command =
            switch activation {
            case .reload: "systemctl reload rast"
            case .start: "systemctl restart rast"
            // The package may have restarted the node already.
            case .restart:
                "[ \"$before\" != \(Self.invocationID) ] && systemctl is-active --quiet rast || "
                    + "systemctl restart rast"
            }
        return """
            systemctl is-enabled --quiet rast || systemctl enable --quiet rast
            \(command) || { journalctl --unit rast --lines 10 --output cat --no-pager; exit 1; }
            case $(systemctl is-enabled rast-backup.timer) in
                masked) ;;
                enabled) systemctl start rast-backup.timer ;;
                *) systemctl enable --quiet --now rast-backup.timer ;;
            esac
            """
    }
}
