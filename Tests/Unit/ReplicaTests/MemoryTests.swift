// The store's memory limit: writes are refused before they are proposed, and deletes always succeed.
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

@Suite("The store's limit")
struct MemoryTests {
    private let value = String(repeating: "x", count: 10_000)

    private func leader(_ storeBytesMax: Int) -> Member {
        var member = Member(1, of: [1, 2, 3]) { $0.storeBytesMax = storeBytesMax }
        member.elect()
        member.acknowledge()
        _ = member.takeEffects()
        return member
    }

    private func isStoreFull(_ failure: RequestFailure?) -> Bool {
        if case .storeFull = failure { true } else { false }
    }

    private func operatorEvents(_ effects: [Effect]) -> [OperatorEvent] {
        effects.compactMap { if case .report(let operatorEvent) = $0 { operatorEvent } else { nil } }
    }

    /// Writes keys of 10,000 bytes until one is refused. Returns the number of accepted writes.
    private func fill(_ member: inout Member, acknowledging: Bool = true) -> Int {
        for key in 0..<1_000 {
            member.put("k\(key)", value, ticket: 1)
            if acknowledging { member.acknowledge() }
            if isStoreFull(member.takeEffects().failure(of: 1)) { return key }
        }
        return 1_000
    }

    @Test("a leader accepts writes while the store has memory, and then refuses them before the proposal")
    func refuses() {
        var member = leader(200_000)
        #expect(fill(&member) == 19)
        let last = member.replica.raft.log.lastIndex
        member.put("more", value, ticket: 2)
        let failure = member.takeEffects().failure(of: 2)
        #expect(failure == .storeFull(bytes: member.replica.store.memoryBytes, bytesMax: 200_000))
        #expect(member.replica.raft.log.lastIndex == last && member.replica.store.memoryBytes <= 200_000)
        #expect(member.replica.isStoreFull && member.replica.isReady)
        member.put("little", "1", ticket: 3)
        member.acknowledge()
        #expect(member.takeEffects().answers(to: 3) == ["written"], "a write that fits is accepted")
    }

