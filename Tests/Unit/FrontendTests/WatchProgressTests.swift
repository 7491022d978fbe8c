// Progress events that a client has asked for prove that its stream works, and that its node is current.
import RaftCore
import RastLocalNode
import RastService
import Testing

@Suite("Requested progress events")
struct WatchProgressTests {
    private static let fields = "Accept: application/x-ndjson\r\nRast-Progress: 1s\r\n"

    private func progressCount(of client: LocalClient) throws -> Int {
        try client.streamed().split(separator: "\n").count { $0.hasSuffix(#""intervalMs":1000}"#) }
    }

    @Test("they come at the requested interval, and other watches keep theirs")
    func interval() throws {
        let node = try LocalNode.leader()
        let (asking, other) = (LocalClient(node), LocalClient(node))
        asking.send("GET /watch", fields: Self.fields)
        other.send("GET /watch", fields: "Accept: application/x-ndjson\r\n")
        node.wait(for: .milliseconds(5_500))
        #expect(try progressCount(of: asking) == 6)
        #expect(try other.streamed() == #"{"event":"progress","id":"1","revision":1}"# + "\n")
    }

    @Test("an interval out of range is refused", arguments: ["999ms", "16s", "soon", ""])
    func refusal(interval: String) throws {
        let client = LocalClient(try LocalNode.leader())
        let response = try client.ask("GET /watch", fields: "Rast-Progress: \(interval)\r\n")
        #expect(response.status == 400)
        #expect(response.text.contains("from 1s to 15s"))
    }

    @Test("a node that is cut off sends none until it is back", arguments: [true, false])
    func cutOff(isLeader: Bool) throws {
        let three = try ThreeNodes()
        let node = try #require(isLeader ? three.leader : three.follower)
        let client = LocalClient(node)
        client.send("GET /watch", fields: Self.fields)
        three.run(milliseconds: 1_500)
        #expect(try progressCount(of: client) == 2)
        three.delayed = node
        three.run(milliseconds: 1_500)
        let count = try progressCount(of: client)
        three.run(milliseconds: 2_000)
        #expect(try progressCount(of: client) == count)
        three.delayed = nil
        three.run(milliseconds: 1_000)
        #expect(try progressCount(of: client) > count)
    }

    @Test(
        "a node that is cut off begins no such watch, wherever it starts",
        arguments: [("", ""), ("?initial", ""), ("?since=1", ""), ("", "Last-Event-ID: 1\r\n")])
    func opening(query: String, field: String) throws {
        let three = try ThreeNodes()
        let node = try #require(three.follower)
        three.delayed = node
        let client = LocalClient(node)
        client.send("GET /watch\(query)", fields: Self.fields + field)
        three.run(milliseconds: 4_000)
        #expect(try #require(try client.response()).status >= 503)
    }

    @Test("a copy of the node's state does not stay current")
    func hungMainThread() throws {
        let node = try LocalNode.leader()
        node.wait(for: .milliseconds(500))
        let (state, now) = (node.service.state, Instant(nanoseconds: node.host.time))
        #expect(state.isCurrent(at: now))
        #expect(!state.isCurrent(at: now + .milliseconds(1_000)))
    }
}
