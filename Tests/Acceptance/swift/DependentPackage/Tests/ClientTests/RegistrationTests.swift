// Keys that stay registered.
import RastClient
import RastNode
import Testing

@Suite("Registrations", .timeLimit(.minutes(5)))
struct RegistrationTests {
    @Test("a key comes back after a deletion and after the end of its lease, and goes with its task")
    func restoration() async throws {
        try await RastNode.withNode(quickConfiguration()) { node in
            let log = Recorded<String>()
            let client = try client(of: node.url, log: log)
            try await client.put("a", "of an earlier process")
            let task = Task { try await client.register("a", "mine", ttl: outageTime) }
            try await eventually { try await client.get("a")?.value.text == "mine" }
            try await client.delete("a")
            try await eventually { log.count(of: "is registered again") == 1 }
            try await client.revoke(#require(await client.get("a")?.lease))
            try await eventually { log.count(of: "is registered again") == 2 }
            #expect(try await client.get("a")?.value.text == "mine")
            task.cancel()
            try await task.value
            #expect(try await client.get("a") == nil)
        }
    }

    @Test("a value of another client stays, also after the end")
    func otherWriter() async throws {
        try await RastNode.withNode(quickConfiguration()) { node in
            let log = Recorded<String>()
            let client = try client(of: node.url, log: log)
            let task = Task { try await client.register("a", "mine", ttl: outageTime) }
            try await eventually { try await client.get("a") != nil }
            try await client.put("a", "theirs")
            try await eventually { log.count(of: "another client has written") == 1 }
            task.cancel()
            try await task.value
            #expect(try await client.get("a")?.value.text == "theirs")
        }
    }

    @Test("a registration outlasts an outage that is longer than its TTL")
    func outage() async throws {
        try await RestartingNode.with(host: "127.0.0.32") { node in
            let log = Recorded<String>()
            let registrar = try client(of: node.url, log: log)
            let observer = try client(of: node.url)
            let task = Task { try await registrar.register("a", "mine", ttl: outageTime) }
            try await eventually { try await observer.get("a") != nil }
            try await node.stop()
            try await eventually { log.count(of: "unavailable") == 1 }
            try await node.start()
            try await observer.delete("a")
            try await eventually { try await observer.get("a") != nil }
            task.cancel()
            try await task.value
            #expect(log.count(of: "available again") == 1)
            #expect(log.count(of: "keeps trying") == 0)
        }
    }

    @Test("a start that cannot succeed throws")
    func start() async throws {
        let silent = try ScriptedServer(.sendAndClose(""))
        let hasty = try client(of: silent.url, timeout: .milliseconds(200))
        #expect(await failure { try await hasty.register("a", "") } == "unavailable")
        let writeOnly = try ScriptedServer(.response(403, #"{"code":"forbidden"}"#))
        #expect(await failure { try await client(of: writeOnly.url).register("a", "") } == "forbidden")
        #expect(writeOnly.requests.all.map { $0.prefix(9) } == ["GET /kv/a"])
        try await withClient { client in
            #expect(await failure { try await client.register("a", "", ttl: .zero) } == "bad_json")
        }
    }
}
