// Whole conversations with a node: requests on two connections, through frontend, APIs and service.
import RaftCore
import RastFrontend
import RastLocalNode

extension FuzzTarget {
    /// The parts between bytes 0xFF go to the two connections in turn. The second one is read slowly.
    func feedConversations(_ bytes: [UInt8]) throws(Contradiction) {
        guard let node = try? LocalNode.leader() else { throw Contradiction("the node does not start") }
        let pipes = [MemoryPipe(), MemoryPipe()]
        pipes[1].capacity = 300
        for (number, part) in bytes.split(separator: 0xFF, omittingEmptySubsequences: false).prefix(16)
            .enumerated()
        {
            try expect(node.send(part, on: pipes[number % 2]), "the node stays busy")
        }
        // The settings of HTTP/2 begin with their length.
        for pipe in pipes where !pipe.written.starts(with: [0, 0]) {
            try expect(
                pipe.written.isEmpty || pipe.written.starts(with: "HTTP/1.1 ".utf8),
                "a response has no status line")
        }
        try checkRelease(of: pipes, by: node)
    }

    /// After its clients have left, a node holds nothing of theirs.
    func checkRelease(of pipes: [MemoryPipe], by node: LocalNode) throws(Contradiction) {
        for pipe in pipes {
            (pipe.hasClientEnded, pipe.capacity) = (true, 0)
            node.notify(of: pipe)
        }
        node.wait(for: .milliseconds(6_000), step: .milliseconds(500))
        let probe = MemoryPipe()
        node.send("GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n".utf8, on: probe)
        let lines = probe.written.split(separator: 0x0A)
        for line in ["rast_watchers 0", "rast_http_connection_bytes 0"] {
            try expect(
                lines.contains { $0.elementsEqual(line.utf8) }, "after all clients have left, not \(line)")
        }
    }
}
