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

    @Test("every member takes one snapshot after an activation")
    func snapshotAfterActivation() throws {
        var network = try TestNetwork.led(3) { if $0.node == NodeID(3) { $0.heldFormat = .oldestServed } }
        network.advance(2_000)
        try #require(network.members.allSatisfy { $0.replica.snapshot == nil })
        network.isDown.insert(2)
        try #require(network.change(.remove(NodeID(3))) == .success(.done))
        network.advance(500)
        try network.put("a")
        network.advance(2_000)
        for member in network.members.prefix(2) {
            #expect(member.replica.snapshot?.configuration.membership.roster.format == .newest)
            #expect(member.replica.nextSnapshot.storedCount == 1)
        }
    }

    @Test(
        "a start takes a snapshot if it has replayed an activation",
        arguments: [FormatVersion.oldestServed, .newest])
    func snapshotAfterRestart(founding: FormatVersion) throws {
        var replay = Replay()
        for (index, format) in zip(UInt64(1)..., [founding, .newest]) {
            var members = Membership(voters: [NodeID(1), NodeID(2), NodeID(3)])
            members.roster.format = format
            var command: [UInt8] = []
            MembershipCommand.append(members, atMilliseconds: 0, to: &command)
            var block = EntryBlock(first: LogIndex(index))
            block.append(index: LogIndex(index), term: Term(1), command: command.span)
            let bytes = block.bytes
            replay.apply(bytes.span, try EntryLine.read(bytes.span, at: 0))
        }
        var member = Member(
            2, of: [1, 2, 3], runs: [Message.Run(term: Term(1), count: 2)], store: replay.store,
            replay: replay)
        member.advance(100)
        let snapshots = member.effects.count { if case .takeSnapshot = $0 { true } else { false } }
        #expect(snapshots == (founding == .newest ? 0 : 1))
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
