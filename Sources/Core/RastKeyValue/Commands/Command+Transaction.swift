// Encodes transactions and range deletes as commands.
internal import RastJSON

extension Command {
    /// Appends a command that deletes all keys of a range at one revision.
    ///
    /// ```json
    /// {"at":123456,"deleteRange":{"start":"a/","end":"a0"}}
    /// ```
    /// Bounds that are not UTF-8 are `{"base64":"…"}`. A range without an upper bound has no `end`.
    public static func appendDelete(
        range: KeyRange, idempotencyKey: IdempotencyKey? = nil, at: ClusterTime, to out: inout [UInt8]
    ) {
        append(at: at, idempotencyKey, to: &out)
        out.append(literal: ",\"deleteRange\":{")
        append(range, to: &out)
        out.append(literal: "}}")
    }

    /// Appends a transaction.
    ///
    /// ```json
    /// {"at":123456,"txn":{"if":[{"key":"a","version":{"gt":2}}],"then":[{"put":{"key":"a","value":"x"}}]}}
    /// ```
    /// Empty parts are omitted. Bytes that are not UTF-8 are `{"base64":"…"}`.
    public static func append(
        _ transaction: Transaction, idempotencyKey: IdempotencyKey? = nil, at: ClusterTime,
        to out: inout [UInt8]
    ) {
        append(at: at, idempotencyKey, to: &out)
        out.append(literal: ",\"txn\":{")
        append(membersOf: transaction, to: &out)
        out.append(literal: "}}")
    }

    private static func append(membersOf transaction: Transaction, to out: inout [UInt8]) {
        let start = out.count
        if !transaction.comparisons.isEmpty {
            out.append(literal: "\"if\":[")
            out.append(separated: transaction.comparisons) { append($0, to: &$1) }
            out.append(UInt8(ascii: "]"))
        }
        append("\"then\":[", transaction.then, isFirst: out.count == start, to: &out)
        append("\"else\":[", transaction.otherwise, isFirst: out.count == start, to: &out)
    }

    private static func append(
        _ name: StaticString, _ steps: [Transaction.Step], isFirst: Bool, to out: inout [UInt8]
    ) {
        if steps.isEmpty { return }
        if !isFirst { out.append(UInt8(ascii: ",")) }
        out.append(literal: name)
        out.append(separated: steps) { append($0, to: &$1) }
        out.append(UInt8(ascii: "]"))
    }

    private static func append(_ step: Transaction.Step, to out: inout [UInt8]) {
        switch step {
        case .put(let key, let value, let contentType, let lifetime):
            appendPutOpening(
                after: "{", key: key.span, value: value.span, contentType: contentType.span, to: &out)
            append(lifetime, to: &out)
        case .get(let key):
            out.append(literal: "{\"get\":{\"key\":")
            out.append(jsonString: key.span)
        case .list(let prefix, let limit):
            out.append(literal: "{\"list\":{\"prefix\":")
            append(bytes: prefix, to: &out)
            out.append(",\"limit\":", UInt64(limit))
        case .delete(let key):
            out.append(literal: "{\"delete\":{\"key\":")
            out.append(jsonString: key.span)
        case .deleteAll(let prefix):
            out.append(literal: "{\"delete\":{\"prefix\":")
            append(bytes: prefix, to: &out)
        case .add(let key, let amount, let lifetime):
            out.append(literal: "{\"add\":{\"key\":")
            out.append(jsonString: key.span)
            out += ",\"by\":\"\(amount)\"".utf8
            append(lifetime, to: &out)
        case .update(let key, let value, let lifetime):
            out.append(literal: "{\"update\":{\"key\":")
            append(bytes: key, to: &out)
            if let value { append(value: value.span, to: &out) }
            if let lifetime { append(lifetime, to: &out) }
            if lifetime == nil { out.append(literal: ",\"keepsExpiry\":true") }
        case .setExpiry(let key, let lifetime):
            out.append(literal: "{\"setExpiry\":{\"key\":")
            out.append(jsonString: key.span)
            append(lifetime, to: &out)
        case .deleteRange(let range), .count(let range):
            out.append(literal: step.kind == .count ? "{\"count\":{" : "{\"deleteRange\":{")
            append(range, to: &out)
        case .select(let query):
            out.append(literal: "{\"select\":{")
            append(query, to: &out)
        case .nested(let transaction):
            out.append(literal: "{\"txn\":{")
            append(membersOf: transaction, to: &out)
        case .conditional(let key, let precondition, let step):
            out.append(literal: "{\"when\":{\"key\":")
            out.append(jsonString: key.span)
            append(precondition, to: &out)
            out.append(literal: ",\"then\":")
            append(step, to: &out)
        case .withPrevious(let step):
            out.append(literal: "{\"previous\":")
            append(step, to: &out)
            return out.append(UInt8(ascii: "}"))
        }
        out.append(literal: "}}")
    }

    private static func append(_ comparison: Comparison, to out: inout [UInt8]) {
        if let range = comparison.range {
            out.append(literal: "{\"range\":{")
            append(range, to: &out)
            out.append(UInt8(ascii: "}"))
        } else {
            out.append(literal: "{\"key\":")
            out.append(jsonString: comparison.key.span)
        }
        switch comparison.subject {
        case .exists(let exists):
            out.append(literal: ",\"exists\":")
            out.append(literal: exists ? "true" : "false")
        case .number(.lease, let bounds):
            // A string, because a JSON number does not carry 63 bits exactly.
            append(name: "lease", bounds, to: &out) {
                $1.append(UInt8(ascii: "\""))
                $1.append(decimal: $0)
                $1.append(UInt8(ascii: "\""))
            }
        case .number(let number, let bounds):
            append(name: number.rawValue, bounds, to: &out) { $1.append(decimal: $0) }
        case .value(let bounds):
            append(name: "value", bounds, to: &out) { append(bytes: $0, to: &$1) }
        case .counter(let bounds):
            append(name: "counter", bounds, to: &out) { $1.append(contentsOf: "\"\($0)\"".utf8) }
        }
        out.append(UInt8(ascii: "}"))
    }

    private static func append<Operand>(
        name: String, _ bounds: [Comparison.Bound<Operand>], to out: inout [UInt8],
        _ append: (Operand, inout [UInt8]) -> Void
    ) {
        out.append(literal: ",\"")
        out.append(contentsOf: name.utf8)
        out.append(literal: "\":{")
        for (index, bound) in bounds.enumerated() {
            out.append(literal: index > 0 ? ",\"" : "\"")
            out.append(contentsOf: bound.relation.rawValue.utf8)
            out.append(literal: "\":")
            append(bound.operand, &out)
        }
        out.append(UInt8(ascii: "}"))
    }

    /// A string, or an object with base64 where the bytes are not UTF-8.
    public static func append(bytes: Span<UInt8>, countMax: Int = .max, to out: inout [UInt8]) {
        if out.append(jsonString: bytes, countMax: countMax) { return }
        out.append(literal: "{\"base64\":\"")
        out.append(base64: bytes)
        out.append(literal: "\"}")
    }

    /// Texts with many escapes are Base64 too, so that an entry is not much larger than its request.
    static func append(bytes: [UInt8], to out: inout [UInt8]) {
        append(bytes: bytes.span, countMax: 64 + bytes.count + bytes.count / 3, to: &out)
    }
}
