// Backups for both APIs: another thread encodes them as fast as the client reads (http-api.md §8).
internal import RastAPI
internal import RastKeyValue
public import RastService

extension BackupStream: ChunkSource {
    /// The size of a chunk that cannot be compressed.
    fileprivate static let chunkBytes = 3 << 19
}

extension CallContext {
    /// Answers with a backup. `wrap` may put its bytes into messages, which may be Base64.
    func sendBackup(
        _ backup: BackupStream, of store: Store, head: CallTable.Writing,
        as wrap: ((any ChunkSource) -> any ChunkSource)? = nil
    ) {
        if !message.isHead, !currentCounts().beginBackup() { return refuse(.tooManyBackups) }
        guard stream.begin(head) else { return }
        let chunkBytes = BackupStream.chunkBytes / 3 * (wrap == nil ? 3 : 4)
        respond(
            BackgroundResponse(
                wrap?(backup) ?? backup, .backup, bytesHeld: BackgroundResponse.deflaterBytes,
                chunkBytes: reservedBytes(forChunks: chunkBytes, of: store)))
    }

    /// The memory for a chunk that another thread makes. It ends with a whole value, which may be Base64.
    func reservedBytes(forChunks bytes: Int, of store: Store) -> Int {
        shares.required(for: bytes + min(settings.valueBytesMax, store.bytes) / 3 * 4)
    }
}
