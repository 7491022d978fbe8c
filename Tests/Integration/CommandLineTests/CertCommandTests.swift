// `rast cert`: its files, renewals and errors.
import Foundation
import Testing

extension CLI {
    @Suite("rast cert")
    struct CertCommands {
        let shell: ShellSession

        init() throws {
            shell = try ShellSession()
            try shell.run("umask 0; rast cert create-ca a/c --days 30", 0, "rast cert create-node a/c")
            shell.profile = "umask 0; cd a/c"
            try shell.run("rast cert create-node . --host n1 --host 10.0.0.1,::1", 0, "when the CA expires")
            try shell.run("rast cert create-client . alice --days 3", 0, "--key ./alice-key.pem")
        }

        @Test("keys and secrets are private, and the list has all certificates")
        func files() throws {
            try shell.run("rast cert create-secret s && grep -Ex '[0-9a-f]{64}' s")
            #expect(
                try shell.run("stat -c %a *-key.pem s ca.pem n1.pem | xargs") == "600 600 600 600 644 644\n")
            try shell.run("rast cert create-node . --host '*.a.test'", 0, "./wildcard.a.test.pem")
            try shell.run("rast cert list .", 0, "days left", "n1,10.0.0.1,::1")
            try shell.run("rast cert list . --output json | jq -r .kind | xargs", 0, "ca client node node")
            try shell.run(
                "echo x >bad.pem; rast cert list .", 1, "alice.pem", "bad.pem: it is not a certificate")
        }

        @Test("an openssl.cnf without a usable provider gets an error, and secrets do not need one")
        func withoutProvider() throws {
            try shell.run(
                #"printf 'openssl_conf=i\n[i]\nproviders=p\n[p]\nbase=b\n[b]\nactivate=1\n' >base.cnf"#)
            try shell.run("OPENSSL_CONF=base.cnf rast cert create-ca other", 1, "no usable provider")
            try shell.run("OPENSSL_CONF=base.cnf rast cert create-secret s && grep -Ex '[0-9a-f]{64}' s")
        }

        @Test("a renewal keeps keys and hosts, and old and new files verify each other")
        func renewal() throws {
            try shell.run("cp -r . ../old; rast cert create-ca . --force", 0, "Renewed")
            try shell.run("rast cert create-node . --name n1 --force", 0, "for n1, 10.0.0.1, ::1")
            try shell.run("chmod 640 alice-key.pem; rast cert create-client . alice --force --new-key")
            let changed = try shell.run("diff -rq . ../old | cut -d' ' -f2 | xargs")
            #expect(changed == "./alice-key.pem ./alice.pem ./ca.pem ./n1.pem\n")
            try shell.run("stat -c %a alice-key.pem", 0, "640")
            try shell.run("openssl verify -CAfile ca.pem ../old/n1.pem")
            try shell.run("openssl verify -CAfile ../old/ca.pem n1.pem")
        }

        @Test("a mistake gives one line, and changes no file")
        func mistakes() throws {
            let before = try shell.run("mkdir ../half; cp ca-key.pem ../half; sha256sum *")
            let cases: [(String, Int32, String)] = [
                ("create-ca .", 1, "--force"), ("create-ca ca.pem/x", 1, "Not a directory"),
                ("create-ca ../half --force", 1, "exists without"), ("create-ca . --days 0", 2, "--days"),
                ("create-node . --host n1", 1, "--force"), ("create-node .", 2, "--host"),
                ("create-node . --host n2:8001", 2, "without scheme and port"),
                ("create-node .. --host n2", 1, "create-ca"), ("list missing", 1, "create-ca"),
                ("create-client . ca --force", 2, "reserved"),
                ("create-client . n1-key --force", 2, "reserved"),
                ("create-client . n1 --force", 1, "of a node"), ("create-client . ../x", 2, "letters"),
                ("create-client . alice --new-key", 2, "--force"), ("create-secret ca.pem", 1, "exists"),
            ]
            for (command, status, words) in cases {
                #expect(try shell.run("rast cert \(command)", status, words).count { $0 == "\n" } == 1)
            }
            let limited = "ulimit -f 0; \(withoutTemporaryFiles) rast cert create-ca . --force"
            try shell.run("(\(limited)) 2>&1 | cat", 0, "File too large")
            #expect(try shell.run("sha256sum *") == before)
        }
    }
}
