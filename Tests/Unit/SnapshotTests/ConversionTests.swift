// Format 11 converts the gaps and sizes of older formats, and changes no answer about the past,
// except that it takes back TTLs.
import RaftCore
import RastKeyValue
import Testing

@Suite("conversion to format 11")
struct ConversionTests {
    private static let oldRows = ["gap", "sizes", "vanished", "versionOf"]

    /// The kinds of old rows in the store's snapshot.
    private func oldRows(of store: Store) -> [String] {
        let roster = Roster(format: FormatVersion(store.format))
        let file = encoded(store, store.metadata(Membership(voters: [NodeID(1)], roster: roster)))
        return Self.oldRows.filter { !offsets(of: Array("\n{\"\($0)\":".utf8), in: file).isEmpty }
    }

    private func hasTTL(in range: KeyRange, of store: Store) -> Bool {
        Modelled.keys(of: store, in: range).values.contains { $0.expiry != .none }
    }

    /// Everything that a client can learn about a folder at a past revision. A refusal is nil.
    private func answers(of store: Store, in folder: String, at past: Revision) -> [String?] {
        let (range, point) = (Modelled.folder(folder), PastPoint.revision(past))
        let read = try? store.rewound(to: point, for: PastKeys(range))
        let diff = try? store.differences(in: range, from: point, to: .revision(store.revision), limit: 1_000)
        var effort = 0
        let resumed = store.skipQuietRevisions(of: range, after: .end(of: past), effort: &effort)
        func isPermanent(_ name: Record?) -> Bool {
            name.map { !hasTTL(in: KeyRange(key: $0.key), of: store) } ?? true
        }
        let changed = diff?.changed.filter { isPermanent($0.new) }.map {
            [$0.old?.revision, $0.new?.revision]
        }
        let plan = hasTTL(in: range, of: store) ? nil : try? RevertPlan(range, to: point, in: store)
        return [
            read.map { store in "\(store.rows().filter { range.contains($0.key.span) })" },
            changed.map { "\($0)" }, diff.map { "\($0.unknown.filter(isPermanent).map(\.key))" },
            diff.map { "\($0.gaps)" }, plan.map { "\($0.reply)" },
            resumed.map { "\($0)" },
        ]
    }

    private func expectSameAnswers(_ old: Store, _ new: Store) {
        let revisions = stride(from: 2, through: old.revision.rawValue, by: 37).map { Revision($0) }
        for folder in ["config/", "app/", "app/cart:", "app/db/", "cart:", "job-70/", "production-eu/k1"] {
            let states = [old, new].map { $0.earliestStates(in: Modelled.folder(folder)) }
            #expect("\(states[0].read)" == "\(states[1].read)", "\(folder)")
            if !hasTTL(in: Modelled.folder(folder), of: old) {
                #expect("\(states[0].revert)" == "\(states[1].revert)", "\(folder)")
            }
            for past in revisions {
                #expect(answers(of: old, in: folder, at: past) == answers(of: new, in: folder, at: past))
            }
        }
        for number in stride(from: 2, through: old.revision.rawValue, by: 3) {
            let replies = [old, new].map { store in
                Result { () throws(UndoRefusal) in try RevertPlan(Undo([Revision(number)]), in: store).reply }
            }
            switch replies[0] {
            case .success(let reply):
                #expect(reply.skippedCount > 0 || replies[0] == replies[1], "undo of \(number)")
            case .failure: #expect((try? replies[1].get()) == nil, "undo of \(number)")
            }
        }
    }

