// An encoder whose progress another thread can follow, and whose copy of the store it can take away.
internal import Synchronization

/// The encoder of one snapshot or backup, shared between the thread that takes its chunks and the service.
///
/// The encoder's copy of the store keeps every record alive that is overwritten meanwhile. So the copy is
/// released with the last chunk, and not when the file is complete. The lock is never held during I/O, so
/// ``cancel()`` can release the copy while a disk hangs.
public final class SharedEncoder: Sendable {
    private struct State {
        var encoder: SnapshotEncoder?
        var file: (sum: UInt32, bytes: UInt64)?
    }

    private let state: Mutex<State>
    private let encoded = Atomic(0)
    private let holding = Atomic(true)
    private let hurried = Atomic(false)
    /// About the sum of all chunks.
    public let expectedBytes: Int

    public init(_ encoder: SnapshotEncoder) {
        expectedBytes = encoder.expectedBytes
        state = Mutex(State(encoder: encoder))
    }

    /// The sum of the chunks so far.
    public var encodedBytes: Int { encoded.load(ordering: .relaxed) }

    public var holdsStore: Bool { holding.load(ordering: .relaxed) }

    /// The checksum and the length of the file; nil unless the last chunk was taken.
    public var file: (sum: UInt32, bytes: UInt64)? { state.withLock { $0.file } }

    /// Whether writes may soon have to wait for this encoder, so that its thread must make no pauses.
    public var isHurried: Bool { holdsStore && hurried.load(ordering: .relaxed) }

    public func hurry() { hurried.store(true, ordering: .relaxed) }

    /// The next chunk; nil after the last one, and after ``cancel()``.
    public func next() -> [UInt8]? {
        let (chunk, isComplete) = state.withLock { state in
            let chunk = state.encoder?.next()
            if let encoder = state.encoder, encoder.isComplete { state.file = (encoder.sum, encoder.bytes) }
            return (chunk, state.file != nil)
        }
        encoded.add(chunk?.count ?? 0, ordering: .relaxed)
        if isComplete { cancel() }
        return chunk
    }

    /// Releases the copy of the store, and frees the records that only it has.
    public func cancel() {
        // Freeing takes long, so it happens outside the lock.
        _ = state.withLock { $0.encoder.take() }
        holding.store(false, ordering: .relaxed)
    }
}
