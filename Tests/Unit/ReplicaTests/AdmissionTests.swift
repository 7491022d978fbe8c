// Nodes that lost their data: silent, readmitted as learner, caught up, promoted (rule 1).
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import TestSupport
import Testing

@Suite("Nodes that lost their data")
struct AdmissionTests {
    private func net(_ count: UInt64) throws -> TestNetwork {
        var net = TestNetwork(count)
        net.advance(5_000)
        for key in ["a", "b", "c"] {
            try net.put(key)
            net.advance(300)
        }
        for member in net.members { #expect(member.replica.store.count == 3) }
        return net
    }

    @Test("the first leader writes the initial membership into the log")
    func first() throws {
        let net = try net(3)
        for member in net.members {
            #expect(member.replica.raft.configuration.index > .zero)
            #expect(member.replica.raft.membership.voters == [NodeID(1), NodeID(2), NodeID(3)])
        }
    }

    @Test(
        "a voter without data becomes a learner, catches up, and is promoted",
        arguments: [3, 4, 5] as [UInt64])
    func rejoins(count: UInt64) throws {
        var net = try net(count)
        let leader = try #require(net.leader)
        let at = (leader + 1) % net.members.count
        let id = net.members[at].id
        net.eraseData(at, incarnation: 1 << 40)
        var wasLearner = false
        for _ in 0..<600 {
            net.advance(10)
            let membership = net.members[leader].replica.raft.membership
            if membership.learners.contains(id) { wasLearner = true }
            if !wasLearner {
                #expect(
                    net.members[at].replica.raft.log.lastIndex == .zero, "no entry before the readmission")
            }
        }
        #expect(wasLearner)
        #expect(net.members[leader].replica.raft.membership.voters.contains(id), "it was promoted")
        #expect(net.members[at].replica.raft.votingStatus == .healthy)
        #expect(net.members[at].replica.store.count == 3)
        // The node counts again: it completes a majority with as few others as possible.
        net.isDown = Set(
            net.members.indices.filter { $0 != at && $0 != leader }.prefix(
                net.members.count / 2 - (net.members.count % 2 == 0 ? 1 : 0)))
        try net.put("d")
        net.advance(500)
        #expect(net.members[at].replica.store.count == 4)
    }

    @Test(
        "a restart before its promotion does not open a new node among members with tokens",
        arguments: [true, false])
    func restartWithoutTokens(rises: Bool) {
        var record = MemberRecord(id: NodeID(1), urls: MemberURLs(client: "http://1", peer: "http://1"))
        record.protection = .tokensFile
        let members = Membership(
            voters: [NodeID(1)], learners: [NodeID(2)], rising: rises ? [NodeID(2)] : [],
            roster: Roster(format: .newest, records: [record]))
        let configuration = ClusterConfiguration(index: Restored.id.index, membership: members)
        var member = Member(
            2, of: [1, 2], store: Restored.store,
            snapshot: StoredSnapshot(
                id: Restored.id, configuration: configuration, sum: 0, bytes: Restored.bytes))
        member.advance(10)
        #expect(member.replica.protection.requiresTokens == rises)
    }

    @Test("the loss of data is durable before the cluster's id, so that no restart forgets it")
    func mark() throws {
        let net = try net(3)
        let leader = try #require(net.leader)
        let at = (leader + 1) % 3
        var member = Member(net.members[at].id.rawValue, of: [1, 2, 3], known: false, incarnation: 77)
        member.hasQuickDisk = false
        member.advance(10)
        member.hello(
            from: net.members[leader].id.rawValue,
            Hello(
                node: net.members[leader].id, incarnation: Incarnation(1), cluster: cluster, hasHistory: true,
                isCorrupted: false, admitted: EntryID(term: Term(1), index: LogIndex(9))))
        let stored = member.takeEffects().compactMap { effect in
            switch effect {
            case .storeDataLoss: "data loss"
            case .storeIdentity: "identity"
            case .storeVote: "vote"
            default: nil
            }
        }
        #expect(stored == ["data loss", "identity"])
    }

    @Test("the node is not readmitted while the other members are no majority")
    func noMajority() throws {
        var net = try net(3)
        let leader = try #require(net.leader)
        let at = (leader + 1) % 3
        net.isDown = [(leader + 2) % 3]
        net.eraseData(at, incarnation: 1 << 40)
        net.advance(10_000)
        #expect(net.members[at].replica.raft.log.lastIndex == .zero)
        #expect(net.members[at].replica.view.isRunning == false)
        net.isDown = []
        net.advance(10_000)
        #expect(net.members[at].replica.store.count == 3)
        #expect(net.members[at].replica.raft.votingStatus == .healthy)
    }

    @Test("each further loss of data needs an entry of its own")
    func again() throws {
        var net = try net(3)
        let leader = try #require(net.leader)
        let at = (leader + 1) % 3
        // The incarnation of an empty directory is random, so it may be lower than earlier ones.
        for incarnation: UInt64 in [1 << 40, 1 << 30, 1 << 50] {
            let before = net.members[leader].replica.raft.configuration.index
            net.eraseData(at, incarnation: incarnation)
            net.advance(10_000)
            #expect(net.members[at].replica.raft.votingStatus == .healthy)
            #expect(net.members[at].replica.store.count == 3)
            #expect(net.members[leader].replica.raft.configuration.index > before)
            #expect(net.members[leader].replica.raft.membership.voters.count == 3)
        }
    }

