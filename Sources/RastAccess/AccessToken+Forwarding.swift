// The name and grants of a token, as a forwarded request carries them to the leader.
internal import RastJSON

extension AccessToken {
    /// The longest ``forwardedField(withGrants:)``: JSON escapes take 6 bytes, and Base64 adds a third.
    public static let forwardedBytesMax = 8 * (prefixBytesMax + nameBytesMax) + 64 * grantsMax

    /// The value of the field `Rast-Token`. The leader needs the grants only for requests about a lease,
    /// because the first node cannot know its keys.
    public func forwardedField(withGrants: Bool) -> [UInt8] {
        var object: [UInt8] = []
        AccessToken(name: name, hash: [], grants: withGrants ? grants : [], isAdmin: isAdmin, expires: nil)
            .encode(withHash: false, into: &object)
        var field: [UInt8] = []
        field.append(base64: object.span)
        return field
    }

    /// Reads the field `Rast-Token`; nil if it is malformed.
    public static func forwarded(in field: Span<UInt8>) -> AccessToken? {
        var object: [UInt8] = []
        guard object.append(base64Decoding: field) else { return nil }
        var reader = TokenReader(object)
        return try? reader.forwardedToken()
    }
}
