// The client uses the nodes of one cluster only.
import Foundation
import RastClient
import Testing

@Suite("Clusters", .timeLimit(.minutes(5)))
struct ClusterTests {
    /// A node whose cluster is the last of `ids`. It declines the first `refusals` requests, and
    /// acknowledges each further one with this revision.
    private func node(_ ids: Recorded<String>, revision: Int, refusals: Int = 0) throws -> ScriptedServer {
        try ScriptedServer(
            status: {
                .response(
                    200, #"{"node":{"id":1,"role":"leader"},"cluster":{"id":"\#(ids.all.last ?? "x")"}}"#)
            },
            react: { number, _ in
                if number < refusals { return .response(503, #"{"code":"not_ready"}"#) }
                return .response(200, #"{"revision":\#(revision)}"#, field: "Rast-Revision: \(revision)")
            })
    }

    @Test("endpoints of different clusters get no request, and the error names them")
    func mixed() async throws {
        let ids = Recorded<String>()
        ids.add("z")
        let (stray, real) = try (node(ids, revision: 1), node(Recorded(), revision: 2))
        let client = try client(of: stray.url, real.url)
        // A very slow second endpoint is compared only from its response on.
        try await eventually { await failure { try await client.get("a") } == "invalidArgument" }
        let error = await #expect(throws: RastError.self) { try await client.put("a", "") }
        #expect(error?.description.contains("(z at \(stray.url); x at \(real.url))") == true)
        #expect(!(stray.requests.all + real.requests.all).contains { $0.hasPrefix("PUT") })
    }

    @Test("a client leaves a node that has changed its cluster, and follows when all have")
    func changes() async throws {
        let (firstIDs, secondIDs) = (Recorded<String>(), Recorded<String>())
        let first = try node(firstIDs, revision: 1, refusals: 1)
        let second = try node(secondIDs, revision: 2)
        let client = try client(of: first.url, second.url)
        // The refusal makes the client learn both ids, however late the second node responds.
        #expect(try await client.put("a", "") == 2)
        secondIDs.add("z")
        #expect(try await client.put("a", "") == 1)
        firstIDs.add("z")
        #expect(try await client.put("a", "") == 1)
    }

    @Test("a client that is stuck on the old cluster id after an outage logs that once")
    func restoreWithLostHost() async throws {
        let restores = Recorded<String>()
        let member: @Sendable (String) -> ScriptedServer.Reaction = { id in
            .response(200, #"{"node":{"id":1,"role":"leader"},"cluster":{"id":"\#(id)"}}"#)
        }
        let restored = try ScriptedServer(
            status: { member(restores.all.last ?? "old-id") }, react: { _, _ in .overloaded })
        let lost = try ScriptedServer(
            status: { restores.all.isEmpty ? member("old-id") : .sendAndClose("") },
            react: { _, _ in .overloaded })
        let log = Recorded<String>()
        let client = try client(of: restored.url, lost.url, timeout: outageTime, log: log)
        try await eventually {
            await failure { try await client.get("a") } == "unavailable" && !lost.requests.all.isEmpty
        }
        restores.add("new-id")
        async let read = failure { try await client.get("a") }
        async let write = failure { try await client.put("a", "") }
        let failures = await [read, write]
        #expect(failures == ["unavailable", "unavailable"])
        #expect(log.count(of: "the cluster is unavailable") == 2)
        #expect(log.count(of: "new-id") == 1)
    }
}
