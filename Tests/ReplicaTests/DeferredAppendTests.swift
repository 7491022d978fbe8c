// A busy leader sends each batch only to a quorum, and several together to the other peers (rule 32).
import RaftCore
import RastReplica
import RastWire
import Testing

@Suite struct DeferredAppendTests {
    /// A leader that has just sent its log to all peers, and has committed it with the fastest ones.
    private func leader(of nodes: UInt64 = 3, fastest: UInt64...) -> Member {
        var member = Member(1, of: Array(1...nodes)) { $0.appendDelay = .milliseconds(20) }
        while member.replica.raft.role != .leader {
            member.advance(10)
            let term = member.replica.raft.term.rawValue
            for peer in 2...nodes { member.response(by: peer, term: term + 1, .preVoted(granted: true)) }
            for peer in 2...nodes { member.response(by: peer, term: term + 1, .voted(granted: true)) }
        }
        for peer in 2...nodes { member.acknowledge(by: peer) }
        member.put("first", "1", ticket: 1)
        for peer in fastest + (2...nodes).filter({ !fastest.contains($0) }) { member.acknowledge(by: peer) }
        _ = member.takeEffects()
        return member
    }

    /// The number of entries in each append to a peer.
    private func appends(_ member: Member, to peer: UInt64) throws -> [UInt64] {
        try member.effects.appends(to: peer).map(\.append.count)
    }

    @Test("the quorum gets each batch, and the other peers get them together after the delay")
    func together() throws {
        var member = leader(of: 5, fastest: 5, 3)
        for ticket: UInt64 in 2...4 {
            member.put("k", "v", ticket: ticket)
            member.acknowledge(by: 3)
            #expect(member.effects.answers(to: ticket) == [], "two of five members are no quorum")
            member.acknowledge(by: 5)
            #expect(member.effects.answers(to: ticket) == ["written"])
        }
        #expect(member.replica.appendDeadline == member.later(20))
        member.advance(10)
        #expect(try (2...5).map { try appends(member, to: $0) } == [[], [1, 1, 1], [], [1, 1, 1]])
        member.advance(10)
        #expect(try (2...5).map { try appends(member, to: $0) } == [[3], [1, 1, 1], [3], [1, 1, 1]])
        #expect(member.replica.appendDeadline == nil)
    }

    @Test("a write after a pause goes to all peers at once")
    func afterPause() throws {
        var member = leader(fastest: 2)
        member.advance(20)
        member.put("k", "v", ticket: 2)
        #expect(try appends(member, to: 2) == [1] && appends(member, to: 3) == [1])
    }

    @Test("a silent peer of the quorum delays one commit, and then the other peer takes its place")
    func silent() throws {
        var member = leader(fastest: 2)
        member.put("k", "v", ticket: 2)
        member.advance(20)
        #expect(try appends(member, to: 3) == [1])
        member.acknowledge(by: 3)
        #expect(member.takeEffects().answers(to: 2) == ["written"])
        member.put("k", "w", ticket: 3)
        #expect(try appends(member, to: 3) == [1])
    }

    @Test("both peers get each batch while the leader's disk is the slowest")
    func slowLeader() throws {
        var member = leader(fastest: 2)
        member.hasQuickDisk = false
        member.put("k", "v", ticket: 2)
        member.advance(20)
        for peer: UInt64 in [2, 3] { member.acknowledge(by: peer) }
        for case .persist(let write, _, _, _) in member.takeEffects() { member.replica.persisted(write) }
        member.put("k", "w", ticket: 3)
        #expect(try appends(member, to: 2) == [1] && appends(member, to: 3) == [1])
    }

    @Test("a large backlog does not wait, and is sent completely")
    func large() throws {
        var member = leader(fastest: 2)
        member.put("a", String(repeating: "v", count: 200_000), ticket: 2)
        #expect(try appends(member, to: 3) == [])
        member.put("b", String(repeating: "v", count: 1 << 20), ticket: 3)
        #expect(try appends(member, to: 3) == [1, 1])
    }

    @Test("a peer with linearizable reads gets each batch")
    func reads() throws {
        var member = leader(fastest: 2)
        member.put("k", "v", ticket: 2)
        member.request(by: 3, term: member.replica.raft.term.rawValue, .readIndex(requestID: 1))
        member.put("k", "w", ticket: 3)
        #expect(try appends(member, to: 3) == [1, 1])
    }

    @Test("a successor gets its backlog at once")
    func transfer() throws {
        var member = leader(fastest: 2)
        member.put("k", "v", ticket: 2)
        member.replica.transferLeadership(to: NodeID(3))
        member.endIteration()
        #expect(try appends(member, to: 3) == [1])
    }

    @Test("no append waits while a leader with a full disk transfers leadership")
    func fullDisk() throws {
        var member = leader(fastest: 2)
        member.put("k", "v", ticket: 2)
        member.response(by: 3, term: member.replica.raft.term.rawValue, .heard(round: 0))
        try #require(try appends(member, to: 3) == [])
        member.replica.diskSpaceLeft(1 << 20)
        member.advance(10)
        #expect(try appends(member, to: 3) == [1])
    }

    @Test("no append waits if the last quorum is none in a new configuration")
    func changedMembers() throws {
        var network = try TestNetwork.led(3) { $0.appendDelay = .milliseconds(400) }
        network.advance(400)
        // Node 2 answers first, so it makes the commits.
        for key in ["a", "b"] {
            try network.put(key)
            network.advance(10)
        }
        let logs = network.members.map(\.replica.raft.log.lastIndex)
        try #require(logs[1] == logs[0] && logs[2] < logs[0])
        network.members[0].replica.changeMembers(
            .remove(NodeID(2)), isForced: true, for: Ticket(9), until: network.members[0].later(1_000))
        network.advance(100)
        #expect(network.membership.voters == [NodeID(1), NodeID(3)] && network.membership.outgoing.isEmpty)
    }
}
