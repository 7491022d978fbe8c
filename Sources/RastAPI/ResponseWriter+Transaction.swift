// Writes responses to transactions and range deletes (Interface §2).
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
        case .put(let record):
            append(literal: "{\"put\":{\"key\":")
            record.withKey { append(jsonString: $0) }
            append(literal: ",\"revision\":")
            append(decimal: record.revision.rawValue)
            append(literal: ",\"createdRevision\":")
            append(decimal: record.createdRevision.rawValue)
            append(literal: ",\"version\":")
            append(decimal: record.version)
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
        case .deleted(let count):
            append(literal: "{\"delete\":{\"deleted\":")
            append(decimal: UInt64(count))
            append(literal: "}}")
        }
    }
}
