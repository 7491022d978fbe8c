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
        JSONWriter.line {
            $0.field("time", time)
            $0.field("token", tokenName)
            $0.field("certificate", certificateName)
            $0.field("address", address)
            $0.field("method", utf8: method)
            $0.field("path", utf8: path)
            subject?.write(to: &$0)
            if !operations.isEmpty { $0.objects("operations", operations) { $1.write(to: &$0) } }
            $0.field("status", status)
            $0.field("result", result)
        }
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

extension Permission {
    fileprivate func write(to json: inout JSONWriter) {
        switch self {
        case .anyToken, .leases, .admin: return
        case .key(let key, let use):
            json.field("key", utf8: key)
            json.field("access", use.rawValue)
        case .prefix(let prefix, let use):
            json.field("prefix", utf8: prefix)
            json.field("access", use.rawValue)
        case .range(let range, let use):
            json.field("start", utf8: range.start)
            json.field("end", utf8: range.end)
            json.field("access", use.rawValue)
        }
    }
}
