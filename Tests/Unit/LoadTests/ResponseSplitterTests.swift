// Pipelined responses that arrive in parts of every size.
import RastLoad
import Testing

@Suite("Response splitter")
struct ResponseSplitterTests {
    private static let responses = [
        "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n\r\n",
        "HTTP/1.1 503 Service Unavailable\r\nContent-Length: 20\r\n\r\n" + #"{"code":"no_leader"}"#,
        "HTTP/1.1 204 No Content\r\n\r\n",
        "HTTP/1.1 404 Not Found\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n"
            + "8\r\n{\"code\":\r\n7\r\n\"gone\"}\r\n0\r\n\r\n",
    ]

    @Test("the size of the parts changes no status, error code or end of the connection")
    func parts() throws {
        let bytes = Array(Self.responses.joined().utf8)
        for size in 1...bytes.count {
            var splitter = ResponseSplitter()
            var found: [String] = []
            for start in stride(from: 0, to: bytes.count, by: size) {
                let part = Array(bytes[start...].prefix(size))
                var offset = 0
                while let status = try splitter.next(part.span, at: &offset) {
                    let code = String(decoding: splitter.errorCode, as: UTF8.self)
                    found.append("\(status) \(code) \(splitter.keepsAlive)")
                }
            }
            #expect(found == ["200  true", "503 no_leader true", "204  true", "404 gone false"], "\(size)")
        }
    }
}
