// Decodes commands, without copying their strings.
internal import RastJSON

/// The bytes are not a command that this version knows.
struct MalformedCommand: Error {}

/// The operation of a command. Strings are ranges of the command's bytes.
enum ParsedOperation {
    case none
    case put(ParsedPut)
    case delete(ParsedDelete)
    case deleteRange(KeyRange)
    case transaction(ParsedTransaction)
    /// Grants a lease. Without an id, the store chooses one, beginning with `from` or the entry's index.
    case grant(id: UInt64?, from: UInt64?, ttlMilliseconds: UInt64)
    /// With prefixes, only if each key of the lease begins with one of them.
    case revoke(UInt64, within: [[UInt8]]?)
    /// Ends these leases, which have expired, and deletes all keys whose TTL is over.
    case expire([UInt64])
    case settings(Store.HistoryLimits)
    case members(format: UInt64)
    case compact(before: Revision)
    case expireReplies
    case createToken(AccessToken)
    indirect case updateToken(TokenUpdate)
    case revokeToken([UInt8])
    case revokeFileToken(AccessToken)
    indirect case revert(KeyRange, PastPoint)
    indirect case undo(Undo)
    indirect case forget(KeyRange, PastPoint)
    indirect case importKeys(KeyImport)
    case quota([UInt8], bytes: Int?)

    /// Whether a client has asked for it. Leaders propose the others by themselves.
    var needsAuthor: Bool {
        switch self {
        case .put, .delete, .deleteRange, .transaction, .grant, .revoke, .compact, .createToken, .revokeToken,
            .revert, .undo, .forget, .importKeys, .updateToken, .quota, .revokeFileToken:
            true
        case .none, .expire, .settings, .members, .expireReplies: false
        }
    }
}

struct ParsedPut {
    let key: JSONString
    let value: JSONString
    let isBase64: Bool
    let contentType: JSONString?
    let precondition: Precondition
    let lifetime: Lifetime

    /// Whether no string needs decoding.
    var isPlain: Bool {
        !isBase64 && !key.isEscaped && !value.isEscaped && !(contentType?.isEscaped ?? false)
    }
}

struct ParsedDelete {
    let key: JSONString
    let precondition: Precondition
}

/// The comparisons and operations of a transaction.
struct ParsedTransaction {
    var comparisons: [Comparison] = []
    var then: [Step] = []
    var otherwise: [Step] = []

    enum Step {
        /// A put whose strings need no decoding. It is the most common operation, and is not copied.
        case put(PlainPut)
        case other(Transaction.Step)

        var kind: Transaction.OperationPosition.Kind {
            switch self {
            case .put: .put
            case .other(let step): step.kind
            }
        }
    }

    /// Ranges of the command's bytes.
    struct PlainPut {
        let key: Range<Int>
        let value: Range<Int>
        let contentType: Range<Int>
        let lifetime: Lifetime
    }
}

/// Reads one command. Members may come in any order, each once. An unknown member makes the command
/// malformed, so that a node never ignores a part that newer versions understand.
struct CommandReader {
    private var scanner = JSONScanner()
    var position: Int { scanner.position }

    /// A decoded command.
    struct ParsedCommand {
        let at: ClusterTime
        let idempotencyKey: IdempotencyKey?
        let operation: ParsedOperation
    }

    /// Decodes the bytes of one command.
    static func read(_ bytes: Span<UInt8>) throws(MalformedCommand) -> ParsedCommand {
        var reader = CommandReader()
        return try reader.readCommand(bytes)
    }

    private mutating func readCommand(_ bytes: Span<UInt8>) throws(MalformedCommand) -> ParsedCommand {
        var at: ClusterTime?
        var idempotencyKey: IdempotencyKey?
        var operation: ParsedOperation?
        try expectObject(bytes)
        while let name = try nextName(bytes) {
            if name.equals("at", in: bytes) {
                guard at == nil else { throw MalformedCommand() }
                at = ClusterTime(milliseconds: try number(bytes))
                continue
            }
            if name.equals("once", in: bytes) {
                guard idempotencyKey == nil else { throw MalformedCommand() }
                idempotencyKey = try readOnce(bytes)
                continue
            }
            guard operation == nil else { throw MalformedCommand() }
            operation = try read(try kind(name, bytes), bytes)
        }
        guard try next(bytes) == .end, let at, let operation else { throw MalformedCommand() }
        return ParsedCommand(at: at, idempotencyKey: idempotencyKey, operation: operation)
    }

