// Reads files of the data directory: for recovery, for peers that are behind, and for `rast log`.
internal import Glibc
internal import RaftCore
public import RastJournal
package import RastService
internal import RastSystem

extension DataDirectory: Storage {
    public func logFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] { try files(in: .log) }

    public func snapshotFiles() throws(DiskFailure) -> [(file: File, bytes: UInt64)] {
        try files(in: .snapshot)
    }

    private func files(in folder: Folder) throws(DiskFailure) -> [(file: File, bytes: UInt64)] {
        var files: [(file: File, bytes: UInt64)] = []
        for name in try names(in: folder) {
            guard let file = File(name, in: folder) else { continue }
            var status = stat()
            let result = calls.status(name, in: raw(of: folder), &status)
            // The directory's running node has removed or renamed it since it was listed.
            if result == -ENOENT, try !names(in: folder).contains(name) { continue }
            if result < 0 { throw failure("inspect", file, -result) }
            files.append((file, UInt64(max(0, status.st_size))))
        }
        return files
    }

    func names(in folder: Folder) throws(DiskFailure) -> [String] {
        do throws(DiskFailure) {
            return try names(in: raw(of: folder), path(of: folder))
        } catch {
            guard error.reason == .absent, isLost(folder) else { throw error }
            return []
        }
    }

    func names(in folder: Int32, _ path: String) throws(DiskFailure) -> [String] {
        do throws(SystemError) {
            return try calls.names(in: folder)
        } catch {
            throw Self.diskFailure("list \(path)", error.code)
        }
    }

    func path(of folder: Folder) -> String {
        switch folder {
        case .root: path
        case .log: "\(path)/log"
        case .snapshot: "\(path)/snapshot"
        }
    }

    public func read(_ file: File, offset: UInt64, count: Int) throws(DiskFailure) -> [UInt8]? {
        // O_NONBLOCK: opening does not block if a pipe has the name of a file.
        guard let descriptor = try openToRead(file, O_NONBLOCK) else { return nil }
        return try read(file, through: descriptor, offset: offset, count: count)
    }

    func read(
        _ file: File, through descriptor: borrowing Descriptor, offset: UInt64, count: Int
    ) throws(DiskFailure) -> [UInt8] {
        var result = 0
        let bytes = [UInt8](unsafeUninitializedCapacity: count) { buffer, filled in
            result = read(descriptor, into: UnsafeMutableRawBufferPointer(buffer), at: offset)
            filled = max(0, result)
        }
        if result < 0 { throw failure("read", file, Int32(-result)) }
        return bytes
    }

    /// Opens a file; nil if it does not exist. ENOENT counts only if the folder does not list the file.
    func openToRead(_ file: File, _ flags: Int32) throws(DiskFailure) -> Descriptor? {
        let (folder, name) = file.location
        let raw = calls.open(name, in: self.raw(of: folder), O_RDONLY | flags)
        if raw == -ENOENT, try !names(in: folder).contains(name) { return nil }
        if raw < 0 { throw failure("open", file, -raw) }
        return Descriptor(owning: raw)
    }

    /// Reads until the buffer is full, or the file's length is reached.
    ///
    /// - Returns: the number of bytes, or the negated errno: EIO if the system returns none of the bytes that
    ///   the file has.
    func read(
        _ descriptor: borrowing Descriptor, into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64
    ) -> Int {
        var filled = 0
        var hadNone = false
        while filled < buffer.count {
            let rest = UnsafeMutableRawBufferPointer(rebasing: buffer[filled...])
            let count = calls.read(descriptor.raw, into: rest, at: offset + UInt64(filled))
            if count < 0 { return count }
            filled += count
            if filled == buffer.count { return filled }
            var status = stat()
            let result = calls.status("", in: descriptor.raw, &status)
            if result < 0 { return Int(result) }
            if UInt64(max(0, status.st_size)) <= offset + UInt64(filled) { return filled }
            if count == 0 && hadNone { return -Int(EIO) }
            hadNone = count == 0
        }
        return filled
    }

    /// The present sizes; 0 where they are not known.
    package func usage() -> DiskUsage {
        var usage = DiskUsage()
        if let files = try? logFiles() { usage.logBytes = files.reduce(0) { $0 + $1.bytes } }
        if let files = try? snapshotFiles() {
            usage.draftBytes = files.reduce(0) { $0 + ($1.file.isDraft ? $1.bytes : 0) }
        }
        usage.keptBytes = removableBytes()
        usage.freeBytes = freeBytes
        return usage
    }

    /// Nil where the system does not say.
    var freeBytes: UInt64? {
        var space = statvfs()
        // A file system without any blocks does not know its size: ramfs, and some in user space.
        guard calls.space(root.raw, &space) == 0, space.f_blocks > 0 else { return nil }
        let size = space.f_frsize > 0 ? space.f_frsize : space.f_bsize
        let (bytes, isOver) = UInt64(space.f_bavail).multipliedReportingOverflow(by: UInt64(size))
        return isOver ? .max >> 1 : bytes
    }

    func failure(_ verb: String, _ file: File, _ code: Int32) -> DiskFailure {
        Self.diskFailure("\(verb) \(path)/\(file)", code)
    }

    /// The failure of a system call, for the journal.
    static func diskFailure(_ action: String, _ code: Int32) -> DiskFailure {
        let reason: DiskFailure.Reason =
            switch code {
            case ENOSPC, EDQUOT, EFBIG: .full
            case EROFS, EACCES, EPERM: .readOnly
            case ENOENT: .absent
            default: .failed
            }
        let limit = code == EFBIG ? ", for \(fileSizeLimit)" : ""
        return DiskFailure(reason: reason, message: "\(action): \(errorText(code))\(limit)")
    }

    /// The limit that a file has reached.
    private static var fileSizeLimit: String {
        var limit = rlimit()
        guard getrlimit(__rlimit_resource_t(RLIMIT_FSIZE.rawValue), &limit) == 0,
            limit.rlim_cur < UInt(Int.max)
        else { return "the file system allows no larger files" }
        return """
            this process may write files of \(limit.rlim_cur) bytes at most: raise ulimit -f, or use a \
            smaller --segment-size
            """
    }
}

extension File {
    /// The folder, and the file's name in it.
    var location: (folder: Folder, name: String) {
        (folder, String(description.split(separator: "/").last ?? ""))
    }

    /// The file with exactly this name in a folder; nil if the name is not rast's.
    init?(_ name: String, in folder: Folder) {
        // The largest number is not used, since it has no successor.
        let numbers = name.split { !$0.isNumber }.compactMap { UInt64($0) }.filter { $0 < maxSafeInteger }
        var files: [File] = [
            .vote, .identity, .identityDraft, .corruption, .corruptionDraft, .logEnd, .tokenRequirement,
            .incoming,
        ]
        if numbers.count == 1 { files = [.segment(numbers[0]), .spare(numbers[0])] }
        if numbers.count == 2 {
            let id = EntryID(term: Term(numbers[1]), index: LogIndex(numbers[0]))
            files = [.snapshot(id), .snapshotDraft(id)]
        }
        guard let file = files.first(where: { $0.location == (folder, name) }) else { return nil }
        self = file
    }
}
