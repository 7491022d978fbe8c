// Checks that copies of the store stay within a node's memory, and hold up no writes for long (rule 51).
internal import RaftCore
internal import RastKeyValue
internal import RastReplica
internal import RastService
internal import RastSnapshot

/// Measures what each snapshot and backup of one process keeps alive, by comparing its keys with the store's.
struct CopyCheck {
    private struct Holder {
        let name: String
        let records: Tree
        let encoder: SharedEncoder
        /// A backup without a file is bounded like any other response.
        let isBounded: () -> Bool
        var wasOverLimit = false
        /// A received snapshot has equal records in other allocations.
        var sharesStore = true
    }

    private var holders: [Holder] = []
    /// Whether the running batch of a relocation began on the present store.
    var isRelocatingPresentStore = false
    private var applied = LogIndex.zero
    /// The bytes of all encoders, and for how long entries have waited since that sum last changed.
    private var stall = (encodedBytes: 0, nanoseconds: UInt64(0))
    private var checkedAt = Instant(nanoseconds: 0)

    private static let stallMax = 4_000 * millisecond
    /// A disk that takes this long for each sync is slow, but does not hang.
    private static let stalledSyncsMax: UInt64 = 10

    mutating func add(
        _ name: String, of records: Tree, _ encoder: SharedEncoder, isBounded: @escaping () -> Bool = { true }
    ) {
        holders.append(Holder(name: name, records: records, encoder: encoder, isBounded: isBounded))
    }

    /// Runs after each iteration.
    mutating func problem(in replica: borrowing Replica, _ memory: MemorySettings) -> String? {
        holders.removeAll { !$0.encoder.holdsStore }
        let hasApplied = exchange(&applied, with: replica.applied) != replica.applied
        let elapsed = replica.time - exchange(&checkedAt, with: replica.time)
        let encoded = holders.reduce(0) { $0 + $1.encoder.encodedBytes }
        let isStalled = replica.waitsForMemory && !holders.isEmpty && encoded == stall.encodedBytes
        // A pause of the process stops the encoders too.
        stall = (encoded, isStalled ? stall.nanoseconds + min(elapsed.nanoseconds, 50 * millisecond) : 0)
        let syncTime = (replica.syncMicroseconds(of: replica.settings.node) ?? 0) * 1_000
        if stall.nanoseconds > max(Self.stallMax, Self.stalledSyncsMax * syncTime),
            holders.contains(where: { $0.isBounded() }),
            replica.stateIntegrity != .released
        {
            return "keeps entries waiting for an encoder that makes no progress"
        }
        guard hasApplied, replica.stateIntegrity == .trusted else { return nil }
        let (store, room) = (replica.store, Self.room(beside: replica.store, memory))
        for index in holders.indices {
            if holders[index].sharesStore,
                let problem = Self.problem(ofRelocated: holders[index].records, beside: store, memory)
            {
                return "\(problem) for its \(holders[index].name)"
            }
            guard holders[index].isBounded() else { continue }
            // One entry may exceed the limit, because its effect is known only afterwards.
            if holders[index].wasOverLimit, Self.bytes(of: holders[index].records, beside: store) > room {
                return "applies entries while its \(holders[index].name) holds more than \(room) bytes"
            }
            holders[index].wasOverLimit = Self.bytes(of: holders[index].records, beside: store) > room
        }
        return nil
    }

    /// A snapshot has replaced the store, which is not an entry that the holders could have delayed.
    mutating func noteNewStore() {
        isRelocatingPresentStore = false
        for index in holders.indices {
            (holders[index].wasOverLimit, holders[index].sharesStore) = (false, false)
        }
    }

    /// A copy from before a relocation may hold the old records of one batch. The last record of a batch may
    /// exceed its limit.
    static func problem(ofRelocated records: Tree, beside store: Store, _ memory: MemorySettings) -> String? {
        var (bytes, last) = (0, 0)
        records.forEach(in: .all) { record in
            guard let present = store.record(record.key.span), present.revision == record.revision,
                !present.sharesMemory(with: record)
            else { return true }
            (bytes, last) = (bytes + last, record.storedBytes)
            return true
        }
        return bytes > memory.copyBytesMin ? "keeps \(bytes) bytes of moved records twice" : nil
    }

    /// Whether the memory holds a received store beside the present one.
    static func fits(_ received: Store, beside store: Store, _ memory: MemorySettings) -> Bool {
        store.memoryBytes <= memory.copyBytesMin || received.memoryBytes <= room(beside: store, memory)
    }

    private static func room(beside store: Store, _ memory: MemorySettings) -> Int {
        max(memory.dataBytes - store.memoryBytes - store.pastMemoryBytes, memory.copyBytesMin)
    }

    /// The memory of the records that the store no longer has, beyond those that its history can hold.
    private static func bytes(of records: Tree, beside store: Store) -> Int {
        var bytes = 0
        records.forEach(in: .all) { record in
            if store.record(record.key.span)?.revision != record.revision { bytes += record.storedBytes }
            return true
        }
        return bytes - store.history.replacedBytes
    }
}
