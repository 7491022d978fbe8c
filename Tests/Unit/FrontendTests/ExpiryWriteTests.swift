// Writes that keep an expiry or change only it, on a node in memory.
import RaftCore
import RastFrontend
import RastLocalNode
import Testing

@Suite("Keeping and changing an expiry")
struct ExpiryWriteTests {
    private let node: LocalNode
    private let client: LocalClient

    init() throws {
        var settings = FrontendSettings(node: NodeID(1))
        settings.access.isAudited = true
        node = try LocalNode.leader(settings)
        client = LocalClient(node)
        try client.ask("POST /leases", #"{"id":"7","ttl":"1h"}"#)
        try client.ask("PUT /kv/a?ttl=10s", "old", fields: "Content-Type: a/b\r\n")
    }

    private func read(_ key: String = "a") throws -> ReceivedResponse {
        try LocalClient(node).ask("GET /kv/\(key)")
    }

    @Test(
        "a new value ends when the old one would have, and no earlier",
        arguments: [
            ("PUT /kv/a?ttl=keep", "new"), ("PUT /kv/a?ttl=keep&previous", "new"),
            ("POST /txn", #"{"then":[{"put":{"key":"a","value":"new","ttl":"keep"}}]}"#),
        ])
    func keep(line: String, body: String) throws {
        node.wait(for: .milliseconds(4_000))
        #expect(try LocalClient(node).ask(line, body).status == 200)
        node.wait(for: .milliseconds(5_900))
        #expect(try read().text == "new")
        node.wait(for: .milliseconds(200))
        #expect(try read().status == 404)
    }

    @Test(
        "keeping the expiry does not bring back an expired key, also in a retry",
        arguments: [
            ("PUT /kv/a?ttl=keep", "new"), ("PUT /kv/a?ttl=keep&previous", "new"),
            ("POST /txn", #"{"then":[{"put":{"key":"a","value":"new","ttl":"keep"}}]}"#),
            ("POST /txn", #"{"then":[{"put":{"key":"a","value":"new","ttl":"keep","previous":true}}]}"#),
            ("POST /txn", #"{"then":[{"put":{"keyBase64":"/w==","value":"new","ttl":"keep"}}]}"#),
            (
                "POST /txn",
                #"{"if":[{"key":"a","exists":true}],"else":[{"put":{"key":"b","value":""}},"#
                    + #"{"put":{"key":"a","value":"new","ttl":"keep"}}]}"#
            ),
        ])
    func keepAbsent(line: String, body: String) throws {
        node.wait(for: .milliseconds(10_100))
        for _ in 1...2 {
            let response = try LocalClient(node).ask(line, body, fields: "Idempotency-Key: k\r\n")
            #expect(response.status == 404)
            #expect(response.text.contains(#""code":"key_not_found""#))
        }
        #expect(try LocalClient(node).ask("GET /kv?count").text.contains(#""count":0"#))
    }

    @Test("a write that keeps the expiry still reports the client's own conditions")
    func keepWithCondition() throws {
        #expect(try client.ask("PUT /kv/b?ttl=keep", "", fields: "If-Match: *\r\n").status == 412)
        #expect(try client.ask("PUT /kv/a?ttl=keep", "", fields: "If-None-Match: \"2\"\r\n").status == 412)
        #expect(try client.ask("PUT /kv/b?ttl=keep", "", fields: "If-None-Match: \"2\"\r\n").status == 404)
    }

    @Test(
        "a transaction creates a key with a kept expiry only if it requires the key to be absent",
        arguments: [(#""exists":false"#, 200), (#""revision":0"#, 200), (#""version":{"lt":5}"#, 404)])
    func keepCreated(condition: String, status: Int) throws {
        let put = #"{"put":{"key":"b","value":"new","ttl":"keep"}}"#
        let body = #"{"if":[{"key":"b",\#(condition)}],"then":[\#(put)]}"#
        #expect(try client.ask("POST /txn", body).status == status)
        #expect(try read("b").status == status)
    }

    @Test("a kept lease still ends its key, and a permanent key stays without an expiry")
    func keepLease() throws {
        try client.ask("PUT /kv/a?lease=7", "old")
        try client.ask("PUT /kv/a?ttl=keep", "new")
        #expect(try client.ask("PUT /kv/b?ttl=keep", "new", fields: "If-None-Match: *\r\n").status == 201)
        #expect(try client.ask("PUT /kv/b?ttl=keep", "new").status == 200)
        #expect(try read("b").field("rast-ttl") == nil)
        #expect(try client.ask("DELETE /leases/7").text.contains(#""deleted":1"#))
        #expect(try read().status == 404)
    }

    @Test(
        "a new TTL replaces the old one, and keeps value and type",
        arguments: [
            ("POST /kv/a?ttl=20s", "", #"{"key":"a","revision":3,"createdRevision":2,"version":2}"#),
            ("POST /txn", #"{"then":[{"expire":{"key":"a","ttl":20}}]}"#, #"[{"expire":{"key":"a","#),
        ])
    func extend(line: String, body: String, answer: String) throws {
        #expect(try client.ask(line, body).text.contains(answer))
        node.wait(for: .milliseconds(19_900))
        #expect(try read().text == "old")
        #expect(try read().field("content-type") == "a/b")
        node.wait(for: .milliseconds(200))
        #expect(try read().status == 404)
    }

    @Test("a key moves between a lease, a TTL and no expiry")
    func transitions() throws {
        try client.ask("POST /kv/a?lease=7")
        #expect(try read().field("rast-lease") == "7")
        try client.ask("POST /kv/a?ttl=5s")
        #expect(try client.ask("DELETE /leases/7").text.contains(#""deleted":0"#))
        try client.ask("POST /kv/a?ttl=none")
        node.wait(for: .milliseconds(11_000))
        #expect(try read().text == "old")
    }

    @Test("a new expiry has a condition, a previous entry, an event and a version, as any write")
    func ordinary() throws {
        #expect(try client.ask("POST /kv/a?ttl=none", fields: "If-Match: \"9\"\r\n").status == 412)
        let changed = try client.ask("POST /kv/a?ttl=none&previous", fields: "If-Match: \"2\"\r\n")
        #expect(changed.field("etag") == "\"3\"")
        #expect(changed.text.contains(#""previous":{"key":"a","value":"old""#))
        let watcher = LocalClient(node)
        watcher.send("GET /watch?key=a&since=2")
        #expect(try watcher.streamed().contains(#""revision":3,"key":"a","value":"old""#))
        try client.ask("PUT /kv/a", "new")
        #expect(try client.ask("GET /kv/a?history").text.contains(#""value":"old""#))
    }

    @Test(
        "a repetition gets the first response, although the key has changed",
        arguments: [
            ("POST /kv/a?ttl=1h", "", 200), ("POST /kv/b?ttl=1h", "", 404), ("POST /kv/a?lease=8", "", 409),
            ("POST /txn", #"{"then":[{"expire":{"key":"a","ttl":"1h"}}]}"#, 200),
            ("POST /txn", #"{"then":[{"get":{"key":"a"}},{"expire":{"key":"b","ttl":"1h"}}]}"#, 404),
            ("POST /txn", #"{"then":[{"expire":{"key":"a","lease":"8"}}]}"#, 409),
        ])
    func repeated(line: String, body: String, status: Int) throws {
        let first = try client.ask(line, body, fields: "Idempotency-Key: k\r\n")
        #expect(first.status == status)
        for key in ["a", "b"] { try client.ask("PUT /kv/\(key)", "permanent") }
        let again = try client.ask(line, body, fields: "Idempotency-Key: k\r\n")
        #expect(again.field("idempotency-replayed") == "true")
        #expect(again.text == first.text)
        for key in ["a", "b"] { #expect(try read(key).field("rast-ttl") == nil) }
    }

    @Test(
        "a wrong request is explained, and changes nothing",
        arguments: [
            ("POST /kv/a?ttl=1h", "value", 405, "PUT stores a value"),
            ("POST /kv/a?ttl=keep", "", 400, "requires PUT"), ("PUT /kv/a?ttl=none", "", 400, "omit ttl"),
            ("POST /kv/a?add=1&ttl=none", "", 400, "without add"),
            ("PUT /kv/a?ttl=keep&lease=7", "", 400, "not both"), ("POST /kv/a?ttl=", "", 400, "a duration"),
            ("POST /txn", #"{"then":[{"expire":{"key":"a"}}]}"#, 400, "ttl or lease is missing"),
            ("POST /txn", #"{"then":[{"expire":{"key":"a","ttl":"keep"}}]}"#, 400, "/then/0/expire/ttl"),
            ("POST /txn", #"{"then":[{"add":{"key":"a","ttl":"keep"}}]}"#, 400, "/then/0/add/ttl"),
            (
                "POST /txn", #"{"then":[{"delete":{"key":"a"}},{"expire":{"key":"a","ttl":9}}]}"#, 400,
                "At /then/1/expire/key"
            ),
            (
                "POST /txn", #"{"then":[{"delete":{"key":"a"}},{"expire":{"key":"b","ttl":9}}]}"#, 404,
                "At /then/1/expire: the key does not exist"
            ),
        ])
    func refused(line: String, body: String, status: Int, words: String) throws {
        let response = try client.ask(line, body)
        #expect(response.status == status)
        #expect(response.text.contains(words), "\(response.text)")
        #expect(try read().field("rast-revision") == "2")
    }

    @Test("a PUT without a body is pointed to POST")
    func missingBody() throws {
        #expect(try client.ask("PUT /kv/a?ttl=1h").text.contains("keep the value, use POST"))
    }

    @Test("a new expiry needs the grant to write, and is audited")
    func grants() throws {
        func token(_ name: String, _ rights: String, as creator: String) throws -> String {
            let created = try client.ask(
                "POST /cluster/tokens", #"{"name":"\#(name)",\#(rights)}"#, fields: creator)
            let secret = try #require(created.text.firstMatch(of: /"(rast_[^"]+)"/)?.1)
            return "Authorization: Bearer \(secret)\r\n"
        }
        let admin = try token("root", #""admin":true"#, as: "")
        let reader = try token("reader", #""grants":[{"prefix":"a","exact":true,"read":true}]"#, as: admin)
        let writer = try token("writer", #""grants":[{"prefix":"a","exact":true,"write":true}]"#, as: admin)
        let transaction = #"{"then":[{"expire":{"key":"a","ttl":9}}]}"#
        for (line, body) in [
            ("POST /kv/a?ttl=9", ""), ("POST /txn", transaction), ("PUT /kv/a?ttl=keep", ""),
        ] {
            #expect(try client.ask(line, body, fields: reader).status == 403)
            #expect(try client.ask(line, body, fields: writer).status == 200)
            #expect(node.host.logged.last?.contains(#""key":"a","access":"write""#) == true)
        }
        // To attach a key to a lease, a token must be allowed to write the lease's other keys.
        try client.ask("PUT /kv/other?lease=7", "", fields: admin)
        #expect(try client.ask("POST /kv/a?lease=7", fields: writer).status == 403)
        #expect(try client.ask("POST /kv/a?ttl=9&previous", fields: writer).status == 403)
    }
}
