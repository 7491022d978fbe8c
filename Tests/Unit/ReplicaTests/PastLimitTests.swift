// The limits of versions and history follow a majority, and the space on its disks (rule 40).
import RaftCore
import RastKeyValue
import RastReplica
import TestSupport
import Testing

@Suite("Limits of the past")
struct PastLimitTests {
    private func network(_ change: @escaping (inout Replica.Options) -> Void = { _ in }) -> TestNetwork {
        var net = TestNetwork(3, change: change)
        for at in 0..<3 { net.members[at].replica.wallClock = 1_800_000_000_000 }
        net.advance(5_000)
        return net
    }

    @Test("a leader with a smaller budget than the majority drops no versions, and all members warn")
    func smallLeader() throws {
        var net = network { if $0.node == NodeID(3) { $0.versionBytesMax = 0 } }
        for _ in 0..<2 { try net.put("a") }
        net.members[try #require(net.leader)].replica.transferLeadership(to: NodeID(3))
        net.advance(1_500)
        try #require(net.leader == 2)
        try net.put("a")
        net.advance(200)
        for member in net.members {
            #expect(member.replica.store.versions.summary?.bytesMax == Versions.defaultBytesMax)
            #expect(member.replica.clusterWarnings.map(\.code.rawValue) == ["past_limits_differ"])
            #expect(
                member.replica.clusterWarnings.last?.message.contains("67108864 on node 2, 0 on node 3")
                    == true)
        }
    }

