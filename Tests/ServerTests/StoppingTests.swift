// SIGTERM while responses are under way: they are completed within five seconds (Interface §12).
import Glibc
import RastNetwork
import Testing

@Suite struct StoppingTests {
    /// More than the kernel buffers.
    private static let answers = 8
    private static let big = [UInt8](repeating: 0x61, count: 1 << 20)

    /// A connection that has requested several large values. The first one is being sent.
    private func reader(of node: TestNode) throws -> TestClient {
        #expect(try TestClient(node.port).ask("PUT", "/kv/big", Self.big).status == 201)
        let reader = try TestClient(node.port, receiveBufferBytes: 16 << 10)
        let request = "GET /kv/big?consistency=local HTTP/1.1\r\nHost: a\r\n\r\n"
        try reader.send(String(repeating: request, count: Self.answers))
        try until { reader.statusSoFar() == 200 }
        return reader
    }

    @Test("a slow reader gets all of its responses; an idle connection does not delay the end")
    func slowReader() throws {
        let node = try TestNode()
        let resting = try TestClient(node.port)
        #expect(try resting.ask("GET", "/livez").status == 200)
        let reader = try reader(of: node)
        kill(node.process, SIGTERM)
        // Long enough for a node that would not wait.
        usleep(300_000)
        for _ in 0..<Self.answers {
            let answer = try reader.response()
            #expect(answer.status == 200 && answer.content == Self.big)
        }
        // No further signal is sent.
        #expect(node.end(0, within: 15) == 0)
        #expect(!node.log.contains("5 s have passed"))
        #expect(resting.isClosed())
    }

    @Test("a client that does not read delays the end by five seconds, and no longer")
    func stuckReader() throws {
        let node = try TestNode()
        let reader = try reader(of: node)
        let start = monotonicNanoseconds()
        #expect(node.end(SIGTERM, within: 15) == 0)
        #expect(monotonicNanoseconds() - start > 4_500_000_000)
        #expect(node.log.contains("5 s have passed"))
        withExtendedLifetime(reader) {}
    }

    @Test("a client that has requested a snapshot gets its response")
    func snapshot() throws {
        let node = try TestNode()
        let writer = try TestClient(node.port)
        // Large enough that the snapshot is not complete when the signal comes.
        for number in 0..<16 { #expect(try writer.ask("PUT", "/kv/s\(number)", Self.big).status == 201) }
        let asker = try TestClient(node.port)
        try asker.send("POST /cluster/snapshot HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n")
        // The loop has one thread: a response here shows that it has read everything sent before.
        #expect(try writer.ask("GET", "/livez").status == 200)
        kill(node.process, SIGTERM)
        #expect(try asker.response().status == 200)
        #expect(node.end(0) == 0)
    }
}
