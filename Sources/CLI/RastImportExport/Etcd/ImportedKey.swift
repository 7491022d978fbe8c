// Keys and numbers in the JSON of etcd's API.
internal import RastClientCore
internal import RastJSON

/// The state that a key has in one cluster, or must get in the other.
struct ImportedKey {
    let key: [UInt8]
    /// In base64, because the import only compares and forwards it. Nil deletes the key.
    private(set) var value: [UInt8]?
    private(set) var lease: Int64 = 0
    private var created: Int64 = 0
    private(set) var modified: Int64 = 0
    private var version: Int64 = 0

    init(_ key: [UInt8], value: [UInt8]?) {
        self.key = key
        self.value = value.map { Array(base64String($0).dropFirst().dropLast()) }
    }

    /// Reads etcd's `KeyValue`.
    init(_ entry: JSONValue?, isDeleted: Bool = false) throws(ImportError) {
        guard let entry, let key = entry["key"]?.base64 else { throw .malformed("key") }
        self.key = key
        value = isDeleted ? nil : entry["value"]?.bytes ?? []
        lease = isDeleted ? 0 : try entry.integer("lease")
        created = try entry.counter("create_revision")
        modified = try entry.counter("mod_revision")
        version = try entry.counter("version")
    }

    /// The revision of its creation, its revision and its version. Other servers of etcd's API report numbers
    /// that no key can have, so they are moved into the possible range.
    var numbers: [Int64]? {
        modified < 2 ? nil : [min(max(created, 2), modified), modified, min(max(version, 1), modified)]
    }

    var size: Int { key.count + (value?.count ?? 0) }

    /// The element of a list in `POST /import`.
    var listed: [UInt8] {
        guard let value else { return jsonObject(["keyBase64": base64String(key)]) }
        var text: [UInt8] = []
        text.append(jsonString: value.span)
        let numbers = numbers?.map(jsonNumber)
        return jsonObject([
            "keyBase64": base64String(key), "base64": text,
            "lease": lease == 0 ? nil : jsonString("\(UInt64(bitPattern: lease))"),
            "createdRevision": numbers?[0], "revision": numbers?[1], "version": numbers?[2],
        ])
    }
}

extension JSONValue {
    /// A 64-bit member. etcd writes it as a string, and omits 0.
    func integer(_ name: String) throws(ImportError) -> Int64 {
        guard let member = self[name] else { return 0 }
        guard let number = member.string.flatMap({ Int64($0) }) else { throw .malformed(name) }
        return number
    }

    /// A revision or count, small enough that sums cannot overflow.
    func counter(_ name: String) throws(ImportError) -> Int64 {
        let number = try integer(name)
        guard (0..<1 << 62).contains(number) else { throw .malformed(name) }
        return number
    }

    /// The revision in the header of a response.
    func revision() throws(ImportError) -> Int64 { try self["header"]?.counter("revision") ?? 0 }
}

func base64String(_ bytes: [UInt8]) -> [UInt8] {
    var text = [UInt8(ascii: "\"")]
    text.append(base64: bytes.span)
    return text + [UInt8(ascii: "\"")]
}

func integerString(_ number: Int64) -> [UInt8] { Array("\"\(number)\"".utf8) }

func jsonNumber(_ number: Int64) -> [UInt8] { Array("\(number)".utf8) }

func jsonArray(_ elements: [[UInt8]]) -> [UInt8] {
    var text = Array("[".utf8)
    for element in elements { text += text.count > 1 ? [UInt8(ascii: ",")] + element : element }
    return text + "]".utf8
}

/// As `key` it is the first possible key, and as `range_end` it means no end.
let openBound = base64String([0])
let jsonTrue = Array("true".utf8)
