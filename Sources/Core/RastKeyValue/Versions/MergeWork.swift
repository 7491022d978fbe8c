// The work on versions that another thread can do before the store needs it (rule 40).
internal import Synchronization

/// Sorts full blocks of the buffers, and computes the merge of a sealed buffer.
///
/// No result depends on whether or when it runs. Readers scan the blocks that are not sorted yet, and the
/// store computes a missing merge itself.
public struct MergeWork: Sendable {
    let blocks: [UnsortedBlock]
    let merge: PendingMerge?

    /// Whether it has a merge. That makes the merges of all earlier work unnecessary.
    public var hasMerge: Bool { merge != nil }

    /// Does only the part that readers benefit from, which takes less than a millisecond per block.
    public func sortBlocks() {
        for block in blocks { block.sort() }
    }

    /// Does all that is not done yet.
    public func run() {
        sortBlocks()
        merge?.run()
    }
}

/// The order by key of one block of a ``VersionBuffer``, once a thread has computed it.
///
/// It holds no records, and a version's key never changes. So copies of the store can share this object, and
/// it stays valid after a purge or a relocation.
final class BlockOrder: Sendable {
    fileprivate let sorted = Mutex<[UInt16]?>(nil)

    /// The positions within the block, sorted by key and then by position.
    var offsets: [UInt16]? { sorted.withLock { $0 } }
}

/// The chunks of a block, and the place for their order.
struct UnsortedBlock: Sendable {
    let chunks: [[KeptVersion]]
    let order: BlockOrder

    fileprivate func sort() {
        guard order.offsets == nil else { return }
        var keys: [KeyBytes] = unsafe []
        unsafe keys.reserveCapacity(VersionBuffer.blockVersions)
        for chunk in chunks {
            for index in chunk.indices {
                chunk.prefetch(index + 16)
                unsafe keys.append(chunk.key(at: index))
            }
        }
        let items = unsafe SortItem.sorted(count: keys.count) { unsafe keys[$0] }
        let offsets = items.map { UInt16($0.index) }
        withExtendedLifetime(chunks) {}
        order.sorted.withLock { $0 = offsets }
    }
}
