// The list workload's requests and responses in the format of the HTTP API, and the expected body of each
// page.
internal import RastAPI
internal import RastHTTP
internal import RastJSON
internal import RastKeyValue

/// The state of a paged list. Each page may come from another node.
struct ListTraversal {
    let limit: Int
    let isReverse: Bool
    /// The last key that was listed.
    var last: [UInt8]?
    /// The cursor of the next page.
    var cursor: [UInt8]?
}

/// The body of a received page.
struct ReceivedPage {
    var revision = Revision.empty
    var keys: [[UInt8]] = []
    var next: [UInt8]?

    /// Parses an HTTP response; nil if it is not a valid page.
    init?(_ response: [UInt8]) {
        let end = Array("\r\n\r\n".utf8)
        guard response.starts(with: Array("HTTP/1.1 200 ".utf8)),
            let position = response.indices.first(where: { response[$0...].starts(with: end) })
        else { return nil }
        guard (try? read(Array(response[(position + end.count)...]))) != nil else { return nil }
    }

    private mutating func read(_ body: [UInt8]) throws(JSONSyntaxError) {
        let bytes = body.span
        var scanner = JSONScanner()
        var name: JSONString?
        var depth = 0
        while true {
            switch try scanner.next(in: bytes) {
            case .objectStart, .arrayStart: depth += 1
            case .objectEnd, .arrayEnd: depth -= 1
            case .name(let text): name = text
            case .number(let range):
                if depth == 1, name?.equals("revision", in: bytes) == true {
                    revision = Revision(unsignedInteger(range, in: bytes) ?? 0)
                }
            case .string(let text):
                var value: [UInt8] = []
                text.append(from: bytes, to: &value)
                if depth == 1, name?.equals("next", in: bytes) == true { next = value }
                if depth == 3, name?.equals("key", in: bytes) == true { keys.append(value) }
            case .boolean, .null: continue
            case .end: return
            }
        }
    }
}

extension ListTraversal {
    static let prefix = Array("~list/".utf8)
    static let keysCount = 20

    static func key(_ number: Int) -> [UInt8] { prefix + Array("\(number / 10)\(number % 10)".utf8) }

    /// The HTTP response of a node with this store; nil if the request is rejected.
    func answer(from store: Store) -> [UInt8]? {
        var text = Array("GET /kv?prefix=~list/&limit=\(limit)\(isReverse ? "&reverse" : "")".utf8)
        if let cursor { text += Array("&cursor=".utf8) + cursor }
        text += Array(" HTTP/1.1\r\nHost: a\r\n\r\n".utf8)
        var parser = RequestParser()
        var scratch: [UInt8] = []
        guard case .head(let head)? = try? parser.parse(text.span, limits: HeadLimits()),
            let request = try? Request(head, in: text.span, limits: RequestLimits(), scratch: &scratch),
            let listing = request.listing
        else { return nil }
        var out: [UInt8] = []
        ResponseWriter(CommonFields(node: 1), ResponseOptions(head)).appendPage(listing, of: store, to: &out)
        return out
    }

    /// Compares a page with the keys that existed at its revision. Returns the difference; nil if there is
    /// none.
    func problem(with page: ReceivedPage, of listKeys: [[UInt8]]) -> String? {
        var left = isReverse ? Array(listKeys.reversed()) : listKeys
        if let last {
            left.removeAll { key in
                isReverse ? !key.lexicographicallyPrecedes(last) : !last.lexicographicallyPrecedes(key)
            }
        }
        func text(_ keys: [[UInt8]]) -> String {
            keys.map { String(decoding: $0.dropFirst(Self.prefix.count), as: UTF8.self) }
                .joined(separator: " ")
        }
        let wanted = Array(left.prefix(limit))
        guard page.keys == wanted else {
            return "a page at revision \(page.revision) has \(text(page.keys)), not \(text(wanted))"
        }
        guard (page.next != nil) == (left.count > limit) else {
            return "a page at revision \(page.revision) \(page.next == nil ? "ends" : " continues") wrongly"
        }
        return nil
    }
}
