// Reads of a key or a list at a past revision (Interface §2, `at`).
internal import RastAPI
internal import RastIO
internal import RastKeyValue
internal import RastNetwork
internal import RastService

/// Finds many past keys on another thread. The loop reads ``store`` only after the chunk has arrived.
final class RewoundStore: ChunkSource, @unchecked Sendable {
    private(set) var store: Store?
    let staleness: Staleness?
    private let revision: Revision
    private let keys: PastKeys

    init(_ store: Store?, to revision: Revision, for keys: PastKeys, _ staleness: Staleness?) {
        self.store = store
        self.revision = revision
        self.keys = keys
        self.staleness = staleness
    }

    func next() -> [UInt8]? {
        store = try? store?.rewound(to: revision, for: keys)
        return []
    }

    func copy() -> RewoundStore { RewoundStore(store, to: revision, for: keys, staleness) }

    func cancel() { store = nil }
}

extension Frontend {
    /// Answers a list, or a read that names a revision.
    mutating func read(from store: Store, _ staleness: Staleness?, _ slot: Int) {
        guard let past = connections[slot].current.request.pastRevision else {
            return list(slot, store, staleness)
        }
        defer { budget.noteLargeResponse() }
        connections[slot].current.pin?.pastRevision = past
        let range =
            connections[slot].current.request.listing?.range ?? KeyRange(key: connections[slot].decodedKey)
        let keys = connections[slot].current.request.listing?.pastKeys ?? PastKeys(range)
        do throws(OperationFailure) {
            respond(
                past: try store.rewound(to: past, for: keys, scansMax: Self.loopScansMax), staleness, slot)
        } catch .tooManyScans {
            if awaitsOthers(slot) { return }
            let source = RewoundStore(store, to: past, for: keys, staleness)
            let response = CompressedResponse(source, .past(source), bytesHeld: 0)
            compress(response, slot)
            compressNext(response, slot)
        } catch {
            respond(slot) { $0.appendUnreadable(error, of: store, to: &$1) }
        }
    }

    /// The other thread has rewound the store.
    mutating func take(_ rewound: RewoundStore, _ slot: Int) {
        guard case .compressing(let response) = connections[slot].state else { return }
        let kept = rewound.copy()
        // Freeing the copied nodes takes long too, so the other thread gets the last reference.
        defer { seat.group.compression.thread(for: response).release(kept) }
        guard let store = kept.store else { return close(slot) }
        endStream(slot)
        respond(past: store, kept.staleness, slot)
        makeRunnable(slot)
    }

    private mutating func respond(past store: Store, _ staleness: Staleness?, _ slot: Int) {
        connections[slot].current.pin?.bytesMax = store.memoryBytes
        guard connections[slot].current.request.listing == nil else { return list(slot, store, staleness) }
        let key = connections[slot].decodedKey
        respondToRead(slot, store.record(key.span), store.revision, staleness)
    }
}
