// State hashes: a member that differs from the majority neither leads nor serves (rule 25).
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

@Suite("State hashes")
struct StateHashTests {
    /// Three members that compare their states at every fourth entry, and have applied some.
    private func net(_ count: UInt64 = 3, cacheBytes: Int? = nil) throws -> TestNetwork {
        var net = TestNetwork(count) { settings in
            if let cacheBytes { settings.cacheBytesMax = cacheBytes }
            settings.checkpointInterval = 4
            settings.snapshotEntries = 6
        }
        net.advance(5_000)
        for key in 0..<9 {
            try net.put("key-\(key)")
            net.advance(200)
        }
        return net
    }

    private func expectAlike(_ net: TestNetwork) {
        for member in net.members {
            #expect(member.replica.store.hash == net.members[0].replica.store.hash)
            #expect(member.replica.applied == net.members[0].replica.applied)
            #expect(member.replica.stateIntegrity == .trusted)
        }
    }

    /// Writes until the next checkpoint is applied and compared on all members.
    private func passCheckpoint(_ net: inout TestNetwork) throws {
        for key in 0..<4 {
            try net.put("more-\(key)")
            net.advance(200)
        }
    }

    @Test("members with equal hashes continue, and the comparison ends when all have answered")
    func alike() throws {
        var net = try net()
        net.advance(2_000)
        expectAlike(net)
        let leader = try #require(net.leader)
        net.members[leader].advance(100)
        let heartbeats = net.members[leader].takeEffects().compactMap { effect -> Envelope? in
            guard case .send(let peerRequest) = effect, peerRequest.route == .heartbeat else { return nil }
            return try? Envelope.request(.heartbeat, peerRequest.head.span).envelope
        }
        #expect(!heartbeats.isEmpty && heartbeats.allSatisfy { $0.hashExchange == nil })
    }

    @Test(
        "a diverged follower neither serves nor campaigns, and receives the majority's state",
        arguments: [3, 5])
    func follower(count: UInt64) throws {
        var net = try net(count)
        let leader = try #require(net.leader)
        let at = (leader + 1) % Int(count)
        net.restart(at, incarnation: 50, changingHashBy: 1)
        net.advance(400)
        #expect(net.members[at].replica.stateIntegrity == .trusted, "there was no checkpoint yet")
        var trusts: [StateIntegrity] = []
        for _ in 0..<40 where trusts.last != .diverged {
            if net.members[at].replica.applied == net.members[leader].replica.applied { try net.put("next") }
            net.advance(10)
            trusts.append(net.members[at].replica.stateIntegrity)
        }
        #expect(trusts.last == .diverged)
        #expect(net.members[at].replica.view.stateIntegrity == .diverged && !net.members[at].replica.isReady)
        net.members[at].replica.read(atLeast: .empty, for: Ticket(70), until: net.members[at].later(1_000))
        net.members[at].endIteration()
        #expect(net.members[at].effects.failure(of: 70) == .notLeader(net.members[leader].id))
        net.advance(1_500)
        expectAlike(net)
        #expect(net.members[at].replica.snapshot != nil)
        // The state after a restart is correct too: an immediate comparison succeeds.
        let snapshot = try #require(net.members[at].replica.snapshot)
        #expect(snapshot.id.index <= net.members[at].replica.applied)
        try passCheckpoint(&net)
        expectAlike(net)
    }

    @Test("a repaired state is trusted when its snapshot is written, soon after there is disk space")
    func noSpace() throws {
        var net = try net()
        let leader = try #require(net.leader)
        let at = (leader + 1) % 3
        net.restart(at, incarnation: 50, changingHashBy: 1)
        for _ in 0..<40 where net.members[at].replica.stateIntegrity != .diverged {
            try net.put("next")
            net.advance(10)
        }
        net.isFull = [at]
        net.advance(8_000)
        #expect(net.members[at].replica.stateIntegrity == .repaired && !net.members[at].replica.isReady)
        net.isFull = []
        net.advance(6_000)
        #expect(net.members[at].replica.stateIntegrity == .trusted)
        expectAlike(net)
    }

    @Test("a diverged member never leads, but its vote counts")
    func campaigns() throws {
        var net = try net()
        let leader = try #require(net.leader)
        let at = (leader + 1) % 3
        net.restart(at, incarnation: 50, changingHashBy: 1)
        for _ in 0..<40 where net.members[at].replica.stateIntegrity != .diverged {
            try net.put("next")
            net.advance(10)
        }
        // The leader stops before it has sent a snapshot. The third member may lead, with the vote of the
        // diverged one.
        net.isDown = [leader]
        net.advance(6_000)
        let other = 3 - leader - at
        #expect(net.leader == other)
        #expect(net.members[at].replica.stateIntegrity == .trusted, "repaired by the new leader")
    }

