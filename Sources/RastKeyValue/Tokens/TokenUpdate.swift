// A change of a token's rights or expiry, which keeps its secret (rule 38).
internal import RastJSON

/// The members of a token that a request names. Those that are nil stay as they are.
public struct TokenUpdate: Equatable, Sendable {
    /// The name and the certificate identify the token, and cannot change.
    public var name: String?
    public var certificate: String?
    public var grants: [Grant]?
    public var isAdmin: Bool?
    public var mayBackUp: Bool?
    /// With `.some(nil)`, the token no longer expires.
    public var expires: Timestamp??

    public init() {}

    /// Parses a JSON object.
    public init(_ text: [UInt8]) throws(TokenFileError) {
        var reader = TokenReader(text)
        self = try reader.update()
    }

    public var isEmpty: Bool { grants == nil && isAdmin == nil && mayBackUp == nil && expires == nil }

    public var encoded: [UInt8] {
        JSONWriter.object { json in
            json.field("name", name)
            json.field("certificate", certificate)
            if let grants { json.objects("grants", grants) { $1.write(to: &$0) } }
            json.field("admin", isAdmin)
            json.field("backup", mayBackUp)
            if let expires { json.field("expires", encoded: (expires.map { "\"\($0)\"" } ?? "null").utf8) }
        }
    }

    /// The changed token; nil if it belongs to another certificate.
    public func applied(to old: AccessToken) -> AccessToken? {
        if let certificate, old.certificate?.utf8.elementsEqual(certificate.utf8) != true { return nil }
        return AccessToken(
            name: old.name, hash: old.hash, certificate: old.certificate, grants: grants ?? old.grants,
            isAdmin: isAdmin ?? old.isAdmin, mayBackUp: mayBackUp ?? old.mayBackUp,
            expires: expires ?? old.expires, origin: old.origin, updateCount: old.updateCount + 1)
    }
}
