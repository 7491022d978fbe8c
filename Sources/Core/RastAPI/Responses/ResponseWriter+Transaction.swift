// Writes responses to transactions and range deletes (http-api.md §2).
internal import RastHTTP
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    /// `200` with the result of each operation in the branch that was taken.
    @discardableResult
    public func append(_ reply: TransactionReply, to out: inout [UInt8]) -> Int {
        append(object: PartedText(reply).joined, revision: reply.revision, to: &out)
    }

    /// The response to a request for keys that runs as a transaction. `key` is empty for a range.
    func append(single reply: TransactionReply, key: Span<UInt8>, to out: inout [UInt8]) -> Int {
        let status = appendHead(ofSingle: reply, to: &out)
        let body = PartedText(single: reply, key: key).joined
        end(body.span, to: &out)
        return status
    }

    /// The response of `appendReply`, in parts.
    public func parts(of reply: Reply, key: Span<UInt8>, route: Route, storeRevision: Revision) -> HTTPParts {
        if case .replayed(let first, let revision) = reply {
            var again = self
            again.isReplay = true
            return again.parts(of: first, key: key, route: route, storeRevision: revision)
        }
        guard case .transacted(let transaction) = reply, !transaction.hasDroppedResults else {
            return HTTPParts {
                appendReply(reply, key: key, route: route, storeRevision: storeRevision, to: &$0)
            }
        }
        if key.isEmpty, route != .list {
            return parts(object: PartedText(transaction), revision: transaction.revision)
        }
        return parts(PartedText(single: transaction, key: key)) { appendHead(ofSingle: transaction, to: &$0) }
    }

    private func appendHead(ofSingle reply: TransactionReply, to out: inout [UInt8]) -> Int {
        let written = reply.results.first?.written
        let status = begin(written?.version == 1 ? 201 : 200, Self.object, to: &out)
        if let written { out.append(text: "ETag: \"\(written.revision)\"\r\n") }
        field("Rast-Revision: ", reply.revision.rawValue, to: &out)
        return status
    }

    /// `200` with the number of deleted keys.
    @discardableResult
    public func appendDeleted(count: UInt64, revision: Revision, to out: inout [UInt8]) -> Int {
        let body = JSONWriter.line {
            $0.field("deleted", count)
            $0.field("revision", revision.rawValue)
        }
        return append(object: body, revision: revision, to: &out)
    }

    func append(object body: [UInt8], revision: Revision, to out: inout [UInt8]) -> Int {
        let status = begin(200, Self.object, to: &out)
        field("Rast-Revision: ", revision.rawValue, to: &out)
        end(body.span, to: &out)
        return status
    }

    /// `200` with a JSON object.
    public func parts(object body: PartedText, revision: Revision?) -> HTTPParts {
        parts(body, fields: Self.object, revision: revision)
    }
}

extension PartedText {
    fileprivate init(_ reply: TransactionReply) {
        self.init()
        bytes.reserveCapacity(min(reply.answerBytes, 128 * (1 + reply.results.count)))
        bytes.append(literal: reply.succeeded ? "{\"succeeded\":true" : "{\"succeeded\":false")
        bytes.append(",\"revision\":", reply.revision.rawValue)
        bytes.append(literal: ",\"results\":[")
        let results = reply.results
        results.span.forEachInPlace { index, result in
            if index > 0 { bytes.append(UInt8(ascii: ",")) }
            append(result, now: reply.at)
        }
        bytes.append(literal: "]}\n")
    }

    fileprivate init(single reply: TransactionReply, key: Span<UInt8>) {
        self.init(Array("{".utf8))
        if reply.results.first?.written == nil {
            if !key.isEmpty {
                bytes.append(literal: "\"key\":")
                bytes.append(jsonString: key)
                bytes.append(UInt8(ascii: ","))
            }
            bytes.append(text: "\"revision\":\(reply.revision),")
        }
        for result in reply.results { append(membersOf: result, isOneKey: !key.isEmpty, now: reply.at) }
        bytes.append(literal: "}\n")
    }

    private mutating func append(_ records: [Record], now: ClusterTime) {
        append(records: records) { $1.append(record: $0, now: now) }
    }

