// Work that changes no result: indexing the history, moving records together, and emptying the log cache.
internal import RaftCore
public import RastKeyValue

/// The progress of work that is spread over iterations.
struct StoreUpkeep: Sendable {
    /// The applied index at the last step of indexing.
    fileprivate var applied = LogIndex.zero
    /// The time of the next step, unless no entry was applied since the last one.
    fileprivate var nextIndexing = Instant(nanoseconds: 0)
    /// Whether the last step found events to index.
    fileprivate var isIndexing = false
    fileprivate var relocation: Relocation?
    /// The memory that the running batch of the relocation may hold; nil between batches.
    fileprivate var batchBytesMax: Int?
    fileprivate var isRelocationComplete = false
    fileprivate(set) var nextCacheReview = Instant(nanoseconds: 0)
    /// The applied index at the last review of the log cache.
    fileprivate var appliedAtCacheReview = LogIndex.zero

    /// These move about 2,000 records.
    private static let relocationSteps = 8

    /// Indexes for a few milliseconds, if that is due.
    mutating func indexHistory(of store: inout Store, applied index: LogIndex, at now: Instant) {
        guard now >= nextIndexing || isIndexing && applied == index else { return }
        // Several steps in a row follow only on a pause without entries.
        isIndexing = store.indexHistory() && applied == index
        (applied, nextIndexing) = (index, now + ReplicaTimes.indexingPause)
    }

    var isRelocating: Bool { batchBytesMax != nil }

    /// The progress of a relocation says nothing about another store.
    mutating func abandonRelocation() {
        (batchBytesMax, isRelocationComplete) = (nil, true)
        if relocation?.original == nil { relocation = nil }
    }

    mutating func relocate(_ store: inout Store, endsBatch: Bool) {
        guard var progress = relocation.take() else { return }
        for _ in 0..<Self.relocationSteps {
            let bytesLeft = (batchBytesMax ?? 0) - progress.heldBytes(beside: store)
            guard bytesLeft > 0, !endsBatch, !isRelocationComplete else {
                batchBytesMax = nil
                break
            }
            isRelocationComplete = !store.relocate(&progress, bytesMax: bytesLeft)
        }
        relocation = progress
    }
}

extension Replica {
    /// Whether the next iteration has work on the store or on leases, though no event arrives.
    public var hasUpkeep: Bool {
        upkeep.isRelocating || upkeep.isIndexing && upkeep.applied == applied
            || isRunning && (leading.leaseClock?.isLoading == true || leading.leaseClock?.isBehind == true)
    }

    /// The work on the versions that another thread can begin now. A relocation would change its input.
    public mutating func takeMerge() -> MergeWork? {
        upkeep.isRelocating && upkeep.relocation?.isInVersions == true ? nil : store.takeMerge()
    }

    /// Whether a snapshot is being written, received or used for a repair.
    public var isBusyWithSnapshot: Bool {
        nextSnapshot.inProgress != nil || incomingSnapshot != nil || verifier.repair != nil
    }

    /// Whether a relocation would be in vain: a snapshot keeps the old records until it is encoded, and a
    /// received one replaces them.
    public var blocksRelocation: Bool {
        nextSnapshot.inProgress != nil && !progress.isSnapshotEncoded || incomingSnapshot != nil
            || verifier.repair != nil
    }

    /// Drops the cached entries that are durable and applied. Peers get them from the disk.
    public mutating func releaseLogCache() { cache.release(keepingAfter: min(raft.durable, applied)) }

    /// The bytes of the entries in the log cache.
    public var logCacheBytes: Int { cache.bytes }

    /// Drops the cached entries that were applied before the last review, unless an answering peer lacks
    /// them. So a node holds a burst of writes twice only for seconds, also if slower writes follow it.
    mutating func dropOldCachedEntries() {
        var last = min(upkeep.appliedAtCacheReview, raft.durable)
        for peer in raft.leadership?.peers ?? [] where now < peer.lastHeard + ReplicaTimes.cacheReview {
            last = min(last, peer.match)
        }
        cache.trim(to: 0, keepingAfter: last)
        upkeep.appliedAtCacheReview = applied
        upkeep.nextCacheReview = now + ReplicaTimes.cacheReview
    }

    /// Moves the next batch of the store's records to new allocations, or begins with the first one. The old
    /// records take about `bytesMax` until the result of ``takeRelocatedStore()`` is freed.
    public mutating func relocateStore(bytesMax: Int) {
        guard upkeep.relocation?.original == nil else { return }
        var relocation = upkeep.relocation.take() ?? Relocation(of: store)
        relocation.beginBatch(of: store)
        (upkeep.relocation, upkeep.batchBytesMax, upkeep.isRelocationComplete) = (relocation, bytesMax, false)
    }

    /// Whether a relocation has further batches.
    public var hasUnmovedRecords: Bool { upkeep.relocation != nil }

    /// The old records, once their batch has ended. Freeing them takes long.
    public mutating func takeRelocatedStore() -> Store? {
        guard !upkeep.isRelocating else { return nil }
        defer { if upkeep.isRelocationComplete { upkeep.relocation = nil } }
        return upkeep.relocation?.endBatch()
    }
}
