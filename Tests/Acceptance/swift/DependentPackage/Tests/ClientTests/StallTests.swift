// Writes whose first response does not arrive, with real nodes.
import Foundation
import RastClient
import RastNode
import Testing

@Suite("Stalls", .timeLimit(.minutes(5)))
struct StallTests {
    @Test("a list and delete of 100 kB returns its values from another node if the first one stalls")
    func largeResponse() async throws {
        let messages = Recorded<String>()
        var configuration = RastNode.Configuration()
        configuration.logger = logger(recording: messages)
        try await RastNode.withNode(configuration) { first in
            configuration.join = [first.url]
            try await RastNode.withNode(configuration) { second in
                try await RastNode.withNode(configuration) { third in
                    try await eventually { messages.count(of: "members are: voters 1, 2, 3") > 0 }
                    try await takeInbox(stallingAt: first, retryingAt: third)
                }
            }
        }
    }

    private func takeInbox(stallingAt first: RastNode, retryingAt other: RastNode) async throws {
        let direct = try client(of: first.url)
        let letter = String(repeating: "x", count: 1_000)
        for number in 0..<100 { try await direct.put("inbox/\(number)", "\(letter)") }
        let ports = (first: UInt16(first.port), other: UInt16(other.port))
        let withheld = Recorded<String>()
        let balancer = try ScriptedServer { number, request in
            guard number == 0 else { return .sendAndClose(relay(request, to: ports.other)) }
            withheld.add(relay(request, to: ports.first))
            return .sendAndHang("")
        }
        let taken = try await client(of: balancer.url, timeout: failoverTimeout).take(prefix: "inbox/")
        #expect(withheld.count(of: letter) == 1)
        #expect(taken.map(\.value.text) == Array(repeating: letter, count: 100))
        #expect(try await direct.take(prefix: "inbox/").isEmpty)
    }
}

/// Sends a request without a body to a node, and returns its response.
private func relay(_ request: String, to port: UInt16) -> String {
    var node = sockaddr_in()
    node.sin_family = sa_family_t(AF_INET)
    node.sin_addr.s_addr = inet_addr("127.0.0.1")
    node.sin_port = port.bigEndian
    var address = unsafeBitCast(node, to: sockaddr.self)
    let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    let connection = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
    guard connect(descriptor, &address, socklen_t(MemoryLayout<sockaddr>.size)) == 0 else { return "" }
    let closing = request.replacingOccurrences(of: "\r\n\r\n", with: "\r\nConnection: close\r\n\r\n")
    try? connection.write(contentsOf: Data(closing.utf8))
    return String(decoding: (try? connection.readToEnd()) ?? Data(), as: UTF8.self)
}
