// The memory that old copies of the store keep alive, and which of them end when it is too much.

public import RastKeyValue

/// Counts the records that the store has replaced or removed while responses or a snapshot still have them.
///
/// A copy of the store costs nothing at first, and grows with the writes that follow. Their events tell which
/// copies have the replaced records. A record that several copies share counts once, and one that the history
/// has anyway does not count. Where events do not tell, the ledger assumes the worst.
///
/// **Example.** A backup pins a store of 100 MiB, and costs nothing. Writes then replace 30 MiB of its
/// records, and the watch history holds the last 8 MiB of those anyway. So the backup costs 22 MiB, plus the
/// copied tree nodes. Now a slow list pins the store too, and writes replace another 20 MiB that both copies
/// have. Alone, the backup would cost 42 MiB, and the list 12 MiB. ``bytes`` is 42 MiB and not 54, because
/// the list holds only records that the backup holds too.
public struct PinLedger {
    private struct PinnedCopy {
        var pin: StorePin
        let revision: Revision
        /// The memory of the history, the versions and the stored replies when the copy was made.
        let pastBytes: Int
        /// Writes wait for its holder instead of revoking it. See ``EncodingPace``.
        var isPaced = false
        /// The memory that the store has released since, and the part of it that this copy has.
        var released = 0
        var retained = 0
        /// The part of ``retained`` that no newer copy has.
        var exclusive = 0
        /// The part of ``released`` that has left the history. It limits the sum with all newer copies.
        var beyondHistory = 0
        /// The part of ``retained`` that is nodes of the tree.
        var nodeBytes = 0
        /// The memory that it would keep alive if it were the only copy.
        var cost = 0
        /// ``cost`` is for records from before the copy, which other copies need not have.
        var isPast = false
        /// The part of ``pastBytes`` that the store may have dropped since.
        var droppedPastBytes = 0
        /// It keeps the old records of a relocation's batch alive, which no cost includes.
        var holdsMovedRecords = false

        var heldPastBytes: Int { pin.holdsPast ? pastBytes : 0 }
    }

    /// Oldest first.
    private var copies: [PinnedCopy] = []
    /// The store at the last update.
    private var seen = (revision: Revision.empty, index: UInt64(0), bytes: 0, writtenBytes: 0)
    private var seenSameLeafDeleteCount = 0
    private var isStoreReplaced = false

    /// The memory that responses keep alive.
    public private(set) var bytes = 0
    /// The same without the largest copy. This part counts as memory of connections.
    public private(set) var budgetedBytes = 0
    /// The memory that the paced copies keep alive, and the most that they could if all keys were replaced.
    private(set) var paced = (bytes: 0, bytesMax: 0)
    /// The memory that all copies keep alive.
    public private(set) var totalBytes = 0
    /// Whether responses hold memory, or did until the last update.
    public private(set) var hasHeldMemory = false

    /// An entry without events may have replaced a lease.
    private static let leaseBytes = 256

    public init() {}

    public var isEmpty: Bool { copies.isEmpty }

    /// Begins to count a copy of the store as it is now.
    public mutating func pin(_ store: borrowing Store) -> StorePin {
        // Without copies, there was nothing to count since the last update.
        if copies.isEmpty { see(store) }
        let pin = StorePin(bytesMax: Self.size(of: store))
        let pastBytes = store.pastMemoryBytes + store.storedReplyMemoryBytes
        copies.append(PinnedCopy(pin: pin, revision: store.revision, pastBytes: pastBytes))
        return pin
    }

    /// A paced copy is never revoked, and takes the free memory before responses do.
    public mutating func setPaced(_ isPaced: Bool, _ pin: StorePin) {
        if let index = copies.lastIndex(where: { $0.pin === pin }) { copies[index].isPaced = isPaced }
    }

    /// The holder has released the copy, although it may keep the pin.
    public mutating func remove(_ pin: StorePin) {
        // Nobody else has the new pin, so the next update ends the copy.
        if let index = copies.lastIndex(where: { $0.pin === pin }) {
            copies[index].pin = StorePin(bytesMax: 0)
        }
    }

    /// A snapshot has replaced the store, so the copies share nothing with it.
    mutating func noteStoreReplaced() { isStoreReplaced = true }

    /// A batch of a relocation has ended.
    mutating func noteRecordsMoved() {
        for index in copies.indices { copies[index].holdsMovedRecords = true }
    }

