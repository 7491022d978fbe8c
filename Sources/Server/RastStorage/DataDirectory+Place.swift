// Whether the open folders are still those that the next start would find (rule 33).
//
// A descriptor follows its folder through a move, and outlives its deletion. File systems differ in what they
// then report for it: no links, an error, or nothing unusual. So the only question asked is whether the path
// still leads to the open folder. An open descriptor keeps the inode's number from being reused.
internal import Glibc
internal import RastJournal
internal import RastProgramSupport
internal import RastSystem

extension DataDirectory {
    /// Whether the folder was neither deleted, moved nor replaced, and neither was any folder above it.
    func isInPlace(_ folder: Folder) throws(DiskFailure) -> Bool {
        let name = folder == .root ? "" : folder == .log ? "/log" : "/snapshot"
        return try isReachable(raw(of: folder), as: name)
    }

    /// Whether a start could use a new file in this folder. It creates a lost folder again if it can.
    func prepareForNewFile(in folder: Folder) -> Bool {
        // On FUSE and NFS, `rm -r` leaves the folders that have open files. Such a rest cannot be completed.
        if !hasLock, isLost(.log) || isLost(.snapshot) { return false }
        return !isLost(folder) || recreate(folder)
    }

    /// False also if that cannot be told. The check of rule 33 then warns.
    func isLost(_ folder: Folder) -> Bool { (try? isInPlace(folder)) == false }

    private var hasLock: Bool { (try? isReachable(rawLock, as: "/lock")) == true }

    /// The next start opens ``path``, so if that leads anywhere, it must lead here, and not to a copy. The
    /// resolved path counts only while it leads nowhere, because a deployment may delete a link in it.
    private func isReachable(_ raw: Int32, as name: String) throws(DiskFailure) -> Bool {
        var status = stat()
        return try Self.leads((stat(path, &status) == 0 ? path : absolutePath) + name, to: raw)
    }

    /// Creates `log` or `snapshot` again after its loss, under the same descriptor. Returns whether it has
    /// done so. Without the file `lock`, the directory may belong to another process by now.
    private func recreate(_ folder: Folder) -> Bool {
        guard folder != .root, hasLock else { return false }
        let name = folder == .log ? "log" : "snapshot"
        // The next call fails if this one has, unless somebody else has created the folder.
        _ = calls.makeFolder(name, in: root.raw, mode: access.folder)
        let fresh = Descriptor(owning: calls.open(name, in: root.raw, O_RDONLY | O_DIRECTORY))
        guard !fresh.isNone, Self.syncNames(of: root.raw, path, calls, warnings) == 0,
            dup2(fresh.raw, raw(of: folder)) >= 0, fcntl(raw(of: folder), F_SETFD, FD_CLOEXEC) == 0
        else { return false }
        return (try? isInPlace(folder)) == true
    }

    /// Resolves links and the working directory, because a deployment may remove those without moving any
    /// data. Returns `path` itself if the process may not search the folders above its working directory.
    static func absolutePath(of path: String, open raw: Int32) -> String {
        guard let absolute = Path.resolved(path) else { return path }
        return (try? leads(absolute, to: raw)) == true ? absolute : path
    }

    private static func leads(_ path: String, to raw: Int32) throws(DiskFailure) -> Bool {
        var named = stat()
        var opened = stat()
        while stat(path, &named) != 0 || fstat(raw, &opened) != 0 {
            switch errno {
            case EINTR: continue
            // FUSE and NFS also report these for the descriptor of a deleted folder.
            case ENOENT, ENOTDIR, ESTALE: return false
            case let code: throw diskFailure("inspect \(path)", code)
            }
        }
        return named.st_dev == opened.st_dev && named.st_ino == opened.st_ino
    }
}
