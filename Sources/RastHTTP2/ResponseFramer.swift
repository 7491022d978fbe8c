// Sends a response that was written in the syntax of HTTP/1.1 as the frames of a stream (decision 30).
internal import RastHTTP

/// The position in one response.
///
/// gRPC always has the status 200. A written response with that status ends with the trailer of success. Any
/// other one has no body, and its fields have gRPC's status.
public struct ResponseFramer {
    private enum ResponsePart {
        case head
        case body(bytesLeft: Int)
        case chunks(BodyDecoder)
        case complete
    }

    public let id: Int32
    private let isHead: Bool
    private let isGRPC: Bool
    private var part = ResponsePart.head

    private static let grpcType = Array("content-type: application/grpc\r\n".utf8)

    public init(_ id: Int32, isHead: Bool = false, isGRPC: Bool = false) {
        self.id = id
        self.isHead = isHead
        self.isGRPC = isGRPC
    }

    public var isComplete: Bool { if case .complete = part { true } else { false } }

    /// Sends the next bytes of the response, with at most `bytesMax` of its body. A head must be complete.
    ///
    /// - Returns: the number of bytes that were used; nil if the stream has ended.
    public mutating func send(_ bytes: Span<UInt8>, bytesMax: Int, on session: HTTP2Session) -> Int? {
        var offset = 0
        while offset < bytes.count {
            guard let window = session.window(of: id) else { return nil }
            let count = min(min(bytes.count, bytesMax) - offset, min(window, session.allowance))
            switch part {
            case .head:
                guard let count = sendHead(bytes.extracting(droppingFirst: offset), session) else {
                    return nil
                }
                offset += count
            case .body where count <= 0, .chunks where count <= 0: return offset
            case .body(let left):
                let data = bytes.extracting(offset..<offset + min(count, left))
                session.send(data, on: id, isLast: data.count == left && !isGRPC)
                offset += data.count
                part = .body(bytesLeft: left - data.count)
                if data.count == left { complete(session) }
            case .chunks(var decoder):
                let output = try? decoder.next(bytes.extracting(first: offset + count), at: &offset)
                part = .chunks(decoder)
                switch output {
                case .data(let range): session.send(bytes.extracting(range), on: id, isLast: false)
                case .needMore: continue
                case .complete:
                    if !isGRPC { session.send(Span(), on: id, isLast: true) }
                    complete(session)
                case nil: return nil
                }
            case .complete: return nil
            }
        }
        return offset
    }

    private mutating func sendHead(_ bytes: Span<UInt8>, _ session: HTTP2Session) -> Int? {
        guard session.written.read(response: bytes) else { return nil }
        let (status, count) = (session.written.status, session.written.count)
        if status < 200 {
            session.sendWritten(status: status, in: bytes, on: id, isLast: false)
        } else if isGRPC, status != 200 {
            session.sendWritten(status: 200, in: bytes, on: id, isLast: true)
            endCall(session)
        } else {
            part =
                switch session.written.framing {
                case _ where isHead, .none, .length(0): .complete
                case .length(let count): .body(bytesLeft: count)
                case .chunked: .chunks(BodyDecoder(.chunked, bodyBytesMax: .max))
                }
            guard isGRPC else {
                session.sendWritten(status: status, in: bytes, on: id, isLast: isComplete)
                return count
            }
            session.sendGRPCHead(on: id)
            if isComplete { complete(session) }
        }
        return count
    }

    private mutating func complete(_ session: HTTP2Session) {
        part = .complete
        guard isGRPC else { return }
        session.sendGRPCSuccess(on: id)
        endCall(session)
    }

    /// The client's half may still be open (RFC 9113 §8.1).
    private mutating func endCall(_ session: HTTP2Session) {
        part = .complete
        session.reset(id, .none)
    }

    private mutating func endCall(status: Int?, _ lines: [UInt8], _ session: HTTP2Session) {
        session.written.read(lines: lines.span)
        session.sendWritten(status: status, in: lines.span, on: id, isLast: true)
        endCall(session)
    }

    /// Ends the stream before its response or its request is complete.
    ///
    /// `status` has the fields of gRPC's status. It must be nil if only a part of a message was sent.
    public mutating func cutOff(status: [UInt8]?, on session: HTTP2Session) {
        guard session.window(of: id) != nil else { return }
        switch (part, isGRPC ? status : nil) {
        case (.complete, _): session.reset(id, .none)
        case (.head, let status?):
            endCall(status: 200, Self.grpcType + status, session)
        case (.chunks, let status?): endCall(status: nil, status, session)
        // etcd's clients resume their watches after this code, and not after CANCEL.
        case (.head, nil), (.chunks, nil), (.body, _): session.reset(id, .internalError)
        }
    }
}
