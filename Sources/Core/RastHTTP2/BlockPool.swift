// The allocator of one libnghttp2 session, which reuses small blocks.
internal import CRastNghttp2

/// Keeps the small blocks that the library has freed, in one list per size.
///
/// The library allocates its stream, each outgoing frame, and each name and value that is not in HPACK's
/// table: 6 to 18 blocks per request. Each session has its own pool, so only one thread uses it.
///
///     | Header, 16 bytes | the library's bytes, a multiple of 64 |
@unsafe struct BlockPool: ~Copyable {
    @unsafe private struct Header {
        /// The next block of its list, while it is free.
        var next: UnsafeMutablePointer<Header>?
        let capacity: UInt32
        var isFree = false
    }

    private static var headerBytes: Int { 16 }
    private static var stepBytes: Int { 64 }
    /// Larger blocks are not kept.
    private static var blockBytesMax: Int { 512 }

    /// List `n` has the blocks with a capacity of `n + 1` steps.
    private var lists = unsafe InlineArray<8, UnsafeMutablePointer<Header>?>(repeating: nil)
    /// The memory of the free blocks.
    private(set) var bytes = 0
    private var bytesMax = 0

    /// Changes the limit of ``bytes``. If the free blocks exceed it, all of them are released.
    mutating func limit(to newBytesMax: Int) {
        unsafe bytesMax = newBytesMax
        guard unsafe bytes > newBytesMax else { return }
        for index in unsafe lists.indices {
            while let block = unsafe takeBlock(from: index) { unsafe block.deallocate() }
        }
    }

    @inline(__always)
    private mutating func takeBlock(from index: Int) -> UnsafeMutablePointer<Header>? {
        guard let block = unsafe lists[index] else { return nil }
        unsafe lists[index] = block.pointee.next
        unsafe block.pointee.isFree = false
        unsafe bytes &-= Self.headerBytes &+ Int(block.pointee.capacity)
        return unsafe block
    }

    @inline(__always)
    private static func header(of memory: UnsafeMutableRawPointer) -> UnsafeMutablePointer<Header> {
        unsafe (memory - headerBytes).assumingMemoryBound(to: Header.self)
    }

    // The functions of malloc -----------------------------------------------------------------------------

    @inline(__always)
    private mutating func allocate(_ count: Int) -> UnsafeMutableRawPointer? {
        if unsafe count > 0 && count <= Self.blockBytesMax,
            let block = unsafe takeBlock(from: (count &- 1) / Self.stepBytes)
        {
            return unsafe UnsafeMutableRawPointer(block) + Self.headerBytes
        }
        return unsafe Self.allocateNew(count)
    }

    @inline(never)
    private static func allocateNew(_ count: Int) -> UnsafeMutableRawPointer? {
        guard count >= 0, count <= Int32.max else { return nil }
        let capacity = unsafe (max(count, 1) + stepBytes - 1) / stepBytes * stepBytes
        let block = unsafe UnsafeMutableRawPointer.allocate(byteCount: headerBytes + capacity, alignment: 16)
        unsafe block.initializeMemory(as: Header.self, to: Header(capacity: UInt32(capacity)))
        return unsafe block + headerBytes
    }

    @inline(__always)
    private mutating func free(_ memory: UnsafeMutableRawPointer) {
        let block = unsafe Self.header(of: memory)
        precondition(unsafe !block.pointee.isFree, "libnghttp2 has freed a block twice")
        let capacity = unsafe Int(block.pointee.capacity)
        let newBytes = unsafe bytes &+ Self.headerBytes &+ capacity
        guard unsafe capacity <= Self.blockBytesMax && newBytes <= bytesMax else {
            return unsafe block.deallocate()
        }
        let index = unsafe (capacity &- 1) / Self.stepBytes
        unsafe block.pointee.next = lists[index]
        unsafe block.pointee.isFree = true
        unsafe lists[index] = block
        unsafe bytes = newBytes
    }

    private mutating func allocateZeroed(_ count: Int, of size: Int) -> UnsafeMutableRawPointer? {
        let (total, isTooLarge) = count.multipliedReportingOverflow(by: size)
        guard !isTooLarge, let memory = unsafe allocate(total) else { return nil }
        unsafe memory.initializeMemory(as: UInt8.self, repeating: 0, count: total)
        return unsafe memory
    }

    private mutating func resize(_ old: UnsafeMutableRawPointer?, to count: Int) -> UnsafeMutableRawPointer? {
        guard let new = unsafe allocate(count) else { return nil }
        if let old = unsafe old {
            unsafe new.copyMemory(
                from: old, byteCount: min(count, Int(Self.header(of: old).pointee.capacity)))
            unsafe free(old)
        }
        return unsafe new
    }

    // The library's interface -----------------------------------------------------------------------------

    @inline(__always)
    private static func pool(at address: UnsafeMutableRawPointer?) -> UnsafeMutablePointer<BlockPool> {
        unsafe address.unsafelyUnwrapped.assumingMemoryBound(to: BlockPool.self)
    }

    /// The pool must outlive the session that gets this allocator.
    static func allocator(of pool: UnsafeMutablePointer<BlockPool>) -> nghttp2_mem {
        unsafe nghttp2_mem(
            mem_user_data: pool,
            malloc: { count, owner in unsafe BlockPool.pool(at: owner).pointee.allocate(count) },
            free: { memory, owner in
                if let memory = unsafe memory { unsafe BlockPool.pool(at: owner).pointee.free(memory) }
            },
            calloc: { count, size, owner in
                unsafe BlockPool.pool(at: owner).pointee.allocateZeroed(count, of: size)
            },
            realloc: { old, count, owner in unsafe BlockPool.pool(at: owner).pointee.resize(old, to: count) })
    }
}
