// A fault of forwarding that has healed does not count against a later leader (rule 36).
import RaftCore
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import Testing

@Suite("Healed forwarding")
struct HealedForwardingTests {
    private let cluster: ThreeNodes

    init() throws { cluster = try ThreeNodes() }

    /// The followers fail to forward to the leader for up to 10 s. Returns the leader afterwards.
    private func refuseForwarding() throws -> LocalNode {
        let faulty = try #require(cluster.leader)
        for _ in 0..<100 where cluster.leader === faulty {
            for node in cluster.nodes where node !== faulty {
                node.service.replica.noteForwardingFailed(afterConnecting: .milliseconds(0))
            }
            cluster.run(milliseconds: 100)
        }
        cluster.run(milliseconds: 2_000)
        return try #require(cluster.leader)
    }

    @Test("a node that has led in between helps to replace the next unreachable leader")
    func secondIncident() throws {
        let first = try #require(cluster.leader)
        let successor = try refuseForwarding()
        try #require(successor !== first)
        let second = try #require(cluster.nodes.first { $0 !== first && $0 !== successor })
        LocalClient(second).send("PUT /kv/a?redirect=no", "1")
        LocalClient(successor).propose(try #require(second.forwardedRequests.last))
        second.service.replica.noteForwardingWorks()
        cluster.run(milliseconds: 5_000)
        try #require(successor.service.replica.store.count == 1)

        successor.service.replica.transferLeadership(to: second.service.replica.raft.id)
        cluster.run(milliseconds: 1_000)
        try #require(cluster.leader === second)
        #expect(try refuseForwarding() !== second)
    }
}
