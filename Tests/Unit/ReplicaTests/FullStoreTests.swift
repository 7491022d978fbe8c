// A full store accepts writes that do not enlarge it, and stored replies take only their share (rule 34).
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

private typealias Step = Transaction.Step

private func put(_ key: String, bytes: Int, lifetime: Lifetime = .unbounded) -> Step {
    .put(
        key: Array(key.utf8), value: Array(repeating: 0x78, count: bytes), contentType: [], lifetime: lifetime
    )
}

private func delete(_ key: String) -> Step { .delete(key: Array(key.utf8)) }

extension Member {
    /// A single member whose store has these keys, and a limit of `extra` bytes more than they take.
    fileprivate static func leader(_ steps: [Step], extra: Int, replyBytes: Int = 1 << 20) -> Member {
        var store = Store()
        var command: [UInt8] = []
        Command.append(Transaction(then: steps), at: .zero, to: &command)
        _ = store.apply(command.span, index: 1)
        return leader(store, limit: store.memoryBytes + extra, replyBytes: replyBytes)
    }

    fileprivate static func leader(_ store: Store, limit: Int, replyBytes: Int) -> Member {
        let runs = [Message.Run(term: Term(1), count: store.appliedIndex)]
        var member = Member(1, of: [1], runs: runs, store: store) {
            ($0.storeBytesMax, $0.replyBytes) = (limit, replyBytes)
        }
        member.elect()
        member.advance(2_000)
        _ = member.takeEffects()
        return member
    }

    /// Proposes a transaction without ending the iteration.
    fileprivate mutating func send(
        _ steps: [Step], once: String? = nil, token: String? = nil, ticket: UInt64 = 1
    ) {
        var key = once.map { text in
            let bytes = Array(text.utf8)
            return IdempotencyKey(parsing: bytes.span, request: .init(high: 1, low: 2))
        }
        if let token { key?.setOwner(Array(token.utf8)) }
        replica.transact(
            Transaction(then: steps), idempotencyKey: key, for: Ticket(ticket), until: later(900))
    }

    /// The answers to ticket 1, without their details.
    fileprivate mutating func answers() -> [String] {
        advance(10)
        return takeEffects().answers(to: 1).map { String($0.prefix { $0 != "(" }) }
    }

    fileprivate mutating func write(_ steps: [Step], once: String? = nil, token: String? = nil) -> String {
        send(steps, once: once, token: token)
        return answers().joined()
    }

    /// Stores replies of 5 KB until one is refused, and returns their number.
    fileprivate mutating func storeReplies(named name: String, _ suffix: String = "", token: String?) -> Int {
        let steps = [Step.get(key: [0x61]), delete("absent")]
        for count in 0..<500 {
            let answer = write(steps, once: "\(name)\(count)\(suffix)", token: token)
            guard answer != "transacted" else { continue }
            #expect(answer == "idempotencyFull")
            return count
        }
        return 500
    }
}

@Suite("A full store")
struct FullStoreTests {
    @Test("writes that do not enlarge it succeed, also above a lowered limit", arguments: [0, -10_000])
    func accepted(extra: Int) {
        let keys = [put("big", bytes: 20_000), put("state", bytes: 4), .add(key: [0x6E], amount: 9)]
        var member = Member.leader(
            keys + [put("ttl", bytes: 9, lifetime: .ttl(milliseconds: 90_000))], extra: extra)
        let writes: [[Step]] = [
            [put("state", bytes: 4)], [put("ttl", bytes: 9, lifetime: .ttl(milliseconds: 80_000))],
            [.update(key: Array("big".utf8), value: nil, lifetime: .unbounded)],
            [.withPrevious(put("state", bytes: 4)), .get(key: [0x6E])],
            [.add(key: [0x6E], amount: 1_000_000_000_000_000_000)],
            [delete("big"), put("other", bytes: 10_000), put("state", bytes: 9_000)],
        ]
        for (number, steps) in writes.enumerated() {
            #expect(member.write([put("new", bytes: 0)]) == "storeFull")
            #expect(member.write([.add(key: [0x6D], amount: 1)]) == "storeFull")
            #expect(member.write(steps, once: "\(number)", token: "app") == "transacted", "write \(number)")
        }
        #expect(member.write([delete("other"), put("third", bytes: 12_000)]) == "storeFull")
        let put = Transaction(
            comparisons: [Comparison(key: [0x6E], .exists(false))], then: [put("n", bytes: 9_999)])
        member.replica.transact(put, for: Ticket(1), until: member.later(900))
        #expect(member.answers() == ["transacted"], "the branch that is taken decides")
    }

