// The journal's disk operations as system calls.
internal import CRastLinux
internal import Glibc
internal import RastCollections
package import RastJournal
internal import RastSystem
internal import RastWire

/// Carries out the journal's operations in a data directory. Used by one thread only.
package final class PosixDisk {
    package let directory: DataDirectory
    fileprivate struct OpenFile: ~Copyable {
        let file: File
        let descriptor: Descriptor
    }
    /// Files that are still being written; at most ``openMax``. An open file keeps its space when another
    /// thread removes it.
    private var open = SlotMap<OpenFile>()
    private static let openMax = 8
    /// Batches are assembled here, so that each is one call, aligned for direct I/O.
    private let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 2 << 20, alignment: pageBytes)
    /// Whether the log is written by direct I/O: until a file system refuses it.
    private var usesDirectIO = true

    package init(_ directory: DataDirectory) { self.directory = directory }

    deinit { buffer.deallocate() }

    private var path: String { directory.path }

    // Operations ------------------------------------------------------------------------------------------

    /// Carries out one operation completely.
    ///
    /// An operation that failed for lack of space can be repeated: it writes all of its bytes again, at the
    /// same offsets, before it syncs them (docs/internals/storage-format.md).
    package func carryOut(_ action: DiskAction) throws(DiskFailure) {
        switch action {
        case .write(let file, let offset, let slices, let isSynced):
            let raw = try descriptor(of: file)
            // The next write must find the file that has the name then.
            defer { if file == .vote { forget(file) } }
            try write(slices, at: offset, to: raw, file)
            if isSynced { try check(fdatasync(raw), "sync", file) }
        case .prepare(let file, let offset, let bytes, let isAllocatedOnly):
            let raw = try descriptor(of: file)
            let isCut = offset == 0 && isLonger(raw, than: bytes)
            if isCut { try check(ftruncate(raw, off_t(bytes)), "shorten", file) }
            if !(isAllocatedOnly && allocate(bytes, at: offset, in: raw)) {
                try prepare(bytes, at: offset, to: raw, file)
            }
            try check(isCut ? fsync(raw) : fdatasync(raw), "sync", file)
        case .rename(let file, let to):
            try rename(file, to: to)
        case .remove(let file):
            forget(file)
            let (folder, name) = file.location
            try check(unlinkat(directory.raw(of: folder), name, 0), "remove", file)
        case .keep(let file):
            forget(file)
            try directory.keep(file, beside: file.isUsableIfCorrupted)
        case .syncFolder(let folder):
            let path = directory.path(of: folder)
            let result = DataDirectory.syncNames(
                of: directory.raw(of: folder), path, directory.calls, directory.warnings)
            if result == 0 { return }
            // Names cannot be written again as bytes can, so this failure is final, whatever its reason.
            throw DiskFailure(reason: .failed, message: failure("sync \(path)", -result).message)
        }
    }

    private func isLonger(_ raw: Int32, than bytes: UInt64) -> Bool {
        var status = stat()
        return fstat(raw, &status) == 0 && UInt64(max(0, status.st_size)) > bytes
    }

    private func rename(_ file: File, to: File) throws(DiskFailure) {
        if case .segment = file { try checkUnshared(file) }
        let result = rename(file, as: to)
        if result < 0 { throw failure("rename \(path)/\(file) to \(path)/\(to)", -result) }
        forget(to)
        guard to.isLog else { return forget(file) }
        // Earlier segments are complete. If somebody deletes them, they must not keep their space.
        if case .segment(let number) = to { forget(.segment(number - 1)) }
        guard let token = token(of: file), let moved = open.remove(token) else { return }
        remember(to, moved.intoDescriptor())
    }

    /// Refuses a file with a hard link, or behind a symbolic one: its content may be somebody's copy.
    private func checkUnshared(_ file: File) throws(DiskFailure) {
        let (folder, name) = file.location
        var status = stat()
        try check(fstatat(directory.raw(of: folder), name, &status, AT_SYMLINK_NOFOLLOW), "inspect", file)
        guard status.st_nlink == 1, status.st_mode & S_IFMT == S_IFREG else {
            throw failure("reuse \(path)/\(file)", EMLINK)
        }
    }

    /// - Returns: 0, or the negated errno.
    private func rename(_ file: File, as other: File) -> Int32 {
        let (folder, name) = file.location
        let (otherFolder, otherName) = other.location
        let (from, to) = (directory.raw(of: folder), directory.raw(of: otherFolder))
        switch other {
        case .vote, .identity, .identityDraft, .corruption, .corruptionDraft, .logEnd, .tokenRequirement:
            break
        case .segment, .spare, .snapshot, .snapshotDraft, .incoming:
            let result = directory.calls.renameNew(name, in: from, to: otherName, in: to)
            guard result == -EEXIST, case .snapshot = other else { return result }
            // The old snapshot of this entry had a diverged state or was corrupted. The new one is verified.
            try? directory.keep(other, beside: true, because: "is replaced")
        }
        return renameat(from, name, to, otherName) == 0 ? 0 : -errno
    }

    private func write(
        _ slices: [ByteSlice], at offset: UInt64, to raw: Int32, _ file: File
    ) throws(DiskFailure) {
        var position = offset
        var count = 0
        for slice in slices {
            var range = slice.range
            while !range.isEmpty {
                let part = range.prefix(buffer.count - count)
                slice.bytes.withUnsafeBytes { bytes in
                    UnsafeMutableRawBufferPointer(rebasing: buffer[count...])
                        .copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes[part]))
                }
                count += part.count
                range.removeFirst(part.count)
                if count == buffer.count { try writeBuffer(&count, at: &position, to: raw, file) }
            }
        }
        if count > 0 { try writeBuffer(&count, at: &position, to: raw, file) }
    }

    private func writeBuffer(
        _ count: inout Int, at position: inout UInt64, to raw: Int32, _ file: File
    ) throws(DiskFailure) {
        try write(UnsafeRawBufferPointer(rebasing: buffer[..<count]), at: position, to: raw, file)
        position += UInt64(count)
        count = 0
    }

    /// Extends a file by blocks that read as zeros, without writing them.
    ///
    /// - Returns: false if the zeros must be written. That works on every file system, and reports a full or
    ///   failed disk.
    private func allocate(_ bytes: UInt64, at offset: UInt64, in raw: Int32) -> Bool {
        // fallocate(2) keeps existing content.
        !isLonger(raw, than: offset) && rast_allocate(raw, Int64(offset), Int64(bytes)) == 0
    }

    private func prepare(
        _ bytes: UInt64, at offset: UInt64, to raw: Int32, _ file: File
    ) throws(DiskFailure) {
        if let start = buffer.baseAddress { memset(start, 0, Int(min(bytes, UInt64(buffer.count)))) }
        var position = offset
        while position < offset + bytes {
            var count = Int(min(offset + bytes - position, UInt64(buffer.count)))
            try writeBuffer(&count, at: &position, to: raw, file)
        }
    }

    private func write(
        _ bytes: UnsafeRawBufferPointer, at offset: UInt64, to raw: Int32, _ file: File
    ) throws(DiskFailure) {
        assert(!file.isLog || offset % UInt64(pageBytes) == 0 && bytes.count % pageBytes == 0)
        var done = 0
        while done < bytes.count {
            let count = pwrite(
                raw, bytes.baseAddress.map { $0 + done }, bytes.count - done, off_t(offset) + off_t(done))
            let code = count < 0 ? errno : ENOSPC
            if code == EINTR || Self.refusesDirect(code) && stopsDirectIO(raw, file) { continue }
            if count <= 0 { throw failure("write \(path)/\(file)", code) }
            done += count
        }
    }

    private static func refusesDirect(_ code: Int32) -> Bool { code == EINVAL || code == EOPNOTSUPP }

    /// Stops direct I/O for a file. Returns whether it was in use.
    ///
    /// The file is opened again, because a file system in user space does not notice a changed flag.
    private func stopsDirectIO(_ raw: Int32, _ file: File) -> Bool {
        let flags = fcntl(raw, F_GETFL)
        guard flags >= 0, flags & Descriptor.direct != 0 else { return false }
        usesDirectIO = false
        let (folder, name) = file.location
        let fresh = Descriptor(owning: openat(directory.raw(of: folder), name, O_WRONLY | O_CLOEXEC))
        return !fresh.isNone && dup2(fresh.raw, raw) == raw && fcntl(raw, F_SETFD, FD_CLOEXEC) == 0
    }

    // Open files ------------------------------------------------------------------------------------------

    private func token(of file: File) -> SlotToken? { open.tokens.first { open[$0].file == file } }

    private func descriptor(of file: File) throws(DiskFailure) -> Int32 {
        for slot in 0..<open.limit where open.isTaken(slot) && open[slot].file == file {
            return open[slot].descriptor.raw
        }
        let raw = try opened(file)
        remember(file, Descriptor(owning: raw))
        return raw
    }

    /// A shortage of descriptors is not a failure of the disk. First, other files are closed; then this waits
    /// for up to 30 s, since connections end at any time.
    private func opened(_ file: File) throws(DiskFailure) -> Int32 {
        let (folder, name) = file.location
        let deadline = monotonicNanoseconds() + Self.shortageNanosecondsMax
        // A file in a moved folder could be written, but no start would find it.
        guard directory.prepareForNewFile(in: folder) else { throw failure("open \(path)/\(file)", ENOENT) }
        while true {
            let direct = file.isLog && usesDirectIO ? Descriptor.direct : 0
            let raw = openat(
                directory.raw(of: folder), name, O_WRONLY | O_CREAT | O_CLOEXEC | direct,
                directory.access.file)
            if raw >= 0 { return raw }
            let code = errno
            if direct != 0 && Self.refusesDirect(code) {
                usesDirectIO = false
                continue
            }
            if code == ENOENT, directory.isLost(folder), directory.prepareForNewFile(in: folder) {
                continue
            }
            guard SystemError("open", code: code).isShortageOfDescriptors,
                monotonicNanoseconds() < deadline
            else { throw failure("open \(path)/\(file)", code) }
            if let token = open.tokens.first { _ = open.remove(token) } else { usleep(5_000) }
        }
    }
    /// A shortage of descriptors usually passes within this time.
    private static let shortageNanosecondsMax: UInt64 = 30_000_000_000

    private func remember(_ file: File, _ descriptor: consuming Descriptor) {
        if open.count >= Self.openMax { _ = open.remove(open.tokens[0]) }
        _ = open.insert(OpenFile(file: file, descriptor: descriptor))
    }

    private func forget(_ file: File) {
        while let token = token(of: file) { _ = open.remove(token) }
    }

    // Space -----------------------------------------------------------------------------------------------

    /// Frees disk space: removes the oldest kept file. If there is none, it releases the blocks of prepared
    /// segments, except those of the file that `action` writes.
    func freeSpace(for action: DiskAction) {
        if directory.removeKept() { return }
        guard let files = try? directory.logFiles() else { return }
        for case (let file, let bytes) in files where bytes > 0 && !action.writes(file) {
            guard case .spare = file, let raw = try? descriptor(of: file) else { continue }
            _ = ftruncate(raw, 0)
        }
    }

    // Errors ----------------------------------------------------------------------------------------------

    private func check(_ result: Int32, _ verb: String, _ file: File) throws(DiskFailure) {
        if result != 0 { throw failure("\(verb) \(path)/\(file)", errno) }
    }

    private func failure(_ action: String, _ code: Int32) -> DiskFailure {
        DataDirectory.diskFailure(action, code)
    }
}

extension File {
    /// Whether it is written in whole pages that are hardly ever read again. In the page cache, each would
    /// cost a copy and a page of memory.
    fileprivate var isLog: Bool {
        switch self {
        case .segment, .spare: true
        case .vote, .identity, .identityDraft, .corruption, .corruptionDraft, .logEnd, .tokenRequirement,
            .snapshot,
            .snapshotDraft,
            .incoming:
            false
        }
    }
}

extension DiskAction {
    fileprivate func writes(_ file: File) -> Bool {
        switch self {
        case .write(let own, _, _, _), .prepare(let own, _, _, _), .rename(let own, _): own == file
        case .remove, .keep, .syncFolder: false
        }
    }
}

extension PosixDisk.OpenFile {
    fileprivate consuming func intoDescriptor() -> Descriptor { descriptor }
}
