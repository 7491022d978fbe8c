// Checks that an entry of format 6 evicts only as many versions as its own changes account for (rule 40).
internal import RastKeyValue

/// One entry that has displaced versions. Its steps are the lists of other keys that became older or ended.
struct EvictionWorkCheck {
    /// Each entry may take this many steps.
    private static let freeSteps = 16
    private static let upkeepSteps = 2_000
    private static let bytesPerStep = 128
    /// Two marks and the record that finds a list, without their keys.
    private static let listBytesMax = 400

    private var steps = 0
    private var stepsMax = freeSteps
    /// The part of the budget that is free after an eviction, beyond the size of the largest list.
    private var needlessBytes = 0

    init(from before: Store, to store: Store, setsLimits: Bool) {
        var written: [[UInt8]: Record] = [:]
        var growth: [[UInt8]: Int] = [:]
        var (addedBytes, changedListBytes, largest) = (0, 0, 0)
        store.history.forEach(after: .end(of: before.revision)) { event in
            let key = event.record.key
            let earlier = written.updateValue(event.record, forKey: key)
            guard let old = earlier ?? before.record(key.span) else { return true }
            let bytes = old.storedBytes + 3 * key.count + Self.listBytesMax
            growth[key, default: 0] += bytes
            changedListBytes += bytes
            (addedBytes, largest) = (addedBytes + bytes, max(largest, growth[key, default: 0]))
            return true
        }
        before.versions.lists.forEachList(in: .all) { old in
            let key = old.entries[0].key
            largest = max(largest, old.storedBytes + growth[key, default: 0])
            if growth[key] != nil {
                addedBytes += old.isOlder ? old.storedBytes : 0
                changedListBytes += old.storedBytes
            } else if let list = store.versions.keptList(of: key) {
                steps += list.isOlder == old.isOlder ? 0 : 1
            } else {
                steps += old.isOlder || old.isCondemned ? 1 : 2
            }
            return true
        }
        stepsMax += addedBytes / Self.bytesPerStep + (setsLimits ? Self.upkeepSteps : 0)
        // A change that exceeds the budget shortens all its lists at once.
        let budget = store.versions.summary?.bytesMax ?? 0
        guard changedListBytes <= budget else { return }
        needlessBytes = budget - store.versions.bytes - largest
    }

    var problem: String? {
        if needlessBytes > 0 { return "eviction: an entry frees \(needlessBytes) bytes more than necessary" }
        guard steps > stepsMax else { return nil }
        return "eviction: an entry takes \(steps) steps, but its changes allow \(stepsMax)"
    }
}

extension Versions {
    func keptList(of key: [UInt8]) -> EvictableList? {
        var found: EvictableList?
        lists.forEachList(in: KeyRange(key: key)) {
            found = $0
            return false
        }
        return found
    }
}
