// A systemd host of `rast apply`, and the package that it may have to install.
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

    init(_ shell: RemoteShell, _ directory: ClusterDescription) {
        self.shell = shell
        self.directory = directory
    }

    /// The path of a node's file on the host, quoted for the shell.
    func installed(_ name: String) -> String { shellWord("\(directory.layout.installFolder)/\(name)") }

    /// Provides `rast.deb` and its contents in `package` to later scripts.
    func unpack(_ package: [UInt8]) throws(StartFailure) {
        if hasUnpackedPackage { return }
        try shell.upload(package, as: "rast.deb")
        try shell.run(
            """
            name=$(dpkg-deb --field rast.deb Package)
            [ "$name" = rast ] || { echo "The file contains the package $name, not rast."; exit 1; }
            dpkg-deb --extract rast.deb package
            """)
        hasUnpackedPackage = true
    }
}

struct DebianPackage {
    let bytes: [UInt8]
    /// The version, followed by the program's checksum, because two builds can have the same version.
    private let identity: [String]

    /// A host reads the package, because the operator's machine may not have dpkg.
    init(_ bytes: [UInt8], readBy host: ManagedHost) throws(StartFailure) {
        self.bytes = bytes
        do throws(StartFailure) {
            try host.unpack(bytes)
            identity = try host.shell.words("dpkg-deb --field rast.deb Version; cksum <package/usr/bin/rast")
        } catch {
            throw StartFailure("\(host.shell.host) cannot read the file in --package: \(error)")
        }
    }

    var version: String { identity.first ?? "" }

    func isInstalled(on host: ManagedHost) throws(StartFailure) -> Bool {
        try host.shell.words(
            "dpkg-query --show -f '${db:Status-Status} ${Version} ' rast && cksum </usr/bin/rast || true")
            == ["installed"] + identity
    }
}
