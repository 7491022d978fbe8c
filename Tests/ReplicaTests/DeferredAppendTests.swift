// A busy leader sends each batch only to a quorum, and several together to the other peers (rule 32).
import RaftCore
import RastReplica
import RastWire
import Testing

@Suite struct DeferredAppendTests {
    /// A busy leader that has just sent its log to all peers, and has committed it with the fastest ones.
    private func leader(of nodes: UInt64 = 3, fastest: UInt64...) -> Member {
        var member = Member(1, of: Array(1...nodes)) { $0.appendDelay = .milliseconds(20) }
        while member.replica.raft.role != .leader {
            member.advance(10)
            let term = member.replica.raft.term.rawValue
            for peer in 2...nodes { member.response(by: peer, term: term + 1, .preVoted(granted: true)) }
            for peer in 2...nodes { member.response(by: peer, term: term + 1, .voted(granted: true)) }
        }
        for peer in 2...nodes { member.acknowledge(by: peer) }
        let order = fastest + (2...nodes).filter { !fastest.contains($0) }
        for _ in 1...17 {
            member.put("first", "1", ticket: 1)
            for peer in order { member.acknowledge(by: peer) }
        }
        _ = member.takeEffects()
        return member
    }

    /// The number of entries in each append to a peer.
    private func appends(_ member: Member, to peer: UInt64) throws -> [UInt64] {
        try member.effects.appends(to: peer).map(\.append.count)
    }

    /// The commit indexes in the heartbeats to a peer.
    private func commits(_ member: Member, to peer: UInt64) throws -> [LogIndex] {
        try member.effects.peerRequests(to: peer, .heartbeat).compactMap { request in
            let body = try Envelope.request(.heartbeat, request.head.span).0.message.body
            if case .heartbeat(let commit, _) = body { return commit }
            return nil
        }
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
        member.put("k", "v", ticket: 5)
        #expect(member.replica.appendDeadline == member.later(20))
        member.advance(10)
        #expect(try (2...5).map { try appends(member, to: $0) } == [[], [1, 1, 1, 1], [], [1, 1, 1, 1]])
        member.advance(10)
        #expect(try (2...5).map { try appends(member, to: $0) } == [[4], [1, 1, 1, 1], [4], [1, 1, 1, 1]])
        #expect(member.replica.appendDeadline == nil)
    }

    @Test("a write after a pause goes to all peers at once")
    func afterPause() throws {
        var member = leader(fastest: 2)
        member.advance(20)
        member.put("k", "v", ticket: 2)
        #expect(try appends(member, to: 2) == [1] && appends(member, to: 3) == [1])
    }

    @Test("a pause of a millisecond brings all peers their entries and the commit index")
    func pause() throws {
        var member = leader(fastest: 2)
        member.put("k", "v", ticket: 2)
        member.acknowledge(by: 2)
        #expect(try commits(member, to: 2) == [] && appends(member, to: 3) == [])
        #expect(member.replica.appendDeadline == member.later(1))
        member.replica.tick(member.later(1))
        member.endIteration()
        #expect(try commits(member, to: 2) == [member.replica.raft.commit])
        #expect(try member.effects.appends(to: 3).map(\.append.commit) == [member.replica.raft.commit])
        #expect(member.replica.appendDeadline == nil)
    }

    @Test("a leader that is not busy defers nothing, though one write follows the other")
    func notBusy() throws {
        var member = leader(fastest: 2)
        member.advance(10)
        for ticket: UInt64 in 2...17 {
            _ = member.takeEffects()
            member.put("k", "v", ticket: ticket)
            for peer: UInt64 in [2, 3] {
                member.acknowledge(by: peer)
                #expect(try appends(member, to: peer) == [1])
                #expect(try commits(member, to: peer) == [member.replica.raft.commit])
            }
        }
    }

