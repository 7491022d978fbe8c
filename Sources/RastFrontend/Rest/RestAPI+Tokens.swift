// Creates and revokes the cluster's tokens (http-api.md §11).
internal import RastAPI
internal import RastAccess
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
        guard call.request.route == .tokens else {
            return call.write(.administer(.revokeToken(name: call.key.copied)))
        }
        let wanted = try AccessToken.wanted(in: call.body)
        if wanted.name == "." || wanted.name == ".." {
            throw .badRequest("A URL cannot name a token \".\" or \"..\": choose another name.")
        }
        if call.access.isExpired(wanted) { throw .badRequest("\"expires\" lies in the past.") }
        // A request without a token takes effect only if this is the cluster's first one.
        if call.caller?.token == nil, let detail = objection(toFirst: wanted, call.settings.access) {
            // The cluster may have tokens that this node has not applied yet.
            if call.askForTokens() { return }
            throw Refusal(409, .adminRequired, detail)
        }
        let secret = AccessToken.secret(from: call.host.randomBytes)
        let isImported = !wanted.hash.isEmpty
        let token = wanted.with(
            hash: isImported ? wanted.hash : call.host.sha256(secret),
            origin: isImported ? .imported : .created)
        call.handler = TokenCreation(token, secret: isImported || token.certificate != nil ? nil : secret)
        call.write(.administer(.createToken(token)))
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
