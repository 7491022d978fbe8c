// A follower that was slow to apply entries expects its leader to be slow too (rule 48).
import RaftCore
import RastReplica
import Testing

@Suite struct LongEntryTests {
    @Test(
        "a message from the leader does not shorten the extended election timeout after a long entry",
        arguments: [true, false])
    func messageAfterStall(isLong: Bool) {
        var member = Member(2, of: [1, 2, 3]) { $0.longEntryKeys = isLong ? 10 : 10_000 }
        member.advance(20)
        member.request(
            by: 1, term: 1, append(after: 0, of: 0, [(1, 20)]), lines: lines(from: 1, count: 20, term: 1))
        member.request(by: 1, term: 1, append(after: 20, of: 1, commit: 20))
        #expect(member.replica.applied == LogIndex(20))
        member.jump(1_100)
        member.request(by: 1, term: 1, append(after: 20, of: 1, commit: 20))
        member.advance(2_100)
        #expect(member.replica.raft.leader == (isLong ? NodeID(1) : nil))
        member.advance(1_000)
        #expect(member.replica.raft.leader == nil)
    }
}