    @Test(
        "empty nodes that --peers names join a restored node, receive its state, and become voters",
        .needsOptimisation)
    func restored() throws {
        for count: UInt64 in [2, 3, 5] {
            var net = TestNetwork(restoredOf: count)
            net.advance(1_000)
            #expect(net.leader == 0, "only the restored node may lead")
            var wasCounted = Set<NodeID>()
            for _ in 0..<3_000 {
                net.advance(10)
                for voter in net.members[0].replica.raft.membership.voters
                where wasCounted.insert(voter).inserted {
                    let member = net.members[Int(voter.rawValue) - 1].replica
                    #expect(member.store.count >= 1, "node \(voter) votes and has not what was restored")
                }
            }
            #expect(net.members[0].replica.raft.membership.voters.count == Int(count))
            #expect(net.members[0].replica.raft.membership.learners.isEmpty)
            // Without the restored node, if the others are a majority.
            if count > 2 { net.isDown = [0] }
            net.advance(5_000)
            try net.put("later")
            net.advance(1_000)
            for member in net.members[(count > 2 ? 1 : 0)...] {
                #expect(member.replica.raft.votingStatus == .healthy)
                #expect(member.replica.store.count == 2)
            }
        }
    }

    @Test("thesis §4.1 a node follows a leader even if its log does not name it yet")
    func laterMember() throws {
        var member = Member(
            3, of: [1, 2, 3], store: Restored.store,
            snapshot: StoredSnapshot(
                id: Restored.id, configuration: Restored.configuration, sum: 0, bytes: Restored.bytes))
        member.advance(10)
        #expect(member.replica.raft.membership.all == [NodeID(1)])
        let exchange = member.request(by: 2, term: 5, .heartbeat(commit: .zero, round: 1))
        #expect(try member.takeEffects().answer(to: exchange, .heartbeat) == .heard(round: 1))
        #expect(member.replica.view.leader == NodeID(2))
    }

    @Test("a node that is neither a member nor named is never admitted")
    func stranger() throws {
        var net = TestNetwork(restoredOf: 2)
        net.advance(2_000)
        var bytes: [UInt8] = []
        Hello(
            node: NodeID(7), incarnation: Incarnation(7), cluster: nil, hasHistory: false, isCorrupted: false,
            hasLostData: true
        ).encode(into: &bytes)
        for number: UInt64 in 60..<70 {
            net.members[0].replica.receivedRequest(.hello, body: bytes.span, exchange: Exchange(number))
            net.members[0].endIteration()
            net.advance(300)
        }
        #expect(!net.members[0].replica.raft.membership.all.contains(NodeID(7)))
    }

    @Test("only an entry proposed after the loss of data readmits the node")
    func ownEntry() throws {
        var net = try net(3)
        let leader = try #require(net.leader)
        let at = (leader + 1) % 3
        var bytes: [UInt8] = []
        Hello(
            node: net.members[at].id, incarnation: Incarnation(7), cluster: nil, hasHistory: false,
            isCorrupted: false,
            hasLostData: true
        ).encode(into: &bytes)
        func admitted(_ exchange: UInt64) throws -> LogIndex {
            net.members[leader].replica.receivedRequest(
                .hello, body: bytes.span, exchange: Exchange(exchange))
            net.members[leader].endIteration()
            for case .answer(Exchange(exchange), let body) in net.members[leader].effects {
                return try Hello(body.span).admitted.index
            }
            return LogIndex(9_999)
        }
        let last = net.members[leader].replica.raft.log.lastIndex
        // While a later incarnation of that node is active, this message is outdated and has no effect.
        for number: UInt64 in 40..<50 {
            #expect(try admitted(number) == .zero)
            net.advance(300)
        }
        #expect(net.members[leader].replica.raft.log.lastIndex == last)
        #expect(net.members[leader].replica.raft.membership.isVoter(net.members[at].id))
        net.isDown = [at]
        net.advance(1_000)
        // The request may come from any address, so the node must also answer at the member's.
        for number: UInt64 in 60..<70 {
            #expect(try admitted(number) == .zero)
            net.advance(300)
        }
        #expect(net.members[leader].replica.raft.log.lastIndex == last)
        #expect(net.members[leader].replica.ownWarnings.map(\.code.rawValue) == ["not_admitted"])
        net.members[leader].hello(from: net.members[at].id.rawValue, try Hello(bytes.span))
        #expect(try admitted(50) == .zero)
        net.advance(1_000)
        let index = try admitted(51)
        #expect(index > last && index <= net.members[leader].replica.raft.commit)
        #expect(!net.members[leader].replica.raft.membership.isVoter(net.members[at].id))
        // That entry does not readmit the node after its next loss of data.
        bytes = []
        Hello(
            node: net.members[at].id, incarnation: Incarnation(6), cluster: nil, hasHistory: false,
            isCorrupted: false,
            hasLostData: true
        ).encode(into: &bytes)
        net.members[leader].hello(from: net.members[at].id.rawValue, try Hello(bytes.span))
        #expect(try admitted(52) == .zero)
        net.advance(1_000)
        #expect(try admitted(53) > index)
    }
}
