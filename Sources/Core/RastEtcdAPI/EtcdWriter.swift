// Writes messages in either coding.
internal import RastAPI
internal import RastHTTP
internal import RastJSON
internal import RastKeyValue

/// Each field has its number, which in protobuf must be below 16, and its name. An element of an array has no
/// name.
///
/// A field that is zero, false or empty is omitted: clients of JSON take the presence of some fields for
/// their value. In JSON, integers are strings, and bytes are Base64.
struct EtcdWriter {
    private let coding: EtcdCoding
    private var out = PartedText()
    /// Whether the next field or element is the first one.
    private var isFirst = true

    static func message(
        _ coding: EtcdCoding, capacity: Int = 512, _ fields: (inout EtcdWriter) -> Void
    ) -> [UInt8] {
        parts(coding, capacity: capacity, fields).joined
    }

    /// The message uses the memory of `buffer`, which must be empty.
    static func parts(
        _ coding: EtcdCoding, capacity: Int = 512, in buffer: consuming [UInt8] = [],
        _ fields: (inout EtcdWriter) -> Void
    ) -> PartedText {
        var writer = EtcdWriter(coding: coding, out: PartedText(buffer))
        writer.out.bytes.reserveCapacity(capacity)
        guard coding == .protobuf else {
            writer.object(0, nil, fields)
            return writer.out
        }
        writer.out.bytes.append(literal: "\0\0\0\0\0")
        fields(&writer)
        setLength(writer.out.count, in: &writer.out.bytes)
        return writer.out
    }

    /// Completes the prefix of a gRPC message that has `count` bytes with it.
    static func setLength(_ count: Int, in bytes: inout [UInt8]) {
        let length = count - Request.grpcPrefixBytes
        for index in 1...4 { bytes[index] = UInt8(truncatingIfNeeded: length >> (32 - 8 * index)) }
    }

    /// Appends a part of a message. It must have no long array.
    static func append(
        _ coding: EtcdCoding, to bytes: inout [UInt8], isFirst: Bool = true,
        _ fields: (inout EtcdWriter) -> Void
    ) {
        var writer = EtcdWriter(coding: coding, isFirst: isFirst)
        swap(&writer.out.bytes, &bytes)
        fields(&writer)
        swap(&writer.out.bytes, &bytes)
    }

    // Structure -------------------------------------------------------------------------------------------

    /// Begins a field of JSON, or an element.
    private mutating func begin(_ name: StaticString?, _ opening: StaticString, number: UInt64? = nil) {
        let needsComma = !isFirst
        isFirst = false
        out.bytes.append(capacity: (name?.utf8CodeUnitCount ?? 0) + 32) { out in
            if needsComma { out.write(",") }
            if let name {
                out.write("\"")
                out.write(name)
                out.write("\":")
            }
            out.write(opening)
            guard let number else { return }
            out.write(decimal: number)
            out.write("\"")
        }
    }

    private mutating func enclose(
        _ name: StaticString?, _ opening: StaticString, _ closing: StaticString,
        _ content: (inout EtcdWriter) -> Void
    ) {
        begin(name, opening)
        isFirst = true
        content(&self)
        isFirst = false
        out.bytes.append(literal: closing)
    }

    mutating func object(_ number: UInt8, _ name: StaticString?, _ fields: (inout EtcdWriter) -> Void) {
        guard coding == .protobuf else { return enclose(name, "{", "}", fields) }
        // Most messages are short, so the length gets one byte at first.
        out.bytes.append(capacity: 2) { $0.write(field: number, length: 0) }
        let (offset, start) = (out.bytes.count - 1, out.count)
        fields(&self)
        let length = out.count - start
        guard length >= 0x80 else {
            out.bytes[offset] = UInt8(length)
            return
        }
        var digits: [UInt8] = []
        digits.append(capacity: 10) { $0.write(varint: UInt64(length)) }
        out.bytes[offset] = digits.removeLast()
        out.insert(digits, at: offset)
    }

    mutating func array<Elements: Collection>(
        _ name: StaticString, _ elements: Elements, _ write: (inout EtcdWriter, Elements.Element) -> Void
    ) {
        func writeAll(_ list: inout EtcdWriter) { for element in elements { write(&list, element) } }
        if coding == .protobuf || elements.isEmpty {
            writeAll(&self)
        } else {
            enclose(name, "[", "]", writeAll)
        }
    }

    // Large values ----------------------------------------------------------------------------------------

    /// An array whose elements are encoded only while it is sent, unless it is short.
    ///
    /// `ownBytes` and `sharedBytes` are the memory that they refer to, as for a ``PartedText``.
    mutating func longArray<Item: Sendable>(
        _ name: StaticString, _ items: [Item], ownBytes: Int = 0, sharedBytes: Int = 0,
        _ write: @escaping @Sendable (inout EtcdWriter, Item) -> Void
    ) {
        let bytes = out.bytes.count + 32 * items.count + ownBytes + sharedBytes
        if items.isEmpty || bytes < Self.shortBytesMax { return array(name, items, write) }
        guard coding == .json else { return appendLater(items, ownBytes, sharedBytes, write) }
        enclose(name, "[", "]") { $0.appendLater(items, ownBytes, sharedBytes, write) }
    }
    private static let shortBytesMax = 16 << 10

    mutating func array(_ number: UInt8, _ name: StaticString, records: [Record], hasValues: Bool = true) {
        longArray(name, records, sharedBytes: records.reduce(0) { $0 + $1.storedBytes }) {
            $0.field(number, nil, $1, hasValue: hasValues)
        }
    }

