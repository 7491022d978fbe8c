// TLS in a SwiftNIO pipeline, by the OpenSSL sessions that the server and the command line use.
internal import NIOCore
internal import RastTLS

/// The failure of a TLS connection.
struct TLSFailure: Error, CustomStringConvertible {
    let description: String
    /// Whether another attempt with the same certificates would fail too.
    let isRejection: Bool
}

/// The client's side of TLS. Writes wait for the handshake, so an unverified server receives none of them.
final class TLSLayer: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = IOData
    typealias OutboundOut = ByteBuffer

    private let session: TLSSession
    private let buffers = TLSBuffers()
    private var isEstablished = false
    private var plaintext = ByteBuffer()

    private static let recordBytes = 16 << 10

    init(_ session: TLSSession) {
        self.session = session
        session.use(buffers)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if case .byteBuffer(let bytes) = unwrapOutboundIn(data) { plaintext.writeImmutableBuffer(bytes) }
        // No caller waits for a write: the response or its absence is the result.
        promise?.succeed()
    }

    func flush(context: ChannelHandlerContext) { send(context) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        unwrapInboundIn(data).withUnsafeReadableBytes { buffers.received += $0 }
        if !isEstablished { send(context) }
        while isEstablished {
            var bytes = context.channel.allocator.buffer(capacity: Self.recordBytes)
            switch bytes.withUnsafeMutableWritableBytes(session.read) {
            case .bytes(let count):
                bytes.moveWriterIndex(forwardBy: count)
                context.fireChannelRead(wrapInboundOut(bytes))
                if !session.mayHaveMore { return sendRecords(context) }
            case .blocked: return sendRecords(context)
            case .ended: return context.close(promise: nil)
            case .broken: return fail(context)
            }
        }
    }

    func close(context: ChannelHandlerContext, mode: CloseMode, promise: EventLoopPromise<Void>?) {
        session.sendCloseNotify()
        sendRecords(context)
        context.close(mode: mode, promise: promise)
    }

    private func send(_ context: ChannelHandlerContext) {
        if !isEstablished {
            switch session.handshake() {
            case .done: isEstablished = true
            case .wantsRead, .wantsWrite: return sendRecords(context)
            case .failed: return fail(context)
            }
        }
        while plaintext.readableBytes > 0 {
            guard case .bytes(let count) = plaintext.withUnsafeReadableBytes(session.write) else {
                return fail(context)
            }
            plaintext.moveReaderIndex(forwardBy: count)
        }
        plaintext = ByteBuffer()
        sendRecords(context)
    }

    private func sendRecords(_ context: ChannelHandlerContext) {
        if buffers.unsent.isEmpty { return }
        let records = ByteBuffer(bytes: buffers.unsent)
        buffers.unsent = []
        context.writeAndFlush(wrapOutboundOut(records), promise: nil)
    }

    private func fail(_ context: ChannelHandlerContext) {
        // After the handshake, the server may have received the request, unless it refused our certificate.
        let isRejection = isEstablished ? session.isOwnCertificateRefused : session.isRejected
        context.fireErrorCaught(
            TLSFailure(description: session.failure ?? "TLS failed", isRejection: isRejection))
    }
}
