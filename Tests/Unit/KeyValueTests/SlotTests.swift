// Slots: a write takes effect at most once, and the store keeps one reply per slot (http-api.md §6).
import RastKeyValue
import TestSupport
import Testing

private func slotKey(_ text: String, request: UInt64 = 0, hasSlot: Bool = true) -> IdempotencyKey {
    let key = Array("rast-slot:\(text)".utf8)
    let request = IdempotencyKey.Fingerprint(high: request, low: 0)
    guard hasSlot else { return IdempotencyKey(key: key, request: request) }
    return IdempotencyKey(parsing: key.span, request: request)
}

extension Store {
    /// Adds 1 to a counter, and returns the kind of the reply.
    @discardableResult
    fileprivate mutating func increment(_ key: IdempotencyKey, at: UInt64 = 0) -> String {
        String("\(transact([.add(key: [0x6E], amount: 1)], key, at: at))".prefix { $0 != "(" })
    }

    fileprivate mutating func transact(
        _ steps: [Transaction.Step], _ key: IdempotencyKey, at: UInt64 = 0
    )
        -> Reply
    {
        var out: [UInt8] = []
        Command.append(
            Transaction(then: steps), idempotencyKey: key, at: ClusterTime(milliseconds: at), to: &out)
        return apply(out)
    }

    fileprivate var counter: String? { row("n").map { String(decoding: $0.value, as: UTF8.self) } }

    fileprivate func replies(after index: UInt64 = 0) -> [(key: [UInt8], reply: StoredReply)] {
        var found: [(key: [UInt8], reply: StoredReply)] = []
        forEachStoredReply(after: index) {
            found.append(($0, $1))
            return true
        }
        return found
    }
}

@Suite("Slots")
struct SlotTests {
    private let tenMinutes = IdempotencyKey.storedMilliseconds

    @Test(
        "a key of the documented form has a slot",
        arguments: [
            ("a:1:u", "a", 1), ("A-z_9:0:u", "A-z_9", 0), ("a:007:u", "a", 7), ("a \"b\\:2:/", "a \"b\\", 2),
            ("a:18446744073709551615:u", "a", UInt64.max),
        ])
    func parsed(text: String, name: String, sequence: UInt64) {
        #expect(slotKey(text).slot == IdempotencySlot(name: Array(name.utf8), sequence: sequence))
    }

