// A systemd host of `rast apply`, and the package that it may have to install.
internal import RastApplyPlan
internal import RastProgramSupport

final class ManagedHost {
    let shell: RemoteShell
    let directory: ClusterDescription
    private var hasUnpackedPackage = false

    /// Contains the revision of the directory that last changed the host, and the hashes of its files.
    static let stampFile = "\(ClusterLayout.packageFolder)/applied"
    /// While the running process lags behind its files, `.reload` or `.restart` contains its invocation id.
    /// A restart by anyone changes that id, so the marker cannot become stale.
    static let pendingPrefix = "/run/rast-apply"
    static let invocationID = "\"$(systemctl show --value -p InvocationID rast)\""
    /// Contains ``optionsChangeTime`` as of the last update, to distinguish that update from a manual one.
    static let optionsMarker = "\(pendingPrefix).options"
    /// The inode's change time, because tar and `cp -p` preserve the modification time.
    static let optionsChangeTime = "\"$(stat -L -c %.9Z \(ClusterLayout.packageFolder)/rast.json)\""
    /// Defines the service's `$user` and `$group`, and `as_node COMMAND`, which runs with its permissions.
    static let serviceAccount = """
        user=$(systemctl show --value -p User rast)
        user=$(id -u "${user:-root}")
        group=$(id -g $user)
        groups=$(id -G $user | tr ' ' ,)
        for name in $(systemctl show --value -p Group -p SupplementaryGroups rast); do
            groups=$groups,$(getent group "$name" | cut -d : -f 3)
        done
        as_node() { setpriv --reuid $user --regid $group --groups $groups "$@"; }
        """

    init(_ shell: RemoteShell, _ directory: ClusterDescription) {
        self.shell = shell
        self.directory = directory
    }

    /// The path of a node's file on the host, quoted for the shell.
    func installed(_ name: String) -> String { scriptQuoted("\(directory.layout.installFolder)/\(name)") }

    /// Provides `rast.deb` and its contents in `package` to later scripts.
    func unpack(_ package: [UInt8]) throws(StartFailure) {
        if hasUnpackedPackage { return }
        try shell.upload(package, as: "rast.deb")
        try change(
            """
            name=$(dpkg-deb --field rast.deb Package)
            [ "$name" = rast ] || { echo "The file contains the package $name, not rast."; exit 1; }
            dpkg-deb --extract rast.deb package
            chmod 755 package
            """, to: "unpack the package")
        hasUnpackedPackage = true
    }
}

struct DebianPackage {
    let bytes: [UInt8]
    /// The version, followed by the program's checksum, because two builds can have the same version.
    private let identity: [String]
    private let architecture: String

    /// A host reads the package, because the operator's machine may not have dpkg.
    init(_ bytes: [UInt8], readBy host: ManagedHost) throws(StartFailure) {
        self.bytes = bytes
        do throws(StartFailure) {
            try host.unpack(bytes)
            identity = try host.shell.words("dpkg-deb --field rast.deb Version; cksum <package/usr/bin/rast")
            architecture = try host.shell.text("dpkg-deb --field rast.deb Architecture")
        } catch {
            throw StartFailure("\(host.shell.host) cannot unpack the file in --package: \(error)")
        }
    }

    /// Nil if the host already has this package.
    ///
    /// The unit from the archive takes precedence over the package's, and would keep running the old program.
    func change(on host: ManagedHost) throws(StartFailure) -> PackageChange? {
        let version = identity.first ?? ""
        let facts = try host.shell.words(
            """
            case $(systemctl show --value -p ExecStart rast) in *path=/usr/local/bin/rast*)
                echo 'rast was installed from the archive. Omit --package, or remove rast and its units' \
            'from /usr/local and run `systemctl daemon-reload`.'
                exit 1
            esac
            set -- $(dpkg-query --show -f '${db:Status-Status} ${Version}' rast 2>/dev/null)
            [ $# = 2 ] && [ -f /usr/bin/rast ] || exit 0
            echo "$@" $(cksum </usr/bin/rast)
            if dpkg --compare-versions "$2" gt \(scriptQuoted(version)); then echo newer; fi
            """)
        if facts == ["installed"] + identity { return nil }
        var change = PackageChange(
            to: version, from: facts.dropFirst().first, isDowngrade: facts.last == "newer")
        change.architecture = architecture
        change.hostArchitecture = try host.shell.text("dpkg --print-architecture")
        return change
    }
}

extension NodeFile {
    /// systemd reads backup.env as root.
    var isReadByNode: Bool { name != "backup.env" }
}
