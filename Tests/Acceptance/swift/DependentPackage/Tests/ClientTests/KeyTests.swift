// Keys, lists and transactions against a real node.
import RastClient
import RastNode
import Testing

@Suite("Keys", .serialized, .timeLimit(.minutes(5)))
struct KeyTests {
    @Test("any key and value comes back unchanged from get, list and watch")
    func roundTrip() async throws {
        let values: [String: RastValue] = [
            "..": "", "a b+c%2F?#&=/../é": "\u{FEFF}\"\\\0\r\n😀", "/": RastValue(bytes: 0...255),
            "\u{FEFF}\n": try .json(["a": 1]),
        ]
        try await withClient { client in
            var events = try await client.watch(prefix: "").makeAsyncIterator()
            for (key, value) in values {
                let revision = try await client.put(key, value)
                let entry = try #require(await client.get(key))
                #expect(entry.value == value && entry.revision == revision && entry.version == 1)
                #expect(try await client.list(prefix: key) == [entry])
                #expect(try await events.next() == .put(entry))
            }
        }
    }

    @Test("conditions, TTLs, Codable values and deletions work, and refusals have their codes")
    func writes() async throws {
        try await withClient { client in
            await #expect(throws: RastError.conditionFailed) { try await client.put("a", "", if: .exists) }
            let revision = try await client.put("a", json: [1, 2], ttl: .seconds(900), if: .revision(0))
            #expect(try await client.get("a", as: [Int].self, consistency: .local()) == [1, 2])
            #expect(
                try await client.get("a", consistency: .local(maxStaleness: .seconds(9)))?.ttl ?? .zero
                    > .seconds(800))
            await #expect(throws: DecodingError.self) { try await client.get("a", as: Bool.self) }
            await #expect(throws: RastError.conditionFailed) { try await client.put("a", "", if: .absent) }
            await #expect(throws: RastError.conditionFailed) {
                try await client.delete("a", if: .revision(99))
            }
            #expect(
                try await [client.delete("a", if: .revision(revision)), client.delete("a")] == [true, false])
            #expect(try await client.get("a") == nil)
            let large = RastValue(bytes: [UInt8](repeating: 0, count: 16 << 20))
            #expect(await failure { try await client.put("a", large) } == "too_large")
            #expect(await failure { try await client.delete(prefix: "") } == "bad_request")
            #expect(await failure { try await client.put("a", "", ttl: .seconds(-1)) } == "bad_request")
            #expect(await failure { try await client.get("") } == "invalidArgument")
            let twoLines = RastValue(bytes: [], contentType: "a\r\nb: c")
            #expect(await failure { try await client.put("a", twoLines) } == "invalidArgument")
        }
    }

    @Test("more tasks than a node has connections write at once, and pages list their keys")
    func pages() async throws {
        try await withClient { client in
            try await withThrowingDiscardingTaskGroup { group in
                for number in 100..<700 { group.addTask { try await client.put("n/\(number)", "x") } }
            }
            let first = try await client.page(prefix: "n/", limit: 2, reverse: true)
            let second = try await client.page(prefix: "n/", limit: 2, reverse: true, cursor: first.next)
            #expect(second.entries.map(\.key) == ["n/697", "n/696"] && second.revision == 601)
            #expect(try await client.page(start: "n/2", end: "n/3", keysOnly: true).entries.count == 100)
            #expect(try await client.page(delimiter: "/").prefixes == ["n/"])
            #expect(try await client.delete(prefix: "n/") == 600)
        }
    }

    @Test("each condition selects the branch, and each operation has its result")
    func transactions() async throws {
        try await withClient { client in
            let lease = try await client.grantLease(ttl: lastingTTL)
            let revision = try await client.transaction(then: [.put("a", "m", lease: lease)]).revision
            let entry = try #require(await client.get("a"))
            let pairs: [(RastCondition, RastCondition)] = [
                (.exists("a"), .absent("a")), (.lease("a", lease), .lease("a", nil)),
                (.revision("a", .equal, revision), .revision("a", .notEqual, revision)),
                (.createdRevision("a", .lessOrEqual, revision), .createdRevision("a", .less, revision)),
                (.version("a", .greaterOrEqual, 1), .version("a", .greater, 1)),
                (.value("a", .equal, "m"), .value("a", .greater, "n")),
            ]
            for (holding, failing) in pairs {
                #expect(try await client.transaction(if: [holding], then: []).succeeded)
                #expect(
                    try await client.transaction(if: [failing], then: [], else: [.get("a")]).results == [
                        .get(entry)
                    ])
            }
            let outcome = try await client.transaction(
                then: [
                    .put("b", "", ttl: .seconds(100)), .list(prefix: "", limit: 1), .deleteAll(prefix: "a"),
                    .delete("c"), .get("a"),
                ], partial: true)
            let expected: [RastOperationResult] = [
                .put(revision: revision + 1), .list([entry], hasMore: true), .delete(count: 1),
                .delete(count: 0), .get(nil),
            ]
            #expect(outcome.results == expected)
        }
    }

    @Test("a prefix that ends within a name deletes nothing, unless the call says that it is partial")
    func partialPrefix() async throws {
        try await withClient { client in
            try await client.transaction(then: ["a/1/x", "a/10/x", "b/1/x", "b/10/x"].map { .put($0, "") })
            #expect(await failure { try await client.delete(prefix: "a/1") } == "partial_prefix")
            #expect(await failure { try await client.take(prefix: "a/1") } == "partial_prefix")
            let refusal = await failure { try await client.transaction(then: [.deleteAll(prefix: "a/1")]) }
            #expect(refusal == "partial_prefix")
            #expect(try await client.delete(prefix: "a/1", partial: true) == 2)
            #expect(try await client.take(prefix: "b/1", partial: true).count == 2)
        }
    }

    @Test("TLS verifies the node, and the node checks certificate and token")
    func security() async throws {
        var configuration = quickConfiguration()
        configuration.tls = .init(
            certificate: secret("node.pem"), key: secret("node-key.pem"), ca: secret("app.pem"))
        configuration.tokensFile = secret("tokens.json")
        try await RastNode.withNode(configuration) { node in
            func client(
                _ host: String = "127.0.0.1", token: String? = nil, ca: String = "node.pem"
            ) throws -> RastClient {
                let credentials = RastCredentials(
                    token: token, tokenFile: secret("token"), caFile: secret(ca),
                    certificateFile: secret("app.pem"), keyFile: secret("app-key.pem"))
                return try RastClient(
                    endpoints: ["https://\(host):\(node.port)"], credentials: credentials,
                    timeout: patientTimeout)
            }
            let value = RastValue(bytes: (0..<300_000).map { UInt8($0 % 251) })
            try await client().put("app/a", value)
            #expect(try await client().get("app/a")?.value == value)
            #expect(await failure { try await client().watch(prefix: "other/") } == "forbidden")
            #expect(await failure { try await client(token: "wrong").get("app/a") } == "unauthorized")
            #expect(await failure { try await client(ca: "app.pem").put("app/a", "") } == "tls")
            #expect(await failure { try await client("localhost").get("app/a") } == "tls")
            #expect(await failure { try client(ca: "missing.pem") } == "invalidArgument")
        }
    }
}
