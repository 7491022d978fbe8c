// Files of certificates and keys: the accepted forms, the errors, and issued certificates.
import Foundation
import RastTLS
import Testing

@Suite("Certificate files")
struct FileTests {
    static let selfSigned = "openssl req -x509 -noenc -subj /CN=x -addext subjectAltName=DNS:n1 -out c.pem"

    /// Copies the node's files to c.pem and c-key.pem, and changes them.
    private func files(after command: String) throws -> Files {
        let files = try Files()
        try files.issue("old", .node(hosts: ["n1"]), validity: 0..<86_400)
        try files.issue("early", .node(hosts: ["n1"]), validity: 7_000_000_000..<7_100_000_000)
        try files.shell("cp node.pem c.pem && cp node-key.pem c-key.pem && \(command)")
        return files
    }

    @Test(
        "a wrong file gives one line with its path and the cause",
        arguments: [
            ("cp client-key.pem c-key.pem", "c-key.pem: the key does not match"),
            (
                "cp old.pem c.pem; cp old-key.pem c-key.pem",
                "c.pem: the certificate 'old' expired on 1970-01-02"
            ),
            (
                "cp early.pem c.pem; cp early-key.pem c-key.pem",
                "c.pem: the certificate 'early' is not valid before"
            ),
            (
                "cp client.pem c.pem; cp client-key.pem c-key.pem",
                "c.pem: the certificate 'client' is not for servers"
            ),
            (
                "openssl pkey -in node-key.pem -aes128 -passout pass:abcd >c-key.pem",
                "c-key.pem: it is not a private key"
            ),
            (
                "openssl ec -in node-key.pem -aes128 -passout pass:abcd >c-key.pem",
                "c-key.pem: it is not a private key"
            ),
            ("openssl x509 -in node.pem -outform DER >c.pem", "c.pem: it is not a certificate"),
            ("openssl pkey -in node-key.pem -outform DER >c-key.pem", "c-key.pem: it is not a private key"),
            ("openssl req -new -subj /CN=x -key c-key.pem >c.pem", "c.pem: it is not a certificate"),
            ("cat ca.pem node.pem >c.pem", "c.pem: the chain is in the wrong order"),
            ("cat client.pem ca.pem >>c.pem", "c.pem: the chain is in the wrong order"),
            ("cp node-key.pem c.pem", "c.pem: it is not a certificate"),
            ("cp node.pem c-key.pem", "c-key.pem: it is not a private key"),
            ("head -n 4 ca.pem >>c.pem", "c.pem: a certificate is incomplete"),
            ("sed 1d ca.pem >>c.pem", "c.pem: a certificate is incomplete"),
            ("sed -i 2d c.pem", "c.pem: a certificate is incomplete"),
            ("openssl x509 -in ca.pem -trustout >>c.pem", "c.pem: a certificate is incomplete"),
            ("iconv -t UTF-16LE ca.pem >>c.pem", "c.pem: a certificate is incomplete"),
            ("sed 's/^/  /' ca.pem | cat - node.pem >c.pem", "c.pem: line 1 is indented or joined"),
            ("sed 's/^/  /' ca.pem >>c.pem", "c.pem: line "),
            ("head -c -1 node.pem | cat - ca.pem >c.pem", "c.pem: line "),
            (#"tr '\n' '\r' <node.pem >c.pem"#, "c.pem: line 1 is indented or joined"),
            ("sed -i 's/^/  /' c-key.pem", "c-key.pem: line 1 is indented or joined"),
            ("sed -i 2d c-key.pem", "c-key.pem: it is not a private key"),
            ("sed -i 's/^/# /' c.pem", "c.pem: it is not a certificate"),
            ("echo hello >c.pem", "c.pem: it is not a certificate"),
            ("rm c.pem; mkfifo c.pem", "c.pem: it is not a certificate"),
            ("truncate -s 5M c.pem", "c.pem: the file is larger"),
            ("rm c.pem", "c.pem: cannot read it (No such file"),
            ("rm c.pem; mkdir c.pem", "c.pem: cannot read it (Is a directory"),
            ("\(selfSigned) -newkey rsa:1024 -keyout c-key.pem", "c.pem: the certificate is too weak"),
        ])
    func wrong(command: String, words: String) throws {
        let files = try files(after: command)
        let error = errorText { try files.server("c") }
        #expect(error.hasPrefix("\(files.path)/\(words)") && error.contains("; ") && !error.contains("\n"))
    }

    @Test(
        "the forms of other tools work",
        arguments: [
            #"sed -i 's/$/\r/; 1s/^/\xef\xbb\xbf/' c.pem c-key.pem ca.pem; cat ca.pem >>c.pem"#,
            "cat node-key.pem node.pem ca.pem ca.pem | tee c.pem >c-key.pem",
            "openssl x509 -text -in node.pem | head -c -1 >c.pem",
            "(openssl ecparam -name prime256v1; openssl ec -in node-key.pem) >c-key.pem",
            "cat old.pem ca.pem >both; mv both ca.pem",
            "sed 's/^/# /' old.pem >>ca.pem; openssl req -new -subj /CN=x -key c-key.pem >>c.pem",
            "iconv -t UTF-16 node.pem >c.pem; iconv -t UTF-16 node-key.pem >c-key.pem",
            "openssl genrsa -traditional >c-key.pem; \(selfSigned) -key c-key.pem; cp c.pem ca.pem",
            "\(selfSigned) -newkey ed25519 -keyout c-key.pem; cp c.pem ca.pem",
        ])
    func accepted(command: String) throws {
        let files = try files(after: command)
        #expect(try SessionPair(files.server("c"), files.client()).isOpen)
    }

    @Test("a peer's certificate must come from the CA, and serve both sides")
    func ownChain() throws {
        let files = try files(after: "\(Self.selfSigned) -key c-key.pem -addext extendedKeyUsage=serverAuth")
        let store = try TrustStore(file: files["ca"])
        try store.check(files.server())
        #expect(errorText { try store.check(files.server("c")) }.contains("not signed by a CA in"))
        #expect(errorText { try store.check(files.client("client")) }.contains("not for servers"))
        #expect(
            errorText { try TrustStore(file: files["c"]).check(files.server("c")) }.contains(
                "not for clients"))
        #expect(errorText { try TrustStore(file: files["old"]) }.contains("expired"))
    }

