// One failed write is enough to reveal a leader that accepts no new connections (rule 36).
import RaftCore
import RastLocalNode
import RastLoop
import RastReplica
import RastService
import Testing

/// A follower that has forwarded one write. Its attempts to connect for that purpose fail after a fixed time.
private final class BlockedFollower {
    let cluster: ThreeNodes
    let leader: LocalNode
    private let node: LocalNode
    private var exchanges = PeerExchanges(electionTimeout: .milliseconds(500), seed: 1)
    var attemptTime: Interval
    private var attempt: (LinkAttempt, endsAt: UInt64)?
    private(set) var attemptCount = 0
    var isBlocked = true

    init(attemptTime: Interval) throws {
        self.attemptTime = attemptTime
        cluster = try ThreeNodes()
        leader = try #require(cluster.leader)
        node = try #require(cluster.follower)
        exchanges.assign(0, to: leader.service.replica.raft.id, at: "leader")
        LocalClient(node).send("PUT /kv/a?redirect=no", "1")
        let write = try #require(node.forwardedRequests.last)
        exchanges.forward(write, for: &node.service)
    }

    var warns: Bool { node.service.replica.ownWarnings.contains { $0.code == .leaderUnreachable } }

    func wait(tenths: Int) {
        for _ in 0..<tenths {
            exchanges.keepConnected(leader: node.service.replica.raft.leader)
            continueAttempt()
            exchanges.reportLostRequests(to: &node.service)
            exchanges.now += 100_000_000
            cluster.run(milliseconds: 100)
        }
    }

    /// Advances only the clock of the connections, so that the pause causes no election.
    func pause(for time: Interval) { exchanges.now += time.nanoseconds }

    func failOnce() { node.service.replica.noteForwardingFailed(afterConnecting: .milliseconds(0)) }

    private func continueAttempt() {
        for case .connect(let new) in exchange(&exchanges.events, with: [])
        where PeerExchanges.isForwarding(new.link) {
            attempt = (new, exchanges.now + attemptTime.nanoseconds)
            attemptCount += 1
        }
        guard let (current, endsAt) = attempt, exchanges.now >= endsAt else { return }
        attempt = nil
        if isBlocked {
            exchanges.failed(current, isRefused: false)
        } else {
            _ = exchanges.opened(current, MemoryPipe().transport, nil)
        }
    }
}

@Suite("Failed forwarding")
struct FailedForwardingTests {
    @Test(
        "a single write leads to a warning and another leader, however long an attempt to connect takes",
        arguments: [0, 1_000, 4_000] as [UInt64])
    func singleWrite(milliseconds: UInt64) throws {
        let follower = try BlockedFollower(attemptTime: .milliseconds(milliseconds))
        var hasWarned = false
        for _ in 0..<150 {
            follower.wait(tenths: 1)
            hasWarned = hasWarned || follower.warns
        }
        #expect(hasWarned)
        let successor = try #require(follower.cluster.leader)
        #expect(successor !== follower.leader)

        let count = follower.attemptCount
        follower.wait(tenths: 50)
        #expect(follower.attemptCount == count, "the former leader is no longer dialed")
    }

    @Test("a slow attempt that succeeds is no failure", arguments: [1_500, 3_500] as [UInt64])
    func slowHandshake(milliseconds: UInt64) throws {
        let follower = try BlockedFollower(attemptTime: .milliseconds(0))
        follower.wait(tenths: 1)
        follower.attemptTime = .milliseconds(milliseconds)
        try expectQuietRecovery(of: follower)
    }

    @Test("a short fault causes no warning, and the leader stays")
    func shortFault() throws {
        let follower = try BlockedFollower(attemptTime: .milliseconds(1_000))
        follower.wait(tenths: 15)
        try expectQuietRecovery(of: follower)
    }

    @Test("a pause during an attempt does not connect its failure with a much later one")
    func pausedAttempt() throws {
        let follower = try BlockedFollower(attemptTime: .milliseconds(1_000))
        follower.wait(tenths: 1)
        follower.pause(for: .milliseconds(600_000))
        follower.wait(tenths: 1)
        try expectQuietRecovery(of: follower)
        follower.failOnce()
        try expectQuietRecovery(of: follower)
    }

    /// Unblocks the follower. For the next 10 seconds it must not warn, and the leader must stay.
    private func expectQuietRecovery(of follower: BlockedFollower) throws {
        follower.isBlocked = false
        for _ in 0..<100 {
            follower.wait(tenths: 1)
            try #require(!follower.warns)
        }
        #expect(follower.attemptCount == 2)
        #expect(follower.cluster.leader === follower.leader)
    }
}