    @Test("a diverged leader transfers leadership, and is repaired")
    func leads() throws {
        var net = try net()
        let leader = try #require(net.leader)
        let at = (leader + 1) % 3
        net.restart(at, incarnation: 50, changingHashBy: 1)
        net.advance(200)
        let index = net.members[leader].replica.applied.rawValue
        #expect(index % 4 != 3, "the new leader's entries reach no checkpoint")
        net.members[leader].replica.transferLeadership(to: net.members[at].id)
        net.members[leader].endIteration()
        net.advance(300)
        #expect(net.leader == at)
        try passCheckpoint(&net)
        net.advance(2_000)
        #expect(net.leader != at)
        expectAlike(net)
    }

    /// A diverged member that has received a snapshot, and needs the entries after it.
    private func repairing() throws -> (net: TestNetwork, at: Int) {
        var net = try net(cacheBytes: 1)
        let leader = try #require(net.leader)
        let at = (leader + 1) % 3
        net.restart(at, incarnation: 50, changingHashBy: 1)
        net.isUnreadable = [at]
        for _ in 0..<200 where net.unread.isEmpty {
            if net.members[at].replica.applied == net.members[leader].replica.applied { try net.put("next") }
            net.advance(10)
        }
        #expect(net.members[at].replica.stateIntegrity == .diverged && net.unread.map(\.at) == [at])
        return (net, at)
    }

    @Test("a repair retries failed reads from disk after a pause")
    func unreadable() throws {
        var (net, at) = try repairing()
        for round in 1...3 {
            net.members[at].replica.notLoaded(for: net.members[at].id)
            net.members[at].endIteration()
            net.advance(50)
            #expect(net.unread.count == round, "only after a heartbeat interval")
            net.advance(100)
            #expect(net.unread.count == round + 1)
        }
        net.isUnreadable = []
        net.members[at].replica.notLoaded(for: net.members[at].id)
        net.advance(2_000)
        expectAlike(net)
    }

    @Test("a repair whose entries were removed from the log restarts with a later snapshot")
    func forgotten() throws {
        var (net, at) = try repairing()
        let wanted = try #require(net.unread.first).after
        // The log's beginning was being removed meanwhile.
        #expect(wanted.next < net.members[at].replica.applied)
        net.members[at].replica.compacted(through: wanted.next)
        net.isUnreadable = []
        net.members[at].replica.loaded([], for: net.members[at].id)
        net.members[at].endIteration()
        net.advance(3_000)
        expectAlike(net)
    }

    @Test("without a majority of equal states, no member is repaired, writes are refused, and reads continue")
    func split() throws {
        var net = try net()
        let leader = try #require(net.leader)
        for (at, change) in [((leader + 1) % 3, UInt64(1)), ((leader + 2) % 3, 2)] {
            net.restart(at, incarnation: 50, changingHashBy: change)
            net.advance(300)
        }
        try passCheckpoint(&net)
        net.advance(1_000)
        let now = try #require(net.leader)
        #expect(net.members[now].replica.view.hasNoStateMajority)
        for member in net.members { #expect(member.replica.stateIntegrity == .trusted) }
        net.members[now].put("more", "x", ticket: 90)
        #expect(net.members[now].effects.failure(of: 90) == .noLeader(.noStateMajority))
        net.members[now].read(ticket: 91)
        net.advance(300)
        #expect(net.confirmedReads == [Ticket(91)])
    }

    @Test("two diverging voters are no majority until a third one rejoins")
    func third() throws {
        var net = try net()
        let leader = try #require(net.leader)
        let (emptied, other) = ((leader + 1) % 3, (leader + 2) % 3)
        net.eraseData(emptied, incarnation: 1 << 40)
        for _ in 0..<200 where net.members[leader].replica.raft.membership.learners.isEmpty {
            net.advance(10)
        }
        net.isDown = [emptied]
        net.restart(other, incarnation: 50, changingHashBy: 1)
        net.advance(300)
        for key in 0..<8 where !net.members[leader].replica.view.hasNoStateMajority {
            try net.put("more-\(key)")
            net.advance(200)
        }
        #expect(net.members[leader].replica.view.hasNoStateMajority)
        #expect(net.members[leader].replica.raft.membership.voters.count == 2)
        // It catches up while no writes are accepted, so there is no new checkpoint to compare.
        net.isDown = []
        net.advance(6_000)
        #expect(net.members[leader].replica.raft.membership.voters.count == 3)
        #expect(!net.members[leader].replica.view.hasNoStateMajority)
        try net.put("again")
        net.advance(3_000)
        expectAlike(net)
    }
}
