// A cluster with data of an old format activates a served one before it does anything else (rule 29).
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

@Suite("Opening old data")
struct OpeningTests {
    /// Three members whose log has an old format. It stays active while the announcements are lost.
    private func opening(
        _ format: UInt64 = 5, change: @escaping (inout Replica.Options) -> Void = { _ in }
    ) throws -> TestNetwork {
        var network = TestNetwork(3) {
            $0.foundingFormat = FormatVersion(format)
            change(&$0)
        }
        network.losesAnnouncements = [0, 1, 2]
        network.advance(3_000)
        try #require(network.members.allSatisfy { $0.replica.activeFormat == FormatVersion(format) })
        try #require(network.members.allSatisfy { $0.replica.isOpening })
        return network
    }

    @Test("the leader proposes no write before the activation")
    func refusesWrites() throws {
        var network = try opening()
        let leader = try #require(network.leader)
        let last = network.members[leader].replica.raft.log.lastIndex
        try network.put("a")
        #expect(network.members[leader].effects.failure(of: 1) != nil)
        #expect(network.members[leader].replica.raft.log.lastIndex == last)
    }

    @Test(
        "all members activate the newest format, and replace the old log",
        arguments: 1...9 as ClosedRange<UInt64>)
    func activates(format: UInt64) throws {
        var network = try opening(format)
        network.losesAnnouncements = []
        network.advance(2_000)
        try network.put("a")
        network.advance(500)
        for member in network.members {
            #expect(member.replica.activeFormat == .newest)
            #expect(member.replica.store.count == 1)
            #expect(
                member.replica.snapshot?.configuration.membership.roster.format ?? .first >= .oldestServed)
        }
    }

    @Test("a majority activates the format that the previous release reads too")
    func majority() throws {
        var network = try opening()
        let leader = try #require(network.leader)
        network.isDown = [(leader + 1) % 3]
        network.losesAnnouncements = []
        network.advance(3_000)
        #expect(network.members[leader].replica.activeFormat == .oldestServed)
        #expect(!network.members[leader].replica.isOpening)
    }

    @Test("a full disk does not prevent the activation")
    func fullDisk() throws {
        var network = try opening()
        for at in network.members.indices { network.members[at].replica.diskSpaceLeft(1 << 20) }
        network.advance(500)
        network.losesAnnouncements = []
        network.advance(3_000)
        #expect(network.members.allSatisfy { $0.replica.raft.diskSpace != .plenty })
        #expect(network.members.allSatisfy { $0.replica.activeFormat >= .oldestServed })
    }

    @Test(
        "a node exits before it marks its directory if a member needs an old format",
        arguments: [FormatHolder.Obstacle.holdFormat, .oldVersion])
    func refused(cause: FormatHolder.Obstacle) throws {
        var network = try opening()
        let leader = try #require(network.leader)
        let holder = NodeID(UInt64((leader + 1) % 3 + 1))
        let report = NodeReport(
            node: holder, incarnation: Incarnation(10 + holder.rawValue),
            cluster: network.members[leader].replica.cluster,
            reads: cause == .holdFormat ? .oldestServed : FormatVersion(5), allows: FormatVersion(5),
            urls: urls(holder.rawValue), configuration: LogIndex(1))
        network.members[leader].replica.receivedResponse(
            from: holder, route: .announce, body: report.encoded.span)
        network.members[leader].endIteration()
        let holders = network.members[leader].effects.compactMap { effect in
            if case .refuseToOpen(let holder) = effect { holder } else { nil }
        }
        #expect(holders.map(\.id) == [holder])
        #expect(holders.map(\.cause) == [cause])
        #expect(network.members[leader].replica.logFormat == FormatVersion(5))
    }

    @Test("a leader that exits activates nothing, even if the old member has not answered its heartbeats")
    func refusedBySilentMember() throws {
        var network = try opening()
        let leader = try #require(network.leader)
        let holder = NodeID(UInt64((leader + 1) % 3 + 1))
        network.isDown = [(leader + 1) % 3]
        network.advance(2_000)
        let report = NodeReport(
            node: holder, incarnation: Incarnation(10 + holder.rawValue),
            cluster: network.members[leader].replica.cluster, reads: FormatVersion(5),
            allows: FormatVersion(5), urls: urls(holder.rawValue), configuration: LogIndex(1))
        network.members[leader].replica.receivedResponse(
            from: holder, route: .announce, body: report.encoded.span)
        network.losesAnnouncements = []
        network.advance(2_000)
        #expect(network.leader == leader)
        #expect(network.members[leader].replica.logFormat == FormatVersion(5))
    }
}
