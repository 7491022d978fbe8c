// Keys with their own TTL leave an eighth of the store to locks and configuration (rule 34).
import RaftCore
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastReplica
import RastService
import Testing

@Suite("A store that sessions have filled")
struct TTLShareTests {
    private static let limit = 80_000
    private static let session = String(repeating: "s", count: 1_000)
    private static let larger = String(repeating: "x", count: 3_000)

    private let node: LocalNode
    private let refusal: ReceivedResponse

    init() throws {
        node = try LocalNode.leader(configure: { $0.storeBytesMax = Self.limit })
        let client = LocalClient(node)
        try client.ask("POST /kv/rate?add=9&ttl=1h")
        var (count, response) = (0, try client.ask("PUT /kv/a?ttl=1h", Self.session))
        while response.status < 300, count < 100 {
            count += 1
            response = try client.ask("PUT /kv/s/\(count)?ttl=1h", Self.session)
        }
        refusal = response
        // This takes what the last session has left of the 7/8.
        try client.ask("PUT /kv/config", Self.session + Self.session)
    }

    @discardableResult
    private func ask(_ line: String, _ body: String = "") throws -> ReceivedResponse {
        try LocalClient(node).ask(line, body)
    }

    @Test("sessions stop at 7/8 of the limit, and the error names the rule and quotas")
    func error() throws {
        try ask("DELETE /kv/config")
        #expect((68_500...70_000).contains(node.service.replica.store.memoryBytes))
        #expect(refusal.status == 507)
        for words in ["store_full", "7/8", "rast quota"] { #expect(refusal.text.contains(words)) }
    }

    @Test(
        "no kind of write creates or enlarges a key with a TTL",
        arguments: [
            ("PUT /kv/new?ttl=1h", ""), ("PUT /kv/new?ttl=1h&previous", ""), ("PUT /kv/a?ttl=1h", larger),
            ("PUT /kv/a?ttl=keep", larger), ("PUT /kv/config?ttl=1h", larger),
            ("POST /kv/new?add=1&ttl=1h", ""),
            ("POST /txn", #"{"then":[{"put":{"keyBase64":"/w==","value":"","ttl":"1h"}}]}"#),
            (
                "POST /txn",
                #"{"then":[{"put":{"key":"b","value":""}},{"put":{"key":"c","value":"","ttl":9}}]}"#
            ),
            (
                "POST /txn",
                #"{"if":[{"key":"a","exists":false}],"else":[{"add":{"key":"n","by":1,"ttl":9}}]}"#
            ),
            ("POST /v3/kv/put", #"{"key":"YQ==","value":"\#(larger)","ignore_lease":true}"#),
        ])
    func refused(line: String, body: String) throws {
        let revision = node.service.replica.store.revision
        let text = try ask(line, body).text
        #expect(text.contains(line.contains("/v3/") ? "database space exceeded" : "store_full"), "\(text)")
        #expect(node.service.replica.store.revision == revision)
    }

    @Test(
        "sessions are renewed and replaced, and other keys are created",
        arguments: [
            ("PUT /kv/a?ttl=2h", session), ("PUT /kv/a?ttl=keep", session), ("POST /kv/a?ttl=2h", ""),
            ("POST /kv/rate?add=1000000000000000000&ttl=1h", ""), ("POST /kv/config?ttl=1h", ""),
            ("PUT /kv/flag", larger), ("PUT /kv/a", larger), ("POST /kv/counter?add=1", ""),
            ("POST /lock/backup?ttl=10s", ""), ("POST /v3/kv/put", #"{"key":"Yg==","value":"\#(larger)"}"#),
            ("POST /txn", #"{"then":[{"delete":{"key":"a"}},{"put":{"key":"b","value":"","ttl":"1h"}}]}"#),
            ("POST /txn", #"{"then":[{"expire":{"key":"a","ttl":"2h"}},{"put":{"key":"b","value":""}}]}"#),
        ])
    func accepted(line: String, body: String) throws {
        let revision = node.service.replica.store.revision
        let response = try ask(line, body)
        #expect(response.status < 300, "\(response.text)")
        #expect(node.service.replica.store.revision > revision)
    }

    @Test("other keys fill the rest of the store")
    func rest() throws {
        for number in 0..<20 { try ask("PUT /kv/p/\(number)", Self.session) }
        #expect((78_500...Self.limit).contains(node.service.replica.store.memoryBytes))
    }

    @Test("the store is reported as full until sessions fit again")
    func warning() throws {
        node.wait(for: .milliseconds(1_000))
        #expect(node.service.replica.isStoreFull)
        for number in 1...10 { try ask("DELETE /kv/s/\(number)") }
        #expect(!node.service.replica.isStoreFull)
        #expect(try ask("PUT /kv/new?ttl=1h", Self.session).status < 300)
    }
}
