// The checked arguments of `rast init`: the nodes of a new cluster, and the places of their files.
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport
internal import RastSystem
internal import RastTLS

struct ClusterLayout {
    /// Ends with a slash, and does not begin with a dash.
    let folder: String
    let name: String
    let nodes: [(id: Int, address: HostPort)]
    /// The folder of a node's files on its host: an absolute path, or a dot.
    let installFolder: String

    /// The systemd units read their files there.
    static let packageFolder = "/etc/rast"

    init(folder: String, hosts: [String], name: String?, installFolder: String) throws(UsageError) {
        guard !folder.isEmpty, SocketAddress(ip: HostPort(folder)?.host ?? folder, port: 0) == nil else {
            throw UsageError("A folder is expected before the hosts: rast init DIR HOST1 HOST2 HOST3")
        }
        self.folder = (folder.hasPrefix("-") ? "./" : "") + folder + (folder.hasSuffix("/") ? "" : "/")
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
        nodes = try Self.addresses(hosts.flatMap { Notation.list($0) }).enumerated().map { ($0 + 1, $1) }
    }

    var runsInPlace: Bool { installFolder == "." }
    var adminFolder: String { "\(folder)admin" }
    var endpoints: String { nodes.map { "https://\($0.address)" }.joined(separator: ",") }
    /// The name of the context and of the scrape job.
    var shortName: String {
        let words = name.split { !$0.isLetter && !$0.isNumber && !"_.".contains($0) }
        let joined = words.joined(separator: "-").drop { !$0.isLetter && !$0.isNumber }.prefix(50)
        return joined.isEmpty ? "rast" : String(joined)
    }

    func nodeFolder(_ id: Int) -> String { "\(folder)node\(id)" }

    var warnings: [String] {
        var warnings: [String] = []
        if nodes.count < 3 {
            warnings.append(
                "a cluster of \(nodes.count) stops if one node fails. List three hosts after DIR.")
        } else if nodes.count.isMultiple(of: 2) {
            warnings.append("\(nodes.count) nodes tolerate no more failures than \(nodes.count - 1).")
        }
        if !runsInPlace, Set(nodes.map(\.address.host)).count < nodes.count {
            warnings.append("nodes on the same host cannot share \(installFolder): use `--install-to .`")
        }
        return warnings
    }

    private static func addresses(_ hosts: [String]) throws(UsageError) -> [HostPort] {
        guard !hosts.isEmpty else { throw UsageError("HOST is missing: rast init DIR HOST1 HOST2 HOST3") }
        var addresses: [HostPort] = []
        for host in hosts {
            let address = try Self.address(host)
            if addresses.contains(address) { throw UsageError("The host \(address) appears twice.") }
            addresses.append(address)
        }
        if let local = addresses.first(where: isLoopback), !addresses.allSatisfy(isLoopback) {
            throw UsageError("The other hosts cannot reach \(local): give that machine's name or address.")
        }
        return addresses
    }

    /// Equal addresses get the same spelling.
    private static func address(_ text: String) throws(UsageError) -> HostPort {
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
