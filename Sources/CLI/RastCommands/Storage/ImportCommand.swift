// `rast import`: its options, and the copy of a running etcd.
internal import ArgumentParser
internal import Glibc
internal import RastBlockingClient
internal import RastClientCore
internal import RastImportExport
internal import RastJSON
internal import RastProgramSupport

struct ImportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Import keys from a file, a directory, a backup or a running etcd.",
        discussion: """
            SOURCE can be a YAML, JSON, .env or .properties file, a directory, a backup, or a key dump from \
            rast, etcd or Consul. It is validated before anything is written. Unchanged keys and keys with a \
            lease are skipped. Imports of up to 1,000 changes and 4 MiB are atomic; if a larger import is \
            interrupted, run it again. An import that is too large to undo needs --yes.

            Backups and JSON lines record which keys have a TTL. With any other SOURCE, an existing key \
            with a TTL needs --keep-ttl or --ttl none.

            --from-etcd copies a running etcd cluster without modifying it, preserving revisions and lease \
            ids. You can stop and resume it at any time. To switch over, stop the etcd clients, run the \
            import with --finish, and point the clients at rast.

            Manual: docs/guide/files.md and docs/guide/etcd-api.md

            EXAMPLES:
              rast import .env --prefix app/env/
              rast import values.yaml --prefix app/
              rast import application.yaml --document 2 --prefix prod/
              rast import config --prefix app/ --prune --dry-run --diff
              rast import backup.gz --select app/
              rast import --from-etcd http://10.0.0.9:2379
              rast import --from-etcd http://10.0.0.9:2379 --finish

            EXIT STATUS: 0 success, 1 invalid source, request rejected or changes found with --exit-code, 2 \
            invalid usage, 3 cluster unavailable, 4 changes found with --detailed-exit-code.
            """)

    @Argument(
        help: .value("source", "A file, a directory, or - for standard input."), completion: .file())
    var file: String?
    @OptionGroup(title: "From files") var files: FileImport
    @OptionGroup(title: "From etcd") var source: ImportSourceOptions
    @OptionGroup(title: "Target") var options: ClientOptions

    func run() throws {
        try refuse("SOURCE", with: "--from-etcd", if: file != nil && source.fromEtcd != nil)
        if let file {
            guard !source.isGiven else {
                throw UsageError(
                    "--finish, --replace, --skip-oversized and --etcd-… need --from-etcd, not SOURCE.")
            }
            return try files.run(file, into: options)
        }
        guard let urls = source.fromEtcd else {
            throw UsageError("SOURCE or --from-etcd is missing; see `rast import --help`.")
        }
        guard !files.isGiven else {
            throw UsageError(
                "--prefix, --prune, --dry-run and the other options for files need SOURCE, not --from-etcd.")
        }
        try copyEtcd(at: urls)
    }

    private func copyEtcd(at urls: String) throws {
        let timeout = try ClientOptions.nanoseconds(options.timeout)
        let etcd = try source.cluster(urls, timeoutNanoseconds: timeout)
        let rast = ImportCluster(try options.checkedNodes(), timeoutNanoseconds: timeout)
        let progress = ImportProgress()
        do throws(ImportError) {
            let importer = try Importer(
                from: etcd, to: rast, replaces: source.replace, skipsOversized: source.skipOversized,
                report: progress.show)
            printError(
                "this cannot be undone: an import from etcd discards the history of the keys that it writes.")
            if !source.finish { try importer.follow() }
            let (revision, leases) = try importer.finish()
            printLine(
                "Finished at etcd's revision \(revision) (leases: \(leases)). "
                    + "Start the clients with rast's URLs."
            )
        } catch {
            progress.clear()
            switch error {
            case .superseded where !source.finish: printLine(error.description)
            case .unavailable:
                printError("\(error) Check --from-etcd and --endpoints, or increase --timeout.")
                throw ExitCode(3)
            case .superseded, .refused, .outdated, .failed: throw failed(error.description)
            }
        }
    }
}

