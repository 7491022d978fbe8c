// Takes paths apart, and inspects, lists, creates and removes what they name.
package import Glibc
internal import RastSystem

/// The operations on paths that the commands and the node share.
///
/// The node's data directory makes its own system calls, because tests inject faults into them.
package enum Path {
    /// The last component, as in `b` for `a/b/`. Empty for the root.
    package static func name(of path: String) -> String {
        path.unicodeScalars.split(separator: "/").last.map { String($0) } ?? ""
    }

    /// The folder that contains the last component, as dirname(1) prints it: `a` for `a/b/`, and `.` for `b`.
    package static func parent(of path: String) -> String {
        let above = path.unicodeScalars.split(separator: "/").dropLast().map { String($0) }
        if path.unicodeScalars.first == "/" { return "/" + above.joined(separator: "/") }
        return above.isEmpty ? "." : above.joined(separator: "/")
    }

    /// The absolute path without symbolic links. Nil if it does not exist, and `errno` then has the reason.
    package static func resolved(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }

    /// Whether anything has this name, even a symbolic link that leads nowhere.
    package static func exists(_ path: String) -> Bool {
        var status = stat()
        return lstat(path, &status) == 0
    }

    /// Whether the path leads to a folder.
    package static func isFolder(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }

    /// Nil unless the path leads to a regular file.
    package static func regularFileStatus(_ path: String) -> stat? {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG ? status : nil
    }

    /// The entries of a folder, sorted. A missing folder has none.
    package static func names(inFolder path: String) throws(StartFailure) -> [String] {
        let raw = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if raw < 0, errno == ENOENT || errno == ENOTDIR { return [] }
        if raw < 0 { throw StartFailure("Cannot open \(path): \(String(cString: strerror(errno))).") }
        let folder = Descriptor(owning: raw)
        do throws(SystemError) {
            return try folder.names().sorted()
        } catch {
            throw StartFailure("Cannot list \(path): \(error.reason).")
        }
    }

    /// Creates a folder, and those above it that are missing. Returns the new folders, the highest first.
    @discardableResult
    package static func createFolders(_ path: String, mode: mode_t) throws(StartFailure) -> [String] {
        if isFolder(path) { return [] }
        let parent = parent(of: path)
        let above = parent == path ? [] : try createFolders(parent, mode: mode)
        if mkdir(path, mode) == 0 { return above + [path] }
        let reason = String(cString: strerror(errno == EEXIST ? ENOTDIR : errno))
        // Another process may have been faster.
        guard isFolder(path) else { throw StartFailure("Cannot create the folder \(path): \(reason).") }
        return above
    }

    /// Removes a file, or a folder with its contents, as far as possible. It follows no symbolic link.
    package static func removeTree(_ path: String) {
        var status = stat()
        guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR else {
            _ = unlink(path)
            return
        }
        for name in (try? names(inFolder: path)) ?? [] { removeTree("\(path)/\(name)") }
        _ = rmdir(path)
    }
}
