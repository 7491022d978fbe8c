// Reads the token that a request wants to create or update (http-api.md §9).
internal import RastAPI
internal import RastJSON
internal import RastKeyValue
internal import RastWire

extension AccessToken {
    /// Parses the body of `POST /cluster/tokens`.
    static func wanted(in body: ByteSlice) throws(Refusal) -> AccessToken {
        let (token, consent) = try parse(body) { text throws(TokenFileError) in try read(request: text) }
        // An imported token has a hash, and already has these grants in its file.
        if token.hash.isEmpty { try consent.require(for: token.grants) }
        return token
    }
}

extension TokenUpdate {
    /// Parses the body of `PATCH /cluster/tokens/{name}`. The token may keep its `present` grants.
    static func wanted(in body: ByteSlice, present: [Grant]) throws(Refusal) -> TokenUpdate {
        let (update, consent) = try parse(body) { text throws(TokenFileError) in try read(request: text) }
        let named = (update.grants ?? []) + (update.addedGrants ?? [])
        try consent.require(for: named.filter { !present.contains(where: $0.hasKeys) })
        return update
    }
}

extension GrantConsent {
    fileprivate func require(for grants: [Grant]) throws(Refusal) {
        for grant in grants where !grant.isExact {
            // A script's unset variable must not grant everything.
            guard isForAll || !grant.prefix.isEmpty else {
                throw .badRequest(#"An empty prefix would grant all keys. If you mean that, add "all":true."#)
            }
            if !isForPartial {
                try Refusal.requireSeparator(endingPrefix: grant.prefix, or: #""partial":true to the token"#)
            }
        }
    }
}

private func parse<Value>(
    _ body: ByteSlice, _ read: ([UInt8]) throws(TokenFileError) -> Value
) throws(Refusal) -> Value {
    let bytes = body.copied
    do throws(TokenFileError) {
        return try read(Notation.text(ofFile: bytes) ?? bytes)
    } catch {
        throw Refusal(400, .badJSON, "In \(error).")
    }
}