    /// A leader that has taken a write every 2 ms, and then one more. Peer 2 has made the commits.
    private func pacedLeader(withReadersAt readers: UInt64?) -> Member {
        var member = leader(fastest: 2)
        for ticket: UInt64 in 2...4 {
            member.milliseconds += 2
            member.replica.tick(member.now)
            member.endIteration()
            _ = member.takeEffects()
            member.put("k", "v", ticket: ticket)
            for peer: UInt64 in [2, 3] where peer == 2 || ticket == 2 || peer == readers {
                member.acknowledge(by: peer, lacksReaders: peer != readers)
            }
        }
        return member
    }

    @Test("peers without readers get their entries and the commit index only after a pause of 10 ms")
    func withoutReaders() throws {
        var member = pacedLeader(withReadersAt: nil)
        #expect(member.effects.answers(to: 4) == ["written"])
        #expect(try commits(member, to: 2) == [] && appends(member, to: 3) == [])
        #expect(member.replica.appendDeadline == member.later(10))
        member.advance(10)
        #expect(try commits(member, to: 2) == [member.replica.raft.commit])
        #expect(try appends(member, to: 3) == [2])
        #expect(member.replica.appendDeadline == nil)
    }

    @Test("short pauses delay nothing for a peer with readers", arguments: [2, 3] as [UInt64])
    func withReaders(peer: UInt64) throws {
        let member = pacedLeader(withReadersAt: peer)
        #expect(try appends(member, to: peer) == [1])
        #expect(try commits(member, to: peer) == [member.replica.raft.commit])
    }

    @Test("a peer without readers gets the write that it has forwarded with its commit, and no later one")
    func forwardingWithoutReaders() throws {
        var member = pacedLeader(withReadersAt: nil)
        member.replica.noteClient(on: NodeID(3), needsCommit: false)
        member.put("k", "v", ticket: 5)
        #expect(try appends(member, to: 3) == [2], "the entries before it are committed")
        member.acknowledge(by: 2, lacksReaders: true)
        #expect(try appends(member, to: 3) == [2, 1])
        #expect(try member.effects.appends(to: 3).last?.append.commit == member.replica.raft.log.lastIndex)
        member.put("k", "v", ticket: 6)
        member.acknowledge(by: 2, lacksReaders: true)
        #expect(try appends(member, to: 3) == [2, 1])
    }

    @Test("a peer that gets committed entries also gets new ones after the delay, and may join the quorum")
    func rejoining() throws {
        var member = leader(fastest: 2)
        member.replica.noteClient(on: NodeID(3))
        for ticket: UInt64 in 2...3 {
            member.put("k", "v", ticket: ticket)
            member.advance(10)
            if ticket == 2 { member.acknowledge(by: 2) }
        }
        let sent = try member.effects.appends(to: 3).map(\.append)
        #expect(sent.map { $0.after.index + $0.count > $0.commit } == [false, true])
    }

    @Test("the commit of a forwarded write is left to its response, until the pause")
    func commitOfForwardedWrite() throws {
        var member = leader(fastest: 2)
        member.advance(10)
        member.replica.noteClient(on: NodeID(3), needsCommit: false)
        member.put("k", "v", ticket: 2)
        _ = member.takeEffects()
        for peer: UInt64 in [2, 3] { member.acknowledge(by: peer) }
        #expect(try commits(member, to: 2) == [member.replica.raft.commit])
        #expect(try commits(member, to: 3) == [])
        #expect(member.replica.appendDeadline == member.later(1))
        member.replica.tick(member.later(1))
        member.endIteration()
        #expect(try commits(member, to: 3) == [member.replica.raft.commit])
    }

    @Test("a leader waits for peers, unless its own sync would commit an entry or begin a batch")
    func ownSync() {
        var member = leader(fastest: 2)
        member.hasQuickDisk = false
        member.put("k", "v", ticket: 2)
        #expect(member.replica.raft.waitsForPeers)
        var (acknowledged, asked) = (member, member)
        acknowledged.acknowledge(by: 2)
        #expect(!acknowledged.replica.raft.waitsForPeers)
        asked.put("k", "v", ticket: 3)
        #expect(!asked.replica.raft.waitsForPeers)
    }

