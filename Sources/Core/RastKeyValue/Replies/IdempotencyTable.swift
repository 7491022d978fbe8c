// The idempotency table: stored replies, by idempotency key or slot, and by age (http-api.md §6).

/// Replies that are stored under idempotency keys, or in slots (``IdempotencySlot``).
///
/// The content depends only on the applied commands and their cluster time, so it is the same on all nodes.
struct IdempotencyTable: Sendable {
    /// By idempotency key. A value is five numbers of 8 bytes, then the reply as JSON.
    private var repliesByKey = Tree()
    /// By the name of a slot. A value has three more numbers before the JSON.
    private var repliesBySlot = Tree()
    /// The records of both trees, oldest first.
    private var repliesByAge = RecordQueue()
    /// The results that some of the newest records lack.
    private(set) var large = LargeReplies()
    /// The accounted size of the records in bytes. It is not the memory in use, because all nodes must reach
    /// the limit at the same entry.
    private(set) var bytes = 0
    /// A hash of the last use of all slots; 0 without slots.
    private(set) var slotsHash: UInt64 = 0
    /// The reply that the newest one has replaced in its slot. It does not belong to the state.
    private(set) var lastReplaced: ReplacedReply?

    var count: Int { repliesByAge.count }
    /// The memory in use, in bytes: the trees with their records, the queue's references, and large replies.
    @inline(__always)
    var memoryBytes: Int {
        repliesByKey.memoryBytes + repliesBySlot.memoryBytes + count * MemoryLayout<Record>.stride
            + large.bytes
    }

    /// The reply that is stored under the key itself.
    func reply(for key: IdempotencyKey) -> StoredReply? {
        key.withKey { repliesByKey.record($0) }.map(decode)
    }

    /// The reply in the key's slot.
    func reply(inSlotOf key: IdempotencyKey) -> StoredReply? { record(inSlotOf: key).map(decode) }

    /// The sequence of that reply. Unlike ``reply(inSlotOf:)``, it copies nothing.
    func sequence(inSlotOf key: IdempotencyKey) -> UInt64? {
        record(inSlotOf: key).map { Self.number(.sequence, of: $0) }
    }

    /// The accounted size of that reply.
    func bytes(inSlotOf key: IdempotencyKey) -> Int? { record(inSlotOf: key).map(Self.bytes) }

    /// The size of the large reply in the key's slot; 0 if there is none.
    func largeBytes(inSlotOf key: IdempotencyKey) -> Int {
        guard large.bytes > 0, let record = record(inSlotOf: key) else { return 0 }
        return large.reply(at: Self.number(.index, of: record))?.answerBytes ?? 0
    }

    /// Nil for an ordinary key, and for a slot without a reply.
    private func record(inSlotOf key: IdempotencyKey) -> Record? {
        key.withSlotName { $0.isEmpty ? nil : repliesBySlot.record($0) }
    }

    /// The cluster time after which the oldest reply, or the oldest large one, may be removed.
    var nextExpiry: ClusterTime? {
        guard let oldest = repliesByAge.first else { return nil }
        let end = ClusterTime(milliseconds: Self.number(.at, of: oldest) + IdempotencyKey.storedMilliseconds)
        return min(end, large.nextExpiry ?? end)
    }

    /// The accounted size of the newest reply if it belongs to entry `index`, and otherwise 0.
    func bytes(ofEntry index: UInt64) -> Int {
        guard let last = repliesByAge.last, Self.number(.index, of: last) == index else { return 0 }
        return Self.bytes(of: last)
    }

    /// Moves some replies after entry `index` to new allocations. Returns the entry of the last one.
    mutating func relocate(after index: UInt64) -> UInt64? {
        var moved: [Record] = []
        func isMoved(_ record: Record) -> Bool { Self.number(.index, of: record) <= index }
        let last = repliesByAge.replaceChunk(skipping: isMoved) { record in
            moved.append(record.relocated)
            return moved[moved.count - 1]
        }
        for record in moved { putIntoTree(record) }
        return last.map { Self.number(.index, of: $0) }
    }

    /// Whether a reply of this accounted size fits.
    func hasCapacity(for count: Int) -> Bool {
        self.count < IdempotencyKey.countMax && bytes + count <= IdempotencyKey.bytesMax
    }

