// Encodes replies that are stored under idempotency keys (http-api.md §6).
internal import RastJSON

extension Reply {
    /// Appends a reply of a kind that is stored, as JSON.
    ///
    /// ```json
    /// {"written":{"created":true,"revision":7,"createdRevision":7,"version":1}}
    /// {"deleted":{"count":1,"revision":8}}
    /// {"conditionFailed":{"current":5}}
    /// {"transacted":{"succeeded":true,"revision":9,"results":[{"put":{…}},{"got":{}},{"deleted":3}]}}
    /// {"transacted":{"succeeded":true,"revision":9}}
    /// {"granted":{"lease":"7","ttl":30000}}
    /// {"leaseExists":true}
    /// {"leaseNotFound":true}
    /// {"leaseNotFound":{"then":1}}
    /// {"keyNotFound":{"then":0,"setExpiry":true}}
    /// {"revoked":{"lease":"7","count":3,"revision":9}}
    /// {"reverted":[9,2,1,1,["lock"]]}
    /// ```
    func append(to out: inout [UInt8]) {
        switch self {
        case .written(let created, let revision, let createdRevision, let version):
            out.append(
                literal: created ? "{\"written\":{\"created\":true" : "{\"written\":{\"created\":false")
            out.append(",\"revision\":", revision.rawValue)
            out.append(",\"createdRevision\":", createdRevision.rawValue)
            out.append(",\"version\":", version)
            out.append(literal: "}}")
        case .deleted(let count, let revision):
            out.append("{\"deleted\":{\"count\":", UInt64(count))
            out.append(",\"revision\":", revision.rawValue)
            out.append(literal: "}}")
        case .conditionFailed(let current?):
            out.append("{\"conditionFailed\":{\"current\":", current.rawValue)
            out.append(literal: "}}")
        case .conditionFailed(nil): out.append(literal: "{\"conditionFailed\":{}}")
        case .transacted(let reply): reply.append(to: &out)
        case .reverted(let reply): reply.append(to: &out)
        case .granted(let lease, let ttl):
            out.append("{\"granted\":{\"lease\":\"", lease)
            out.append("\",\"ttl\":", ttl)
            out.append(literal: "}}")
        case .leaseExists: out.append(literal: "{\"leaseExists\":true}")
        case .leaseNotFound(nil): out.append(literal: "{\"leaseNotFound\":true}")
        case .leaseNotFound(let position?):
            position.append(after: "{\"leaseNotFound\":", to: &out)
        case .failed(.keyNotFound, let position?): position.append(after: "{\"keyNotFound\":", to: &out)
        case .revoked(let lease, let deleted, let revision):
            out.append("{\"revoked\":{\"lease\":\"", lease)
            out.append("\",\"count\":", UInt64(deleted))
            out.append(",\"revision\":", revision.rawValue)
            out.append(literal: "}}")
        case .tooManyKeys, .leaseFull, .answerTooLarge, .replayed, .keyReused, .superseded, .keysFull,
            .leaseForbidden, .tooLargeToKeep, .largeRepliesFull,
            .tokenRefused, .undoRefused, .failed, .none, .malformed:
            preconditionFailure("a reply that is never stored")
        }
    }
}

extension Transaction.OperationPosition {
    /// Appends a reply that has only this position. A put has no member for its kind.
    fileprivate func append(after opening: StaticString, to out: inout [UInt8]) {
        out.append(literal: opening)
        out.append(isThen ? "{\"then\":" : "{\"else\":", UInt64(number))
        if kind == .add { out.append(literal: ",\"add\":true") }
        if kind == .setExpiry { out.append(literal: ",\"setExpiry\":true") }
        out.append(literal: "}}")
    }
}

extension TransactionReply {
    /// Appends the reply as JSON.
    ///
    /// - Precondition: it is the reply to a write with an idempotency key.
    public func append(to out: inout [UInt8]) {
        out.append(literal: "{\"transacted\":{\"succeeded\":")
        out.append(literal: succeeded ? "true" : "false")
        out.append(",\"revision\":", revision.rawValue)
        if hasDroppedResults { return out.append(literal: "}}") }
        out.append(literal: ",\"results\":[")
        out.append(separated: results) { $0.append(to: &$1) }
        out.append(literal: "]}}")
    }
}

extension TransactionReply.Result {
    fileprivate func append(to out: inout [UInt8]) {
        switch self {
        case .put(let record):
            out.append(literal: "{\"put\":")
            out.append(kept: record, isComplete: false)
        case .expirySet(let record):
            out.append(literal: "{\"expirySet\":")
            out.append(kept: record, isComplete: false)
        case .got(let record?):
            out.append(literal: "{\"got\":")
            out.append(kept: record, isComplete: true)
        case .got(nil): out.append(literal: "{\"got\":{}")
        case .listed(let records, let isMore):
            out.append(literal: isMore ? "{\"more\":true,\"listed\":[" : "{\"more\":false,\"listed\":[")
            out.append(kept: Array(records))
        case .deleted(let count): out.append("{\"deleted\":", UInt64(count))
        case .added(let record):
            out.append(literal: "{\"added\":")
            out.append(kept: record, isComplete: true)
        case .counted(let count): out.append("{\"counted\":", UInt64(count))
        case .withPrevious(let result, let records):
            result.append(to: &out)
            out.removeLast()
            out.append(literal: ",\"previous\":[")
            out.append(kept: records)
        case .selected, .nested: preconditionFailure("a result that is never stored")
        }
        out.append(UInt8(ascii: "}"))
    }
}

extension [UInt8] {
    /// Appends the elements of an array, and its end.
    fileprivate mutating func append(kept records: [Record]) {
        append(separated: records) { $1.append(kept: $0, isComplete: true) }
        append(UInt8(ascii: "]"))
    }

    /// Appends a record. Responses to puts have no value, type and expiry, so these are omitted.
    fileprivate mutating func append(kept record: Record, isComplete: Bool) {
        append(literal: "{\"key\":")
        record.withKey { Command.append(bytes: $0, to: &self) }
        if isComplete { record.withValue { Command.append(value: $0, to: &self) } }
        if record.contentTypeCount > 0, isComplete {
            append(literal: ",\"type\":")
            record.withContentType { append(jsonString: $0) }
        }
        append(",\"revision\":", record.revision.rawValue)
        append(",\"createdRevision\":", record.createdRevision.rawValue)
        append(",\"version\":", record.version)
        if isComplete, record.lease != 0 {
            append(",\"lease\":\"", record.lease)
            append(UInt8(ascii: "\""))
        } else if isComplete, let end = record.expiry.end {
            append(",\"end\":", end.milliseconds)
        }
        append(UInt8(ascii: "}"))
    }
}
