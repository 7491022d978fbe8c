// Writes responses to transactions and range deletes (Interface §2).
internal import RastHTTP
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    /// `200` with the result of each operation in the branch that was taken.
    public func append(_ reply: TransactionReply, to out: inout [UInt8]) {
        var body: [UInt8] = []
        body.reserveCapacity(reply.answerBytes)
        body.append(literal: reply.succeeded ? "{\"succeeded\":true" : "{\"succeeded\":false")
        body.append(literal: ",\"revision\":")
        body.append(decimal: reply.revision.rawValue)
        body.append(literal: ",\"results\":[")
        for (index, result) in reply.results.enumerated() {
            if index > 0 { body.append(UInt8(ascii: ",")) }
            body.append(result, now: reply.at)
        }
        body.append(literal: "]}\n")
        append(object: body, revision: reply.revision, to: &out)
    }

    /// The response to a request that ``Request/isReadingWrite``. `key` is empty for a range.
    func append(single reply: TransactionReply, key: Span<UInt8>, to out: inout [UInt8]) {
        let written = reply.results.first?.written
        var body = Array("{".utf8)
        if written == nil {
            if !key.isEmpty {
                body.append(literal: "\"key\":")
                body.append(jsonString: key)
                body.append(UInt8(ascii: ","))
            }
            body.append(text: "\"revision\":\(reply.revision),")
        }
        for result in reply.results { body.append(membersOf: result, isOneKey: !key.isEmpty, now: reply.at) }
        body.append(literal: "}\n")
        MessageWriter.appendStatusLine(written?.version == 1 ? 201 : 200, to: &out)
        begin("Cache-Control: no-store\r\nContent-Type: application/json\r\n", to: &out)
        if let written { out.append(text: "ETag: \"\(written.revision)\"\r\n") }
        field("Rast-Revision: ", reply.revision.rawValue, to: &out)
        end(body.span, to: &out)
    }

    /// `200` with the number of deleted keys.
    public func appendDeleted(count: UInt64, revision: Revision, to out: inout [UInt8]) {
        var body: [UInt8] = []
        body.append(literal: "{\"deleted\":")
        body.append(decimal: count)
        body.append(literal: ",\"revision\":")
        body.append(decimal: revision.rawValue)
        body.append(literal: "}\n")
        append(object: body, revision: revision, to: &out)
    }

    func append(object body: [UInt8], revision: Revision, to out: inout [UInt8]) {
        begin(ResponseWriter.object, to: &out)
        field("Rast-Revision: ", revision.rawValue, to: &out)
        end(body.span, to: &out)
    }
}

extension [UInt8] {
    fileprivate mutating func append(_ result: TransactionReply.Result, now: ClusterTime) {
        switch result {
        case .put, .added, .deleted, .withPrevious:
            append(literal: result.opening)
            append(membersOf: result, isOneKey: false, now: now)
            append(literal: "}}")
        case .got(let record?):
            append(literal: "{\"get\":")
            append(record: record, now: now)
            append(UInt8(ascii: "}"))
        case .got(nil): append(literal: "{\"get\":null}")
        case .listed(let records, let isMore):
            append(literal: "{\"list\":{\"count\":")
            append(decimal: UInt64(records.count))
            append(literal: ",\"entries\":[")
            var isFirst = true
            records.visit { record in
                if !isFirst { append(UInt8(ascii: ",")) }
                isFirst = false
                append(record: record, now: now)
            }
            append(literal: isMore ? "],\"more\":true}}" : "],\"more\":false}}")
        case .counted(let count): append(text: "{\"count\":{\"count\":\(count)}}")
        // Only etcd's API has these operations.
        case .selected, .nested: append(literal: "{}")
        }
    }

    /// Appends the members of a write's result. In a transaction, a deletion has an array of previous
    /// records.
    fileprivate mutating func append(
        membersOf result: TransactionReply.Result, isOneKey: Bool, now: ClusterTime
    ) {
        switch result {
        case .put(let record), .added(let record):
            append(literal: "\"key\":")
            append(keyOf: record)
            if case .added = result {
                append(literal: ",\"value\":")
                record.withValue { append(bytes: $0) }
            }
            append(literal: ",\"revision\":")
            append(decimal: record.revision.rawValue)
            append(literal: ",\"createdRevision\":")
            append(decimal: record.createdRevision.rawValue)
            append(literal: ",\"version\":")
            append(decimal: record.version)
        case .deleted(let count):
            append(literal: "\"deleted\":")
            append(decimal: UInt64(count))
        case .withPrevious(let write, let records):
            append(membersOf: write, isOneKey: isOneKey, now: now)
            let isArray = !isOneKey && write.written == nil
            append(literal: isArray ? ",\"previous\":[" : ",\"previous\":")
            for (index, record) in records.enumerated() {
                if index > 0 { append(UInt8(ascii: ",")) }
                append(record: record, now: now)
            }
            append(literal: isArray ? "]" : records.isEmpty ? "null" : "")
        case .got, .listed, .counted, .selected, .nested: return
        }
    }
}

extension TransactionReply.Result {
    /// The new record of a write.
    fileprivate var written: Record? {
        switch self {
        case .put(let record), .added(let record): record
        case .withPrevious(let write, _): write.written
        case .got, .listed, .deleted, .counted, .selected, .nested: nil
        }
    }

    /// The beginning of a write's result.
    fileprivate var opening: StaticString {
        switch self {
        case .put: "{\"put\":{"
        case .added: "{\"add\":{"
        case .withPrevious(let write, _): write.opening
        case .got, .listed, .deleted, .counted, .selected, .nested: "{\"delete\":{"
        }
    }
}
