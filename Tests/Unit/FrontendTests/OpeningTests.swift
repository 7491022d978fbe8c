// A node with data of an old format refuses clients until a served format is active (rule 29).
import RaftCore
import RastLocalNode
import RastReplica
import RastService
import TestSupport
import Testing

@Suite("A node that is opening")
struct OpeningTests {
    @Test("clients get not_ready, while the status and the metrics work")
    func refusesClients() throws {
        let cluster = try ThreeNodes(waits: false) { $0.foundingFormat = FormatVersion(5) }
        var opening: LocalNode? { cluster.nodes.first { $0.service.state.isOpening } }
        // The first entry is not committed without appends, so no activation can follow it.
        cluster.holdsAppends = true
        for _ in 0..<500 where opening == nil { cluster.run(milliseconds: 10) }
        let node = try #require(opening)
        func ask(_ line: String) throws -> ReceivedResponse {
            let client = LocalClient(node)
            client.send(line, line.hasPrefix("PUT") ? "1" : nil)
            cluster.run(milliseconds: 50)
            return try #require(try client.response(), "\(line)")
        }

        for line in ["PUT /kv/a", "GET /kv/a?consistency=local", "GET /watch?key=a", "GET /readyz"] {
            let response = try ask(line)
            #expect(response.status == 503, "\(line)")
            #expect(response.text.contains("older release"), "\(line)")
        }
        for line in ["GET /status", "GET /livez", "GET /metrics"] {
            #expect(try ask(line).status == 200, "\(line)")
        }

        cluster.holdsAppends = false
        cluster.run(milliseconds: 5_000)
        #expect(try ask("GET /kv/a?consistency=local").status == 404)
    }
}
