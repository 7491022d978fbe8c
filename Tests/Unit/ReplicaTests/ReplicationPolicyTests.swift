// A leader sends each batch to the followers that need it, and several together to the others (rule 32).
import RaftCore
import RastReplica
import RastWire
import Testing

@Suite struct ReplicationPolicyTests {
    /// A leader that has just sent its log to all peers, and has committed it with the fastest ones. No peer
    /// has readers.
    private func leader(of nodes: UInt64 = 3, fastest: UInt64..., window: Int = 8 << 20) -> Member {
        var member = Member(1, of: Array(1...nodes)) {
            ($0.appendDelay, $0.unsyncedBytesMax) = (.milliseconds(20), window)
        }
        while member.replica.raft.role != .leader {
            member.advance(10)
            let term = member.replica.raft.term.rawValue
            for peer in 2...nodes { member.response(by: peer, term: term + 1, .preVoted(granted: true)) }
            for peer in 2...nodes { member.response(by: peer, term: term + 1, .voted(granted: true)) }
        }
        for peer in 2...nodes { member.acknowledge(by: peer) }
        let order = fastest + (2...nodes).filter { !fastest.contains($0) }
        member.put("first", "1", ticket: 1)
        for peer in order { member.acknowledge(by: peer, lacksReaders: true) }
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
            member.acknowledge(by: 3, lacksReaders: true)
            #expect(member.effects.answers(to: ticket) == [], "two of five members are no quorum")
            member.acknowledge(by: 5)
            #expect(member.effects.answers(to: ticket) == ["written"])
        }
        member.put("k", "v", ticket: 5)
        #expect(member.replica.nextDeadline == member.later(20))
        member.advance(10)
        #expect(try (2...5).map { try appends(member, to: $0) } == [[], [1, 1, 1, 1], [], [1, 1, 1, 1]])
        member.advance(10)
        #expect(try (2...5).map { try appends(member, to: $0) } == [[4], [1, 1, 1, 1], [4], [1, 1, 1, 1]])
    }

    @Test("a write after a pause goes to all peers at once")
    func afterPause() throws {
        var member = leader(fastest: 2)
        member.advance(20)
        member.put("k", "v", ticket: 2)
        #expect(try appends(member, to: 2) == [1] && appends(member, to: 3) == [1])
    }

    @Test("a peer without clients gets one message for the commit index in the delay")
    func commitWithoutClients() throws {
        var member = leader(fastest: 2)
        member.put("k", "v", ticket: 2)
        member.acknowledge(by: 2, lacksReaders: true)
        #expect(try commits(member, to: 2) == [])
        member.advance(20)
        #expect(try commits(member, to: 2) == [member.replica.raft.commit])
        #expect(try member.effects.appends(to: 3).map(\.append.commit) == [member.replica.raft.commit])
    }

    enum Demand: CaseIterable { case readers, forwarding, readIndex }

    @Test("a peer with clients gets each batch and each commit index at once", arguments: Demand.allCases)
    func withClients(demand: Demand) throws {
        var member = leader(fastest: 2)
        switch demand {
        case .readers: member.acknowledge(by: 3)
        case .forwarding: member.replica.noteClient(on: NodeID(3))
        case .readIndex:
            member.request(by: 3, term: member.replica.raft.term.rawValue, .readIndex(requestID: 1))
        }
        for ticket: UInt64 in 2...4 {
            _ = member.takeEffects()
            member.put("k", "v", ticket: ticket)
            #expect(try appends(member, to: 3) == [1])
            member.acknowledge(by: 2, lacksReaders: true)
            #expect(
                try commits(member, to: 3).last == member.replica.raft.log.lastIndex, "without its own sync")
        }
    }

    @Test("the next batch begins when the last one is committed, or after a millisecond")
    func overlap() throws {
        var member = leader(fastest: 2)
        member.hasQuickDisk = false
        for ticket: UInt64 in 2...4 { member.put("k", "v", ticket: ticket) }
        #expect(try appends(member, to: 2) == [1])
        #expect(member.replica.nextDeadline == member.later(1))
        member.advance(20)
        #expect(try appends(member, to: 2) == [1, 2])
        for peer: UInt64 in [2, 3] { member.acknowledge(by: peer) }
        #expect(member.effects.answers(to: 4) == ["written"], "the leader's disk has completed nothing")
    }

    @Test("a follower's full window holds only its own entries back, until it acknowledges")
    func followerWindow() throws {
        var member = leader(fastest: 2, window: 2_500)
        member.acknowledge(by: 3)
        for ticket: UInt64 in 2...6 {
            member.put("k", String(repeating: "v", count: 1_000), ticket: ticket)
            member.acknowledge(by: 2)
        }
        #expect(try appends(member, to: 2).count == 5)
        #expect(try appends(member, to: 3) == [1, 1, 1])
        let sent = LogIndex(member.replica.raft.log.lastIndex.rawValue - 2)
        member.response(by: 3, term: member.replica.raft.term.rawValue, .appended(match: sent))
        #expect(try appends(member, to: 3) == [1, 1, 1, 2])
    }

    @Test(
        "bulk writes wait up to 2 s for a follower with clients that takes entries too slowly",
        arguments: [false, true], [false, true])
    func overrun(hasReaders: Bool, catchesUp: Bool) {
        var member = leader(fastest: 2, window: 2_500)
        let term = member.replica.raft.term.rawValue
        func wait() {
            for _ in 0..<21 {
                member.advance(100)
                for peer: UInt64 in [2, 3] { member.response(by: peer, term: term, .heard(round: 0)) }
            }
        }
        wait()
        member.acknowledge(by: 3, lacksReaders: !hasReaders)
        #expect(member.replica.hasOverrunFollower == false)
        let last = member.replica.raft.log.lastIndex
        for ticket: UInt64 in 2...4 {
            member.put("k", String(repeating: "v", count: 600_000), ticket: ticket)
            member.acknowledge(by: 2)
        }
        #expect(member.replica.hasOverrunFollower == hasReaders)
        member.response(by: 3, term: term, .appended(match: last + 1), lacksReaders: !hasReaders)
        #expect(member.replica.hasOverrunFollower == hasReaders)
        if catchesUp { member.response(by: 3, term: term, .appended(match: last + 2)) } else { wait() }
        #expect(member.replica.raft.role == .leader)
        #expect(member.replica.hasOverrunFollower == false)
    }

    @Test("beyond its own window, a leader's entries wait for its disk")
    func ownWindow() throws {
        var member = leader(fastest: 2, window: 2_500)
        member.hasQuickDisk = false
        for ticket: UInt64 in 2...6 {
            member.put("k", String(repeating: "v", count: 1_000), ticket: ticket)
            member.advance(10)
        }
        let writes = member.effects.compactMap {
            if case .persist(let write, _, _, _) = $0 { write } else { nil }
        }
        #expect(writes.count == 3)
        #expect(try #require(member.replica.nextDeadline) > member.now, "the loop must not spin")
        _ = member.takeEffects()
        member.replica.persisted(try #require(writes.last))
        member.endIteration()
        #expect(member.effects.contains { if case .persist = $0 { true } else { false } })
    }

    /// Whether a follower acknowledges an empty append as one without readers.
    private func lacksReaders(_ member: inout Member) throws -> Bool? {
        for _ in 0..<2 {
            _ = member.takeEffects()
            member.request(by: 1, term: 1, append(after: 0, of: 0))
        }
        for case .answer(_, let bytes) in member.effects {
            return try Envelope.answer(.append, bytes.span).lacksReaders
        }
        return nil
    }

    @Test("a follower has readers while it has watchers, and for a second after a local read")
    func readers() throws {
        var member = Member(2, of: [1, 2, 3])
        #expect(try lacksReaders(&member) == true)
        member.replica.progress.keepsEvents = true
        #expect(try lacksReaders(&member) == false)
        member.replica.progress.keepsEvents = false
        member.replica.noteLocalRead()
        member.advance(990)
        #expect(try lacksReaders(&member) == false)
        member.advance(10)
        #expect(try lacksReaders(&member) == true)
    }

    @Test("a follower applies committed entries before its sync, also if their commit index came first")
    func appliesUnsynced() throws {
        var member = Member(2, of: [1, 2, 3])
        member.request(by: 1, term: 1, append(after: 0, of: 0))
        member.hasQuickDisk = false
        member.request(by: 1, term: 1, .heartbeat(commit: LogIndex(1), round: 1))
        let exchange = member.request(
            by: 1, term: 1, append(after: 0, of: 0, [(1, 2)]), lines: lines(from: 1, count: 2, term: 1))
        #expect(member.replica.applied == LogIndex(1))
        #expect(
            try member.effects.answer(to: exchange, .append) == nil, "only durable entries are acknowledged")
    }

    @Test("a silent peer of the quorum delays one commit, and then the other peer takes its place")
    func silent() throws {
        var member = leader(fastest: 2)
        member.put("k", "v", ticket: 2)
        member.advance(20)
        #expect(try appends(member, to: 3) == [1])
        member.acknowledge(by: 3, lacksReaders: true)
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
        for peer: UInt64 in [2, 3] { member.acknowledge(by: peer, lacksReaders: true) }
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
        #expect(member.effects.contains { if case .report(.handsOver) = $0 { true } else { false } })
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
