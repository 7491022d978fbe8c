// Reads certificates, secrets and tokens again when their files change, and after SIGHUP.
internal import Logging
internal import RastNetwork
internal import RastProgram
internal import RastService
internal import RastTLS
internal import RastWire
internal import Synchronization

/// The current credentials of a node, for all threads.
///
/// It polls the files, because inotify(7) misses changes on network file systems and behind symbolic links.
final class CredentialWatcher: Sendable {
    private let credentials: Mutex<NodeCredentials>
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
    private static let secondsPerDay: Int64 = 86_400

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
        credentials = Mutex(try NodeCredentials(configuration))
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
        var warnedAt: Int64 = 0
        var signals: [Bool] = []
        while hangUps.take(into: &signals, until: monotonicNanoseconds() + Self.pollTime) {
            for index in files.indices { poll(&files[index], isForced: !signals.isEmpty) }
            signals.removeAll()
            let now = Int64(wallClockSeconds())
            if now >= warnedAt + Self.secondsPerDay, warnsOfExpiry(at: now) { warnedAt = now }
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
            if isDue || isForced { log.log(.error, message, limitedAs: .unlimited) }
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

    /// Warns in the last quarter of a certificate's validity, but at most 30 days ahead. Automatic renewals
    /// come earlier. A CA gets at least the lead time of the certificate that it signs.
    private func warnsOfExpiry(at now: Int64) -> Bool {
        let due = current.certificatePaths.flatMap { path in
            path.filter { certificate in
                let validity = max(certificate.expires - certificate.starts, path[0].expires - path[0].starts)
                return certificate.expires - now < min(validity / 4, 30 * Self.secondsPerDay)
            }
        }
        guard let ending = due.min(by: { $0.expires < $1.expires }) else { return false }
        let name = ending.isAuthority ? "the CA '\(ending.name)'" : ending.name
        let end = Certificate.dateText(ending.expires)
        log.warning("the certificate of \(name) is valid until \(end): renew it")
        return true
    }
}