    @Test("writes in one batch cannot use the same freed memory twice")
    func batch() {
        var member = Member.leader([put("big", bytes: 20_000)], extra: 0)
        member.send([delete("big"), put("one", bytes: 20_000)])
        member.send([delete("big"), put("two", bytes: 20_000)])
        member.send([delete("one"), put("new", bytes: 20_000)])
        member.put("big", String(repeating: "x", count: 20_000), ticket: 1)
        #expect(member.answers().sorted() == ["storeFull", "storeFull", "transacted", "transacted"])
        #expect(member.replica.store.count == 1)
    }

    @Test("no mix of concurrent writes exceeds the limit", arguments: 1...4)
    func concurrent(seed: UInt64) {
        var random = Random(seed: seed)
        func draw(_ bound: UInt64) -> Int { Int(random.next() % bound) }
        var member = Member.leader((0..<8).map { put("\($0)", bytes: 2_000) }, extra: 0)
        let limit = member.replica.settings.storeBytesMax
        member.hasQuickDisk = false
        var writes: [WriteID] = []
        for _ in 0..<600 {
            let (key, bytes) = (draw(16), 1_000 * (1 + draw(3)))
            switch draw(8) {
            case 0: member.send([delete("\(key)")])
            case 1...3: member.send([delete("\((key + 1 + draw(15)) % 16)"), put("\(key)", bytes: bytes)])
            case 4...6: member.put("\(key)", String(repeating: "x", count: bytes), ticket: 1)
            default: if let write = exchange(&writes, with: []).last { member.replica.persisted(write) }
            }
            member.advance(10)
            for case .persist(let write, _, _, _) in member.takeEffects() { writes.append(write) }
            #expect(member.replica.store.memoryBytes <= limit)
        }
        #expect(member.replica.store.revision > Revision(100))
    }

    @Test("stored replies leave half of the free memory to keys", arguments: [nil, "app"])
    func replies(token: String?) {
        var member = Member.leader([put("a", bytes: 5_000)], extra: 200_000, replyBytes: 100_000)
        let count = member.storeReplies(named: "r", token: token)
        #expect((token == nil ? 34...39 : 17...19).contains(count))
        #expect(member.write([.get(key: [0x61]), delete("absent")], once: "r0", token: token) == "replayed")
        #expect(member.write([put("new", bytes: 99_000)]) == "transacted")
    }

    @Test("a token leaves idempotency keys to others, under each new leader too")
    func shares() {
        var member = Member.leader([put("a", bytes: 5_000)], extra: 0, replyBytes: 200_000)
        let limit = member.replica.settings.storeBytesMax
        for term in 1...3 {
            #expect(member.storeReplies(named: "\(term) ", token: "greedy") > 0)
            #expect(member.write([put("a", bytes: 5_000)], once: "o\(term)", token: "other") == "transacted")
            #expect(member.write([delete("absent")], once: "1 0", token: "greedy") == "replayed")
            member = Member.leader(member.replica.store, limit: limit, replyBytes: 200_000)
        }
    }

    @Test("other tokens get idempotency keys if keys take the free memory afterwards")
    func filledAfterwards() {
        var member = Member.leader([put("a", bytes: 5_000)], extra: 600_000, replyBytes: 100_000)
        #expect(member.storeReplies(named: "r", token: "greedy") > 30)
        var count = 0
        while member.write([put("k\(count)", bytes: 20_000)]) == "transacted" { count += 1 }
        #expect(member.write([delete("absent")], once: "d", token: "greedy") == "idempotencyFull")
        #expect(member.write([delete("absent")], once: "d", token: "other") == "transacted")
    }

