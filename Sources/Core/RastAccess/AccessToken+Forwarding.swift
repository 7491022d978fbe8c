// The name and grants of a token, as a forwarded request carries them to the leader.
internal import RastJSON
public import RastKeyValue

extension AccessToken {
    /// The longest fields of a token: JSON escapes take 6 bytes, and Base64 adds a third.
    public static let forwardedBytesMax = 8 * (prefixBytesMax + nameBytesMax) + 64 * grantsMax

    /// The author of a write that a node sends by itself, on behalf of a client that may be gone.
    public static let node = AccessToken(name: "rast", hash: [], isAdmin: true)

    /// Appends the fields `Rast-Token` and `Rast-Author`. The leader needs the grants only for requests with
    /// a lease, because the first node cannot know its keys.
    public func appendForwardedFields(withGrants: Bool, to out: inout [UInt8]) {
        let rights = AccessToken(name: name, hash: [], grants: withGrants ? grants : [], isAdmin: isAdmin)
        let object = rights.encoded(as: .visible)
        out.append(literal: "Rast-Token: ")
        out.append(base64: object.span)
        out.append(literal: "\r\nRast-Author: ")
        out.append(hexadecimal16: fingerprint)
        out.append(literal: origin == .file ? " file\r\n" : "\r\n")
    }

    /// Reads the values of these fields; nil if one is malformed.
    public static func forwarded(in field: Span<UInt8>, author: [UInt8]?) -> AccessToken? {
        var object: [UInt8] = []
        guard object.append(base64Decoding: field), let token = try? read(object, as: .visible) else {
            return nil
        }
        guard let author else { return token }
        guard let fingerprint = UInt64(String(decoding: author.prefix(16), as: UTF8.self), radix: 16) else {
            return nil
        }
        return token.with(hash: [], origin: author.count > 16 ? .file : .created, fingerprint: fingerprint)
    }

    /// A new secret, from 256 random bits. Secret scanners can match its prefix.
    public static func secret(from draw: (_ count: Int) -> [UInt8]) -> [UInt8] {
        "rast_".utf8 + Hexadecimal.digits(of: draw(32))
    }
}
