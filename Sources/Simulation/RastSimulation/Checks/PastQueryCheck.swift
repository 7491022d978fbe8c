// Checks diffs, filtered searches and planned reverts against every state of the model's keys (rule 40).
internal import RaftCore
internal import RastKeyValue
internal import RastLocalNode

/// One diff, one search and one planned revert in the store of the committed log.
///
/// The entry seeds their parameters, and they send no request, so they leave the course of a run unchanged.
struct PastQueryCheck {
    private let store: Store
    private let model: VersionModel
    private let prefix: String
    private let keys: [String]
    private var random: Random

    static func problem(after entry: EntryID, in store: Store, _ model: VersionModel) -> String? {
        var random = Random(seed: mix(entry.index.rawValue, store.revision.rawValue))
        let prefix = VersionModel.prefix + ["", "a/", "b:"][random.index(3)]
        let keys = VersionModel.keys(in: prefix)
        guard keys.contains(where: { !model.changes(of: $0).isEmpty }) else { return nil }
        var check = PastQueryCheck(store: store, model: model, prefix: prefix, keys: keys, random: random)
        return check.problemOfDiff() ?? check.problemOfSearch() ?? check.problemOfRevert()
    }

    private var range: KeyRange { KeyRange(prefix: Array(prefix.utf8)) }

    private var hasJoinedGaps: Bool {
        (store.versions.runs.archive.gapRecords + (store.versions.lists?.gapRecords ?? []))
            .contains { $0.valueCount > 0 }
    }

    private mutating func drawChange() -> VersionModel.Change? {
        model.changes(of: keys[random.index(keys.count)]).dropLast(random.index(15)).last
    }

    /// The state before or after a recent change, or the end of its second.
    private mutating func drawPoint() -> PastPoint {
        let revision = drawChange()?.revision ?? store.revision
        if random.happens(300_000) { return .time(seconds: Int(model.times.seconds(of: revision))) }
        return .revision(Revision(revision.rawValue - random.draw(0...1)))
    }

    // Diffs -------------------------------------------------------------------------------------------------

    private mutating func problemOfDiff() -> String? {
        let present = PastPoint.revision(store.revision)
        let (old, new) = (drawPoint(), random.happens(600_000) ? present : drawPoint())
        let name = "diff: at revision \(store.revision), that of \(prefix) from \(old) to \(new)"
        let plan = new == present ? try? RevertPlan(range, to: old, in: store) : nil
        let isRevertible = plan != nil
        guard let pages = try? pages(from: old, to: new, limit: 1 + random.index(keys.count)) else {
            return isRevertible ? "\(name) is refused, although a revert is possible" : nil
        }
        if isRevertible, pages.contains(where: { !$0.unknown.isEmpty || !$0.gaps.isEmpty }) {
            return "\(name) is incomplete, although a revert is possible"
        }
        let shown = pages.flatMap(\.changed).compactMap { $0.old?.key }
        if plan?.restored.allSatisfy({ shown.contains($0.key) }) == false {
            return "\(name) lacks a value that a revert restores"
        }
        if [old, new].contains(where: { model.times.isAmbiguous($0, latest: store.revision) }) {
            return "\(name) uses a time that a clock has passed twice"
        }
        let (from, to) = (model.times.revision(at: old), model.times.revision(at: new))
        for key in keys {
            if let text = problem(of: key, from: from, to: to, in: pages) { return "\(name) \(text)" }
        }
        return nil
    }

    private func pages(from old: PastPoint, to new: PastPoint, limit: Int) throws -> [Differences] {
        var pages = [try store.differences(in: range, from: old, to: new, limit: limit)]
        while let last = pages.last?.lastKey {
            pages.append(try store.differences(in: range.after(last), from: old, to: new, limit: limit))
        }
        return pages
    }

