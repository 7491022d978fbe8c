// The requests of `rast token` to a cluster.
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem

/// Failures are printed, and thrown as exit statuses.
struct TokensClient {
    private var client: ClusterClient

    init(_ options: ClientOptions) throws { client = try options.client() }

    init(_ client: ClusterClient) { self.client = client }

    /// Returns the secret; nil for a certificate's token.
    mutating func create(_ token: AccessToken) throws -> String? {
        var request = ClientRequest(.post, path: "/cluster/tokens")
        request.attach(json: GrantConsent(for: token.grants).added(to: token.encoded(as: .file)))
        let response: ClientResponse
        do {
            response = try send(request)
        } catch let error as ClientError {
            printError(
                "If `rast token list` shows the token, its secret is lost: revoke it, and create it again.")
            throw error
        }
        guard response.status == 201, let body = JSONValue(response.body) else { throw refused(response) }
        return body["token"]?.string
    }

    /// Returns the reason if the cluster has another token in its place.
    mutating func adopt(_ token: AccessToken) throws -> (reason: String, wasRevoked: Bool)? {
        var request = ClientRequest(.post, path: "/cluster/tokens")
        request.isRepeatable = true
        request.attach(json: token.encoded(as: .imported))
        let response = try send(request)
        if response.problem?.code == "token_exists" {
            return (response.errorText, response.problem?.reason == "revoked")
        }
        // A file can have a name that the cluster refuses. Its other tokens are still imported.
        if response.problem?.code == "bad_request" { return (response.errorText, false) }
        guard response.status == 201 else { throw refused(response) }
        return nil
    }

    /// The tokens that one node accepts.
    mutating func list() throws -> [AccessToken] {
        let response = try send(ClientRequest(.get, path: "/cluster/tokens"))
        guard let tokens = TokenInventory.tokens(in: response) else { throw refused(response) }
        return tokens
    }

    /// The tokens that any member accepts.
    mutating func inventory() throws -> TokenInventory {
        try inventory(beginningWith: try send(ClientRequest(.get, path: "/cluster/tokens")))
    }

    /// Nil if the caller's token is refused.
    mutating func inventoryIfAdmitted() throws -> TokenInventory? {
        let response = try send(ClientRequest(.get, path: "/cluster/tokens"))
        return response.isDenied ? nil : try inventory(beginningWith: response)
    }

    private func inventory(beginningWith list: ClientResponse) throws -> TokenInventory {
        guard let tokens = TokenInventory.tokens(in: list) else { throw refused(list) }
        var node = ClusterClient([list.endpoint], timeoutNanoseconds: client.timeoutNanoseconds)
        return TokenInventory(tokens, status: try node.expectSuccess(ClientRequest(.get, path: "/status")))
    }

    /// Whether the caller would lock all admins out by revoking the tokens of this name.
    mutating func isOnlyAdmin(_ name: String, among tokens: [AccessToken]) throws -> Bool {
        let now = Timestamp(seconds: Int(wallClockSeconds()))
        let admins = tokens.filter { $0.isAdmin && !$0.isExpired(at: now) }
        guard Set(admins.map(\.name)) == [name] else { return false }
        let own = try client.expectSuccess(ClientRequest(.get, path: "/token"))
        return JSONValue(own.body)?["name"]?.string == name
    }

    private static func path(of name: String) throws -> [UInt8] {
        "/cluster/tokens".utf8 + Array(keyPath(try argumentBytes(name, "NAME")).dropFirst("/kv".count))
    }

    /// Returns the changed token.
    mutating func update(_ name: String, _ update: TokenUpdate) throws -> AccessToken {
        var request = ClientRequest(.patch, path: try Self.path(of: name))
        request.isRepeatable = true
        let consent = GrantConsent(for: (update.grants ?? []) + (update.addedGrants ?? []))
        request.attach(json: consent.added(to: update.encoded))
        let response = try send(request)
        guard response.isSuccess else { throw refused(response) }
        return try AccessToken.read(response.body, as: .visible)
    }

    /// Returns the response if the node that has answered knows no such token.
    mutating func remove(_ name: String) throws -> ClientResponse? {
        var request = ClientRequest(.delete, path: try Self.path(of: name))
        request.isRepeatable = true
        let response = try send(request)
        if response.problem?.code == "token_not_found" { return client.hasRepeatedWrite ? nil : response }
        guard response.isSuccess else { throw refused(response) }
        return nil
    }

    private mutating func send(_ request: consuming ClientRequest) throws -> ClientResponse {
        request.sendsTimeout = true
        return try client.send(request)
    }
}
