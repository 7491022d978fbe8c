// Reads at past revisions through the history's index, and stores whose records have moved.
import RastKeyValue
import Testing

@Suite("The history's index")
struct PastIndexTests {
    private func store(events: Int = 100_000) -> Store {
        var store = Store()
        _ = store.apply(#"{"at":0,"settings":{"historyEvents":\#(events),"historyBytes":67108864}}"#)
        _ = store.apply(#"{"at":0,"members":{"voters":[1],"format":3}}"#)
        return store
    }

    private func key(_ random: inout SplitMix64) -> [UInt8] {
        let folder = ["a/", "a/long common part/", "b/", ""][random.below(4)]
        return Array("\(folder)\(random.below(200))".utf8)
    }

    /// Puts, deletes of keys and ranges, and keys that are deleted and put at one revision.
    private func write(to store: inout Store, _ random: inout SplitMix64) {
        let key = key(&random)
        let put = Transaction.Step.put(key: key, value: random.bytes(count: 4), contentType: [])
        let kinds = [[.deleteAll(prefix: key)], [.delete(key: key), put], [.delete(key: key)], [put]]
        var command: [UInt8] = []
        Command.append(Transaction(then: kinds[min(random.below(8), 3)]), at: .zero, to: &command)
        _ = store.apply(command)
    }

    private func select(_ query: RangeQuery, in store: Store, scansMax: Int = .max) -> RangeSelection? {
        let read = Transaction(then: [.select(query)])
        guard case .transacted(let reply) = store.evaluate(read, answerBytesMax: .max, scansMax: scansMax),
            case .selected(let selection) = reply.results[0]
        else { return nil }
        return selection
    }

    private func query(_ random: inout SplitMix64) -> RangeQuery {
        let (one, other) = (key(&random), key(&random))
        let ranges = [KeyRange.all, KeyRange(key: one), KeyRange(prefix: one), .init(start: one, end: other)]
        var query = RangeQuery(ranges[random.below(4)])
        query.limit = [0, 1, 7, 100, RangeQuery.unlimited][random.below(5)]
        query.isDescending = random.below(2) == 0
        if random.below(6) == 0 { query.sortField = .version }
        if random.below(6) == 0 { query.modified.min = Revision(UInt64(random.below(3_000))) }
        if random.below(6) == 0 { query.candidates = 20 }
        return query
    }

    @Test("queries select what they did at their revision, also while records move", arguments: 1...3)
    func queries(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var store = store(events: 2_500)
        var states: [Store] = []
        var relocation = Relocation(of: store)
        for round in 1...4_000 {
            write(to: &store, &random)
            if round % 70 == 0 { states.append(store) }
            if round % 300 == 0 { while store.indexHistory(chunks: Int(seed)) {} }
            if round % 50 == 0, !store.relocate(&relocation) { relocation = Relocation(of: store) }
            guard round % 1_000 == 0 else { continue }
            store.records.checkInvariants()
            store.history.checkInvariants()
            for state in states where state.revision >= store.oldestReadable {
                var query = query(&random)
                let expected = try #require(select(query, in: state))
                query.revision = state.revision
                try #require(select(query, in: store) == expected, "\(query)")
            }
        }
    }

    @Test("a folded read has the first key of each folder", arguments: [false, true])
    func folded(isReversed: Bool) throws {
        var store = store()
        for number in 100..<400 { _ = store.put("\(number / 100)/\(number)", "") }
        _ = store.put("2", "")
        let past = store.revision
        for number in 100..<400 { _ = store.delete("\(number / 100)/\(number)") }
        var keys = PastKeys(.all)
        (keys.isReversed, keys.limit) = (isReversed, 3)
        keys.fold = { $0.keyCount > 1 ? Array($0.key.prefix(2)) : nil }
        let found = try store.rewound(to: past, for: keys).rows().map {
            String(decoding: $0.key, as: UTF8.self)
        }
        #expect(found == (isReversed ? ["2", "2/299", "3/399"] : ["1/100", "2", "2/200"]))
    }

    @Test("a key and a page at the oldest revision take fewer visits than a tenth of the events")
    func visits() throws {
        var store = store()
        for key in ["gone", "hot", "z"] { _ = store.put(key, "old") }
        let (past, rows) = (store.revision, store.rows())
        _ = store.delete("gone")
        for number in 0..<8_000 { _ = store.put(number % 2 == 0 ? "hot" : "new \(number)", "") }
        var page = PastKeys(.all)
        page.limit = 10
        #expect(throws: OperationFailure.tooManyScans) {
            try store.rewound(to: past, for: page, scansMax: 400)
        }
        while store.indexHistory(chunks: 4) {}
        #expect(try store.rewound(to: past, for: page, scansMax: 400).rows() == rows)
        let hot = KeyRange(key: [UInt8]("hot"))
        #expect(try store.rewound(to: past, in: hot, scansMax: 400).rows() == [rows[1]])
        var query = RangeQuery(.all)
        (query.revision, query.limit) = (past, 2)
        #expect(select(query, in: store, scansMax: 400)?.count == 3)
    }

    @Test("reverts and purges have the same result with any index", arguments: 1...3)
    func revertsAndPurges(seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var plain = store(events: 2_500)
        for _ in 0..<3_000 { write(to: &plain, &random) }
        var indexed = plain
        while indexed.indexHistory(chunks: Int(seed)) {}
        for round in 0..<60 {
            let range = round % 2 == 0 ? KeyRange(key: key(&random)) : KeyRange(prefix: key(&random))
            let past = Revision(plain.revision.rawValue - UInt64(random.below(1_500)))
            var command: [UInt8] = []
            if round % 3 == 0 {
                Command.appendForget(range, through: past, at: .zero, to: &command)
            } else {
                Command.appendRevert(range, to: .revision(past), at: .zero, to: &command)
            }
            var (one, other) = (plain, indexed)
            try #require(one.apply(command) == other.apply(command))
            try #require(one.hash == other.hash)
            try #require(one.history.floor == other.history.floor)
        }
    }

    @Test("a purge reads no indexed events of other keys")
    func purgeEffort() {
        var store = store()
        for number in 0..<8_000 { _ = store.put("new \(number)", "") }
        while store.indexHistory(chunks: 2) {}
        var command: [UInt8] = []
        Command.appendForget(KeyRange(key: [UInt8]("secret")), at: .zero, to: &command)
        let before = store.effort
        _ = store.apply(command)
        #expect(store.effort - before < 200)
    }

    @Test("the plan of a revert ends with the first write beyond its limit, and counts no unchanged key")
    func oversizedRevert() throws {
        var store = store()
        for number in 0..<50 { _ = store.put("same \(number)", "old") }
        let past = PastPoint.revision(store.revision)
        for number in 0..<50 { _ = store.put("same \(number)", "old") }
        for number in 0..<30 { _ = store.put("new \(number)", "") }
        #expect(try RevertPlan(.all, to: past, in: store, writesMax: 30).count == 30)
        #expect(try RevertPlan(.all, to: past, in: store, writesMax: 10).count == 11)
    }

    @Test("moved records are new allocations with the same content, and events still share them")
    func relocation() throws {
        var store = store()
        _ = store.apply(#"{"at":0,"grant":{"id":"7","ttl":1000}}"#)
        for number in 0..<900 {
            let once = #""once":{"key":"\#(number)","request":"\#(String(repeating: "0", count: 32))"}"#
            let expiry = number % 2 == 0 ? #""lease":"7""# : #""ttl":1000"#
            _ = store.apply(#"{"at":0,\#(once),"put":{"key":"\#(number % 600)","value":"v",\#(expiry)}}"#)
        }
        func addresses(_ store: Store) -> Set<UInt> {
            var records: [Record] = []
            store.forEach(in: .all) { (records.append($0), true).1 }
            store.history.forEach(after: .end(of: .empty)) {
                records += [$0.record, $0.previous ?? $0.record]
                return true
            }
            return Set(records.map { $0.withKey { $0.withUnsafeBytes { UInt(bitPattern: $0.baseAddress) } } })
        }
        var relocation = Relocation(of: store)
        while store.relocate(&relocation) {}
        var old = try #require(relocation.original)
        #expect(addresses(store).count == 900 && addresses(store).isDisjoint(with: addresses(old)))
        #expect(store.records.nodeCount(notSharedWith: old.records) == store.records.nodeCount)
        #expect(store.rows() == old.rows() && store.memoryBytes == old.memoryBytes)
        for command in [#"{"at":700000,"expire":["7"]}"#, #"{"at":700000,"expireReplies":true}"#] {
            #expect(store.apply(command) == old.apply(command) && store.hash == old.hash)
        }
        #expect(store.memoryBytes == 0)
    }
}
