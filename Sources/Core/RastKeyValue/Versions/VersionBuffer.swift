// The versions that writes have appended, in the order of these writes (rule 40).

/// An append-only sequence of versions. It is in chunks, so a write after a copy of the store duplicates
/// only the last one.
public struct VersionBuffer: Sendable {
    private struct Chunk {
        var versions: [KeptVersion] = []
        /// Of their keys, so that a search for one key reads 4 bytes per version, and loads no record.
        var hashes: [UInt32] = []

        /// Without an early exit, the compiler can use vector instructions.
        func has(_ hash: UInt32) -> Bool { hashes.reduce(0) { $0 | ($1 == hash ? UInt32(1) : 0) } != 0 }
    }

    private var fullChunks: [Chunk] = []
    private var lastChunk = Chunk()
    public private(set) var bytes = 0

    static let chunkVersions = 256

    public var count: Int { fullChunks.count * Self.chunkVersions + lastChunk.versions.count }
    var chunkCount: Int { fullChunks.count + 1 }

    public subscript(index: Int) -> KeptVersion {
        self[chunk: index / Self.chunkVersions].versions[index % Self.chunkVersions]
    }

    private subscript(chunk number: Int) -> Chunk {
        get { number < fullChunks.count ? fullChunks[number] : lastChunk }
        set { if number < fullChunks.count { fullChunks[number] = newValue } else { lastChunk = newValue } }
    }

    /// Each process has its own seed, so clients cannot choose keys that collide. No result depends on it.
    static func hash(of key: Span<UInt8>) -> UInt32 {
        var hasher = Hasher()
        unsafe key.withUnsafeBytes { unsafe hasher.combine(bytes: $0) }
        return UInt32(truncatingIfNeeded: hasher.finalize())
    }

    @inline(__always)
    mutating func append(_ version: KeptVersion) {
        lastChunk.versions.append(version)
        lastChunk.hashes.append(version.record.withKey(Self.hash))
        bytes &+= version.bytes
        if lastChunk.versions.count == Self.chunkVersions { closeChunk() }
    }

    @inline(never)
    private mutating func closeChunk() {
        fullChunks.append(exchange(&lastChunk, with: Chunk()))
        lastChunk.versions.reserveCapacity(Self.chunkVersions)
        lastChunk.hashes.reserveCapacity(Self.chunkVersions)
    }

    /// The versions of its last revision; empty if they exceed `bytesMax`.
    func lastChange(bytesMax: Int) -> VersionBuffer {
        var (first, change) = (count, VersionBuffer())
        while first > 0, self[first - 1].moment.revision == self[count - 1].moment.revision { first -= 1 }
        guard (first..<count).reduce(0, { $0 + self[$1].bytes }) <= bytesMax else { return change }
        for index in first..<count { change.append(self[index]) }
        return change
    }

    func append(to versions: inout [KeptVersion]) {
        for number in 0..<chunkCount {
            let chunk = self[chunk: number].versions
            for index in chunk.indices { chunk.prefetch(index) }
            versions += chunk
        }
    }

    func contains(where isWanted: (KeptVersion) -> Bool) -> Bool {
        (0..<chunkCount).contains { self[chunk: $0].versions.contains(where: isWanted) }
    }

    /// Calls `body` with the versions of a range, and the hashes of their keys.
    func forEach(in range: KeyRange, _ body: (KeptVersion, UInt32) -> Void) {
        let wanted = range.isOneKey ? Self.hash(of: range.start.span) : nil
        func search(_ chunk: borrowing Chunk) {
            if let wanted, !chunk.has(wanted) { return }
            for index in chunk.hashes.indices where wanted == nil || wanted == chunk.hashes[index] {
                if wanted == nil { chunk.versions.prefetch(index + 16) }
                guard chunk.versions[index].record.withKey({ range.contains($0) }) else { continue }
                body(chunk.versions[index], chunk.hashes[index])
            }
        }
        let chunks = fullChunks.span
        for number in chunks.indices { search(chunks[number]) }
        search(lastChunk)
    }

    /// Replaces the versions of a chunk for which `replacement` returns one with the same key.
    mutating func replace(inChunk number: Int, _ replacement: (KeptVersion) -> KeptVersion?) {
        var chunk = self[chunk: number]
        bytes += chunk.versions.replace(at: chunk.versions.indices, replacement)
        self[chunk: number] = chunk
    }
}

extension [KeptVersion] {
    /// Returns the change in bytes.
    mutating func replace(at indexes: Range<Int>, _ replacement: (KeptVersion) -> KeptVersion?) -> Int {
        var added = 0
        for index in indexes {
            prefetch(index + 16)
            guard let new = replacement(self[index]) else { continue }
            added += new.bytes - self[index].bytes
            self[index] = new
        }
        return added
    }
}
