// Likely mistakes in a node's setup get a warning, from `serve --check` or from the running cluster.
import Foundation
import Testing

extension CLI {
    @Suite("Warnings about a setup", .serialized)
    struct SetupWarnings {
        private let shell: ShellSession

        init() throws {
            shell = try ShellSession()
            try shell.run(
                """
                set -e; rast cert create-ca all; rast cert create-node all --name n1 --host 127.0.0.1
                cp -r all own; rm own/ca-key.pem
                rast token create root --admin --file admin.json
                rast token create app --grant app/:r --file app.json --to app.token
                """)
        }

        @Test("--check warns of each mistake alone, and still succeeds")
        func check() throws {
            shell.profile = "export RAST_CERTS=own RAST_TOKENS=admin.json RAST_PEERS=1=https://127.0.0.1:8001"
            #expect(try shell.run("rast serve --data d --check") == "")
            let mistakes = [
                ("RAST_CERTS=all", "all/ca-key.pem"), ("unset RAST_PEERS;", "cluster of its own"),
                ("RAST_LISTEN=:8002", "lists port 8001"),
                ("RAST_TOKENS=app.json", "no valid admin"),
                ("RAST_PEERS=$RAST_PEERS,2=https://192.0.2.1:8001", "loopback"),
            ]
            for (mistake, words) in mistakes {
                let output = try shell.run("\(mistake) rast serve --data d --check", 0, words)
                #expect(output.split(separator: "\n").count == 1, "\(output)")
            }
        }

        @Test("a listen name that resolves to loopback is refused beside a remote peer only")
        func loopbackName() throws {
            // The resolver expands this name to 127.0.0.1.
            let line =
                "rast serve --data d --check --insecure-peers --listen 127.1:1 --peers 1=http://127.1:1"
            try shell.run(line + ",2=http://192.0.2.1:1", 2, "Use --listen :1")
            try shell.run(line + ",2=http://127.2:1")
        }

        private func start(_ options: String) throws {
            let address = "127.0.0.1:\(try Ports.free(1)[0])"
            shell.profile = "export RAST_ENDPOINTS=https://\(address) RAST_CACERT=own/ca.pem"
            try shell.start(
                "rast serve --data d --segment-size 1MiB --certs own --listen \(address) \(options)",
                until: LogMessage.becameLeader)
        }

        @Test("a cluster with TLS warns until its first token exists")
        func open() throws {
            try start("")
            try shell.run(
                "rast put a 1 && rast status", 0, "does not authenticate clients", "[less_protected]")
            try shell.run("rast token create root --admin --to root.token")
            #expect(try !shell.run("rast status --token-file root.token").contains("[no_a"))
        }

        @Test("a cluster without an admin says so until its tokens file has one")
        func noAdmin() throws {
            try start("--tokens app.json")
            shell.profile += " RAST_TOKEN_FILE=app.token"
            try shell.run("rast list app/ && rast status", 0, "[no_admin_token]")
            try shell.run("rast token create rescue --admin --file app.json --to rescue.token")
            #expect(Clock.poll(seconds: 30) { (try? shell.run("rast status"))?.contains("[no_a") == false })
        }
    }
}
