// A format is activated when all members allow it, and never reaches a node that cannot read it (rule 29).
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

@Suite("Formats")
struct FormatTests {
    @Test(
        "the first entry of a new cluster has the newest format, and all addresses",
        arguments: [1, 3] as [UInt64])
    func newCluster(count: UInt64) throws {
        let first = try TestNetwork.led(count).members[0].replica.raft.configuration
        #expect(first.index == LogIndex(1) && first.membership.roster.format == .newest)
        #expect(first.membership.roster.records.map(\.urls) == (1...count).map(urls))
    }

    @Test(
        "one member holds the format back, and is named",
        arguments: [FormatHolder.Obstacle.holdFormat, .oldVersion])
    func heldBack(cause: FormatHolder.Obstacle) throws {
        var network = try TestNetwork.led(3) {
            guard $0.node == NodeID(3) else { return }
            if cause == .holdFormat { $0.heldFormat = .oldestServed } else { $0.newestFormat = .oldestServed }
        }
        let holders = network.members[0].replica.survey.holders(of: .newest)
        #expect(holders.map(\.id) == [NodeID(3)] && holders.map(\.cause) == [cause])
        #expect(network.members[0].replica.activeFormat == .oldestServed)
        // A stopped member may return with any version, until it is removed.
        network.isDown.insert(2)
        network.advance(2_000)
        #expect(network.members[0].replica.survey.holders(of: .newest).map(\.cause) == [.unreachable])
        #expect(network.change(.remove(NodeID(3))) == .success(.done))
        network.advance(500)
        #expect(network.members[0].replica.activeFormat == .newest)
    }

    @Test("the directory is marked before the first entry of a format is written")
    func markComesFirst() {
        var member = Member(1, of: [1])
        member.elect()
        let order = member.effects.compactMap { effect in
            if case .storeFormat(.newest) = effect {
                "mark"
            } else if case .persist = effect {
                "entry"
            } else {
                nil
            }
        }
        #expect(order == ["mark", "entry"])
    }

    @Test("an older version that returns after the activation gets no entry, and is reported")
    func lateOldNode() throws {
        var network = try TestNetwork.led(3)
        network.members[2] = Member(3, of: [1, 2, 3], known: false, incarnation: 70) {
            $0.newestFormat = .oldestServed
        }
        network.advance(4_000)
        #expect(network.members[2].replica.raft.log.lastIndex == .zero)
        #expect(network.members[0].replica.clusterWarnings.first?.code == .memberOutdated)
    }
}
