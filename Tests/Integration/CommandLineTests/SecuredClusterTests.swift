// Clusters with TLS, tokens and authenticated peers: setup, rotation, and the way there without downtime.
import Foundation
import Testing

extension CLI {
    @Suite("Secured clusters")
    struct SecuredClusters {
        /// The status and the body, from curl with only the CA and these options.
        private func curl(
            _ files: TestCredentials, _ url: String, as name: String? = nil, _ more: String...
        ) throws -> String {
            let identity = name.map {
                ["--cert", files.path("\($0).pem"), "--key", files.path("\($0)-key.pem")]
            }
            let common = [
                "-sS", "--noproxy", "*", "--cacert", files.path("ca.pem"), "-w", " %{http_code}", url,
            ]
            return try ProgramRun("curl", common + (identity ?? []) + more).output
        }

        @Test("the commands of security.md print the shown output")
        func page() throws {
            let page = URL(filePath: #filePath).deletingLastPathComponent().appending(
                path: "../../../docs/operations/security.md")
            let script = try String(contentsOf: page, encoding: .utf8).components(separatedBy: "```bash\n")
                .dropFirst()
                .map { $0.components(separatedBy: "```")[0] }.joined()
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            let start = "cd \"$1\"; PATH=$(dirname \"$0\"):$PATH; trap 'kill -9 $(jobs -p); wait' EXIT\n"
            let run = try ProgramRun(
                "bash",
                [
                    "-ec", start + script.replacing(":8001", with: ":\(try Ports.free(1)[0])"),
                    TestCluster.program, folder.path,
                ],
                seconds: 60)
            let shown = script.matches(of: /# → (.*\n)/).map(\.1).joined()
            #expect(!shown.isEmpty && run.output.contains(shown), "\(run)")
        }

        @Test(
            "certificates and tokens are replaced without a failed request, and a broken file changes nothing"
        )
        func rotation() throws {
            try withCluster(isStarted: false) { cluster in
                let files = try cluster.secure()
                try cluster.start(electionTimeout: "3s")
                let large = (0..<150_000).map(String.init).joined()
                func write(until isDone: (Int) -> Bool) throws {
                    let isOver = Clock.poll(seconds: 30) {
                        for id in cluster.ids {
                            var call = HTTPCall.put(cluster.url(id, "/kv/a"), large)
                            call.milliseconds = 20_000
                            #expect(cluster.ask(call).status == 200)
                        }
                        return cluster.ids.allSatisfy(isDone)
                    }
                    try #require(isOver)
                }
                func expiry(_ id: Int) throws -> Substring? {
                    try curl(files, cluster.url(id, "/livez"), "-v").split(separator: "\n").first {
                        $0.contains("expire date")
                    }
                }
                try cluster.store(1, "a")
                let before = try #require(try expiry(1))
                try "broken".write(toFile: files.path("node-key.pem"), atomically: true, encoding: .utf8)
                try write { cluster.log($0).contains("the previous certificates for clients stay in use") }
                try files.issue("node", hosts: ["127.0.0.1"], days: 30)
                try write { ((try? expiry($0)) ?? before) != before }
                let token = try files.createToken("next")
                func accepts(_ id: Int, _ token: String) -> Bool {
                    (try? curl(files, cluster.url(id, "/token"), as: "client", "-u", ":\(token)"))?.hasSuffix(
                        "200") == true
                }
                try write { accepts($0, token) }
                files.use(for: cluster, token: token)
                try TestCredentials.rast("token", "revoke", "root", "--file", files.path("tokens"))
                try write { !accepts($0, files.token) }
                let isUnchanged = cluster.ids.allSatisfy {
                    cluster.get($0, "/kv/a", milliseconds: 20_000)?.text == large
                }
                #expect(isUnchanged)
            }
        }

        @Test(
            "a cluster is secured node by node, and every node serves after each restart",
            arguments: [true, false])
        func migration(usesSecret: Bool) throws {
            try withCluster { cluster in
                let files = try TestCredentials(for: cluster)
                let flags = files.tlsFlags + (usesSecret ? files.secretFlags : files.peerFlags)
                let lenient = flags + ["--insecure-peers", "--allow-plain-http"]
                for (step, options) in [lenient, lenient, flags + files.clientFlags].enumerated() {
                    if step == 1 { cluster.useHTTPS() }
                    for id in cluster.ids {
                        cluster.signal(id, SIGTERM)
                        try #require(cluster.waitForExit(id, seconds: 20) == 0)
                        try cluster.store(id % 3 + 1, "without/\(step)/\(id)")
                        try cluster.start(id, options)
                        try cluster.ready()
                        for other in cluster.ids { try cluster.store(other, "a?redirect=no") }
                    }
                }
                #expect(try curl(files, cluster.url(1, "/raft/hello"), "--json", "{}").hasSuffix("403"))
            }
        }

        @Test("each kind of certificate opens only its own routes")
        func certificates() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                let files = try TestCredentials(for: cluster)
                try files.issue("stranger", hosts: ["elsewhere.example"])
                try TestCredentials.rast("cert", "create-ca", files.path("other"))
                try TestCredentials.rast("cert", "create-node", files.path("other"), "--host", "127.0.0.1")
                let plain = cluster.url(1, "/livez")
                cluster.useHTTPS()
                try cluster.start(1, files.tlsFlags + files.peerFlags + files.clientFlags)
                try cluster.ready()
                #expect(try curl(files, plain).contains("tls_required"))
                #expect(try curl(files, cluster.url(1, "/livez"), "--tls-max", "1.2") == "ok\n 200")
                for name in [nil, "other/127.0.0.1"] {
                    #expect(
                        try curl(files, cluster.url(1, "/"), as: name).contains("client_certificate_required")
                    )
                }
                #expect(try curl(files, cluster.url(1, "/status"), as: "node").hasSuffix("401"))
                for name in [nil, "client", "stranger", "other/127.0.0.1", "node"] {
                    let output = try curl(
                        files, cluster.url(1, "/raft/hello"), as: name, "--json", "{\"node\":1,")
                    #expect(output.hasSuffix(name == "node" ? "400" : "403"), "\(name ?? "none"): \(output)")
                }
                for (origin, status) in [
                    (cluster[1].url, 201), (cluster[1].url.replacing("https", with: "http"), 403),
                ] {
                    #expect(
                        cluster.ask(.put(cluster.url(1, "/kv/a"), "1", ["Origin: \(origin)"])).status
                            == status)
                }
            }
        }

        @Test("a node with another secret stays outside, and says why")
        func wrongSecret() throws {
            try withCluster(isStarted: false) { cluster in
                let files = try TestCredentials(for: cluster)
                for id in cluster.ids { try cluster.start(id, files.secretFlags) }
                try cluster.ready()
                cluster.kill(3)
                try cluster.store(1, "a")
                try TestCredentials.rast("cert", "create-secret", files.path("wrong"))
                try cluster.start(3, ["--peer-secret-file", files.path("wrong")])
                #expect(
                    cluster.logs(3, "no secure connection to node 1") && cluster.logs(3, "refused a peer"))
                #expect(cluster.get(3, "/kv/a?consistency=local")?.status != 200)
                rename(files.path("secret"), files.path("wrong"))
                try cluster.ready()
            }
        }

        @Test("unfinished handshakes keep nobody out, and end")
        func stalledHandshakes() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                try cluster.secure()
                // This limit leaves 50 descriptors for handshakes.
                try cluster.start(1, under: "prlimit", ["--nofile=400"], ["--head-time", "3s"])
                try cluster.ready()
                let script = """
                    for i in {1..120}; do
                      exec {socket}<>/dev/tcp/127.0.0.1/$0; printf '\\x16\\x03\\x01' >&$socket
                    done
                    curl -sk --noproxy '*' https://127.0.0.1:$0/livez; cat <&$socket
                    """
                let run = try ProgramRun("bash", ["-c", script, "\(cluster[1].port)"], seconds: 60)
                #expect(run.end != nil && run.output.hasPrefix("ok\n"), "\(run)")
                #expect(cluster.logs(1, "50 TLS handshakes are unfinished"))
            }
        }

        @Test("--peer-listen separates the routes of peers from those of clients")
        func peerPort() throws {
            try withCluster(isStarted: false) { cluster in
                let ports = try Ports.free(3)
                let peers = cluster.ids.map { "\($0)=http://127.0.0.1:\(ports[$0 - 1])" }.joined(
                    separator: ",")
                for id in cluster.ids {
                    try cluster.start(id, ["--peers", peers, "--peer-listen", "127.0.0.1:\(ports[id - 1])"])
                }
                try cluster.ready()
                for id in cluster.ids { try cluster.store(id, "a") }
                #expect(cluster.ask(.get("http://127.0.0.1:\(ports[0])/kv/a")).status == 403)
                #expect(cluster.ask(.post(cluster.url(1, "/raft/hello"), "{}")).status == 403)
            }
        }

        @Test("a file that cannot be used ends the start with one line, before the data directory is made")
        func badFiles() throws {
            try withCluster(isStarted: false) { cluster in
                let files = try cluster.secure()
                try files.issue("stranger", hosts: ["elsewhere.example"])
                try "\u{FEFF}{}".write(toFile: files.path("marked"), atomically: true, encoding: .utf8)
                let cases: [(flags: KeyValuePairs<String, String>, words: String)] = [
                    (["tls-key": "client-key.pem"], "node.pem"), (["tokens": "marked"], "was expected"),
                    (["tls-cert": "stranger.pem", "tls-key": "stranger-key.pem"], "--host 127.0.0.1"),
                    (
                        ["peer-tls-cert": "stranger.pem", "peer-tls-key": "stranger-key.pem"],
                        "--host 127.0.0.1"
                    ),
                    (["tokens": "absent"], "No such file"), (["peer-secret-file": "marked"], "fewer than 16"),
                    (["audit-log": "absent/audit"], "writable folder"),
                ]
                for (flags, words) in cases {
                    let run = try ProgramRun(
                        TestCluster.program,
                        cluster.arguments(1) + flags.flatMap { ["--\($0)", files.path($1)] })
                    let status: Int32 = flags[0].value == "absent" ? 1 : 2
                    #expect(run.end == status && run.output.split(separator: "\n").count == 1, "\(run)")
                    #expect(run.output.contains(words), "\(run)")
                    #expect(run.output.contains(flags[0].value) == (status == 2), "\(run)")
                }
                #expect(access(cluster[1].data, F_OK) != 0)
            }
        }

        @Test("concurrent `rast token create` commands lose no token, and keep the mode of the file")
        func tokenCommand() throws {
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            let script = """
                cd "$1"; touch t; chmod 640 t
                for n in {1..9}; do
                  "$0" token create n$n --grant a:b/:rw --expires 2100-01-01 --file t >$n &
                done; wait
                "$0" token list --file t | grep -c '2100-01-01T00:00:00Z  a:b/:rw'; stat -c %a t
                grep -c "$(tr -d '\\n' <1 | sha256sum | cut -c1-64)" t; grep -cf 1 t
                for words in n1 'x --grant a' 'x --expires 2001-01-01'; do
                  "$0" token create $words --file t 2>e; echo $?
                done
                """
            let run = try ProgramRun("bash", ["-c", script, TestCluster.program, folder.path])
            #expect(run.output == "9\n640\n1\n0\n1\n2\n2\n")
        }
    }
}
