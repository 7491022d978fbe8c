// No option or variable for a credential file prints a secret that was given in place of its path.
import Foundation
import Testing

extension CLI {
    @Suite("Paths of credentials")
    struct CredentialPaths {
        /// Commands that read the path in `$S`. The file `c` exists.
        private static let commands =
            [
                #"--certs="$S""#, #"--tokens="$S""#, #"--peer-secret-file="$S""#,
                #"--tls-cert="$S" --tls-key c"#, #"--tls-cert c --tls-key="$S""#,
                #"--tls-cert c --tls-key c --tls-client-ca="$S""#,
                #"--peer-tls-cert="$S" --peer-tls-key c --peer-tls-ca c"#,
                #"--peer-tls-cert c --peer-tls-key="$S" --peer-tls-ca c"#,
                #"--peer-tls-cert c --peer-tls-key c --peer-tls-ca="$S""#,
            ].map { "rast serve --check --data d \($0)" }
            + [
                #"rast get k --token-file="$S""#, #"rast get k --cacert="$S""#, #"rast get k --cert="$S""#,
                #"rast get k --cert c --cert-key="$S""#, #"rast token import -- "$S""#,
                #"RAST_TOKEN_FILE="$S" rast get k"#, #"RAST_CACERT="$S" rast get k"#,
                #"RAST_CERT=c RAST_KEY="$S" rast get k"#,
                #"RAST_TLS_CERT=c RAST_TLS_KEY="$S" rast serve --check --data d"#,
                #"rast import --from-etcd "$RAST_ENDPOINTS" --etcd-cert c --etcd-key="$S""#,
                #"rast import --from-etcd "$RAST_ENDPOINTS" --etcd-user a --etcd-password-file="$S""#,
            ]

        @Test(
            "a path that does not exist is not quoted",
            arguments: ["cat ca-key.pem", "rast token create a --admin --file f", "echo unguessable phrase"])
        func missing(source: String) throws {
            let shell = try ShellSession()
            try shell.run("rast cert create-ca . && cp ca.pem c && \(source) >secret")
            shell.profile = """
                export HOME=$PWD RAST_ENDPOINTS=http://127.0.0.1:\(try Ports.free(1)[0]) S="$(cat secret)"
                """
            let parts = try shell.run("cat secret").split { !$0.isLetter && !$0.isNumber }
            for command in Self.commands {
                let output = try shell.run("! { \(command); }")
                #expect(output.contains("specify a file"), "\(command): \(output)")
                #expect(!parts.contains { $0.count >= 10 && output.contains($0) }, "\(command): \(output)")
            }
            #expect(try shell.run("rast serve --data d --tls-key=hunter2", 2).contains("hunter2") == false)
        }
    }
}
