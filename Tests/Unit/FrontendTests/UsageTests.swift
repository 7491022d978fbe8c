// The sizes of folders, the clients of a node, and the creators of leases, on a node in memory.
import RaftCore
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import RastSnapshot
import RastWire
import Testing

@Suite("Usage")
struct UsageTests {
    private let node: LocalNode
    private let (admin, shop, ci): (String, String, String)

    init() throws {
        var settings = FrontendSettings(node: NodeID(1))
        settings.connectionsMax = 40
        let node = try LocalNode.leader(settings, configure: { $0.storeBytesMax = 1 << 20 })
        let admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        func create(_ name: String, _ prefix: String) throws -> String {
            let grant = #"{"prefix":"\#(prefix)","read":true,"write":true}"#
            return try node.createToken(#"{"name":"\#(name)","grants":[\#(grant)]}"#, as: admin)
        }
        (self.node, self.admin, shop, ci) = (
            node, admin, try create("shop", "app/shop/"), try create("ci", "ci/")
        )
    }

    private func client(at host: String) -> LocalClient {
        let client = LocalClient(node)
        client.pipe.address = "\(host):4000"
        return client
    }

    /// Sends a request on a connection that ends afterwards.
    @discardableResult
    private func ask(_ line: String, _ body: String? = nil, as token: String) throws -> ReceivedResponse {
        let client = client(at: "admin")
        defer { client.close() }
        return try client.ask(line, body, fields: token)
    }

    private func put(_ sizes: KeyValuePairs<String, Int>) throws {
        for (key, size) in sizes { try ask("PUT /kv/\(key)", String(repeating: "x", count: size), as: admin) }
    }

    private func usage(_ query: String, as token: String) throws -> String {
        try ask("GET /usage?\(query)", as: token).text.replacing(
            /,"memoryBytes":\d+|"revision":\d+,|\n/, with: "")
    }

    private func row(of host: String) throws -> [String] {
        try ask("GET /usage/clients", as: admin).text.matches(of: /\{[^{}]*"address":"([^"]*)"[^{}]*\}/)
            .filter { $0.1 == host }.map { String($0.0.filter { !"\"{}".contains($0) }) }
    }

    // Folders ---------------------------------------------------------------------------------------------

    @Test("folders directly below the prefix come largest first, and keys beside them are summed apart")
    func folders() throws {
        try put(["a/b": 7, "a/b/1": 5, "a/b/c/2": 3, "a/b0": 1, "a/c/1": 95, "a/d/1": 0, "a0/x": 900])
        #expect(
            try usage("prefix=a/&limit=2", as: admin)
                == #"{"keys":6,"bytes":140,"folderCount":3,"#
                + #""folders":[{"prefix":"a/c/","keys":1,"bytes":100},"#
                + #"{"prefix":"a/b/","keys":2,"bytes":20}],"direct":{"keys":2,"bytes":15},"#
                + #""largestKeys":[{"key":"a/b","bytes":10},{"key":"a/b0","bytes":5}]}"#)
    }

    @Test("a token learns nothing about keys outside its grants")
    func grants() throws {
        try put(["app/shop/a": 10, "app/bank/a": 500, "app/secret": 5, "ci/a": 70])
        try ask("POST /leases", #"{"ttl":60}"#, as: ci)
        #expect(
            try usage("", as: shop)
                == #"{"keys":1,"bytes":20,"partial":true,"folderCount":1,"#
                + #""folders":[{"prefix":"app/","keys":1,"bytes":20}],"direct":{"keys":0,"bytes":0},"#
                + #""largestKeys":[]}"#)
        #expect(try !usage("prefix=app/shop/", as: shop).contains("partial"))
        #expect(try ask("GET /usage?prefix=app/bank/", as: shop).status == 403)
        #expect(try ask("GET /usage/clients", as: shop).status == 403)
    }

    @Test("another thread sums a large store, and keeps the largest of many folders")
    func largeStore() throws {
        for batch in 0..<30 {
            let puts = (batch * 100..<batch * 100 + 100).map { number in
                #"{"put":{"key":"\#(1_000 + number)/k","value":"\#(number % 997 == 5 ? "large" : "")"}}"#
            }
            try ask("POST /txn", #"{"then":[\#(puts.joined(separator: ","))]}"#, as: admin)
        }
        let client = client(at: "a")
        client.pipe.unread = Array("GET /usage?limit=5 HTTP/1.1\r\nHost: a\r\n\(admin)\r\n".utf8)
        node.notify(of: client.pipe)
        node.finishIteration()
        #expect(node.host.chunks.count == 1)
        let text = try #require(try client.response()).text
        #expect(text.matches(of: /"prefix":"(\d+)/).map(\.1) == ["1005", "2002", "2999", "3996", "1000"])
        #expect(text.contains(#""folderCount":3000"#))
    }

    @Test("the memory of keys and leases adds up to that in the error of a full store")
    func fullStore() throws {
        try ask("POST /leases", #"{"ttl":60}"#, as: ci)
        try ask(
            "PUT /kv/ci/a?ttl=1h", String(repeating: "x", count: 700_000), as: ci + "Idempotency-Key: a\r\n")
        let refusal = try ask("PUT /kv/app/shop/a", String(repeating: "x", count: 700_000), as: shop).text
        #expect(refusal.contains("`rast usage`"))
        let sums = try ask("GET /usage", as: admin).text.matches(of: /"memoryBytes":(\d+)/).compactMap {
            Int($0.1)
        }
        let (keys, leases) = (try #require(sums.first), try #require(sums.last))
        #expect((1..<300).contains(leases))
        #expect(keys + leases == node.service.replica.store.dataMemoryBytes)
        let reported = try #require(refusal.firstMatch(of: /"memoryBytes":(\d+)/).flatMap { Int($0.1) })
        #expect(reported == keys + leases)
    }

    // Clients ---------------------------------------------------------------------------------------------

    @Test("connections and watches count for their token and address until they end")
    func connections() throws {
        let watchers = (0..<3).map { _ in client(at: "a") }
        for watcher in watchers { watcher.send("GET /watch?prefix=ci/", fields: ci) }
        let multiplexed = LocalHTTP2(node)
        multiplexed.pipe.address = "b:1"
        for (token, key) in [(ci, "ci/a"), (ci, "ci/b"), (shop, "app/shop/a")] {
            let field = String(token.dropFirst("Authorization: ".count).dropLast())
            multiplexed.ask("GET", "/watch?key=\(key)", nil, [("authorization", field)])
        }
        node.wait(for: .milliseconds(11_000))
        #expect(try row(of: "a") == ["token:ci,address:a,connections:3,watches:3,requestsPerSecond:0"])
        #expect(
            try row(of: "b").sorted() == [
                "token:ci,address:b,connections:0,watches:2,requestsPerSecond:0",
                "token:shop,address:b,connections:1,watches:1,requestsPerSecond:0",
            ])
        for watcher in watchers { watcher.close() }
        (multiplexed.pipe.hasClientEnded, multiplexed.pipe.capacity) = (true, 0)
        node.send([], on: multiplexed.pipe)
        node.wait(for: .milliseconds(20_000))
        #expect(try row(of: "a") + row(of: "b") == [])
    }

    @Test("the rate follows the requests, with and without tokens", arguments: [true, false])
    func rate(hasTokens: Bool) throws {
        let node = hasTokens ? node : try LocalNode.leader()
        let client = LocalClient(node)
        client.pipe.address = "[::1]:1"
        let start = node.host.time
        for tick in 1...240 as ClosedRange<UInt64> {
            try client.ask("GET /kv/ci/a?consistency=local", fields: hasTokens ? ci : "")
            node.beginIteration(after: Interval(nanoseconds: start + tick * 50_000_000 - node.host.time))
            node.finishIteration()
        }
        let text = try node.ask("GET /usage/clients", as: hasTokens ? admin : "").text
        let rate = text.firstMatch(of: /"\[::1\]"[^}]*"requestsPerSecond":([\d.]+)/).flatMap { Double($0.1) }
        #expect((19.5...20.5).contains(try #require(rate)))
    }

    @Test("clients beyond the table share a row, and their entries are free again later")
    func manyAddresses() throws {
        node.wait(for: .milliseconds(11_000))
        for number in 0..<1_100 {
            let pipe = MemoryPipe()
            (pipe.address, pipe.hasClientEnded) = ("host-\(number):1", true)
            pipe.unread = Array("GET /livez HTTP/1.1\r\nHost: a\r\n\r\n".utf8)
            node.notify(of: pipe)
            node.finishIteration()
        }
        let text = try ask("GET /usage/clients", as: admin).text
        #expect(text.contains(#""clientCount":1065,"clients":[{"connections":"#))
        #expect(text.ranges(of: "address").count == 99)
        node.wait(for: .milliseconds(11_000))
        #expect(try row(of: "admin").count == 1)
    }

    @Test("at the limit of connections, the log and the admin learn who has them, and other tokens do not")
    func connectionLimit() throws {
        node.wait(for: .milliseconds(80_000), step: .milliseconds(1_000))
        let watchers = (0..<38).map { _ in client(at: "hog") }
        for watcher in watchers { watcher.send("GET /watch?prefix=ci/", fields: ci) }
        let refusal = try client(at: "hog").ask("GET /kv/ci/a", fields: ci).text
        #expect(refusal.contains("`rast usage --clients`"))
        #expect(!refusal.contains("hog"))
        let line = try #require(node.host.logged.last)
        #expect(line.contains(#"39 of them from hog with the token "ci""#))
        #expect(line.contains(#"came from hog with the token "ci""#))
        #expect(try row(of: "hog").first?.contains("connections:39,watches:38") == true)
    }

    @Test("the log names the sender of a slow request")
    func slowRequest() throws {
        let client = client(at: "10.0.0.7")
        client.send("GET /kv/ci/a?consistency=local&min-revision=9&timeout=2s", fields: ci)
        node.wait(for: .milliseconds(2_500))
        #expect(node.host.logged.last?.hasSuffix(#"504. It came from 10.0.0.7 with the token "ci""#) == true)
    }

    // Leases ----------------------------------------------------------------------------------------------

    @Test("a lease names its creator to admins and to that token, also after the token's revocation")
    func creators() throws {
        for (id, token) in [(1, ci), (2, shop), (3, ci)] {
            try ask("POST /leases", #"{"ttl":60,"id":"\#(id)"}"#, as: token)
        }
        try ask("PUT /kv/ci/a?lease=1", "", as: ci)
        #expect(try ask("GET /leases/1", as: ci).text.contains(#""by":"ci""#))
        #expect(try !ask("GET /leases/3", as: shop).text.contains("by"))
        try ask("DELETE /cluster/tokens/ci", as: admin)
        let first = try ask("GET /leases?by=ci&limit=1", as: admin).text
        let cursor = try #require(first.firstMatch(of: /"next":"([^"]+)"/)).1
        let second = try ask("GET /leases?by=ci&limit=1&cursor=\(cursor)", as: admin).text
        #expect(second.hasSuffix(#"[{"id":"3","ttl":60,"remaining":60,"by":"ci"}]}"# + "\n"))
        #expect(try ask("GET /leases?by=", as: admin).status == 400)
        #expect(
            try ask("GET /usage/clients", as: admin).text.contains(
                #""leases":[{"by":"ci","count":2,"keys":1},{"by":"shop","count":1,"keys":0}]"#))
    }

    @Test("only format 6 keeps and hashes the creator", arguments: [5, 6])
    func formats(format: Int) {
        let stores = ["a", "b"].map { name in
            var store = Store()
            let commands = [
                #"{"at":1,"members":{"format":\#(format)}}"#,
                #"{"by":"0000000000000007","file":true,"name":"\#(name)","#
                    + #""do":{"at":2,"grant":{"ttl":1000}}}"#,
            ]
            for command in commands {
                _ = store.apply(Array(command.utf8).span, index: store.appliedIndex + 1)
            }
            return store
        }
        #expect(stores[0].lease(2)?.creator == (format == 6 ? Array("a".utf8) : []))
        #expect((stores[0].hash == stores[1].hash) == (format == 5))
    }

    @Test("snapshots and backups keep the creator, and the previous release can read the backup")
    func files() throws {
        try ask("POST /leases", #"{"ttl":60,"id":"7"}"#, as: ci)
        let (metadata, store) = try #require(node.service.replica.frozen)
        var encoder = SnapshotEncoder(metadata, of: store)
        var decoder = SnapshotDecoder()
        while let chunk = encoder.next() { try decoder.feed(chunk.span) }
        let loaded = try decoder.finish().store
        #expect(loaded.lease(7)?.creator == Array("ci".utf8))
        var backup = BackupEncoder(metadata, of: store)
        var reader = BackupDecoder()
        while let chunk = backup.next() { try reader.feed(chunk.span) }
        let restored = try reader.finish()
        #expect(restored.head.configuration.membership.roster.format == .oldestServed)
        #expect(restored.store.lease(7)?.creator == Array("ci".utf8))
    }
}
