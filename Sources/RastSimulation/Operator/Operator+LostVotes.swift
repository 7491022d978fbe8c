// An election whose requests for votes are lost needs no further term (rule 17).
internal import RaftCore
internal import RastReplica

extension Operator {
    /// With more than three members, the voter could also win by itself, or split the votes.
    func checkLostVoteRequests() {
        guard plan.faults.contains(.messageDropped), members.count == 3, happens(500_000),
            let leader = checker.leader
        else { return }
        site.counts.count(.messageDropped)
        site.note(leader, "--- lost requests for votes")
        let (oldTerm, followers) = (term, members.filter { $0 !== leader })
        // Links may still pause after an earlier fault.
        wait(1_100...1_200)
        then { [site] in (site.isolated, site.losesVoteRequests) = (leader, true) }
        expect("a follower campaigns") { [self] _ in term > oldTerm }
        wait(20...20)
        then { [self] in
            site.losesVoteRequests = false
            for (voter, candidate) in zip(followers, followers.reversed()) {
                voter.onEvent = { [self] event in
                    guard case .became(.preCandidate, Term(oldTerm), _) = event else { return }
                    expectVictory(of: candidate)
                }
            }
        }
        expect("a follower leads") { _ in followers.contains { $0.process?.leads == true } }
        then { [site] in
            site.isolated = nil
            for follower in followers { follower.onEvent = { _ in } }
        }
        heal()
    }

    /// The pre-vote of its voter is on the way.
    private func expectVictory(of candidate: Machine) {
        guard let raft = candidate.process?.replica.raft, raft.role == .candidate,
            let timeout = raft.campaignDeadline, timeout.nanoseconds > site.now + 100 * millisecond
        else { return }
        site.after(200 * millisecond) { [site] in
            if candidate.process?.leads == true, candidate.process?.replica.raft.term == raft.term { return }
            site.fail("election: n\(candidate.number) does not get a vote whose request was lost")
        }
    }
}