    @Test("issued certificates pass a strict verifier, also after the CA's renewal")
    func strict() throws {
        let files = try Files()
        let validity = Certificate.validity(days: 20_000)
        let renewed = try CertificateAuthority(
            renewing: files["ca"], key: files["ca-key"], validity: validity)
        try files.write("renewed", renewed.certificatePEM)
        #expect(try Certificate.all(inFile: files["renewed"]).map(\.expires) == [validity.upperBound])
        for ca in ["ca", "renewed"] {
            let verify = "openssl verify -x509_strict -check_ss_sig -auth_level 3 -CAfile \(ca).pem -purpose"
            try files.shell("\(verify) sslserver node.pem && \(verify) sslclient node.pem client.pem")
        }
    }

    @Test("only a valid CA with its own key issues, and only a root renews itself")
    func wrongAuthority() throws {
        let files = try Files()
        try files.issue("old", .authority, validity: 0..<9)
        for (name, key, words) in [
            ("ca", "node", "not match"), ("node", "node", "not a CA"), ("old", "old", "expired"),
        ] {
            let error = errorText {
                try CertificateAuthority(certificate: files[name], key: files["\(key)-key"])
            }
            #expect(error.contains(words))
        }
        let error = errorText {
            try CertificateAuthority(renewing: files["old"], key: files["old-key"], validity: Files.valid)
        }
        #expect(error.contains("not a root"))
    }

    @Test("hosts match alternative names, never the common name")
    func hosts() throws {
        let files = try Files()
        let node = try Certificate.all(inFile: files["node"])[0]
        #expect(node.hosts == ["n1", "127.0.0.1", "::1", "*.rast.test"])
        for host in ["N1", "n1.", "127.0.0.1", "[::1]", "0::1%lo", "a.rast.test"] {
            #expect(node.matches(host: host))
        }
        for host in ["", "node", "n1\0x", "127.0.0.1\0x", "127.0.0.2", ".test", "rast.test", "a.b.rast.test"]
        {
            #expect(!node.matches(host: host))
        }
        #expect(try !Certificate.all(inFile: files["client"])[0].matches(host: "client"))
        for host in ["", "a:1", "a,DNS:b", "*.a", "a..b", "10.0.0.256", "ä"] {
            #expect(errorText { try files.issue("x", .node(hosts: [host])) }.contains("neither"))
        }
        #expect(try files.ca.issue(.client, name: "a\nb", validity: Files.valid).certificate.name == "a?b")
    }

    @Test("a file with any one byte changed loads or gives an error with its path")
    func mutations() throws {
        let files = try Files()
        let original = try Data(contentsOf: URL(filePath: files["node"]))
        for index in original.indices {
            var changed = original
            changed[index] ^= 1 << (index % 8)
            try changed.write(to: URL(filePath: files["c"]))
            let error = errorText {
                try Certificate.all(inFile: files["c"]).map { ($0.name, $0.hosts, $0.expires) }
            }
            #expect(error.isEmpty || error.hasPrefix(files["c"]))
        }
    }
}