    /// Adds the newest reply, under its key or the name of its slot. It replaces the slot's earlier reply.
    mutating func insert(_ key: IdempotencyKey, _ reply: StoredReply) {
        lastReplaced = nil
        let record = key.withReplyName { append($0, reply) }
        guard let replaced = putIntoTree(record) else { return }
        let index = Self.number(.index, of: replaced)
        repliesByAge.removeFirst(skipping: { Self.number(.index, of: $0) < index })
        discount(replaced)
        large.remove(at: index)
        lastReplaced = ReplacedReply(index: index, bytes: Self.bytes(of: replaced))
    }

    /// Puts a record into its tree, and returns the one that it replaces.
    @discardableResult
    private mutating func putIntoTree(_ record: Record) -> Record? {
        Self.isSlot(record) ? repliesBySlot.put(record) : repliesByKey.put(record)
    }

    /// Takes a removed record out of the size and the hash.
    private mutating func discount(_ record: Record) {
        bytes -= Self.bytes(of: record)
        slotsHash ^= Self.slotHash(of: record)
    }

    /// Removes replies that are older than ``IdempotencyKey/storedMilliseconds``, oldest first, at most
    /// `limit`. Also removes all large results that have expired.
    mutating func removeExpired(by now: ClusterTime, limit: Int) {
        large.removeExpired(by: now)
        guard now.milliseconds > IdempotencyKey.storedMilliseconds else { return }
        let oldest = now.milliseconds - IdempotencyKey.storedMilliseconds
        for _ in 0..<limit {
            guard let record = repliesByAge.first, IdempotencyTable.number(.at, of: record) < oldest else {
                return
            }
            if Self.isSlot(record) {
                repliesBySlot.removePresentKey(of: record)
            } else {
                repliesByKey.removePresentKey(of: record)
            }
            repliesByAge.removeFirst()
            discount(record)
        }
    }

    /// Calls `body` with the replies after entry `index`, in the order of their entries, until it returns
    /// false.
    func forEach(after index: UInt64, _ body: (_ key: [UInt8], StoredReply) -> Bool) {
        for record in repliesByAge.records(skipping: { IdempotencyTable.number(.index, of: $0) <= index }) {
            guard body(record.key, decode(record)) else { return }
        }
    }
}

/// A reply that a later one has replaced in its slot.
public struct ReplacedReply: Sendable {
    /// See ``StoredReply/index``.
    public let index: UInt64
    /// Its part of ``Store/storedReplyBytes``.
    public let bytes: Int
}

// MARK: - From a snapshot

extension IdempotencyTable {
    /// Adds the newest reply. A lookup by key finds it only after ``indexKeys()``.
    @discardableResult
    mutating func append(_ key: Span<UInt8>, _ reply: StoredReply) -> Record {
        let record = IdempotencyTable.encode(key, reply)
        repliesByAge.append(record)
        large.append(reply)
        bytes += IdempotencyTable.bytes(of: record)
        slotsHash ^= Self.slotHash(of: record)
        return record
    }

    /// Builds the indexes by key and by slot.
    ///
    /// - Returns: false if two replies have the same key, or the same slot.
    mutating func indexKeys() -> Bool {
        guard repliesByKey.count + repliesBySlot.count != count else { return true }
        guard let byKey = Self.tree(of: repliesByAge.filter { !Self.isSlot($0) }),
            let bySlot = Self.tree(of: repliesByAge.filter(Self.isSlot))
        else { return false }
        (repliesByKey, repliesBySlot) = (byKey, bySlot)
        return true
    }

    /// Nil if two records have the same key. Sorting all keys once takes a fraction of the time of single
    /// insertions.
    private static func tree(of records: [Record]) -> Tree? {
        guard let first = records.first else { return Tree() }
        // Generated keys often share a long prefix, so the bytes after it are compared first.
        var prefix = first.keyCount
        for record in records {
            prefix = unsafe first.keyBytes.commonPrefix(record.keyBytes, limit: prefix)
        }
        var sorted = records.map { (head: unsafe $0.keyBytes.head(at: prefix), record: $0) }
        sorted.sort { one, other in
            guard one.head == other.head else { return one.head < other.head }
            return unsafe one.record.keyBytes.compare(other.record.keyBytes, skipping: prefix) < 0
        }
        var builder = TreeBuilder()
        for (_, record) in sorted where !builder.append(record) { return nil }
        return builder.finish()
    }
}