    @Test("a relocation holds only a batch of old records at a time, and moves all in the end")
    func relocationInBatches() throws {
        var member = leader(.max)
        for key in 0..<200 {
            member.put("k\(key)", value, ticket: 1)
            member.acknowledge()
        }
        func addresses(_ store: Store) -> Set<UInt> {
            var found: Set<UInt> = []
            store.forEach(in: .all) { record in
                found.insert(record.withKey { $0.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) } })
                return true
            }
            return found
        }
        var movedCounts: [Int] = []
        repeat {
            member.replica.relocateStore(bytesMax: 500_000)
            for _ in 0..<3 { member.replica.tick(member.replica.time) }
            let taken = member.replica.takeRelocatedStore()
            let old = try #require(taken)
            movedCounts.append(addresses(old).subtracting(addresses(member.replica.store)).count)
        } while member.replica.hasUnmovedRecords && movedCounts.count < 100
        #expect(movedCounts.reduce(0, +) == 200)
        #expect(movedCounts.max() ?? 0 < 80)
    }

    /// A leader with a full store, for which an entry is long if it changes more keys than this.
    private func fullLeader(longEntryKeys: Int) -> Member {
        var member = Member(1, of: [1, 2, 3]) {
            ($0.storeBytesMax, $0.longEntryKeys) = (200_000, longEntryKeys)
        }
        member.elect()
        member.acknowledge()
        #expect(fill(&member) == 19)
        member.advance(20)
        member.acknowledge()
        return member
    }

    /// An iteration that tries a revert of all keys to this revision, and takes that long.
    private func tryRevert(to revision: UInt64, at member: inout Member, milliseconds: UInt64) {
        let growth = StoreGrowth(keyCount: 1, contentTypeCount: 0, valueCount: 200_000, idempotencyKey: nil)
        member.replica.administer(growth: growth, for: Ticket(2), until: member.later(60_000)) {
            Command.appendRevert(.all, to: .revision(Revision(revision)), at: $0, to: &$1)
        }
        member.endIteration()
        member.milliseconds += milliseconds
        member.replica.tick(member.now)
    }

    @Test("a leader steps down after a stall, unless it tried a long entry", arguments: [true, false])
    func longTrial(isLong: Bool) {
        var member = fullLeader(longEntryKeys: isLong ? 10 : 10_000)
        tryRevert(to: 1, at: &member, milliseconds: 2_000)
        #expect((member.replica.raft.role == .leader) == isLong)
    }

    @Test("a leader without a quorum steps down, although it keeps trying long entries")
    func trialsWithoutQuorum() {
        var member = fullLeader(longEntryKeys: 10)
        // Each revert undoes the one before it.
        for revision: UInt64 in [1, 20, 1, 20, 1, 20, 1, 20] {
            tryRevert(to: revision, at: &member, milliseconds: 300)
        }
        #expect(member.replica.raft.role != .leader)
    }

    @Test("proposed entries count before they are applied")
    func proposed() {
        var member = leader(200_000)
        #expect((17...19).contains(fill(&member, acknowledging: false)))
        #expect(member.replica.store.memoryBytes == 0, "nothing is applied yet")
        member.acknowledge()
        #expect((150_000...200_000).contains(member.replica.store.memoryBytes))
    }

    @Test("in a full store, deletes, reads, keepalives and expiry continue, and free memory")
    func goesOn() {
        // A single member needs no responses, so entries are applied in the iteration that proposes them.
        var member = Member(1, of: [1]) { $0.storeBytesMax = 200_000 }
        while member.replica.raft.role != .leader { member.advance(10) }
        member.replica.grant(7, ttlMilliseconds: 1_000, for: Ticket(1), until: member.later(1_000))
        member.endIteration()
        _ = fill(&member, acknowledging: false)
        let before = member.replica.store.memoryBytes
        let until = member.later(60_000)
        let key = Array("k1".utf8)
        member.read(ticket: 2)
        member.replica.delete(key: key.span, precondition: .none, for: Ticket(3), until: until)
        member.replica.delete(KeyRange(prefix: Array("k2".utf8)), for: Ticket(4), until: until)
        let step = Transaction.Step.delete(key: Array("k3".utf8))
        member.replica.transact(Transaction(then: [step, .get(key: key)]), for: Ticket(5), until: until)
        member.endIteration()
        var effects = member.takeEffects()
        #expect(effects.answers(to: 2) == ["readable"])
        for ticket: UInt64 in 3...4 { #expect(effects.answers(to: ticket) == ["deleted"]) }
        #expect(effects.answers(to: 5) == ["transacted"])
        #expect(member.replica.store.memoryBytes < before - 30_000)
        // An entry of the leader ends the lease.
        #expect(member.replica.store.leaseCount == 1)
        member.advance(1_100)
        #expect(member.replica.store.leaseCount == 0)
        member.put("new", value, ticket: 6)
        member.advance(10)
        effects = member.takeEffects()
        #expect(effects.answers(to: 6) == ["written"])
        #expect(!member.replica.isStoreFull && operatorEvents(effects).contains(.storeBelowLimit))
    }

    @Test("a full store refuses leases, and transactions that put keys")
    func growth() {
        var member = leader(50_000)
        _ = fill(&member)
        var key = 0
        while !member.takeEffects().contains(where: { if case .failed = $0 { true } else { false } }) {
            key += 1
            member.put("s\(key)", "", ticket: 1)
            member.acknowledge()
        }
        let until = member.later(1_000)
        member.replica.grant(nil, ttlMilliseconds: 1_000, for: Ticket(2), until: until)
        let put = Transaction.Step.put(key: [0x61], value: [], contentType: [])
        member.replica.transact(Transaction(then: [put]), for: Ticket(3), until: until)
        let absent = Comparison(key: [0x61], .exists(true))
        member.replica.transact(
            Transaction(comparisons: [absent], otherwise: [put]), for: Ticket(4), until: until)
        member.endIteration()
        let effects = member.takeEffects()
        for ticket: UInt64 in 2...4 { #expect(isStoreFull(effects.failure(of: ticket))) }
    }

    @Test("in a full store a value may be replaced by one that is no larger")
    func replaced() {
        var member = leader(200_000)
        _ = fill(&member)
        member.put("k1", String(value.dropLast(500)), ticket: 2)
        member.put("k2", value + value, ticket: 3)
        member.acknowledge()
        let effects = member.takeEffects()
        #expect(effects.answers(to: 2) == ["written"])
        #expect(isStoreFull(effects.failure(of: 3)))
    }

    @Test("a repeated write with the same idempotency key gets its stored response, even in a full store")
    func replayed() {
        var member = leader(200_000)
        let (key, type) = (Array("named".utf8), [UInt8]())
        let bytes = Array(value.utf8)
        func put(_ name: String, _ ticket: UInt64) -> [Effect] {
            let idempotencyKey = IdempotencyKey(key: Array(name.utf8), request: .init(high: 1, low: 2))
            member.replica.put(
                key: key.span, value: bytes.span, contentType: type.span, precondition: .none,
                idempotencyKey: idempotencyKey,
                for: Ticket(ticket), until: member.later(1_000))
            member.endIteration()
            member.acknowledge()
            return member.takeEffects()
        }
        #expect(put("A", 1).answers(to: 1) == ["written"])
        _ = fill(&member)
        #expect(put("A", 2).answers(to: 2) == ["replayed"])
        #expect(put("B", 3).answers(to: 3) == ["written"])
    }

    @Test("a follower applies all committed writes, and warns when it approaches its own limit")
    func follower() {
        var member = Member(2, of: [1, 2, 3]) { $0.storeBytesMax = 10_000 }
        member.advance(10)
        var percents: [Int] = []
        for index: UInt64 in 1...200 {
            let one = lines(from: index, count: 1, term: 1)
            let term: UInt64 = index == 1 ? 0 : 1
            member.request(
                by: 1, term: 1, append(after: index - 1, of: term, [(1, 1)], commit: index), lines: one)
            member.advance(10)
            if member.replica.clusterWarnings.contains(where: { $0.code == .storeNearLimit }) {
                percents.append(member.replica.store.memoryBytes / 100)
            }
        }
        #expect(member.replica.store.count == 200)
        #expect(percents.first.map { (80...82).contains($0) } == true, "\(percents)")
        #expect(member.replica.isStoreFull)
    }

    @Test("a node whose limit is below its store's size starts, serves, and refuses writes that add to it")
    func lowered() {
        var store = Store()
        for index: UInt64 in 1...100 {
            let key = Array("k\(index)".utf8)
            var command: [UInt8] = []
            Command.appendPut(
                key: key.span, value: key.span, contentType: Span(), precondition: .none, at: .zero,
                to: &command)
            _ = store.apply(command.span, index: index)
        }
        let runs = [Message.Run(term: Term(1), count: 100)]
        var member = Member(1, of: [1, 2, 3], runs: runs, store: store) { $0.storeBytesMax = 1_000 }
        member.elect()
        member.acknowledge()
        #expect(member.replica.clusterWarnings.contains { $0.code == .storeFull })
        member.put("new", "1", ticket: 1)
        #expect(isStoreFull(member.takeEffects().failure(of: 1)))
        let key = Array("k1".utf8)
        member.replica.delete(key: key.span, precondition: .none, for: Ticket(2), until: member.later(1_000))
        member.endIteration()
        member.acknowledge()
        #expect(member.takeEffects().answers(to: 2) == ["deleted"])
    }
}
