// Writes a file atomically: under a temporary name first, then sync and rename.
internal import CRastLinux
internal import Glibc
internal import RastProgramSupport
internal import RastSystem

/// A file with a temporary name until it is complete and on disk. A process writes only one at a time.
final class AtomicFile {
    let path: String
    private let temporaryPath: String
    private let file: Descriptor
    private var descriptor: Int32 { file.raw }

    /// - Throws: `StartFailure` if it cannot be created. An existing file stays unchanged.
    init(_ path: String, waitsForLock: Bool = false) throws(StartFailure) {
        self.path = try Self.target(path)
        let temporaryPath = self.path + ".part"
        self.temporaryPath = temporaryPath
        file = try TemporaryFileCleanup.begin(temporaryPath) { () throws(StartFailure) in
            try Self.open(temporaryPath, waitsForLock: waitsForLock)
        }
        // Report `ulimit -f` as an error, like a full disk. By default SIGXFSZ kills the process.
        _ = signal(SIGXFSZ, SIG_IGN)
    }

    /// Writes a small file. A new one gets `mode`, and an existing one keeps its own.
    static func replace(_ path: String, with text: String, mode: mode_t) throws(StartFailure) {
        try replace(path, with: Array(text.utf8), mode: mode)
    }

    static func replace(_ path: String, with bytes: [UInt8], mode: mode_t) throws(StartFailure) {
        let file = try AtomicFile(path)
        do throws(StartFailure) {
            if fchmod(file.descriptor, mode) != 0 { throw failure("Cannot set the mode of \(path)", errno) }
            try file.keepOwnerAndMode()
            try file.write(bytes[...])
            try file.commit()
        } catch {
            file.discard()
            throw error
        }
    }

    /// Copies owner and mode from the file to replace, if any, so that a service can still read it.
    func keepOwnerAndMode() throws(StartFailure) {
        var old = stat()
        guard stat(path, &old) == 0 else { return }
        guard fchown(descriptor, old.st_uid, old.st_gid) == 0, fchmod(descriptor, old.st_mode & 0o777) == 0
        else {
            throw Self.failure("Cannot keep the owner and mode of \(path)", errno)
        }
    }

    func write(_ bytes: ArraySlice<UInt8>) throws(StartFailure) {
        guard let error = writeAll(bytes, to: descriptor) else { return }
        throw Self.failure("Cannot write \(temporaryPath)", error.code)
    }

    /// Syncs the file, and renames it over an existing one. `other` is another path in the same folder.
    func commit(as other: String? = nil) throws(StartFailure) {
        let path = other ?? path
        if fsync(descriptor) != 0 { throw Self.failure("Cannot sync \(temporaryPath)", errno) }
        if rename(temporaryPath, path) != 0 {
            throw Self.failure("Cannot rename \(temporaryPath) to \(path)", errno)
        }
        TemporaryFileCleanup.end()
        let folder = Path.parent(of: path)
        let code = Self.sync(folder: folder)
        // A folder can be writable but not readable, and some file systems cannot sync folders. Then sync the
        // whole file system.
        let isRefused = [EACCES, EPERM, EINVAL, ENOTSUP].contains(code)
        if code != 0, !isRefused || rast_sync_file_system(descriptor) != 0 {
            throw Self.failure("Cannot sync \(folder)", isRefused ? errno : code)
        }
    }

    /// Syncs a folder. Returns 0 or the errno.
    static func sync(folder: String) -> Int32 {
        let raw = Glibc.open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        guard raw >= 0 else { return errno }
        defer { _ = close(raw) }
        return fsync(raw) == 0 ? 0 : errno
    }

    /// Removes the temporary file.
    func discard() {
        _ = unlink(temporaryPath)
        TemporaryFileCleanup.end()
    }

    /// The file to replace: the target of a symbolic link. Refuses devices, which root could replace by a
    /// file.
    private static func target(_ path: String) throws(StartFailure) -> String {
        var status = stat()
        guard stat(path, &status) == 0 else { return path }
        guard status.st_mode & S_IFMT == S_IFREG else {
            throw StartFailure(
                "\(path) exists and is not a regular file: specify a file, or - for standard output.")
        }
        guard let resolved = Path.resolved(path) else { throw failure("Cannot resolve \(path)", errno) }
        return resolved
    }

    /// Creates the temporary file, and locks it against other processes.
    private static func open(_ temporaryPath: String, waitsForLock: Bool) throws(StartFailure) -> Descriptor {
        while true {
            let raw = Glibc.open(temporaryPath, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o600)
            if raw < 0 { throw failure("Cannot write \(temporaryPath)", errno) }
            let file = Descriptor(owning: raw)
            if flock(file.raw, waitsForLock ? LOCK_EX : LOCK_EX | LOCK_NB) != 0 {
                let code = errno
                guard code == EWOULDBLOCK else { throw failure("Cannot lock \(temporaryPath)", code) }
                throw StartFailure("\(temporaryPath) is being written by another process.")
            }
            // Another process may have renamed or removed it between open and lock.
            var opened = stat()
            var named = stat()
            guard fstat(file.raw, &opened) == 0, stat(temporaryPath, &named) == 0,
                opened.st_ino == named.st_ino, opened.st_dev == named.st_dev
            else { continue }
            if ftruncate(file.raw, 0) != 0 { throw failure("Cannot write \(temporaryPath)", errno) }
            return file
        }
    }

    private static func failure(_ what: String, _ code: Int32) -> StartFailure {
        StartFailure("\(what): \(String(cString: strerror(code))).")
    }
}

/// The path of this process's incomplete file, global because a signal handler has no context.
enum TemporaryFileCleanup {
    /// Read by the signal handler, on any thread.
    @exclusivity(unchecked) nonisolated(unsafe) private static var path: UnsafeMutablePointer<CChar>?

    private static let signals = [SIGINT, SIGTERM, SIGHUP, SIGQUIT]

    /// Creates a file, and removes it if a signal ends the process from now on. Signals are blocked during
    /// the creation.
    ///
    /// - Returns: the file descriptor that `make` returns.
    static func begin(
        _ temporaryPath: String, _ make: () throws(StartFailure) -> Descriptor
    ) throws(StartFailure) -> Descriptor {
        var (held, before) = (sigset_t(), sigset_t())
        sigemptyset(&held)
        for number in signals { sigaddset(&held, number) }
        pthread_sigmask(SIG_BLOCK, &held, &before)
        defer { pthread_sigmask(SIG_SETMASK, &before, nil) }
        let descriptor = try make()
        path = strdup(temporaryPath)
        for number in signals where !isIgnored(number) {
            // POSIX allows unlink, signal and raise in a handler.
            _ = signal(number) { number in
                if let path = TemporaryFileCleanup.path { _ = unlink(path) }
                _ = signal(number, SIG_DFL)
                _ = raise(number)
            }
        }
        return descriptor
    }

    /// Ends the cleanup. From now on, another process may use the temporary name.
    static func end() { path = nil }

    /// Whether the signal is ignored already. `nohup` relies on an ignored SIGHUP.
    private static func isIgnored(_ number: Int32) -> Bool {
        var action = sigaction()
        _ = sigaction(number, nil, &action)
        return unsafeBitCast(action.__sigaction_handler.sa_handler, to: Int.self)
            == unsafeBitCast(SIG_IGN, to: Int.self)
    }
}
