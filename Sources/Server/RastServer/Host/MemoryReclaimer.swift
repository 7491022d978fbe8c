// Returns memory to the kernel after the store or the log cache has shrunk, and when memory is short.
internal import RastAPI
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSystem

/// Releases free pages in another thread. If the remaining records are spread over too many pages, it has the
/// replica move them together, and releases pages again.
struct MemoryReclaimer {
    private enum ReclaimPhase {
        case idle
        /// The store has shrunk to this size at this time, and may shrink further.
        case shrinking(to: Int, at: UInt64)
        /// A thread releases pages, and then reports the resident bytes.
        case releasing(Locked<Int?>)
        /// The next batch of records is moved once no snapshot or response refers to them.
        case awaitingCopies
        /// A thread occupies the gaps between the records, and reports the size of the next batch.
        case fillingGaps(Locked<Int?>)
        case relocating
        /// A thread releases the pages of the log cache. No relocation follows.
        case releasingCache(Locked<Int?>)
    }

    /// The replay of the log may have built and deleted many keys.
    private var phase = ReclaimPhase.shrinking(to: .max, at: 0)
    private var nextCheck: UInt64 = 0
    /// The largest memory of the store, and of its history, since the last shrinking.
    private var peak = (store: 0, history: 0)
    /// The largest size of the log cache since its pages were last released.
    private var cachePeak = 0
    private var relocations = Self.relocationsMax
    /// Held during a relocation. Another thread makes and frees it.
    private let gapFiller = Locked<MallocHeap.GapFiller?>(nil)
    /// The time of another release, because a slow client may have held the old records.
    private var retryAt = UInt64.max
    /// The earliest time at which a shortage of memory causes another release.
    private var nextRescue: UInt64 = 0
    /// It doubles while the shortage lasts.
    private var rescueInterval = Self.rescueIntervals.lowerBound

    /// Without memory to fill the gaps, each relocation merges only some of them.
    private static let relocationsMax = 12
    /// Connections may be the cause of a shortage, and further relocations would not help then.
    private static let rescueRelocations = 2
    private static let rescueIntervals = 5 * second...600 * second
    /// These margins keep a small store or history from causing a release after each delete.
    private static let storeMarginBytes = 1 << 20
    private static let historyMarginBytes = 8 << 20
    private static let cacheMarginBytes = 2 << 20
    /// The store must stop shrinking for one second per this many bytes before memory is reclaimed.
    /// Otherwise a series of deletes in a large store would trigger relocations of keys that it then deletes.
    private static let bytesPerSteadySecond = 256 << 20
    /// The resident memory of a node without keys, with its buffers.
    private static let programBytes = 18 << 20
    /// `malloc_trim` takes some milliseconds for this much free resident memory.
    private static let trimmedBytesMax = 128 << 20
    private static let spareBytes: UInt64 = 256 << 20
    private static let second: UInt64 = 1_000_000_000

    mutating func check(_ service: inout Service, now: UInt64) {
        guard now >= nextCheck, MallocHeap.isOwned else { return }
        nextCheck = now + Self.second / 50
        advance(&service, now: now)
    }

