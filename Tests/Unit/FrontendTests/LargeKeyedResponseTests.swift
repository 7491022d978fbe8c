// Writes with an idempotency key whose response is too large to store, on a node in memory.
import RastFrontend
import RastLocalNode
import Testing

@Suite("Large responses with an idempotency key")
struct LargeKeyedResponseTests {
    @Test(
        "the first attempt gets the response, and a repeat only learns that it was applied",
        arguments: [
            ("POST /txn", #"{"then":[{"list":{"prefix":"inbox/"}},{"delete":{"prefix":"inbox/"}}]}"#),
            ("DELETE /kv/inbox/a?previous", ""),
        ], ["k", "rast-slot:a:1:b"])
    func repeated(request: (String, String), key: String) throws {
        let (line, body) = request
        let node = try LocalNode.leader()
        let value = String(repeating: "x", count: 70_000)
        let fields = "Idempotency-Key: \(key)\r\n"
        try LocalClient(node).ask("PUT /kv/inbox/a", value)
        let first = try LocalClient(node).ask(line, body, fields: fields)
        #expect(first.status == 200)
        #expect(first.text.contains(value))

        try LocalClient(node).ask("PUT /kv/inbox/a", "unseen")
        let second = try LocalClient(node).ask(line, body, fields: fields)
        #expect(second.status == 409)
        #expect(second.text.contains(#""code":"already_applied","succeeded":true,"revision":3"#))
        #expect(second.field("idempotency-replayed") == "true")
        #expect(try LocalClient(node).ask("GET /kv/inbox/a").text == "unseen")
    }
}
