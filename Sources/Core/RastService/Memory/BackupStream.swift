// The chunks of one backup, from memory or from a temporary file (rule 51).
internal import DequeModule
public import RastSnapshot
internal import Synchronization

/// A temporary file without a name, which disappears with its last reference.
public protocol SpoolFile: AnyObject {
    /// Returns false if the disk has no space for the bytes, or fails.
    func write(_ bytes: [UInt8], at offset: UInt64) -> Bool
    /// Returns nil if the disk fails.
    func read(_ count: Int, at offset: UInt64) -> [UInt8]?
}

/// Encodes a backup as fast as its client reads, or ahead of the client once its copy of the store takes too
/// much memory. The chunks then wait in a ``SpoolFile``. They are compressed only for the client, because
/// writes may be waiting for the encoder, and compression takes most of its time.
///
/// Only the thread for backups calls the methods. The service reads the properties.
public final class BackupStream: @unchecked Sendable {
    public let encoder: SharedEncoder
    /// It is revoked if the backup cannot be completed. The client must then not see a normal end.
    public let pin: StorePin
    private var compressor: BackupEncoder
    private var file: (any SpoolFile)?
    /// The unread chunks in the file.
    private var spooled: Deque<(offset: UInt64, count: Int)> = []
    private var fileBytes: UInt64 = 0
    /// The chunk after those, if the file has refused it.
    private var refused: [UInt8]?
    private let isRefused = Atomic(false)

    init(_ compressor: consuming BackupEncoder, pin: StorePin) {
        encoder = compressor.encoder
        self.compressor = compressor
        self.pin = pin
    }

    /// The next chunk; nil after the last one, or after a failure that has revoked ``pin``.
    public func next() -> [UInt8]? {
        if pin.isRevoked { return nil }
        guard let chunk = nextUncompressed() else { return nil }
        return compressor.compress(chunk)
    }

    private func nextUncompressed() -> [UInt8]? {
        guard let (offset, count) = spooled.popFirst() else { return refused.take() ?? encoder.next() }
        let chunk = file?.read(count, at: offset)
        if chunk == nil { pin.revoke() }
        return chunk
    }

    /// Encodes one chunk into the file, which `makeFile` creates. Returns whether to call this again.
    public func spoolNext(makeFile: () -> (any SpoolFile)?) -> Bool {
        guard let chunk = refused.take() ?? encoder.next() else { return false }
        file = file ?? makeFile()
        guard file?.write(chunk, at: fileBytes) == true else {
            refused = chunk
            isRefused.store(true, ordering: .relaxed)
            return false
        }
        spooled.append((fileBytes, chunk.count))
        fileBytes += UInt64(chunk.count)
        return true
    }

    /// No further chunk is needed.
    public func cancel() {
        encoder.cancel()
        (file, spooled, refused) = (nil, [], nil)
    }

    /// Whether the file has refused a chunk since the last call.
    func takeRefusal() -> Bool { isRefused.exchange(false, ordering: .relaxed) }
}
