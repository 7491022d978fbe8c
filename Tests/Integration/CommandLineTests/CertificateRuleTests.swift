// The names and dates of certificates, the system's TLS policy, and the node's duties towards systemd.
import Foundation
import RastTLS
import Testing

extension CLI {
    @Suite("Certificates and the system", .serialized)
    struct CertificateRules {
        private let shell: ShellSession
        private let ports: [String]
        private let ca: CertificateAuthority
        private var serve: String { "rast serve --data d --listen 127.0.0.1:\(ports[0])" }

        init() throws {
            shell = try ShellSession()
            ports = try Ports.free(2).map { "\($0)" }
            ca = try CertificateAuthority(name: "root", validity: Certificate.validity(days: 20))
            try write("ca", ca.certificatePEM)
            try issue("n1")
        }

        private func write(_ name: String, _ text: String) throws {
            try text.write(toFile: "\(shell.folder.path)/\(name)", atomically: true, encoding: .utf8)
        }

        /// Writes a certificate and its key to one file.
        private func issue(_ name: String, validity: Range<Int64> = Certificate.validity(days: 365)) throws {
            let issued = try ca.issue(.node(hosts: ["127.0.0.1"]), name: name, validity: validity)
            try write(name, issued.certificatePEM + issued.keyPEM)
        }

        private func peer(_ name: String, ca: String = "ca") -> String {
            "--peer-tls-cert \(name) --peer-tls-key \(name) --peer-tls-ca \(ca)"
        }

