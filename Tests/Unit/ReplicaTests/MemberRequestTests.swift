// Changes of the members by request: safe ones are committed, and others name their blockers (rule 30).
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

func urls(_ id: UInt64) -> MemberURLs { MemberURLs(client: "http://\(id)", peer: "http://\(id)") }

extension TestNetwork {
    /// A cluster whose leader is node 1, and two further nodes that are down until they `join`.
    static func led(
        _ count: UInt64, change: @escaping (inout Replica.Options) -> Void = { _ in }
    ) throws -> Self {
        var network = TestNetwork(count, change: change)
        for id in count + 1...count + 2 {
            network.members.append(Member(id, of: [id], known: false))
            network.isDown.insert(Int(id) - 1)
        }
        network.advance(3_000)
        network.members[try #require(network.leader)].replica.transferLeadership(to: NodeID(1))
        network.advance(500)
        try #require(network.leader == 0)
        return network
    }

    var membership: Membership { members[leader ?? 0].replica.raft.membership }

    mutating func change(
        _ request: MemberRequest, isForced: Bool = false
    ) -> Result<MemberOutcome, MemberRefusal>? {
        let at = leader ?? 0
        memberResults = []
        members[at].replica.changeMembers(
            request, isForced: isForced, for: Ticket(9), until: members[at].later(1_000))
        for _ in 0..<110 where memberResults.isEmpty { advance(10) }
        return memberResults.first
    }

    /// Starts a member without data and without `--peers`.
    mutating func join(_ id: UInt64, incarnation: UInt64 = 50) throws {
        let leader = members[try #require(leader)].replica
        let known = ReportedMembers(
            cluster: try #require(leader.view.cluster), configuration: leader.raft.configuration)
        members[Int(id) - 1] = Member(id, of: [id], known: false, incarnation: incarnation) {
            $0.isJoining = true
            $0.joinedMembers = known
        }
        isDown.remove(Int(id) - 1)
        advance(3_000)
    }
}

@Suite("Requests to change the members")
struct MemberRequestTests {
    private let one = NodeID(1)
    private let two = NodeID(2)
    private let three = NodeID(3)
    private let four = NodeID(4)

    @Test("a learner stays one, also after it lost its disk, until it is promoted")
    func learner() throws {
        var network = try TestNetwork.led(3)
        #expect(network.change(.add(four, urls(4), isVoter: false)) == .success(.added(four)))
        #expect(network.change(.add(four, urls(4), isVoter: false)) == .success(.known(four)))
        #expect(network.change(.promote(four), isForced: true) == .failure(.notCaughtUp(four)))
        #expect(network.members[0].replica.clusterWarnings.map(\.code.rawValue) == ["member_not_started"])
        try network.join(4)
        let again = JoinRequest(node: nil, urls: urls(4), isVoter: true)
        #expect(network.change(.join(again)) == .failure(.urlTaken("http://4", by: four)))
        network.isDown.insert(3)
        network.advance(100)
        #expect(network.change(.join(again)) == .success(.known(four)))
        try network.join(4, incarnation: 9_000_000)
        #expect(network.membership.learners == [four] && network.members[3].replica.isReady)
        #expect(network.members[0].replica.clusterWarnings == [])
        #expect(network.change(.promote(four)) == .success(.done))
        #expect(network.members[0].replica.clusterWarnings.map(\.code.rawValue) == ["even_voters"])
        #expect(network.change(.demote(four)) == .success(.done))
        #expect(network.membership.learners == [four])
    }

    @Test("a voter that ended a moment ago blocks the removal of a healthy one, unless that is forced")
    func quorum() throws {
        var network = try TestNetwork.led(3)
        network.isDown.insert(2)
        let refusal = MemberRefusal.quorumAtRisk(voters: [one, three], blockers: [three], isReversible: true)
        #expect(network.change(.remove(two)) == .failure(refusal))
        #expect(network.change(.demote(two)) == .failure(refusal))
        #expect(
            network.members[0].replica.clusterWarnings.map(\.command) == ["rast members replace 3 --url URL"])
        #expect(network.change(.remove(two), isForced: true) == nil)
        network.isDown.remove(2)
        network.advance(4_000)
        #expect(network.membership.all == [one, three])
    }

    @Test("a replacement takes the voter's place in one joint change, and may be repeated")
    func replace() throws {
        var network = try TestNetwork.led(3)
        network.isDown.insert(2)
        for _ in 1...2 { #expect(network.change(.replace(three, by: nil, urls(4))) == .success(.replacing)) }
        #expect(
            network.change(.replace(three, by: nil, urls(5))) == .failure(.beingReplaced(three, by: four)))
        try network.join(4)
        #expect(network.change(.replace(three, by: nil, urls(4))) == .success(.done))
        #expect(network.membership.all == [one, two, four])
        #expect(network.members[0].replica.raft.configurations.allSatisfy { $0.membership.voters.count == 3 })
    }

    @Test("a removed node learns that, and its old --peers does not bring it back", arguments: [false, true])
    func removed(losesData: Bool) throws {
        var network = try TestNetwork.led(3)
        network.isDown.insert(2)
        #expect(network.change(.remove(three)) == .success(.done))
        #expect(network.change(.remove(two)) == .success(.done))
        network.advance(1_000)
        if losesData { network.eraseData(2, incarnation: 77) }
        network.isDown.remove(2)
        network.advance(4_000)
        #expect(network.membership.all == [one] && network.members[0].replica.isReady)
        #expect(network.members[2].replica.view.unavailability == .removed)
        let request = JoinRequest(node: three, urls: urls(3), isVoter: true)
        #expect(network.change(.join(request)) == .failure(.wasRemoved(three, urls(3))))
        #expect(network.change(.add(three, urls(3), isVoter: true)) == .success(.added(three)))
        network.advance(4_000)
        #expect(network.membership.voters == [one, three] && network.members[2].replica.isReady)
    }

    @Test("with --auto-join, a node returns after a removal that was under way at its start")
    func removalBeforeStart() throws {
        var network = try TestNetwork.led(3) { $0.joinsByItself = true }
        // The removal stays in joint consensus while it waits for this disk.
        network.hangDisk(of: 1)
        try #require(network.change(.remove(three), isForced: true) == nil)
        network.replay(2, on: Store())
        network.advance(1_000)
        try #require(network.members[2].replica.view.leader == one)
        try #require(network.members[2].replica.raft.membership.outgoing.contains(three))
        network.resumeDisk(of: 1)
        network.advance(5_000)
        #expect(network.members[0].replica.raft.configurations.contains { $0.membership.all == [one, two] })
        #expect(network.membership.voters == [one, two, three])

        #expect(network.change(.remove(three)) == .success(.done))
        network.advance(5_000)
        #expect(network.membership.all == [one, two], "an operator's removal stays")
    }

    @Test("only an additional voter can replace another one")
    func replaceByVoter() throws {
        var network = try TestNetwork.led(4)
        #expect(network.change(.replace(three, by: nil, urls(4))) == .success(.done))
        #expect(network.change(.replace(two, by: nil, urls(4))) == .failure(.urlTaken("http://4", by: four)))
    }

    @Test("a leader that removes itself answers first, and then transfers leadership")
    func leaderLeaves() throws {
        var network = try TestNetwork.led(3)
        #expect(network.change(.remove(one)) == .success(.done))
        network.advance(200)
        #expect(network.leader ?? 0 > 0 && network.membership.all == [two, three])
    }

    @Test("a founder with a disk from before the others joined takes no writes once they have reached it")
    func olderFounder() throws {
        var network = try TestNetwork.led(1)
        var older = network.members[0]
        _ = network.change(.add(two, urls(2), isVoter: true))
        try network.join(2)
        older.effects = []
        network.members[0] = older
        network.advance(2_000)
        #expect(network.members[0].replica.view.clusterIdentity == .checking([two]))
    }

    @Test("the earlier disk of a readmitted member completes no majority")
    func supersededDisk() throws {
        var network = try TestNetwork.led(3)
        let earlier = network.members[2]
        network.eraseData(2, incarnation: 1 << 50)
        network.advance(4_000)
        try #require(network.membership.voters.count == 3)
        network.members[2] = earlier
        network.isDown.insert(0)
        network.advance(4_000)
        #expect(network.leader == nil)
    }

    @Test("a learner is not promoted while its disk is full, and a full voter can be removed by force")
    func fullDisk() throws {
        var network = try TestNetwork.led(1)
        _ = network.change(.add(two, urls(2), isVoter: false))
        try network.join(2)
        for bytes in [1 << 20, nil, 1 << 20] as [UInt64?] {
            let votes = bytes == nil || network.membership.isVoter(two)
            network.members[1].replica.diskSpaceLeft(bytes)
            network.advance(200)
            _ = network.change(.add(two, urls(2), isVoter: true))
            network.advance(200)
            #expect(network.membership.isVoter(two) == votes)
        }
        #expect(network.change(.remove(two), isForced: true) == .success(.done))
    }

    @Test("a heartbeat that has waited through a pause does not make a state fresh")
    func pause() throws {
        var network = try TestNetwork.led(3)
        network.members[0].advance(100)
        let heartbeat = try #require(network.members[0].effects.peerRequests(to: 2, .heartbeat).last)
        network.members[1].replica.tick(network.members[1].later(60_000))
        network.members[1].replica.receivedRequest(
            .heartbeat, body: heartbeat.head.span, exchange: Exchange(0))
        #expect(!network.members[1].replica.isFresh(within: .milliseconds(500)))
    }

    @Test("a learner that ended a moment before it was to rise is not promoted")
    func endedLearner() throws {
        var network = try TestNetwork.led(1)
        _ = network.change(.add(two, urls(2), isVoter: false))
        try network.join(2)
        try network.put("a")
        network.advance(50)
        try network.put("b")
        network.advance(50)
        network.isDown.insert(1)
        #expect(network.change(.add(two, urls(2), isVoter: true)) == .success(.known(two)))
        network.advance(2_000)
        #expect(network.leader == 0 && network.membership.voters == [one])
    }

    @Test("impossible requests change nothing")
    func refusals() throws {
        var network = try TestNetwork.led(1)
        let before = network.membership
        let cases: [(MemberRequest, MemberRefusal)] = [
            (.remove(one), .lastVoter(one)), (.demote(one), .lastVoter(one)), (.remove(two), .notFound(two)),
            (.promote(two), .notFound(two)), (.replace(two, by: nil, urls(3)), .notFound(two)),
            (.add(one, urls(2), isVoter: false), .idTaken(one, urls(2))),
            (.add(two, urls(1), isVoter: false), .urlTaken("http://1", by: one)),
            (.replace(one, by: nil, urls(1)), .urlTaken("http://1", by: one)),
            (.join(JoinRequest(node: one, urls: urls(2), isVoter: true)), .idTaken(one, urls(2))),
            (.join(JoinRequest(node: nil, reads: .first, urls: urls(2), isVoter: true)), .outdated(.newest)),
        ]
        for (request, refusal) in cases {
            #expect(network.change(request, isForced: true) == .failure(refusal))
        }
        #expect(network.membership == before)
        network.isDown.formUnion(1...40)
        for id in 2...UInt64(MemberRequest.membersMax) {
            _ = network.change(.add(NodeID(id), urls(id), isVoter: false))
        }
        #expect(network.change(.add(NodeID(40), urls(40), isVoter: false)) == .failure(.tooManyMembers))
    }

    @Test("a learner that answers and writes nothing is reported, and blocks no write")
    func learnerBehind() throws {
        var network = try TestNetwork.led(1)
        _ = network.change(.add(two, urls(2), isVoter: false))
        try network.join(2)
        network.members[1].hasQuickDisk = false
        try network.put("a")
        network.advance(11_000)
        #expect(network.members[0].replica.clusterWarnings.map(\.code.rawValue) == ["learner_behind"])
        #expect(network.members[0].replica.store.count == 1)
    }

    @Test("a copy of a member at another address is used only when the member is silent")
    func copyOfMember() throws {
        var network = try TestNetwork.led(3)
        var report = try #require(network.members[0].replica.contacts[three]?.report)
        report.incarnation = Incarnation(99)
        report.urls = urls(33)
        func claim(in cluster: ClusterID?) -> String? {
            var report = report
            report.cluster = cluster
            network.members[0].replica.receivedRequest(
                .announce, body: report.encoded.span, exchange: Exchange(0))
            network.advance(900)
            return network.members[0].replica.contacts[three]?.peerURL
        }
        #expect(claim(in: report.cluster) == "http://3")
        network.isDown.insert(2)
        #expect(claim(in: ClusterID(high: 1, low: 1)) == "http://3")
        #expect(claim(in: report.cluster) == "http://33")
        // It has never answered there.
        #expect(network.membership.roster[three]?.urls == urls(3))
    }

    @Test("a follower that a successor does not need counts the time in which one may have been elected")
    func freshnessOfMinority() throws {
        for (count, isFresh) in [(3 as UInt64, true), (4, true), (5, false)] {
            var network = try TestNetwork.led(count)
            for _ in 0..<10 {
                network.advance(10)
                #expect(network.members[1].replica.isFresh(within: .milliseconds(240)) == isFresh)
                #expect(network.members[1].replica.isFresh(within: .milliseconds(360)))
            }
        }
    }

    @Test("a state is fresh only while the leader is heard and its commits are applied")
    func freshness() throws {
        var network = try TestNetwork.led(3)
        #expect(network.members.prefix(3).allSatisfy { $0.replica.isFresh(within: .milliseconds(200)) })
        for at in 0...1 {
            network.members[at].advance(300)
            #expect(!network.members[at].replica.isFresh(within: .milliseconds(200)))
        }
        network.members[0].put("a", "1", ticket: 1)
        network.isDown.insert(1)
        network.advance(50)
        network.members[0].advance(100)
        let heartbeat = try #require(network.members[0].effects.peerRequests(to: 2, .heartbeat).last)
        network.members[1].replica.receivedRequest(
            .heartbeat, body: heartbeat.head.span, exchange: Exchange(0))
        #expect(network.members[1].replica.view.leaderContact == .milliseconds(0))
        #expect(!network.members[1].replica.isFresh(within: .milliseconds(200)))
    }
}
