// Keeps the versions within their budget, in a bounded number of steps for each entry (rule 40).

// A step makes one list older, or evicts one. The next step depends only on the lists, so a later entry
// continues the work, also in a copy from a snapshot. The leader proposed entries until the versions fitted.
extension VersionLists {
    /// The further steps of an entry that sets the store's limits.
    private static let upkeepSteps = 2_000
    private static let entrySteps = 16...10_000
    /// The smallest list has more than twice as many bytes. So an entry can free as much as it adds.
    private static let addedBytesPerStep = 128
    /// A longer key takes further steps, because its path in the index can be longer.
    private static let keyBytesPerStep = 128
    private static let condemnedListsPerStep = 16

    var newerBytes: Int { bytes &- olderLists.bytes }

    mutating func beginEntry() { newerBytesBefore = newerBytes }

    /// The work of an entry that sets the store's limits. Returns its effort.
    mutating func continueEviction(beside tree: Tree) -> Int {
        rules.evictsIncrementally ? evict(steps: Self.upkeepSteps, beside: tree) : 0
    }

    /// Follows each entry. Returns its effort.
    mutating func trim(beside tree: Tree) -> Int {
        guard bytes > bytesMax &>> 1 || hasNewGaps else { return 0 }
        let earned = max(0, newerBytes - newerBytesBefore) / Self.addedBytesPerStep
        // Only an entry that adds versions has made the newest revision.
        let isChecked = rules.evictsIncrementally && newerBytes > max(bytesMax, newerBytesBefore)
        var (effort, isOversized) = isChecked ? limitOversizedChange() : (0, false)
        // Such an entry has taken long enough. The leader's next ones evict its versions.
        let steps = isOversized ? 0 : min(Self.entrySteps.lowerBound + earned, Self.entrySteps.upperBound)
        effort += rules.evictsIncrementally ? evict(steps: steps, beside: tree) : evictAtOnce(beside: tree)
        return effort + (hasNewGaps ? mergeGaps(beside: tree) : 0)
    }

    /// Returns the number of steps taken.
    private mutating func evict(steps stepsMax: Int, beside tree: Tree) -> Int {
        var steps = 0
        while steps < stepsMax {
            let slot: Int
            if bytes > bytesMax, let first = condemned.oldest {
                slot = first
            } else if let next = takeListToAge() {
                // A large delete must count in its folder before any folder loses versions.
                steps += stepCount(of: next)
                makeOlder(next)
                continue
            } else if bytes > bytesMax, case let change = olderLists.next, let first = change.first {
                // An undo needs all lists of a revision. Once one goes, the others are evicted next.
                if change.count > 1 { for slot in change { condemn(slot) } }
                steps += change.count / Self.condemnedListsPerStep
                slot = first
            } else {
                break
            }
            steps += stepCount(of: slot)
            shortenOrEvict(slot, beside: tree)
        }
        return steps
    }

    private func stepCount(of slot: Int) -> Int { 1 + self[slot].entries[0].keyCount / Self.keyBytesPerStep }

    /// Sorts lists by their keys.
    func inKeyOrder(_ slots: [Int]) -> [Int] {
        slots.map { (slot: $0, name: self[$0].entries[0]) }.sorted { $0.name.precedes($1.name) }.map(\.slot)
    }

    /// The next list to leave the newer half of the budget. A revision leaves it as a whole, in the order of
    /// its keys: a snapshot does not have the order of its writes.
    private mutating func takeListToAge() -> Int? {
        guard let oldest = order.oldest else { return nil }
        let revision = self[oldest].lastChange
        guard newerBytes > bytesMax / 2 || olderOrder.newestSlot.map({ self[$0].lastChange }) == revision
        else { return nil }
        while ageing.revision == revision, let slot = ageing.slots.popFirst() {
            if self[slot].lastChange == revision, self[slot].bytes > 0 { return slot }
        }
        guard order.slot(after: oldest).map({ self[$0].lastChange }) == revision else { return oldest }
        let lists = sequence(first: oldest) { [order] in order.slot(after: $0) }
        ageing = (revision, inKeyOrder(lists.prefix { self[$0].lastChange == revision })[...])
        return ageing.slots.popFirst()
    }

    /// A large list loses one value at a time, so that a key with large values keeps its last ones.
    private mutating func shortenOrEvict(_ slot: Int, beside tree: Tree) {
        guard self[slot].bytes > bytesMax / Self.largeListDivisor, case let count = self[slot].valueCount,
            count > 1
        else { return evict(slot, beside: tree) }
        shorten(slot) { $0.valueCount == count }
        displacedCount += 1
    }

    mutating func evict(_ slot: Int, beside tree: Tree) {
        let name = self[slot].entries[0]
        if !self[slot].isOfOneLifetime,
            let removal = self[slot].lastRemoval(current: name.withKey { tree.record($0) })
        {
            if rules.keepsVersionsPerFolder {
                name.withKey { addGap(.displaced, of: $0, at: removal) }
            } else if removal.revision > lastLostRemoval?.revision ?? .empty {
                lastLostRemoval = removal
            }
        }
        removeList(slot)
        displacedCount += 1
    }
}
