// Begins responses whose length is not known: in chunks, or until the connection ends (RFC 9112 §6.3).
internal import RastHTTP
internal import RastJSON

extension ResponseWriter {
    /// As ``begin(_:to:)`` for a stream. HTTP/1.0 has no chunks, so the connection must end after it.
    func beginStream(_ first: StaticString, to out: inout [UInt8]) {
        let writer = options.isVersion10 ? ResponseWriter(commonFields, options.closing, now: now) : self
        writer.begin(first, to: &out)
    }

    /// Ends the head of a stream.
    func endStreamHead(to out: inout [UInt8]) {
        out.append(literal: options.isVersion10 ? "\r\n" : "Transfer-Encoding: chunked\r\n\r\n")
    }
}
