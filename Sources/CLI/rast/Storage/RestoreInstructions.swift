// The commands that `rast restore` prints, to start the restored node and its cluster.
internal import RaftCore
internal import RastCommands
internal import RastWire

/// Commands to start a restored node alone, or as one of three.
struct RestoreInstructions {
    let node: NodeID
    /// The restored directory.
    let data: String
    /// Of the old cluster's members.
    let protection: Protection
    let hasTokens: Bool

    /// A client adopts the new cluster id only once all its endpoints report it.
    static let clientAdvice = """
        If a host will not return, restart the clients that list it as an endpoint (`rast register`,
        `watch`, `exec`, `lock` and Swift applications). Otherwise they keep waiting for the old cluster.
        """

    var text: String {
        let others = (1...3).map { NodeID($0) }.filter { $0 != node }.prefix(2)
        let nodes = (others + [node]).sorted()
        let addresses = nodes.indices.map { "127.0.0.1:\(8_001 + $0)" }
        let peers = zip(nodes, addresses).map {
            "\($0)=\(protection.contains(.tls) ? "https" : "http")://\($1)"
        }.joined(separator: ",")
        let commands = zip(nodes, addresses).map { id, address in
            let data = shellQuoted(directory(of: id))
            return
                "  rast serve --id \(id) --data \(data) --listen \(address) --peers \(peers)"
                + protection.forMultipleMembers(hasTokens: hasTokens).serveOptions
        }
        return """

            Start it as a cluster of one:
              rast serve --id \(node) --data \(shellQuoted(data))\(protection.serveOptions)

            Or start a cluster of three, each node in a terminal of its own:
            \(commands.joined(separator: "\n"))

            Nodes \(others.map { "\($0)" }.joined(separator: " and ")) start with empty directories and copy \
            all data from node \(node).
            Do not restore the backup there: each restored node is a cluster of its own.
            On several machines, put their addresses in place of 127.0.0.1. Peers must authenticate, as with \
            --peer-secret-file.
            \(protection.advice(hasTokens: hasTokens))
            """
    }

    /// The options of such a node list its peers already.
    func text(for installed: InstalledNode) -> String {
        """

        Start this node, and then the others with empty data directories. They copy all data from it:
          \(installed.startCommand)
        Do not restore the backup there: each restored node is a cluster of its own.\
        \(hasTokens ? Protection.restoredTokensAdvice : "")
        """
    }

    /// The data directory of another node: `data/2` next to `data/1`.
    private func directory(of id: NodeID) -> String {
        if id == node { return data }
        var path = data[...]
        while path.count > 1, path.last == "/" { path.removeLast() }
        if path.hasSuffix("/\(node)") { return "\(path.dropLast("\(node)".count))\(id)" }
        return "\(path)-\(id)"
    }
}

extension Protection {
    fileprivate static let restoredTokensAdvice =
        "\nThe tokens were restored too: remove any that you have revoked since."

    /// Explains the security options in printed commands.
    func advice(hasTokens: Bool) -> String {
        let options =
            serveOptions.isEmpty
            ? "No security options are recorded. If the old nodes had any, add them."
            : "The security options are those of the old nodes: replace the uppercase placeholders with "
                + "your files."
        return options + (hasTokens ? Self.restoredTokensAdvice : "")
    }
}
