// A key with its value and metadata, immutable, in one allocation.

/// A key in the store, with its value, content type, revisions, version and expiry.
///
/// A record never changes: each write creates a new one. So copies of the store, and other threads, may hold
/// it. The conformance is unchecked because `ManagedBuffer` is not `Sendable`. Its memory is written only
/// before its revision is committed.
///
/// ```
/// offset  0          16        24         32        40       48      56       60     62     63     64
///         ┌──────────┬─────────┬──────────┬─────────┬────────┬───────┬────────┬──────┬──────┬──────┬───────
///         │ object   │ created │ revision │ version │ expiry │ stamp │ value  │ key  │ type │ size │ key,
///         │ header   │ revision│          │ + size  │        │       │ count  │ count│ count│      │ type,
///         └──────────┴─────────┴──────────┴─────────┴────────┴───────┴────────┴──────┴──────┴──────┴ value
/// ```
///
/// ``revisionSize`` has its low 8 bits at offset 63, and its high 9 bits above the 55 bits of the version.
///
/// The store's keys are records with a version of 1 or more. Some other things are stored in the same form,
/// so that they fit into a ``Tree`` or into a key's row in a snapshot. Only their owner interprets them:
///
/// | owner | the record stands for |
/// | --- | --- |
/// | ``Event`` | a removal, with the version 0 |
/// | ``VersionMark`` | a version without a value, or a bare key |
/// | ``VersionGap`` | a range of keys, in a snapshot |
/// | ``Leases`` | a lease, by its id |
/// | ``IdempotencyTable`` | a stored reply, by its idempotency key or slot |
/// | ``WriterNames`` | the number of a token's name |
public struct Record: @unchecked Sendable {
    @usableFromInline private(set) var storage: RecordStorage

    /// The header. Unlike `ManagedBuffer.header`, this does not check for exclusive access.
    @inlinable @inline(__always) var header: RecordHeader {
        unsafe storage.withUnsafeMutablePointerToHeader { unsafe $0.pointee }
    }

    /// The revision at which the key was created.
    @inlinable public var createdRevision: Revision { header.createdRevision }
    /// The revision of the last write; the key's entity tag.
    @inlinable public var revision: Revision { header.revision }
    /// The number of writes since the key was created. The first one counts.
    @inlinable public var version: UInt64 { header.version }
    /// The number of keys that an undo of its revision must restore or delete; 0 if that revision has only
    /// one change. Any surviving record can thus tell an undo that it has missed a key.
    public var revisionSize: Int { header.revisionSize }
    /// The leader's time of the last write, in seconds since 1970; 0 if it is not known (rule 40).
    public var time: UInt32 { header.stamp.seconds }
    /// The exact time of the last write, and its writer.
    @inlinable public var stamp: WriteStamp { header.stamp }
    /// When the key expires.
    @inlinable public var expiry: KeyExpiry { header.expiry }
    /// The lease to which the key is attached; 0 for none.
    @inlinable public var lease: UInt64 { header.expiry.lease }
    /// The length of the key in bytes.
    @inlinable public var keyCount: Int { Int(header.keyCount) }
    /// The length of the value in bytes.
    @inlinable public var valueCount: Int { Int(header.valueCount) }
    /// The length of the content type in bytes; 0 stands for `application/octet-stream`.
    @inlinable public var contentTypeCount: Int { Int(header.contentTypeCount) }

    /// The length of the key, the content type and the value, which follow each other.
    public var byteCount: Int {
        let header = self.header
        return Int(header.keyCount) + Int(header.contentTypeCount) + Int(header.valueCount)
    }

    /// Copies a key, its content type and value into one allocation.
    ///
    /// Precondition: `key` has at most 4,096 bytes, `contentType` 255, and `value` 2^32−1.
    public init(
        key: Span<UInt8>, value: Span<UInt8>, contentType: Span<UInt8>,
        revision: Revision, createdRevision: Revision, version: UInt64, expiry: KeyExpiry = .none,
        stamp: WriteStamp = .unknown, revisionSize: Int = 0
    ) {
        precondition(key.count <= Command.keyBytesMax, "a key is too long")
        var header = RecordHeader(
            createdRevision: createdRevision, revision: revision, versionAndSize: version, expiry: expiry,
            stamp: stamp, valueCount: UInt32(value.count), keyCount: UInt16(key.count),
            contentTypeCount: UInt8(contentType.count))
        header.revisionSize = revisionSize
        let byteCount = key.count + contentType.count + value.count
        let buffer = RecordStorage.create(minimumCapacity: byteCount) { _ in header }
        unsafe storage = unsafeDowncast(buffer, to: RecordStorage.self)
        unsafe storage.withUnsafeMutablePointerToElements { start in
            unsafe Record.copy(key, to: start)
            unsafe Record.copy(contentType, to: start + key.count)
            unsafe Record.copy(value, to: start + key.count + contentType.count)
        }
    }

    /// Completes a record of the revision that is being committed. No other thread can have it yet.
    func setRevisionSize(_ size: Int) {
        unsafe storage.withUnsafeMutablePointerToHeader { unsafe $0.pointee.revisionSize = size }
    }

    /// Whether releasing this value frees the record.
    mutating func isLastReference() -> Bool { isKnownUniquelyReferenced(&storage) }

