// Errors as the status of a gRPC call.
public import RastHTTP
internal import RastJSON

extension EtcdError {
    public static let deadlineExceeded = EtcdError(.deadlineExceeded, "context deadline exceeded")
    /// The client may continue on any node.
    public static let interrupted = EtcdError(.unavailable, "etcdserver: the node has ended the call")

    /// gRPC has errors of its own for a message that is too large to be read, and for an unknown method.
    public init(grpc refusal: Refusal) {
        switch refusal.code {
        case .noLeader: self = .noLeader
        case .shuttingDown: self.init(.unavailable, "etcdserver: server stopped")
        case .tooLarge, .headTooLarge: self.init(.resourceExhausted, "grpc: \(refusal.detail)")
        case .noRoute, .noMethod, .methodNotAllowed: self.init(.unimplemented, refusal.detail)
        default: self.init(refusal)
        }
    }

    /// The status in a response that the leader has written for a forwarded call; nil if it has none.
    public init?(grpc fields: Fields, in bytes: Span<UInt8>) {
        guard let number = fields.next(named: "grpc-status", after: 0, in: bytes) else { return nil }
        var text: [UInt8] = []
        if let message = fields.next(named: "grpc-message", after: 0, in: bytes) {
            _ = try? appendDecoded(message, in: bytes, plusIsSpace: false, to: &text)
        }
        let code = unsignedInteger(number, in: bytes).flatMap(RPCCode.init)
        self.init(code ?? .unknown, String(decoding: text, as: UTF8.self))
    }

    /// The value of the field `grpc-message`.
    public var grpcMessage: [UInt8] {
        // Clients limit the size of fields, and a text can quote a request.
        var bytes = Array(text.utf8.prefix(1 << 10))[...].drop { $0 == 0x20 }
        // A field's value must not begin or end with a space (RFC 9113 §8.2.1).
        while bytes.last == 0x20 { bytes.removeLast() }
        return percentEncoded(bytes) { (0x20...0x7E).contains($0) && $0 != UInt8(ascii: "%") }
    }
}

extension ResponseWriter {
    /// The response to the node that has forwarded the call.
    func append(grpc error: EtcdError, cause: ErrorCode?, to out: inout [UInt8]) -> Int {
        let status = begin(error.code.status, "Content-Type: application/grpc\r\n", to: &out)
        if let cause { out.append(text: "Rast-Error: \(cause.rawValue)\r\n") }
        field("grpc-status: ", error.code.rawValue, to: &out)
        out += "grpc-message: ".utf8 + error.grpcMessage + "\r\n".utf8
        end(bodyBytes: 0, to: &out)
        return status
    }
}
