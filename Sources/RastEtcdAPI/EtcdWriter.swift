// Writes messages in the JSON mapping of Protocol Buffers.
internal import RastHTTP
internal import RastJSON
internal import RastKeyValue

/// Integers are strings, and bytes are Base64. A field that is zero, false or empty is omitted: clients take
/// the presence of some fields for their value.
struct EtcdWriter {
    private var out: [UInt8] = []
    /// Whether the next field or element is the first one.
    private var isFirst = true

    static func message(capacity: Int = 512, _ fields: (inout EtcdWriter) -> Void) -> [UInt8] {
        var writer = EtcdWriter()
        writer.out.reserveCapacity(capacity)
        writer.object(nil, fields)
        return writer.out
    }

    /// Begins a field, or without a name an element of an array.
    private mutating func begin(_ name: StaticString?, _ opening: StaticString, number: UInt64? = nil) {
        let needsComma = !isFirst
        isFirst = false
        out.append(capacity: (name?.utf8CodeUnitCount ?? 0) + 32) { out in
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
        out.append(UInt8(ascii: "}"))
    }

    mutating func array<Elements: Collection>(
        _ name: StaticString, _ elements: Elements, _ write: (inout EtcdWriter, Elements.Element) -> Void
    ) {
        if elements.isEmpty { return }
        begin(name, "[")
        isFirst = true
        for element in elements { write(&self, element) }
        isFirst = false
        out.append(UInt8(ascii: "]"))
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
        out.append(decimal: UInt64(number))
    }

    mutating func field(_ name: StaticString, _ flag: Bool) { if flag { begin(name, "true") } }

    mutating func field(_ name: StaticString?, _ bytes: Span<UInt8>) {
        if bytes.isEmpty { return }
        begin(name, "\"")
        out.append(base64: bytes)
        out.append(UInt8(ascii: "\""))
    }

    mutating func field(_ name: StaticString?, text: String) {
        if text.isEmpty { return }
        begin(name, "")
        out.append(jsonString: Array(text.utf8).span)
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