    @Test("a follower may delay the sync of committed entries, for up to half of the leader's appends")
    func delayedSync() {
        var member = Member(2, of: [1, 2, 3])
        member.request(by: 1, term: 1, append(after: 0, of: 0))
        member.hasQuickDisk = false
        func mayDelay(_ member: inout Member, index: UInt64, commit: UInt64) -> Bool {
            member.request(
                by: 1, term: 1, append(after: index - 1, of: min(index - 1, 1), [(1, 1)], commit: commit),
                lines: lines(from: index, count: 1, term: 1))
            return member.replica.raft.mayDelaySync
        }
        var uncommitted = member
        #expect(!mayDelay(&uncommitted, index: 1, commit: 0))
        #expect((1...5).map { mayDelay(&member, index: $0, commit: $0) } == [true, true, true, true, false])
    }

    /// Whether a follower acknowledges an empty append of this format as one without readers.
    private func lacksReaders(_ member: inout Member, format: UInt64 = 5) throws -> Bool? {
        for _ in 0..<2 {
            _ = member.takeEffects()
            member.request(by: 1, term: 1, append(after: 0, of: 0), format: FormatVersion(format))
        }
        for case .answer(_, let bytes) in member.effects {
            return try Envelope.answer(.append, bytes.span).lacksReaders
        }
        return nil
    }

    @Test(
        "a follower has readers while it has watchers, and for a time after a local read",
        arguments: [(false, 1_000), (true, 60_000)] as [(Bool, UInt64)])
    func readers(namesRevision: Bool, milliseconds: UInt64) throws {
        var member = Member(2, of: [1, 2, 3])
        #expect(try lacksReaders(&member) == true)
        member.replica.progress.keepsEvents = true
        #expect(try lacksReaders(&member) == false)
        member.replica.progress.keepsEvents = false
        member.replica.noteLocalRead(namesRevision: namesRevision)
        member.advance(milliseconds - 10)
        #expect(try lacksReaders(&member) == false)
        member.advance(10)
        #expect(try lacksReaders(&member) == true)
    }

    @Test("a leader of format 4 is told nothing about readers, because it would refuse that")
    func readersBeforeFormat5() throws {
        var member = Member(2, of: [1, 2, 3])
        #expect(try lacksReaders(&member, format: 4) == false)
    }

    @Test(
        "a voter of the quorum gets heartbeats for its clients, unless responses carry the commit index",
        arguments: [false, true])
    func commitInResponses(needsCommit: Bool) throws {
        var member = leader(fastest: 3)
        member.replica.noteClient(on: NodeID(3), needsCommit: needsCommit)
        member.endIteration()
        _ = member.takeEffects()
        member.put("k", "v", ticket: 2)
        member.acknowledge(by: 3)
        #expect(try commits(member, to: 3) == (needsCommit ? [member.replica.raft.commit] : []))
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

    @Test("a peer with linearizable reads gets each batch with its commit")
    func reads() throws {
        var member = leader(fastest: 2)
        member.put("k", "v", ticket: 2)
        member.request(by: 3, term: member.replica.raft.term.rawValue, .readIndex(requestID: 1))
        #expect(try appends(member, to: 3) == [])
        member.acknowledge(by: 2)
        member.put("k", "w", ticket: 3)
        member.acknowledge(by: 2)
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
        func write(for milliseconds: Int) throws {
            for _ in 0..<milliseconds / 10 {
                try network.put("a")
                network.advance(10)
            }
        }
        // Node 2 answers first, so it makes the commits.
        try write(for: 250)
        let logs = network.members.map(\.replica.raft.log.lastIndex)
        try #require(logs[1] == logs[0] && logs[2] < logs[0])
        network.members[0].replica.changeMembers(
            .remove(NodeID(2)), isForced: true, for: Ticket(9), until: network.members[0].later(1_000))
        try write(for: 100)
        #expect(network.membership.voters == [NodeID(1), NodeID(3)] && network.membership.outgoing.isEmpty)
    }
}
