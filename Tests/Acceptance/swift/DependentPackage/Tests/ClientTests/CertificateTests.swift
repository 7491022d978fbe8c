// The client's checks of certificates, against a server that presents any of them.
import Foundation
import NIOCore
import NIOPosix
import NIOSSL
import RaftCore
import RastClient
import Testing

private final class Responder: ChannelInboundHandler, Sendable {
    typealias InboundIn = ByteBuffer
    let requests: Recorded<String>
    /// Whether it responds together with the end of the handshake, before any request.
    let isEager: Bool

    init(_ requests: Recorded<String>, isEager: Bool) {
        self.requests = requests
        self.isEager = isEager
    }

    func channelActive(context: ChannelHandlerContext) { if isEager { respond(context) } }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        requests.add(String(buffer: unwrapInboundIn(data)))
        respond(context)
    }

    private func respond(_ context: ChannelHandlerContext) {
        let response = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n"
        context.channel.writeAndFlush(ByteBuffer(string: response), promise: nil)
    }
}

/// Serves TLS with a certificate. With `clientCA`, it requires a certificate of the client.
private func withServer(
    _ name: String, clientCA: String? = nil, version: TLSVersion = .tlsv13, isEager: Bool = false,
    _ body: (_ port: Int, Recorded<String>) async throws -> Void
) async throws {
    var configuration = TLSConfiguration.makeServerConfiguration(
        certificateChain: try NIOSSLCertificate.fromPEMFile(secret("\(name).pem")).map { .certificate($0) },
        privateKey: .privateKey(try NIOSSLPrivateKey(file: secret("\(name)-key.pem"), format: .pem)))
    configuration.maximumTLSVersion = version
    if let clientCA {
        configuration.certificateVerification = .noHostnameVerification
        configuration.verifySignatureAlgorithms = [.ecdsaSecp256R1Sha256, .rsaPssRsaeSha256, .ed25519]
        configuration.trustRoots = .file(secret("\(clientCA).pem"))
    }
    let context = try NIOSSLContext(configuration: configuration)
    let requests = Recorded<String>()
    let listener = try await ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
        .childChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandlers(
                    NIOSSLServerHandler(context: context), Responder(requests, isEager: isEager))
            }
        }.bind(host: "127.0.0.1", port: 0).get()
    defer { listener.close(promise: nil) }
    try await body(#require(listener.localAddress?.port), requests)
}

private func text(of name: String) throws -> String {
    try String(contentsOfFile: secret(name), encoding: .utf8)
}

