// The cluster's tokens on a node in memory: their routes, their rights, and the end of their requests.
import RaftCore
import RastAccess
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import TestSupport
import Testing

@Suite("Tokens in the cluster")
struct ClusterTokenTests {
    private let node: LocalNode
    private let admin: String

    init() throws {
        var settings = FrontendSettings(node: NodeID(1))
        settings.access.isAudited = true
        node = try LocalNode.leader(settings)
        admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
    }

    private func create(_ name: String, _ prefix: String) throws -> String {
        let grant = #"{"prefix":"\#(prefix)","read":true,"write":true}"#
        return try node.createToken(#"{"name":"\#(name)","grants":[\#(grant)],"partial":true}"#, as: admin)
    }

    @Test("the first token must be an admin, ends open streams, and the last revocation opens nothing")
    func firstToken() throws {
        let node = try LocalNode.leader()
        let (watcher, client) = (LocalClient(node), LocalClient(node))
        watcher.send("GET /watch")
        #expect(try client.ask("POST /cluster/tokens", #"{"name":"a"}"#).text.contains("admin_required"))
        let unusable = #"{"name":"a","admin":true,"certificate":"a"}"#
        #expect(try client.ask("POST /cluster/tokens", unusable).status == 409)
        #expect(try client.ask("PUT /kv/a", "1").status == 201 && !watcher.pipe.hasNodeEnded)
        let root = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        #expect(try client.ask("GET /kv/a").status == 401 && watcher.pipe.hasNodeEnded)
        #expect(try client.ask("DELETE /cluster/tokens/root", fields: root).status == 200)
        for fields in ["", root] { #expect(try client.ask("GET /kv/a", fields: fields).status == 401) }
    }

    @Test("writes that wait in the queue while their token becomes the first one are applied")
    func queuedBeforeFirstToken() throws {
        let node = try LocalNode.leader()
        let (creator, writers) = (LocalClient(node), (0..<4).map { _ in LocalClient(node) })
        let large = String(repeating: "v", count: 10_000)
        try creator.ask("PUT /kv/a", large + large)
        // While the memory grows, large writes begin one after the other, with pauses between them.
        node.service.settings.memory.processBytes = 64_000
        node.service.noteResident(bytes: 56_010)
        node.settle()
        let digits = Hexadecimal.digits(of: node.host.sha256(Array("app".utf8)))
        let hash = String(decoding: digits, as: UTF8.self)
        creator.send("POST /cluster/tokens", #"{"name":"app","admin":true,"sha256":"\#(hash)"}"#)
        for writer in writers { writer.send("PUT /kv/a", large, fields: "Authorization: Bearer app\r\n") }
        for step in 2...40 {
            node.beginIteration(after: .milliseconds(100))
            node.service.noteResident(bytes: 56_000 + step * 2)
            node.finishIteration()
        }
        #expect(try creator.response()?.status == 201)
        for writer in writers { #expect(try writer.response()?.status == 200) }
    }

    @Test(
        "a node that has not applied the first token takes no other one for the first", .needsOptimisation,
        arguments: [#"{"name":"a"}"#, #"{"name":"a","admin":true,"certificate":"a"}"#], [false, true])
    func laggingNode(body: String, isCutOff: Bool) throws {
        let cluster = try ThreeNodes()
        let (leader, follower) = try (#require(cluster.leader), #require(cluster.follower))
        func create(_ body: String, on node: LocalNode, as field: String = "") -> LocalClient {
            let client = LocalClient(node)
            client.send("POST /cluster/tokens", body, fields: field)
            cluster.run(milliseconds: 50)
            return client
        }
        let refusal = try #require(try create(body, on: follower).response())
        #expect(refusal.status == 409, "\(refusal.text)")
        cluster.delayed = follower
        let created = try create(#"{"name":"root","admin":true}"#, on: leader).response()?.text
        let secret = try #require(created?.firstMatch(of: /rast_[0-9a-f]{64}/)).output
        // While it knows a leader, the follower forwards a request that has a token.
        if isCutOff { cluster.run(milliseconds: 3_000) }
        let client = create(body, on: follower, as: isCutOff ? "Authorization: Bearer \(secret)\r\n" : "")
        try #require(follower.service.state.tokens == nil)
        if !isCutOff { cluster.delayed = nil }
        cluster.run(milliseconds: 6_000)
        #expect(try client.response()?.status == (isCutOff ? 503 : 401))
    }

    @Test("a list has neither secrets nor hashes, and a list of keys has no tokens")
    func lists() throws {
        _ = try create("a/b c", "app/")
        #expect(
            try node.ask("GET /cluster/tokens", as: admin).text
                == #"{"tokens":[{"name":"root","grants":[],"admin":true},"#
                + #"{"name":"a/b c","grants":[{"prefix":"#
                + #""app/","read":true,"write":true}],"admin":false}]}"# + "\n")
        #expect(try node.ask("GET /kv?count", as: admin).text == #"{"revision":1,"count":0}"# + "\n")
        #expect(
            try [200, 404]
                == [0, 1].map { _ in try node.ask("DELETE /cluster/tokens/a%2Fb%20c", as: admin).status })
    }

    @Test(
        "a token that is not valid, or not new, is refused",
        arguments: [
            ("", 400), ("[]", 400), ("{}", 400), (#"{"name":"a","expire":"x"}"#, 400),
            (#"{"name":"root"}"#, 409), (#"{"name":"."}"#, 400), (#"{"name":".."}"#, 400),
            (#"{"name":"a","expires":"2001-01-01T00:00:00Z"}"#, 400), (#"{"name":"a","origin":"file"}"#, 400),
            (#"{"name":"a"} x"#, 400), (#"{"name":"a","grants":[{"prefix":"","exact":true}]}"#, 400),
        ])
    func refusals(body: String, status: Int) throws {
        #expect(try node.ask("POST /cluster/tokens", body, as: admin).status == status)
        #expect(node.service.state.tokens?.tokens.count == 1)
    }

    @Test(
        "a revocation ends each kind of waiting request, which gets no later value",
        arguments: [
            ("GET /watch?prefix=a", nil), ("GET /kv/a?wait=5m", nil), ("GET /kv?prefix=a&wait=5m", nil),
            ("GET /kv/a?min-revision=9&timeout=60s", nil),
            ("GET /kv/a?consistency=local&min-revision=9&timeout=60s", nil),
            ("POST /v3/watch", #"{"create_request":{"key":"YQ=="}}"#),
            ("POST /v3/election/observe", #"{"name":"YQ=="}"#),
            ("POST /v3/lock/lock", #"{"name":"YQ=="}"#),
        ])
    func waits(line: String, body: String?) throws {
        let (token, client) = (try create("leaver", "a"), LocalClient(node))
        try node.ask("POST /v3/lock/lock", #"{"name":"YQ=="}"#, as: admin)
        client.send(line, body, fields: token)
        #expect(!client.pipe.hasNodeEnded)
        try node.ask("DELETE /cluster/tokens/leaver", as: admin)
        #expect(client.pipe.hasNodeEnded)
        #expect(try client.response()?.status ?? 401 == 401)
        #expect(try node.ask("GET /kv?count", as: admin).text.contains(#""count":1"#), "the lock's key stays")
    }

    @Test("a write that arrives in the same iteration as its token's revocation is not applied")
    func placeInLog() throws {
        let token = try create("leaver", "a")
        let (remover, writer) = (LocalClient(node), LocalClient(node))
        remover.pipe.unread += "DELETE /cluster/tokens/leaver HTTP/1.1\r\nHost: a\r\n\(admin)\r\n".utf8
        node.notify(of: remover.pipe)
        #expect(try writer.ask("PUT /kv/a", "1", fields: token).status == 401)
        #expect(try remover.response()?.status == 200 && node.service.replica.store.count == 0)
        #expect(node.service.replica.raft.log.lastIndex.rawValue == node.service.replica.store.appliedIndex)
    }

    @Test(
        "an update keeps the secret and the unnamed members, and ends only the streams that lose their grant")
    func update() throws {
        let (token, kept, lost) = (try create("app", "a"), LocalClient(node), LocalClient(node))
        kept.send("GET /watch?prefix=a/", fields: token)
        lost.send("GET /watch?prefix=ab", fields: token)
        try node.ask("PATCH /cluster/tokens/app", #"{"expires":"2099-01-01T00:00:00Z"}"#, as: admin)
        let grants = #""grants":[{"prefix":"a/","read":true,"write":false}]"#
        #expect(
            try node.ask("PATCH /cluster/tokens/app", "{\(grants)}", as: admin).text
                == #"{"name":"app",\#(grants),"admin":false,"expires":"2099-01-01T00:00:00Z"}"# + "\n")
        #expect([kept, lost].map(\.pipe.hasNodeEnded) == [false, true])
        #expect(try node.ask("PUT /kv/a/b", "1", as: token).status == 403)
        #expect(
            try !node.ask("PATCH /cluster/tokens/app", #"{"expires":null}"#, as: admin).text.contains("2099"))
    }

    @Test(
        "a write behind its token's update in the log needs the new rights",
        arguments: [("a/b", 201), ("ab", 403)])
    func updateInLog(key: String, status: Int) throws {
        let (token, updater) = (try create("app", "a"), LocalClient(node))
        let body = #"{"grants":[{"prefix":"a/","write":true}]}"#
        let fields = "Host: a\r\nContent-Length: \(body.count)\r\n\(admin)"
        updater.pipe.unread += "PATCH /cluster/tokens/app HTTP/1.1\r\n\(fields)\r\n\(body)".utf8
        node.notify(of: updater.pipe)
        #expect(try node.ask("PUT /kv/\(key)", "1", as: token).status == status)
        #expect(node.service.replica.store.count == (status == 201 ? 1 : 0))
    }

    @Test(
        "an update that is not valid is refused",
        arguments: [
            ("root", "{}", 400), ("root", #"{"name":"b","admin":false}"#, 400),
            ("root", #"{"certificate":"c","admin":false}"#, 400), ("root", #"{"sha256":""}"#, 400),
            ("root", #"{"expires":"2001-01-01T00:00:00Z"}"#, 400), ("b", #"{"admin":false}"#, 404),
            ("%0A", #"{"admin":false}"#, 404),
        ])
    func refusedUpdates(name: String, body: String, status: Int) throws {
        #expect(try node.ask("PATCH /cluster/tokens/\(name)", body, as: admin).status == status)
        #expect(node.service.state.tokens?.tokens.map(\.updateCount) == [0])
    }

    @Test("an imported token stays revoked though the file still has it, and cannot be imported again")
    func imports() throws {
        let credentials = MemoryHost().credentials([("root", nil), ("old", nil)])
        let node = try LocalNode.leader(credentials: credentials)
        let (root, old) = ("Authorization: Bearer root\r\n", "Authorization: Bearer old\r\n")
        let body = String(
            decoding: try #require(credentials.tokens?.tokens[1]).encoded(as: .imported), as: UTF8.self)
        for _ in 0..<2 {
            let response = try node.ask("POST /cluster/tokens", body, as: root)
            #expect(response.status == 201 && !response.text.contains("rast_"))
        }
        #expect(try node.ask("PUT /kv/a", "1", as: old).status == 201)
        try node.ask("DELETE /cluster/tokens/old", as: root)
        #expect(try node.ask("GET /kv/a", as: old).status == 401)
        #expect(try node.ask("POST /cluster/tokens", body, as: root).text.contains("was revoked"))
        #expect(try node.ask("PUT /kv/a", "2", as: root).status == 200)
    }

    @Test("the list has the tokens of the file, and a revocation ends all tokens of a name")
    func fileTokens() throws {
        let node = try LocalNode.leader(credentials: MemoryHost().credentials([("root", nil), ("old", nil)]))
        let root = "Authorization: Bearer root\r\n"
        let old = "Authorization: Bearer old\r\n"
        let twin = try node.createToken(#"{"name":"old","admin":true}"#, as: root)
        let listedRoot = #"{"name":"root","grants":[],"admin":true}"#
        let list = try node.ask("GET /cluster/tokens", as: root)
        #expect(list.field("rast-file-tokens") == "2")
        #expect(
            list.text
                == #"{"tokens":[{"name":"old","grants":[],"admin":true},\#(listedRoot),"#
                + #"{"name":"old","grants":[],"admin":true}]}"# + "\n")
        let watcher = LocalClient(node)
        watcher.send("GET /watch", fields: old)
        #expect(try node.ask("DELETE /cluster/tokens/old", as: twin).status == 200)
        #expect(watcher.pipe.hasNodeEnded)
        #expect(try [old, twin].map { try node.ask("GET /token", as: $0).status } == [401, 401])
        #expect(try node.ask("GET /cluster/tokens", as: root).text == #"{"tokens":[\#(listedRoot)]}"# + "\n")
        #expect(try node.ask("DELETE /cluster/tokens/old", as: root).status == 404)
        let update = try node.ask("PATCH /cluster/tokens/root", #"{"backup":true}"#, as: root)
        #expect(update.text.contains("is in a tokens file"))
    }

    @Test("an update adds and removes single grants, within the limits of a token")
    func singleGrants() throws {
        _ = try create("app", "a/")
        func grants(after body: String) throws -> [String] {
            try node.ask("PATCH /cluster/tokens/app", body, as: admin)
            let token = try #require(node.service.state.tokens?.token(named: Array("app".utf8)))
            return token.grants.map {
                String(decoding: $0.prefix, as: UTF8.self) + ($0.mayRead ? "r" : "")
                    + ($0.mayWrite ? "w" : "")
            }
        }
        #expect(try grants(after: #"{"addGrants":[{"prefix":"b/","read":true}]}"#) == ["a/rw", "b/r"])
        #expect(try grants(after: #"{"addGrants":[{"prefix":"b/","write":true}]}"#) == ["a/rw", "b/rw"])
        let narrowing = #"{"addGrants":[{"prefix":"a/","read":true}],"removeGrants":[{"prefix":"a/"}]}"#
        #expect(try grants(after: narrowing) == ["b/rw", "a/r"])
        let many = (1..<AccessToken.grantsMax).map { #"{"prefix":"\#($0)/"}"# }.joined(separator: ",")
        #expect(try grants(after: #"{"addGrants":[\#(many)]}"#) == ["b/rw", "a/r"])
    }

    @Test("a token attaches no key to a lease that has keys of others")
    func leases() throws {
        let (app, other) = (try create("app", "app/"), try create("other", "other/"))
        try node.ask("POST /leases", #"{"ttl":60,"id":"7"}"#, as: app)
        #expect(try node.ask("PUT /kv/app/a?lease=7", "1", as: app).status == 201)
        for (line, body) in [
            ("PUT /kv/other/a?lease=7", "1"), ("POST /kv/other/n?add=1&lease=7", ""),
            ("POST /txn", #"{"else":[{"put":{"key":"other/a","value":"","lease":"7"}}]}"#),
            ("POST /v3/kv/put", #"{"key":"b3RoZXIvYQ==","lease":7}"#),
            ("POST /v3/lock/lock", #"{"name":"b3RoZXIvYQ==","lease":7}"#),
        ] {
            #expect(try node.ask(line, body, as: other).status == 403, "\(line)")
        }
        #expect(try node.ask("PUT /kv/app/b?lease=7", "1", as: app).status == 201)
        #expect(try node.ask("DELETE /leases/7", as: app).text.contains(#""deleted":2"#))
    }

    @Test("a token for backups, and one for a single key, may do nothing else")
    func narrowTokens() throws {
        let backup = try node.createToken(#"{"name":"b","backup":true}"#, as: admin)
        let lines = ["GET /backup", "GET /kv/a", "GET /cluster/tokens", "GET /cluster/members"]
        #expect(try lines.map { try node.ask($0, as: backup).status } == [200, 403, 403, 403])
        let exact = try node.createToken(
            #"{"name":"e","grants":[{"prefix":"a","read":true,"exact":true}]}"#, as: admin)
        #expect(
            try ["/a", "/ab", "?prefix=a"].map { try node.ask("GET /kv\($0)", as: exact).status } == [
                404, 403, 403,
            ])
    }

    @Test("a login may be chunked, within the limit for callers without a token")
    func chunkedLogin() throws {
        let secret = admin.split(separator: " ")[2].dropLast()
        let statuses = try [0, 1_024].map { spaces in
            let body = #"{"name":"root","password":"\#(secret)"}"# + String(repeating: " ", count: spaces)
            let client = LocalClient(node)
            client.send("POST /v3/auth/authenticate", fields: "Transfer-Encoding: chunked\r\n")
            client.send(text: "\(String(body.utf8.count, radix: 16))\r\n\(body)\r\n0\r\n\r\n")
            return try client.response()?.status
        }
        #expect(statuses == [200, 400])
    }

    @Test("the audit log calls each refusal denied, and names leases, members and tokens")
    func audit() throws {
        let app = try create("app", "app/")
        #expect(node.host.logged.last?.contains(#""tokenName":"app""#) == true)
        for (line, body, token, part) in [
            ("POST /v3/watch", #"{"create_request":{"key":"YQ=="}}"#, app, #""result":"denied""#),
            ("POST /v3/lock/lock", #"{"name":"YQ=="}"#, app, #""result":"denied""#),
            ("POST /v3/auth/authenticate", #"{"name":"root","password":"guess"}"#, "", #""result":"denied""#),
            ("POST /v3/kv/range", #"{"key":"YQ=="}"#, "", #""result":"denied""#),
            ("POST /v3/lease/grant", #"{"TTL":9,"ID":7}"#, app, #""lease":"7""#),
            ("POST /v3/lease/revoke", #"{"ID":7}"#, app, #""lease":"7""#),
            ("POST /leases", #"{"ttl":9,"id":"8"}"#, app, #""lease":"8""#),
            ("DELETE /leases/8", "", app, #""lease":"8""#),
            ("PUT /kv/z", "1", admin, #""revision":2,"method":"PUT""#),
            ("POST /v3/kv/put", #"{"key":"eg=="}"#, admin, #""revision":3,"method":"POST""#),
            (
                "POST /cluster/members", #"{"id":4,"url":"http://d:1"}"#, admin,
                #""member":4,"memberUrl":"http://d:1""#
            ),
            ("DELETE /cluster/members/4", "", app, #""member":4,"status":403"#),
            ("DELETE /cluster/tokens/app", "", admin, #""tokenName":"app","status":200"#),
        ] {
            let count = node.host.logged.count
            LocalClient(node).send(line, body, fields: token)
            #expect(
                node.host.logged[count...].contains { $0.contains(part) },
                "\(line): \(node.host.logged[count...])")
        }
    }
}

extension LocalNode {
    @discardableResult
    func ask(_ line: String, _ body: String? = nil, as field: String = "") throws -> ReceivedResponse {
        try LocalClient(self).ask(line, body, fields: field)
    }

    /// Returns the field that presents the new token.
    func createToken(_ body: String, as field: String) throws -> String {
        let text = try ask("POST /cluster/tokens", body, as: field).text
        let secret = try #require(text.firstMatch(of: /rast_[0-9a-f]{64}/), "\(text)").output
        return "Authorization: Bearer \(secret)\r\n"
    }
}
