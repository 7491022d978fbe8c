// Readers skip most buffered versions of a frequently written key, and still get its exact list (rule 40).
import RastKeyValue
import TestSupport
import Testing

@Suite("versions of frequently written keys")
struct BusyKeyVersionTests {
    /// Two keys with the same hash in the buffers of this process.
    private static let collidingKeys: [String] = {
        var seen: [UInt32: String] = [:]
        for number in 0... {
            var (key, hasher) = ("app/\(number)", Hasher())
            key.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
            if let other = seen.updateValue(key, forKey: UInt32(truncatingIfNeeded: hasher.finalize())) {
                return [other, key]
            }
        }
        return []
    }()

    /// Writes a series of one kind to a key.
    private func write(_ key: String, in model: inout Modelled, _ random: inout SplitMix64) {
        let (kind, count) = (random.below(20), 1 + random.below(random.below(3) == 0 ? 30 : 3))
        for number in 0..<count {
            switch kind {
            case 0..<5: model.put(key, "\(random.below(1_000))")
            case 5..<9: model.put(key, "\(random.below(8) / 7)")
            case 9..<12: model.put(key, "held", .ttl(milliseconds: 1_000))
            case 12..<18:
                model.put(key, "\(number)", kind < 15 ? .unbounded : .ttl(milliseconds: 1_000))
                let name = KeyRange(key: Array(key.utf8))
                model.apply { Command.appendDelete(range: name, idempotencyKey: nil, at: $0, to: &$1) }
            case 18:
                model.apply { Command.appendForget(KeyRange(key: Array(key.utf8)), at: $0, to: &$1) }
                return
            default:
                let next = Revision(model.store.revision.rawValue + 2)
                let numbers = KeyImport.SourceNumbers(createdRevision: next, revision: next, version: 1)
                let copied = KeyImport.CopiedKey(Array(key.utf8), value: [], numbers: numbers)
                model.apply { Command.append(KeyImport(after: next, keys: [copied]), at: $0, to: &$1) }
                return
            }
        }
    }

    private func describe(_ list: VersionList) -> [String] {
        list.entries.map { "\($0.revision) \($0.createdRevision) \($0.version) \($0.value)" }
    }

    @Test("a key has the same list before and after a merge, alone and in its folder", arguments: 0..<40)
    func sameList(seed: Int) {
        var random = SplitMix64(seed: UInt64(seed))
        var budget = seed % 2 == 0 ? 1 << 20 : 100_000
        var model = Modelled(events: 1, budget: budget)
        for _ in 0..<80 {
            write(Self.collidingKeys[random.below(2)], in: &model, &random)
            // A lower budget merges all versions except those of the latest change.
            var merged = model
            for value in ["1", "2"] { merged.put("other", value) }
            merged.setClock(1_800_000_000_000, budget: budget - 1)
            let folder = model.store.versions.view(of: Modelled.folder("app/"))
            for key in Self.collidingKeys.map({ Array($0.utf8) }) {
                let expected = describe(merged.store.versions.list(of: key))
                #expect(describe(model.store.versions.list(of: key)) == expected)
                #expect(describe(folder.list(of: key.span)) == expected)
            }
            if random.below(30) == 0 { (model, budget) = (merged, budget - 1) }
        }
    }

    @Test("a read of the past counts the buffers, so that the event loop leaves it to another thread")
    func scansOfBuffers() throws {
        var model = Modelled(events: 1, budget: 1 << 30)
        for number in 0..<5_000 { model.put("hot", "\(number)") }
        let (point, keys) = (PastPoint.revision(Revision(4_995)), PastKeys(KeyRange(key: Array("hot".utf8))))
        #expect(throws: OperationFailure.tooManyScans) {
            try model.store.rewound(to: point, for: keys, scansMax: 4_000)
        }
        let record = try model.store.rewound(to: point, for: keys).record(Array("hot".utf8).span)
        #expect(record?.revision == Revision(4_995))
    }
}
