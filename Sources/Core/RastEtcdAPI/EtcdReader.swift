// Reads messages of either coding, field by field.
internal import RastAPI
internal import RastJSON

/// A position in a body. Callers pass the same bytes to each call. Unknown fields are ignored.
struct EtcdReader {
    private let coding: EtcdCoding
    private var json = JSONMessageScanner()
    private var field = ProtobufField()
    /// In gRPC, the offset of the next message.
    private var position = 0
    private var fieldCount = 0
    /// The bytes of all keys and values so far.
    private var contentBytes = 0
    /// The operations and comparisons so far, of all nested transactions.
    var operationCount = 0
    /// Whether a transaction has had a nested one, or a range that is not serializable.
    var needsLinearizableRead = false
    let limits: EtcdLimits

    init(_ coding: EtcdCoding, _ limits: EtcdLimits) {
        self.coding = coding
        self.limits = limits
    }

    // Structure -------------------------------------------------------------------------------------------

    /// Begins the next message of the body. Returns false if there is none.
    mutating func nextMessage(_ body: Span<UInt8>) throws(EtcdError) -> Bool {
        guard coding == .protobuf else { return try json.nextMessage(body) }
        guard position < body.count else { return false }
        guard body[position] == 0 else { throw .unsupported("compress messages with gzip, or not at all") }
        guard let range = ProtobufField.message(at: position, in: body) else {
            throw invalid("the message is shorter than its prefix says")
        }
        (field.value, position) = (.delimited(range), range.upperBound)
        return true
    }

    /// Reads the current value as a message. `read` reads one field, or returns false for an unknown one.
    mutating func message(
        _ body: Span<UInt8>, _ read: (inout EtcdReader) throws(EtcdError) -> Bool
    ) throws(EtcdError) {
        guard coding == .protobuf else {
            guard try json.beginMessage() else { return }
            while try json.nextField(body) { if try !read(&self) { try json.skipValue(body) } }
            return
        }
        var rest = try delimited()
        while !rest.isEmpty {
            guard let next = ProtobufField.read(from: &rest, body) else {
                throw invalid("the field at byte \(rest.lowerBound) is malformed")
            }
            try begin(next)
            _ = try read(&self)
        }
    }

    private mutating func begin(_ next: ProtobufField) throws(EtcdError) {
        (field, fieldCount) = (next, fieldCount + 1)
        guard fieldCount <= EtcdLimits.tokensMax else { throw .tooLarge }
    }

    /// Reads the current value of a repeated field into `list`. In protobuf, the field occurs again for
    /// further elements, or has several numbers if it `mayBePacked`.
    mutating func elements<Element>(
        _ list: inout [Element], mayBePacked: Bool = false, _ body: Span<UInt8>,
        _ read: (inout EtcdReader) throws(EtcdError) -> Element
    ) throws(EtcdError) {
        guard coding == .protobuf else {
            try json.beginArray()
            list = []
            while try json.nextElement(body) { list.append(try read(&self)) }
            return
        }
        guard mayBePacked, case .delimited(var rest) = field.value else {
            return list.append(try read(&self))
        }
        while !rest.isEmpty {
            guard let number = ProtobufField.varint(from: &rest, body) else { throw mismatch("numbers") }
            try begin(ProtobufField(number: field.number, value: .varint(number)))
            list.append(try read(&self))
        }
    }

    /// Whether the current field has this number, or one of these names. No field has the number 0.
    @inline(__always)
    func isField(
        _ number: UInt64, _ original: StaticString, _ camelCase: StaticString? = nil, in body: Span<UInt8>
    ) -> Bool {
        coding == .protobuf ? field.number == number : json.isField(original, camelCase, in: body)
    }

    // Values ----------------------------------------------------------------------------------------------

    mutating func bytes(_ body: Span<UInt8>) throws(EtcdError) -> [UInt8] {
        try content(body).array(in: body)
    }

    /// Reads a key or a value without copying it.
    mutating func content(_ body: Span<UInt8>) throws(EtcdError) -> EtcdBytes {
        let bytes: EtcdBytes = coding == .protobuf ? .inBody(try delimited()) : .decoded(try json.bytes(body))
        contentBytes += bytes.count
        guard contentBytes <= limits.contentBytesMax else { throw .tooLarge }
        return bytes
    }

    func text(_ body: Span<UInt8>) throws(EtcdError) -> [UInt8] {
        guard coding == .protobuf else { return try json.text(body) }
        return EtcdBytes.inBody(try delimited()).array(in: body)
    }

    func boolean() throws(EtcdError) -> Bool { coding == .protobuf ? try varint() != 0 : try json.boolean() }

    func integer(_ body: Span<UInt8>) throws(EtcdError) -> Int64 {
        coding == .protobuf ? Int64(bitPattern: try varint()) : try json.integer(body)
    }

    /// A case of an enumeration, by its position or in JSON by its name.
    func choice<Value>(
        _ cases: [(name: StaticString, value: Value)], _ body: Span<UInt8>
    ) throws(EtcdError) -> Value {
        if coding == .json, json.isString {
            for known in cases where json.isText(known.name, in: body) { return known.value }
        } else if let number = try? integer(body), cases.indices.contains(Int(number)) {
            return cases[Int(number)].value
        }
        throw invalid("one of \(cases.map { "\($0.name)" }.joined(separator: ", ")) was expected")
    }

    private func varint() throws(EtcdError) -> UInt64 {
        guard case .varint(let number) = field.value else { throw mismatch("a number") }
        return number
    }

    private func delimited() throws(EtcdError) -> Range<Int> {
        guard case .delimited(let range) = field.value else { throw mismatch("bytes or a message") }
        return range
    }

    // Errors ----------------------------------------------------------------------------------------------

    func invalid(_ problem: String) -> EtcdError {
        coding == .protobuf ? EtcdError(.invalidArgument, problem) : json.invalid(problem)
    }

    private func mismatch(_ expected: String) -> EtcdError {
        invalid("field \(field.number) must have \(expected)")
    }
}
