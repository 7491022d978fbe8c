// Decides which nodes stay, move, join and leave, so that a cluster has the hosts of `rast init --update`.
internal import RastClientCore
internal import RastJSON
internal import RastProgramSupport
internal import RastSystem

struct MemberPlan {
    /// All nodes after the update, by their ids.
    private(set) var nodes: [ClusterNode] = []
    private(set) var renamed: [(old: ClusterNode, new: ClusterNode)] = []
    private(set) var joining: [ClusterNode] = []
    private(set) var leaving: [ClusterNode] = []

    /// - Parameters:
    ///   - present: the nodes of the folder.
    ///   - hosts: all hosts, each as `HOST` or `OLD=NEW`. Without any, the present ones stay.
    ///   - replicas: further hosts, which do not vote.
    ///   - newNode: creates the node for a host that joins, as a voter or not.
    /// - Throws: for hosts that are not valid, or that leave no voter.
    init(
        present: [ClusterNode], hosts: [String], replicas: [String], newNode: (HostPort, Bool) -> ClusterNode
    ) throws {
        let named = hosts.flatMap { Notation.list($0) }
        if named.isEmpty, !hosts.isEmpty { throw UsageError("HOST must not be empty.") }
        if named.isEmpty { nodes = present }
        for text in named { try add(text, isVoter: true, present, newNode) }
        for text in replicas.flatMap({ Notation.list($0) }) {
            let address = try ClusterLayout.address(text)
            let known = (nodes + present).first { $0.address == address }
            if known?.isVoter == true {
                throw UsageError("--replica expects a new host, and \(address) is a voter.")
            }
            if !nodes.contains(where: { $0.address == address }) {
                try add(text, isVoter: false, present, newNode)
            }
        }
        try ClusterLayout.check(nodes.map(\.address))
        guard nodes.contains(where: \.isVoter) else { throw UsageError("At least one HOST must be a voter.") }
        nodes.sort { $0.id < $1.id }
        leaving = present.filter { old in !nodes.contains { $0.id == old.id } }
    }

    var changesAddresses: Bool { !(renamed.isEmpty && joining.isEmpty && leaving.isEmpty) }

    /// A host has one installation folder and one service. The steps for a second node there would overwrite
    /// the files of the first, and those for a leaving node would stop its successor.
    func checkHostsAreFree() throws {
        for node in joining + renamed.map(\.new) {
            guard let old = leaving.first(where: { $0.address.host == node.address.host }) else { continue }
            let rename = shellQuoted("\(old.address)=\(node.address)")
            throw UsageError(
                "\(node.address) is on the host of node \(old.id), which would leave, and a host runs one "
                    + "node. To change the port of node \(old.id), list it as \(rename)")
        }
        let staying = nodes.filter { node in !joining.contains { $0.id == node.id } }
        for node in joining {
            guard let other = staying.first(where: { $0.address.host == node.address.host }) else { continue }
            throw UsageError("\(node.address) is on the host of node \(other.id), and a host runs one node.")
        }
    }

    private mutating func add(
        _ text: String, isVoter: Bool, _ present: [ClusterNode], _ newNode: (HostPort, Bool) -> ClusterNode
    ) throws {
        let parts = text.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
        let addresses = try parts.map { try ClusterLayout.address(String($0)) }
        let address = addresses[addresses.count - 1]
        let same = present.last { $0.address == address }
        let source = present.last { $0.address == addresses[0] }
        let node: ClusterNode
        switch (same, source) {
        case (let same?, let source?) where same.id != source.id:
            throw UsageError("\(address) belongs to node \(same.id), so node \(source.id) cannot take it.")
        // A repeated rename finds the node at its new address.
        case (let same?, _): node = same
        case (nil, let source?):
            node = source.moved(to: address)
            renamed.append((source, node))
        case (nil, nil) where addresses.count == 2:
            let known = present.map { "\($0.address)" }.joined(separator: ", ")
            throw UsageError("No node is at \(addresses[0]). The hosts are \(known).")
        case (nil, nil):
            node = newNode(address, isVoter)
            joining.append(node)
        }
        if nodes.contains(where: { $0.id == node.id }) {
            throw UsageError("The host \(addresses[0]) appears twice.")
        }
        nodes.append(node)
    }
}