/// The source has credentials of its own, so that neither cluster receives those of the other.
struct ImportSourceOptions: ParsableArguments {
    @Option(help: .value("url,url", "The client URLs of one or more etcd members."))
    var fromEtcd: String?
    @Flag(help: "Copy the remaining changes and complete the import, instead of following etcd.")
    var finish = false
    @Flag(help: "Import into a non-empty cluster, deleting all keys and leases that are not in etcd.")
    var replace = false
    @Flag(help: "Report and skip keys that exceed rast's size limits, instead of stopping.")
    var skipOversized = false
    @Option(help: .value("name", "An etcd user who may read all keys."))
    var etcdUser: String?
    @Option(help: .file("A file with the user's password (default: ETCDCTL_PASSWORD)."), completion: .file())
    var etcdPasswordFile: String?
    @Option(
        help: .file("The CA certificates for etcd (default: the system trust store)."), completion: .file())
    var etcdCacert: String?
    @Option(help: .file("The client certificate for etcd."), completion: .file())
    var etcdCert: String?
    @Option(
        help: .file("The private key for --etcd-cert (default: read from the certificate file)."),
        completion: .file())
    var etcdKey: String?

    var isGiven: Bool {
        finish || replace || skipOversized
            || [etcdUser, etcdPasswordFile, etcdCacert, etcdCert, etcdKey].contains { $0 != nil }
    }

    func cluster(_ urls: String, timeoutNanoseconds: UInt64) throws -> ImportCluster {
        guard !urls.contains("@") else {
            throw UsageError("--from-etcd expects URLs without user and password: use --etcd-user.")
        }
        do {
            let credentials = try Credentials(ca: etcdCacert, certificate: etcdCert, key: etcdKey)
            let isSecure = etcdCacert != nil || etcdCert != nil
            let list = withSchemes(urls, isSecure: isSecure, hasToken: etcdUser != nil, port: 2379)
            // Refuses a path, which is most likely the /v3 that the import adds itself.
            let nodes = try Endpoint.list(list).map { try Endpoint($0.description, credentials: credentials) }
            return ImportCluster(nodes, login: try login(), timeoutNanoseconds: timeoutNanoseconds)
        } catch let error as CredentialsError {
            throw UsageError("\(error).")
        } catch let error as Endpoint.InvalidURL {
            throw UsageError("--from-etcd expects \(error.description.replacing(":8001,", with: ":2379,")).")
        }
    }

    private func login() throws -> (name: String, password: String)? {
        guard let etcdUser else {
            if etcdPasswordFile != nil { throw UsageError("--etcd-password-file needs --etcd-user.") }
            return nil
        }
        let line = try etcdPasswordFile.map { path in
            do throws(UsageError) {
                if path != "-" { try checkCredentialPath(path, for: "--etcd-password-file") }
            } catch {
                throw StartFailure(error.description)
            }
            let file = try fileContents(path)
            return (Notation.text(ofFile: file) ?? file).prefix { $0 != 0x0A && $0 != 0x0D }
        }
        guard
            let password = line.map({ String(decoding: $0, as: UTF8.self) })
                ?? environmentValue("ETCDCTL_PASSWORD")
        else { throw UsageError("--etcd-user needs --etcd-password-file or ETCDCTL_PASSWORD.") }
        return (etcdUser, password)
    }
}

/// A bar on a terminal, and lines at a rate that suits a log.
final class ImportProgress {
    private var bar = ProgressBar("Copying")
    private var lastLine = ContinuousClock.now
    private var shownRevision: Int64?
    private let isTerminal = isatty(STDERR_FILENO) == 1

    private var isLineDue: Bool { ContinuousClock.now - lastLine >= .seconds(5) }

    func show(_ event: ImportEvent) {
        switch event {
        case .copying(let keys, let total, let bytes):
            if keys == 1 { bar = ProgressBar("Copying \(keyCount(total))") }
            bar.show(Double(keys) / Double(max(1, total)), bytes: bytes)
            if !isTerminal, isLineDue { line("Copying: \(keys) of \(keyCount(total)).") }
        case .copied(let keys, let changes, let revision):
            line("Read \(keyCount(keys)) of etcd's revision \(revision), and changed \(changes) in rast.")
        case .current(let revision, let leases):
            guard shownRevision == nil || shownRevision != revision && isLineDue else { return }
            line("Up to date with etcd's revision \(revision) (leases: \(leases)).")
            if shownRevision == nil {
                line(
                    "Following changes. To switch over, stop etcd's clients and run it again with --finish."
                )
            }
            shownRevision = revision
        case .notice(let text):
            clear()
            printError(text)
        }
    }

    func clear() { bar.clear() }

    private func line(_ text: String) {
        clear()
        printLine(text)
        lastLine = .now
    }
}