    var holdsMovedRecords: Bool { copies.contains { $0.holdsMovedRecords } }

    private static func size(of store: borrowing Store) -> Int {
        store.memoryBytes - store.storedReplyMemoryBytes
    }

    // Counting --------------------------------------------------------------------------------------------

    /// Counts the writes since the last call.
    public mutating func update(to store: borrowing Store) {
        let before = bytes
        hasHeldMemory = before > 0
        if copies.isEmpty { return }
        defer { see(store) }
        removeEnded()
        if !copies.isEmpty, store.appliedIndex != seen.index || isStoreReplaced { countReleases(in: store) }
        let oldest = max(store.history.floor, store.history.previousFloor ?? store.history.floor)
        for index in copies.indices {
            let copy = copies[index]
            // A copy with its own history gains nothing from the store's, which has replaced the same amount.
            let inHistory = copy.pin.holdsPast ? 0 : store.history.replacedBytes
            let beyondHistory = max(0, copy.released - inHistory, copy.droppedPastBytes)
            let cost = min(copy.retained + copy.droppedPastBytes, beyondHistory)
            // Records from before the copy come from its history or its versions.
            let isPast = copy.pin.pastRevision.map { $0 < oldest } ?? false
            copies[index].isPast = isPast
            copies[index].beyondHistory = beyondHistory
            copies[index].cost = min(
                copy.pin.bytesMax + copy.heldPastBytes, cost + (isPast ? copy.pastBytes : 0))
        }
        addUp()
        hasHeldMemory = before > 0 || bytes > 0 || holdsMovedRecords
    }

    private mutating func see(_ store: borrowing Store) {
        seen = (store.revision, store.appliedIndex, Self.size(of: store), store.history.writtenBytes)
        seenSameLeafDeleteCount = store.sameLeafDeleteCount
        isStoreReplaced = false
    }

    private mutating func removeEnded() {
        var kept = 0
        for index in copies.indices {
            if !isKnownUniquelyReferenced(&copies[index].pin), !copies[index].pin.isRevoked {
                copies.swapAt(kept, index)
                kept += 1
            } else if kept > 0 {
                let sum = copies[kept - 1].exclusive + copies[index].exclusive
                let most = copies[kept - 1].retained + copies[kept - 1].droppedPastBytes
                copies[kept - 1].exclusive = min(sum, most)
            }
        }
        copies.removeLast(copies.count - kept)
    }

    private mutating func countReleases(in store: borrowing Store) {
        // By the oldest copy that has them. The last place is for records that no copy has.
        var releases = [Int](repeating: 0, count: copies.count + 1)
        var events = 0
        let written = store.history.writtenBytes - seen.writtenBytes
        if isStoreReplaced {
            releases[0] = copies.map { $0.pin.bytesMax + $0.pastBytes }.max() ?? 0
        } else if store.history.holds(after: .end(of: seen.revision)) {
            var growth = 0
            store.history.forEach(after: .end(of: seen.revision)) { event in
                events += 1
                if event.kind == .put { growth += event.record.storedBytes }
                guard let previous = event.previous else { return true }
                growth -= previous.storedBytes
                releases[oldestCopy(with: previous.revision)] += previous.storedBytes
                return true
            }
            // The store's size tells of records that events do not name.
            releases[0] += max(0, seen.bytes + growth - Self.size(of: store))
            let entries = Int(clamping: store.appliedIndex - min(store.appliedIndex, seen.index))
            if store.leaseCount > 0 { releases[0] += max(0, entries - events) * Self.leaseBytes }
        } else {
            releases[0] = max(0, seen.bytes + written - Self.size(of: store))
            events = written / Store.HistoryLimits(historyEvents: 1, historyBytes: 0).memoryBytes
        }
        let total = releases.reduce(0, +)
        let nodesMax = (1 + store.count / 31) * Tree.leafBytes
        // A range delete copies each leaf once, and not once per key.
        let leaves = max(0, events - max(0, store.sameLeafDeleteCount - seenSameLeafDeleteCount))
        var retained = 0
        for index in copies.indices {
            retained += releases[index]
            // Writes of new keys replace no record, but they too copy each node once.
            let nodes = min(leaves * Tree.leafBytes, max(0, nodesMax - copies[index].nodeBytes))
            copies[index].nodeBytes += nodes
            copies[index].released += total + nodes
            copies[index].retained += retained + nodes
            if index == copies.count - 1 { copies[index].exclusive += retained + nodes }
        }
        countDroppedPast(max(total, written))
    }