    @Test("without tokens, a store that keys have filled afterwards has a limited margin for further replies")
    func filledWithoutTokens() {
        var member = Member.leader([put("a", bytes: 5_000)], extra: 600_000, replyBytes: 100_000)
        #expect(member.storeReplies(named: "r", token: nil) > 60)
        var count = 0
        while member.write([put("k\(count)", bytes: 20_000)]) == "transacted" { count += 1 }
        #expect(count > 10, "the replies leave half of the memory to keys")
        #expect(member.write([put("a", bytes: 5_000)], once: "same size") == "transacted")
        #expect((1...10).contains(member.storeReplies(named: "s", token: nil)))
    }

    @Test("replies are kept for ten minutes, and then removed without a write")
    func expiry() {
        var member = Member.leader([put("a", bytes: 5_000)], extra: 0, replyBytes: 100_000)
        let count = member.storeReplies(named: "r", token: "app")
        member.jump(599_000)
        #expect(member.replica.store.storedReplyCount == count)
        #expect(member.storeReplies(named: "s", token: "app") == 0)
        member.jump(7_000)
        #expect(member.replica.store.storedReplyCount == 0)
        #expect(member.storeReplies(named: "t", token: "app") == count)
    }
}

@Suite("Slots and the limits of stored replies")
struct SlotLimitTests {
    private let largeReply = [Step.get(key: [0x61]), delete("absent")]
    private let addition = [Step.add(key: Array("hits".utf8), amount: 1)]

    private func leader(extra: Int = 2_000) -> Member {
        Member.leader([put("a", bytes: 5_000)] + addition, extra: extra, replyBytes: 100_000)
    }

    @Test("a slot counts once, however often it is used", arguments: [nil, "app"])
    func reused(token: String?) {
        var (member, fresh) = (leader(), leader())
        for sequence in 1...100 {
            #expect(member.write(largeReply, once: "rast-slot:s:\(sequence):u", token: token) == "transacted")
            if sequence % 10 == 0 { member.jump(6_000) }
        }
        let count = fresh.storeReplies(named: "r", token: token)
        #expect(member.storeReplies(named: "r", token: token) == count - 1)
    }

    @Test("new slots have the limit of other keys", arguments: [nil, "app"])
    func newSlots(token: String?) {
        var (member, fresh) = (leader(), leader())
        let count = fresh.storeReplies(named: "r", token: token)
        #expect(member.storeReplies(named: "rast-slot:", ":1:u", token: token) == count)
    }

    @Test("a slot works in a full table, also with a larger reply", arguments: [nil, "app"])
    func full(token: String?) {
        var member = leader()
        #expect(member.write([delete("absent")], once: "rast-slot:s:1:u", token: token) == "transacted")
        _ = member.storeReplies(named: "r", token: token)
        var count = 0
        while member.write([delete("absent")], once: "\(count)", token: token) == "transacted" { count += 1 }
        #expect(member.write(addition, once: "rast-slot:new:1:u", token: token) == "idempotencyFull")
        #expect(member.write(addition, once: "rast-slot:s:2:u", token: token) == "transacted")
        #expect(member.write(largeReply, once: "rast-slot:s:3:u", token: token) == "transacted")
        #expect(member.write(largeReply, once: "rast-slot:s:3:u", token: token) == "replayed")
        #expect(member.write(largeReply, once: "rast-slot:s:2:u", token: token) == "superseded")
    }

    @Test("a token cannot exceed its share by enlarging the replies in its slots")
    func enlarged() {
        var member = leader()
        for slot in 0..<40 { _ = member.write(addition, once: "rast-slot:\(slot):1:u", token: "greedy") }
        #expect((5...10).contains(member.storeReplies(named: "rast-slot:", ":2:u", token: "greedy")))
        #expect(member.write(largeReply, once: "r", token: "other") == "transacted")
    }

    @Test("a slot takes small replies after keys have taken the memory of the table")
    func filledAfterwards() {
        var member = leader(extra: 600_000)
        #expect(member.write([delete("absent")], once: "rast-slot:s:1:u", token: "app") == "transacted")
        _ = member.storeReplies(named: "r", token: "app")
        var count = 0
        while member.write([put("k\(count)", bytes: 20_000)]) == "transacted" { count += 1 }
        #expect(member.write(addition, once: "rast-slot:s:2:u", token: "app") == "transacted")
    }
}
