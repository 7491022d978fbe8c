// A change of a token's rights or expiry, which keeps its secret (rule 38).
internal import RastJSON

/// The members of a token that a request names. Those that are nil stay as they are.
public struct TokenUpdate: Equatable, Sendable {
    /// The name and the certificate identify the token, and cannot change.
    public var name: String?
    public var certificate: String?
    public var grants: [Grant]?
    /// Removes the grants for the same keys, whatever their rights.
    public var removedGrants: [Grant]?
    /// Adds these rights, after the removal.
    public var addedGrants: [Grant]?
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

    public var isEmpty: Bool {
        grants == nil && !changesSingleGrants && isAdmin == nil && mayBackUp == nil && expires == nil
    }

    public var changesSingleGrants: Bool { addedGrants != nil || removedGrants != nil }

    public var encoded: [UInt8] {
        JSONWriter.object { json in
            json.field("name", name)
            json.field("certificate", certificate)
            if let grants { json.objects("grants", grants) { $1.write(to: &$0) } }
            if let removedGrants { json.objects("removeGrants", removedGrants) { $1.write(to: &$0) } }
            if let addedGrants { json.objects("addGrants", addedGrants) { $1.write(to: &$0) } }
            json.field("admin", isAdmin)
            json.field("backup", mayBackUp)
            if let expires { json.field("expires", encoded: (expires.map { "\"\($0)\"" } ?? "null").utf8) }
        }
    }

    /// The changed token; nil if it belongs to another certificate.
    public func applied(to old: AccessToken) -> AccessToken? {
        if let certificate, old.certificate?.utf8.elementsEqual(certificate.utf8) != true { return nil }
        return AccessToken(
            name: old.name, hash: old.hash, certificate: old.certificate, grants: grants(after: old.grants),
            isAdmin: isAdmin ?? old.isAdmin, mayBackUp: mayBackUp ?? old.mayBackUp,
            expires: expires ?? old.expires, origin: old.origin, updateCount: old.updateCount + 1)
    }

    /// The grants of a token that had the `old` ones.
    public func grants(after old: [Grant]) -> [Grant] {
        var result = grants ?? old
        for removed in removedGrants ?? [] { result.removeAll(where: removed.hasKeys) }
        for added in addedGrants ?? [] {
            guard let index = result.firstIndex(where: added.hasKeys) else {
                result.append(added)
                continue
            }
            if added.mayRead { result[index].mayRead = true }
            if added.mayWrite { result[index].mayWrite = true }
        }
        return result
    }
}
