// The streams of an HTTP/2 connection reuse each other's memory, and must not see each other's data.
import RaftCore
import RastFrontend
import RastHTTP2
import RastLocalNode
import Testing

@Suite("Reuse between streams")
struct StreamReuseTests {
    private func connect() throws -> LocalHTTP2 {
        LocalHTTP2(try LocalNode.leader(FrontendSettings(node: NodeID(1))))
    }

    private func value(of key: String, on connection: LocalHTTP2) throws -> String? {
        try connection.response(to: "KV/Range", [1: .bytes(Array(key.utf8))]).message(2)?.text(5)
    }

    @Test("heads of the same length that differ in one byte are different requests", arguments: 0..<16)
    func similarHeads(position: Int) throws {
        let connection = try connect()
        let same = String(repeating: "a", count: 16)
        let other = "\(same.prefix(position))b\(same.dropFirst(position + 1))"
        connection.ask("PUT", "/kv/\(same)", "1")
        let statuses = [same, same, other, other, same].map { connection.ask("GET", "/kv/\($0)").status }
        #expect(statuses == [200, 200, 404, 404, 200])
    }

    @Test("a malformed head is refused again when it is repeated")
    func repeatedMalformedHead() throws {
        let connection = try connect()
        let statuses = ["/livez", "/kv/a b", "/kv/a b", "/livez"].map { connection.ask("GET", $0).status }
        #expect(statuses == [200, 400, 400, 200])
    }

    @Test("a value cannot end its line, whatever its length", arguments: ["\0", "\r", "\n"])
    func lineEnds(character: String) throws {
        let connection = try connect()
        for length in 1...18 {
            for position in 0..<length {
                let (before, after) = (position, length - position - 1)
                let value =
                    String(repeating: "é", count: before / 2) + String(repeating: "a", count: before % 2)
                let field = ("x", value + character + String(repeating: "a", count: after))
                #expect(connection.ask("GET", "/livez", nil, [field]).resetCode == 1)
            }
        }
    }

    @Test("calls with the same head have their own messages, of any size")
    func repeatedGRPCHead() throws {
        let connection = try connect()
        let sizes = [0, 1, 100, 700, 1_100, 5_000, 70_000, 3]
        let values = sizes.map { String(repeating: "\($0 % 7)", count: $0) }
        for (size, value) in zip(sizes, values) {
            let (key, value) = (Array("k\(size)".utf8), Array(value.utf8))
            _ = try connection.response(to: "KV/Put", [1: .bytes(key), 2: .bytes(value)])
        }
        #expect(try sizes.map { try value(of: "k\($0)", on: connection) } == values)
        #expect(try value(of: "absent", on: connection) == nil)
    }

    @Test("a key is found beside a large unknown field")
    func paddedRequest() throws {
        let connection = try connect()
        let padding = ProtobufMessage.Value.bytes(Array(repeating: 0, count: 5_000))
        _ = try connection.response(to: "KV/Put", [15: padding, 1: "a", 2: "1"])
        #expect(try connection.response(to: "KV/Range", [15: padding, 1: "a"]).message(2)?.text(5) == "1")
    }

    @Test("a session keeps freed memory only up to its limit, and releases it when the limit falls")
    func spareMemory() throws {
        let (session, client) = (try #require(HTTP2Session()), HTTP2Client())
        session.keepSpareBytes(upTo: 4_096)
        let streams = (0..<500).map { client.open("GET", "/" + String(repeating: "a", count: $0)) }
        streams.forEach(client.cancel)
        let frames = client.output
        session.receive(frames.span, at: 0)
        #expect(!session.isOver)
        #expect(session.spareBytes <= 4_096)
        session.keepSpareBytes(upTo: 0)
        #expect(session.spareBytes == 0)
    }
}