    mutating func field(_ number: UInt8, _ name: StaticString, later record: Record) {
        if out.bytes.count + record.storedBytes < Self.shortBytesMax { return field(number, name, record) }
        if coding == .json { begin(name, "") }
        appendLater([record], 0, record.storedBytes) { $0.field(number, nil, $1) }
    }

    private mutating func appendLater<Item: Sendable>(
        _ items: [Item], _ ownBytes: Int, _ sharedBytes: Int,
        _ write: @escaping @Sendable (inout EtcdWriter, Item) -> Void
    ) {
        var list = PartedText()
        list.append(items, ownBytes: ownBytes, sharedBytes: sharedBytes, hasCommas: coding == .json) {
            [coding] item, bytes in
            Self.append(coding, to: &bytes) { write(&$0, item) }
        }
        // The enclosing messages need its length.
        if coding == .protobuf { _ = list.measure(keepingParts: true) }
        out.append(list)
    }

    // Values ----------------------------------------------------------------------------------------------

    mutating func field(_ number: UInt8, _ name: StaticString, _ value: UInt64) {
        if value == 0 { return }
        guard coding == .protobuf else { return begin(name, "\"", number: value) }
        out.bytes.append(capacity: 11) { $0.write(field: number, varint: value) }
    }

    mutating func field(_ number: UInt8, _ name: StaticString, signed value: Int64) {
        guard coding == .json, value < 0 else { return field(number, name, UInt64(bitPattern: value)) }
        begin(name, "\"-", number: value.magnitude)
    }

    mutating func field(_ number: UInt8, _ name: StaticString, lease: UInt64) {
        field(number, name, signed: Int64(bitPattern: lease))
    }

    /// In JSON, integers of 32 bits are numbers.
    mutating func field(_ number: UInt8, _ name: StaticString, short value: UInt32) {
        guard coding == .json, value != 0 else { return field(number, name, UInt64(value)) }
        begin(name, "")
        out.bytes.append(decimal: UInt64(value))
    }

    mutating func field(_ number: UInt8, _ name: StaticString, _ flag: Bool) {
        guard flag else { return }
        if coding == .json { begin(name, "true") } else { field(number, name, 1) }
    }

    /// A case of an enumeration.
    mutating func field(_ number: UInt8, _ name: StaticString, choice: (name: String, number: UInt64)) {
        if coding == .json {
            field(number, name, text: choice.name)
        } else {
            field(number, name, choice.number)
        }
    }

    mutating func field(_ number: UInt8, _ name: StaticString?, _ bytes: Span<UInt8>) {
        if bytes.isEmpty { return }
        guard coding == .json else {
            return out.bytes.append(capacity: 11 + bytes.count) { $0.write(field: number, bytes: bytes) }
        }
        begin(name, "\"")
        out.bytes.append(base64: bytes)
        out.bytes.append(UInt8(ascii: "\""))
    }

    mutating func field(_ number: UInt8, _ name: StaticString?, text: String) {
        if text.isEmpty { return }
        guard coding == .json else {
            let bytes = Array(text.utf8)
            return field(number, name, bytes.span)
        }
        begin(name, "")
        out.bytes.append(jsonText: text)
    }

    /// Writes the header, with which every response begins.
    mutating func header(_ header: EtcdResponses) {
        let (cluster, member, term) = (header.cluster, header.member, header.term)
        let revision = header.revision.rawValue
        guard coding == .protobuf else {
            return object(1, "header") {
                $0.field(1, "cluster_id", cluster)
                $0.field(2, "member_id", member)
                $0.field(3, "revision", revision)
                $0.field(4, "raft_term", term)
            }
        }
        let length = fieldBytes(cluster) + fieldBytes(member) + fieldBytes(revision) + fieldBytes(term)
        out.bytes.append(capacity: 2 + length) {
            $0.write(field: 1, length: length)
            $0.write(field: 1, varint: cluster)
            $0.write(field: 2, varint: member)
            $0.write(field: 3, varint: revision)
            $0.write(field: 4, varint: term)
        }
    }

    mutating func field(_ number: UInt8, _ name: StaticString?, _ record: Record, hasValue: Bool = true) {
        guard coding == .json else { return append(record, as: number, hasValue: hasValue) }
        object(number, name) { pair in
            record.withKey { pair.field(1, "key", $0) }
            pair.field(2, "create_revision", record.createdRevision.rawValue)
            pair.field(3, "mod_revision", record.revision.rawValue)
            pair.field(4, "version", record.version)
            if hasValue { record.withValue { pair.field(5, "value", $0) } }
            pair.field(6, "lease", lease: record.lease)
        }
    }

    /// Writes a record in protobuf. With the length in advance, no value is moved for it.
    private mutating func append(_ record: Record, as number: UInt8, hasValue: Bool) {
        let valueCount = hasValue ? record.valueCount : 0
        let (created, revision) = (record.createdRevision.rawValue, record.revision.rawValue)
        let (version, lease) = (record.version, record.lease)
        let contentBytes =
            fieldBytes(UInt64(record.keyCount)) + record.keyCount + fieldBytes(UInt64(valueCount))
            + valueCount
        let length =
            contentBytes + fieldBytes(created) + fieldBytes(revision) + fieldBytes(version)
            + fieldBytes(lease)
        out.bytes.append(capacity: 11 + length) { out in
            out.write(field: number, length: length)
            record.withKey { out.write(field: 1, bytes: $0) }
            out.write(field: 2, varint: created)
            out.write(field: 3, varint: revision)
            out.write(field: 4, varint: version)
            if hasValue { record.withValue { out.write(field: 5, bytes: $0) } }
            out.write(field: 6, varint: lease)
        }
    }
}