    private func kind(_ name: JSONString, _ bytes: Span<UInt8>) throws(MalformedCommand) -> Command.Kind {
        if name.equals("put", in: bytes) { return .put }
        if name.equals("delete", in: bytes) { return .delete }
        if name.equals("txn", in: bytes) { return .transaction }
        if name.equals("deleteRange", in: bytes) { return .deleteRange }
        if name.equals("grant", in: bytes) { return .grant }
        if name.equals("revoke", in: bytes) { return .revoke }
        if name.equals("revokeWithin", in: bytes) { return .revokeWithin }
        if name.equals("expire", in: bytes) { return .expire }
        if name.equals("settings", in: bytes) { return .settings }
        if name.equals("compact", in: bytes) { return .compact }
        if name.equals("expireReplies", in: bytes) { return .expireReplies }
        if name.equals("createToken", in: bytes) { return .createToken }
        if name.equals("updateToken", in: bytes) { return .updateToken }
        if name.equals("revokeToken", in: bytes) { return .revokeToken }
        if name.equals("revokeFileToken", in: bytes) { return .revokeFileToken }
        if name.equals("revert", in: bytes) { return .revert }
        if name.equals("undo", in: bytes) { return .undo }
        if name.equals("forget", in: bytes) { return .forget }
        if name.equals("import", in: bytes) { return .importKeys }
        if name.equals("quota", in: bytes) { return .quota }
        if name.equals("none", in: bytes) { return .none }
        if name.equals("members", in: bytes) { return .members }
        throw MalformedCommand()
    }

    private mutating func read(
        _ kind: Command.Kind, _ bytes: Span<UInt8>
    ) throws(MalformedCommand) -> ParsedOperation {
        switch kind {
        case .put: return .put(try readPut(bytes))
        case .delete: return .delete(try readDelete(bytes))
        case .transaction: return .transaction(try readTransaction(bytes))
        case .deleteRange: return .deleteRange(try readRange(bytes))
        case .grant: return try readGrant(bytes)
        case .revoke: return .revoke(try leaseID(bytes), within: nil)
        case .revokeWithin: return try readRestrictedRevoke(bytes)
        case .expire: return .expire(try readLeases(bytes))
        case .settings: return .settings(try readSettings(bytes))
        case .none, .expireReplies:
            guard try next(bytes) == .boolean(true) else { throw MalformedCommand() }
            return kind == .none ? .none : .expireReplies
        case .members: return .members(format: try readFormat(bytes))
        case .compact: return .compact(before: Revision(try number(bytes)))
        case .revokeToken: return .revokeToken(try blob(from: try next(bytes), bytes))
        case .importKeys: return .importKeys(try readImport(bytes))
        case .quota: return try readQuota(bytes)
        case .undo: return .undo(try readUndo(bytes))
        case .revert, .forget:
            let (range, point) = try readPastRange(bytes)
            return kind == .revert ? .revert(range, point) : .forget(range, point)
        case .createToken, .revokeFileToken:
            guard let token = try? AccessToken.read(nextValue(bytes), as: .stored) else {
                throw MalformedCommand()
            }
            return kind == .createToken ? .createToken(token) : .revokeFileToken(token)
        case .updateToken:
            guard let update = try? TokenUpdate(nextValue(bytes)) else { throw MalformedCommand() }
            return .updateToken(update)
        }
    }

    /// The text of the next value.
    private mutating func nextValue(_ bytes: Span<UInt8>) throws(JSONSyntaxError) -> [UInt8] {
        let start = position
        try scanner.skipValue(in: bytes)
        var text: [UInt8] = []
        text.append(bytes: bytes.extracting(start..<position))
        return text
    }

    /// Reads the first member of an object if it is a simple put. Otherwise it reads nothing.
    @inline(__always)
    mutating func nextSimplePut(_ bytes: Span<UInt8>) -> ParsedPut? {
        var offset = position
        guard scanner.mayNest, let put = Self.simplePut(bytes, &offset) else { return nil }
        scanner.endMember(at: offset)
        return put
    }

    mutating func readPut(_ bytes: Span<UInt8>) throws(MalformedCommand) -> ParsedPut {
        var key: JSONString?
        var value: JSONString?
        var isBase64 = false
        var contentType: JSONString?
        var precondition = Precondition.none
        var lifetime = Lifetime.unbounded
        try expectObject(bytes)
        while let name = try nextName(bytes) {
            if name.equals("key", in: bytes) {
                try set(&key, bytes)
            } else if name.equals("ttl", in: bytes), lifetime == .unbounded {
                lifetime = try readTTL(bytes)
            } else if name.equals("lease", in: bytes), lifetime == .unbounded {
                lifetime = .lease(try leaseID(bytes))
            } else if name.equals("value", in: bytes) {
                try set(&value, bytes)
            } else if name.equals("base64", in: bytes) {
                try set(&value, bytes)
                isBase64 = true
            } else if name.equals("type", in: bytes) {
                try set(&contentType, bytes)
            } else {
                try readCondition(name, into: &precondition, bytes)
            }
        }
        guard let key, let value else { throw MalformedCommand() }
        return ParsedPut(
            key: key, value: value, isBase64: isBase64, contentType: contentType, precondition: precondition,
            lifetime: lifetime)
    }

