// Clusters that start with one node and admit the others: every eighth seed with three nodes or more.
internal import RaftCore

extension SimulatedCluster {
    /// The first node starts a cluster of its own. The others have no data.
    func startWithOneNode() {
        for node in nodes.dropFirst() { node.health = .lostData }
        queue.add(.restart(0), at: random.draw(0...500 * millisecond))
        queue.add(.grow, at: random.draw(1_000 * millisecond...3_000 * millisecond))
    }

    /// Restarts the first node with all nodes in its configuration, and starts the others. The leader admits
    /// them.
    ///
    /// In half of the runs, they first receive a snapshot whose configuration has only the first node.
    func grow() {
        let isReady = plan.seed % 16 == 2 ? nodes[0].durable.log.count > 1 : nodes[0].durable.snapshot != nil
        guard nodes[0].isUp, isReady else {
            return queue.add(.grow, at: after(100 * millisecond))
        }
        isGrown = true
        line(nil, "the other nodes are configured")
        crash(nodes[0], isPower: false)
        for node in nodes.dropFirst() {
            queue.add(.restart(node.index), at: after(random.draw(0...3_000 * millisecond)))
        }
    }
}
