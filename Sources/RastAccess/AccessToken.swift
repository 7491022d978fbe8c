// A token as nodes know it: its name, the hash of its secret, and its rights (http-api.md §11).
internal import RastJSON

/// The right to read or write the keys with a prefix.
public struct Grant: Equatable, Sendable {
    /// Empty for all keys.
    public var prefix: [UInt8]
    public var mayRead: Bool
    public var mayWrite: Bool

    public init(prefix: [UInt8], mayRead: Bool, mayWrite: Bool) {
        self.prefix = prefix
        self.mayRead = mayRead
        self.mayWrite = mayWrite
    }
}

/// An entry of the tokens file. It is immutable, so connections and threads share it.
public final class AccessToken: Sendable {
    public let name: String
    /// The SHA-256 hash of the secret that clients send.
    public let hash: [UInt8]
    public let grants: [Grant]
    /// An admin may use all keys and all routes of clients.
    public let isAdmin: Bool
    /// The first second in which the token is not valid; nil if it does not expire.
    public let expires: Timestamp?
    let readable: KeyCoverage
    let writable: KeyCoverage

    static let nameBytesMax = 128
    static let grantsMax = 1_000
    /// The limit for all prefixes together. They travel in forwarded requests and in log entries.
    static let prefixBytesMax = 64 << 10

    public init(name: String, hash: [UInt8], grants: [Grant], isAdmin: Bool, expires: Timestamp?) {
        self.name = name
        self.hash = hash
        self.grants = grants
        self.isAdmin = isAdmin
        self.expires = expires
        readable = KeyCoverage(prefixes: isAdmin ? [[]] : grants.filter(\.mayRead).map(\.prefix))
        writable = KeyCoverage(prefixes: isAdmin ? [[]] : grants.filter(\.mayWrite).map(\.prefix))
    }

    public func isExpired(at now: Timestamp) -> Bool { expires.map { now >= $0 } ?? false }

    /// The prefixes of the keys that it may write; nil if it may write all.
    public var writablePrefixes: [[UInt8]]? {
        let prefixes = grants.filter(\.mayWrite).map(\.prefix)
        return isAdmin || prefixes.contains([]) ? nil : prefixes
    }

    /// Whether the token may learn that this key exists. A write reveals that as well as a read.
    public func maySee(_ key: [UInt8]) -> Bool { readable.contains(key) || writable.contains(key) }

    /// Appends the token as a JSON object. Only the tokens file has the hash.
    public func encode(withHash: Bool, into out: inout [UInt8]) {
        out += JSONWriter.object {
            $0.field("name", name)
            if withHash { $0.field("sha256", utf8: Hexadecimal.digits(of: hash)) }
            $0.objects("grants", grants) {
                $0.field("prefix", utf8: $1.prefix)
                $0.field("read", $1.mayRead)
                $0.field("write", $1.mayWrite)
            }
            $0.field("admin", isAdmin)
            $0.field("expires", expires?.description)
        }
    }
}