    private func problem(of key: String, from: Revision, to: Revision, in pages: [Differences]) -> String? {
        let (old, new) = (model.record(of: key, at: from), model.record(of: key, at: to))
        let bytes = Array(key.utf8)
        let changed = pages.flatMap(\.changed).filter { ($0.old ?? $0.new)?.key == bytes }
        let skippedCount = pages.flatMap(\.skipped).count { $0.key == bytes }
        let count = changed.count + skippedCount + pages.flatMap(\.unknown).count { $0.key == bytes }
        if count > 1 { return "names \(key) twice" }
        if skippedCount > 0, key != VersionModel.expiringKey { return "skips \(key)" }
        // Beyond the events, a key with a TTL that has ended leaves only a gap, and a joined gap has no name.
        var mayLackName: Bool { min(from, to) <= store.oldestReadable && hasJoinedGaps }
        if let change = changed.first {
            func isShown(_ record: Record?, as shown: Record?) -> Bool {
                shown?.value == record?.value || shown == nil && record?.hasExpiry == true && mayLackName
            }
            let isDifferent =
                change.old?.value != change.new?.value || change.old?.hasExpiry != change.new?.hasExpiry
            return isShown(old, as: change.old) && isShown(new, as: change.new) && isDifferent
                ? nil : "has a false difference for \(key)"
        }
        guard count == 0, old?.value != new?.value || old?.hasExpiry != new?.hasExpiry else { return nil }
        let isInGap = pages.flatMap(\.gaps).contains {
            !bytes.lexicographicallyPrecedes($0.first) && !$0.last.lexicographicallyPrecedes(bytes)
        }
        let isUnnamed = old?.hasExpiry != false && new?.hasExpiry != false && mayLackName
        // Only a removed key can leave no trace. It may have been created again after both states.
        let isRemoved = store.record(bytes.span).map { $0.createdRevision > max(from, to) } ?? true
        return isRemoved && (isInGap || isUnnamed) ? nil : "omits \(key)"
    }

    // Reverts -----------------------------------------------------------------------------------------------

    /// Clients revert to recent states. This plans a revert to a state of any age, which may be refused.
    private mutating func problemOfRevert() -> String? {
        let key = keys[random.index(keys.count)]
        let changes = model.changes(of: key)
        guard !changes.isEmpty else { return nil }
        let past = changes[random.index(changes.count)].revision
        let isFolder = random.happens(500_000)
        let target = isFolder ? range : KeyRange(key: Array(key.utf8))
        guard let plan = try? RevertPlan(target, to: .revision(past), in: store) else { return nil }
        let wrongKey = (isFolder ? keys : [key]).first { !restores($0, to: past, plan) }
        return wrongKey.map { "revert: at revision \(store.revision), that to \(past) is wrong for \($0)" }
    }

    /// Whether the plan gives a key its past value. It must not restore a value with a TTL.
    private func restores(_ key: String, to past: Revision, _ plan: RevertPlan) -> Bool {
        let bytes = Array(key.utf8)
        let (old, current) = (model.record(of: key, at: past), store.record(bytes.span))
        let restored = plan.restored.first { $0.key == bytes }
        let result = plan.deleted.contains { $0.key == bytes } ? nil : restored ?? current
        if old?.isExpiringNamesake(of: current) == true, result == nil { return true }
        let isSkipped = VersionModel.skips(current, withPast: old, takesBackTTLs: store.rules.takesBackTTLs)
        let due = isSkipped ? current : old
        return result?.value == due?.value && result?.hasExpiry == due?.hasExpiry
    }

    // Searches ----------------------------------------------------------------------------------------------

    private mutating func problemOfSearch() -> String? {
        var filter = ChangeFilter()
        if random.happens(600_000) { filter.from = drawPoint() }
        if random.happens(600_000) { filter.to = drawPoint() }
        if random.happens(500_000) { filter.writer = drawChange()?.writer.map { Array($0.utf8) } }
        let check = SearchCheck(
            prefix: prefix, filter: filter, includesExpiring: random.happens(600_000), model: model,
            revision: store.revision, eventsFloor: store.history.floor,
            previousFloor: max(store.oldestReadable, store.history.floor))
        let search = ChangeSearch(
            in: range, of: store, includesExpiring: check.includesExpiring, matching: filter)
        return check.problem(of: SearchCheck.Page(search.latest(limit: 1 + random.index(20))))
    }
}