    /// New events and versions displace old ones of about the same size. Copies of similar age share those.
    private mutating func countDroppedPast(_ bytes: Int) {
        var counted = 0
        for index in copies.indices.reversed() where copies[index].pin.holdsPast {
            let dropped = min(bytes, copies[index].pastBytes - copies[index].droppedPastBytes)
            copies[index].droppedPastBytes += dropped
            copies[index].exclusive += max(0, dropped - counted)
            counted = max(counted, dropped)
        }
    }

    private func oldestCopy(with revision: Revision) -> Int {
        var (low, high) = (0, copies.count)
        while low < high {
            let middle = (low + high) / 2
            if copies[middle].revision >= revision { high = middle } else { low = middle + 1 }
        }
        return low
    }

    /// The memory that some of the copies hold together, and the most that one of them holds.
    private func held(by isIncluded: (Int) -> Bool) -> (sum: Int, largest: Int) {
        var sum = 0
        var past = 0
        var largest = 0
        var unclaimed = 0
        // Each record counts for the newest included copy that can have it.
        for index in copies.indices.reversed() {
            unclaimed += copies[index].exclusive
            guard isIncluded(index) else { continue }
            let cost = copies[index].cost
            largest = max(largest, cost)
            if copies[index].isPast {
                past += cost
            } else {
                let own = min(cost, unclaimed, max(0, copies[index].beyondHistory - sum))
                unclaimed -= own
                sum += own
            }
        }
        return (max(sum + past, largest), largest)
    }

    private mutating func addUp() {
        let (sum, largest) = held { !copies[$0].isPaced }
        (bytes, budgetedBytes) = (sum, sum - largest)
        let most = copies.reduce(0) { $0 + ($1.isPaced ? $1.pin.bytesMax + $1.heldPastBytes : 0) }
        paced = (most == 0 ? 0 : held { copies[$0].isPaced }.sum, most)
        totalBytes = most == 0 ? sum : held { _ in true }.sum
    }

    // Revoking --------------------------------------------------------------------------------------------

    /// Revokes the responses that hold moved records and have waited for their clients for `nanoseconds`.
    /// Returns their number.
    mutating func revokeHoldersOfMovedRecords(afterWaiting nanoseconds: UInt64, at now: UInt64) -> Int {
        let slow = copies.filter {
            $0.holdsMovedRecords && !$0.isPaced && !$0.pin.isRevoked
                && $0.pin.waitedTime(at: now) >= nanoseconds
        }
        for copy in slow { copy.pin.revoke() }
        return slow.count
    }

    /// Revokes the pins that have waited longest for their clients, until the others are within the limits.
    ///
    /// - Parameters:
    ///   - budgetedMax: the limit of ``budgetedBytes``.
    ///   - spareBytes: the further memory for the largest copy and the paced ones together.
    ///   - now: nanoseconds of the monotonic clock.
    /// - Returns: the number of revoked pins.
    public mutating func revoke(beyond budgetedMax: Int, spareBytes: Int, at now: UInt64) -> Int {
        func fits(_ isKept: (Int) -> Bool) -> Bool {
            let (sum, largest) = held { !copies[$0].isPaced && isKept($0) }
            // Revoking a response that shares its records with a paced copy would free nothing.
            let totalMax = max(spareBytes, paced.bytes) + budgetedMax
            return sum - largest <= budgetedMax && held(by: isKept).sum <= totalMax
        }
        if bytes == 0 || fits({ _ in true }) { return 0 }
        let candidates = copies.indices.filter { !copies[$0].isPaced && copies[$0].cost > 0 }
            .map { (index: $0, waited: copies[$0].pin.waitedTime(at: now)) }
            .sorted { $0.waited == $1.waited ? $0.index > $1.index : $0.waited > $1.waited }
        var ranks = [Int](repeating: .max, count: copies.count)
        for (rank, candidate) in candidates.enumerated() { ranks[candidate.index] = rank }
        var (low, high) = (1, candidates.count)
        while low < high {
            let middle = (low + high) / 2
            if fits({ ranks[$0] >= middle }) { high = middle } else { low = middle + 1 }
        }
        for candidate in candidates.prefix(low) { copies[candidate.index].pin.revoke() }
        removeEnded()
        addUp()
        return low
    }
}
