// Frames the parts of a stream: in chunks, or in HTTP/1.0 until the connection ends (RFC 9112 §6.3, §7.1).
internal import RastHTTP
internal import RastIO

extension Connection {
    /// Whether the end of the connection ends the stream that is being sent, because HTTP/1.0 has no chunks.
    ///
    /// (The parser has the head until the next one begins, and none does before the end of a stream.)
    var isCloseDelimited: Bool { incoming.parser.head.isVersion10 }

    /// Appends a part of a stream.
    mutating func appendChunk(_ part: [UInt8]) {
        if isCloseDelimited {
            outbound.bytes += part
        } else {
            MessageWriter.appendChunk(part.span, to: &outbound.bytes)
        }
    }

    mutating func appendLastChunk() {
        if !isCloseDelimited { MessageWriter.appendLastChunk(to: &outbound.bytes) }
    }

    /// Appends an event that other watchers send, too.
    mutating func append(_ large: LargeEvent) {
        let chunk = large.chunk ?? []
        if isCloseDelimited {
            outbound.append(chunk, MessageWriter.data(ofChunk: chunk))
        } else {
            outbound.append(reference: chunk)
        }
        load.largeEvents.append(large)
    }
}
