// Slots over HTTP: tokens, older formats, and requests without a key while the idempotency table is full.
import RaftCore
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import Testing

extension LocalClient {
    /// Adds 1 to a counter. Returns the response's status, and its error code or whether it is a replay.
    fileprivate func increment(_ key: String, token: String? = nil) throws -> String {
        let fields = "Idempotency-Key: \(key)\r\n" + (token.map { "Authorization: Bearer \($0)\r\n" } ?? "")
        let response = try ask("POST /kv/n?add=1", "", fields: fields)
        if let code = response.text.firstMatch(of: /"code":"(\w+)"/) { return "\(response.status) \(code.1)" }
        return response.field("idempotency-replayed") == nil ? "applied" : "replayed"
    }
}

@Suite("Slots over HTTP")
struct SlotTests {
    private func leader(_ configure: (inout Replica.Options) -> Void) throws -> LocalNode {
        let node = try LocalNode(configure: configure)
        node.wait(for: .milliseconds(3_000))
        return node
    }

    @Test("each token has its own slots")
    func tokens() throws {
        let node = try LocalNode.leader(credentials: MemoryHost().credentials([("a", nil), ("a:b", nil)]))
        let client = LocalClient(node)
        #expect(try client.increment("rast-slot:s:5:u", token: "a") == "applied")
        #expect(try client.increment("rast-slot:s:5:u", token: "a:b") == "applied")
        #expect(try client.increment("\"rast-slot:s:5:u\"", token: "a") == "replayed")
        #expect(try client.increment("rast-slot:s:6:v", token: "a") == "applied")
        #expect(try client.increment("rast-slot:s:5:u", token: "a") == "409 idempotency_superseded")
        #expect(try client.increment("rast-slot:s:5:u", token: "a:b") == "replayed")
        #expect(node.service.replica.store.storedReplyCount == 2)
    }

    @Test("every kind of write uses its slot")
    func kindsOfWrites() throws {
        let node = try leader { _ in }
        let writes = [
            ("PUT /kv/a", "1"), ("POST /kv/n?add=1", ""), ("DELETE /kv/a", nil),
            ("POST /undo", #"{"revisions":[4]}"#),
            ("POST /txn", #"{"then":[{"delete":{"key":"a"}}]}"#), ("POST /revert", #"{"key":"a","to":2}"#),
            ("DELETE /kv?prefix=n&partial", nil), ("POST /leases", #"{"id":"7","ttl":"9s"}"#),
            ("DELETE /leases/7", nil),
        ]
        for (sequence, (line, body)) in writes.enumerated() {
            let response = try LocalClient(node).ask(
                line, body, fields: "Idempotency-Key: rast-slot:s:\(sequence):u\r\n")
            #expect(response.status < 300, "\(line): \(response.text)")
        }
        #expect(node.service.replica.store.storedReplyCount == 1)
        #expect(node.service.replica.store.slotsHash != 0)
    }

    @Test("a full table refuses only new keys and new slots")
    func full() throws {
        let client = LocalClient(try leader { ($0.storeBytesMax, $0.replyBytes) = (20_000, 10_000) })
        #expect(try client.increment("rast-slot:s:1:u") == "applied")
        var count = 0
        while try client.increment("key-\(count)") == "applied" { count += 1 }
        #expect(try client.increment("rast-slot:a-new-slot:1:u") == "429 idempotency_full")
        for sequence in 2...20 { #expect(try client.increment("rast-slot:s:\(sequence):u") == "applied") }

        #expect(try client.ask("POST /leases", #"{"id":"7","ttl":"9s"}"#).status < 300)
        #expect(try client.ask("PUT /kv/lock?lease=7", "me", fields: "If-None-Match: *\r\n").status == 201)
        #expect(try client.ask("POST /txn", #"{"then":[{"put":{"key":"b","value":""}}]}"#).status == 200)
        #expect(try client.ask("DELETE /leases/7").status == 200)
    }
}
