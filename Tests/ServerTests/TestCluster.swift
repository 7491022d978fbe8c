// A cluster of three nodes for a test: real processes on free ports. They end with the test.
import Glibc
import RastNetwork
import Testing

final class TestCluster {
    let nodes: [TestNode]

    /// Starts the nodes with further flags and an election timeout in milliseconds, and waits until all of
    /// them know a leader. The timeout is longer on slow machines: a leader that gets no processor for so
    /// long loses its leadership.
    init(_ flags: [String] = [], electionTimeout: Int = slowness > 1 ? 2_000 : 1_000) throws {
        let ports = try Ports.free(3)
        let peers = ports.enumerated().map { "\($0 + 1)=http://127.0.0.1:\($1)" }.joined(separator: ",")
        nodes = try ports.enumerated().map { place, port in
            try TestNode(
                ["--id", "\(place + 1)", "--peers", peers] + flags, listen: "127.0.0.1:\(port)",
                electionTimeout: electionTimeout, waitsUntilReady: false)
        }
        for node in nodes { try node.waitUntilReady() }
    }

    /// The index of the leader that all nodes agree on.
    func leader() throws -> Int {
        let deadline = monotonicNanoseconds() + 20_000_000_000
        while monotonicNanoseconds() < deadline {
            var leaders: Set<String> = []
            for node in nodes {
                let text = try TestClient(node.port).ask("GET", "/status", nil, bearer("root")).text
                leaders.insert(
                    text.split(separator: "\"leader\":{\"id\":").dropFirst().first.map(String.init) ?? "")
            }
            if let first = leaders.first?.first?.wholeNumberValue,
                leaders.count == 1 || Set(leaders.map(\.first)).count == 1
            {
                return first - 1
            }
            usleep(5_000)
        }
        throw TestError(description: "no leader is agreed on")
    }

    /// The leader and another node.
    func leaderAndFollower() throws -> (TestNode, TestNode) {
        let place = try leader()
        return (nodes[place], nodes[(place + 1) % 3])
    }

    static func freePorts(_ count: Int) throws -> [UInt16] { try Ports.free(count) }
}
