// Writes of only a value or only an expiry, and conditions on counters.
import RastClient
import Testing

@Suite("Expiries and numeric conditions", .timeLimit(.minutes(5)))
struct ExpiryTests {
    @Test("a write keeps, replaces or removes an expiry", arguments: [false, true])
    func expiries(inTransaction: Bool) async throws {
        try await withClient { client in
            /// Writes in one of the two ways, and returns the key's entry.
            func write(
                _ operation: RastOperation, or call: () async throws -> UInt64
            ) async throws -> RastEntry {
                let results =
                    inTransaction
                    ? try await client.transaction(then: [operation]).results
                    : [.put(revision: try await call())]
                let entry = try #require(await client.get("a"))
                #expect(results == [.put(revision: entry.revision)])
                return entry
            }
            let lease = try await client.grantLease(ttl: lastingTTL)
            let value = RastValue(bytes: "é".utf8, contentType: "text/x")
            try await client.put("a", "old", lease: lease)
            var entry = try await write(.putKeepingTTL("a", value)) {
                try await client.putKeepingTTL("a", value)
            }
            #expect(entry.lease == lease)
            let hour = Duration.seconds(3_600)
            entry = try await write(.expire("a", after: hour)) { try await client.expire("a", after: hour) }
            #expect(entry.ttl ?? .zero > hour / 2)
            entry = try await write(.persist("a")) { try await client.persist("a") }
            #expect(entry.ttl == nil)
            entry = try await write(.expire("a", with: lease)) { try await client.expire("a", with: lease) }
            #expect(entry.lease == lease)
            #expect(entry.value == value)
            let absent = await failure { try await write(.persist("b")) { try await client.persist("b") } }
            #expect(absent == "key_not_found")
        }
    }

    @Test("a text in a variable is written as by put, and keeps the lease")
    func text() async throws {
        try await withClient { client in
            let lease = try await client.grantLease(ttl: lastingTTL)
            let text = String(42)
            let revision = try await client.put("a", "old", lease: lease)
            try await client.putKeepingTTL("a", text, if: .revision(revision))
            try await client.put("b", text)
            let entry = try #require(await client.get("a"))
            #expect(entry.lease == lease)
            #expect(try await client.get("b")?.value == entry.value)
        }
    }

    @Test("keeping the expiry of an absent key fails, unless the write is meant to create the key")
    func absentKey() async throws {
        try await withClient { client in
            #expect(await failure { try await client.putKeepingTTL("a", "1") } == "key_not_found")
            try await client.putKeepingTTL("a", "1", if: .absent)
            #expect(try await client.get("a")?.value.text == "1")
        }
    }

    @Test("a counter is compared as a number, and a value as bytes")
    func counters() async throws {
        try await withClient { client in
            func holds(_ condition: RastCondition) async throws -> Bool {
                try await client.transaction(if: [condition], then: []).succeeded
            }
            try await client.transaction(then: [
                .put("stock", "9"), .put("name", "x"), .add(.max, to: "large"),
            ])
            #expect(try await !holds(.counter("stock", .greaterOrEqual, 10)))
            #expect(try await holds(.value("stock", .greaterOrEqual, "10")))
            #expect(try await holds(.counter("absent", .greater, -1)))
            #expect(try await holds(.counter("large", .greater, .max - 1)))
            #expect(await failure { try await holds(.counter("name", .equal, 0)) } == "not_a_number")
        }
    }
}
