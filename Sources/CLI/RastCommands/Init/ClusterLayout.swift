// The nodes of a cluster from `rast init`, and the places of their files.
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport
internal import RastSystem
internal import RastTLS

struct ClusterLayout {
    /// Ends with a slash, and does not begin with a dash.
    let folder: String
    let name: String
    var nodes: [ClusterNode]
    /// The folder of a node's files on its host: an absolute path, or a dot.
    let installFolder: String

    /// The systemd units read their files there.
    static let packageFolder = "/etc/rast"

    private static let daysBetweenExpiries = 7

    /// A new cluster.
    init(folder: String, hosts: [String], name: String?, installFolder: String) throws(UsageError) {
        guard !folder.isEmpty, SocketAddress(ip: HostPort(folder)?.host ?? folder, port: 0) == nil else {
            throw UsageError("Specify a directory before the hosts: rast init DIR HOST1 HOST2 HOST3")
        }
        var nodes: [ClusterNode] = []
        for host in hosts.flatMap({ Notation.list($0) }) {
            nodes.append(ClusterNode(id: nodes.count + 1, address: try Self.address(host)))
        }
        guard !nodes.isEmpty else { throw UsageError("HOST is missing: rast init DIR HOST1 HOST2 HOST3") }
        try Self.check(nodes.map(\.address))
        try self.init(folder: folder, name: name, installFolder: installFolder, nodes: nodes)
    }

    init(folder: String, name: String?, installFolder: String, nodes: [ClusterNode]) throws(UsageError) {
        self.folder = Self.normalized(folder: folder)
        self.name = name ?? String(folder.split(separator: "/").last { $0 != "." && $0 != ".." } ?? "rast")
        try checkClusterName(self.name, for: name == nil ? "The name of DIR" : "--name")
        let path =
            (installFolder.hasPrefix("/") ? "/" : "")
            + installFolder.split(separator: "/").joined(separator: "/")
        // systemd and shells escape these characters differently in backup.env.
        guard path == "." || path.hasPrefix("/"), !path.utf8.contains(0x27),
            printable(Array(path.utf8)) == path
        else {
            throw UsageError(
                "--install-to expects a dot, or an absolute path without apostrophes, backslashes and "
                    + "control characters.")
        }
        self.installFolder = path
        self.nodes = nodes
    }

    static func normalized(folder: String) -> String {
        (folder.hasPrefix("-") ? "./" : "") + folder + (folder.hasSuffix("/") ? "" : "/")
    }

    /// Certificates end a week apart. If nobody renews them, one node fails before the cluster does.
    static func certificateDays(at position: Int) -> Int {
        CertificateFolder.certificateDays - daysBetweenExpiries * min(position, 52)
    }

    var runsInPlace: Bool { installFolder == "." }
    /// The folder as an argument of a suggested command.
    var pastedFolder: String { shellQuoted(folder == "/" ? folder : String(folder.dropLast())) }
    /// Whether clients get a certificate that may come from another CA.
    var hasOwnClientTLS: Bool { nodes.contains { $0.options["tls-cert"] != nil } }
    var adminFolder: String { "\(folder)admin" }
    var endpoints: String { nodes.map(\.url).joined(separator: ",") }
    /// The name of the context and of the scrape job.
    var shortName: String {
        let words = name.split { !$0.isLetter && !$0.isNumber && !"_.".contains($0) }
        let joined = words.joined(separator: "-").drop { !$0.isLetter && !$0.isNumber }.prefix(50)
        return joined.isEmpty ? "rast" : String(joined)
    }

    func nodeFolder(_ id: Int) -> String { "\(folder)node\(id)" }

    var warnings: [String] {
        var warnings: [String] = []
        let voters = nodes.count(where: \.isVoter)
        if voters < 3 {
            warnings.append("a cluster of \(voters) cannot survive a node failure. Use three hosts.")
        } else if voters.isMultiple(of: 2) {
            warnings.append("\(voters) nodes tolerate no more failures than \(voters - 1).")
        }
        if !runsInPlace, Set(nodes.map(\.address.host)).count < nodes.count {
            warnings.append("nodes on the same host cannot share \(installFolder): use `--install-to .`")
        }
        return warnings
    }

    static func check(_ addresses: [HostPort]) throws(UsageError) {
        for (index, address) in addresses.enumerated() where addresses[..<index].contains(address) {
            throw UsageError("The host \(address) appears twice.")
        }
        if let local = addresses.first(where: isLoopback), !addresses.allSatisfy(isLoopback) {
            throw UsageError("The other hosts cannot reach \(local): give that machine's name or address.")
        }
    }

    /// Equal addresses get the same spelling.
    static func address(_ text: String) throws(UsageError) -> HostPort {
        let bare = text.lowercased().trimmingPrefix("https://")
        // ssh would read a host that begins with a dash as an option.
        guard let address = ["\(bare)", "\(bare):8001", "[\(bare)]:8001"].compactMap({ HostPort($0) }).first,
            Certificate.canName(host: address.host), !address.host.contains(where: { "*%".contains($0) }),
            !address.host.hasPrefix("-"), address.port != 0, address.literal?.isUnspecified != true
        else {
            throw UsageError(
                "HOST expects a name or IP address by which clients and peers reach the node, such as "
                    + "kv1.example.com or 10.0.0.1:8001, not \(quoted(Array(text.utf8))).")
        }
        return address.literal.flatMap { HostPort($0.description) } ?? address
    }

    static func isLoopback(_ address: HostPort) -> Bool {
        address.host == "localhost" || address.literal?.isLoopback == true
    }
}
