// etcd's API on real nodes: forwarding, streams, locks, tokens and flags. "YQ==" is the key `a`.
import Testing

extension TestClient {
    @discardableResult
    fileprivate func call(_ path: String, _ body: String, _ fields: String = "") throws -> Response {
        try ask("POST", "/v3/\(path)", Array(body.utf8), fields)
    }

    /// The client URLs in the member list.
    fileprivate func memberURLs() throws -> [String] {
        try call("cluster/member/list", "{}").text.matches(of: /"clientURLs":\["([^"]*)"/).map {
            String($0.1)
        }
    }

    /// The status of a transaction with so many conditions, and puts in its two branches.
    fileprivate func transact(conditions: Int = 0, success: Int = 0, failure: Int = 0) throws -> Int {
        func list(_ count: Int, _ item: (String) -> String) -> String {
            // Four digits are valid Base64.
            (1_000..<1_000 + count).map { item(#"{"key":"\#($0)"}"#) }.joined(separator: ",")
        }
        let branches = [success, failure].map { list($0) { #"{"request_put":\#($0)}"# } }
        let body = #"{"compare":[\#(list(conditions) { $0 })],"success":[\#(branches[0])],"#
        return try call("kv/txn", body + #""failure":[\#(branches[1])]}"#).status
    }

    /// Sends a request without waiting for its response.
    fileprivate static func begin(
        _ path: String, _ body: String, _ fields: String = "", at node: TestNode
    ) throws -> TestClient {
        let client = try TestClient(node.port)
        let length = "Content-Length: \(body.utf8.count)"
        try client.send("POST /v3/\(path) HTTP/1.1\r\nHost: a\r\n\(fields)\(length)\r\n\r\n\(body)")
        return client
    }

    fileprivate static func watch(
        _ key: String, _ fields: String = "", at node: TestNode
    ) throws -> TestClient {
        let client = try begin("watch", #"{"create_request":{"key":"\#(key)"}}"#, fields, at: node)
        #expect(try client.streamHead().has("Transfer-Encoding: chunked"))
        return client
    }
}

@Suite struct EtcdTests {
    @Test("a follower answers everything, reads its own writes, and shares keys and leases with /kv")
    func follower() throws {
        let cluster = try TestCluster(electionTimeout: 3_000)
        let (leader, follower) = try cluster.leaderAndFollower()
        let (etcd, own) = (try TestClient(follower.port), try TestClient(leader.port))
        let watcher = try TestClient.watch("YQ==", at: follower)
        #expect(try watcher.line()?.contains(#""created":true"#) == true)
        #expect(try etcd.call("lease/grant", #"{"ID":7,"TTL":600}"#).status == 200)
        for version in 1...10 {
            try etcd.call("kv/put", #"{"key":"YQ==","value":"eA==","lease":"7"}"#)
            let read = try etcd.call("kv/range", #"{"key":"YQ==","serializable":true}"#)
            #expect(read.text.contains(#""version":"\#(version)""#))
            #expect(try watcher.line()?.contains(#""version":"\#(version)""#) == true)
        }
        #expect(try own.ask("GET", "/kv/a").has("Rast-Lease: 7"))
        let lines = try etcd.call("lease/keepalive", #"{"ID":7}{"ID":8}"#).text.split(separator: "\n")
        #expect(lines.map { $0.contains(#""TTL":"600""#) } == [true, false])
        #expect(try etcd.call("kv/lease/timetolive", #"{"ID":7,"keys":true}"#).text.contains(#"["YQ=="]"#))
        #expect(try own.ask("DELETE", "/leases/7").status == 200)
        #expect(try watcher.line()?.contains("DELETE") == true)
        #expect(try etcd.call("cluster/member/list", "").text.contains(#":\#(leader.port)"]"#))
        try etcd.call("kv/put", #"{"key":"Yv8="}"#)
        #expect(try own.ask("GET", "/kv").text.contains(#""key":"b\#u{FFFD}","keyBase64":"Yv8=""#))
        for value in ["MQ==", "Mg=="] {
            try etcd.call("lease/grant", #"{"ID":9,"TTL":600}"#)
            let won = try etcd.call("election/campaign", #"{"name":"ZQ==","lease":9,"value":"\#(value)"}"#)
            #expect(won.text.contains(#""revision":"14""#) && won.text.contains(#""rev":"14""#))
        }
        try checkLock(leader, follower)
    }

    /// A lock goes to its waiters in order, and a waiter that leaves gives up its place.
    private func checkLock(_ leader: TestNode, _ follower: TestNode) throws {
        let client = try TestClient(leader.port)
        func awaitCandidates(_ count: Int) throws {
            try until { try client.ask("GET", "/kv?prefix=a/&count").text.contains(#""count":\#(count)}"#) }
        }
        try client.call("lease/grant", #"{"ID":26,"TTL":600}"#)
        #expect(try client.call("lock/lock", #"{"name":"YQ==","lease":26}"#).text.contains("YS8xYQ=="))
        var waiters: [TestClient] = []
        for node in [leader, follower, follower] {
            waiters.append(try .begin("lock/lock", #"{"name":"YQ=="}"#, at: node))
            try awaitCandidates(waiters.count + 1)
        }
        waiters.removeFirst(2)
        try awaitCandidates(2)
        #expect(!waiters[0].hasInput)
        try client.call("lock/unlock", #"{"key":"YS8xYQ=="}"#)
        #expect(try waiters[0].response().text.contains(#""key":"YS8"#))
    }

    @Test("a quiet watch outlives the history, and ends with its connection")
    func quietWatch() throws {
        let node = try TestNode(["--history-events", "50"])
        let client = try TestClient(node.port)
        var watcher: TestClient? = try .watch("YQ==", at: node)
        _ = try watcher?.line()
        for _ in 1...120 { _ = try client.ask("PUT", "/kv/b", []) }
        _ = try client.ask("PUT", "/kv/a", [])
        #expect(try watcher?.line()?.contains(#""mod_revision":"122""#) == true)
        for count in [300_000, 3] { _ = try client.ask("PUT", "/kv/a", Array(repeating: 0, count: count)) }
        #expect(
            try [watcher?.line(), watcher?.line()].map { $0?.utf8.count ?? 0 > 400_000 } == [true, false])
        watcher = nil
        try until { try client.ask("GET", "/status").text.contains(#""watchers":0"#) }
    }

    @Test("a response ends after its last watch is canceled")
    func canceledWatch() throws {
        let node = try TestNode(["--history-events", "1"])
        for _ in 1...3 { try node.ask("PUT /kv/a x", as: nil) }
        let body = #"{"create_request":{"key":"YQ==","start_revision":2}}"#
        let watcher = try TestClient.begin("watch", body, at: node)
        _ = try (watcher.streamHead(), watcher.line())
        #expect(try watcher.line()?.contains(#""compact_revision":"4""#) == true)
        let end = #expect(throws: Unexpected.self) { try watcher.line() }
        #expect(end?.description.hasPrefix("the stream ended") == true)
    }

    @Test("clients log in with a token's name and secret, and have its grants as long as it does")
    func tokens() throws {
        let files = try SecurityFiles()
        let node = try TestNode(files.flags("tokens"))
        let client = try TestClient(node.port)
        let key = #""key":"YXBwL2E=""#
        #expect(
            try client.call("auth/authenticate", #"{"name":"root","password":"app-secret"}"#).status == 400)
        #expect(
            try client.call("auth/authenticate", #"{"name":"app","password":"app-secret"}"#).text.contains(
                #""token":"app-secret""#))
        #expect(try client.call("cluster/member/list", "{}").status == 200)
        #expect(try client.call("kv/range", "{\(key)}").text.contains("etcdserver: user name is empty"))
        let padded = try TestClient(node.port).call(
            "auth/authenticate", String(repeating: " ", count: 70_000))
        #expect(padded.text.contains("request is too large"))
        let nested = #"{"failure":[{"request_txn":{"compare":[{"key":"YQ=="}]}}]}"#
        for (name, path, body, status) in [
            ("old", "kv/range", "{\(key)}", 401), ("reader", "kv/range", "{\(key)}", 200),
            ("reader", "kv/range", #"{\#(key),"range_end":"AA=="}"#, 403),
            ("reader", "kv/put", "{\(key)}", 403),
            ("writer", "kv/put", "{\(key)}", 200), ("writer", "kv/put", #"{\#(key),"prev_kv":true}"#, 403),
            ("app", "kv/txn", nested, 403), ("app", "kv/compaction", "{}", 403),
            ("reader", "lease/grant", "{}", 403),
            ("app", "lock/lock", #"{"name":"YQ=="}"#, 500),
        ] {
            let response = try client.call(path, body, "Authorization: \(name)-secret\r\n")
            #expect(response.status == status, "\(name) \(path) \(body)")
        }
        #expect(try TestClient.watch("YQ==", bearer("app"), at: node).line()?.contains("denied") == true)
        let watcher = try TestClient.watch("YXBwL2E=", bearer("reader"), at: node)
        #expect(try watcher.line()?.contains("canceled") == false)
        try files.write([SecurityFiles.token("reader", read: ["other/"])])
        #expect(try watcher.line()?.contains("denied") == true)
    }

    @Test("--etcd-api no leaves the API to --etcd-listen")
    func flags() throws {
        let port = try Ports.free(1)[0]
        let node = try TestNode([
            "--etcd-api", "no", "--etcd-listen", "127.0.0.1:\(port)", "--etcd-version", "3.6.7",
        ])
        let (normal, etcd) = (try TestClient(node.port), try TestClient(port))
        #expect(try normal.ask("GET", "/version").status == 404)
        #expect(try etcd.ask("GET", "/version").text == #"{"etcdserver":"3.6.7","etcdcluster":"3.6.0"}"#)
        #expect(try etcd.call("maintenance/status", "{}").text.contains(#""version":"3.6.7""#))
        #expect(try etcd.ask("GET", "/health").text == #"{"health":"true"}"#)
        #expect(try etcd.ask("POST", "/v3alpha/cluster/member/list", []).text.contains(#":\#(port)"]"#))
        #expect(try etcd.ask("GET", "/v3/kv/range").status == 405)
        #expect(try etcd.ask("OPTIONS", "/v3/kv/range").status == 200)
    }

    /// Starts three nodes, each with its own flags.
    private func startCluster(_ flags: [[String]]) throws -> TestCluster {
        let cluster = try TestCluster(3)
        cluster.options = TestNode.quickFlags(electionTimeout: 3_000)
        for id in cluster.ids { try cluster.start(id, flags[id - 1]) }
        for node in cluster.nodes { try node.waitUntilListening() }
        for node in cluster.nodes { try node.waitUntilReady() }
        return cluster
    }

    @Test("the member list on the etcd port has each member's own etcd port, and the normal one is unchanged")
    func memberList() throws {
        let ports = try Ports.free(2)
        let places = ["127.0.0.1:\(ports[0])", "127.0.0.2:\(ports[1])"]
        let cluster = try startCluster(places.map { ["--etcd-listen", $0] } + [[]])
        let expected = places.map { "http://\($0)" } + [cluster[3].url]
        let etcd = try TestClient(ports[0])
        #expect(Clock.poll(seconds: 10) { (try? etcd.memberURLs()) == expected })
        #expect(try TestClient(cluster[1].port).memberURLs() == cluster.urls)
        #expect(!cluster.log(1).contains("member list"))
    }

    @Test("a node that opens its etcd port to other machines warns unless it advertises an address for them")
    func loopbackWarning() throws {
        let check = ["serve", "--check", "--data", "x", "--etcd-listen"]
        func warns(_ more: String...) throws -> Bool {
            let run = try ProgramRun(TestCluster.program, check + more)
            try #require(run.end == 0, "\(run.output)")
            return run.output.contains("set --advertise")
        }
        #expect(try warns(":2379"))
        #expect(try warns("0.0.0.0:2379", "--listen", ":8001"))
        #expect(try !warns("127.0.0.1:2379"))
        #expect(try !warns(":2379", "--listen", ":8001", "--advertise", "http://192.0.2.1:8001"))
    }

    @Test("--etcd-max-txn-ops of the client's node limits the conditions and each branch, whoever leads")
    func transactionLimit() throws {
        let cluster = try startCluster([["--etcd-max-txn-ops", "1000"], ["--etcd-max-txn-ops", "200"], []])
        for (node, limit) in zip(cluster.nodes, [1_000, 200, 128]) {
            let client = try TestClient(node.port)
            #expect(try client.transact(conditions: limit, success: limit, failure: limit) == 200)
            #expect(try client.transact(conditions: limit + 1) == 400)
            #expect(try client.transact(success: limit + 1) == 400)
            #expect(try client.transact(failure: limit + 1) == 400)
        }
    }

    @Test("a node that starts again without data does not renew the leases of its predecessor")
    func rebuiltCluster() throws {
        var ids: [String] = []
        for _ in 0..<2 {
            let node = try TestNode([])
            let client = try TestClient(node.port)
            let granted = try client.call("lease/grant", #"{"TTL":60}"#).text
            for id in ids { #expect(try client.ask("POST", "/leases/\(id)/keepalive").status == 404) }
            ids.append(String(try #require(granted.firstMatch(of: /"ID":"(\d+)"/)).1))
        }
    }

    @Test("the alarm list has a header")
    func alarmHeader() throws {
        let node = try TestNode([])
        #expect(try TestClient(node.port).call("maintenance/alarm", "{}").text.contains(#""cluster_id""#))
    }
}
