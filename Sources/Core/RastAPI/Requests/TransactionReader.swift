// Parses the body of POST /txn, and names the position of errors (http-api.md §1, §2).
internal import RastJSON
public import RastKeyValue

extension Transaction {
    /// Parses a transaction from the body of a request.
    ///
    /// - Parameters:
    ///   - body: the complete body.
    ///   - valueBytesMax: the maximum size of a value.
    /// - Throws: an error that says what is wrong, and where: a byte, or a path such as `/then/3/put/key`.
    public init(reading body: Span<UInt8>, valueBytesMax: Int) throws(Refusal) {
        var reader = TransactionReader(valueBytesMax: valueBytesMax)
        self = try reader.read(body)
    }
}

/// Parses a transaction, and keeps track of the position for error messages.
struct TransactionReader {
    var scanner = JSONScanner()
    /// The offset of the text in the body.
    private var start = 0
    let valueBytesMax: Int
    /// The path to the value that is being parsed.
    private var path: [PathComponent] = []

    /// It holds no reference, because each member of each operation adds and removes one.
    enum PathComponent {
        case name(StaticString)
        case index(Int)
    }

    init(valueBytesMax: Int) { self.valueBytesMax = valueBytesMax }

    mutating func read(_ body: Span<UInt8>) throws(Refusal) -> Transaction {
        var transaction = Transaction()
        var seen = SeenNames()
        try begin(body)
        try expectObject(body, #"{"if":[…],"then":[…],"else":[…]}"#)
        while let name = try nextName(body, of: ["if", "then", "else"], &seen) {
            switch name {
            case 0:
                let most = Transaction.operationsMax
                transaction.comparisons = try elements(body, atMost: most, "\(most) conditions") {
                    reader throws(Refusal) in try reader.comparison(body)
                }
            case 1: transaction.then = try steps(body, besides: transaction.otherwise.count)
            default: transaction.otherwise = try steps(body, besides: transaction.then.count)
            }
        }
        // The scanner throws if anything follows the object.
        _ = try next(body)
        try check(transaction.then, "then")
        try check(transaction.otherwise, "else")
        return transaction
    }

    /// Parses the operations of a branch. The other branch already has `others`.
    private mutating func steps(
        _ body: Span<UInt8>, besides others: Int
    ) throws(Refusal) -> [Transaction.Step] {
        let most = Transaction.operationsMax
        return try elements(body, atMost: most - others, "\(most) operations in all") {
            reader throws(Refusal) in try reader.step(body)
        }
    }

    private mutating func check(_ steps: [Transaction.Step], _ branch: StaticString) throws(Refusal) {
        guard let index = Transaction.conflict(in: steps) else { return }
        path = [.name(branch), .index(index)]
        switch steps[index].kind {
        case .put: path += [.name("put"), .name("key")]
        case .delete: path += [.name("delete"), .name("key")]
        case .deleteAll: path += [.name("delete"), .name("prefix")]
        case .add: path += [.name("add"), .name("key")]
        case .setExpiry: path += [.name("expire"), .name("key")]
        case .get, .list, .count: break
        }
        throw bad("an earlier operation writes the same key", .duplicateKey)
    }

    // MARK: Parts that the rest is made of

    /// Finds the beginning of the text.
    mutating func begin(_ body: Span<UInt8>) throws(Refusal) {
        scanner = try JSONScanner(body: body)
        start = scanner.position
    }

    /// The names of an object that have been read.
    struct SeenNames {
        fileprivate var seen: UInt32 = 0
        func has(_ index: Int) -> Bool { seen & 1 << UInt32(index) != 0 }
        mutating func add(_ index: Int) { seen |= 1 << UInt32(index) }
    }

    /// An error at the current position, or at its member `unknownName`.
    func bad(
        _ what: String, _ code: ErrorCode = .badJSON, status: Int = 400, unknownName: String? = nil
    ) -> Refusal {
        var pointer = ""
        for part in path {
            switch part {
            case .name(let name): pointer += "/\(name)"
            case .index(let number): pointer += "/\(number)"
            }
        }
        if let unknownName {
            // RFC 6901 §3.
            pointer += "/" + unknownName.replacing("~", with: "~0").replacing("/", with: "~1")
        }
        return Refusal(status, code, "At \(pointer.isEmpty ? "byte \(start)" : pointer): \(what).")
    }

    /// Reads the next token. A string with more than `bytesMax` bytes is refused before it is scanned to a
    /// distant end. By default, that is the maximum length of a key, because no name or id is longer.
    mutating func next(
        _ body: Span<UInt8>, atMost bytesMax: Int = Command.keyBytesMax, orElse code: ErrorCode = .badJSON,
        status: Int = 400
    ) throws(Refusal) -> JSONToken {
        scanner.stringBytesMax = bytesMax
        do throws(JSONSyntaxError) {
            return try scanner.next(in: body)
        } catch {
            if error.problem == .stringTooLong {
                throw bad("a string is longer than \(bytesMax) bytes", code, status: status)
            }
            throw .badJSON(at: error.offset, "\(error.problem.message)")
        }
    }

    mutating func expectObject(_ body: Span<UInt8>, _ example: StaticString) throws(Refusal) {
        guard case .objectStart = try next(body) else {
            throw bad("an object such as \(example) was expected")
        }
    }

    /// Reads the name of the object's next member, and returns its index in `names`; nil at the end of the
    /// object. The caller then reads the value.
    mutating func nextName(
        _ body: Span<UInt8>, of names: [StaticString], _ seen: inout SeenNames
    ) throws(Refusal) -> Int? {
        // The previous member has ended.
        if seen.seen != 0 { path.removeLast() }
        guard case .name(let text) = try next(body) else { return nil }
        for index in names.indices where text.equals(names[index], in: body) {
            path.append(.name(names[index]))
            guard !seen.has(index) else { throw bad("the field is given twice") }
            seen.add(index)
            return index
        }
        // Error messages show at most 64 characters of the name. In JSON, each has up to twelve bytes.
        var name: [UInt8] = []
        text.prefix(64 * 12).append(from: body, to: &name)
        let shown = String(String(decoding: name, as: UTF8.self).unicodeScalars.prefix(64))
        let known = names.map { "\($0)" }.joined(separator: ", ")
        throw bad("unknown field; expected one of \(known)", unknownName: shown)
    }

    /// Parses an array of objects. The first one beyond `countMax` is refused before it is read. `bound`
    /// describes the limit in the error message.
    mutating func elements<Element>(
        _ body: Span<UInt8>, atMost countMax: Int, _ bound: @autoclosure () -> String,
        _ read: (inout TransactionReader) throws(Refusal) -> Element
    ) throws(Refusal) -> [Element] {
        guard try next(body) == .arrayStart else { throw bad("an array was expected") }
        var elements: [Element] = []
        while true {
            path.append(.index(elements.count))
            switch try next(body) {
            case .arrayEnd:
                path.removeLast()
                return elements
            case .objectStart:
                guard elements.count < countMax else {
                    throw bad("a transaction can have at most \(bound())", .badRequest)
                }
                elements.append(try read(&self))
            case .objectEnd, .arrayStart, .name, .string, .number, .boolean, .null, .end:
                throw bad("an object was expected")
            }
            path.removeLast()
        }
    }

    mutating func string(
        _ body: Span<UInt8>, orElse code: ErrorCode = .badJSON
    ) throws(Refusal) -> [UInt8] {
        guard case .string(let text) = try next(body, orElse: code) else {
            throw bad("a string was expected")
        }
        return text.unescaped(in: body)
    }

    mutating func base64(_ body: Span<UInt8>) throws(Refusal) -> [UInt8] {
        guard case .string(let text) = try next(body, atMost: .max) else {
            throw bad("a string was expected")
        }
        var bytes: [UInt8] = []
        guard text.appendBase64Decoded(from: body, to: &bytes) else {
            throw bad("this is not base64 (RFC 4648 §4, padded)")
        }
        return bytes
    }

    /// Refuses to write a key that only etcd's API may write.
    func checkWritten(_ key: [UInt8]) throws(Refusal) {
        guard key.count > Command.shortKeyBytesMax else { return }
        throw bad(
            "the key is too long: \(key.count) bytes, and the limit is \(Command.shortKeyBytesMax)", .badKey)
    }

    mutating func key(_ body: Span<UInt8>) throws(Refusal) -> [UInt8] {
        let key = try string(body, orElse: .badKey)
        guard !key.isEmpty else { throw bad("the key is empty", .badKey) }
        guard key.count <= Command.keyBytesMax else {
            throw bad(
                "the key is too long: \(key.count) bytes, and the limit is \(Command.keyBytesMax)", .badKey)
        }
        return key
    }

    mutating func boolean(_ body: Span<UInt8>) throws(Refusal) -> Bool {
        guard case .boolean(let flag) = try next(body) else { throw bad("true or false was expected") }
        return flag
    }

    mutating func number(_ body: Span<UInt8>) throws(Refusal) -> UInt64 {
        guard case .number(let digits) = try next(body), let number = integer(digits, in: body) else {
            throw bad("an integer from 0 to 9007199254740991 was expected")
        }
        return number
    }
}
