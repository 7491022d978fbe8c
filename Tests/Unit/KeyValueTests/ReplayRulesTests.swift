// Entries whose result has changed in format 10. Those of format 9 keep their released result.
import RastKeyValue
import Testing

@Suite("Replay rules")
struct ReplayRulesTests {
    private func makeStore(format: Int) -> Store {
        var store = Store()
        _ = store.apply(#"{"at":0,"members":{"format":\#(format)}}"#)
        return store
    }

    @Test("an addition gives its TTL to a permanent counter, and never extends one", arguments: [9, 10])
    func counter(format: Int) {
        var store = makeStore(format: format)
        _ = store.put("n", "0")
        for ttl: UInt64 in [1_000, 5_000] {
            let step = Transaction.Step.add(key: [UInt8]("n"), amount: 1, lifetime: .ttl(milliseconds: ttl))
            _ = store.apply(transactionCommand(Transaction(then: [step])))
        }
        #expect(store.row("n")?.value == [UInt8]("2"))
        #expect(store.nextExpiry?.milliseconds == (format == 10 ? 1_000 : nil))
    }

    @Test("a write with large results is applied once, and stores a small reply", arguments: [9, 10])
    func largeResults(format: Int) {
        var store = makeStore(format: format)
        _ = store.put("large", String(repeating: "x", count: 70_000))
        var command: [UInt8] = []
        Command.append(
            Transaction(then: [.get(key: [UInt8]("large")), .add(key: [UInt8]("n"), amount: 1)]),
            idempotencyKey: IdempotencyKey(key: [UInt8]("K"), request: .init(high: 1, low: 2)), at: .zero,
            to: &command)
        let (first, second) = (store.apply(command), store.apply(command))
        if format == 9 {
            #expect(first == .answerTooLarge(at: .init(isThen: true, number: 0, .get)))
            #expect(store.row("n") == nil)
            return
        }
        let stored = TransactionReply(succeeded: true, revision: Revision(3), at: .zero, results: nil)
        #expect(second == .replayed(.transacted(stored), revision: Revision(3)))
        #expect(store.row("n")?.value == [UInt8]("1"))
        #expect(store.storedReplyBytes < 1_000)
    }

    @Test("a lease expires although more TTLs are over than a revision can remove", arguments: [9, 10])
    func leasesFirst(format: Int) {
        var store = makeStore(format: format)
        var grant: [UInt8] = []
        Command.appendGrant(7, ttlMilliseconds: 1_000, at: .zero, to: &grant)
        _ = store.apply(grant)
        _ = store.apply(#"{"at":0,"put":{"key":"lock","value":"","lease":"7"}}"#)
        for number in 0...Transaction.changesMax {
            _ = store.apply(#"{"at":0,"put":{"key":"\#(number)","value":"","ttl":1000}}"#)
        }
        var expire: [UInt8] = []
        Command.appendExpire([7], at: ClusterTime(milliseconds: 2_000), to: &expire)
        _ = store.apply(expire)
        #expect((store.row("lock") == nil) == (format == 10))
        #expect(store.count == 2)
        _ = store.apply(expire)
        #expect(store.count == 0)
    }
}