    private mutating func advance(_ service: inout Service, now: UInt64) {
        let isShort = service.resident.isHigh
        let store = service.replica.store.memoryBytes
        // Events and versions share records.
        let history = max(service.replica.store.history.memoryBytes, service.replica.store.versions.bytes)
        peak = (max(peak.store, store), max(peak.history, history))
        cachePeak = max(cachePeak, service.replica.logCacheBytes)
        // Writes are rejected or slowed now, so the rescue must not wait for minutes.
        if service.resident.isCritical { nextRescue = min(nextRescue, now + Self.rescueIntervals.lowerBound) }
        switch phase {
        case .idle:
            let hasLostAQuarter = store + Self.storeMarginBytes < peak.store / 4 * 3
            let hasLostHalfItsHistory = history + Self.historyMarginBytes < peak.history / 2
            let hasShrunk = hasLostAQuarter || hasLostHalfItsHistory
            if !isShort { rescueInterval = Self.rescueIntervals.lowerBound }
            let needsRescue = isShort && now >= nextRescue
            guard hasShrunk || needsRescue || now >= retryAt else {
                // Steady writes empty only half of the cache at a time, and reuse its memory.
                guard service.replica.logCacheBytes + Self.cacheMarginBytes < cachePeak / 4 else { return }
                cachePeak = 0
                phase = release(Locked(nil), needed: store + history).map { .releasingCache($0) } ?? .idle
                return
            }
            if needsRescue {
                relocations = min(relocations, Self.relocationsMax - Self.rescueRelocations)
                rescueInterval = min(2 * rescueInterval, Self.rescueIntervals.upperBound)
            }
            if hasShrunk { relocations = 0 }
            phase = .shrinking(to: .max, at: now)
        case .releasingCache(let result):
            if result.withLock({ $0 != nil }) { phase = .idle }
        case .shrinking(let before, let time):
            let hasShrunk = store < before - before / 64
            let isSteady = !hasShrunk && now >= time + UInt64(store / Self.bytesPerSteadySecond) * Self.second
            guard isShort || isSteady && !service.replica.isBusyWithSnapshot else {
                nextCheck = now + Self.second / 2
                if hasShrunk { phase = .shrinking(to: store, at: now) }
                return
            }
            peak = (store, history)
            service.replica.releaseLogCache()
            phase = release(Locked(nil), needed: store + history).map { .releasing($0) } ?? .idle
        case .releasing(let result):
            guard let resident = result.withLock({ $0 }) else { return }
            // The history shares records with the store, so the larger one is a lower bound.
            let isSmall = !isShort && resident <= Self.programBytes + max(store, history) / 2 * 3
            retryAt = isSmall || now >= retryAt ? .max : now + 60 * Self.second
            nextRescue = now + rescueInterval
            let moves = service.replica.hasUnmovedRecords || !isSmall && relocations < Self.relocationsMax
            phase = moves ? .awaitingCopies : .idle
        case .awaitingCopies:
            guard service.mayRelocate else {
                // Free pages can be released meanwhile.
                if isShort, now >= nextRescue { phase = .idle }
                return
            }
            if !service.replica.hasUnmovedRecords { relocations += 1 }
            let memoryBytes = service.settings.memory.processBytes ?? 1 << 50
            // Half of the free memory stays for writes and connections.
            let free = (memoryBytes / 4 * 3 - Self.residentBytes) / 2
            prepareBatch(of: max(free, memoryBytes / 32), needed: store + history)
        case .fillingGaps(let result):
            guard let bytesMax = result.withLock({ $0 }) else { return }
            service.replica.relocateStore(bytesMax: bytesMax)
            phase = .relocating
        case .relocating:
            // The other thread must get the last reference.
            let garbage = Locked(service.takeRelocatedStore())
            guard garbage.withLock({ $0 != nil }) else { return }
            service.replica.releaseLogCache()
            phase = release(garbage, needed: store + history).map { .releasing($0) } ?? .idle
        }
    }

    /// With filled gaps, the moved records take new pages. That helps only if one batch moves them all.
    private mutating func prepareBatch(of bytesMax: Int, needed: Int) {
        let gapFiller = gapFiller
        let result = Self.inBackground {
            guard needed <= bytesMax, Self.hasAddresses(for: needed) else { return bytesMax }
            gapFiller.withLock { $0 = MallocHeap.GapFiller() }
            return bytesMax
        }
        phase = result.map { .fillingGaps($0) } ?? .idle
    }

    /// Returns the place of the resident bytes afterwards, or nil if no thread can start.
    private func release(_ garbage: Locked<Store?>, needed: Int) -> Locked<Int?>? {
        let gapFiller = gapFiller
        return Self.inBackground {
            garbage.withLock { $0 = nil }
            gapFiller.withLock { $0 = nil }
            let hasAddresses = Self.hasAddresses(for: 0)
            if hasAddresses { MallocHeap.releaseLargeRanges() }
            if !hasAddresses || Self.residentBytes <= needed + Self.trimmedBytesMax {
                MallocHeap.releaseAll()
            }
            return Self.residentBytes
        }
    }

    /// Returns the place of the result, or nil if no thread can start. The memory then stays.
    private static func inBackground(_ work: @escaping @Sendable () -> Int) -> Locked<Int?>? {
        let result = Locked<Int?>(nil)
        do throws(SystemError) {
            try Thread(named: "reclaimer") {
                let value = work()
                result.withLock { $0 = value }
            }.detach()
        } catch {
            return nil
        }
        return result
    }

    /// Other threads need new addresses while the free ranges are taken.
    private static func hasAddresses(for bytes: Int) -> Bool {
        MemoryLimit.ofAddresses(threads: 0)?.bytes ?? .max > spareBytes + UInt64(bytes)
    }

    private static var residentBytes: Int { Int(ProcessNumbers.now(startedAt: 0).residentBytes) }
}
