// Creates and revokes the cluster's tokens (http-api.md §11).
internal import RastAPI
internal import RastAccess
internal import RastKeyValue
internal import RastService
internal import RastWire

/// Only the response has the secret. The log gets its hash.
final class NewToken {
    let token: AccessToken
    let secret: [UInt8]?

    init(_ token: AccessToken, secret: [UInt8]?) { (self.token, self.secret) = (token, secret) }
}

extension RestAPI {
    /// Parses the body of `POST /cluster/tokens`.
    static func token(in body: ByteSlice) throws(Refusal) -> AccessToken {
        var text = body.copied
        if text.starts(with: [0xEF, 0xBB, 0xBF]) { text.removeFirst(3) }
        do throws(TokenFileError) {
            return try AccessToken.read(text, as: .file)
        } catch {
            throw Refusal(400, .badJSON, "In \(error).")
        }
    }

    static func changeTokens(_ id: CallID, _ body: ByteSlice, _ calls: inout CallTable) throws(Refusal) {
        guard calls[id].request.route == .tokens else {
            return calls.ask(.administer(.revokeToken(name: calls[id].key.copied)), for: id)
        }
        let wanted = try token(in: body)
        if wanted.name == "." || wanted.name == ".." {
            throw .badRequest("A URL cannot name a token \".\" or \"..\": choose another name.")
        }
        if calls.access.isExpired(wanted) { throw .badRequest("\"expires\" lies in the past.") }
        // A request without a token takes effect only if this is the cluster's first one.
        if calls[id].caller?.token == nil, let detail = objection(toFirst: wanted, calls.settings.access) {
            // The cluster may have tokens that this node has not applied yet.
            if calls[id].tokenCheck.confirmation == .none { return calls.askForTokens(id) }
            throw Refusal(409, .adminRequired, detail)
        }
        let secret = AccessToken.secret(from: calls.host.randomBytes)
        let isImported = !wanted.hash.isEmpty
        let token = wanted.with(
            hash: isImported ? wanted.hash : calls.host.sha256(secret),
            origin: isImported ? .imported : .created)
        calls[id].newToken = NewToken(token, secret: isImported || token.certificate != nil ? nil : secret)
        calls.ask(.administer(.createToken(token)), for: id)
    }

    /// Why this token would lock everyone out, if it were the only one.
    private static func objection(toFirst token: AccessToken, _ settings: AccessSettings) -> String? {
        guard token.isAdmin else {
            return "The first token must be an admin, because all requests need a token from then on."
        }
        if token.certificate == nil || settings.verifiesClients { return nil }
        return "Without --tls-client-ca, nobody could use this first token."
    }

    static func respondTokensChanged(_ id: CallID, _ calls: inout CallTable) {
        guard let new = calls[id].newToken else {
            let name = calls[id].key.copied
            return calls.acknowledge(id) { $0.append(revokedToken: name, to: &$1) }
        }
        calls.acknowledge(id) { $0.append(created: new.token, secret: new.secret, to: &$1) }
    }
}