// MARK: - Records

extension IdempotencyTable {
    /// The accounted bytes of a reply, besides its key and its JSON.
    private static let overhead = 160

    private static func bytes(of record: Record) -> Int { overhead + 2 * record.keyCount + record.valueCount }

    /// The accounted bytes of a reply, by the lengths of its key and its JSON.
    static func bytes(key: Int, reply: Int) -> Int { overhead + 2 * key + headBytes + reply }

    /// The numbers before the JSON, 8 bytes each, big-endian. Only a slot has the last three.
    private enum HeaderField: Int { case index, at, high, low, revision, sequence, keyHash, appliedAt }

    static let headBytes = 40
    /// The further bytes of a slot's head.
    static let slotBytes = 24

    /// The version of a slot's record. That of an ordinary key is 1.
    private static let slotVersion: UInt64 = 2

    private static func isSlot(_ record: Record) -> Bool { record.version == slotVersion }

    /// A record's part of ``slotsHash``.
    private static func slotHash(of record: Record) -> UInt64 {
        guard isSlot(record) else { return 0 }
        var hash = StateHash(number(.keyHash, of: record))
        hash.mix(number(.sequence, of: record))
        hash.mix(number(.index, of: record))
        return hash.value
    }

    private static func encode(_ key: Span<UInt8>, _ stored: StoredReply) -> Record {
        let start = stored.slot == nil ? headBytes : headBytes + slotBytes
        let count = start + stored.reply.count
        return unsafe withUnsafeTemporaryAllocation(byteCount: count, alignment: 1) { value in
            func set(_ field: HeaderField, _ number: UInt64) {
                unsafe value.storeBytes(
                    of: number.bigEndian, toByteOffset: 8 * field.rawValue, as: UInt64.self)
            }
            set(.index, stored.index)
            set(.at, stored.at.milliseconds)
            set(.high, stored.request.high)
            set(.low, stored.request.low)
            set(.revision, stored.revision.rawValue)
            if let slot = stored.slot {
                set(.sequence, slot.sequence)
                set(.keyHash, slot.keyHash)
                set(.appliedAt, slot.appliedAt.milliseconds)
            }
            unsafe stored.reply.withUnsafeBytes { json in
                unsafe UnsafeMutableRawBufferPointer(rebasing: value[start..<count]).copyMemory(from: json)
            }
            let bytes = unsafe UnsafeRawBufferPointer(rebasing: value[..<count])
            return Record(
                key: key, value: unsafe Span(_unsafeBytes: bytes), contentType: Span(), revision: .empty,
                createdRevision: .empty, version: stored.slot == nil ? 1 : slotVersion)
        }
    }

    private static func number(_ number: HeaderField, of record: Record) -> UInt64 {
        record.withValue { value in
            UInt64(
                bigEndian: unsafe value.bytes.unsafeLoadUnaligned(
                    fromByteOffset: 8 * number.rawValue, as: UInt64.self))
        }
    }

    private func decode(_ record: Record) -> StoredReply {
        var stored = Self.decode(record)
        stored.large = large.reply(at: stored.index)
        return stored
    }

    private static func decode(_ record: Record) -> StoredReply {
        var slot: SlotWrite?
        if isSlot(record) {
            slot = SlotWrite(
                sequence: number(.sequence, of: record), keyHash: number(.keyHash, of: record),
                appliedAt: ClusterTime(milliseconds: number(.appliedAt, of: record)))
        }
        let start = slot == nil ? headBytes : headBytes + slotBytes
        return StoredReply(
            index: number(.index, of: record), at: ClusterTime(milliseconds: number(.at, of: record)),
            request: IdempotencyKey.Fingerprint(
                high: number(.high, of: record), low: number(.low, of: record)),
            revision: Revision(number(.revision, of: record)),
            reply: record.withValue { value in
                unsafe value.extracting(start..<value.count).withUnsafeBufferPointer { unsafe Array($0) }
            }, slot: slot)
    }
}
