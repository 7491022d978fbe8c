// A leader hands over to a voter that is fitter, and to no other (rule 45).
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import TestSupport
import Testing

@Suite struct LeaderChoiceTests {
    private func network(priorities: [Int]) throws -> TestNetwork {
        try TestNetwork.led(3) { $0.leaderPriority = priorities[Int($0.node.rawValue) - 1] }
    }

    private func transferLeadership(to member: Int, in network: inout TestNetwork) throws {
        network.advance(2_000)
        let leader = try #require(network.leader)
        network.members[leader].replica.transferLeadership(to: NodeID(UInt64(member) + 1))
        network.advance(1_000)
        try #require(network.leader == member)
    }

    @Test("a leader whose disk hangs commits without it, and hands over")
    func hangingDisk() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        network.hangDisk(of: 0)
        try network.put("a")
        network.advance(1_900)
        #expect(network.members.prefix(3).map(\.replica.store.count) == [1, 1, 1])
        #expect(network.leader == 0)
        network.advance(600)
        #expect(try #require(network.leader) != 0)
    }

    @Test("one stall moves nothing, even if no write follows it")
    func oneStall() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        network.hangDisk(of: 0)
        try network.put("a")
        network.advance(400)
        network.resumeDisk(of: 0)
        network.advance(5_000)
        #expect(network.leader == 0)
    }

    @Test(
        "a leader stays if commits need its disk anyway, or the other disks hang too",
        arguments: [true, false])
    func noBetterDisk(isDown: Bool) throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        if isDown { network.isDown = [2] }
        for at in isDown ? [0] : [0, 1, 2] { network.hangDisk(of: at) }
        try network.put("a")
        network.advance(6_000)
        #expect(network.leader == 0)
        #expect(network.members[0].replica.raft.acceptsMembershipChange, "no transfer blocks writes")
        #expect(network.members[1].replica.view.leader == NodeID(1), "a follower still serves reads")
    }

    @Test("a leader whose disk hangs is replaced, although it reaches only one of the other two")
    func hangingBehindCut() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        network.drops = { from, to, _ in Set([from, to]) == [0, 2] }
        network.hangDisk(of: 0)
        // Further entries keep arriving at the follower, which is no progress.
        for _ in 0..<45 {
            try network.put("a")
            network.advance(100)
        }
        #expect(network.leader == 1)
        #expect(network.members[2].replica.store.count == 1)
    }

    @Test(
        "a leader that gets only heartbeats through is replaced, but not while its append arrives slowly",
        arguments: [false, true])
    func smallPackets(isArriving: Bool) throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        network.drops = { from, _, bytes in from == 0 && bytes > 1_400 }
        try network.put("a", String(repeating: "v", count: 3_000))
        for _ in 0..<60 {
            network.advance(100)
            for at in [1, 2] where isArriving { network.members[at].replica.noteReplicationProgress() }
        }
        #expect((try #require(network.leader) == 0) == isArriving)
    }

    @Test("behind one cut link, leadership moves to the voter that reaches both ends, and stays there")
    func cutLink() throws {
        var network = try network(priorities: [9, 1, 9])
        network.advance(2_000)
        let term = network.members[0].replica.raft.term
        network.drops = { from, to, _ in Set([from, to]) == [0, 2] }
        network.advance(25_000)
        #expect(network.leader == 1)
        #expect(network.members[1].replica.raft.term == term.next)
        #expect(network.members.prefix(3).map(\.replica.isReady) == [true, true, true])
    }

    @Test("short stalls of the leader's disk do not delay the transfer for an unserved follower")
    func cutLinkBesideStalls() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        network.drops = { from, to, _ in from == 2 && to == 0 }
        for _ in 0..<10 where network.leader == 0 {
            network.hangDisk(of: 0)
            try network.put("a")
            network.advance(400)
            network.resumeDisk(of: 0)
            try network.put("a")
            network.advance(600)
        }
        #expect(network.leader == 1)
    }

    @Test("a leader that no follower can call is replaced within 6 s, and does not return")
    func uncallableLeader() throws {
        var network = try network(priorities: [9, 1, 1])
        network.advance(2_000)
        network.drops = { _, to, _ in to == 0 }
        network.advance(6_000)
        let leader = try #require(network.leader)
        #expect(leader != 0)
        let term = network.members[leader].replica.raft.term
        network.advance(30_000)
        #expect(network.members[leader].replica.raft.term == term)
        #expect(network.members[1...2].map(\.replica.isReady) == [true, true])
    }

    @Test("if one follower cannot call the leader, the voter that serves all takes over")
    func oneFollowerCannotCall() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        let term = network.members[0].replica.raft.term
        network.drops = { from, to, _ in from == 2 && to == 0 }
        network.advance(25_000)
        #expect(network.leader == 1)
        #expect(network.members[1].replica.raft.term == term.next)
        #expect(network.members.prefix(3).map(\.replica.isReady) == [true, true, true])
    }

    @Test(
        "a leader is replaced if forwarded writes keep failing, unless some succeed",
        arguments: [[2], [1, 2]], [false, true])
    func forwardingFails(at followers: [Int], isIntermittent: Bool) throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        for step in 0..<20 where network.leader == 0 {
            for at in followers {
                network.members[at].replica.noteForwardingFailed(afterConnecting: .milliseconds(0))
                if isIntermittent, step % 4 == 3 { network.members[at].replica.noteForwardingWorks() }
            }
            network.advance(500)
        }
        network.advance(1_000)
        #expect((try #require(network.leader) == 0) == isIntermittent)
    }

    @Test("a follower that can forward to nobody moves leadership only once")
    func followerForwardsToNobody() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        let term = network.members[0].replica.raft.term
        for _ in 0..<120 {
            network.members[2].replica.noteForwardingFailed(afterConnecting: .milliseconds(0))
            network.advance(500)
        }
        #expect(network.leader == 1)
        #expect(network.members[1].replica.raft.term == term.next)
    }

    @Test(
        "if no node can forward to any leader, elections stop, and the followers keep warning",
        arguments: [3, 5])
    func nobodyForwards(size: UInt64) throws {
        var network = try TestNetwork.led(size)
        network.advance(2_000)
        func newTerms(inSeconds seconds: Int) -> UInt64 {
            let term = network.members[0].replica.raft.term
            for _ in 0..<2 * seconds {
                for at in network.members.indices where at != network.leader {
                    network.members[at].replica.noteForwardingFailed(afterConnecting: .milliseconds(0))
                }
                network.advance(500)
            }
            return network.members[0].replica.raft.term.rawValue - term.rawValue
        }
        #expect((1...size).contains(newTerms(inSeconds: 40)))
        #expect(newTerms(inSeconds: 60) == 0)
        let follower = try (#require(network.leader) + 1) % Int(size)
        #expect(network.members[follower].replica.ownWarnings.map(\.code) == [.leaderUnreachable])
    }

    @Test("among five voters, the followers replace two leaders in a row to which they cannot forward")
    func twoLeadersAreUnreachable() throws {
        var network = try TestNetwork.led(5)
        network.advance(2_000)
        var faulty: Set<Int> = []
        for _ in 0..<120 {
            if let leader = network.leader {
                if faulty.count < 2 { faulty.insert(leader) }
                guard faulty.contains(leader) else { break }
                for at in network.members.indices where at != leader {
                    network.members[at].replica.noteForwardingFailed(afterConnecting: .milliseconds(0))
                }
            }
            network.advance(500)
        }
        let leader = try #require(network.leader)
        #expect(!faulty.contains(leader))
    }

    @Test("a follower warns while its forwarded writes keep failing, although its announcements pass")
    func warnsOfFailedForwarding() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        for _ in 0..<8 {
            network.members[2].replica.noteForwardingFailed(afterConnecting: .milliseconds(0))
            network.advance(500)
        }
        #expect(network.members[2].replica.ownWarnings.map(\.code) == [.leaderUnreachable])
        network.members[2].replica.noteForwardingWorks()
        #expect(network.members[2].replica.ownWarnings.isEmpty)
    }

    @Test("forwarded writes that time out on their way cause a warning for 10 s, and no election")
    func lateForwarding() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        for _ in 0..<10 {
            for at in [1, 2] { network.members[at].replica.noteForwardingLate(to: NodeID(1)) }
            network.advance(1_000)
        }
        #expect(network.leader == 0)
        #expect(network.members[2].replica.ownWarnings.map(\.command) == ["rast transfer-leader"])
        network.advance(9_000)
        #expect(network.members[2].replica.ownWarnings.isEmpty)
    }

    @Test("a leader that is cut off from one running voter, and late at the other, blames itself")
    func cutBesideStuckVoter() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        network.drops = { from, to, bytes in from == 0 && (to == 2 || bytes > 1_400) }
        try network.put("a", String(repeating: "v", count: 3_000))
        for _ in 0..<38 {
            network.advance(100)
            network.members[1].replica.noteReplicationProgress()
        }
        let stuck = network.members[0].replica.clusterWarnings.filter { $0.code == .memberStuck }
        #expect(stuck.map(\.member) == [NodeID(1)])
    }

    @Test("a follower that can call nobody causes no change of the leader")
    func followerCallsNobody() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        let term = network.members[0].replica.raft.term
        network.drops = { from, _, _ in from == 2 }
        network.advance(9_000)
        let isCutOffEarly = network.members[2].replica.isCutOffFromLeader
        network.advance(16_000)
        let isCutOff = network.members[2].replica.isCutOffFromLeader
        #expect(!isCutOffEarly)
        #expect(isCutOff)
        #expect(network.members[0].replica.raft.term == term)
    }

    @Test("a permit to stop needs a sync of the remaining quorum after the request", arguments: [nil, 0, 1])
    func permitNeedsSync(hung: Int?) throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        if let hung { network.hangDisk(of: hung) }
        var verdict = StopVerdict.undecided
        for _ in 0..<60 {
            verdict = network.members[2].replica.askToStop()
            network.advance(100)
        }
        #expect(verdict == hung.map { .needed(inPlaceOf: [NodeID(UInt64($0) + 1)]) } ?? .permitted)
    }

    @Test("earlier faults of the voter that reaches both ends of a cut link do not delay its leadership")
    func cutLinkAfterFaults() throws {
        var network = try TestNetwork.led(3)
        for _ in 0..<3 {
            try transferLeadership(to: 1, in: &network)
            network.isDown = [1]
            network.advance(3_000)
            network.isDown = []
        }
        network.advance(2_000)
        try #require(network.leader != 1)
        network.drops = { from, to, _ in Set([from, to]) == [0, 2] }
        network.advance(10_000)
        #expect(network.leader == 1)
    }

    @Test("a leader behind a cut link does not hand over to the one that it has just replaced")
    func cutLinkAfterElection() throws {
        var network = try TestNetwork.led(5)
        // Among equal voters, the highest id is the first choice.
        try transferLeadership(to: 4, in: &network)
        network.isDown = [4]
        network.advance(1_500)
        let leader = try #require(network.leader)
        let term = network.members[leader].replica.raft.term
        let cut = Set([leader, leader == 0 ? 1 : 0])
        network.isDown = []
        network.drops = { from, to, _ in Set([from, to]) == cut }
        network.advance(12_000)
        let successor = try #require(network.leader)
        #expect(successor != 4 && !cut.contains(successor))
        #expect(network.members[successor].replica.raft.term == term.next)
    }

    /// Under each leader, another follower fails to forward. Returns the number of new terms.
    private func circle(for seconds: Int, in network: inout TestNetwork) throws -> UInt64 {
        let term = network.members[0].replica.raft.term
        for _ in 0..<2 * seconds {
            let leader = try #require(network.leader)
            network.members[(leader + 1) % 3].replica.noteForwardingWorks()
            network.members[(leader + 2) % 3].replica.noteForwardingFailed(afterConnecting: .milliseconds(0))
            network.advance(500)
        }
        return network.members[0].replica.raft.term.rawValue - term.rawValue
    }

    @Test(
        "if under each leader another follower cannot forward, leadership moves ever less often",
        .needsOptimisation)
    func circleSlowsDown() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        #expect(try circle(for: 60, in: &network) >= 6)
        _ = try circle(for: 70, in: &network)
        // Now each leader waits 32 s or more.
        #expect(try circle(for: 130, in: &network) <= 4)
    }

    @Test("after a circle has ended, a cut link moves leadership as soon as ever", .needsOptimisation)
    func cutLinkAfterCircle() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        _ = try circle(for: 120, in: &network)
        network.advance(40_000)
        let leader = try #require(network.leader)
        network.drops = { from, to, _ in Set([from, to]) == [leader, (leader + 2) % 3] }
        network.advance(8_000)
        #expect(network.leader == (leader + 1) % 3)
    }

    @Test(
        "the wait behind a lasting cut does not grow if the successor has served all running voters",
        .needsOptimisation,
        arguments: [3, 5])
    func soundSuccessor(size: UInt64) throws {
        var network = try TestNetwork.led(size)
        network.advance(2_000)
        if size == 5 { network.isDown = [4] }
        network.drops = { from, to, _ in Set([from, to]) == [0, 2] }
        for _ in 0..<3 {
            network.advance(8_000)
            try #require(network.leader != 0)
            network.advance(35_000)
            try transferLeadership(to: 0, in: &network)
        }
    }

    @Test("writes that a follower failed to forward during a cut do not count after its end")
    func forwardingDuringCut() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        let term = network.members[0].replica.raft.term
        network.losesAnnouncements = [2]
        network.advance(2_000)
        for _ in 0..<8 {
            network.members[2].replica.noteForwardingFailed(afterConnecting: .milliseconds(0))
            network.advance(500)
        }
        network.losesAnnouncements = []
        // The last attempt to connect times out after the cut.
        network.advance(1_500)
        network.members[2].replica.noteForwardingFailed(afterConnecting: .milliseconds(0))
        #expect(!network.members[2].replica.ownWarnings.map(\.code).contains(.leaderUnreachable))
        network.advance(10_000)
        #expect(network.members[0].replica.raft.term == term)
    }

    @Test("a voter that pauses after faults still leads if only it reaches both ends of a cut link")
    func cutLinkDuringPause() throws {
        var network = try TestNetwork.led(3)
        for _ in 0..<3 {
            try transferLeadership(to: 1, in: &network)
            network.hangDisk(of: 1)
            try network.put("a")
            network.advance(3_000)
            network.resumeDisk(of: 1)
        }
        try #require(network.leader != 1)
        network.drops = { from, to, _ in Set([from, to]) == [0, 2] }
        network.advance(12_000)
        #expect(network.leader == 1)
    }

    @Test("a transfer succeeds although the leader's link does not deliver its last entries")
    func transferWithoutLastEntries() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        network.drops = { from, _, bytes in from == 0 && bytes > 1_400 }
        try network.put("a", String(repeating: "v", count: 3_000))
        network.members[0].replica.transferLeadership(to: NodeID(3))
        network.advance(400)
        #expect(network.leader == 0)
        network.advance(400)
        #expect(network.leader == 2)
    }

    @Test("a follower that gets only pre-votes through does not become ready by their answers")
    func onlyPreVotesPass() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        network.losesAnnouncements = [2]
        network.advance(3_000)
        for _ in 0..<50 {
            network.advance(200)
            let isReady = network.members[2].replica.isReady
            try #require(!isReady)
        }
    }

    @Test("a preferred node that freezes again and again costs one election")
    func freezes() throws {
        var network = try network(priorities: [9, 1, 1])
        network.advance(2_000)
        let term = network.members[0].replica.raft.term
        for _ in 0..<4 {
            network.isDown = [0]
            network.advance(1_500)
            network.isDown = []
            network.advance(5_500)
        }
        #expect(network.members[0].replica.raft.term == term.next)
        network.advance(6_000)
        #expect(network.leader == 0)
    }

    @Test("a voter that has refused its vote also waits longer for the replaced node")
    func refusedVoteCounts() throws {
        var network = try TestNetwork.led(5) { $0.leaderPriority = $0.node == NodeID(1) ? 9 : 1 }
        network.advance(2_000)
        // Node 5 gets the longest log, and cannot campaign with it.
        network.drops = { from, to, _ in from == 4 || from == 0 && to != 4 }
        try network.put("a")
        network.advance(50)
        network.isDown = [0]
        network.advance(3_000)
        network.drops = { _, _, _ in false }
        try transferLeadership(to: 4, in: &network)
        network.isDown = []
        network.advance(7_500)
        #expect(network.leader == 4)
        network.advance(4_000)
        #expect(network.leader == 0)
    }

    @Test("a preferred node that cannot call a voter gets no leadership", arguments: [0, 1])
    func cannotCall(voter: Int) throws {
        var network = try network(priorities: [1, 1, 9])
        network.drops = { from, to, _ in from == 2 && to == voter }
        network.advance(12_000)
        #expect(network.leader == 1 - voter)
    }

    @Test("a preferred node that cannot call a voter gets no leadership, even if that voter can call nobody")
    func cannotCallMuteVoter() throws {
        var network = try network(priorities: [1, 9, 1])
        let term = network.members[0].replica.raft.term
        network.drops = { from, to, _ in from == 2 || from == 1 && to == 2 }
        network.advance(30_000)
        #expect(network.members[0].replica.raft.term == term)
    }

    @Test("an idle leader stops measuring a disk that stays slow", .needsOptimisation)
    func probesEnd() throws {
        var network = try TestNetwork.led(3)
        network.advance(2_000)
        network.members[1].replica.noteSync(.milliseconds(120))
        let before = network.members[0].replica.raft.log.lastIndex
        network.advance(90_000)
        #expect(network.members[0].replica.raft.log.lastIndex - before == 60)
    }

    @Test("the highest priority leads, and the next one while that node is down")
    func priorities() throws {
        var network = try network(priorities: [0, 5, 9])
        network.advance(12_000)
        #expect(network.leader == 2)
        network.isDown = [2]
        network.advance(8_000)
        #expect(network.leader == 1)
    }

    @Test("a node that is stopping does not get leadership back")
    func leaving() throws {
        var network = try network(priorities: [1, 9, 1])
        network.members[1].replica.beginExit()
        network.advance(8_000)
        #expect(network.leader == 0)
    }

    @Test("a preferred node returns after a pause once its disk works, also in an idle cluster")
    func returns() throws {
        var network = try network(priorities: [9, 1, 1])
        network.advance(2_000)
        network.hangDisk(of: 0)
        try network.put("a")
        network.advance(3_000)
        network.resumeDisk(of: 0)
        network.advance(7_000)
        #expect(try #require(network.leader) != 0)
        network.advance(9_000)
        #expect(network.leader == 0)
    }

    @Test("a member that is too small for the store warns before it has received the store")
    func smallMemberWarns() throws {
        var network = try TestNetwork.led(3) { if $0.node == NodeID(3) { $0.storeBytesMax = 10_000 } }
        network.drops = { _, to, bytes in to == 2 && bytes > 2_000 }
        try network.put("large", String(repeating: "v", count: 20_000))
        network.advance(2_000)
        let small = network.members[2].replica
        try #require(small.store.count == 0)
        let warning = try #require(small.clusterWarnings.first { $0.code == .storeNearLimit })
        #expect(warning.member == NodeID(3))
        #expect(warning.step.contains("may run out of memory") && warning.step.contains("--max-store-bytes"))
    }

    @Test(
        "every leader enforces the limit of the store that a majority allows",
        arguments: [[1], [2], [1, 2], [2, 3]] as [[UInt64]])
    func storeLimit(small: [UInt64]) throws {
        var network = try TestNetwork.led(3) {
            if small.contains($0.node.rawValue) { $0.storeBytesMax = 100_000 }
        }
        network.advance(2_000)
        for number in 0..<40 {
            try network.put("k\(number)", String(repeating: "v", count: 3_000))
            network.advance(100)
        }
        let leader = network.members[0].replica
        #expect(network.leader == 0)
        #expect((leader.store.dataMemoryBytes <= 100_000) == (small.count == 2))
        #expect(leader.clusterWarnings.first?.code == (small.count == 2 ? .storeFull : .storeNearLimit))
    }
}
