// Undos of several writers against a model, within the events and beyond them, and across snapshots.
import RastKeyValue
import TestSupport
import Testing

@Suite("Undo")
struct UndoTests {
    private static let keys = (0..<8).map { "f\($0 % 2)/\($0)" }

    /// The revisions that have written a key, oldest first.
    private static func writes(of key: [UInt8], in model: Modelled) -> [Revision] {
        (2...model.store.revision.rawValue).map(Revision.init).filter {
            model.states[$0]?[key]?.revision != model.states[Revision($0.rawValue - 1)]?[key]?.revision
        }
    }

    @Test(
        "an undo changes only the keys of its revisions, and refuses only after a later write of one",
        arguments: [1, 7, 10_000], [6, 10, 11])
    func randomWriters(events: Int, format: Int) throws {
        var model = Modelled(events: events, budget: 1 << 20, format: format)
        var random = SplitMix64(seed: UInt64(format))
        var (undone, refused) = (0, 0)
        for step in 0..<250 {
            let some = Self.keys.shuffled(using: &random).prefix(.random(in: 1...3, using: &random))
            switch step < 5 ? 0 : Int.random(in: 0..<10, using: &random) {
            case 0..<4: model.put(Array(some), "\(format < 10 ? random.below(3) : step)")
            case 4: model.delete(prefix: step % 3 == 0 ? "f0/" : some[0])
            case 5: model.put("busy", "\(step)")
            case _:
                let (latest, reach) = (model.store.revision.rawValue, UInt64(step % 7 == 0 ? 60 : 3))
                let revisions = (0...step % 3).map { _ in
                    Revision(.random(in: latest - min(latest - 2, reach)...latest, using: &random))
                }
                if try check(revisions, in: &model) { undone += 1 } else { refused += 1 }
            }
            if step % 50 == 49 { try model.reload() }
        }
        #expect(undone > 20)
        #expect(refused > 20)
    }

    /// Returns whether the undo took effect.
    private func check(_ revisions: [Revision], in model: inout Modelled) throws -> Bool {
        let before = try #require(model.states[model.store.revision])
        var (expected, conflicts, hasLostVersions) = (before.mapValues(\.value), Set<[UInt8]>(), false)
        for key in (Self.keys + ["busy"]).map({ Array($0.utf8) }) {
            let since = Self.writes(of: key, in: model).drop { !revisions.contains($0) }
            guard let first = since.first else { continue }
            expected[key] = model.states[Revision(first.rawValue - 1)]?[key]?.value
            if !since.allSatisfy(revisions.contains) { conflicts.insert(key) }
            if since.count >= 10 { hasLostVersions = true }
        }
        let reply = model.undo(revisions)
        let after = try #require(model.states[model.store.revision])
        switch reply {
        case .reverted:
            #expect(conflicts.isEmpty)
            #expect(after.mapValues(\.value) == expected)
            #expect(after.allSatisfy { before[$0]?.value != $1.value || before[$0] == $1 })
            return true
        case .undoRefused(.changed(let writes, _)): #expect(conflicts.isSuperset(of: writes.map(\.key)))
        case .undoRefused(.unknown), .undoRefused(.notFound): #expect(hasLostVersions)
        default: Issue.record("\(revisions): \(reply)")
        }
        #expect(after == before)
        return false
    }

    @Test("a key that has lost its versions prevents the undo of its own changes, and of no others")
    func lostVersions() throws {
        var model = Modelled(events: 1, budget: 1 << 20)
        model.put(["busy", "quiet"], "1")
        model.put(["a", "b"], "1")
        for count in 0..<20 { model.put("busy", "\(count)") }
        try model.reload()
        #expect(model.undo([Revision(2)]) == .undoRefused(.unknown(Revision(2))))
        model.undo([Revision(3)])
        #expect(model.store.count == 2)
    }