    private mutating func readDelete(_ bytes: Span<UInt8>) throws(MalformedCommand) -> ParsedDelete {
        var key: JSONString?
        var precondition = Precondition.none
        try expectObject(bytes)
        while let name = try nextName(bytes) {
            if name.equals("key", in: bytes) {
                try set(&key, bytes)
            } else {
                try readCondition(name, into: &precondition, bytes)
            }
        }
        guard let key else { throw MalformedCommand() }
        return ParsedDelete(key: key, precondition: precondition)
    }

    mutating func readCondition(
        _ name: JSONString, into precondition: inout Precondition, _ bytes: Span<UInt8>
    ) throws(MalformedCommand) {
        if name.equals("ifMatch", in: bytes), precondition.ifMatch.isAbsent {
            precondition.ifMatch = try tags(bytes)
        } else if name.equals("ifNoneMatch", in: bytes), precondition.ifNoneMatch.isAbsent {
            precondition.ifNoneMatch = try tags(bytes)
        } else {
            throw MalformedCommand()
        }
    }

    /// `"*"`, or an array of revisions.
    private mutating func tags(_ bytes: Span<UInt8>) throws(MalformedCommand) -> Precondition.Tags {
        switch try next(bytes) {
        case .string(let text) where text.equals("*", in: bytes): return .any
        case .arrayStart: break
        case .objectStart, .objectEnd, .arrayEnd, .name, .string, .number, .boolean, .null, .end:
            throw MalformedCommand()
        }
        var tags = Precondition.Tags.list([])
        while true {
            switch try next(bytes) {
            case .arrayEnd: return tags
            case .number(let range):
                guard let value = unsignedInteger(range, in: bytes) else { throw MalformedCommand() }
                tags.add(Revision(value))
            case .objectStart, .objectEnd, .arrayStart, .name, .string, .boolean, .null, .end:
                throw MalformedCommand()
            }
        }
    }
}

extension CommandReader {
    @inline(__always)
    mutating func next(_ bytes: Span<UInt8>) throws(MalformedCommand) -> JSONToken {
        do throws(JSONSyntaxError) { return try scanner.next(in: bytes) } catch { throw MalformedCommand() }
    }

    mutating func expectObject(_ bytes: Span<UInt8>) throws(MalformedCommand) {
        guard case .objectStart = try next(bytes) else { throw MalformedCommand() }
    }

    /// The name of the object's next member, or nil at its end.
    mutating func nextName(_ bytes: Span<UInt8>) throws(MalformedCommand) -> JSONString? {
        switch try next(bytes) {
        case .name(let name): return name
        case .objectEnd: return nil
        case .objectStart, .arrayStart, .arrayEnd, .string, .number, .boolean, .null, .end:
            throw MalformedCommand()
        }
    }

    /// Reads the format of a membership, and skips the rest. The scanner limits its depth.
    private mutating func readFormat(_ bytes: Span<UInt8>) throws(MalformedCommand) -> UInt64 {
        var format: UInt64 = 1
        try expectObject(bytes)
        var depth = 1
        while depth > 0 {
            switch try next(bytes) {
            case .objectStart, .arrayStart: depth += 1
            case .objectEnd, .arrayEnd: depth -= 1
            case .name(let name) where depth == 1 && name.equals("format", in: bytes):
                format = try number(bytes)
            case .name, .string, .number, .boolean, .null: break
            case .end: throw MalformedCommand()
            }
        }
        return format
    }

    mutating func number(_ bytes: Span<UInt8>) throws(MalformedCommand) -> UInt64 {
        guard case .number(let range) = try next(bytes), let value = unsignedInteger(range, in: bytes) else {
            throw MalformedCommand()
        }
        return value
    }

    /// Reads a string into a field that must not have one yet.
    mutating func set(_ field: inout JSONString?, _ bytes: Span<UInt8>) throws(MalformedCommand) {
        guard field == nil, case .string(let text) = try next(bytes) else { throw MalformedCommand() }
        field = text
    }
}
