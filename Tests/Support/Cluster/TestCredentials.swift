// Certificates, a token and a secret for a cluster in a test, made by the commands that users run.
import Foundation
import Synchronization
import Testing

package struct TestCredentials: Sendable {
    package let folder: String
    package private(set) var token = ""

    /// By the ports of their nodes. Calls of `https` URLs find their credentials here.
    private static let byPort = Mutex<[Int: TestCredentials]>([:])

    package init(for cluster: TestCluster) throws {
        folder = cluster.folder.path + "/certs"
        try Self.rast("cert", "create-ca", folder)
        try issue("node", hosts: ["127.0.0.1"] + cluster.nodes.map(\.host))
        try Self.rast("cert", "create-client", folder, "client")
        try Self.rast("cert", "create-secret", path("secret"))
        token = try createToken("root")
        use(for: cluster)
    }

    package static func of(_ url: String) -> TestCredentials? {
        guard url.hasPrefix("https://"),
            let port = Int(url.split(separator: ":")[2].prefix(while: \.isNumber))
        else { return nil }
        return byPort.withLock { $0[port] }
    }

    /// Makes further calls to the cluster use these credentials, perhaps with another token.
    package func use(for cluster: TestCluster, token: String? = nil) {
        var changed = self
        changed.token = token ?? self.token
        for port in cluster.nodes.map(\.port) { Self.byPort.withLock { $0[Int(port)] = changed } }
    }

    package func path(_ name: String) -> String { "\(folder)/\(name)" }

    package func issue(_ name: String, hosts: [String], days: Int = 365) throws {
        let arguments = [
            "cert", "create-node", folder, "--name", name, "--days", "\(days)", "--force", "--new-key",
        ]
        let run = try ProgramRun(TestCluster.program, arguments + Set(hosts).flatMap { ["--host", $0] })
        try #require(run.end == 0, "\(run)")
    }

    package func createToken(_ name: String) throws -> String {
        try Self.rast("token", "create", name, "--admin", "--file", path("tokens"))
    }

    @discardableResult
    package static func rast(_ arguments: String...) throws -> String {
        let run = try ProgramRun(TestCluster.program, arguments)
        try #require(run.end == 0, "\(run)")
        return run.output.trimmingCharacters(in: .newlines)
    }

    package var tlsFlags: [String] { ["--tls-cert", path("node.pem"), "--tls-key", path("node-key.pem")] }
    package var secretFlags: [String] { ["--peer-secret-file", path("secret")] }
    package var peerFlags: [String] {
        [
            "--peer-tls-cert", path("node.pem"), "--peer-tls-key", path("node-key.pem"), "--peer-tls-ca",
            path("ca.pem"),
        ]
    }
    package var clientFlags: [String] {
        ["--tls-client-ca", path("ca.pem"), "--tokens", path("tokens"), "--audit-log", path("audit")]
    }
}

extension TestCluster {
    /// Gives a secret to the nodes that start from now on. A cluster needs one to create tokens.
    package func authenticatePeers() throws {
        try TestCredentials.rast("cert", "create-secret", "\(folder.path)/peer-secret")
        options += ["--peer-secret-file", "\(folder.path)/peer-secret"]
    }

    /// Turns on every protection for the nodes that start from now on.
    @discardableResult
    package func secure() throws -> TestCredentials {
        let files = try TestCredentials(for: self)
        options += files.tlsFlags + files.peerFlags + files.secretFlags + files.clientFlags
        useHTTPS()
        return files
    }
}
