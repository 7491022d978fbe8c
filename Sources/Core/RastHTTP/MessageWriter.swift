// Writes the heads of requests and responses, chunks and dates (RFC 9112 §3, §4, §7.1; RFC 9110 §5.6.7).

/// Writes messages to a buffer. Field values must not have control characters.
public enum MessageWriter {
    /// The size of the longest status line.
    @inlinable public static var statusLineBytesMax: Int { 64 }

    /// Writes the status line. The most frequent ones take a single copy.
    @inlinable @inline(__always)
    public static func writeStatusLine(_ status: Int, to out: inout BufferWriter) {
        if status == 200 { return out.write("HTTP/1.1 200 OK\r\n") }
        if status == 201 { return out.write("HTTP/1.1 201 Created\r\n") }
        out.write("HTTP/1.1 ")
        out.write(decimal: UInt64(status))
        out.write(byte: 0x20)
        out.write(title(of: status))
        out.write("\r\n")
    }

    /// Appends a request line with a Host field. The target must be visible ASCII.
    public static func appendRequestLine(
        _ method: StaticString, target: Span<UInt8>, host: Span<UInt8>, to out: inout [UInt8]
    ) {
        out.add(method)
        out.append(0x20)
        out.add(bytes: target)
        out.add(" HTTP/1.1\r\nHost: ")
        out.add(bytes: host)
        out.add("\r\n")
    }

    /// Appends a field whose value is a literal.
    @inlinable public static func appendField(
        _ name: StaticString, _ value: StaticString, to out: inout [UInt8]
    ) {
        out.add(name)
        out.add(": ")
        out.add(value)
        out.add("\r\n")
    }

    /// Appends a field.
    @inlinable public static func appendField(
        _ name: StaticString, _ value: Span<UInt8>, to out: inout [UInt8]
    ) {
        out.add(name)
        out.add(": ")
        out.add(bytes: value)
        out.add("\r\n")
    }

    /// Appends a field whose value is a number.
    @inlinable public static func appendField(_ name: StaticString, _ value: Int, to out: inout [UInt8]) {
        out.add(name)
        out.add(": ")
        out.add(decimal: value)
        out.add("\r\n")
    }

    /// Appends the empty line that ends a head.
    @inlinable public static func appendEnd(to out: inout [UInt8]) { out.add("\r\n") }

    /// Appends a chunk. An empty one is omitted, because it would end the body.
    public static func appendChunk(_ body: Span<UInt8>, to out: inout [UInt8]) {
        guard body.count > 0 else { return }
        appendChunkSize(body.count, to: &out)
        out.add(bytes: body)
        out.add("\r\n")
    }

    /// Appends the line before a chunk of this many bytes, at least one. A line's end must follow them.
    public static func appendChunkSize(_ count: Int, to out: inout [UInt8]) {
        var shift = (63 - count.leadingZeroBitCount) & ~3
        while shift >= 0 {
            let digit = UInt8(truncatingIfNeeded: count >> shift) & 0xF
            out.append(digit < 10 ? UInt8(ascii: "0") + digit : UInt8(ascii: "a") + digit - 10)
            shift -= 4
        }
        out.add("\r\n")
    }

    /// Appends the last chunk. It must not be sent after a stream has failed.
    public static func appendLastChunk(to out: inout [UInt8]) { out.add("0\r\n\r\n") }

    /// Appends `HTTP/1.1 100 Continue`, which asks the client for the body.
    public static func appendContinue(to out: inout [UInt8]) { out.add("HTTP/1.1 100 Continue\r\n\r\n") }

    /// The reason phrase of a status (RFC 9110 §15), for status lines and the titles of problem objects.
    public static func title(of status: Int) -> StaticString {
        switch status {
        case 100: "Continue"
        case 200: "OK"
        case 201: "Created"
        case 204: "No Content"
        case 304: "Not Modified"
        case 307: "Temporary Redirect"
        case 400: "Bad Request"
        case 401: "Unauthorized"
        case 403: "Forbidden"
        case 404: "Not Found"
        case 405: "Method Not Allowed"
        case 408: "Request Timeout"
        case 409: "Conflict"
        case 410: "Gone"
        case 411: "Length Required"
        case 412: "Precondition Failed"
        case 413: "Content Too Large"
        case 414: "URI Too Long"
        case 415: "Unsupported Media Type"
        case 417: "Expectation Failed"
        case 422: "Unprocessable Content"
        case 423: "Locked"
        case 429: "Too Many Requests"
        case 431: "Request Header Fields Too Large"
        case 500: "Internal Server Error"
        case 501: "Not Implemented"
        case 503: "Service Unavailable"
        case 504: "Gateway Timeout"
        case 505: "HTTP Version Not Supported"
        case 507: "Insufficient Storage"
        default: "Status"
        }
    }
}

extension [UInt8] {
    @inlinable @inline(__always) mutating func add(_ literal: StaticString) {
        append(capacity: literal.utf8CodeUnitCount) { $0.write(literal) }
    }

    @inlinable @inline(__always) mutating func add(bytes: Span<UInt8>) {
        append(capacity: bytes.count) { $0.write(bytes: bytes) }
    }

    /// Adds a number that is not negative.
    @usableFromInline mutating func add(decimal: Int) {
        append(capacity: 20) { $0.write(decimal: UInt64(truncatingIfNeeded: decimal)) }
    }
}
