// A file without a name in the data directory, for a backup that its client reads slowly.
internal import Glibc
internal import RastService
internal import RastSystem

package final class TemporaryFile: SpoolFile {
    private let file: Descriptor
    private let directory: DataDirectory
    private let reserveBytes: UInt64
    private var unsyncedBytes = 0

    /// Written pages count against a cgroup's memory, and the kernel cannot drop them until they are on disk.
    private static let unsyncedBytesMax = 2 << 20
    /// Not all file systems support `O_TMPFILE`. If a crash leaves this name, the next file replaces it.
    private static let name = "backup.tmp"

    /// - Parameters:
    ///   - directory: the data directory.
    ///   - reserveBytes: the disk space that the file must leave free.
    package init?(in directory: DataDirectory, leaving reserveBytes: UInt64) {
        let flags = O_RDWR | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC
        let raw = directory.calls.open(Self.name, in: directory.root.raw, flags, mode: 0o600)
        guard raw >= 0 else { return nil }
        unlinkat(directory.root.raw, Self.name, 0)
        file = Descriptor(owning: raw)
        self.directory = directory
        self.reserveBytes = reserveBytes
    }

    package func write(_ bytes: [UInt8], at offset: UInt64) -> Bool {
        guard directory.freeBytes ?? .max >= reserveBytes + UInt64(bytes.count),
            pwrite(file.raw, bytes, bytes.count, off_t(offset)) == bytes.count
        else { return false }
        unsyncedBytes += bytes.count
        guard unsyncedBytes >= Self.unsyncedBytesMax else { return true }
        unsyncedBytes = 0
        return fdatasync(file.raw) == 0
    }

    package func read(_ count: Int, at offset: UInt64) -> [UInt8]? {
        var bytes = [UInt8](repeating: 0, count: count)
        return pread(file.raw, &bytes, count, off_t(offset)) == count ? bytes : nil
    }
}
