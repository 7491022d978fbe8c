// One line of the audit log: who asked for which keys, and the result. It has no place for a value.
internal import RastJSON
internal import RastKeyValue

/// A request of a client. Parts that are nil are omitted.
public struct AuditRecord: Sendable {
    public var time: String
    public var address: String
    public var method: [UInt8]
    /// Without the query.
    public var path: [UInt8]
    /// Nil if the client left before the response. A write may have been applied.
    public var status: Int?
    public var tokenName: String?
    public var certificateName: String?
    /// Names the key or the range.
    public var subject: Permission?
    /// The conditions and operations of a transaction.
    public var operations: [Permission] = []

    public init(time: String, address: String, method: [UInt8], path: [UInt8], status: Int?) {
        self.time = time
        self.address = address
        self.method = method
        self.path = path
        self.status = status
    }

    /// One JSON object and a line feed.
    public var line: [UInt8] {
        var out = Array("{".utf8)
        out.reserveCapacity(256)
        out.append("time", Array(time.utf8))
        out.append("token", tokenName.map { Array($0.utf8) })
        out.append("certificate", certificateName.map { Array($0.utf8) })
        out.append("address", Array(address.utf8))
        out.append("method", method)
        out.append("path", path)
        if let subject { out.append(keysOf: subject) }
        for (index, operation) in operations.enumerated() {
            out.append(literal: index == 0 ? ",\"operations\":[{" : ",{")
            out.append(keysOf: operation)
            out.append(literal: index == operations.count - 1 ? "}]" : "}")
        }
        if let status { out.append(contentsOf: ",\"status\":\(status)".utf8) }
        out.append("result", Array(result.utf8))
        out.append(literal: "}\n")
        return out
    }

    private var result: String {
        switch status {
        case nil, 504: "unknown"
        // etcd's API has one status for timeouts and for refusals without a leader.
        case 503 where path.starts(with: "/v3".utf8): "unknown"
        case 307: "redirected"
        case 401, 403: "denied"
        case let status?: status < 400 ? "ok" : "failed"
        }
    }
}

extension [UInt8] {
    /// Appends a member of an object. Bytes that are not UTF-8 become replacement characters.
    fileprivate mutating func append(_ name: StaticString, _ text: [UInt8]?) {
        guard let text else { return }
        append(literal: last == UInt8(ascii: "{") ? "\"" : ",\"")
        append(literal: name)
        append(literal: "\":")
        let valid = isUTF8(text.span) ? text : Array(String(decoding: text, as: UTF8.self).utf8)
        append(jsonString: valid.span)
    }

    fileprivate mutating func append(keysOf permission: Permission) {
        let use: Permission.KeyUse
        switch permission {
        case .anyToken, .leases, .admin: return
        case .key(let key, let keyUse):
            append("key", key)
            use = keyUse
        case .prefix(let prefix, let keyUse):
            append("prefix", prefix)
            use = keyUse
        case .range(let range, let keyUse):
            append("start", range.start)
            append("end", range.end)
            use = keyUse
        }
        append("access", Array(use.rawValue.utf8))
    }
}
