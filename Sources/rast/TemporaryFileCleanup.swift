// Removes an incomplete file if a signal ends the process.
internal import Glibc
internal import RastNetwork
internal import RastServer

/// The path of this process's incomplete file, global because a signal handler has no context.
enum TemporaryFileCleanup {
    /// Read by the signal handler, on any thread.
    nonisolated(unsafe) private static var path: UnsafeMutablePointer<CChar>?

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
