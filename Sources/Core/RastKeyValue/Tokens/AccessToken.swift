// A token as nodes know it: its name, the hash of its secret, and its rights (http-api.md §9).
public import RastJSON

/// The right to read or write the keys with a prefix.
public struct Grant: Equatable, Sendable {
    /// Empty for all keys.
    public var prefix: [UInt8]
    public var mayRead: Bool
    public var mayWrite: Bool
    /// Only the key that equals the prefix.
    public var isExact: Bool

    public init(prefix: [UInt8], mayRead: Bool, mayWrite: Bool, isExact: Bool = false) {
        self.prefix = prefix
        self.mayRead = mayRead
        self.mayWrite = mayWrite
        self.isExact = isExact
    }

    /// Whether both name the same keys, with any rights.
    public func hasKeys(of other: Grant) -> Bool { prefix == other.prefix && isExact == other.isExact }

    fileprivate var keys: KeyRange { isExact ? KeyRange(key: prefix) : KeyRange(prefix: prefix) }

    /// The start of the queues of the locks that begin with `keys`: `lock-queue/a` for `lock/a`.
    package static func queuePrefix(of keys: [UInt8]) -> [UInt8] {
        let folder = keys.prefix { $0 != UInt8(ascii: "/") }
        return Array(folder) + "-queue".utf8 + keys.dropFirst(folder.count)
    }

    /// The prefix of the places that a node creates for the locks of this grant; nil if it has no locks.
    fileprivate var queuePrefix: [UInt8]? {
        guard mayWrite, prefix.starts(with: "lock/".utf8) || prefix.starts(with: "election/".utf8) else {
            return nil
        }
        return Self.queuePrefix(of: prefix) + (isExact ? "/" : "").utf8
    }

    func write(to json: inout JSONWriter) {
        json.field("prefix", utf8: prefix)
        if isExact { json.field("exact", true) }
        json.field("read", mayRead)
        json.field("write", mayWrite)
    }
}

/// A token of a file or of the cluster. It is immutable, so connections and threads share it.
public final class AccessToken: Sendable {
    public enum Origin: String, Sendable {
        case file, created, imported
        /// It came from a file, and was revoked. Its hash stays, so that no file makes it valid again.
        case revoked
    }

    /// The members that a JSON object has besides name and rights.
    public enum Form {
        /// None: for clients, and in forwarded requests.
        case visible
        /// Whether it comes from a file, in the output of `rast token list`.
        case listed
        /// The hash, unless it follows from the certificate.
        case file
        /// The hash, in a request that imports the token.
        case imported
        /// The hash and the origin, in entries and snapshots.
        case stored
    }

    public let name: String
    /// The SHA-256 hash of the secret that clients send. With a certificate, it is only an identifier.
    public let hash: [UInt8]
    /// The common name of the clients' certificates, if they need no secret.
    public let certificate: String?
    public let grants: [Grant]
    /// An admin may use all keys and all routes of clients.
    public let isAdmin: Bool
    public let mayBackUp: Bool
    /// The first second in which the token is not valid; nil if it does not expire.
    public let expires: Timestamp?
    public let origin: Origin
    /// How often its rights were changed, from format 7 on.
    public let updateCount: UInt64
    /// Identifies the hash in log entries, and does not reveal it. Each update changes it, so the store
    /// refuses a write that a node has checked against older rights.
    public let fingerprint: UInt64
    package let readable: KeyCoverage
    package let writable: KeyCoverage

    public static let nameBytesMax = 128
    public static let grantsMax = 1_000
    /// The limit for all prefixes together. They travel in forwarded requests and in log entries.
    public static let prefixBytesMax = 64 << 10

