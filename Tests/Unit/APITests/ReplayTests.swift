// Repeated writes get the same response, byte for byte (http-api.md §6).
import Foundation
import RastAPI
import RastKeyValue
import Testing

private func idempotencyKey(_ key: String) -> IdempotencyKey {
    IdempotencyKey(key: Array(key.utf8), request: .init(high: 1, low: 2))
}

private func step(_ key: String, _ lifetime: Lifetime = .unbounded) -> Transaction.Step {
    .put(key: Array(key.utf8), value: Array("x".utf8), contentType: [], lifetime: lifetime)
}

extension Store {
    fileprivate mutating func transact(
        _ transaction: Transaction, _ idempotencyKey: IdempotencyKey?, at: UInt64
    ) -> Reply {
        var command: [UInt8] = []
        Command.append(
            transaction, idempotencyKey: idempotencyKey, at: ClusterTime(milliseconds: at), to: &command)
        return apply(command.span, index: appliedIndex + 1)
    }

    /// The response to a transaction by a node whose clock is at `now`.
    fileprivate func answer(_ reply: Reply, now: UInt64) throws -> Response {
        var out: [UInt8] = []
        ResponseWriter(commonFields, ResponseOptions(), now: ClusterTime(milliseconds: now)).appendReply(
            reply, key: [UInt8]().span, route: .transaction, storeRevision: revision, to: &out)
        return try Response(out)
    }
}

@Suite("Repeated responses")
struct ReplayTests {
    @Test("remaining TTLs are those of the first response, even if the write is repeated later")
    func times() throws {
        var store = Store()
        let transaction = Transaction(then: [
            step("a", .ttl(milliseconds: 60_000)), step("b", .ttl(milliseconds: 5_000)),
            .get(key: Array("a".utf8)), .list(prefix: [], limit: 10), step("c"),
        ])
        let written = store.transact(transaction, idempotencyKey("K"), at: 1_000)
        // The node's clock has advanced since the entry was proposed.
        let first = try store.answer(written, now: 1_900)
        #expect(String(decoding: first.content, as: UTF8.self).contains("\"ttl\":60}"))
        _ = store.transact(Transaction(then: [step("d")]), nil, at: 3_000)
        let again = try store.answer(store.transact(transaction, idempotencyKey("K"), at: 4_000), now: 4_100)
        #expect(again.content == first.content && again.status == first.status)
        #expect(again["Rast-Revision"] == first["Rast-Revision"])
        #expect(again["Idempotency-Replayed"] == "true" && first["Idempotency-Replayed"] == nil)
    }

    @Test("a stored refusal names the same operation again")
    func places() throws {
        var store = Store()
        let put = step("b", .lease(99))
        let isThere = Comparison(key: Array("a".utf8), .exists(true))
        for (transaction, place) in [
            (Transaction(then: [step("a"), put]), "/then/1/put/lease"),
            (Transaction(comparisons: [isThere], otherwise: [put]), "/else/0/put/lease"),
        ] {
            let first = try store.answer(
                store.transact(transaction, idempotencyKey(place), at: 1_000), now: 1_000)
            #expect(first.status == 409)
            #expect(try (first.object["detail"] as? String)?.hasPrefix("At \(place): there is no") == true)
            _ = store.transact(Transaction(then: [step("c")]), nil, at: 1_000)
            let again = try store.answer(
                store.transact(transaction, idempotencyKey(place), at: 2_000), now: 2_000)
            #expect(again.content == first.content && again.status == 409)
            #expect(again["Idempotency-Replayed"] == "true")
            #expect(again["Rast-Revision"] == first["Rast-Revision"])
        }
        #expect(store.record(Array("a".utf8).span)?.revision == nil)
    }
}
