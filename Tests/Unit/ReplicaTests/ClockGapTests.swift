// Time that a node's clock does not measure: between a stop and a start, and while the machine is suspended.
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

@Suite("Gaps in the clock")
struct ClockGapTests {
    @Test("a new leader continues from the stamp of an entry that it has not applied, after a quiet period")
    func unappliedStamp() {
        var member = Member(1, of: [1, 2, 3])
        var block = EntryBlock(first: LogIndex(1))
        block.begin(index: LogIndex(1), term: Term(1))
        block.bytes += #"{"epoch":5,"keep":0,"do":{"at":15000,"none":true}}"#.utf8
        block.end()
        member.request(by: 2, term: 1, append(after: 0, of: 0, [(1, 1)]), lines: block.bytes)
        member.elect()
        #expect(member.replica.store.clusterTime == .zero)
        #expect(member.replica.clusterTime == ClusterTime(milliseconds: 15_000))
    }

    @Test(
        "a leader records the cluster time when it stops or transfers leadership", arguments: [true, false])
    func recordsTime(stops: Bool) {
        for lifetime in [Lifetime.unbounded, .ttl(milliseconds: 6_000)] {
            var member = Member(1, of: [1, 2, 3])
            member.elect()
            let key = Array("a".utf8)
            member.replica.put(
                key: key.span, value: key.span, contentType: key.span, precondition: .none,
                lifetime: lifetime,
                for: Ticket(1), until: member.later(1_000))
            member.endIteration()
            member.acknowledge()
            let before = member.replica.store.clusterTime.milliseconds
            member.advance(200)
            if stops { member.replica.close() } else { member.replica.transferLeadership(to: nil) }
            member.endIteration()
            #expect(member.replica.hasOpenProposals == (lifetime != .unbounded))
            member.acknowledge()
            let recorded = member.replica.store.clusterTime.milliseconds - before
            #expect(recorded == (lifetime == .unbounded ? 0 : 200) && !member.replica.hasOpenProposals)
        }
    }

    @Test(
        "an idle leader records the cluster time every 5 s, or less often if the first expiry is far away",
        arguments: [([], 0), ([400], 26), ([3_200], 4), ([259_200], 2), ([259_200, 400], 26)]
            as [([UInt64], UInt64)])
    func idleStamps(ttlSeconds: [UInt64], entries: UInt64) {
        var member = Member(1, of: [1])
        member.elect()
        member.advance(2_000)
        for seconds in ttlSeconds {
            let key = Array("\(seconds)".utf8)
            member.replica.put(
                key: key.span, value: key.span, contentType: key.span, precondition: .none,
                lifetime: .ttl(milliseconds: seconds * 1_000), for: Ticket(1), until: member.later(1_000))
        }
        member.endIteration()
        let before = member.replica.raft.log.lastIndex
        for _ in 0..<1_330 { member.jump(80) }
        #expect(member.replica.raft.log.lastIndex - before == entries)
    }

    @Test("after a suspension, neither earlier heartbeats nor waiting ones make a state fresh")
    func suspension() {
        var network = TestNetwork(3)
        network.advance(3_000)
        func freshCount() -> Int {
            network.members.count { $0.replica.isFresh(within: .milliseconds(60_000)) }
        }
        #expect(freshCount() == 3)
        for index in 0..<3 { network.members[index].replica.resumedFromSuspension() }
        #expect(freshCount() == 0)
        network.advance(200)
        #expect(freshCount() == 0)
        network.advance(2_000)
        #expect(freshCount() == 3)
    }
}
