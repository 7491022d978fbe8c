// The options of `rast serve` for TLS, tokens and peer authentication.
internal import ArgumentParser
internal import RastCommands
internal import RastJSON
internal import RastProgramSupport
internal import RastServer
internal import RastSystem

struct ServeSecurityOptions: ParsableArguments {
    @Option(
        help: .value(
            "dir",
            """
            Enable TLS for clients and peers, using the files that `rast cert` created in this directory.
            """
        ),
        completion: .directory)
    var certs: String?
    @Option(help: .file("The PEM server certificate and its chain. Enables HTTPS for clients."))
    var tlsCert: String?
    @Option(help: .file("The private key for --tls-cert."))
    var tlsKey: String?
    @Option(help: .file("Require a client certificate from these CAs, except for probes."))
    var tlsClientCa: String?
    @Flag(help: "Also serve plain HTTP without a client certificate, while clients move to HTTPS.")
    var allowPlainHttp = false
    @Option(help: .file("Require a token from this file, which `rast token create` writes."))
    var tokens: String?
    @Flag(help: "Serve /metrics without a token.")
    var openMetrics = false
    @Option(help: .file("Log each client request to this file, without values."))
    var auditLog: NewPathArgument?
    @Option(help: .file("The certificate for peers. It must be valid for this node's host in --peers."))
    var peerTlsCert: String?
    @Option(help: .file("The private key for --peer-tls-cert."))
    var peerTlsKey: String?
    @Option(help: .file("The CAs that sign peer certificates."))
    var peerTlsCa: String?
    @Option(
        help: .value(
            "list", "Accept only peers whose certificate has one of these names, such as rast-*.example.com.")
    )
    var peerAllowName: [String] = []
    @Option(help: .file("A shared secret with which the nodes authenticate each other."))
    var peerSecretFile: String?
    @Option(help: .value("host:port", "Serve peers only at this address, and clients only at --listen."))
    var peerListen: String?
    @Flag(help: "Serve clients on other machines even if no token or certificate is required.")
    var insecure = false
    @Flag(help: "Accept unauthenticated peers, even from other machines. Implies --insecure.")
    var insecurePeers = false

    /// `hosts` and `id` identify this node's certificate in `--certs`.
    func settings(hosts: [String], id: String) throws(UsageError) -> SecuritySettings {
        var files: NodeCertificateFiles?
        try checkCredentialPath(certs, for: "--certs")
        if let certs { files = try NodeCertificateFiles.find(in: certs, hosts: hosts, id: id) }
        // A certificate of its own, such as a public one for clients, does not take the folder's key.
        var settings = SecuritySettings()
        settings.clientTLS = SecuritySettings.TLSFiles(
            certificate: tlsCert ?? files?.certificate, key: tlsKey ?? (tlsCert == nil ? files?.key : nil),
            authority: tlsClientCa)
        settings.peerTLS = SecuritySettings.TLSFiles(
            certificate: peerTlsCert ?? files?.certificate,
            key: peerTlsKey ?? (peerTlsCert == nil ? files?.key : nil),
            authority: peerTlsCa ?? files?.authority)
        settings.peerNames = peerAllowName.flatMap { Notation.list($0, itemsHaveSpaces: true) }
        settings.peerSecretFile = peerSecretFile
        settings.tokensFile = tokens
        settings.isFromInit =
            files?.certificate.hasSuffix("/node\(id).pem") == true
            && tokens == certs.map { "\($0)/tokens.json" }
        settings.auditFile = auditLog?.argument
        settings.isInsecure = insecure
        settings.allowsInsecurePeers = insecurePeers
        settings.allowsPlainHTTP = allowPlainHttp
        settings.areMetricsOpen = openMetrics
        if let peerListen {
            settings.peerListen = try ServeCommand.listenAddress(peerListen, for: "--peer-listen")
        }
        return settings
    }
}
