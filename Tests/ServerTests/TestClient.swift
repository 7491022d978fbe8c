// An HTTP client that sends exactly the given bytes, also invalid ones.
import Glibc
import RastHTTP
import RastNetwork
import Testing

struct Response {
    let status: Int
    /// The status line and the fields, as received.
    let head: String
    let content: [UInt8]

    var text: String { String(decoding: content, as: UTF8.self) }
    func has(_ field: String) -> Bool { head.lowercased().contains("\r\n\(field.lowercased())") }
}

/// A blocking connection. Everything on it times out after 30 seconds.
final class TestClient {
    private let socket: Int32
    private var bytes: [UInt8] = []
    /// The open stream: the decoded bytes that were not read.
    private var decoder: BodyDecoder?
    private var streamed: [UInt8] = []
    /// Lines that ``ask(_:_:_:_:)`` adds to each head.
    var commonFields = ""

    init(_ port: UInt16, receiveBufferBytes: Int32? = nil) throws {
        socket = Glibc.socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        var time = timeval(tv_sec: 30, tv_usec: 0)
        setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &time, socklen_t(MemoryLayout<timeval>.size))
        setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, &time, socklen_t(MemoryLayout<timeval>.size))
        // Bodies are sent at once, without waiting for the acknowledgement of the head.
        var yes: Int32 = 1
        setsockopt(socket, Int32(IPPROTO_TCP), TCP_NODELAY, &yes, socklen_t(MemoryLayout<Int32>.size))
        if var size = receiveBufferBytes {
            setsockopt(socket, SOL_SOCKET, SO_RCVBUF, &size, socklen_t(MemoryLayout<Int32>.size))
        }
        guard Sockets.connect(socket, "127.0.0.1", port) else {
            throw TestError(description: "connect: errno \(errno)")
        }
    }

    deinit { close(socket) }

    func send(_ text: String) throws { try send(Array(text.utf8)) }

    func send(_ bytes: [UInt8]) throws {
        if try sendSome(bytes) < bytes.count { throw TestError(description: "the connection takes no more") }
    }

    /// Sends until the other end takes no more. Answers the number of bytes.
    func sendSome(_ bytes: [UInt8]) throws -> Int {
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes {
                Glibc.send(
                    socket, $0.baseAddress.map { $0 + done }, $0.count - done, Int32(MSG_NOSIGNAL))
            }
            if count <= 0 { return done }
            done += count
        }
        return done
    }

    func endSending() { shutdown(socket, Int32(SHUT_WR)) }

    /// Sends a request with a body, and reads the response.
    func ask(
        _ method: String, _ target: String, _ content: [UInt8]? = nil, _ fields: String = ""
    ) throws -> Response {
        let length = content.map { "Content-Length: \($0.count)\r\n" } ?? ""
        try send("\(method) \(target) HTTP/1.1\r\nHost: localhost\r\n\(commonFields)\(fields)\(length)\r\n")
        if let content { try send(content) }
        return try response(isHead: method == "HEAD")
    }

    /// The next response, which may be an interim one.
    func response(isHead: Bool = false) throws -> Response {
        let end = Array("\r\n\r\n".utf8)
        while bytes.firstRange(of: end) == nil { try receive() }
        guard let mark = bytes.firstRange(of: end) else { throw TestError(description: "no head") }
        let head = String(decoding: bytes[..<mark.upperBound], as: UTF8.self)
        let status = Int(head.split(separator: " ")[1]) ?? 0
        var length = 0
        for line in head.split(separator: "\r\n") where line.hasPrefix("Content-Length: ") {
            length = Int(line.dropFirst(16)) ?? 0
        }
        if isHead || status < 200 || status == 204 || status == 304 { length = 0 }
        let total = mark.upperBound + length
        while bytes.count < total { try receive() }
        let content = Array(bytes[mark.upperBound..<total])
        bytes.removeFirst(total)
        return Response(status: status, head: head, content: content)
    }

    /// The next response, which is chunked. `pause` is called before each further read.
    func streamed(pause: () -> Void = {}) throws -> Response {
        let head = try response()
        guard head.has("Transfer-Encoding: chunked") else {
            throw TestError(description: "no stream: \(head)")
        }
        var decoder = BodyDecoder(.chunked, bodyBytesMax: .max)
        var content: [UInt8] = []
        var offset = 0
        while true {
            let held = bytes
            let step = try decoder.next(held.span, at: &offset)
            switch step {
            case .data(let range): content += bytes[range]
            case .needMore:
                bytes.removeFirst(offset)
                offset = 0
                pause()
                try receive()
            case .complete:
                bytes.removeFirst(offset)
                return Response(status: head.status, head: head.head, content: content)
            }
        }
    }

    /// Requests a stream, and reads its head, or the complete response if it is no stream.
    func open(_ target: String, _ fields: String = "") throws -> Response {
        try send("GET \(target) HTTP/1.1\r\nHost: localhost\r\n\(fields)\r\n")
        return try streamHead()
    }

    /// Reads the head of a stream, or the complete response if it is no stream.
    func streamHead() throws -> Response {
        let head = try response()
        guard head.has("Transfer-Encoding: chunked") else { return head }
        decoder = BodyDecoder(.chunked, bodyBytesMax: .max)
        return head
    }

    /// The next line of the open stream; nil if it was cut off. (A stream of events has no end.)
    func line() throws -> String? {
        var searched = 0
        while true {
            if let end = streamed[searched...].firstIndex(of: 0x0A) {
                let line = String(decoding: streamed[..<end], as: UTF8.self)
                streamed.removeFirst(end + 1)
                return line
            }
            searched = streamed.count
            guard try decode() else { return nil }
        }
    }

    /// Decodes the received bytes, and waits for more if there are none. Answers false if the connection is
    /// closed.
    private func decode() throws -> Bool {
        guard var decoder = self.decoder else { throw TestError(description: "no stream is open") }
        var offset = 0
        let held = bytes
        while true {
            switch try decoder.next(held.span, at: &offset) {
            case .data(let range):
                streamed += held[range]
                continue
            case .complete: throw TestError(description: "the stream ended as if it were whole")
            case .needMore: break
            }
            break
        }
        self.decoder = decoder
        bytes.removeFirst(offset)
        if offset > 0 { return true }
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        let count = recv(socket, &chunk, chunk.count, 0)
        if count < 0, errno != ECONNRESET { throw TestError(description: "no event: errno \(errno)") }
        if count > 0 { bytes.append(contentsOf: chunk[..<count]) }
        return count > 0
    }

    /// The next line that is not in a chunk.
    func plainLine() throws -> String {
        while true {
            if let end = bytes.firstIndex(of: 0x0A) {
                let line = String(decoding: bytes[..<end], as: UTF8.self)
                bytes.removeFirst(end + 1)
                return line
            }
            try receive()
        }
    }

    /// Everything until the other end closes the connection; nil if it is reset.
    func untilClosed() -> [UInt8]? {
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        while true {
            let count = recv(socket, &chunk, chunk.count, 0)
            if count < 0 { return nil }
            if count == 0 { return bytes }
            bytes.append(contentsOf: chunk[..<count])
        }
    }

    /// The status of a response that has begun to arrive; nil if there is none. The connection may be closed.
    func statusSoFar() -> Int? {
        var chunk = [UInt8](repeating: 0, count: 4_096)
        let count = recv(socket, &chunk, chunk.count, Int32(MSG_DONTWAIT))
        if count > 0 { bytes.append(contentsOf: chunk[..<count]) }
        let words = String(decoding: bytes.prefix(64), as: UTF8.self).split(separator: " ")
        return words.count > 1 ? Int(words[1]) : nil
    }

    /// Whether bytes have arrived that were not read.
    var hasInput: Bool {
        var byte: UInt8 = 0
        return recv(socket, &byte, 1, Int32(MSG_PEEK | MSG_DONTWAIT)) > 0
    }

    /// Whether the other end closes without sending anything more.
    func isClosed() -> Bool {
        var byte: UInt8 = 0
        return bytes.isEmpty && recv(socket, &byte, 1, 0) == 0
    }

    private func receive() throws {
        var chunk = [UInt8](repeating: 0, count: 64 << 10)
        let count = recv(socket, &chunk, chunk.count, 0)
        if count == 0 { throw TestError(description: "closed after \(bytes.count) bytes of a response") }
        if count < 0 { throw TestError(description: "no answer: errno \(errno)") }
        bytes.append(contentsOf: chunk[..<count])
    }
}

/// Repeats a check until it succeeds, for a minute at most.
func until(_ isTrue: () throws -> Bool) throws {
    let deadline = monotonicNanoseconds() + 60_000_000_000
    while try !isTrue() {
        try #require(monotonicNanoseconds() < deadline, "what was waited for does not come")
        usleep(5_000)
    }
}
