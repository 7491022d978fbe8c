// Names the failed operation of a transaction in an error (http-api.md §5).
internal import RastJSON
internal import RastKeyValue

extension Transaction.OperationPosition {
    /// The operation, as a JSON pointer (RFC 6901): `/then/3/put`.
    var text: String {
        let name =
            switch kind {
            case .put: "put"
            case .get: "get"
            case .add: "add"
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
        case .put, .delete, .add: text + "/key"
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
    func appendTooMany(_ refusal: Refusal, count: Int, _ revision: Revision, to out: inout [UInt8]) {
        appendProblem(refusal, storeRevision: revision, to: &out) { $0.field("count", count) }
    }
}