    @Test("a member with little memory drops no versions, and all members name it and the flags to set")
    func smallMemory() throws {
        var net = network {
            guard $0.node == NodeID(3) else { return }
            $0.pastMemoryBytes = 200_000
            $0.versionBytesMax = 100_000
            $0.store = Store.HistoryLimits(historyEvents: 500, historyBytes: 30_000)
        }
        for number in 0..<100 {
            try net.put("k\(number % 20)", String(repeating: "v", count: 5_000))
            net.advance(20)
        }
        net.advance(1_100)
        for member in net.members {
            #expect(member.replica.store.versions.displacedCount == 0)
            #expect(member.replica.store.history.count == 100)
            let warning = member.replica.clusterWarnings.first { $0.code == .pastExceedsMemory }
            #expect(warning?.member == NodeID(3))
            #expect(
                warning?.step.hasSuffix("--versions-bytes 100000 --history-events 500 --history-bytes 30000.")
                    == true)
        }
    }

    @Test("small disks at half of the voters shorten nothing", .needsOptimisation, arguments: [2, 4])
    func halfSmallDisks(count: Int) throws {
        var net = TestNetwork(UInt64(count))
        for at in 0..<count / 2 { net.members[at].replica.diskCapacity(0) }
        net.advance(40_000)
        #expect(net.members[try #require(net.leader)].replica.store.historyLimits == .standard)
    }

    private func smallThirdNode(_ options: inout Replica.Options) {
        guard options.node == NodeID(3) else { return }
        options.versionBytesMax = 0
        options.store = Store.HistoryLimits(historyEvents: 1, historyBytes: 1)
    }

    @Test("a small member lowers no limit, neither as leader nor while another one has lost its data")
    func smallMember() throws {
        var net = network(smallThirdNode)
        net.members[try #require(net.leader)].replica.transferLeadership(to: NodeID(3))
        net.advance(1_500)
        try #require(net.leader == 2)
        for _ in 0..<3 { try net.put("a") }
        net.advance(200)
        net.eraseData(1, incarnation: 99)
        net.hangDisk(of: 1)
        net.advance(5_000)
        try #require(net.members[2].replica.raft.membership.voters.count == 2)
        #expect(net.members[2].replica.past.versionBytes == Versions.defaultBytesMax)
        #expect(net.members[2].replica.store.history.count == 3)
    }

    @Test("files that fill all disks shorten the past only after 30 s")
    func brieflyFullDisks() throws {
        var net = network()
        let leader = try #require(net.leader)
        func measure(_ bytes: UInt64, seconds: Int) {
            for _ in 0..<seconds {
                for at in 0..<3 { net.members[at].replica.diskCapacity(bytes) }
                net.advance(1_000)
            }
        }
        for _ in 0..<2 {
            measure(10 << 30, seconds: 1)
            measure(0, seconds: 29)
            #expect(net.members[leader].replica.store.historyLimits == .standard)
        }
        measure(0, seconds: 4)
        #expect(net.members[leader].replica.store.historyLimits.memoryBytes <= 2 << 20)
    }

    @Test(
        "the limits fall for small disks of a majority, not for one follower's, and rise again",
        .needsOptimisation)
    func smallDisks() throws {
        var net = network()
        let leader = try #require(net.leader)
        func limits(withCapacity bytes: UInt64, at member: Int) throws -> Int {
            for time in [30_000, 2_500] {
                net.members[member % 3].replica.diskCapacity(bytes)
                net.advance(time)
            }
            try net.put("a")
            net.advance(100)
            let store = net.members[leader].replica.store
            let budget = store.versions.summary?.bytesMax ?? 0
            return store.historyLimits.memoryBytes + budget + Versions.bufferBytes(beside: budget)
        }
        let standard = Store.HistoryLimits.standard.memoryBytes + Versions.defaultBytesMax / 2 * 3
        #expect(try limits(withCapacity: 64 << 20, at: leader + 1) == standard)
        #expect(((12 << 20)...(16 << 20)).contains(try limits(withCapacity: 64 << 20, at: leader + 2)))
        #expect(try limits(withCapacity: 10 << 30, at: leader + 1) == standard)
        #expect(((12 << 20)...(16 << 20)).contains(try limits(withCapacity: 0, at: leader)))
        // The budget is rounded down to an even number of bytes.
        #expect(((2 << 20) - 2...2 << 20).contains(try limits(withCapacity: 0, at: leader + 2)))
    }

    @Test("a leader's small disk shortens the past only once another voter is gone, and all members name it")
    func smallDiskOfLeader() throws {
        var net = network()
        let leader = try #require(net.leader)
        net.members[leader].replica.diskCapacity(0)
        try net.put("a", String(repeating: "x", count: 3 << 20))
        net.advance(2_500)
        for member in net.members {
            #expect(member.replica.store.historyLimits == .standard)
            #expect(member.replica.clusterWarnings.map(\.code.rawValue) == ["past_exceeds_disk"])
            #expect(
                member.replica.clusterWarnings.last?.message.hasPrefix("The disk of node \(leader + 1) is")
                    == true)
        }
        net.isDown = [(leader + 1) % 3]
        net.advance(25_000)
        #expect(net.members[leader].replica.store.historyLimits == .standard)
        net.advance(7_000)
        #expect(net.members[leader].replica.store.historyLimits.memoryBytes <= 2 << 20)
    }

    @Test("the warning of dropped versions asks for disk space if the disks limit them")
    func droppedForDisks() throws {
        var net = network()
        let leader = try #require(net.leader)
        for at in 0..<3 { net.members[at].replica.diskCapacity(0) }
        net.advance(2_500)
        for number in 0..<6 {
            try net.put("a", String(repeating: "\(number)", count: 600_000))
            net.advance(100)
        }
        net.advance(1_500)
        let news = net.members[leader].replica.clusterWarnings.map(\.message)
        #expect(news.contains { $0.hasSuffix("To keep more versions, free some disk space.") })
    }

    @Test("versions and history do not count toward the limit of the store")
    func fullPast() throws {
        var net = network { $0.storeBytesMax = 100_000 }
        let leader = try #require(net.leader)
        for _ in 0..<12 {
            try net.put("a", String(repeating: "x", count: 30_000))
            net.advance(100)
        }
        let store = net.members[leader].replica.store
        #expect(store.versions.bytes > 100_000)
        #expect(store.record(Array("a".utf8).span)?.version == 12)
    }
}
