// A store with a model that keeps every state, for the tests of kept versions.
import RaftCore
import RastKeyValue
import RastSnapshot
import Testing

/// A store, and all states that it has had.
struct Modelled {
    var store = Store()
    /// Applies the same commands, and is never replaced by its snapshot.
    var twin = Store()
    var states: [Revision: [[UInt8]: Record]] = [.empty: [:]]
    var now: UInt64 = 1_000
    /// Whether it adds entries until the versions fit, as a leader does.
    var hasUpkeep = true

    /// The buffers do not count towards the budget.
    var isOverBudget: Bool {
        let runs = store.versions.runs
        return store.versions.bytes - runs.sealed.bytes - runs.open.bytes > store.versions.summary?.bytesMax
            ?? .max
    }

    init(events: Int, budget: Int, format: Int = Int(FormatVersion.newest.rawValue)) {
        activate(format: format)
        apply {
            Command.append(Store.HistoryLimits(historyEvents: events, historyBytes: 1 << 30), at: $0, to: &$1)
        }
        setClock(1_800_000_000_000, budget: budget)
    }

    @discardableResult
    mutating func apply(_ encode: (ClusterTime, inout [UInt8]) -> Void) -> Reply {
        var command: [UInt8] = []
        encode(ClusterTime(milliseconds: now), &command)
        _ = twin.apply(command.span, index: store.appliedIndex + 1)
        // Only the twin's merges are computed before it needs them.
        twin.takeMerge()?.run()
        let reply = store.apply(command.span, index: store.appliedIndex + 1)
        if store.count < 100 { states[store.revision] = Self.keys(of: store, in: .all) }
        if hasUpkeep, store.rules.evictsIncrementally, isOverBudget {
            apply { [limits = store.historyLimits] in Command.append(limits, at: $0, to: &$1) }
        }
        return reply
    }

    mutating func activate(format: Int) {
        apply { $1 += "{\"at\":\($0.milliseconds),\"members\":{\"format\":\(format)}}".utf8 }
    }

    @discardableResult
    mutating func undo(_ revisions: [Revision]) -> Reply {
        apply { Command.append(Undo(revisions), at: $0, to: &$1) }
    }

    mutating func setClock(_ milliseconds: UInt64, budget: Int) {
        apply {
            LeaderClock(wallClockMilliseconds: milliseconds, at: $0, versionBytesMax: budget).appendOpening(
                to: &$1)
            Command.appendNone(at: $0, to: &$1)
            $1 += "}".utf8
        }
    }

    mutating func put(_ key: String, _ value: String, _ lifetime: Lifetime = .unbounded) {
        let (key, value) = (Array(key.utf8), Array(value.utf8))
        apply {
            Command.appendPut(
                key: key.span, value: value.span, contentType: Span(), precondition: .none,
                lifetime: lifetime,
                at: $0, to: &$1)
        }
    }

    /// Puts all keys at one revision.
    mutating func put(_ keys: [String], _ value: String, _ lifetime: Lifetime = .unbounded) {
        let steps: [Transaction.Step] = keys.map {
            .put(key: Array($0.utf8), value: Array(value.utf8), contentType: [], lifetime: lifetime)
        }
        apply { Command.append(Transaction(then: steps), at: $0, to: &$1) }
    }

    mutating func delete(prefix: String) {
        apply { Command.appendDelete(range: Self.folder(prefix), idempotencyKey: nil, at: $0, to: &$1) }
    }

    static func folder(_ prefix: String) -> KeyRange { KeyRange(prefix: Array(prefix.utf8)) }

    /// The numbers of restored and deleted keys; nil if a revert is refused.
    func plan(_ prefix: String, to point: PastPoint) -> [Int]? {
        (try? RevertPlan(Self.folder(prefix), to: point, in: store)).map {
            [$0.restored.count, $0.deleted.count]
        }
    }

    var present: PastPoint { .revision(store.revision) }

    /// Continues with a copy from a snapshot, which must equal the store that never had one.
    mutating func reload() throws {
        let roster = Roster(format: FormatVersion(store.format))
        let metadata = store.metadata(Membership(voters: [NodeID(1)], roster: roster))
        let file = encoded(store, metadata)
        let copy = try decoded(file).store
        #expect(encoded(copy, metadata) == file && copy.versions.bytes == store.versions.bytes)
        #expect(encoded(twin, metadata) == file, "a snapshot changes the order in which versions are dropped")
        store = copy
    }

    func values(of key: String) -> [String] {
        store.lastVersions(of: Array(key.utf8)).map {
            $0.kind == .put ? String(decoding: $0.record.value, as: UTF8.self) : "\($0.kind)"
        }
    }

    static func keys(of store: Store, in range: KeyRange) -> [[UInt8]: Record] {
        var keys: [[UInt8]: Record] = [:]
        store.forEach(in: range) { keys.updateValue($0, forKey: $0.key) == nil }
        return keys
    }
}
