// Frees the records of a tree in the order of their addresses.
internal import Synchronization

/// Collects the records that are freed together with a tree, and frees them in sorted batches.
///
/// After a mass delete, a snapshot's copy of the store can be the last owner of millions of records. In the
/// order of their keys they are scattered over the heap, so each `free` enlarges a different free range.
/// glibc's next `malloc`, in any thread, sorts that range into a list with thousands of sizes. The event loop
/// would then stall for many seconds. In the order of their addresses, consecutive records join the same
/// range, which is sorted only once.
struct RecordGarbage {
    /// Each address owns the only reference to its record.
    private var addresses: [UInt] = []
    private let batchCount: Int

    /// Larger batches need more temporary memory, and smaller ones enlarge each free range more often.
    init(recordCount: Int) { batchCount = max(recordCount / 16, 4_096) }

    /// Takes the record out of its slot, which is uninitialized afterwards.
    @inline(__always)
    mutating func take(from slot: UnsafeMutablePointer<Record>) {
        guard unsafe slot.pointee.isLastReference() else {
            unsafe slot.deinitialize(count: 1)
            return
        }
        unsafe addresses.append(UInt(bitPattern: Unmanaged.passRetained(slot.move().storage).toOpaque()))
        if addresses.count == batchCount { free() }
    }

    mutating func free() {
        addresses.sort()
        for index in addresses.indices {
            unsafe addresses.withUnsafeBufferPointer { all in
                guard index + 16 < all.count, let first = all.baseAddress else { return }
                unsafe prefetchObject(referencedAt: first + index + 16, bytes: 64)
            }
            guard let record = unsafe UnsafeRawPointer(bitPattern: addresses[index]) else { continue }
            unsafe Unmanaged<RecordStorage>.fromOpaque(record).release()
        }
        addresses.removeAll(keepingCapacity: true)
    }
}

extension TreeNode {
    /// Releases the records and children of a node that is about to be freed. Descendants that no other tree
    /// shares are dismantled recursively, so that their records are sorted in the same batches.
    func dismantle(into garbage: inout RecordGarbage) {
        unsafe headerPointer.pointee.isDismantled = true
        prefetchRecords(0..<count, bytes: 1)
        for index in 0..<count { unsafe garbage.take(from: records + index) }
        if isLeaf { return }
        for index in 0...count {
            if unsafe isKnownUniquelyReferenced(&children[index]) {
                // The retains of a thread that has just copied and released this child must be visible.
                atomicMemoryFence(ordering: .acquiring)
                unsafe children[index].dismantle(into: &garbage)
            }
            unsafe (children + index).deinitialize(count: 1)
        }
    }
}
