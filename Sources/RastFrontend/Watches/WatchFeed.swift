// The events for the live watchers of a topic: encoded once, and taken by each in its turn (http-api.md §3).
internal import DequeModule
internal import RastHTTP
internal import RastKeyValue

/// The live watchers of one topic in one format, and the events that not all of them have.
///
/// A new member has everything that was written before. From then on, each takes everything new since its
/// last turn at once, but a large event on its own. A chunk is released when all members have taken it.
final class WatchFeed {
    var members = WatcherSet()
    /// The member whose turn comes next.
    private var next = 0
    private var chunks: Deque<FeedChunk> = []
    /// The number of the first chunk; they are counted from 0.
    private var first = 0
    /// The number after the last chunk that can be sent. A large event that is being encoded follows.
    private(set) var encodedEnd = 0
    /// The chunks of a range, joined.
    private var joined: (range: Range<Int>, bytes: [UInt8])?
    /// The beginning of the next chunk.
    private(set) var out: [UInt8] = []
    /// The position before the first event in ``out``.
    private var outStart = EventID.end(of: .empty)
    /// The last event that was written.
    private(set) var last = EventID.end(of: .empty)
    /// It is in the active list of ``WatchFeeds``.
    var isActive = false

    private struct FeedChunk {
        enum ChunkContent {
            case events([UInt8])
            case large(LargeEvent)
        }
        let content: ChunkContent
        /// A member that has all chunks before this one has everything up to this position.
        let before: EventID
        /// How many members have not taken it.
        var left: Int

        var isEncoded: Bool { if case .large(let large) = content { large.chunk != nil } else { true } }
        /// Its part of the feeds' limit.
        var bytes: Int {
            switch content {
            case .events(let bytes): bytes.count
            case .large(let large): large.feedBytes
            }
        }
    }

    /// The chunks that a member takes at once.
    enum Portion {
        /// Chunks of this total size, up to the one with this number.
        case events(bytes: Int, end: Int)
        case large(LargeEvent)
    }

    /// The number of the chunk that is written next.
    var end: Int { first + chunks.count }

    // Writing ---------------------------------------------------------------------------------------------

    /// Adds an event to the next chunk.
    func write(_ text: [UInt8], of event: Event, isLast: Bool) {
        if out.isEmpty { outStart = event.id.previous }
        out += text
        last = isLast ? .end(of: event.revision) : event.id
    }

    /// Adds a large event as a chunk of its own. Returns the size of all new chunks.
    func write(_ large: LargeEvent) -> Int {
        let before = closeChunk()
        if large.chunk == nil { large.feeds.append(self) }
        last = large.cursor
        return before + append(.large(large), after: large.id.previous)
    }

    /// Makes a chunk for all present members of what was written. Returns its size.
    func closeChunk() -> Int {
        if out.isEmpty { return 0 }
        var chunk: [UInt8] = []
        chunk.reserveCapacity(out.count + 16)
        MessageWriter.appendChunk(out.span, to: &chunk)
        out.removeAll(keepingCapacity: out.capacity <= Self.keptBytesMax)
        return append(.events(chunk), after: outStart)
    }
    private static let keptBytesMax = 4 << 10

    private func append(_ content: FeedChunk.ChunkContent, after before: EventID) -> Int {
        // All members may have left since the events were written.
        if members.all.isEmpty { return 0 }
        let chunk = FeedChunk(content: content, before: before, left: members.all.count)
        chunks.append(chunk)
        noteEncoded()
        return chunk.bytes
    }

    /// A large event may be encoded now.
    func noteEncoded() {
        encodedEnd = max(encodedEnd, first)
        while encodedEnd < end, chunks[encodedEnd - first].isEncoded { encodedEnd += 1 }
    }

    // Taking ----------------------------------------------------------------------------------------------

    /// Whether a member lacks something that can be sent.
    var hasUntaken: Bool { chunks.first?.isEncoded ?? false }

    /// The member whose turn it is; nil if all have everything that can be sent.
    func takeTurn() -> Watcher? {
        if !hasUntaken { return nil }
        if next >= members.all.count { next = 0 }
        next += 1
        return members.all[next - 1]
    }

    /// The position up to which a member has everything whose next chunk is `position`. `served`: everything
    /// up to this revision was written.
    func cursor(before position: Int, served: Revision) -> EventID {
        position < end ? chunks[position - first].before : max(last, .end(of: served))
    }

    /// The next chunks for a member whose position is this one; nil if it has everything that can be sent.
    func portion(from position: Int) -> Portion? {
        guard position < encodedEnd else { return nil }
        if let joined, joined.range == position..<encodedEnd {
            return .events(bytes: joined.bytes.count, end: encodedEnd)
        }
        var (bytes, index) = (0, position)
        while index < encodedEnd {
            guard case .events(let chunk) = chunks[index - first].content else { break }
            bytes += chunk.count
            index += 1
        }
        if index > position { return .events(bytes: bytes, end: index) }
        guard case .large(let large) = chunks[index - first].content else { return nil }
        return .large(large)
    }

    private static let joinedBytesMax = 32 << 10

    /// Appends the chunks of a range, which have `count` bytes and no large event.
    ///
    /// Members that had their turns together mostly have them together again, and need the same bytes.
    /// Therefore small chunks are joined for the first of them.
    func append(_ range: Range<Int>, count: Int, to sink: inout ResponseSink) {
        if sink.hasChunks, let joined, joined.range == range { return sink.append(framed: joined.bytes) }
        guard sink.hasChunks, range.count > 1, count <= Self.joinedBytesMax, sink.isEmpty else {
            for index in range {
                if case .events(let bytes) = chunks[index - first].content { sink.append(framed: bytes) }
            }
            return
        }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count)
        for index in range { if case .events(let chunk) = chunks[index - first].content { bytes += chunk } }
        joined = (range, bytes)
        sink.append(framed: bytes)
    }

    /// A member has these chunks, or does not need them any more. Returns the size of those that are
    /// released.
    func releaseChunks(_ range: Range<Int>) -> Int {
        for index in range { chunks[index - first].left -= 1 }
        var freed = 0
        while let oldest = chunks.first, oldest.left == 0 {
            freed += oldest.bytes
            chunks.removeFirst()
            first += 1
        }
        noteEncoded()
        // No member needs these joined chunks any more.
        if let joined, joined.range.lowerBound < first { self.joined = nil }
        return freed
    }
}

extension EventID {
    /// The position before this event and after the previous one.
    var previous: EventID {
        index == 0
            ? .end(of: Revision(max(revision.rawValue, 1) - 1)) : EventID(revision, index: index - 1)
    }
}
