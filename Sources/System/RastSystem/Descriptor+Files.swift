// Reads and writes whole files, such as options, tokens and secrets, and lists folders.
internal import CRastLinux
internal import Glibc

extension Descriptor {
    /// The content of a file or a pipe.
    ///
    /// - Throws: `SystemError`, with `EFBIG` if it has more than `bytesMax` bytes.
    public static func contents(ofFile path: String, bytesMax: Int) throws(SystemError) -> [UInt8] {
        let file = Descriptor(owning: open(path, O_RDONLY | O_CLOEXEC))
        if file.isNone { throw SystemError("open \(path)", code: errno) }
        return try contents(of: file.raw, named: path, bytesMax: bytesMax)
    }

    /// The same for a descriptor that is open already.
    public static func contents(
        of raw: Int32, named name: String, bytesMax: Int
    ) throws(SystemError) -> [UInt8] {
        var bytes: [UInt8] = []
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        while bytes.count <= bytesMax {
            let count = read(raw, &chunk, chunk.count)
            if count == 0 { return bytes }
            if count < 0, errno != EINTR { throw SystemError("read \(name)", code: errno) }
            bytes += chunk.prefix(max(count, 0))
        }
        throw SystemError("read \(name)", code: EFBIG)
    }

    /// The names of all entries in a folder, without `.` and `..`, in any order. It uses getdents(2), whose
    /// errors differ from the end of the list, unlike those of readdir(3).
    ///
    /// Open the descriptor for this call only: it stays at the end of the list, so a second call returns
    /// nothing.
    ///
    /// - Parameter beforeEach: called before each system call. An error that it throws ends the listing.
    /// - Returns: all names.
    /// - Throws: `SystemError` if the system cannot list all entries.
    public func rawNames(
        beforeEach: () throws(SystemError) -> Void = {}
    ) throws(SystemError) -> [[UInt8]] {
        var names: [[UInt8]] = []
        var bytes = [CChar](repeating: 0, count: rast_names_bytes)
        while true {
            try beforeEach()
            let count = Int(try Self.check(rast_read_names(raw, &bytes), "list a folder"))
            if count == 0 { return names }
            for name in bytes[..<count].split(separator: 0) {
                let name = name.map { UInt8(bitPattern: $0) }
                if !name.elementsEqual(".".utf8), !name.elementsEqual("..".utf8) { names.append(name) }
            }
        }
    }

    /// The same names as text, in which bytes that are not UTF-8 are replaced.
    public func names(beforeEach: () throws(SystemError) -> Void = {}) throws(SystemError) -> [String] {
        try rawNames(beforeEach: beforeEach).map { String(decoding: $0, as: UTF8.self) }
    }
}

/// Writes all bytes to a blocking descriptor. Returns the error, if there is one.
public func writeAll(_ bytes: ArraySlice<UInt8>, to descriptor: Int32) -> SystemError? {
    var rest = bytes
    while !rest.isEmpty {
        let count = rest.withUnsafeBytes { write(descriptor, $0.baseAddress, $0.count) }
        if count == 0 || count < 0 && errno != EINTR {
            return SystemError("write", code: count == 0 ? ENOSPC : errno)
        }
        rest = rest.dropFirst(max(count, 0))
    }
    return nil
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
