// Errors as the status of a gRPC call.
internal import RastHTTP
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

    /// The fields `grpc-status` and `grpc-message`, as lines.
    public var grpcFields: [UInt8] {
        var lines: [UInt8] = []
        lines.append("grpc-status: ", code.rawValue)
        lines.append(literal: "\r\ngrpc-message: ")
        // Clients limit the size of fields, and a text can quote a request.
        let bytes = text.utf8.prefix(1 << 10)
        for (offset, byte) in bytes.enumerated() {
            let isInnerSpace = byte == 0x20 && offset > 0 && offset < bytes.count - 1
            if isInnerSpace || (0x21...0x7E).contains(byte) && byte != UInt8(ascii: "%") {
                lines.append(byte)
            } else {
                lines += "%\(byte < 16 ? "0" : "")\(String(byte, radix: 16, uppercase: true))".utf8
            }
        }
        lines.append(literal: "\r\n")
        return lines
    }
}

extension ResponseWriter {
    /// The status of HTTP is for metrics, logs and a node that has forwarded the call. The client gets 200.
    func append(grpc error: EtcdError, cause: ErrorCode?, to out: inout [UInt8]) {
        MessageWriter.appendStatusLine(error.code.status, to: &out)
        begin("Content-Type: application/grpc\r\n", to: &out)
        if let cause { out.append(text: "Rast-Error: \(cause.rawValue)\r\n") }
        out += error.grpcFields
        end(bodyBytes: 0, to: &out)
    }
}