        @Test("--peer-allow-name limits the peers that a node accepts, those that it calls, and itself")
        func names() throws {
            for name in ["n2", "web"] { try issue(name) }
            try shell.run("\(serve) --peer-allow-name n1", 2, "needs --peer-tls-cert")
            try shell.run("\(serve) \(peer("n1")) --peer-allow-name ,", 2, "expects names")
            try shell.run("RAST_PEER_ALLOW_NAME='n*' \(serve) \(peer("web"))", 2, "--peer-tls-cert web: ")
            try write("options", #"{"peer-allow-name":"other,n*"}"#)
            try shell.start("\(serve) \(peer("n1")) --config options", until: LogMessage.becameLeader)
            let join =
                "rast serve --data e --listen 127.0.0.1:\(ports[1]) --join https://127.0.0.1:\(ports[0])"
            try shell.run("\(join) \(peer("web"))", 1, "403", "--peer-allow-name", "(web, 127.0.0.1)")
            try shell.run(
                "\(join) \(peer("n2")) --peer-allow-name n2", 1, "this node's --peer-allow-name",
                "(n1, 127.0.0.1)")
            try shell.start(
                "\(join) \(peer("n2")) --peer-allow-name n1 --peer-allow-name n2", until: "listening at")
        }

        @Test("with tokens, a certificate admits only a node that an operator has named")
        func newMembers() throws {
            let urls = try Ports.free(4).map { "https://127.0.0.1:\($0)" }
            func node(_ number: Int, _ options: String) -> String {
                let place = urls[number].dropFirst("https://".count)
                return "rast serve --data d\(number) --listen \(place) \(peer("n1")) \(options) "
                    + "--advertise-peer \(urls[number])"
            }
            let foreign = try ca.issue(
                .node(hosts: ["127.0.0.2"]), name: "web", validity: Certificate.validity(days: 9))
            try write("web", foreign.certificatePEM + foreign.keyPEM)
            let peers = "--peers 1=\(urls[0]) --auto-join"
            try shell.start(node(0, peers), until: LogMessage.becameLeader)
            shell.profile = "export RAST_ENDPOINTS=\(urls[0].replacing("https", with: "http"))"
            try shell.run("rast token create root --admin 2>/dev/null >token")
            shell.profile += " RAST_TOKEN=$(cat token)"
            let refusal = "a certificate alone does not admit"
            try shell.start(node(1, "--join \(urls[0])"), until: refusal)
            try shell.start(node(2, "--id 3 \(peers)"), until: refusal)
            try shell.run("rast members add 9 --url \(urls[3])")
            // Another host cannot take the id that is reserved for this one.
            try shell.start(
                "rast serve --data other --listen 127.0.0.2:\(ports[1]) \(peer("web")) --id 9 "
                    + "--join \(urls[0])", until: refusal)
            try shell.start(node(3, "--join \(urls[0])"), until: LogMessage.joinedCluster)
            let members = "rast members -o json | jq -c '[.members[].id]'"
            #expect(try shell.run(members) == "[1,9]\n")
            try shell.run("rast members add 2 --url \(urls[1])")
            try shell.run("until grep -q '\(LogMessage.joinedCluster)' output-1; do sleep 0.1; done")
            #expect(try shell.run(members) == "[1,2,9]\n")
        }

        @Test("rast recover tells a cluster with tokens to name its new members", arguments: [true, false])
        func recoveryAdvice(hasTokens: Bool) throws {
            let output = try shell.run(
                """
                set -e; export RAST_ENDPOINTS=http://127.0.0.1:\(ports[0])
                \(serve) \(peer("n1")) &>log &
                trap 'kill $(jobs -p) 2>/dev/null || true' EXIT
                until rast put k v &>/dev/null; do sleep 0.1; done
                \(hasTokens ? "rast token create root --admin &>token" : "")
                kill $!; wait $!
                rast recover --data d --yes
                """, 0, "--join URL")
            #expect(output.contains("rast members add ID") == hasTokens)
        }

        @Test("the metric and the warning follow the CA in use, not an old one", arguments: [true, false])
        func expiry(isForPeers: Bool) throws {
            let old = try CertificateAuthority(name: "old", validity: Certificate.validity(days: 1))
            let other = try CertificateAuthority(name: "other", validity: Certificate.validity(days: 99))
            // A CA for clients need not sign the node's certificate.
            let own = try other.issue(
                .node(hosts: ["127.0.0.1"]), name: "n", validity: Certificate.validity(days: 90))
            try write("n", own.certificatePEM + own.keyPEM)
            let start = Certificate.validity(days: 0).upperBound
            let clients = try CertificateAuthority(
                name: "root", validity: start - 9_000_000..<ca.certificate.expires)
            try write("bundle", old.certificatePEM + (isForPeers ? ca : clients).certificatePEM)
            let flags =
                isForPeers
                ? peer("n1", ca: "bundle")
                : "--tls-cert n --tls-key n --tls-client-ca bundle --allow-plain-http"
            let log = try shell.start("\(serve) \(flags)", until: "Renew the certificate")
            #expect(log.contains("the certificate of the CA 'root' expires at"))
            try shell.run(
                "curl -sf --retry 9 --retry-all-errors --noproxy '*' http://127.0.0.1:\(ports[0])/metrics", 0,
                "rast_certificate_expiry_timestamp_seconds \(ca.certificate.expires)\n")
        }

        @Test("a start that waiting can fix exits with 1, and one with a wrong file with 2")
        func exitStatuses() throws {
            let tomorrow = Certificate.validity(days: 9).dropFirst(86_400)
            try issue("early", validity: tomorrow)
            try write("early-ca", CertificateAuthority(name: "root", validity: tomorrow).certificatePEM)
            try write("empty", "")
            try write("wrong", "text")
            try shell.run("\(serve) --tls-cert early --tls-key early", 1, "check the clock")
            try shell.run("\(serve) \(peer("n1", ca: "early-ca"))", 1, "--peer-tls-ca early-ca", "clock")
            for (file, status) in [("absent", Int32(1)), ("empty", 1), ("wrong", 2)] {
                // A path that does not exist is not quoted.
                let shown = file == "absent" ? "cannot be read" : file
                try shell.run("\(serve) --tls-cert n1 --tls-key \(file)", status, shown)
                try shell.run("\(serve) \(peer("n1", ca: file))", status, "--peer-tls-ca \(shown)")
                for flag in ["--tls-client-ca", "--tokens", "--peer-secret-file"] {
                    try shell.run(
                        "\(serve) --tls-cert n1 --tls-key n1 \(flag) \(file)", status, "\(flag) \(shown)")
                }
            }
        }

        @Test(
            "a stricter configuration of OpenSSL applies, and a weaker one does not",
            arguments: [
                ("MinProtocol = TLSv1.3", "-tls1_2"), ("Groups = P-384:P-256", "-groups X25519"),
                ("Ciphersuites = TLS_AES_256_GCM_SHA384", "-tls1_3 -ciphersuites TLS_AES_128_GCM_SHA256"),
                ("CipherString = ECDHE+AES256", "-tls1_2 -cipher AES128"),
                ("CipherString = AES256-SHA", "-tls1_2"),
                ("MinProtocol = TLSv1\nCipherString = ALL:@SECLEVEL=0", "-tls1_1 -cipher ALL:@SECLEVEL=0"),
            ])
        func policy(setting: String, refused: String) throws {
            try write(policy: setting)
            try shell.start(
                "env OPENSSL_CONF=policy \(serve) --tls-cert n1 --tls-key n1", until: "listening at")
            let client = "openssl s_client -connect 127.0.0.1:\(ports[0])"
            try shell.run(client, 0, "TLSv1.3")
            try shell.run("\(client) \(refused)", 1, "alert")
        }

        @Test("without a policy, OpenSSL's default groups apply, except those of finite fields")
        func defaultGroups() throws {
            shell.profile = "export OPENSSL_CONF=/dev/null"
            try shell.start("\(serve) --tls-cert n1 --tls-key n1", until: "listening at")
            let client = "openssl s_client -connect 127.0.0.1:\(ports[0]) -tls1_3 -groups ffdhe2048"
            try shell.run("\(client):X448", 0, "X448")
            try shell.run(client, 1, "alert")
        }

        @Test("a higher security level of OpenSSL's configuration refuses a weaker certificate")
        func securityLevel() throws {
            try write(policy: "CipherString = DEFAULT:@SECLEVEL=4")
            try shell.run("OPENSSL_CONF=policy \(serve) --tls-cert n1 --tls-key n1", 2, "SECLEVEL=4")
        }

        private func write(policy: String) throws {
            try write(
                "policy", "openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n[c]\n\(policy)\n")
        }

        @Test("the last reload step of the unit fails for a refused option or file, and starts nothing")
        func reload() throws {
            let path = URL(filePath: #filePath).deletingLastPathComponent().path + "/../../../packaging"
            let unit = try String(contentsOfFile: "\(path)/rast.service", encoding: .utf8)
            let step = try #require(unit.firstMatch(of: #/\nExecReload=/usr/bin/(.*)/#)).1
            let check = step.replacing("/etc/rast/", with: "")
            try write("wrong", "{")
            for (option, status) in [
                (#""redirect":"no""#, Int32(0)), (#""redirect":"x""#, 2), (#""tokens":"wrong""#, 2),
                (#""tokens":"absent""#, 1), (#""tokens":"/run/credentials/rast-test.service/tokens""#, 0),
            ] {
                try write("rast.json", #"{"data":"d",\#(option)}"#)
                try shell.run("\(check) && test ! -e d", status)
            }
        }

        @Test("a node reports to systemd that it is ready, and that it stops")
        func notifications() throws {
            let script = """
                import socket, subprocess, sys
                inbox = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
                inbox.bind("notify")
                inbox.settimeout(25)
                node = subprocess.Popen(sys.argv[1:], stderr=subprocess.DEVNULL)
                try:
                    ready = inbox.recv(99)
                    node.terminate()
                    print((ready + inbox.recv(99)).decode(), end="")
                finally:
                    node.kill()
                """
            let output = try shell.run(
                "NOTIFY_SOCKET=$PWD/notify python3 -c '\(script)' \(serve) --drain-time 1m")
            #expect(output == "READY=1\nSTOPPING=1\n")
        }
    }
}