    @Test("a key with a TTL is treated the same within the events and beyond them", arguments: [7, 10, 11])
    func expiringKeys(format: Int) {
        var comparedCount = 0
        // All sequences of four changes: a put, a put with a TTL, or a delete.
        for sequence in 0..<81 {
            var models = [1, 100].map { Modelled(events: $0, budget: 1 << 20, format: format) }
            for index in models.indices {
                for place in [1, 3, 9, 27] {
                    let kind = sequence / place % 3
                    let lifetime: Lifetime = kind == 0 ? .unbounded : .ttl(milliseconds: 60_000)
                    let steps: [Transaction.Step] = [
                        kind == 2
                            ? .delete(key: [0x74])
                            : .put(key: [0x74], value: [UInt8(place)], contentType: [], lifetime: lifetime),
                        .put(key: Array("\(place)".utf8), value: [], contentType: [], lifetime: .unbounded),
                    ]
                    models[index].apply { Command.append(Transaction(then: steps), at: $0, to: &$1) }
                }
                for value in ["1", "2"] { models[index].put("other", value) }
            }
            for subset in 1..<16 {
                let places: [Int] = (0..<4).filter { !(subset >> $0).isMultiple(of: 2) }
                let revisions: [Revision] = places.map { Revision(UInt64($0) + 2) }
                var (beyond, within) = (models[0], models[1])
                if case .undoRefused(.unknown) = beyond.undo(revisions) { continue }
                within.undo(revisions)
                // Without a version before it, a change from a TTL can also be refused as a conflict.
                if beyond.store.revision == models[0].store.revision,
                    within.values(of: "t") == models[1].values(of: "t")
                {
                    continue
                }
                comparedCount += 1
                #expect(
                    Modelled.keys(of: beyond.store, in: .all) == Modelled.keys(of: within.store, in: .all),
                    "\(sequence) \(revisions)")
            }
        }
        #expect(comparedCount > 500)
    }

    @Test(
        "a later delete is a conflict, although its event has lost the previous record",
        arguments: [6, 7, 10, 11])
    func deleteWithoutPrevious(format: Int) throws {
        var model = Modelled(events: 100, budget: 1 << 20, format: format)
        let limits = Store.HistoryLimits(historyEvents: 100, historyBytes: 1_000)
        model.apply { Command.append(limits, at: $0, to: &$1) }
        model.put("large", String(repeating: "v", count: 2_000))
        for value in ["1", "2"] { model.put("a", value) }
        for key in ["a", "large"] { model.delete(prefix: key) }
        try #require(model.store.history.floor < Revision(4))
        try #require(model.store.oldestReadable > Revision(5))
        guard case .undoRefused(.changed(let writes, 1)) = model.undo([Revision(4)]) else {
            Issue.record("the delete is no conflict")
            return
        }
        #expect(writes.map(\.origin.revision) == [Revision(5)])
    }

    @Test("entries of format 6 keep their result for a key that had a TTL", arguments: [(6, 2), (7, 1)])
    func formats(format: Int, keyCount: Int) {
        var model = Modelled(events: 100, budget: 1 << 20, format: format)
        model.put("b/x", "1")
        model.put("b/t", "1", .ttl(milliseconds: 60_000))
        model.delete(prefix: "b/")
        model.put("b/t", "2")
        model.undo([Revision(4), Revision(5)])
        #expect(model.store.count == keyCount)
    }

    @Test("the check of an undo ends at its first forbidden key")
    func earlyRefusal() {
        var model = Modelled(events: 1_000, budget: 1 << 20)
        model.put((0..<500).map { "users/\($0)" }, "x")
        let token = AccessToken(
            name: "t", hash: [], grants: [Grant(prefix: [0x74], mayRead: true, mayWrite: true)])
        var check = UndoCheck(Undo([Revision(2)], by: token))
        let effort = check.advance(in: model.store)
        #expect(check.refusal == .forbidden)
        #expect(effort == 1)
    }

    @Test("locks are left alone, and a later lock is a conflict", arguments: [1, 10_000])
    func locks(events: Int) {
        var model = Modelled(events: events, budget: 1 << 20)
        model.put(["a", "b"], "1")
        model.put("b", "2", .ttl(milliseconds: 60_000))
        model.put("other", "1")
        guard case .undoRefused(.changed(let writes, 1)) = model.undo([Revision(2)]),
            case .reverted(let result) = model.undo([Revision(2), Revision(3)])
        else {
            Issue.record("the lock is no conflict, or prevents the undo")
            return
        }
        #expect(writes.map(\.origin.revision) == [Revision(3)])
        #expect([result.deletedCount, result.skippedCount] == [1, 1])
    }
}
