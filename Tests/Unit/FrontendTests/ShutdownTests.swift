// A leader that stops stays for the election of its successor (rule 43).
import RaftCore
import RastFrontend
import RastLocalNode
import RastLoop
import RastReplica
import RastService
import Testing

@Suite struct ShutdownTests {
    private static func transferTarget(of leader: LocalNode, in cluster: ThreeNodes) throws -> LocalNode {
        let target = leader.service.transferTarget
        let node = cluster.nodes.first { $0.service.replica.raft.id == target }
        return try #require(node)
    }

    @Test(
        "a leader that learns the new term from a response stays until it hears its successor",
        arguments: [false, true])
    func owedVote(transfersBeforeSignal: Bool) throws {
        let cluster = try ThreeNodes()
        cluster.run(milliseconds: 1_100)
        let leader = try #require(cluster.leader)
        var shutdown = Shutdown(electionTimeout: .milliseconds(500))
        func proceed() {
            for _ in 0..<3 { shutdown.proceed(&leader.frontend, &leader.service, .init(acceptedAt: 0)) }
        }
        if transfersBeforeSignal { leader.service.replica.transferLeadership(to: nil) }
        shutdown.request(
            signal: 15, drainTime: .milliseconds(0), quorumWait: .milliseconds(0), &leader.frontend,
            &leader.service)
        proceed()
        let successor = try Self.transferTarget(of: leader, in: cluster)
        cluster.blocked = (successor, leader)
        cluster.run(milliseconds: 700)
        try #require(leader.service.replica.raft.leader == nil)
        proceed()
        #expect(!shutdown.refusesConnections)
        cluster.blocked = nil
        cluster.run(milliseconds: 200)
        proceed()
        #expect(shutdown.refusesConnections)
    }

    @Test("a stopping leader asks another member when the previous transfer has ended, and not earlier")
    func oneTransferAtATime() throws {
        let cluster = try ThreeNodes()
        cluster.run(milliseconds: 1_100)
        let leader = try #require(cluster.leader)
        // The transfer takes longer than this timeout, as it does with a target whose disk is slow.
        var shutdown = Shutdown(electionTimeout: .milliseconds(50))
        func attempts(afterMilliseconds time: Int) -> Int {
            for _ in 0..<time / 10 {
                cluster.run(milliseconds: 10)
                shutdown.proceed(&leader.frontend, &leader.service, .init(acceptedAt: 0))
            }
            return shutdown.messages.count { $0.text.hasPrefix("transferring leadership to node") }
        }
        shutdown.request(
            signal: 15, drainTime: .milliseconds(3_000), quorumWait: .milliseconds(0), &leader.frontend,
            &leader.service)
        let first = try Self.transferTarget(of: leader, in: cluster)
        cluster.delayed = first
        #expect(attempts(afterMilliseconds: 200) == 1)
        #expect(attempts(afterMilliseconds: 1_500) == 2)
        let isOtherLeading = cluster.nodes.contains { $0 !== leader && $0 !== first && $0 === cluster.leader }
        #expect(isOtherLeading)
    }

    @Test("a leadership transfer request fails with change_in_progress during an automatic transfer")
    func clientTransfer() throws {
        let cluster = try ThreeNodes()
        cluster.run(milliseconds: 1_100)
        let leader = try #require(cluster.leader)
        leader.service.replica.transferLeadership(to: nil)
        cluster.delayed = try Self.transferTarget(of: leader, in: cluster)
        let response = try LocalClient(leader).ask("POST /cluster/leader", "{}")
        #expect(response.status == 409 && response.text.contains("change_in_progress"))
    }

    @Test("one that its successor has removed owes no vote")
    func removed() throws {
        let cluster = try ThreeNodes()
        cluster.run(milliseconds: 1_100)
        let node = try #require(cluster.leader)
        var shutdown = Shutdown(electionTimeout: .milliseconds(500))
        shutdown.request(
            signal: 15, drainTime: .milliseconds(3_000), quorumWait: .milliseconds(0), &node.frontend,
            &node.service)
        cluster.run(milliseconds: 500)
        let removal = "DELETE /cluster/members/\(node.service.replica.raft.id) HTTP/1.1\r\nHost: a\r\n\r\n"
        let pipe = MemoryPipe()
        pipe.unread += removal.utf8
        try #require(cluster.leader).notify(of: pipe)
        cluster.run(milliseconds: 2_500)
        try #require(node.service.replica.raft.membership.voters.count == 2)
        try #require(node.service.replica.raft.leader == nil)
        for _ in 0..<20 {
            shutdown.proceed(&node.frontend, &node.service, .init(acceptedAt: 0))
            cluster.run(milliseconds: 100)
        }
        #expect(shutdown.refusesConnections)
    }
}
