// Reads certificates, secrets and tokens again when their files change, and after SIGHUP.
internal import Logging
internal import RastProgramSupport
internal import RastService
internal import RastSystem
internal import RastTLS
internal import RastWire
internal import Synchronization

/// The current credentials of a node, for all threads.
///
/// It polls the files, because inotify(7) misses changes on network file systems and behind symbolic links.
final class CredentialWatcher: Sendable {
    private let credentials: Locked<NodeCredentials>
    /// The number of changes.
    private let version = Atomic(0)
    private let hangUps = Mailbox<Bool>(capacity: 1)
    private let configuration: NodeConfiguration
    private let log: Logger

    /// The versions of the files of one group.
    private struct WatchedFiles {
        let group: NodeCredentials.FileGroup
        let paths: [String]
        var lastRead: [FileVersion?]
        var lastSeen: [FileVersion?]
        /// When files that were not valid are read again.
        var retryAt = UInt64.max
    }

    private static let pollTime: UInt64 = 200_000_000
    private static let retryTime: UInt64 = 5_000_000_000

    /// Reads the files, and starts a thread if there are any.
    ///
    /// - Throws: ``UsageError`` or ``StartFailure`` for a file that is not valid, or `SystemError`.
    init(_ configuration: NodeConfiguration, _ log: Logger) throws {
        // The versions come first, so that a change during the first read is noticed.
        let watched = NodeCredentials.FileGroup.allCases.compactMap { group in
            let paths = group.paths(configuration.security)
            let versions = paths.map(FileVersion.init(of:))
            return paths.isEmpty
                ? nil : WatchedFiles(group: group, paths: paths, lastRead: versions, lastSeen: versions)
        }
        credentials = Locked(try NodeCredentials(configuration))
        self.configuration = configuration
        self.log = log
        if !watched.isEmpty { try Thread(named: "credentials") { [self] in watch(watched) }.detach() }
    }

    var current: NodeCredentials { credentials.withLock { $0 } }

    /// The new credentials, once after each change.
    func takeChanged(since known: inout Int) -> NodeCredentials? {
        let latest = version.load(ordering: .acquiring)
        return exchange(&known, with: latest) == latest ? nil : current
    }

    /// Has all files read again.
    func reload() { hangUps.put(true) }

    /// Ends the thread.
    func close() { hangUps.close() }

    private func watch(_ files: [WatchedFiles]) {
        var files = files
        var signals: [Bool] = []
        while hangUps.take(into: &signals, until: monotonicNanoseconds() + Self.pollTime) {
            for index in files.indices { poll(&files[index], isForced: !signals.isEmpty) }
            signals.removeAll()
        }
    }

    private func poll(_ files: inout WatchedFiles, isForced: Bool) {
        let versions = files.paths.map(FileVersion.init(of:))
        // A certificate and its key are written one after the other. Wait until both stay the same.
        let isDue = versions != files.lastRead && versions == files.lastSeen
        files.lastSeen = versions
        guard isDue || isForced || monotonicNanoseconds() >= files.retryAt else { return }
        files.retryAt = .max
        files.lastRead = versions
        var changed = current
        do throws(UsageError) {
            try changed.read(files.group, configuration)
        } catch {
            let message = "the previous \(files.group.rawValue) stay in use: \(error)"
            if isDue || isForced { log.log(.error, message, limitedAs: .changes(of: message)) }
            if files.group == .tokens {
                credentials.withLock { $0.tokensReport.isFileRefused = true }
                version.add(1, ordering: .releasing)
            }
            // A lack of descriptors ends by itself, and a certificate may become valid a moment later.
            files.retryAt = monotonicNanoseconds() + Self.retryTime
            return
        }
        credentials.withLock { $0 = changed }
        version.add(1, ordering: .releasing)
        log.notice("reloaded the \(files.group.rawValue) from \(files.paths.joined(separator: ", "))")
    }
}
