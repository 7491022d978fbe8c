// The entries of a `RastState`, stored so that consecutive states share most of them.
internal import Synchronization

/// Entries in the order of their keys' bytes.
///
/// The consumer of `follow` keeps a state while the next one is built, so each change would copy a single
/// array completely. The entries are therefore split into chunks. With 100,000 keys, a change copies one
/// chunk of at most 256 entries and a list of at most 800 chunks.
struct SortedEntries: Hashable, Sendable {
    private final class JoinedChunks: Sendable { let entries = Mutex<[RastEntry]?>(nil) }

    /// None is empty.
    private var chunks: [[RastEntry]] = []
    /// Lets a loop index ``all`` without joining the chunks each time.
    private var joined = JoinedChunks()

    private static let chunkCountMax = 256

    init(_ entries: [RastEntry]) {
        let sorted = entries.sorted { $0.key.utf8.lexicographicallyPrecedes($1.key.utf8) }
        chunks = stride(from: 0, to: sorted.count, by: Self.chunkCountMax).map {
            Array(sorted[$0...].prefix(Self.chunkCountMax))
        }
    }

    var all: [RastEntry] {
        joined.entries.withLock { entries in
            let all = entries ?? Array(chunks.joined())
            entries = all
            return all
        }
    }

    /// Setting nil removes the entry.
    subscript(key: String) -> RastEntry? {
        get {
            guard !chunks.isEmpty else { return nil }
            let (chunk, range) = place(of: key)
            return chunks[chunk][range].first
        }
        set {
            joined = JoinedChunks()
            guard !chunks.isEmpty else {
                chunks = newValue.map { [[$0]] } ?? []
                return
            }
            let (chunk, range) = place(of: key)
            chunks[chunk].replaceSubrange(range, with: newValue.map { [$0] } ?? [])
            let entries = chunks[chunk]
            if entries.isEmpty {
                chunks.remove(at: chunk)
            } else if entries.count > Self.chunkCountMax {
                let half = entries.count / 2
                chunks.replaceSubrange(
                    chunk...chunk, with: [Array(entries[..<half]), Array(entries[half...])])
            }
        }
    }

    /// The range of the key's entry, which is empty where an absent key belongs.
    private func place(of key: String) -> (chunk: Int, range: Range<Int>) {
        let chunk = Self.firstIndex(from: key, count: chunks.count - 1) {
            chunks[$0][chunks[$0].count - 1].key
        }
        let entries = chunks[chunk]
        let index = Self.firstIndex(from: key, count: entries.count) { entries[$0].key }
        let isTaken = index < entries.count && entries[index].key.utf8.elementsEqual(key.utf8)
        return (chunk, index..<index + (isTaken ? 1 : 0))
    }

    /// A binary search. It compares bytes, because `String` would merge the Unicode forms of a key.
    private static func firstIndex(from key: String, count: Int, keyAt: (Int) -> String) -> Int {
        // The current keys arrive in order, so loading them only appends.
        if count == 0 || keyAt(count - 1).utf8.lexicographicallyPrecedes(key.utf8) { return count }
        var low = 0
        var high = count
        while low < high {
            let middle = (low + high) / 2
            if keyAt(middle).utf8.lexicographicallyPrecedes(key.utf8) {
                low = middle + 1
            } else {
                high = middle
            }
        }
        return low
    }

    static func == (one: SortedEntries, other: SortedEntries) -> Bool { one.all == other.all }

    func hash(into hasher: inout Hasher) { hasher.combine(all) }
}
