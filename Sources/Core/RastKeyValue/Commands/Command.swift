// Encodes commands. Each is one JSON object, the "command" member of a log entry.
internal import RastJSON

/// The encoder of commands.
///
/// ```json
/// {"at":123456,"put":{"key":"a","value":"x","type":"text/plain","ifMatch":[5]}}
/// {"at":123456,"put":{"key":"a","base64":"/w=="}}
/// {"at":123456,"delete":{"key":"a","ifNoneMatch":"*"}}
/// {"at":123456,"deleteRange":{"start":"a/","end":"a0"}}
/// {"at":123456,"txn":{"if":[…],"then":[…],"else":[…]}}
/// {"at":123456,"grant":{"ttl":30000}}
/// {"at":123456,"revoke":"7"}
/// {"at":123456,"revokeWithin":{"lease":"7","prefixes":["app/"]}}
/// {"at":123456,"expire":["7","9"]}
/// {"at":123456,"once":{"key":"K","request":"32 hex"},"put":{"key":"a","value":"x","ttl":60000}}
/// {"at":123456,"settings":{"historyEvents":100000,"historyBytes":67108864}}
/// {"at":123456,"compact":7}
/// {"at":123456,"expireReplies":true}
/// {"at":123456,"createToken":{"name":"ci","sha256":"…",…}}
/// {"at":123456,"updateToken":{"name":"ci","admin":false}}
/// {"at":123456,"revokeToken":"ci"}
/// {"at":123456,"revokeFileToken":{"name":"ci","sha256":"…",…,"origin":"revoked"}}
/// {"at":123456,"revert":{"range":{"start":"a/","end":"a0"},"to":7}}
/// {"at":123456,"undo":{"revisions":[7,9]}}
/// {"at":123456,"forget":{"range":{"start":"a/","end":"a0"},"to":7}}
/// {"at":123456,"import":{"after":9,"keys":[…]}}
/// {"at":123456,"quota":{"prefix":"a/","bytes":1024}}
/// {"at":123456,"none":true}
/// {"at":123456,"members":{…}}
/// ```
/// `at` is the leader's cluster time. A tag list is `"*"` or an array of revisions. `members` is the
/// cluster's membership: consensus reads it, and the store only its format.
///
/// A command whose meaning changes gets a new name, in a new format (rules 20, 29).
public enum Command {
    /// The kinds of commands. Tests build stores from commands of every kind, and compare copies of them. Add
    /// each new kind there too.
    public enum Kind: CaseIterable, Sendable {
        case none, members, put, delete, deleteRange, transaction, grant, revoke, revokeWithin, expire,
            settings, compact, expireReplies, createToken, revokeToken, revert, undo, forget, importKeys,
            updateToken, quota, revokeFileToken
    }

    /// The maximum length of a key in bytes.
    public static let keyBytesMax = 4_096
    /// The maximum length of a key that rast's own API writes.
    public static let shortKeyBytesMax = 1_024
    /// The maximum length of a content type in bytes.
    public static let contentTypeBytesMax = 255
    /// The default content type, which commands and records omit.
    public static let contentTypeDefault: StaticString = "application/octet-stream"

    /// Whether a key has an allowed length.
    static func isValidKey(_ key: Span<UInt8>) -> Bool { !key.isEmpty && key.count <= keyBytesMax }

    /// Appends a command that stores a value.
    ///
    /// The value is a JSON string, or base64 if it is not UTF-8 or its escapes would take more bytes. So the
    /// value takes at most 4/3 of its length.
    ///
    /// - Parameters:
    ///   - key: 1 to 1,024 bytes of valid UTF-8.
    ///   - value: any bytes.
    ///   - contentType: visible ASCII and spaces, at most 255; empty means `application/octet-stream`.
    ///   - precondition: the conditions on the key's revision, checked when the command is applied.
    ///   - lifetime: when the key expires.
    ///   - idempotencyKey: the idempotency key of this write.
    ///   - at: the leader's cluster time.
    ///   - out: receives one JSON object, without a newline.
    public static func appendPut(
        key: Span<UInt8>, value: Span<UInt8>, contentType: Span<UInt8>,
        precondition: borrowing Precondition, lifetime: Lifetime = .unbounded,
        idempotencyKey: IdempotencyKey? = nil,
        at: ClusterTime, to out: inout [UInt8]
    ) {
        let isTyped = !contentType.isEmpty && !equals(contentType, contentTypeDefault)
        let type = contentType.extracting(first: isTyped ? contentType.count : 0)
        append(at: at, idempotencyKey, to: &out)
        appendPutOpening(after: ",", key: key, value: value, contentType: type, to: &out)
        append(lifetime, to: &out)
        if !precondition.isEmpty { append(precondition, to: &out) }
        out.append(literal: "}}")
    }

    /// Appends a command that deletes one key.
    ///
    /// - Parameters:
    ///   - key: 1 to 4,096 bytes of valid UTF-8.
    ///   - precondition: the conditions on the key's revision, checked when the command is applied.
    ///   - idempotencyKey: the idempotency key of this write.
    ///   - at: the leader's cluster time.
    ///   - out: receives one JSON object, without a newline.
    public static func appendDelete(
        key: Span<UInt8>, precondition: borrowing Precondition, idempotencyKey: IdempotencyKey? = nil,
        at: ClusterTime,
        to out: inout [UInt8]
    ) {
        append(at: at, idempotencyKey, to: &out)
        out.append(literal: ",\"delete\":{\"key\":")
        out.append(jsonString: key)
        append(precondition, to: &out)
        out.append(literal: "}}")
    }

    /// Appends the empty command of a new leader's first entry.
    public static func appendNone(at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out.append(literal: ",\"none\":true}")
    }
}

extension Command {
    static func append(at: ClusterTime, to out: inout [UInt8]) {
        out.append("{\"at\":", at.milliseconds)
    }

    static func append(_ precondition: borrowing Precondition, to out: inout [UInt8]) {
        append(",\"ifMatch\":", precondition.ifMatch, to: &out)
        append(",\"ifNoneMatch\":", precondition.ifNoneMatch, to: &out)
    }

    private static func append(_ name: StaticString, _ tags: Precondition.Tags, to out: inout [UInt8]) {
        switch tags {
        case .absent: return
        case .any:
            out.append(literal: name)
            out.append(literal: "\"*\"")
        case .one(let revision):
            out.append(literal: name)
            out.append(UInt8(ascii: "["))
            out.append(decimal: revision.rawValue)
            out.append(UInt8(ascii: "]"))
        case .list(let revisions):
            out.append(literal: name)
            out.append(UInt8(ascii: "["))
            out.append(separated: revisions) { $1.append(decimal: $0.rawValue) }
            out.append(UInt8(ascii: "]"))
        }
    }

    static func equals(_ bytes: Span<UInt8>, _ literal: StaticString) -> Bool {
        guard bytes.count == literal.utf8CodeUnitCount else { return false }
        for i in bytes.indices where unsafe bytes[i] != literal.utf8Start[i] { return false }
        return true
    }
}
