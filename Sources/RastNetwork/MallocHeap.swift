// Returns the free pages of malloc's heap to the kernel.
internal import CRastLinux
internal import Glibc
internal import Synchronization

/// The heap of a process that has only one malloc arena.
public enum MallocHeap {
    private static let hasOneArena = Atomic(false)

    /// Whether ``useSingleMallocArena()`` was called. A node in another program leaves the heap alone.
    public static var isOwned: Bool { hasOneArena.load(ordering: .relaxed) }

    static func own() { hasOneArena.store(true, ordering: .relaxed) }

    /// Releases free ranges from 64 KiB on, while other threads can allocate.
    ///
    /// `malloc_trim` holds the arena's lock while the kernel frees pages, which takes long for gigabytes.
    /// So this allocates the free ranges, discards their content, and frees them again.
    public static func releaseLargeRanges() {
        let (end, pageBytes) = (UInt(bitPattern: sbrk(0)), UInt(sysconf(Int32(_SC_PAGESIZE))))
        var blocks: [UnsafeMutableRawPointer] = []
        for bytes: UInt in [1 << 20, 64 << 10] {
            while let block = malloc(Int(bytes)) {
                let start = UInt(bitPattern: block)
                // A block from a new mapping or a grown heap shows that no free range is left.
                guard start < end, end - start >= bytes else {
                    free(block)
                    break
                }
                blocks.append(block)
                let first = (start + pageBytes - 1) & ~(pageBytes - 1)
                let count = (start + bytes - first) & ~(pageBytes - 1)
                madvise(block + Int(first - start), Int(count), MADV_DONTNEED)
            }
        }
        for block in blocks { free(block) }
    }

    /// Releases all free pages. Other threads cannot allocate meanwhile.
    public static func releaseAll() { rast_trim_heap() }
}
