// Reads the layout of a cluster back from the folder that `rast init` has written.
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport
internal import RastSystem

extension ClusterLayout {
    /// The nodes are those with a `nodeN/rast.json`, and those that only the others' `peers` still name.
    init(reading dir: String) throws {
        let folder = Self.normalized(folder: dir)
        var files: [(id: Int, path: String, options: NodeOptions)] = []
        for id in try Path.names(inFolder: folder).compactMap({ ClusterNode.id(inName: $0) }).sorted() {
            let path = "\(folder)node\(id)/rast.json"
            if Path.exists(path) { files.append((id, path, try NodeOptions(file: path))) }
        }
        guard let first = files.first?.options else {
            throw StartFailure(
                "\(folder) contains no nodeN/rast.json: specify a directory created by `rast init`.")
        }
        if let name = first["cluster-name"] {
            try checkClusterName(name, for: "\(files[0].path): \"cluster-name\"")
        }
        var nodes = try files.map { try Self.node($0.id, $0.options, in: $0.path) }
        for file in files {
            for (id, address) in try Self.peers(of: file.options, in: file.path)
            where !nodes.contains(where: { $0.id == id }) {
                nodes.append(ClusterNode(id: id, address: address))
            }
        }
        try self.init(
            folder: dir, name: first["cluster-name"], installFolder: first["certs"] ?? Self.packageFolder,
            nodes: nodes.sorted { $0.id < $1.id })
    }

    /// The folder of `rast init` to which this file of its admin folder belongs; nil for any other path.
    static func folder(ofAdminFile path: String) -> String? {
        let parent = Path.parent(of: path)
        guard Path.resolved(parent).map(Path.name(of:)) == "admin", Path.exists("\(parent)/ca.pem") else {
            return nil
        }
        let above = Path.name(of: parent) == "admin" ? Path.parent(of: parent) : "\(parent)/.."
        let folder = normalized(folder: above)
        let entries = (try? Path.names(inFolder: folder)) ?? []
        let hasNodes = entries.contains {
            ClusterNode.id(inName: $0) != nil && Path.exists("\(folder)\($0)/rast.json")
        }
        return hasNodes ? folder : nil
    }

    static func node(_ id: Int, _ options: NodeOptions, in path: String) throws -> ClusterNode {
        guard options["id"] == "\(id)" else {
            throw StartFailure("\(path) must contain \"id\": \(id), to match the name of its folder.")
        }
        let listed = try peers(of: options, in: path).first { $0.id == id }?.address
        let advertised = try options["advertise"].map { try address(ofURL: $0, in: path) }
        guard let client = advertised ?? listed else {
            throw StartFailure("\(path) lacks the node's address: add \"advertise\": \"https://HOST:8001\".")
        }
        var node = ClusterNode(
            id: id, address: client,
            peerAddress: try options["advertise-peer"].map { try address(ofURL: $0, in: path) } ?? listed,
            isVoter: listed != nil || options.list("join").isEmpty || options["role"] == "voter")
        node.options = options
        return node
    }

    private static func peers(
        of options: NodeOptions, in path: String
    ) throws -> [(id: Int, address: HostPort)] {
        try options.list("peers").map { item in
            let parts = item.split(separator: "=", maxSplits: 1)
            guard parts.count == 2, let id = ClusterNode.id(inName: "node\(parts[0])") else {
                throw StartFailure("\(path): \"peers\" expects ID=URL, not \(quoted(Array(item.utf8))).")
            }
            return (id, try address(ofURL: String(parts[1]), in: path))
        }
    }

    private static func address(ofURL url: String, in path: String) throws -> HostPort {
        guard let endpoint = try? Endpoint(url), endpoint.isSecure,
            let found = try? address("\(HostPort(host: endpoint.host, port: endpoint.port))")
        else {
            throw StartFailure("\(path): \(quoted(Array(url.utf8))) must have the form https://HOST:PORT.")
        }
        return found
    }
}
