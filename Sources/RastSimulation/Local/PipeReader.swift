// Reads a node's responses as a client does: heads, bodies, and the members of JSON objects.
public import RastHTTP
internal import RastJSON

/// A response, as far as it has arrived.
public struct ReceivedResponse {
    fileprivate let head: ResponseHead
    fileprivate let headBytes: [UInt8]
    public var body: [UInt8] = []

    public var status: Int { head.status }
    public var text: String { String(decoding: body, as: UTF8.self) }

    /// The value of a field. The name must be lowercase.
    public func field(_ name: StaticString) -> String? {
        head.fields.value(named: name, in: headBytes.span).map { String(decoding: $0, as: UTF8.self) }
    }

    /// The digits in a field, such as a revision or an entity tag.
    func number(_ name: StaticString) -> UInt64? {
        head.fields.value(named: name, in: headBytes.span)?.reduce(0) {
            (0x30...0x39).contains($1) ? 10 * $0 + UInt64($1 - 0x30) : $0
        }
    }
}

/// Finds responses in the bytes of a connection. It cannot read the response to a HEAD.
public struct PipeReader {
    public var bytes: [UInt8] = []
    /// A response whose body is not complete.
    public var partial: ReceivedResponse?
    private var parser = ResponseParser()
    private var decoder = BodyDecoder(.none, bodyBytesMax: 0)

    public init() {}

    /// The next complete response; nil if more bytes are needed.
    public mutating func next() throws(MessageError) -> ReceivedResponse? {
        let all = bytes
        var offset = 0
        defer { bytes.removeFirst(offset) }
        if partial == nil {
            guard case .head(let head) = try parser.parse(all.span, limits: HeadLimits()) else { return nil }
            partial = ReceivedResponse(head: head, headBytes: Array(all[..<head.count]))
            decoder = BodyDecoder(head.framing, bodyBytesMax: 1 << 40)
            offset = head.count
        }
        while true {
            switch try decoder.next(all.span, at: &offset) {
            case .data(let range): partial?.body += all[range]
            case .needMore: return nil
            case .complete: return partial.take()
            }
        }
    }
}

/// The strings and numbers of a JSON object, and of the objects directly in it. Invalid text has none.
struct JSONMembers {
    private let bytes: [UInt8]
    private var members: [(parent: JSONString?, name: JSONString, value: JSONToken)] = []

    init(_ bytes: [UInt8]) {
        self.bytes = bytes
        var scanner = JSONScanner()
        var (parent, name, depth) = (JSONString?.none, JSONString?.none, 0)
        while let token = try? scanner.next(in: bytes.span) {
            switch token {
            case .name(let text): name = text
            case .objectStart, .arrayStart:
                depth += 1
                if depth == 2 { parent = name }
            case .objectEnd, .arrayEnd: depth -= 1
            case .string, .number:
                if let name, depth <= 2 { members.append((depth == 2 ? parent : nil, name, token)) }
            case .boolean, .null: continue
            case .end: return
            }
        }
        members = []
    }

    func bytes(_ name: StaticString, in parent: StaticString? = nil) -> [UInt8]? {
        let span = bytes.span
        for member in members where member.name.equals(name, in: span) {
            if let parent {
                guard member.parent?.equals(parent, in: span) == true else { continue }
            } else if member.parent != nil {
                continue
            }
            if case .number(let range) = member.value { return Array(bytes[range]) }
            var value: [UInt8] = []
            if case .string(let text) = member.value { text.append(from: span, to: &value) }
            return value
        }
        return nil
    }

    func text(_ name: StaticString, in parent: StaticString? = nil) -> String? {
        bytes(name, in: parent).map { String(decoding: $0, as: UTF8.self) }
    }

    /// A number, also one in a string.
    func number(_ name: StaticString, in parent: StaticString? = nil) -> UInt64? {
        bytes(name, in: parent).flatMap { unsignedInteger($0.indices, in: $0.span) }
    }

    func decoded(base64 name: StaticString, in parent: StaticString? = nil) -> [UInt8]? {
        guard let text = bytes(name, in: parent) else { return nil }
        var decoded: [UInt8] = []
        return decoded.append(base64Decoding: text.span) ? decoded : nil
    }
}