/// A certificate with another expiry. Its signature is then wrong, which does not matter in a CA file.
private func text(of name: String, expiringAt end: Date) throws -> String {
    func digits(_ date: Date) -> [UInt8] {
        Array(date.ISO8601Format().filter(\.isNumber).dropFirst(2).utf8)
    }
    let certificate = try #require(NIOSSLCertificate.fromPEMFile(secret(name)).first)
    var der = try certificate.toDERBytes()
    let oldEnd = digits(Date(timeIntervalSince1970: Double(certificate.notValidAfter)))
    der.replaceSubrange(try #require(der.firstRange(of: oldEnd)), with: digits(end))
    return "-----BEGIN CERTIFICATE-----\n\(Data(der).base64EncodedString())\n-----END CERTIFICATE-----\n"
}

/// Returns the path of a new file with these certificates.
private func caFile(_ texts: [String]) throws -> String {
    let path = secret("ca-\(UUID())")
    try Data(texts.joined().utf8).write(to: URL(filePath: path))
    return path
}

@Suite("Certificates", .timeLimit(.minutes(5)))
struct CertificateTests {
    private func client(
        _ port: Int, host: String = "127.0.0.1", _ credentials: RastCredentials
    ) throws
        -> RastClient
    {
        try RastClient(
            endpoints: ["https://\(host):\(port)"], credentials: credentials, timeout: patientTimeout,
            logger: logger(recording: Recorded()))
    }

    /// The text of `RastError.tls`, or else "accepted". It sends a write that is never repeated in doubt.
    private func verdict(_ client: RastClient) async throws -> String {
        do {
            try await client.request("POST", "/cluster/snapshot")
            return "accepted"
        } catch RastError.tls(let text) {
            return text
        }
    }

    /// Checks the verdict about a server with this certificate. Only an accepted one may get the request.
    private func expect(
        _ words: String, from certificate: String, _ credentials: RastCredentials
    ) async throws {
        try await withServer(certificate) { port, requests in
            let verdict = try await verdict(client(port, credentials))
            #expect(verdict.contains(words))
            #expect(requests.all.count == (words == "accepted" ? 1 : 0))
        }
    }

    @Test(
        "only a server with a valid certificate for the URL's host receives a request",
        arguments: [
            ("address", "127.0.0.1", "node", "accepted"), ("name", "localhost", "node", "accepted"),
            ("rsa2048", "127.0.0.1", "node", "accepted"), ("ed25519", "127.0.0.1", "node", "accepted"),
            ("below-intermediate", "127.0.0.1", "intermediate", "accepted"),
            ("below-intermediate", "127.0.0.1", "node", "not signed by a CA"),
            ("below-leaf", "127.0.0.1", "address", "not signed by a CA"),
            ("address", "127.0.0.1", "app", "not signed by a CA"),
            ("address", "127.0.0.1", "address", "accepted"),
            ("address", "localhost", "address", "is for 127.0.0.1, not for localhost"),
            ("client-only", "127.0.0.1", "client-only", "'localhost' is not for servers"),
            ("chain", "127.0.0.1", "node", "accepted"),
            ("rsa2048", "127.0.0.1", "address", "not signed by a CA"),
            ("address", "localhost", "node", "is for 127.0.0.1, not for localhost"),
            ("name", "127.0.0.1", "node", "is for localhost, not for 127.0.0.1"),
            ("common-name", "localhost", "node", "no subject alternative name"),
            ("client-only", "127.0.0.1", "node", "not for servers"),
            ("expired", "127.0.0.1", "node", "expired on"),
            ("netscape-server", "127.0.0.1", "node", "accepted"),
        ])
    func servers(certificate: String, host: String, ca: String, words: String) async throws {
        try await withServer(certificate) { port, requests in
            let verdict = try await verdict(client(port, host: host, .init(caFile: secret("\(ca).pem"))))
            #expect(verdict.contains(words))
            #expect(requests.all.count == (words == "accepted" ? 1 : 0))
        }
    }

    @Test(
        "only a CA for servers can issue certificates, and any other certificate stands for itself",
        arguments: [
            ("below-leaf", ["app", "address"], "not signed by a CA"),
            ("below-self-leaf", ["self-leaf"], "not signed by a CA"),
            ("below-self-leaf", ["app", "self-leaf"], "not signed by a CA"),
            ("below-self-plain", ["self-plain"], "not signed by a CA"),
            ("below-signing-only", ["signing-only"], "not signed by a CA"),
            ("below-self-client", ["self-client"], "'self-client' is not for servers"),
            ("self-client", ["self-client"], "'self-client' is not for servers"),
            ("odd-ca", ["app"], "not signed by a CA"),
            ("signing-only", ["signing-only"], "accepted"),
            ("below-last-ca", ["last-ca"], "accepted"),
            ("chain", ["last-ca", "node"], "accepted"),
            ("below-old-ca", ["old-ca"], "accepted"),
            ("below-sha1-ca", ["sha1-ca"], "accepted"),
            ("sha1-ca", ["sha1-ca"], "accepted"),
            ("self-plain", ["self-plain"], "accepted"),
            ("self-leaf", ["app", "self-leaf"], "accepted"),
            ("address", ["app", "address"], "accepted"),
            ("app", ["app", "address"], "accepted"),
            ("rsa2048", ["app", "address"], "not signed by a CA"),
            ("name", ["app", "name"], "is for localhost, not for 127.0.0.1"),
            ("expired", ["app", "expired"], "expired on"),
        ])
    func issuers(certificate: String, trusted: [String], words: String) async throws {
        try await expect(
            words, from: certificate, .init(caFile: caFile(trusted.map { try text(of: "\($0).pem") })))
    }

    @Test(
        "a chain is verified up to a root or an intermediate in the CA file",
        arguments: [
            ("below-sha1-team", ["sha1-team"], "accepted"),
            ("below-sha1-team", ["node", "sha1-team"], "accepted"),
            ("below-expired-team", ["node"], "expired intermediates"),
            ("below-expired-team", ["app", "expired-team"], "'expired-team' expired on"),
            ("below-no-team", ["node"], "chain is invalid"),
            ("below-forbidden", ["last-ca", "forbidden"], "accepted"),
            ("below-new-key", ["last-ca"], "accepted"),
            ("below-first-team", ["short-ca"], "accepted"),
            ("below-last-team", ["last-team"], "accepted"),
            ("below-narrow-ca", ["narrow-ca"], "chain is invalid"),
            ("below-policy-team", ["node"], "chain is invalid"),
            ("below-policy-team", ["policy-team"], "accepted"),
            ("below-lenient-team", ["node"], "accepted"),
            ("below-extra-team", ["node"], "chain is invalid"),
            ("chain", ["app"], "use the CA file with 'intermediate' or its root"),
        ])
    func chains(certificate: String, trusted: [String], words: String) async throws {
        try await expect(
            words, from: certificate, .init(caFile: caFile(trusted.map { try text(of: "\($0).pem") })))
    }

    @Test(
        "a CA ends at its expiry, unless the file also has its renewed certificate", arguments: [false, true])
    func expiry(isRenewed: Bool) async throws {
        let end = Date(timeIntervalSince1970: Date().timeIntervalSince1970.rounded(.up) + 3)
        let other = try text(of: isRenewed ? "intermediate.pem" : "app.pem")
        let ca = try caFile([text(of: "intermediate.pem", expiringAt: end), other])
        try await withServer("below-intermediate") { port, _ in
            let client = try client(port, .init(caFile: ca))
            try await eventually { Date() > end }
            let verdict = try await verdict(client)
            #expect(verdict.contains(isRenewed ? "accepted" : "'intermediate' expired on"))
        }
    }

    @Test(
        "TLS 1.2 has the same checks, and a refused server cannot respond with the end of its handshake",
        arguments: [("chain", "accepted"), ("expired", "expired on"), ("name", "not for 127.0.0.1")])
    func olderVersion(certificate: String, words: String) async throws {
        try await withServer(certificate, version: .tlsv12, isEager: words != "accepted") { port, requests in
            let verdict = try await verdict(client(port, .init(caFile: secret("node.pem"))))
            #expect(verdict.contains(words))
            #expect(requests.all.count == (words == "accepted" ? 1 : 0))
        }
    }

    /// test-products runs it with both variables, and with each alone.
    @Test(
        "without a CA file, SSL_CERT_FILE and the hashed files of each folder in SSL_CERT_DIR are trusted",
        arguments: [
            ("below-old-ca", "DIR", "accepted"), ("below-last-ca", "DIR", "accepted"),
            ("app", "DIR", "not signed by a CA"),
            ("below-sha1-ca", "FILE", "accepted"), ("self-leaf", "FILE", "accepted"),
            ("below-self-leaf", "FILE", "not signed by a CA"),
            ("below-self-client", "FILE", "'self-client' is not for servers"),
        ])
    func variables(certificate: String, variable: String, words: String) async throws {
        let isSet = ProcessInfo.processInfo.environment["SSL_CERT_\(variable)"] != nil
        try await expect(isSet ? words : "not signed by a CA", from: certificate, .init())
    }

    @Test("without a CA file, a private CA is not trusted")
    func systemTrust() async throws {
        try await withServer("address") { port, _ in
            let verdict = try await verdict(client(port, .init()))
            #expect(verdict.contains("that this system trusts"))
        }
    }

    @Test("a server without TLS is named as such")
    func plainServer() async throws {
        let server = try ScriptedServer(.response(400))
        let port = try #require(URL(string: server.url)?.port)
        #expect(
            try await verdict(client(port, .init(caFile: secret("node.pem")))).contains("does not use TLS"))
    }

    @Test(
        "a refused client certificate leaves no doubt about a write",
        arguments: [
            (nil, nil, "requires a client certificate"),
            ("app.pem", "app-key.pem", "rejected our certificate"),
            ("address.pem", "traditional-key.pem", "accepted"),
            ("ed25519.pem", "ed25519-key.pem", "accepted"),
            ("rsa2048.pem", "rsa2048-key.pem", "accepted"),
        ] as [(String?, String?, String)])
    func clients(certificate: String?, key: String?, words: String) async throws {
        try await withServer("address", clientCA: "node") { port, _ in
            let credentials = RastCredentials(
                caFile: secret("node.pem"), certificateFile: certificate.map(secret), keyFile: key.map(secret)
            )
            let verdict = try await verdict(client(port, credentials))
            #expect(verdict.contains(words))
        }
    }

    @Test(
        "files that cannot work are refused before the first request",
        arguments: [
            ("address.pem", "name-key.pem", "does not match"), ("address.pem", nil, "no private key"),
            ("address.pem", "encrypted-key.pem", "is encrypted"),
            (nil, "name-key.pem", "needs its certificate"),
            ("name-key.pem", "name.pem", "swapped"), ("expired.pem", "expired-key.pem", "expired on"),
            ("server-only.pem", "server-only-key.pem", "not for clients"), ("token", nil, "no certificate"),
            ("missing.pem", nil, "The certificate file cannot be read"),
            ("address.pem", "missing.pem", "The key file cannot be read"),
        ] as [(String?, String?, String)])
    func files(certificate: String?, key: String?, words: String) {
        let credentials = RastCredentials(certificateFile: certificate.map(secret), keyFile: key.map(secret))
        let error = #expect(throws: RastError.self) { try client(1, credentials) }
        #expect(error?.description.contains(words) == true, "\(error as Any)")
    }

    @Test("a secret that was given as a path is not repeated in the error")
    func misplacedSecret() {
        let text = "./hunter2"
        let mistakes: [RastCredentials] = [
            .init(tokenFile: text), .init(caFile: text), .init(certificateFile: text), .init(keyFile: text),
            .init(certificateFile: secret("address.pem"), keyFile: text),
        ]
        for credentials in mistakes {
            let error = #expect(throws: RastError.self) { try client(1, credentials) }
            #expect(error?.description.contains("hunter2") == false)
        }
    }

    @Test(
        "files that Windows has saved work",
        arguments: [String.Encoding.utf8, .utf16LittleEndian, .utf16BigEndian])
    func windows(encoding: String.Encoding) async throws {
        func saved(_ name: String) throws -> String {
            let path = secret("windows-\(UUID())")
            let content = try "\u{FEFF}" + text(of: name).replacing("\n", with: "\r\n")
            try #require(content.data(using: encoding)).write(to: URL(filePath: path))
            return path
        }
        let credentials = try RastCredentials(
            caFile: saved("node.pem"), certificateFile: saved("address.pem"),
            keyFile: saved("address-key.pem"))
        try await withServer("address", clientCA: "node") { port, _ in
            let verdict = try await verdict(client(port, credentials))
            #expect(verdict == "accepted")
        }
    }

    @Test("changed files are read again, and invalid ones leave their last content in use")
    func rotation() async throws {
        let ca = secret("ca-\(UUID())")
        let token = secret("token-\(UUID())")
        func write(_ text: String, to path: String) throws {
            try Data(text.utf8).write(to: URL(filePath: path))
        }
        try write(text(of: "app.pem"), to: ca)
        try write("first", to: token)
        try await withServer("address") { port, requests in
            let client = try client(port, .init(tokenFile: token, caFile: ca))
            #expect(try await verdict(client).contains("not signed"))
            try write(text(of: "app.pem") + text(of: "node.pem"), to: ca)
            try write("second\n", to: token)
            #expect(try await verdict(client) == "accepted")
            for path in [ca, token] { try write("two words", to: path) }
            #expect(try await verdict(client) == "accepted")
            #expect(requests.count(of: "Bearer second\r\n") == 2)
        }
    }

    @Test("mutated PEM files give a client or an error, never a trap")
    func mutations() async throws {
        let original = Array(try (text(of: "client-only.pem") + text(of: "client-only-key.pem")).utf8)
        let path = secret("mutated-\(UUID())")
        let insertions = ["", "A", "/", "=", ":", "\n", "\0", "é", "-----", "-----BEGIN ", "-----END "]
        var random = Random(seed: 1)
        var outcomes: Set<String> = []
        for _ in 0..<300 {
            var bytes = original
            let place = Int(random.next(below: UInt64(bytes.count)))
            bytes.replaceSubrange(place...place, with: insertions[Int(random.next(below: 11))].utf8)
            try Data(bytes).write(to: URL(filePath: path))
            outcomes.insert(await failure { try client(1, .init(caFile: path, certificateFile: path)) })
        }
        #expect(outcomes == ["none", "invalidArgument"])
    }
}
