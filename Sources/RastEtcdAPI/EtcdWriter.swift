// Writes messages in the JSON mapping of Protocol Buffers.
internal import RastAPI
internal import RastHTTP
internal import RastJSON
internal import RastKeyValue

/// Integers are strings, and bytes are Base64. A field that is zero, false or empty is omitted: clients take
/// the presence of some fields for their value.
struct EtcdWriter {
    private var out = PartedText()
    /// Whether the next field or element is the first one.
    private var isFirst = true

    static func message(capacity: Int = 512, _ fields: (inout EtcdWriter) -> Void) -> [UInt8] {
        parts(capacity: capacity, fields).joined
    }

    static func parts(capacity: Int = 512, _ fields: (inout EtcdWriter) -> Void) -> PartedText {
        var writer = EtcdWriter()
        writer.out.bytes.reserveCapacity(capacity)
        writer.object(nil, fields)
        return writer.out
    }

    /// Appends one element of an array to other bytes.
    static func appendElement(to bytes: inout [UInt8], _ write: (inout EtcdWriter) -> Void) {
        var writer = EtcdWriter()
        swap(&writer.out.bytes, &bytes)
        write(&writer)
        swap(&writer.out.bytes, &bytes)
    }

    /// An array that `write` appends as a list of a ``PartedText``. It must not be empty.
    mutating func longArray(_ name: StaticString, _ write: (inout PartedText) -> Void) {
        begin(name, "[")
        write(&out)
        out.bytes.append(UInt8(ascii: "]"))
    }

    /// An array of records that are encoded later.
    mutating func array(_ name: StaticString, records: [Record], hasValues: Bool = true) {
        if records.isEmpty { return }
        longArray(name) { Self.append(records, hasValues: hasValues, to: &$0) }
    }

    /// A record that is encoded later.
    mutating func field(_ name: StaticString, later record: Record) {
        begin(name, "")
        Self.append([record], hasValues: true, to: &out)
    }

    private static func append(_ records: [Record], hasValues: Bool, to text: inout PartedText) {
        text.append(records: records) { record, bytes in
            appendElement(to: &bytes) { $0.field(nil, record, hasValue: hasValues) }
        }
    }

    /// Begins a field, or without a name an element of an array.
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

    mutating func object(_ name: StaticString?, _ fields: (inout EtcdWriter) -> Void) {
        begin(name, "{")
        isFirst = true
        fields(&self)
        isFirst = false
        out.bytes.append(UInt8(ascii: "}"))
    }

    mutating func array<Elements: Collection>(
        _ name: StaticString, _ elements: Elements, _ write: (inout EtcdWriter, Elements.Element) -> Void
    ) {
        if elements.isEmpty { return }
        begin(name, "[")
        isFirst = true
        for element in elements { write(&self, element) }
        isFirst = false
        out.bytes.append(UInt8(ascii: "]"))
    }

    mutating func field(_ name: StaticString, _ number: UInt64) {
        if number != 0 { begin(name, "\"", number: number) }
    }

    mutating func field(_ name: StaticString, signed number: Int64) {
        if number != 0 { begin(name, number < 0 ? "\"-" : "\"", number: number.magnitude) }
    }

    mutating func field(_ name: StaticString, lease: UInt64) { field(name, signed: Int64(bitPattern: lease)) }

    /// Integers of 32 bits are numbers.
    mutating func field(_ name: StaticString, short number: UInt32) {
        if number == 0 { return }
        begin(name, "")
        out.bytes.append(decimal: UInt64(number))
    }

    mutating func field(_ name: StaticString, _ flag: Bool) { if flag { begin(name, "true") } }

    mutating func field(_ name: StaticString?, _ bytes: Span<UInt8>) {
        if bytes.isEmpty { return }
        begin(name, "\"")
        out.bytes.append(base64: bytes)
        out.bytes.append(UInt8(ascii: "\""))
    }

    mutating func field(_ name: StaticString?, text: String) {
        if text.isEmpty { return }
        begin(name, "")
        out.bytes.append(jsonText: text)
    }

    mutating func field(_ name: StaticString?, _ record: Record, hasValue: Bool = true) {
        object(name) { pair in
            record.withKey { pair.field("key", $0) }
            pair.field("create_revision", record.createdRevision.rawValue)
            pair.field("mod_revision", record.revision.rawValue)
            pair.field("version", record.version)
            if hasValue { record.withValue { pair.field("value", $0) } }
            pair.field("lease", lease: record.lease)
        }
    }
}
