// Large committed entries are applied in several iterations, and reads wait for them.
import RaftCore
import RastKeyValue
import RastReplica
import Testing

extension Member {
    /// Proposes a transaction with these operations.
    fileprivate mutating func transact(_ steps: [Transaction.Step]) {
        replica.transact(Transaction(then: steps), for: Ticket(1), until: later(10_000))
    }

    fileprivate mutating func deleteAll(_ prefix: String) {
        replica.delete(KeyRange(prefix: Array(prefix.utf8)), for: Ticket(1), until: later(10_000))
    }
}

@Suite("Applying in parts")
struct ApplyTests {
    @Test("range deletes that are committed together are applied in several iterations")
    func parts() {
        var member = Member(1, of: [1])
        member.elect()
        member.advance(10)
        for prefix in ["a", "b", "c", "d"] {
            for part in 0..<9 {
                member.transact(
                    (0..<1_000).map {
                        .put(key: Array("\(prefix)\(part)/\($0)".utf8), value: [], contentType: [])
                    })
            }
            member.advance(10)
        }
        #expect(member.replica.store.count == 36_000 && !member.replica.hasUnappliedEntries)
        _ = member.takeEffects()
        for prefix in ["a", "b", "c", "d"] { member.deleteAll(prefix) }
        member.endIteration()
        // Three of them exceed the effort of an iteration.
        #expect(member.replica.store.count == 9_000 && member.replica.hasUnappliedEntries)
        // A read that begins now must see all of them.
        member.replica.read(for: Ticket(7), until: member.later(10_000))
        member.endIteration()
        func isReadable(_ effects: [Effect]) -> Bool {
            effects.contains { if case .readable(let ticket) = $0 { ticket == Ticket(7) } else { false } }
        }
        #expect(!isReadable(member.takeEffects()))
        member.advance(10)
        #expect(member.replica.store.count == 0 && !member.replica.hasUnappliedEntries)
        #expect(isReadable(member.takeEffects()))
    }

    @Test("the events that a compaction of the same iteration drops are kept for watchers")
    func compaction() {
        var member = Member(1, of: [1])
        member.elect()
        member.advance(10)
        member.replica.progress.keepsEvents = true
        for key in ["a", "b"] { member.transact([.put(key: Array(key.utf8), value: [], contentType: [])]) }
        member.replica.administer(for: Ticket(2), until: member.later(10_000)) {
            Command.appendCompact(before: Revision(3), at: $0, to: &$1)
        }
        member.endIteration()
        #expect(member.replica.store.history.count == 1)
        #expect(member.replica.progress.newEvents.map(\.revision) == [Revision(2), Revision(3)])
    }
}