    @Test(
        "any other key is ordinary",
        arguments: [
            "", "a", "a:", "a:1", "a:1:", ":1:u", "a::u", "a:1:u:", "a:1:u:v", "a:-1:u", "a:+1:u", "a: 1:u",
            "a:1.0:u", "a:0x1:u", "a:18446744073709551616:u",
        ])
    func ordinary(text: String) { #expect(slotKey(text).slot == nil) }

    @Test("a command with a slot has these bytes")
    func command() {
        var key = slotKey("s:7:u")
        key.setOwner(Array("app".utf8))
        var out: [UInt8] = []
        Command.appendRevoke(9, idempotencyKey: key, at: .zero, to: &out)
        #expect(
            String(decoding: out, as: UTF8.self) == #"{"at":0,"once":{"key":"rast-slot:s:7:u","request":"#
                + #""00000000000000000000000000000000","slot":"app:s","sequence":"7"},"revoke":"9"}"#)
    }

    @Test(
        "a command with an incomplete or invalid slot is malformed",
        arguments: [
            #""slot":"s""#, #""sequence":"1""#, #""slot":"","sequence":"1""#, #""slot":"s","sequence":1"#,
            #""slot":"s","sequence":"""#, #""slot":"s","sequence":"1","sequence":"2""#,
        ])
    func malformed(members: String) {
        var store = Store()
        let once = #"{"key":"K","request":"\#(String(repeating: "0", count: 32))",\#(members)}"#
        #expect(store.apply(#"{"at":0,"once":\#(once),"put":{"key":"a","value":""}}"#) == .malformed)
    }

    @Test("a higher sequence is applied, the same key is replayed, and all else is superseded")
    func sequences() {
        var store = Store()
        #expect(store.increment(slotKey("s:2:u")) == "transacted")
        #expect(store.increment(slotKey("s:2:u")) == "replayed")
        #expect(store.increment(slotKey("s:2:u", request: 1)) == "keyReused")
        #expect(store.increment(slotKey("s:2:clone")) == "superseded")
        #expect(store.increment(slotKey("s:1:abandoned")) == "superseded")
        #expect(store.increment(slotKey("s:10:v")) == "transacted")
        #expect(store.increment(slotKey("s:2:u")) == "superseded")
        #expect(store.increment(slotKey("t:1:u")) == "transacted")
        #expect(store.counter == "3")
        #expect(store.storedReplyCount == 2)
    }

    @Test("a slot whose name needs escapes is stored under its own name")
    func escapedName() {
        var store = Store()
        #expect(store.increment(slotKey(#"a"\b:1:u"#)) == "transacted")
        #expect(store.increment(slotKey(#"a"\b:1:u"#)) == "replayed")
        #expect(store.replies().map(\.key) == [Array(#"a"\b"#.utf8)])
    }

    @Test("an ordinary key with the name of a slot has its own reply")
    func separateNames() {
        var store = Store()
        let ordinary = IdempotencyKey(key: Array("s".utf8), request: .init(high: 0, low: 0))
        #expect([ordinary, slotKey("s:1:u")].map { store.increment($0) } == ["transacted", "transacted"])
        #expect([ordinary, slotKey("s:1:u")].map { store.increment($0) } == ["replayed", "replayed"])
    }

    @Test("a write from before the format's activation is replayed after it")
    func activation() {
        var store = Store()
        store.increment(slotKey("s:1:u", hasSlot: false))
        #expect(store.increment(slotKey("s:1:u")) == "replayed")
        #expect(store.increment(slotKey("s:2:v")) == "transacted")
        #expect(store.increment(slotKey("s:1:u")) == "replayed")
        #expect(store.counter == "2")
    }

    @Test("a refusal that is not stored leaves the slot's reply in place")
    func refusal() {
        var store = Store()
        _ = store.transact([.put(key: [0x74], value: [0x78], contentType: [])], slotKey("t:1:u"))
        store.increment(slotKey("s:1:u"))
        let refused = store.transact([.add(key: [0x74], amount: 1)], slotKey("s:2:v"))
        #expect("\(refused)".contains("notANumber"))
        #expect(store.increment(slotKey("s:1:u")) == "replayed")
    }

    @Test("a slot expires ten minutes after its last write or replay")
    func expiry() {
        var store = Store()
        let put = [Transaction.Step.put(key: [0x61], value: [], contentType: [])]
        store.increment(slotKey("s:1:u"), at: 1_000)
        store.increment(slotKey("idle:1:u"), at: 2_000)
        _ = store.transact(put, slotKey("s:2:v"), at: 3_000)
        #expect(store.increment(slotKey("s:1:u"), at: 3_000 + tenMinutes) == "superseded")
        #expect(store.storedReplyCount == 1)
        for at in [3_000 + tenMinutes, 3_000 + 2 * tenMinutes] {
            guard case .replayed(.transacted(let reply), _) = store.transact(put, slotKey("s:2:v"), at: at)
            else {
                Issue.record("the slot has expired at \(at)")
                return
            }
            #expect(reply.at == ClusterTime(milliseconds: 3_000), "remaining TTLs stay the same")
        }
        _ = store.apply("{\"at\":\(3_001 + 3 * tenMinutes),\"expireReplies\":true}")
        #expect([store.storedReplyCount, store.storedReplyBytes, store.storedReplyMemoryBytes] == [0, 0, 0])
        #expect(store.slotsHash == 0)
    }

    @Test("at the store's limit, a slot can be reused, and a new one is refused")
    func full() {
        var store = Store()
        let large = [UInt8](repeating: 0x78, count: 60_000)
        _ = store.transact([.put(key: [0x61], value: large, contentType: [])], slotKey("s:1:u"))
        let read: [Transaction.Step] = [.get(key: [0x61]), .delete(key: [0x62])]
        while case .transacted = store.transact(read, slotKey("\(store.appliedIndex):1:u")) {}
        #expect(store.increment(slotKey("new:1:u")) == "keysFull")
        #expect(store.increment(slotKey("s:2:u")) == "transacted")
    }

    @Test(
        "any mix of slots, keys and expiries keeps the replies in order, and a restored table is equal",
        arguments: [(3, 50), (300, 5), (2_000, 3)])
    func mixed(slots: Int, oneOrdinaryIn: Int) {
        var random = SplitMix64(seed: UInt64(slots))
        var store = Store()
        var relocation = Relocation(of: store)
        var expected: [String: (index: UInt64, at: UInt64)] = [:]
        for index: UInt64 in 1...6_000 {
            // The lower slots are used more often, so that chunks of the queue thin out unevenly.
            var name = "\(random.below(1 + random.below(slots)))"
            var key = slotKey("\(name):\(index):u")
            if random.happens(1, in: oneOrdinaryIn) {
                name = "ordinary \(index)"
                key = IdempotencyKey(key: Array(name.utf8), request: key.request)
            }
            store.increment(key, at: index * 250)
            expected[name] = (index, index * 250)
            if index % 40 == 0, !store.relocate(&relocation) { relocation = Relocation(of: store) }
        }
        let due = expected.values.filter { $0.at + tenMinutes >= 6_000 * 250 }.map(\.index).sorted()
        #expect(store.replies().map(\.reply.index) == due)
        #expect(store.replies(after: 5_000).map(\.reply.index) == due.filter { $0 > 5_000 })

        var restoration = Restoration(
            revision: store.revision, clusterTime: store.clusterTime, appliedIndex: store.appliedIndex,
            hash: store.hash)
        store.forEachStoredReply { restoration.add($1, key: $0) }
        let restored = restoration.finish()
        #expect(restored.replies().map(\.reply) == store.replies().map(\.reply))
        #expect(restored.storedReplyBytes == store.storedReplyBytes)
        #expect(restored.storedReplyMemoryBytes == store.storedReplyMemoryBytes)
        #expect(restored.slotsHash == store.slotsHash)
        #expect(store.forNewCluster().slotsHash == 0)
    }
}
