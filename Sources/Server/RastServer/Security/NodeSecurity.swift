// The parts of a node that protect it, and that its threads share.
internal import Logging

/// The credentials and the audit log. They exist before the data directory and the port are opened.
struct NodeSecurity: Sendable {
    let credentials: CredentialWatcher
    let audit: AuditLog?

    /// - Throws: ``UsageError`` or ``StartFailure`` for a file that cannot be used, or `SystemError`.
    init(_ configuration: NodeConfiguration, _ log: Logger) throws {
        let settings = configuration.security
        credentials = try CredentialWatcher(configuration, log)
        audit = try settings.auditFile.map { try AuditLog(path: $0, log) }
        if settings.allowsPlainHTTP, settings.clientTLS.authority != nil {
            log.warning(
                "--allow-plain-http admits clients without a certificate: remove it when all use HTTPS")
        }
        if settings.allowsInsecurePeers, settings.authenticatesPeers || settings.authenticatesClients {
            log.warning(
                """
                --insecure-peers lets anyone on the network act as a peer, and use all keys: remove it \
                when all nodes have --peer-tls-cert or --peer-secret-file
                """)
        }
    }

    /// Called for each SIGHUP.
    func reload() {
        credentials.reload()
        audit?.reopen()
    }
}
