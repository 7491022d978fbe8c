// A key with its value, as `rast export` writes it and `rast import` reads it (files.md).
internal import RastClientCore
internal import RastJSON

/// A key with its value, from a file or from a cluster.
public struct FileEntry: Equatable, Sendable {
    enum TypeOrigin {
        case source
        /// The type follows from a file's name. Then it is no reason to write a key.
        case fileName
        /// It is a ``SettingType``. Nil then stands for a string.
        case setting
    }

    public var key: [UInt8]
    public var value: [UInt8]
    /// Nil if the source says nothing. An existing key then keeps its type.
    public var contentType: String?
    var typeOrigin = TypeOrigin.source
    /// The remaining seconds.
    public var ttl: UInt64?
    public var lease: String?
    /// Whether the source can record a TTL, so that an entry without one is permanent.
    public var statesExpiry = false
    /// The line in the source, from 1; 0 if the source has no lines.
    public var line: Int

    public init(key: [UInt8], value: [UInt8], contentType: String? = nil, line: Int = 0) {
        self.key = key
        self.value = value
        self.contentType = contentType
        self.line = line
    }

    /// The line of an export. It has no revisions, so that equal keys give equal files.
    public var exported: [UInt8] {
        let isText = isUTF8(value.span)
        return jsonObject([
            "key": jsonString(String(decoding: key, as: UTF8.self)),
            "keyBase64": isUTF8(key.span) ? nil : base64String(key),
            "value": isText ? textString(value) : base64String(value),
            "encoding": jsonString(isText ? "utf-8" : "base64"), "contentType": contentType.map(jsonString),
            "ttl": ttl.map { Array("\($0)".utf8) }, "lease": lease.map(jsonString),
        ]) + [0x0A]
    }

    /// Whether it has a TTL or a lease.
    public var expires: Bool { ttl != nil || lease != nil }

    /// Consul and other tools mark a folder with an empty key that ends in a slash.
    public var isFolderMarker: Bool { key.last == UInt8(ascii: "/") && value.isEmpty }
}

/// Why keys cannot be imported or exported. The description is a complete message for the user.
public struct EntryError: Error, Equatable, CustomStringConvertible {
    public let description: String

    public init(_ description: String) { self.description = description }

    /// An error in a source. Line 0 is left out.
    public init(_ problem: String, in file: String, line: Int) {
        description = "\(file)\(line > 0 ? ", line \(line)" : ""): \(problem)."
    }
}

/// Valid UTF-8 as a JSON string.
func textString(_ bytes: [UInt8]) -> [UInt8] {
    var text: [UInt8] = []
    text.append(jsonString: bytes.span)
    return text
}
