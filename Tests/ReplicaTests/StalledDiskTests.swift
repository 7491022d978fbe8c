// A leader with a stalled disk transfers leadership to another voter (rule 13).
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

@Suite struct StalledDiskTests {
    /// The number of requests that tell a peer to campaign.
    private func campaignRequests(_ effects: [Effect]) -> Int {
        effects.count {
            if case .send(let peerRequest) = $0 { peerRequest.route == .timeoutNow } else { false }
        }
    }

    @Test(
        "a leader whose disk completes no write for 2 s replicates pending entries and transfers leadership")
    func transfersLeadership() {
        var member = Member(1, of: [1, 2, 3])
        member.elect()
        member.hasQuickDisk = false
        let term = member.replica.raft.term.rawValue
        for name in ["a", "b"] {
            member.replica.put(
                key: Array(name.utf8).span, value: Array("x".utf8).span, contentType: [UInt8]().span,
                precondition: .none, for: Ticket(1), until: member.later(60_000))
            member.endIteration()
        }
        var effects: [Effect] = []
        var round: UInt64 = 0
        // Node 2 answers all requests at once, like a node with a healthy disk.
        for _ in 0..<240 {
            member.advance(10)
            let taken = member.takeEffects()
            effects += taken
            for case .send(let peerRequest) in taken where peerRequest.to == NodeID(2) {
                guard
                    let request = try? Envelope.request(
                        peerRequest.route,
                        (peerRequest.head + peerRequest.body.flatMap { $0.bytes[$0.range] }).span)
                else { continue }
                switch request.envelope.message.body {
                case .append(let append):
                    member.response(
                        by: 2, term: term, .appended(match: append.after.index + append.count))
                case .heartbeat(_, let number):
                    round = number
                    member.response(by: 2, term: term, .heard(round: round))
                case .appended, .full, .rejected, .heard, .preVote, .preVoted, .vote, .voted, .timeoutNow,
                    .noted,
                    .readIndex, .readIndexed, .chunk, .chunkReceived:
                    continue
                }
            }
        }
        effects += member.takeEffects()
        #expect(campaignRequests(effects) >= 1)
    }

    @Test("a leader with a slow disk that still completes writes keeps leading")
    func staysWithASlowDisk() {
        var member = Member(1, of: [1])
        member.advance(2_000)
        #expect(member.replica.raft.role == .leader)
        member.hasQuickDisk = false
        var writes: [WriteID] = []
        for second in 0..<4 {
            member.replica.put(
                key: Array("k".utf8).span, value: Array("\(second)".utf8).span,
                contentType: [UInt8]().span, precondition: .none, for: Ticket(UInt64(second)),
                until: member.later(60_000))
            member.endIteration()
            member.advance(1_500)
            for case .persist(let write, _, _, _) in member.takeEffects() { writes.append(write) }
            if let last = writes.last { member.replica.persisted(last) }
            member.endIteration()
        }
        let operatorEvents = member.takeEffects().count {
            if case .report(.diskStalls) = $0 { true } else { false }
        }
        #expect(operatorEvents == 0)
        #expect(member.replica.raft.role == .leader)
    }
}
