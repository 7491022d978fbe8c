// Returns memory to the kernel after the store has shrunk.
internal import RastAPI
internal import RastKeyValue
internal import RastNetwork
internal import RastReplica

/// Releases free pages in another thread. If the remaining records are spread over too many pages, it has the
/// replica move them together, and releases pages again.
struct MemoryReclaimer {
    private enum Phase {
        case idle
        /// The store has shrunk to this size, and may shrink further.
        case shrinking(to: Int)
        /// A thread releases pages, and then reports the resident bytes.
        case releasing(Locked<Int?>)
        case relocating
    }

    private var phase = Phase.idle
    private var nextCheck: UInt64 = 0
    /// The largest memory of the store, and of its history, since the last shrinking.
    private var peak = (store: 0, history: 0)
    private var relocations = 0
    /// The time of another release, because a slow client may have held the old records.
    private var retryAt = UInt64.max

    /// The allocator fills the smallest gaps first, so each relocation merges only some of them.
    private static let relocationsMax = 12
    /// The resident memory of a node without keys, with its buffers.
    private static let programBytes = 24 << 20
    /// `malloc_trim` takes some milliseconds for this much free resident memory.
    private static let trimmedBytesMax = 128 << 20
    private static let spareBytes: UInt64 = 256 << 20
    private static let second: UInt64 = 1_000_000_000

    /// `hasCopies`: responses refer to the present records, so moving these would duplicate them.
    mutating func check(_ replica: inout Replica, hasCopies: Bool, now: UInt64) {
        guard now >= nextCheck, MallocHeap.isOwned else { return }
        nextCheck = now + Self.second / 50
        let (store, history) = (replica.store.memoryBytes, replica.store.history.memoryBytes)
        peak = (max(peak.store, store), max(peak.history, history))
        switch phase {
        case .idle:
            let hasShrunk = store + 1 << 20 < peak.store / 4 * 3 || history + 8 << 20 < peak.history / 2
            guard hasShrunk || now >= retryAt else { return }
            if hasShrunk { relocations = 0 }
            phase = .shrinking(to: .max)
        case .shrinking(let before):
            guard store >= before - before / 64, !replica.hasSecondStore else {
                nextCheck = now + Self.second / 2
                phase = .shrinking(to: store)
                return
            }
            peak = (store, history)
            replica.releaseLogCache()
            release(Locked(nil), needed: store + history)
        case .releasing(let result):
            guard let resident = result.withLock({ $0 }) else { return }
            // The history shares records with the store, so the larger one is a lower bound.
            let isSmall = resident <= Self.programBytes + max(store, history) / 2 * 3
            retryAt = isSmall || now >= retryAt ? .max : now + 60 * Self.second
            phase = .idle
            // The copy must fit into the memory that is planned for snapshots.
            guard !isSmall, relocations < Self.relocationsMax, store <= replica.settings.storeBytesMax / 4 * 3
            else { return }
            guard !replica.hasSecondStore, !hasCopies else {
                phase = .shrinking(to: store)
                return
            }
            relocations += 1
            replica.relocateStore()
            phase = .relocating
        case .relocating:
            // The other thread must get the last reference.
            let garbage = Locked(replica.takeRelocatedStore())
            guard garbage.withLock({ $0 != nil }) else { return }
            replica.releaseLogCache()
            release(garbage, needed: store + history)
        }
    }

    private mutating func release(_ garbage: Locked<Store?>, needed: Int) {
        let result = Locked<Int?>(nil)
        do throws(SystemError) {
            try Thread(named: "reclaimer") {
                garbage.withLock { $0 = nil }
                // Other threads need new addresses while the free ranges are taken.
                let hasAddresses = MemoryLimit.ofAddresses(threads: 0)?.bytes ?? .max > Self.spareBytes
                if hasAddresses { MallocHeap.releaseLargeRanges() }
                if !hasAddresses || Self.residentBytes <= needed + Self.trimmedBytesMax {
                    MallocHeap.releaseAll()
                }
                result.withLock { $0 = Self.residentBytes }
            }.detach()
            phase = .releasing(result)
        } catch {
            // Without a thread, the memory stays for later writes.
            (phase, retryAt) = (.idle, .max)
        }
    }

    private static var residentBytes: Int { Int(ProcessNumbers.now(startedAt: 0).residentBytes) }
}
