// An HTTP client that sends exactly the given bytes, also invalid ones.
import RastHTTP

package struct Response {
    package let status: Int
    /// The status line and the fields, as received.
    package let head: String
    package let content: [UInt8]

    package var text: String { String(decoding: content, as: UTF8.self) }
    package func has(_ field: String) -> Bool { head.lowercased().contains("\r\n\(field.lowercased())") }

    package func field(_ name: String) -> String? {
        head.split(separator: "\r\n").first { $0.hasPrefix("\(name): ") }.map {
            String($0.dropFirst(name.count + 2))
        }
    }
}

/// A blocking connection, over a socket or in memory. Everything on it times out after 30 seconds.
package final class TestClient {
    private let wire: any TestWire
    private var bytes: [UInt8] = []
    /// The open stream: the decoded bytes that were not read.
    private var decoder: BodyDecoder?
    private var streamed: [UInt8] = []
    /// Lines that ``ask(_:_:_:_:)`` adds to each head.
    package var commonFields = ""

    package init(over wire: any TestWire) { self.wire = wire }

    package convenience init(_ port: UInt16, receiveBufferBytes: Int32? = nil) throws {
        self.init(over: try SocketWire(port, receiveBufferBytes: receiveBufferBytes))
    }

    package func send(_ text: String) throws { try send(Array(text.utf8)) }

    package func send(_ bytes: [UInt8]) throws {
        if try sendSome(bytes) < bytes.count { throw Unexpected("the connection takes no more") }
    }

    /// Sends until the other end takes no more. Answers the number of bytes.
    package func sendSome(_ bytes: [UInt8]) throws -> Int { wire.send(bytes) }

    package func endSending() { wire.endSending() }

    /// Sends a request with a body, and reads the response.
    package func ask(
        _ method: String, _ target: String, _ content: [UInt8]? = nil, _ fields: String = ""
    ) throws -> Response {
        let length = content.map { "Content-Length: \($0.count)\r\n" } ?? ""
        try send("\(method) \(target) HTTP/1.1\r\nHost: localhost\r\n\(commonFields)\(fields)\(length)\r\n")
        if let content { try send(content) }
        return try response(isHead: method == "HEAD")
    }

    /// Sends a `GET`, and does not wait for the response.
    package func begin(_ target: String, _ fields: String = "") throws {
        try send("GET \(target) HTTP/1.1\r\nHost: localhost\r\n\(fields)\r\n")
    }

    /// The next response, which may be an interim one.
    package func response(isHead: Bool = false) throws -> Response {
        let end = Array("\r\n\r\n".utf8)
        while bytes.firstRange(of: end) == nil { try receive() }
        guard let mark = bytes.firstRange(of: end) else { throw Unexpected("no head") }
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
    package func streamed(pause: () -> Void = {}) throws -> Response {
        let head = try response()
        guard head.has("Transfer-Encoding: chunked") else {
            throw Unexpected("no stream: \(head)")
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
    package func open(_ target: String, _ fields: String = "") throws -> Response {
        try begin(target, fields)
        return try streamHead()
    }

    /// Reads the head of a stream, or the complete response if it is no stream.
    package func streamHead() throws -> Response {
        let head = try response()
        guard head.has("Transfer-Encoding: chunked") else { return head }
        decoder = BodyDecoder(.chunked, bodyBytesMax: .max)
        return head
    }

    /// The next line of the open stream; nil if it was cut off. (A stream of events has no end.)
    package func line() throws -> String? {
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
        guard var decoder = self.decoder else { throw Unexpected("no stream is open") }
        var offset = 0
        let held = bytes
        while true {
            switch try decoder.next(held.span, at: &offset) {
            case .data(let range):
                streamed += held[range]
                continue
            case .complete: throw Unexpected("the stream ended as if it were whole")
            case .needMore: break
            }
            break
        }
        self.decoder = decoder
        bytes.removeFirst(offset)
        if offset > 0 { return true }
        switch wire.receive(upTo: 64 << 10, waits: true) {
        case .bytes(let chunk):
            bytes += chunk
            return true
        case .closed, .reset: return false
        case .nothing: throw Unexpected("no event in time")
        }
    }

    /// The next line that is not in a chunk.
    package func plainLine() throws -> String {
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
    package func untilClosed() -> [UInt8]? {
        while true {
            switch wire.receive(upTo: 64 << 10, waits: true) {
            case .bytes(let chunk): bytes += chunk
            case .closed: return bytes
            case .reset, .nothing: return nil
            }
        }
    }

    /// The status of a response that has begun to arrive; nil if there is none. The connection may be closed.
    package func statusSoFar() -> Int? {
        if case .bytes(let chunk) = wire.receive(upTo: 4_096, waits: false) { bytes += chunk }
        let words = String(decoding: bytes.prefix(64), as: UTF8.self).split(separator: " ")
        return words.count > 1 ? Int(words[1]) : nil
    }

    /// Whether bytes have arrived that were not read.
    package var hasInput: Bool { wire.hasInput }

    /// Whether the other end closes without sending anything more.
    package func isClosed() -> Bool { bytes.isEmpty && wire.receive(upTo: 1, waits: true) == .closed }

    private func receive() throws {
        let arrival = wire.receive(upTo: 64 << 10, waits: true)
        guard case .bytes(let chunk) = arrival else {
            throw Unexpected("\(arrival) after \(bytes.count) bytes of a response")
        }
        bytes += chunk
    }
}
