// A list that is sent in chunks from a frozen store (http-api.md §2, GET /kv).
internal import RastAPI
internal import RastIO
internal import RastKeyValue

/// A list that is being sent: the store as it was, and the position in it.
final class ListStream {
    private var walk: ListWalk
    private let store: Store
    /// Cluster time at its beginning.
    private let now: ClusterTime
    static let chunkBytes = 48 << 10

    init(_ listing: ListRequest, of store: Store, now: ClusterTime) {
        self.now = now
        self.store = store
        walk = ListWalk(listing)
    }

    /// Sends the next chunk, once the kernel has the last one. Returns whether the list is complete.
    func sendChunk(_ id: CallID, _ calls: inout CallTable) -> Bool {
        guard calls[id].sink.isEmpty, !calls.scheduler.pausesList(id, &calls),
            calls.hasStreamMemory(for: Self.chunkBytes, id)
        else { return false }
        calls.setDeadline(id, after: calls.settings.idleTime)
        calls.scheduler.sendThrottled(id, &calls) { table in
            guard table[id].sink.hasChunks else {
                return walk.appendLines(
                    from: store, now: now, bytesMax: Self.chunkBytes, to: &table[id].sink.buffer.bytes)
            }
            walk.appendChunk(
                from: store, now: now, bytesMax: Self.chunkBytes, lines: &table.scratch,
                to: &table.calls[id].sink.buffer.bytes)
        }
        if walk.isOver { calls.finishStream(id) }
        return walk.isOver
    }
}