    private mutating func append(_ result: TransactionReply.Result, now: ClusterTime) {
        switch result {
        case .put, .added, .expirySet, .deleted, .withPrevious:
            bytes.append(literal: result.opening)
            append(membersOf: result, isOneKey: false, now: now)
            bytes.append(literal: "}}")
        case .got(let record?):
            bytes.append(literal: "{\"get\":")
            append([record], now: now)
            bytes.append(UInt8(ascii: "}"))
        case .got(nil): bytes.append(literal: "{\"get\":null}")
        case .listed(let listed, let isMore):
            bytes.append("{\"list\":{\"count\":", UInt64(listed.count))
            bytes.append(literal: ",\"entries\":[")
            // The list itself would keep all other keys of its tree alive.
            var records: [Record] = []
            records.reserveCapacity(listed.count)
            listed.visit { records.append($0) }
            append(records, now: now)
            bytes.append(literal: isMore ? "],\"more\":true}}" : "],\"more\":false}}")
        case .counted(let count): bytes.append(text: "{\"count\":{\"count\":\(count)}}")
        // Only etcd's API has these operations.
        case .selected, .nested: bytes.append(literal: "{}")
        }
    }

    /// Appends the members of a write's result. In a transaction, a deletion has an array of previous
    /// records.
    private mutating func append(membersOf result: TransactionReply.Result, isOneKey: Bool, now: ClusterTime)
    {
        switch result {
        case .put(let record), .added(let record), .expirySet(let record):
            bytes.append(literal: "\"key\":")
            bytes.append(keyOf: record)
            if case .added = result {
                bytes.append(literal: ",\"value\":")
                record.withValue { bytes.append(bytes: $0) }
            }
            bytes.append(",\"revision\":", record.revision.rawValue)
            bytes.append(",\"createdRevision\":", record.createdRevision.rawValue)
            bytes.append(",\"version\":", record.version)
        case .deleted(let count):
            bytes.append("\"deleted\":", UInt64(count))
        case .withPrevious(let write, let records):
            append(membersOf: write, isOneKey: isOneKey, now: now)
            let isArray = !isOneKey && write.written == nil
            bytes.append(literal: isArray ? ",\"previous\":[" : ",\"previous\":")
            append(records, now: now)
            bytes.append(literal: isArray ? "]" : records.isEmpty ? "null" : "")
        case .got, .listed, .counted, .selected, .nested: return
        }
    }
}

extension TransactionReply.Result {
    /// The new record of a write.
    fileprivate var written: Record? {
        switch self {
        case .put(let record), .added(let record), .expirySet(let record): record
        case .withPrevious(let write, _): write.written
        case .got, .listed, .deleted, .counted, .selected, .nested: nil
        }
    }

    /// The beginning of a write's result.
    fileprivate var opening: StaticString {
        switch self {
        case .put: "{\"put\":{"
        case .added: "{\"add\":{"
        case .expirySet: "{\"expire\":{"
        case .withPrevious(let write, _): write.opening
        case .got, .listed, .deleted, .counted, .selected, .nested: "{\"delete\":{"
        }
    }
}

extension Transaction.OperationPosition {
    /// The operation, as a JSON pointer (RFC 6901): `/then/3/put`.
    var text: String {
        let name =
            switch kind {
            case .put: "put"
            case .get: "get"
            case .add: "add"
            case .setExpiry: "expire"
            case .count: "count"
            case .list: "list"
            case .delete, .deleteAll: "delete"
            }
        return "/\(isThen ? "then" : "else")/\(number)/\(name)"
    }

    /// The pointer to the lease of a put.
    var leasePointer: String { text + "/lease" }

    /// The pointer to the keys that are written.
    var keysPointer: String {
        switch kind {
        case .put, .delete, .add, .setExpiry: text + "/key"
        case .deleteAll: text + "/prefix"
        case .get, .list, .count: text
        }
    }
}

extension Refusal {
    /// The same error, with its position in the request.
    func at(_ position: String?, if isTransaction: Bool) -> Refusal {
        guard isTransaction, let position, let first = detail.first else { return self }
        return Refusal(status, code, "At \(position): \(first.lowercased())\(detail.dropFirst())")
    }
}

extension ResponseWriter {
    /// `422`: too many keys would change, or would be attached to the lease. `count` says how many (rule 23).
    func appendTooMany(_ refusal: Refusal, count: Int, _ revision: Revision, to out: inout [UInt8]) -> Int {
        appendProblem(refusal, storeRevision: revision, to: &out) { $0.field("count", count) }
    }
}
