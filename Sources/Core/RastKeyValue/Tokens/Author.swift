// The token with which a write was sent, as its log entry names it (rule 38).
internal import RastJSON

/// The sender of a client's command, from format 4 on. The command itself is the member `do`:
///
/// ```json
/// {"by":"16 hex","do":{"at":123456,"put":{"key":"a","value":"x"}}}
/// {"by":"16 hex","file":true,"name":"ci","leases":["7"],"within":["app/"],"or":["lock/a"],"do":{…}}
/// ```
public struct Author: Equatable, Sendable {
    public let fingerprint: UInt64
    /// The token is in the file of the node that has checked it. Other nodes may not know it.
    public let isFromFile: Bool
    /// From format 5 on, the name of such a token, for the versions that it writes.
    public var name: String?
    /// The leases to which the command may attach keys, or that it revokes. Each of their keys must have
    /// one of the prefixes, or be one of the keys.
    var leases: [UInt64] = []
    var prefixes: [[UInt8]] = []
    var keys: [[UInt8]] = []

    /// The leader itself, in a command that clients can send too.
    public static var leader: Author { Author(fingerprint: 0, isFromFile: true) }

    public init(fingerprint: UInt64, isFromFile: Bool) {
        self.fingerprint = fingerprint
        self.isFromFile = isFromFile
    }

    public init(_ token: AccessToken, attachingTo leases: [UInt64] = []) {
        self.init(fingerprint: token.fingerprint, isFromFile: token.origin == .file)
        guard !leases.isEmpty, !token.writable.contains(KeyRange.all) else { return }
        self.leases = leases
        prefixes = token.grants.filter { $0.mayWrite && !$0.isExact }.map(\.prefix) + token.queuePrefixes
        keys = token.grants.filter { $0.mayWrite && $0.isExact }.map(\.prefix)
    }

    @usableFromInline
    func appendOpening(to out: inout [UInt8]) {
        out.append(literal: "{\"by\":\"")
        out.append(hexadecimal16: fingerprint)
        out.append(literal: isFromFile ? "\",\"file\":true" : "\"")
        if let name {
            out.append(literal: ",\"name\":")
            out.append(jsonString: name.utf8.span)
        }
        if !leases.isEmpty {
            out.append(literal: ",\"leases\":[")
            out.append(separated: leases) { Command.append(lease: $0, to: &$1) }
            out.append(literal: "],\"within\":[")
            out.append(separated: prefixes) { Command.append(bytes: $0, to: &$1) }
            out.append(literal: "],\"or\":[")
            out.append(separated: keys) { Command.append(bytes: $0, to: &$1) }
            out.append(literal: "]")
        }
        out.append(literal: ",\"do\":")
    }
}

extension [UInt8] {
    /// Appends a command, with its author if it has one.
    @inlinable @inline(__always)
    public mutating func append(commandBy author: Author?, _ command: (inout [UInt8]) -> Void) {
        author?.appendOpening(to: &self)
        command(&self)
        if author != nil { append(UInt8(ascii: "}")) }
    }
}

extension CommandReader {
    /// Decodes an author, and finds its name and its command.
    static func readAuthor(
        _ bytes: Span<UInt8>
    ) throws(MalformedCommand) -> (Author, name: JSONString?, command: Range<Int>) {
        var reader = CommandReader()
        try reader.expectObject(bytes)
        guard try reader.nextName(bytes)?.equals("by", in: bytes) == true,
            case .string(let text) = try reader.next(bytes), text.range.count == 16,
            let fingerprint = Hexadecimal.number(bytes.extracting(text.range))
        else { throw MalformedCommand() }
        var name = try reader.nextName(bytes)
        var author = Author(fingerprint: fingerprint, isFromFile: name?.equals("file", in: bytes) == true)
        if author.isFromFile {
            guard try reader.next(bytes) == .boolean(true) else { throw MalformedCommand() }
            name = try reader.nextName(bytes)
        }
        var tokenName: JSONString?
        if author.isFromFile, name?.equals("name", in: bytes) == true {
            guard case .string(let text) = try reader.next(bytes) else { throw MalformedCommand() }
            tokenName = text
            name = try reader.nextName(bytes)
        }
        if name?.equals("leases", in: bytes) == true {
            author.leases = try reader.readLeases(bytes)
            guard try reader.nextName(bytes)?.equals("within", in: bytes) == true else {
                throw MalformedCommand()
            }
            author.prefixes = try reader.readPrefixes(bytes)
            guard try reader.nextName(bytes)?.equals("or", in: bytes) == true else {
                throw MalformedCommand()
            }
            author.keys = try reader.readPrefixes(bytes)
            name = try reader.nextName(bytes)
        }
        guard name?.equals("do", in: bytes) == true, bytes[bytes.count - 1] == UInt8(ascii: "}") else {
            throw MalformedCommand()
        }
        try reader.expectObject(bytes)
        return (author, tokenName, reader.position - 1..<bytes.count - 1)
    }
}

extension Transaction {
    /// The leases that the operations of both branches name, each once.
    public var attachedLeases: [UInt64] {
        let leases = then.flatMap(\.attachedLeases) + otherwise.flatMap(\.attachedLeases)
        return leases.count < 2 ? leases : Set(leases).sorted()
    }
}

extension Transaction.Step {
    fileprivate var attachedLeases: [UInt64] {
        switch self {
        case .put(_, _, _, let lifetime), .add(_, _, let lifetime), .update(_, _, let lifetime?),
            .setExpiry(_, let lifetime):
            lifetime.leases
        case .withPrevious(let step), .conditional(_, _, let step): step.attachedLeases
        case .nested(let transaction): transaction.attachedLeases
        case .get, .list, .delete, .deleteAll, .deleteRange, .count, .select, .update: []
        }
    }
}

extension Lifetime {
    /// Its lease, if it names a possible one.
    public var leases: [UInt64] { if case .lease(let id) = self, Lease.isValid(id: id) { [id] } else { [] } }
}
