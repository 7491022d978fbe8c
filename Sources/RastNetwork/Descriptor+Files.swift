// Small files that are read at once: options, tokens and secrets.
internal import Glibc

extension Descriptor {
    /// The content of a file or a pipe.
    ///
    /// - Throws: `SystemError`, with `EFBIG` if it has more than `bytesMax` bytes.
    public static func contents(ofFile path: String, bytesMax: Int) throws(SystemError) -> [UInt8] {
        let file = Descriptor(owning: open(path, O_RDONLY | O_CLOEXEC))
        if file.isNone { throw SystemError("open \(path)", code: errno) }
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        while bytes.count <= bytesMax {
            let count = read(file.raw, &chunk, chunk.count)
            if count == 0 { return bytes }
            if count < 0, errno != EINTR { throw SystemError("read \(path)", code: errno) }
            bytes += chunk.prefix(max(count, 0))
        }
        throw SystemError("read \(path)", code: EFBIG)
    }
}

/// The properties of a file that change when it is written, replaced, or made readable.
public struct FileVersion: Equatable, Sendable {
    private let identity: [UInt64]

    /// Follows symbolic links, which Kubernetes and certbot replace. Nil if there is no regular file.
    public init?(of path: String) {
        var status = stat()
        guard stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else { return nil }
        let change = [status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
        identity =
            [UInt64(status.st_dev), UInt64(status.st_ino)] + change.map { UInt64(truncatingIfNeeded: $0) }
    }
}
