// A leader hands over to a voter that is fitter, and to no other (rule 45).
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

@Suite struct LeaderChoiceTests {
    private func network(priorities: [Int]) throws -> TestNetwork {
        try TestNetwork.led(3) { $0.leaderPriority = priorities[Int($0.node.rawValue) - 1] }
    }

    @Test(
        "a leader whose disk hangs commits without it, and hands over",
        arguments: [FormatVersion(5), .newest])
    func hangingDisk(format: FormatVersion) throws {
        var network = try TestNetwork.led(3) { $0.heldFormat = format }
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
    }

    @Test(
        "once writes wait for a leader's disk, a fast voter that is not ready beats a ready one that is slow")
    func lastResort() throws {
        var network = try TestNetwork.led(3) { $0.unsyncedBytesMax = 1_000 }
        network.members[2].replica.beginExit()
        network.advance(2_000)
        let term = network.members[0].replica.raft.term
        for at in [0, 1] { network.hangDisk(of: at) }
        try network.put("a", String(repeating: "v", count: 2_000))
        network.advance(2_600)
        #expect(network.members[2].replica.raft.hardState.vote == NodeID(3))
        #expect(network.members[2].replica.raft.term == term.next)
    }

    @Test("the highest priority leads, and the next one while that node is down")
    func priorities() throws {
        var network = try network(priorities: [0, 5, 9])
        network.advance(5_000)
        #expect(network.leader == 2)
        network.isDown = [2]
        network.advance(5_000)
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
        network.advance(6_000)
        #expect(network.leader == 0)
    }

    @Test("a leader that is too small for the store hands over before it refuses a write, and for good")
    func smallLeader() throws {
        var network = try TestNetwork.led(3) {
            if $0.node == NodeID(1) { ($0.storeBytesMax, $0.leaderPriority) = (100_000, 9) }
        }
        network.advance(2_000)
        for number in 0..<40 {
            try network.put("k\(number)", String(repeating: "v", count: 3_000))
            network.advance(150)
        }
        network.advance(20_000)
        #expect(try #require(network.leader) != 0)
        #expect(network.members[0].replica.store.count == 40)
    }
}
