// Finds the responses of a connection in the generator's shared receive buffer.
public import RastHTTP

/// Splits the bytes of one connection into responses.
///
/// It copies only an incomplete head, and the first KiB of an error's body, which has the error code.
public struct ResponseSplitter: Sendable {
    private var parser = ResponseParser()
    private var partialHead: [UInt8] = []
    /// Nil between responses.
    private var decoder: BodyDecoder?
    private var status = 0
    private var errorBody: [UInt8] = []
    /// Whether the connection stays open after the last response.
    public private(set) var keepsAlive = true

    private static let errorBytesMax = 1 << 10

    public init() {}

    /// Returns the status of the next complete response, and advances `offset` past the consumed bytes. Nil
    /// means that all bytes are consumed.
    public mutating func next(_ bytes: Span<UInt8>, at offset: inout Int) throws(MessageError) -> Int? {
        while true {
            switch try decoder?.next(bytes, at: &offset) {
            case nil:
                guard let head = try nextHead(bytes, at: &offset) else { return nil }
                if head.isInterim { continue }
                (status, keepsAlive) = (head.status, head.keepAlive)
                decoder = BodyDecoder(head.framing, bodyBytesMax: .max)
                if !errorBody.isEmpty { errorBody = [] }
            case .data(let range):
                guard status >= 300 else { continue }
                for at in range.prefix(Self.errorBytesMax - errorBody.count) { errorBody.append(bytes[at]) }
            case .needMore: return nil
            case .complete:
                decoder = nil
                return status
            }
        }
    }

    /// The `code` in the problem details of the last response; empty if there is none.
    public var errorCode: [UInt8] {
        let name = Array("\"code\":\"".utf8)
        guard let start = errorBody.indices.first(where: { errorBody[$0...].starts(with: name) }) else {
            return []
        }
        return Array(errorBody[(start + name.count)...].prefix { $0 != UInt8(ascii: "\"") })
    }

    private mutating func nextHead(
        _ bytes: Span<UInt8>, at offset: inout Int
    ) throws(MessageError) -> ResponseHead? {
        guard offset < bytes.count else { return nil }
        let rest = bytes.extracting(offset..<bytes.count)
        if partialHead.isEmpty, case .head(let head) = try parser.parse(rest, limits: HeadLimits()) {
            offset += head.count
            return head
        }
        let joined = rest.withUnsafeBufferPointer { [partialHead] in partialHead + $0 }
        guard case .head(let head) = try parser.parse(joined.span, limits: HeadLimits()) else {
            (partialHead, offset) = (joined, bytes.count)
            return nil
        }
        offset += head.count - partialHead.count
        partialHead = []
        return head
    }
}
