// Loads nodes and records into the processor's cache before they are read.
internal import CRastPrefetch

// A large store does not fit into the cache, so most of the time of a search or a scan is spent waiting for
// memory. Loads that depend on each other wait one after the other, and so do retains, which are atomic.
// Prefetching lets these waits overlap. It changes no result, and never faults, even past the end of an
// object.
extension TreeNode {
    /// The header, the heads and the record references of a node.
    private static var searchedBytes: Int { MemoryLayout<TreeNodeHeader>.stride + 16 * (capacity + 1) }
    /// The reference count and the header of a record, and the start of its key.
    static var recordStartBytes: Int { 192 }
    /// The processor's own prefetcher takes over within longer records.
    static var scannedRecordBytes: Int { 256 }

    @inline(__always)
    func prefetchChild(_ index: Int) {
        unsafe prefetchObject(referencedAt: children + index, bytes: Self.searchedBytes)
    }

    @inline(__always)
    func prefetchRecords(_ indexes: Range<Int>, bytes: Int = recordStartBytes) {
        for index in indexes { unsafe prefetchObject(referencedAt: records + index, bytes: bytes) }
    }

    /// Prefetches the child in which the search for a key continues, and returns it. A leaf prefetches the
    /// record that probably has the key, without reading it.
    func prefetchNextStep(to key: KeyBytes) -> Unmanaged<TreeNode>? {
        guard isLeaf else {
            let index = unsafe search(key).index
            prefetchChild(index)
            return unsafe unretainedChild(index)
        }
        let head = unsafe key.head(at: prefixCount)
        let index = unsafe TreeNode.countBelow(head, heads, count)
        prefetchRecords(index..<min(index + 1, count))
        return nil
    }
}

/// Reads the reference as a plain address, because a retain would already wait for the object.
@inline(__always)
func prefetchObject(referencedAt reference: UnsafeRawPointer, bytes: Int) {
    let cacheLineBytes = 64
    let object = unsafe reference.load(as: UnsafeRawPointer.self)
    for line in 0..<(bytes + cacheLineBytes - 1) / cacheLineBytes {
        unsafe rast_prefetch(object + line * cacheLineBytes)
    }
}
