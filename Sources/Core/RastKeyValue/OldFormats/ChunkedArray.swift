// An array that is cheap to change after a copy of the store.

/// Elements in chunks, so that neither growth nor a write after a copy duplicates all of them.
struct ChunkedArray<Element: Sendable>: Sendable {
    private var chunks: [[Element]] = []
    private(set) var count = 0

    private static var chunkBits: Int { 8 }
    private static var chunkCount: Int { 1 << chunkBits }

    subscript(index: Int32) -> Element {
        @inline(__always) get { chunks[Int(index) >> Self.chunkBits][Int(index) & (Self.chunkCount - 1)] }
        @inline(__always) _modify {
            yield &chunks[Int(index) >> Self.chunkBits][Int(index) & (Self.chunkCount - 1)]
        }
    }

    mutating func append(_ element: Element) {
        if count % Self.chunkCount == 0 { chunks.append(Array(repeating: element, count: Self.chunkCount)) }
        self[Int32(count)] = element
        count += 1
    }
}
