// The leader's response to a forwarded request, parsed once (http-api.md §9).
public import RastAPI
internal import RastHTTP
internal import RastJSON
public import RastKeyValue
public import RastWire

/// A complete HTTP response that the leader has written for a client of this node.
public struct ForwardedResponse: Sendable {
    public let bytes: ByteSlice
    public let body: ByteSlice
    public let status: Int
    /// The field `Rast-Revision`.
    public let revision: Revision?
    /// Why the leader has answered `503`; nil for other statuses.
    public let unavailability: ErrorCode?

    /// Returns nil if the bytes are no final HTTP response.
    public init?(_ bytes: ByteSlice) {
        let all = bytes.bytes
        let span = all.span.extracting(bytes.range)
        var parser = ResponseParser()
        guard case .head(let head)? = try? parser.parse(span, limits: HeadLimits()), !head.isInterim,
            !head.isVersion10
        else { return nil }
        self.bytes = bytes
        body = ByteSlice(all, bytes.range.dropFirst(head.count))
        status = head.status
        let number = head.fields.next(named: "rast-revision", after: 0, in: span)
        revision = unsignedInteger(number ?? 0..<0, in: span).map { Revision($0) }
        guard status == 503 else {
            unavailability = nil
            return
        }
        // The bodies of etcd's API have etcd's codes.
        let code =
            head.fields.value(named: "rast-error", in: span)
            ?? (try? Self.code(in: span.extracting(head.count..<span.count)))
        unavailability = code.flatMap { ErrorCode(rawValue: String(decoding: $0, as: UTF8.self)) }
    }

    /// The member `code` of a problem (RFC 9457).
    private static func code(in body: Span<UInt8>) throws(JSONSyntaxError) -> [UInt8] {
        var scanner = JSONScanner()
        var (code, isCode) = ([UInt8](), false)
        while true {
            switch try scanner.next(in: body) {
            case .name(let name): isCode = name.equals("code", in: body)
            case .string(let text) where isCode:
                text.append(from: body, to: &code)
                return code
            case .end: return code
            case .string, .number, .boolean, .null, .objectStart, .objectEnd, .arrayStart, .arrayEnd:
                isCode = false
            }
        }
    }
}
