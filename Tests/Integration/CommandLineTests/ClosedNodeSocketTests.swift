// What a node without tokens does with real connections, and what it tells those that it refuses.
import Foundation
import Testing

extension CLI {
    @Suite("Refused connections", .serialized)
    struct RefusedConnections {
        /// An IPv4 address of this machine that is not a loopback address.
        private static let ownAddress = Host.current().addresses.first {
            !$0.contains(":") && !$0.hasPrefix("127.")
        }

        @Test(
            "a sidecar's connection from a loopback address to the machine's address is not local",
            .enabled(if: ownAddress != nil), arguments: ["", "--audit-log audit"])
        func sidecar(options: String) throws {
            let (shell, port) = (try ShellSession(), try Ports.free(1)[0])
            try shell.start(
                "rast serve --data d --segment-size 1MiB --listen '*:\(port)' \(options)",
                until: LogMessage.becameLeader)
            let curl = "curl -sS --noproxy '*' --interface 127.0.0.6"
            try shell.run("\(curl) 127.0.0.1:\(port)/kv/a", 0, "key_not_found")
            try shell.run("\(curl) \(try #require(Self.ownAddress)):\(port)/kv/a", 0, "node_closed")
        }

        @Test("a member without the peer secret logs what it lacks")
        func missingSecret() throws {
            let (shell, ports) = (try ShellSession(), try Ports.free(2))
            func serve(_ id: Int) -> String {
                "rast serve --id \(id) --data d\(id) --segment-size 1MiB --listen 127.0.0.1:\(ports[id - 1]) "
                    + "--peers 1=http://127.0.0.1:\(ports[0]),2=http://127.0.0.1:\(ports[1])"
            }
            try shell.run("rast cert create-secret peer.secret")
            try shell.start(serve(1) + " --peer-secret-file peer.secret", until: "127.0.0.1")
            try shell.start(serve(2), until: "it responds with 403: Peers must authenticate")
        }
    }
}