    /// Whether both records have the same value and content type.
    func hasContent(of other: Record) -> Bool {
        guard valueCount == other.valueCount, contentTypeCount == other.contentTypeCount else { return false }
        let count = contentTypeCount + valueCount
        return withBytes(from: keyCount, count: count) { content in
            other.withBytes(from: other.keyCount, count: count) { compareBytes(content, $0) == 0 }
        }
    }

    /// Whether it has replaced `previous` with the same content, and neither has a TTL or lease.
    func repeats(_ previous: Record) -> Bool {
        version > 0 && previous.version > 0 && createdRevision == previous.createdRevision
            && expiry == .none && previous.expiry == .none && hasContent(of: previous)
    }

    /// Whether its key sorts before that of the other record.
    func precedes(_ other: Record) -> Bool { unsafe keyBytes.compare(other.keyBytes) < 0 }

    func hasKey(of other: Record) -> Bool { unsafe keyBytes.compare(other.keyBytes) == 0 }

    /// An equal record in a new allocation, optionally with another ``revisionSize``.
    func copy(revisionSize: Int? = nil) -> Record {
        withBytes(from: 0, count: byteCount) { bytes in
            let typeEnd = keyCount + contentTypeCount
            return Record(
                key: bytes.extracting(0..<keyCount), value: bytes.extracting(typeEnd..<bytes.count),
                contentType: bytes.extracting(keyCount..<typeEnd), revision: revision,
                createdRevision: createdRevision, version: version, expiry: expiry, stamp: stamp,
                revisionSize: revisionSize ?? self.revisionSize)
        }
    }

    static func copy(_ bytes: Span<UInt8>, to start: UnsafeMutablePointer<UInt8>) {
        unsafe bytes.withUnsafeBufferPointer { source in
            guard let from = source.baseAddress else { return }
            unsafe start.initialize(from: from, count: source.count)
        }
    }

    /// Calls `body` with the key's bytes.
    @inlinable public func withKey<R, E: Error>(_ body: (Span<UInt8>) throws(E) -> R) throws(E) -> R {
        try withBytes(from: 0, count: keyCount, body)
    }

    /// Calls `body` with the value's bytes.
    @inlinable public func withValue<R, E: Error>(_ body: (Span<UInt8>) throws(E) -> R) throws(E) -> R {
        try withBytes(from: keyCount + contentTypeCount, count: valueCount, body)
    }

    /// Calls `body` with the content type. It is empty for `application/octet-stream`.
    @inlinable public func withContentType<R, E: Error>(
        _ body: (Span<UInt8>) throws(E) -> R
    ) throws(E) -> R {
        try withBytes(from: keyCount, count: contentTypeCount, body)
    }

    /// A copy of the key.
    public var key: [UInt8] { copy(from: 0, count: keyCount) }

    /// A copy of the value.
    public var value: [UInt8] { copy(from: keyCount + contentTypeCount, count: valueCount) }

    /// A copy of the content type.
    var contentType: [UInt8] { copy(from: keyCount, count: contentTypeCount) }

    private func copy(from offset: Int, count: Int) -> [UInt8] {
        withBytes(from: offset, count: count) { bytes in
            unsafe bytes.withUnsafeBufferPointer { unsafe Array($0) }
        }
    }

    @inlinable func withBytes<R, E: Error>(
        from offset: Int, count: Int, _ body: (Span<UInt8>) throws(E) -> R
    ) throws(E) -> R {
        try unsafe storage.withUnsafeMutablePointerToElements { start throws(E) -> R in
            let bytes = unsafe UnsafeBufferPointer(start: start + offset, count: count)
            return try body(unsafe Span(_unsafeElements: bytes))
        }
    }

    /// The key's bytes. They are valid only while this record is held.
    @inline(__always)
    var keyBytes: KeyBytes {
        unsafe storage.withUnsafeMutablePointers { header, start in
            unsafe KeyBytes(start: start, count: Int(header.pointee.keyCount))
        }
    }
}

/// A record's memory: the header, then key, content type and value without gaps.
@usableFromInline final class RecordStorage: ManagedBuffer<RecordHeader, UInt8> {}

/// A record's metadata.
@usableFromInline struct RecordHeader {
    @usableFromInline let createdRevision: Revision
    @usableFromInline let revision: Revision
    /// The version is in the low bits. The others hold a part of ``revisionSize``, which so takes no memory.
    @usableFromInline var versionAndSize: UInt64
    @usableFromInline let expiry: KeyExpiry
    @usableFromInline let stamp: WriteStamp
    @usableFromInline let valueCount: UInt32
    @usableFromInline let keyCount: UInt16
    @usableFromInline let contentTypeCount: UInt8
    var sizeLowByte: UInt8 = 0

    @inlinable static var versionBits: UInt64 { 55 }
    @inlinable var version: UInt64 { versionAndSize & (1 &<< Self.versionBits &- 1) }

    /// It has 17 bits, which suffice for ``Transaction/rangeChangesMax``.
    var revisionSize: Int {
        get { Int(versionAndSize &>> Self.versionBits) &<< 8 | Int(sizeLowByte) }
        set {
            versionAndSize = version | UInt64(newValue &>> 8) &<< Self.versionBits
            sizeLowByte = UInt8(truncatingIfNeeded: newValue)
        }
    }
}
