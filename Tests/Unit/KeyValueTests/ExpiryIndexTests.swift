// The indexes of leases and TTLs agree with the keys, and cost little memory.
import RastKeyValue
import TestSupport
import Testing

@Suite("indexes of expiring keys")
struct ExpiryIndexTests {
    private func put(_ key: String, _ value: String = "v", _ lifetime: Lifetime, at: UInt64 = 0) -> [UInt8] {
        var command: [UInt8] = []
        let (key, value) = (Array(key.utf8), Array(value.utf8))
        Command.appendPut(
            key: key.span, value: value.span, contentType: Span(), precondition: .none, lifetime: lifetime,
            at: ClusterTime(milliseconds: at), to: &command)
        return command
    }

    private func records(of store: Store) -> [Record] {
        var records: [Record] = []
        store.forEach(in: .all) {
            records.append($0)
            return true
        }
        return records
    }

    private func expectIndexesMatchKeys(in store: Store) {
        let all = records(of: store)
        #expect(store.nextExpiry == all.compactMap(\.expiry.end).min())
        for lease: UInt64 in 1...3 {
            #expect(store.keys(of: lease) == all.filter { $0.lease == lease }.map(\.key))
        }
    }

    /// With 12,000 keys, the indexes have three levels.
    @Test("random writes keep the indexes exact, also in earlier copies", arguments: [300, 12_000])
    func randomWrites(keyCount: Int) {
        var (random, store) = (SplitMix64(seed: UInt64(keyCount)), Store())
        for _ in 1...3 { _ = store.apply(#"{"at":0,"grant":{"ttl":60000}}"#) }
        var copies: [Store] = []
        for step in 0..<3 * keyCount {
            let key = "key-\(random.below(keyCount))"
            let ttl = Lifetime.ttl(milliseconds: 1_000 * UInt64(1 + random.below(50)))
            let lifetimes = [ttl, ttl, ttl, ttl, ttl, .lease(UInt64(1 + random.below(3))), .kept, .unbounded]
            let command =
                random.below(10) == 0
                ? deleteCommand(Array(key.utf8)) : put(key, "v", lifetimes[random.below(8)])
            _ = store.apply(command)
            if step % keyCount == keyCount / 2 { copies.append(store) }
        }
        for second: UInt64 in stride(from: 5, through: 50, by: 5) {
            let expected = records(of: store).filter { $0.expiry.end?.milliseconds ?? .max > second * 1_000 }
            _ = store.apply(#"{"at":\#(second * 1_000),"expire":[]}"#)
            #expect(records(of: store).map(\.key) == expected.map(\.key))
            expectIndexesMatchKeys(in: store)
        }
        for copy in copies { expectIndexesMatchKeys(in: copy) }
    }

    @Test("keys that arrive in the order of their expiry can be removed from either end")
    func orderedWrites() {
        var store = Store()
        // The last key is alone in its leaf, and that leaf in its parent.
        let count: UInt64 = 64 * 64 + 1
        for number in 0..<count {
            _ = store.apply(put("\(number)", "v", .ttl(milliseconds: 1_000), at: number))
        }
        for number in 0..<count / 2 {
            _ = store.delete("\(count - 1 - number)")
            _ = store.delete("\(number)")
            #expect(store.nextExpiry?.milliseconds == 1_000 + number + 1)
        }
        _ = store.delete("\(count / 2)")
        #expect(store.nextExpiry == nil)
        #expect(store.memoryBytes == 0)
    }

    @Test("an expiring key counts at most 145 bytes beyond its name and value", arguments: [1, 40, 1_000])
    func cost(nameBytes: Int) {
        for valueBytes in 0..<16 {
            var store = Store()
            let (name, value) = (
                String(repeating: "k", count: nameBytes), String(repeating: "v", count: valueBytes)
            )
            _ = store.apply(put(name, value, .ttl(milliseconds: 1_000)))
            #expect((1...145).contains(store.memoryBytes - nameBytes - valueBytes))
        }
    }
}