    public init(
        name: String, hash: [UInt8], certificate: String? = nil, grants: [Grant] = [], isAdmin: Bool = false,
        mayBackUp: Bool = false, expires: Timestamp? = nil, origin: Origin = .file,
        fingerprint: UInt64? = nil, updateCount: UInt64 = 0
    ) {
        self.name = name
        self.hash = hash
        self.certificate = certificate
        self.origin = origin
        self.grants = grants
        self.isAdmin = isAdmin
        self.mayBackUp = mayBackUp
        self.expires = expires
        self.updateCount = updateCount
        self.fingerprint = fingerprint ?? (Self.fingerprint(of: hash) &+ updateCount)
        readable = KeyCoverage(isAdmin ? [.all] : grants.filter(\.mayRead).map(\.keys))
        writable = KeyCoverage(isAdmin ? [.all] : grants.filter(\.mayWrite).map(\.keys))
    }

    /// Parses a JSON object. Only a stored token needs a hash.
    public static func read(_ text: [UInt8], as form: Form) throws(TokenFileError) -> AccessToken {
        var reader = TokenReader(text)
        return try reader.singleToken(as: form)
    }

    /// The same rights with another identity.
    public func with(hash: [UInt8], origin: Origin, fingerprint: UInt64? = nil) -> AccessToken {
        AccessToken(
            name: name, hash: hash, certificate: certificate, grants: grants, isAdmin: isAdmin,
            mayBackUp: mayBackUp, expires: expires, origin: origin, fingerprint: fingerprint)
    }

    /// The cluster's record of its revocation.
    var revoked: AccessToken { AccessToken(name: name, hash: hash, origin: .revoked) }

    /// Readers refuse a token that exceeds these limits.
    var hasGrantsWithinLimits: Bool {
        grants.count <= Self.grantsMax && grants.reduce(0) { $0 + $1.prefix.count } <= Self.prefixBytesMax
    }

    static func fingerprint(of hash: [UInt8]) -> UInt64 {
        var mixed = StateHash()
        mixed.mix(hash.span)
        return mixed.value
    }

    /// The identifier of a certificate's token in a file. It must stay the same when the token is imported.
    var derivedHash: [UInt8]? {
        certificate.map { certificate in
            (0..<4).flatMap {
                Leases.bytes(Self.fingerprint(of: Array("\($0) \(name)\n\(certificate)".utf8)))
            }
        }
    }

    /// Its size, as the cluster's limit counts it.
    var byteCount: Int { grants.reduce(name.utf8.count + 256) { $0 + $1.prefix.count + 48 } }

    /// Compares bytes, because the equality of strings depends on the version of Unicode.
    func isNamed(_ bytes: some Sequence<UInt8>) -> Bool {
        origin != .revoked && name.utf8.elementsEqual(bytes)
    }

    public func isExpired(at now: Timestamp) -> Bool { expires.map { now >= $0 } ?? false }

    /// The prefixes of the keys that it may write, as commands about leases name them; nil if it may write
    /// all.
    public var writablePrefixes: [[UInt8]]? {
        let prefixes = grants.filter(\.mayWrite).map(\.prefix)
        return isAdmin || prefixes.contains([]) ? nil : prefixes + queuePrefixes
    }

    /// A lease still belongs to the token if it has a place in the queue of one of the token's locks.
    var queuePrefixes: [[UInt8]] { grants.compactMap(\.queuePrefix) }

    /// Whether the token may learn that this key exists. A write reveals that as well as a read.
    public func maySee(_ key: [UInt8]) -> Bool { readable.contains(key) || writable.contains(key) }

    public func encoded(as form: Form) -> [UInt8] { JSONWriter.object { write(to: &$0, as: form) } }

    public func write(to json: inout JSONWriter, as form: Form = .visible) {
        json.field("name", name)
        if form != .visible, form != .listed, !hash.isEmpty, form != .file || hash != derivedHash {
            json.field("sha256", utf8: Hexadecimal.digits(of: hash))
        }
        json.field("certificate", certificate)
        json.objects("grants", grants) { $1.write(to: &$0) }
        json.field("admin", isAdmin)
        if mayBackUp { json.field("backup", true) }
        json.field("expires", expires?.description)
        if form == .listed, origin == .file { json.field("file", true) }
        if form == .stored { json.field("origin", origin.rawValue) }
        if form == .stored, updateCount > 0 { json.field("updates", updateCount) }
    }
}
