// Undo, revert and diff of a permanent key that has been given a TTL or lease.
import RastKeyValue
import Testing

@Suite("Taking back a TTL")
struct TakenBackTTLTests {
    private static let hour = Lifetime.ttl(milliseconds: 3_600_000)
    private let key = Array("flags/a".utf8)

    /// `flags/a` is `off` at revision 2, and is overwritten at revision 3. Lease 7 exists.
    private func model(events: Int, format: Int = 11, _ value: String, _ lifetime: Lifetime) -> Modelled {
        var model = Modelled(events: events, budget: 1 << 20, format: format)
        model.apply { Command.appendGrant(7, ttlMilliseconds: 60_000, at: $0, to: &$1) }
        model.put("flags/a", "off")
        model.put("flags/a", value, lifetime)
        for value in ["1", "2"] { model.put("other", value) }
        return model
    }

    private func isRestored(_ model: Modelled) -> Bool {
        model.store.record(key.span).map { $0.value == Array("off".utf8) && $0.expiry == .none } ?? false
    }

    /// Whether an undo of revision 3 and a revert to revision 2 restore the key, and a diff shows it.
    private func results(_ model: Modelled) throws -> [Bool] {
        var (undone, reverted) = (model, model)
        undone.undo([Revision(3)])
        reverted.apply {
            Command.appendRevert(Modelled.folder("flags/"), to: .revision(Revision(2)), at: $0, to: &$1)
        }
        return [isRestored(undone), isRestored(reverted), try diff(model, from: 2).changed.count == 1]
    }

    private func diff(_ model: Modelled, from old: UInt64, to new: UInt64? = nil) throws -> Differences {
        try model.store.differences(
            in: Modelled.folder("flags/"), from: .revision(Revision(old)),
            to: new.map { .revision(Revision($0)) } ?? model.present, limit: 10)
    }

    @Test(
        "the permanent value comes back, also if only the TTL differs", arguments: [1, 100], ["on", "off"])
    func restored(events: Int, value: String) throws {
        #expect(try results(model(events: events, value, Self.hour)) == [true, true, true])
    }

    @Test("format 10 skips the key", arguments: [1, 100])
    func oldFormat(events: Int) throws {
        #expect(try results(model(events: events, format: 10, "on", Self.hour)) == [false, false, false])
    }

    @Test("a value that is restored after a TTL counts among the 10 listed versions", arguments: [10, 11])
    func listed(format: Int) {
        var model = Modelled(events: 1, budget: 1 << 20, format: format)
        for number in 1...12 { model.put("flags/a", "\(number)") }
        model.put("flags/a", "on", Self.hour)
        model.put("flags/a", "12")
        for value in ["1", "2"] { model.put("other", value) }
        let values = model.values(of: "flags/a")
        #expect(values.count == 10)
        #expect(values.prefix(3) == ["12", "12", "11"])
    }

    @Test("a leased key is skipped until its lease has ended", arguments: [1, 100])
    func leased(events: Int) throws {
        var model = model(events: events, "on", .lease(7))
        #expect(try results(model) == [false, false, false])
        model.apply { Command.appendRevoke(7, at: $0, to: &$1) }
        #expect(try results(model) == [true, true, true])
    }

    @Test("a lock that is held by a TTL is skipped")
    func heldLock() {
        var model = Modelled(events: 100, budget: 1 << 20)
        model.put("lock/a", "free")
        model.put("lock/a", "held", Self.hour)
        #expect(model.plan("lock/", to: .revision(Revision(2))) == [0, 0])
    }

    @Test("a later write with a TTL is a conflict, unless it is undone too", arguments: [1, 100])
    func laterWrite(events: Int) {
        var model = model(events: events, "on", Self.hour)
        model.put("flags/a", "again", Self.hour)
        let later = model.store.revision
        for value in ["3", "4"] { model.put("other", value) }
        model.undo([Revision(3)])
        #expect(!isRestored(model))
        model.undo([Revision(3), later])
        #expect(isRestored(model))
    }

    @Test("a key that was created with a TTL is not deleted", arguments: [1, 100])
    func newKey(events: Int) {
        var model = model(events: events, "on", .unbounded)
        model.put("flags/session", "x", Self.hour)
        let creation = model.store.revision
        for value in ["3", "4"] { model.put("other", value) }
        #expect(model.plan("flags/", to: .revision(Revision(3))) == [0, 0])
        model.undo([creation])
        #expect(model.store.count == 3)
    }

    /// With three events, the version with the TTL is known only as the previous value of its deletion.
    @Test(
        "a revert of one key to a version with a TTL deletes a permanent key that was created later",
        arguments: [(11, 100, true), (11, 3, true), (10, 100, true), (10, 3, false)])
    func laterNamesake(format: Int, events: Int, isDeleted: Bool) throws {
        var model = Modelled(events: events, budget: 1 << 20, format: format)
        model.put("flags/a", "on", Self.hour)
        let past = model.present
        for value in ["1", "2"] { model.put("other", value) }
        model.delete(prefix: "flags/")
        model.put("flags/a", "off")
        let reply = try RevertPlan(KeyRange(key: key), to: past, in: model.store).reply
        #expect([reply.deletedCount, reply.skippedCount] == (isDeleted ? [1, 0] : [0, 1]))
    }

    @Test("a purged permanent value is refused, and not skipped")
    func purged() {
        var model = model(events: 1, "on", Self.hour)
        model.apply { Command.appendForget(Modelled.folder("flags/"), at: $0, to: &$1) }
        #expect(model.plan("flags/", to: .revision(Revision(2))) == nil)
        #expect(model.undo([Revision(3)]) == .undoRefused(.unknown(Revision(3))))
        #expect(
            model.store.earliestStates(in: Modelled.folder("flags/")).revert.moment.revision == Revision(3))
    }

    @Test(
        "an undo is refused if one key of its revision has lost its version, whichever got the TTL",
        arguments: [(10, "quiet/a"), (11, "quiet/a"), (11, "busy/a")])
    func incomplete(format: Int, expiring: String) throws {
        var model = Modelled(events: 1, budget: 20_000, format: format)
        model.put(["busy/a", "quiet/a"], "old")
        let steps: [Transaction.Step] = ["busy/a", "quiet/a"].map {
            $0 == expiring
                ? .put(key: Array($0.utf8), value: [1], contentType: [], lifetime: Self.hour)
                : .delete(key: Array($0.utf8))
        }
        model.apply { Command.append(Transaction(then: steps), at: $0, to: &$1) }
        let change = model.store.revision
        for number in 0..<400 {
            model.put("busy/\(number % 100)", String(repeating: "\(number % 7)", count: 200))
        }
        if format < 11 { model.activate(format: 11) }
        try model.reload()
        #expect(model.undo([change]) == .undoRefused(.unknown(change)))
    }

    @Test(
        "a diff skips a key that had a lease in one of its states, also after its removal",
        arguments: [1, 100])
    func removedLease(events: Int) throws {
        var model = model(events: events, "on", .unbounded)
        model.put(["flags/gone", "flags/reused"], "x", .lease(7))
        let held = model.store.revision.rawValue
        model.apply { Command.appendRevoke(7, at: $0, to: &$1) }
        model.put("flags/reused", "permanent")
        for value in ["3", "4"] { model.put("other", value) }
        for page in [try diff(model, from: held), try diff(model, from: held - 1, to: held)] {
            #expect(page.skipped.map(\.key) == ["flags/gone", "flags/reused"].map { Array($0.utf8) })
            #expect(page.changed.isEmpty)
        }
        #expect(try diff(model, from: held + 1).changed.count == 1)
    }
}
