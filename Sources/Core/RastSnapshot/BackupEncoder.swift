// Encodes a store as a backup: gzip with a snapshot's lines (http-api.md §8).
internal import RaftCore
public import RastKeyValue
public import RastWire

/// Writes a copy of a store as compressed lines: header, quotas, tokens, leases, keys, last line.
///
/// A backup contains no events, and no responses for idempotency keys. Each chunk is a separate gzip member,
/// so a decoder can tell which part of a file is corrupted. The encoder keeps one chunk in memory, and may
/// run on any thread.
public struct BackupEncoder: ~Copyable, Sendable {
    public let encoder: SharedEncoder
    private var deflater = Deflater()
    /// Nil once the first chunk has it.
    private var label: BackupLabel?

    /// - Parameters:
    ///   - metadata: cluster, last entry and members.
    ///   - store: a copy of the store.
    ///   - time: when the copy was made.
    ///   - chunkBytes: the size of a chunk before it is compressed.
    public init(
        _ metadata: SnapshotMetadata, of store: Store, at time: Timestamp? = nil,
        chunkBytes: Int = SnapshotEncoder.defaultChunkBytes
    ) {
        var members = metadata.configuration.membership
        label = BackupLabel(protection: members.roster.protection, time: time)
        // A restore ignores the members. The format lets the previous release restore the backup too.
        members.roster = Roster(format: .oldestServed)
        let metadata = SnapshotMetadata(
            cluster: metadata.cluster, last: metadata.last,
            configuration: ClusterConfiguration(index: metadata.configuration.index, membership: members))
        encoder = SharedEncoder(
            SnapshotEncoder(metadata, of: store.forNewCluster(), hasBlocks: false, chunkBytes: chunkBytes))
    }

    /// The next chunk; nil after the last one.
    public mutating func next() -> [UInt8]? {
        guard let chunk = encoder.next() else { return nil }
        return compress(chunk)
    }

    /// Compresses the next chunk, which the caller has taken from ``encoder`` itself.
    public mutating func compress(_ chunk: [UInt8]) -> [UInt8] {
        var member = deflater.member(chunk)
        label.take()?.insert(into: &member)
        return member
    }
}
