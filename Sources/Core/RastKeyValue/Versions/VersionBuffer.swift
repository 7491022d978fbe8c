// The versions that writes have appended, in the order of these writes (rule 40).

/// An append-only sequence of versions. It is stored in chunks, so the first write after the store was copied
/// duplicates only the last chunk.
public struct VersionBuffer: Sendable {
    private struct Chunk {
        var versions: [KeptVersion] = []
        var tags: [VersionTag] = []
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

    @inline(__always)
    mutating func append(_ version: KeptVersion) {
        lastChunk.versions.append(version)
        lastChunk.tags.append(VersionTag(version))
        bytes &+= version.bytes
        if lastChunk.versions.count == Self.chunkVersions { closeChunk() }
    }

    @inline(never)
    private mutating func closeChunk() {
        fullChunks.append(exchange(&lastChunk, with: Chunk()))
        lastChunk.versions.reserveCapacity(Self.chunkVersions)
        lastChunk.tags.reserveCapacity(Self.chunkVersions)
    }

    /// Returns the versions of the last revision, or an empty buffer if they exceed `bytesMax`.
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

    /// Calls `body` with the versions of a range, and their tags.
    func forEach(in range: KeyRange, _ body: (KeptVersion, VersionTag) -> Void) {
        let (start, end, hasEnd) = (range.start, range.end ?? [], range.end != nil)
        let (low, high) = (start.span, end.span)
        for number in 0..<chunkCount {
            let chunk = self[chunk: number]
            let versions = chunk.versions.span
            for index in versions.indices {
                chunk.versions.prefetch(index + 16)
                let isInRange = versions[index].record.withKey { key in
                    compareBytes(key, low) >= 0 && (!hasEnd || compareBytes(key, high) < 0)
                }
                if isInRange { body(versions[index], chunk.tags[index]) }
            }
        }
    }

    /// Adds the versions whose keys have a hash. `offset` is the position of the buffer's first version.
    func addCandidates(with hash: UInt32, from offset: Int, to selection: inout DecisiveVersions) {
        func search(_ chunk: borrowing Chunk, number: Int) {
            let tags = chunk.tags.span
            for index in tags.indices where tags[index].hash == hash {
                selection.addCandidate(tags[index], at: offset + number * Self.chunkVersions + index)
            }
        }
        let chunks = fullChunks.span
        for number in chunks.indices { search(chunks[number], number: number) }
        search(lastChunk, number: chunks.count)
    }

    /// Replaces each version in a chunk for which `replacement` returns a result. The key must not change.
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
