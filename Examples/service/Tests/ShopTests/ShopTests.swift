// Tests the whole service against a node in the same process.
import Configuration
import Foundation
import FoundationNetworking
import Logging
import RastClient
import RastNode
import ServiceLifecycle
import Shop
import Testing

@Test("the service registers, follows its settings, claims its job, and leaves", .timeLimit(.minutes(1)))
func service() async throws {
    try await RastNode.withNode { node in
        let client = try RastClient(endpoints: [node.url])
        try await client.put("shop/greeting", "Hello")
        let logger = Logger(label: "shop")
        let local = InMemoryProvider(values: ["instance": "a", "http.port": 0])
        let group = ServiceGroup(
            services: try await Shop.services(client: client, local: local, logger: logger), logger: logger)
        async let end: Void = group.run()

        let address = try #require(URL(string: await firstValue(below: "services/shop/", client)))
        func greeting() async throws -> String {
            String(decoding: try await URLSession.shared.data(from: address).0, as: UTF8.self)
        }
        #expect(try await greeting() == "Hello")
        try await client.put("shop/greeting", "Welcome")
        while try await greeting() != "Welcome" { try await Task.sleep(for: .milliseconds(10)) }
        #expect(try await firstValue(below: "jobs/report/", client) == "a")

        await group.triggerGracefulShutdown()
        try await end
        #expect(try await client.list(prefix: "services/").isEmpty)
    }
}

private func firstValue(below prefix: String, _ client: RastClient) async throws -> String {
    try await client.follow(prefix: prefix).first { !$0.entries.isEmpty }?.entries[0].value.text ?? ""
}
