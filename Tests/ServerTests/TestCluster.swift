// A cluster of three nodes for a test: real processes on free ports. They end with the test.
import Glibc
import RastNetwork
import Synchronization
import Testing

final class TestCluster {
    let nodes: [TestNode]

    /// Starts the nodes with further flags and an election timeout in milliseconds, and waits until all of
    /// them know a leader. The timeout is longer on slow machines: a leader that gets no processor for so
    /// long loses its leadership.
    init(_ flags: [String] = [], electionTimeout: Int = slowness > 1 ? 2_000 : 1_000) throws {
        let ports = try Self.freePorts(3)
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

    /// `scripts/run-suites` gives each concurrent process its own ports, as in `TEST_PORTS=10000-12999`.
    private static let portRange: ClosedRange<UInt16> = {
        let text = getenv("TEST_PORTS").map { String(cString: $0) } ?? ""
        let bounds = text.split(separator: "-").compactMap { UInt16($0) }.sorted()
        return bounds.count == 2 ? bounds[0]...bounds[1] : 10_000...31_999
    }()

    /// The ports of all clusters so far.
    private static let given = Mutex<Set<UInt16>>([])

    /// Ports that were free a moment ago, none twice. They are below the range that the kernel gives to
    /// clients, since other tests have hundreds of these.
    static func freePorts(_ count: Int) throws -> [UInt16] {
        var sockets: [Int32] = []
        defer { for socket in sockets { close(socket) } }
        var ports: [UInt16] = []
        for _ in 0..<1_000 where ports.count < count {
            let socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
            sockets.append(socket)
            // A process that is just being started has a copy of this socket, which must not block the node.
            var isReused: Int32 = 1
            setsockopt(
                socket, SOL_SOCKET, SO_REUSEADDR, &isReused, socklen_t(MemoryLayout.size(ofValue: isReused)))
            var address = sockaddr_in()
            let port = UInt16.random(in: portRange)
            address.sin_family = sa_family_t(AF_INET)
            address.sin_port = port.bigEndian
            address.sin_addr.s_addr = UInt32(0x7F00_0001).bigEndian
            let result = withUnsafePointer(to: &address) {
                $0.withMemoryRebound(to: sockaddr.self, capacity: 1) {
                    bind(socket, $0, socklen_t(MemoryLayout<sockaddr_in>.size))
                }
            }
            if result == 0, given.withLock({ $0.insert(port).inserted }) { ports.append(port) }
        }
        if ports.count < count { throw TestError(description: "no \(count) free ports") }
        return ports
    }
}