    @Test(
        "a converted store answers as one that stays in format 10, also after further writes",
        .needsOptimisation, arguments: [[4, 5, 6, 10], [4, 9], [5, 7, 9, 10], [9, 10], [9]],
        [40_000, 600_000])
    func sameAnswers(formats: [Int], budget: Int) throws {
        var old = SeededTraffic(seed: UInt64(formats.count), format: formats[0], budget: budget)
        for format in formats {
            old.model.activate(format: format)
            old.run(steps: 400)
        }
        var new = old
        old.model.activate(format: 10)
        new.model.activate(format: 11)
        try new.model.reload()
        #expect(oldRows(of: old.model.store).contains("sizes"))
        #expect(oldRows(of: new.model.store) == [])
        expectSameAnswers(old.model.store, new.model.store)
        // Beside a full archive, both formats seal their buffers at the same entries.
        old.lowerBudget(to: budget / 3)
        new.lowerBudget(to: budget / 3)
        // These writes have no undo or revert, whose results depend on the format.
        for _ in 0..<3 {
            old.finishJobFamilies(in: "jobs/")
            new.finishJobFamilies(in: "jobs/")
        }
        try new.model.reload()
        #expect(old.model.store.hash == new.model.store.hash)
        #expect(old.model.store.versions.bytes == new.model.store.versions.bytes)
        expectSameAnswers(old.model.store, new.model.store)
    }

    @Test("an old gap still covers the keys with a colon in its folder, and still no subfolder")
    func foldersOfOldGaps() throws {
        var model = Modelled(events: 1, budget: 1 << 20, format: 9)
        let keys = (0..<150).flatMap { ["app/a\($0)", "app/z\($0)"] } + ["app/cart:1"]
        model.put(keys, "held", .ttl(milliseconds: 1_000))
        let held = model.present
        model.delete(prefix: "app/")
        for value in ["1", "2"] { model.put("app/db/host", value) }
        model.activate(format: 11)
        try model.reload()
        func read(_ prefix: String) -> Store? {
            try? model.store.rewound(to: held, for: PastKeys(Modelled.folder(prefix)))
        }
        #expect(read("app/cart:") == nil)
        #expect(read("app/db/") != nil)
    }

    @Test("an undo of an old revision is refused once one of its keys has lost that version")
    func oldSizes() throws {
        var model = Modelled(events: 1, budget: 1 << 20, format: 9)
        model.put(["a", "b"], "first")
        let push = model.store.revision
        model.activate(format: 11)
        try model.reload()
        for number in 0..<12 { model.put("a", "\(number)") }
        // Only the size reveals that the revision had a second key.
        #expect(model.undo([push]) == .undoRefused(.unknown(push)))
    }

    @Test("a revision from before the sizes were recorded cannot be undone, but its state can be restored")
    func unknownSizes() throws {
        var model = Modelled(events: 1, budget: 1 << 20, format: 5)
        model.put(["a", "b"], "first")
        let push = model.store.revision
        for number in 0..<12 { model.put("a", "\(number)") }
        model.activate(format: 11)
        try model.reload()
        #expect(model.undo([push]) == .undoRefused(.beforeVersions(push)))
        #expect(model.plan("b", to: .revision(.empty)) == [0, 1])
    }

    @Test("an old import still ends the past of its keys, and keys with a TTL still expire")
    func importsAndExpiries() throws {
        var model = Modelled(events: 1, budget: 1 << 20, format: 9)
        for value in ["1", "2"] { model.put("imported/a", value) }
        let before = model.store.revision
        let key = KeyImport.CopiedKey(Array("imported/a".utf8), value: [1])
        model.apply { Command.append(KeyImport(after: Revision(50), keys: [key]), at: $0, to: &$1) }
        let steps: [Transaction.Step] = [
            ("kept", .unbounded), ("session", Lifetime.ttl(milliseconds: 1_000)),
        ]
        .map { .put(key: Array($0.utf8), value: [1], contentType: [], lifetime: $1) }
        model.apply { Command.append(Transaction(then: steps), at: $0, to: &$1) }
        model.activate(format: 11)
        #expect(model.plan("imported/", to: .revision(before)) == nil)
        #expect(model.undo([before]) == .undoRefused(.beforeVersions(before)))
        model.now += 1_000
        model.apply { Command.appendExpire([], at: $0, to: &$1) }
        #expect(model.store.count == 2)
        try model.reload()
    }
}
