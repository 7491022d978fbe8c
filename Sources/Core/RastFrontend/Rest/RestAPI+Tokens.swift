// Creates, updates and revokes the cluster's tokens (http-api.md §9).
internal import RaftCore
internal import RastAPI
internal import RastAccess
internal import RastHTTP
internal import RastKeyValue
internal import RastService
internal import RastWire

/// A request that creates a token. Only the response has the secret. The log gets its hash.
private final class TokenCreation: RestHandler {
    private let token: AccessToken
    private let secret: [UInt8]?

    init(_ token: AccessToken, secret: [UInt8]?) { (self.token, self.secret) = (token, secret) }

    func receive(_ result: ServiceResult, _ call: borrowing CallContext) {
        guard case .written(.none, _) = result else { return RestAPI.receive(result, call) }
        call.respond { $0.append(created: token, secret: secret, to: &$1) }
    }
}

extension RestAPI {
    static func changeTokens(_ call: borrowing CallContext) throws(Refusal) {
        // Without a leader, this node cannot know whether the cluster has tokens.
        guard call.service.hasLeader else { return call.ask(.requireLeader) }
        if isTokenUpdate(call) { return try updateToken(call) }
        guard call.request.route == .tokens else { return revokeToken(call) }
        let wanted = try AccessToken.wanted(in: call.body)
        if wanted.name == "." || wanted.name == ".." {
            throw .badRequest("A token cannot be named \".\" or \"..\": choose another name.")
        }
        if call.access.isExpired(wanted) { throw .badRequest("\"expires\" is in the past.") }
        // A request without a token takes effect only if this is the cluster's first one.
        if call.caller?.token == nil, let detail = objection(toFirst: wanted, call.settings.access) {
            // The cluster may have tokens that this node has not applied yet.
            if call.askForTokens() { return }
            throw Refusal(409, .adminRequired, detail)
        }
        if call.caller?.token == nil, call.settings.access.lacksPeerProof, !call.service.isOnlyMember {
            throw .peersLackProof
        }
        let secret = AccessToken.secret(from: call.host.randomBytes)
        let isImported = !wanted.hash.isEmpty
        let token = wanted.with(
            hash: isImported ? wanted.hash : call.host.sha256(secret),
            origin: isImported ? .imported : .created)
        call.handler = TokenCreation(token, secret: isImported || token.certificate != nil ? nil : secret)
        call.write(.administer(.createToken(token)))
    }

    private static func isTokenUpdate(_ call: borrowing CallContext) -> Bool {
        call.request.route == .namedToken && call.message.head.method == .patch
    }

    private static func updateToken(_ call: borrowing CallContext) throws(Refusal) {
        let name = call.key.copied
        let present = call.service.tokens?.token(named: name)?.grants ?? []
        var update = try TokenUpdate.wanted(in: call.body, present: present)
        guard update.name?.utf8.elementsEqual(name) != false else {
            throw .badRequest("A token cannot be renamed: create a new token.")
        }
        if update.isEmpty {
            throw .badRequest(#"Give "grants", "addGrants", "removeGrants", "admin", "backup" or "expires"."#)
        }
        if let end = update.expires ?? nil, end.seconds <= call.host.clocks.wallClockMilliseconds / 1_000 {
            throw .badRequest("\"expires\" is in the past.")
        }
        update.name = String(decoding: name, as: UTF8.self)
        // The path may be too long for a name, or contain control characters.
        guard (try? TokenUpdate(update.encoded)) != nil else { throw Refusal(TokenRefusal.notFound) }
        call.write(.administer(.updateToken(update)))
    }

    /// A name may belong to a token of the cluster and to one of the file. Both end in one entry.
    private static func revokeToken(_ call: borrowing CallContext) {
        let name = call.key.copied
        guard let fileToken = call.access.credentials.tokens?.token(named: name) else {
            return call.write(.administer(.revokeToken(name: name)))
        }
        call.write(.administer(.revokeFileToken(fileToken)))
    }

    /// Answers an update or a revocation of a name that the cluster has not found.
    static func respondTokenNotFound(_ call: borrowing CallContext) {
        guard call.access.hasValidFileToken(named: call.key.copied) else {
            return call.refuse(Refusal(TokenRefusal.notFound))
        }
        guard isTokenUpdate(call) else { return call.refuse(fileTokenStays) }
        call.refuse(
            Refusal(
                404, .tokenNotFound,
                "This token is in a tokens file. Change it there, or first run `rast token import FILE`."))
    }

    /// For a revocation that has not ended the token of this node's file.
    private static let fileTokenStays = Refusal(
        409, .tokenExists,
        "A token of this name stays valid, because it is in a tokens file. The leader has another file: "
            + "run `rast token import FILE` with that file, and revoke it again.")

    /// Answers an update or a revocation that is applied.
    static func respondTokenChange(_ call: borrowing CallContext) {
        let name = call.key.copied
        guard isTokenUpdate(call) else {
            if call.access.hasValidFileToken(named: name) { return call.refuse(fileTokenStays) }
            return call.respond { $0.append(revokedToken: name, to: &$1) }
        }
        guard let token = call.service.tokens?.token(named: name) else {
            return call.refuse(Refusal(TokenRefusal.notFound))
        }
        call.respond { $0.append(token: token, to: &$1) }
    }

    /// Why this token would lock everyone out, if it were the only one.
    private static func objection(toFirst token: AccessToken, _ settings: AccessSettings) -> String? {
        guard token.isAdmin else {
            return "The first token must be an admin, because all requests need a token from then on."
        }
        if token.certificate == nil || settings.verifiesClients { return nil }
        return "Without --tls-client-ca, nobody could use this first token."
    }
}
