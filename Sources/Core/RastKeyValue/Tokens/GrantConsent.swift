// The members of a request that allow grants which cover more than a folder (http-api.md §9).
internal import RastJSON

/// The unusually wide grants that a request to create or update a token asks for. It is not stored.
public struct GrantConsent: Equatable, Sendable {
    /// `"partial":true`: a prefix need not be a name with a separator. `pay` also covers `payroll/`.
    public var isForPartial = false
    /// `"all":true`: a prefix may be empty, and cover all keys.
    public var isForAll = false

    /// The least consent that these grants need.
    public init(for grants: [Grant]) {
        for grant in grants where !grant.isExact && !Notation.endsInSeparator(grant.prefix) {
            if grant.prefix.isEmpty { isForAll = true } else { isForPartial = true }
        }
    }

    /// Adds its members to a JSON object that is not empty.
    public func added(to object: [UInt8]) -> [UInt8] {
        let members = (isForPartial ? #","partial":true"# : "") + (isForAll ? #","all":true"# : "")
        return object.dropLast() + Array("\(members)}".utf8)
    }
}

extension AccessToken {
    /// Parses the body of a request that creates or imports a token.
    public static func read(request text: [UInt8]) throws(TokenFileError) -> (AccessToken, GrantConsent) {
        var reader = TokenReader(text, isRequest: true)
        return (try reader.singleToken(as: .file), reader.consent)
    }
}

extension TokenUpdate {
    /// Parses the body of a request that updates a token.
    public static func read(request text: [UInt8]) throws(TokenFileError) -> (TokenUpdate, GrantConsent) {
        var reader = TokenReader(text, isRequest: true)
        return (try reader.update(), reader.consent)
    }
}
