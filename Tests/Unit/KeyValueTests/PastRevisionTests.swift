// Reads at past revisions, previous records in events, compaction, and the operations of format 3.
import RastKeyValue
import TestSupport
import Testing

@Suite("Format 3 in the store")
struct PastRevisionTests {
    private static let activation = #"{"at":0,"members":{"voters":[1],"format":3}}"#

    private func store(events: Int = 100_000, bytes: Int = 1 << 20) -> Store {
        var store = Store()
        _ = store.apply(#"{"at":0,"settings":{"historyEvents":\#(events),"historyBytes":\#(bytes)}}"#)
        _ = store.apply(Self.activation)
        return store
    }

    private func apply(_ transaction: Transaction, once: Bool = false, to store: inout Store) -> Reply {
        var command: [UInt8] = []
        let key = once ? IdempotencyKey(key: [UInt8]("k"), request: .init(high: 1, low: 2)) : nil
        Command.append(transaction, idempotencyKey: key, at: .zero, to: &command)
        return store.apply(command)
    }

    @Test("every readable revision has the keys of its time", .needsOptimisation, arguments: 1...12)
    func rewinding(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        func draw(_ bound: UInt64) -> Int { Int(random.next() % bound) }
        var store = store(events: 1 + draw(700), bytes: seed % 2 == 0 ? 1 << 20 : 1 + draw(3_000))
        var states: [[Row]] = [[], []]
        for round in 1...900 {
            let key = "\(draw(30))"
            switch draw(200) {
            case 0: _ = store.apply(#"{"at":0,"compact":\#(draw(store.revision.next.rawValue))}"#)
            case 1..<10:
                _ = apply(Transaction(then: [.deleteAll(prefix: Array(key.utf8.prefix(1)))]), to: &store)
            case 10..<50: _ = store.delete(key)
            default: _ = store.put(key, String(repeating: "x", count: draw(200)))
            }
            if store.revision.rawValue == states.count { states.append(store.rows()) }
            guard round % 150 == 0 else { continue }
            store.history.checkInvariants()
            for past in store.oldestReadable.rawValue...store.revision.rawValue {
                try #require(try store.rewound(to: Revision(past), in: .all).rows() == states[Int(past)])
            }
        }
    }

    @Test("the past begins with the activation of format 3")
    func activation() throws {
        var store = Store()
        _ = store.apply(#"{"at":0,"members":{"voters":[1],"format":2}}"#)
        for value in ["1", "2"] { _ = store.put("a", value) }
        #expect(store.oldestReadable == Revision(3) && store.history.previousFloor == nil)
        for value in ["3", "4"] { _ = (store.apply(Self.activation), store.put("a", value)) }
        #expect(try store.rewound(to: Revision(3), in: .all).row("a")?.value == [UInt8]("2"))
        #expect(throws: OperationFailure.compacted) { try store.checkReadable(at: Revision(2)) }
        #expect(throws: OperationFailure.futureRevision) { try store.checkReadable(at: Revision(6)) }
    }

    @Test("deleting more than the history holds costs past revisions, but no event")
    func largeDelete() {
        var store = store(bytes: 1_000)
        for key in 1...9 { _ = store.put("k\(key)", String(repeating: "x", count: 400)) }
        let floor = store.history.floor
        _ = apply(Transaction(then: [.deleteRange(.all)]), to: &store)
        #expect(store.history.floor == floor && store.oldestReadable == store.revision)
        store.history.checkInvariants()
    }

    @Test("a counter keeps its expiry, and refuses text and overflow without a change")
    func counters() {
        var store = store()
        let key = [UInt8]("n")
        for milliseconds: UInt64 in [5_000, 9_000] {
            _ = apply(
                Transaction(then: [.add(key: key, amount: -3, lifetime: .ttl(milliseconds: milliseconds))]),
                to: &store)
        }
        #expect(store.row("n")?.value == [UInt8]("-6") && store.nextExpiry?.milliseconds == 5_000)
        for (value, failure) in [
            ("1.5", OperationFailure.notANumber), ("", .notANumber), ("\(Int64.max)\n", .counterOverflow),
        ] {
            _ = store.put("n", value)
            let reply = apply(
                Transaction(then: [.add(key: [0x6D], amount: 1), .add(key: key, amount: 1)]), to: &store)
            #expect(reply == .failed(failure, at: .init(isThen: true, number: 1, .add)) && store.count == 1)
        }
    }

    @Test("a repeated write gets its counter and its previous records again")
    func replay() {
        var store = store()
        _ = apply(Transaction(then: [.update(key: [0xFF], value: [0xFE], lifetime: .unbounded)]), to: &store)
        let write = Transaction(then: [
            .withPrevious(.deleteRange(KeyRange(start: [0x80]))), .add(key: [0x6E], amount: 2), .count(.all),
        ])
        let first = apply(write, once: true, to: &store)
        #expect(apply(write, once: true, to: &store) == .replayed(first, revision: Revision(3)))
    }

    @Test("only a range without previous records has the higher limit of changes")
    func manyChanges() {
        var store = store()
        for key in 0...Transaction.changesMax { _ = store.put("\(key)", "") }
        for step in [
            Transaction.Step.deleteAll(prefix: []), .withPrevious(.deleteRange(.all)), .deleteRange(.all),
        ] {
            #expect(store.count > Transaction.changesMax)
            _ = apply(Transaction(then: [step]), to: &store)
        }
        #expect(store.count == 0)
    }

    @Test("comparisons of ranges that visit too many keys are refused")
    func scans() {
        var store = store()
        for key in 1...500 { _ = store.put("\(key)", "") }
        let all = Comparison(range: .all, .number(.version, [.init(.eq, 1)]))
        let most = Array(repeating: all, count: Transaction.scansMax / 500)
        #expect(
            apply(Transaction(comparisons: most + [all], then: [.deleteRange(.all)]), to: &store)
                == .failed(.tooManyScans, at: nil))
        _ = apply(Transaction(comparisons: most, then: [.deleteRange(.all)]), to: &store)
        #expect(store.count == 0)
    }
}
