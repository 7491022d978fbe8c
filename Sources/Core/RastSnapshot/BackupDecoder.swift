// Decodes and verifies backups: gzip files with a snapshot's lines (http-api.md §8).
internal import RastJSON
internal import RastKeyValue
public import RastWire

/// Builds a store from the bytes of a backup, which may come in chunks of any size.
///
/// The decoder never traps, and keeps only a bounded part of the file in memory. Do not use it after it has
/// thrown.
public struct BackupDecoder: ~Copyable {
    private var inflater = Inflater()
    private var decoder: SnapshotDecoder
    private var firstBytes: [UInt8] = []
    private var trailer: BackupTrailer
    /// The bytes after the last gzip member.
    private var rest: [UInt8] = []

    /// - Parameters:
    ///   - keepsRecords: whether to build the store. Otherwise the decoder only verifies the backup.
    ///   - digest: verifies the hash in a ``BackupTrailer``. The content has checksums of its own.
    public init(keepsRecords: Bool = true, digest: (any StreamDigest)? = nil) {
        trailer = BackupTrailer(digest)
        decoder = SnapshotDecoder(keepsRecords: keepsRecords, hasBlocks: false)
    }

    /// Verifies the whole backup, and keeps only the keys with this prefix. Its store is only for reading.
    public init(selecting prefix: [UInt8]) {
        self.init(keepsRecords: false)
        decoder.selection = KeyRange(prefix: prefix)
    }

    /// The header; nil until it is decoded.
    public var head: SnapshotHead? { decoder.head }

    /// Valid once the header is decoded.
    public var label: BackupLabel { BackupLabel(in: firstBytes) }

    /// The number of keys decoded so far.
    public var count: Int { decoder.count }

    /// The number of bytes read from the file so far.
    public var bytes: UInt64 { inflater.offset + UInt64(rest.count) }

    /// Decodes the next chunk of the file.
    public mutating func feed(_ bytes: Span<UInt8>) throws(BackupError) {
        firstBytes.append(bytes: bytes.extracting(first: BackupLabel.bytesMax - firstBytes.count))
        let count = rest.isEmpty ? try inflate(bytes) : 0
        trailer.follow(bytes.extracting(first: count))
        guard rest.count + bytes.count - count <= trailer.count else { throw error(.trailer) }
        rest.append(bytes: bytes.extracting(droppingFirst: count))
    }

    /// Returns the number of bytes that belong to gzip members.
    private mutating func inflate(_ bytes: Span<UInt8>) throws(BackupError) -> Int {
        var offset = 0
        while true {
            let count: Int
            do throws(InflateError) {
                count = try inflater.next(bytes, from: &offset)
            } catch {
                throw self.error(isEtcdSnapshot ? .etcdSnapshot : .compression)
            }
            guard count > 0 else { return offset }
            do throws(SnapshotError) {
                try feedDecoder(count)
            } catch {
                throw self.error(.content(error))
            }
        }
    }

    /// The first page of a bbolt database has this magic number after its header.
    private var isEtcdSnapshot: Bool { firstBytes.dropFirst(16).starts(with: [0xED, 0xDA, 0x0C, 0xED]) }

    private func error(_ problem: BackupProblem) -> BackupError {
        BackupError(offset: inflater.offset, member: inflater.member, line: line, problem: problem)
    }

    /// The number of the current line.
    private var line: UInt64 { decoder.head == nil ? 1 : UInt64(decoder.count) + 2 }

    private mutating func feedDecoder(_ count: Int) throws(SnapshotError) {
        try inflater.withOutput(count) { (bytes) throws(SnapshotError) in try decoder.feed(bytes) }
    }

    /// Returns the store after the last chunk; throws if the backup is incomplete.
    public consuming func finish() throws(BackupError) -> SnapshotDecoder.Decoded {
        let end = error(.end)
        guard inflater.isBetweenMembers, end.offset > 0 else { throw end }
        if !rest.isEmpty {
            guard rest.count == trailer.count else { throw end }
            guard rest.starts(with: trailer.bytes()) else { throw error(.trailer) }
        }
        do throws(SnapshotError) {
            return try decoder.finish()
        } catch {
            throw end
        }
    }
}

/// The error for an invalid backup.
public struct BackupError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The number of bytes of the file that were read.
    public let offset: UInt64
    /// The offset of the gzip member that contains the error. All earlier members are valid.
    public let member: UInt64
    /// The number of the invalid or missing line in the inflated text. The header is line 1. Leases do not
    /// count.
    public let line: UInt64
    public let problem: BackupProblem

    /// Whether the file does not begin as a gzip file. Browsers and archive tools unpack backups.
    public var isUncompressed: Bool { problem == .compression && offset < 20 && member == 0 }
    public static let gzipAdvice = "If it is a backup that was unpacked, compress it again with `gzip`."

    public var description: String {
        switch problem {
        case .compression where isUncompressed: "not in gzip format"
        case .compression: "corrupted between byte \(member) and byte \(offset), at or after line \(line)"
        case .trailer: "corrupted after byte \(offset), in the padding or the SHA-256 of etcd's API"
        case .etcdSnapshot:
            "a snapshot of etcd. Restore it with etcd's tools, start etcd, and copy its keys with "
                + "`rast import --from-etcd URL`"
        case .end: "truncated after byte \(offset), in line \(line)"
        case .content(let error):
            "invalid at line \(line) of the inflated text, byte \(error.offset): \(error.problem.message) "
                + "(in the file, between byte \(member) and byte \(offset))"
        }
    }
}

/// The reason why a backup is invalid.
public enum BackupProblem: Hashable, Sendable {
    /// The file is not gzip, or a checksum does not match.
    case compression
    /// The bytes after the last gzip member are no valid ``BackupTrailer``.
    case trailer
    /// The file is a database of etcd.
    case etcdSnapshot
    /// The file ends too early.
    case end
    /// The inflated text is invalid.
    case content(SnapshotError)
}
