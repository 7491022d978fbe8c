// The large replies of recent writes in snapshots, and in the formats before they were kept.
import RastKeyValue
import RastSnapshot
import Testing

@Suite("large replies")
struct LargeReplyTests {
    private func makeStore(format: Int) -> Store {
        var store = Store()
        let activation = Array(#"{"at":0,"members":{"format":\#(format)}}"#.utf8)
        _ = store.apply(activation.span, index: 1)
        store.put("inbox/text", String(repeating: "é\"", count: 30_000), type: "text/plain")
        store.put(Array("inbox/bytes".utf8), Array(0...255))
        return store
    }

    /// Applies a transaction with each kind of result that refers to records.
    private func drain(_ store: inout Store, isInSlot: Bool = false, at milliseconds: UInt64) -> Reply {
        var key = IdempotencyKey(key: Array("K".utf8), request: .init(high: 1, low: 2))
        if isInSlot { key.slot = IdempotencySlot(name: Array("S".utf8), sequence: 1) }
        key.largeBytesMax = store.rules.keepsLargeReplies ? 1 << 20 : 0
        let (inbox, done) = (Array("inbox/".utf8), Array("done".utf8))
        let transaction = Transaction(then: [
            .put(key: done, value: inbox, contentType: []), .get(key: done),
            .add(key: Array("n".utf8), amount: 1, lifetime: .ttl(milliseconds: 90_000)),
            .list(prefix: inbox, limit: 10), .withPrevious(.deleteAll(prefix: inbox)),
        ])
        var command: [UInt8] = []
        Command.append(
            transaction, idempotencyKey: key, at: ClusterTime(milliseconds: milliseconds), to: &command)
        return store.apply(command.span, index: store.appliedIndex + 1)
    }

    @Test(
        "a store from a snapshot repeats a large reply, and frees it at the same time",
        arguments: [false, true])
    func roundTrip(isInSlot: Bool) throws {
        var store = makeStore(format: 11)
        let first = drain(&store, isInSlot: isInSlot, at: 1_000)
        // In a slot, a repetition starts the minute again.
        _ = drain(&store, isInSlot: isInSlot, at: 2_000)
        var restored = try decoded(encoded(store)).store
        #expect(restored.largeReplyBytes == first.answerBytes)
        #expect(restored.nextReplyExpiry?.milliseconds == (isInSlot ? 62_000 : 61_000))

        let again = drain(&restored, isInSlot: isInSlot, at: 61_000)
        #expect(again.answerBytes == first.answerBytes)
        #expect(again == drain(&store, isInSlot: isInSlot, at: 61_000))
    }

    @Test("format 10 applies the write, and keeps no results")
    func previousFormat() {
        var store = makeStore(format: 10)
        #expect(drain(&store, at: 1_000).answerBytes > IdempotencyKey.answerBytesMax)
        #expect(store.largeReplyBytes == 0)
        #expect(drain(&store, at: 1_000).answerBytes == 0)
    }
}
