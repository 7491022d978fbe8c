// Embedded nodes: starts, stops, failures, and a cluster of them.
import Foundation
import RastClient
import RastNode
import Testing

@Suite("Nodes", .serialized, .timeLimit(.minutes(5)))
struct NodeTests {
    @Test("a stopped node frees its directory and port at once, and keeps its data")
    func restarts() async throws {
        var configuration = quickConfiguration()
        let directory = secret("data-\(UUID())")
        defer { try? FileManager.default.removeItem(atPath: directory) }
        configuration.dataDirectory = directory
        // No other test can take the port at this address between two starts.
        configuration.host = "127.0.0.30"
        for round: UInt64 in 0..<3 {
            let node = try await RastNode.start(configuration)
            configuration.port = node.port
            #expect(try await client(of: node.url).put("a", "") == round + 2)
            let service = Task { try await node.run() }
            service.cancel()
            try await service.value
            try await node.stop()
        }
        let url = "http://\(configuration.host):\(configuration.port)"
        #expect(
            await failure { try await client(of: url, timeout: .seconds(2)).put("a", "") } == "unavailable")
    }

    @Test("a start that fails says why, and temporary data are deleted")
    func failures() async throws {
        let directory = try await RastNode.withNode(quickConfiguration()) { node in
            let changes: [String: (inout RastNode.Configuration) -> Void] = [
                "already in use": { $0.port = node.port },
                "is in use": { $0.dataDirectory = node.dataDirectory },
                "heartbeat expects": { $0.heartbeat = .seconds(-1) }, "id expects": { $0.id = 0 },
                "fixed port": { $0.peers = [1: node.url] }, "join expects": { $0.join = [""] },
                "maxConnections": { $0.maxConnections = .max }, "needs join": { $0.joinsAsLearner = true },
                "--tokens cannot be read": { $0.tokensFile = secret("missing") },
            ]
            for (words, change) in changes {
                var configuration = quickConfiguration()
                change(&configuration)
                let error = await #expect(throws: RastNodeError.self) {
                    try await RastNode.start(configuration)
                }
                #expect(error?.description.contains(words) == true, "\(words): \(error as Any)")
            }
            return node.dataDirectory
        }
        #expect(!FileManager.default.fileExists(atPath: directory))
    }

    @Test("a start that waits to join can be cancelled")
    func cancelledJoin() async throws {
        let member = try ScriptedServer(.response(503))
        var configuration = quickConfiguration()
        configuration.join = [member.url]
        let start = Task { [configuration] in try await RastNode.start(configuration) }
        try await eventually { !member.requests.all.isEmpty }
        start.cancel()
        await #expect(throws: CancellationError.self) { try await start.value }
    }

    @Test("writes, a watch and a lock continue when the first of three nodes stops")
    func cluster() async throws {
        let messages = Recorded<String>()
        var configuration = RastNode.Configuration()
        configuration.logger = logger(recording: messages)
        try await RastNode.withNode(configuration) { first in
            configuration.join = [first.url]
            try await RastNode.withNode(configuration) { second in
                try await RastNode.withNode(configuration) { third in
                    try await eventually { messages.count(of: "members are: voters 1, 2, 3") > 0 }
                    try await write(with: client(of: first.url, second.url, third.url), stopping: first)
                }
            }
        }
    }

    private func write(with client: RastClient, stopping node: RastNode) async throws {
        let watch = try await client.watch(key: "a")
        async let versions = watch.prefix(40).reduce(into: [UInt64]()) {
            if case .put(let entry) = $1 { $0.append(entry.version) }
        }
        try await client.withLock("a", ttl: lastingTTL) { _ in
            for number in 1...40 {
                async let revision = client.put("a", "\(number)")
                if number == 20 { try await node.stop() }
                _ = try await revision
            }
        }
        #expect(try await versions == Array(1...40))
        #expect(try await client.get("a")?.version == 40)
    }
}
