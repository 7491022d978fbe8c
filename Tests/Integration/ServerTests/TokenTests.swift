// Tokens on real nodes: who may send which request, and for how long.
import Foundation
import RastAccess
import RastKeyValue
import RastSystem
import Testing

@Suite struct TokenTests {
    /// Each request, with the tokens besides `root` that may send it.
    private static let rights: [(request: String, permitted: String)] = [
        ("GET /status", "app reader writer"), ("GET /metrics", "app reader writer"),
        ("GET /token", "app reader writer"), ("PUT /kv/app/a 1", "app writer"),
        ("GET /kv/app%2Fa", "app reader"),
        ("POST /kv/app/n?add=1", "app"), ("PUT /kv/app/a?previous 1", "app"),
        ("DELETE /kv?prefix=app/x/&previous", "app"), (#"POST /txn {"if":[{"prefix":"a","version":1}]}"#, ""),
        ("GET /kv/app", ""), ("HEAD /kv/shared/a", "app"), ("DELETE /kv/shared/a", ""),
        ("GET /kv?prefix=app/", "app reader"), ("GET /kv?prefix=app", ""), ("GET /kv", ""),
        ("GET /kv?start=app/a&end=app0", "app reader"), ("GET /kv?start=app/a", ""),
        ("GET /kv?start=app/a&end=shared/b", ""), ("DELETE /kv?prefix=app/x/", "app writer"),
        ("DELETE /kv?prefix=a&partial", ""), ("GET /watch?prefix=app/", "app reader"),
        ("GET /watch?key=b", ""),
        ("GET /watch", ""), (#"POST /txn {"then":[{"put":{"key":"app/a","value":""}}]}"#, "app writer"),
        (#"POST /txn {"if":[{"key":"app/a","exists":true}]}"#, "app reader"),
        (#"POST /txn {"else":[{"get":{"key":"b"}}]}"#, ""),
        (#"POST /txn {"then":[{"list":{"prefix":"ap"}}]}"#, ""),
        (#"POST /txn {"else":[{"delete":{"prefix":"shared/"}}]}"#, ""),
        (#"POST /leases {"ttl":60}"#, "app writer"),
        ("POST /leases/999/keepalive", "app writer"), ("GET /leases", ""), ("GET /backup", ""),
        ("GET /cluster/tokens", ""), ("DELETE /cluster/tokens/none", ""), ("GET /cluster/members", ""),
        ("POST /cluster/snapshot", ""), (#"POST /cluster/leader {"id":9}"#, ""),
    ]

    @Test("leader and follower apply the same rules to each route, to leases and to idempotency keys")
    func rules() throws {
        let files = try SecurityFiles()
        try files.write("peer-secret-file", "0123456789abcdef")
        let cluster = try TestCluster(files.flags("tokens", "peer-secret-file"), electionTimeout: 3_000)
        let (leader, follower) = try cluster.leaderAndFollower()
        for node in [leader, follower] {
            for (request, permitted) in Self.rights {
                for name in [nil, "old", "unknown"] { #expect(try node.ask(request, as: name).status == 401) }
                for name in ["root", "app", "reader", "writer"] {
                    let expected = name == "root" || permitted.contains(name) ? [200, 201, 404] : [403]
                    let response = try node.ask(request, as: name)
                    #expect(expected.contains(response.status), "\(name): \(request): \(response.text)")
                }
            }
            #expect(try node.ask("PUT /kv/app/a 1", as: "writer", "If-Match: *\r\n").status == 403)
            try checkLease(on: node)
        }
        let key = "Idempotency-Key: k\r\n"
        #expect(try leader.ask("PUT /kv/app/once 1", as: "app", key).status == 201)
        #expect(try follower.ask("PUT /kv/app/once 1", as: "app", key).has("Idempotency-Replayed"))
        #expect(try follower.ask("PUT /kv/app/once 2", as: "twin", key).status == 200)
        withExtendedLifetime((cluster, files)) {}
    }

    private func checkLease(on node: TestNode) throws {
        #expect(try node.ask(#"POST /leases {"ttl":600,"id":"7000"}"#, as: "app").status == 201)
        try node.ask("PUT /kv/app/held?lease=7000 1", as: "app")
        try node.ask("PUT /kv/private?lease=7000 1", as: "root")
        // A client cannot name its own rights.
        var claim: [UInt8] = []
        SecurityFiles.tokens[0].appendForwardedFields(withGrants: true, to: &claim)
        let kept = try node.ask(
            "POST /leases/7000/keepalive", as: "app", String(decoding: claim, as: UTF8.self))
        #expect(kept.text.contains(#""keys":["app/held"],"hiddenKeys":1"#), "\(kept.text)")
        #expect(try node.ask("DELETE /leases/7000", as: "app").status == 403)
        #expect(try node.ask("PUT /kv/app/more?lease=7000 1", as: "app").status == 403)
        #expect(try node.ask("DELETE /kv/private", as: "root").text.contains(#""deleted":1"#))
        #expect(try node.ask("DELETE /leases/7000", as: "app").text.contains(#""deleted":1"#))
    }

    @Test("a refusal comes before the body, names both schemes, and reveals nothing")
    func refusals() throws {
        let files = try SecurityFiles()
        let node = try TestNode(files.flags("tokens") + ["--open-metrics"])
        for path in ["/", "/livez", "/healthz", "/readyz", "/openapi.yaml", "/metrics"] {
            #expect(try node.ask("GET \(path)", as: nil).status == 200)
        }
        #expect(try node.ask("OPTIONS /kv/a", as: nil).status == 204)
        #expect(try node.ask("GET /livez", as: nil, "Content-Length: 900000\r\n").status == 413)
        let basic = #"WWW-Authenticate: Basic realm="rast", charset="UTF-8""#
        let refused = try node.ask("GET /kv/a?unknown", as: nil)
        #expect(refused.has(#"WWW-Authenticate: Bearer realm="rast""#) && refused.has(basic))
        #expect(try !node.ask("GET /kv/a", as: nil, "X-Requested-With: fetch\r\n").has(basic))
        let absent = try node.ask("GET /kv/a", as: "app")
        #expect(try node.ask("PUT /kv/a 1", as: "root").status == 201)
        #expect(try node.ask("GET /kv/a", as: "app").text == absent.text && !absent.has("Rast-Revision"))
        for fields in ["", "Expect: 100-continue\r\n"] {
            #expect(try node.ask("PUT /kv/a", as: "app", "Content-Length: 900000\r\n" + fields).status == 403)
        }
        for name in ["root", nil] {
            #expect(
                try node.ask("POST /raft/hello {}", as: name, "Content-Type: application/json\r\n").status
                    == 403)
        }
        let client = try TestClient(node.port)
        #expect(try client.ask("GET", "/kv/a", nil, bearer("root")).status == 200)
        #expect(try client.ask("GET", "/kv/a").status == 401, "a connection keeps no token")
    }

    @Test("streams end when their token is removed, narrowed or expired, and survive a broken file")
    func streams() throws {
        let files = try SecurityFiles()
        let node = try TestNode(files.flags("tokens"))
        let watches = try ["root", "app", "twin", "reader"].map { name in
            let client = try TestClient(node.port)
            #expect(try client.open("/watch?prefix=app/", bearer(name)).status == 200)
            return client
        }
        let poll = try TestClient(node.port)
        try poll.send("GET /kv/app/a?wait=5m HTTP/1.1\r\nHost: localhost\r\n\(bearer("app"))\r\n")
        try files.write("tokens", "{")
        try until { node.log.contains("the previous tokens stay in use") }
        #expect(try node.ask("GET /status", as: "app").status == 200)
        let soon = Timestamp(seconds: Int(wallClockSeconds()) + 2)
        try files.write([
            SecurityFiles.tokens[0], SecurityFiles.token("twin", read: ["app/part/"]),
            SecurityFiles.token("reader", read: ["app/"], expires: soon),
        ])
        #expect(try poll.response().status == 401)
        for watch in watches.dropFirst() { try until { try watch.line() == nil } }
        try node.ask("PUT /kv/app/later 1", as: "root")
        try until { try #require(try watches[0].line()).contains("app/later") }
    }

    @Test("the audit log has each request once, without values and secrets, and follows a rotation")
    func audit() throws {
        let files = try SecurityFiles()
        let node = try TestNode(files.flags("tokens", "audit-log"))
        try node.ask("PUT /kv/app/a%0Ab the-value", as: "app")
        try node.ask("DELETE /kv/b%20c", as: "unknown")
        try node.ask(#"POST /txn {"then":[{"put":{"key":"c","value":"the-value"}}]}"#, as: "app")
        try TestClient(node.port).send(
            "PUT /kv/d HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\(bearer("root"))\r\n")
        let endings = [
            #""key":"app/a\nb","access":"write","status":201,"result":"ok"}"#,
            #""key":"b c","access":"write","status":401,"result":"denied"}"#,
            #""operations":[{"key":"c","access":"write"}],"status":403,"result":"denied"}"#,
            #""key":"d","access":"write","result":"unknown"}"#,
        ]
        try until { files.text("audit-log").contains("unknown") }
        let text = files.text("audit-log")
        #expect(text.split(separator: "\n").elementsEqual(endings) { $0.hasSuffix($1) }, "\(text)")
        #expect(text.contains(#""token":"app","address":"127.0.0.1:"#))
        #expect(!text.contains("the-value") && !(text + node.log).contains("-secret"))
        unlink(files.path("audit-log"))
        kill(node.process, SIGHUP)
        try until { try node.ask("GET /status", as: "app").status == 200 && !files.text("audit-log").isEmpty }
    }

    @Test("a full audit disk is logged, and requests continue")
    func fullAuditDisk() throws {
        let node = try TestNode(["--audit-log", "/dev/full"])
        try node.ask("PUT /kv/a 1", as: nil)
        try until { node.log.contains("cannot be written: No space") }
        #expect(try node.ask("GET /kv/a", as: nil).text == "1")
    }
}
