// Counters, counts, past revisions and previous values against a real node.
import RastClient
import Testing

@Suite("Counters and history", .serialized, .timeLimit(.minutes(5)))
struct HistoryTests {
    @Test("counters have all 64 bits, and take a TTL, a lease or a condition")
    func counters() async throws {
        try await withClient { client in
            #expect(try await client.add(.max, to: "n", ttl: .seconds(900)) == .max)
            #expect(await failure { try await client.add(1, to: "n") } == "counter_overflow")
            #expect(try await client.add(.min, to: "n") == -1)
            await #expect(throws: RastError.conditionFailed) { try await client.add(1, to: "n", if: .absent) }
            let lease = try await client.grantLease(ttl: .seconds(900))
            let outcome = try await client.transaction(then: [
                .add(.min, to: "m", lease: lease), .add(3, to: "o", ttl: .seconds(900)), .count(prefix: ""),
            ])
            #expect(outcome.results == [.add(sum: .min), .add(sum: 3), .count(3)])
            let entries = try await client.list(prefix: "")
            #expect(entries.first?.lease == lease && entries.dropFirst().allSatisfy { $0.ttl != nil })
            try await client.put("n", "text")
            #expect(await failure { try await client.add(1, to: "n") } == "not_a_number")
        }
    }

    @Test("keys, pages and counts can be read at a past revision")
    func pastRevisions() async throws {
        try await withClient { client in
            let past = try await client.transaction(then: [.put("a", "1"), .put("b", "2")]).revision
            let entries = try await client.list(prefix: "")
            try await client.delete("a")
            #expect(try await client.get("a", at: past) == entries.first)
            #expect(try await client.get("a", as: Int.self, at: past) == 1)
            #expect(try await client.get("b", at: past - 1) == nil)
            #expect(try await client.list(prefix: "", at: past) == entries)
            #expect(try await client.page(limit: 1, at: past).entries.map(\.key) == ["a"])
            #expect(
                try await [client.count(at: past), client.count(), client.count(prefix: "a")] == [2, 1, 0])
            #expect(try await client.count(start: "a0", end: "b", at: past) == 0)
            #expect(await failure { try await client.get("a", at: 99) } == "future_revision")
        }
    }

    @Test("a list beyond one page is complete")
    func longList() async throws {
        try await withClient { client in
            let value = RastValue(bytes: [UInt8](repeating: 1, count: 400_000))
            for key in ["a", "b", "c"] { try await client.put(key, value) }
            #expect(try await client.page().next != nil)
            #expect(try await client.list(prefix: "", consistency: .local()).map(\.key) == ["a", "b", "c"])
        }
    }

    @Test("events have their author, if the node names one")
    func authors() async throws {
        let stream = """
            HTTP/1.1 200 OK\r\n\r
            {"event":"delete","id":"2","revision":2,"key":"a","by":"ci"}
            {"event":"expire","id":"3","revision":3,"key":"b"}

            """
        let server = try ScriptedServer(.sendAndHang(stream))
        let watch = try await client(of: server.url).watch(prefix: "", from: .after(revision: 1))
        var authors: [String?] = []
        for try await (_, by) in watch.withAuthor.prefix(2) { authors.append(by) }
        #expect(authors == ["ci", nil])
    }

    @Test("writes and events have the previous entry, also one that is too large for an idempotency key")
    func previous() async throws {
        try await withClient { client in
            let watch = try await client.watch(key: "a").withPrevious
            let large = RastValue(bytes: [UInt8](repeating: 255, count: 100_000))
            #expect(try await client.swap("a", large) == (2, nil))
            #expect(try await client.swap("a", "small").previous?.value == large)
            await #expect(throws: RastError.conditionFailed) { try await client.take("a", if: .revision(2)) }
            #expect(try await [client.take("a")?.version, client.take("a")?.version] == [2, nil])
            var values: [RastValue?] = []
            for try await (_, previous) in watch.prefix(3) { values.append(previous?.value) }
            #expect(values == [nil, large, "small"])
            try await client.transaction(then: [.put("b/1", "x"), .put("b/2", "y")])
            #expect(try await client.take(prefix: "b/").map(\.value) == ["x", "y"])
            #expect(try await client.take(prefix: "b/").isEmpty)
        }
    }
}
