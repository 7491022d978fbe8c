// The requests of `rast token` to a cluster.
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport

/// Failures are printed, and thrown as exit statuses.
struct TokensClient {
    private var client: ClusterClient

    /// The limit for a node's status, which only chooses a hint.
    private static let statusTimeoutNanoseconds: UInt64 = 1_000_000_000

    init(_ options: ClientOptions) throws { client = try options.client() }

    /// Returns the secret; nil for a certificate's token.
    mutating func create(_ token: AccessToken) throws -> String? {
        var request = ClientRequest(.post, path: "/cluster/tokens")
        request.attach(json: token.encoded(as: .file))
        let response: ClientResponse
        do {
            response = try send(request)
        } catch let error as ClientError {
            printError(
                "If `rast token list` shows the token, its secret is lost: remove it, and create it again.")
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

    mutating func list() throws -> [AccessToken] {
        let response = try send(ClientRequest(.get, path: "/cluster/tokens"))
        guard let tokens = Self.listedTokens(in: response) else { throw refused(response) }
        return tokens
    }

    private static func listedTokens(in response: ClientResponse) -> [AccessToken]? {
        guard response.isSuccess, let tokens = JSONValue(response.body)?["tokens"]?.elements else {
            return nil
        }
        return tokens.compactMap { try? AccessToken.read(Array(response.body[$0.range]), as: .visible) }
    }

    /// Whether one of the endpoints reports a tokens file.
    func hasTokensFile() -> Bool {
        let answers = ClusterClient.send(
            ClientRequest(.get, path: "/status"), toEach: client.endpoints,
            timeoutNanoseconds: Self.statusTimeoutNanoseconds)
        for case .success(let response) in answers {
            if JSONValue(response.body)?["access"]?["tokensFile"] != nil { return true }
        }
        return false
    }

    /// Whether the caller would lock all admins out by removing this token.
    mutating func isOnlyAdmin(_ name: String) throws -> Bool {
        guard try list().filter(\.isAdmin).map(\.name) == [name] else { return false }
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
        request.attach(json: update.encoded)
        let response = try send(request)
        if response.problem?.code == "method_not_allowed" {
            throw failed("\(response.endpoint) cannot update tokens: upgrade all nodes first.")
        }
        guard response.isSuccess else { throw refused(response) }
        return try AccessToken.read(response.body, as: .visible)
    }

    mutating func remove(_ name: String) throws {
        var request = ClientRequest(.delete, path: try Self.path(of: name))
        request.isRepeatable = true
        let response = try send(request)
        let isGone = response.problem?.code == "token_not_found" && client.hasRepeatedWrite
        guard response.isSuccess || isGone else { throw refused(response) }
    }

    private mutating func send(_ request: consuming ClientRequest) throws -> ClientResponse {
        request.sendsTimeout = true
        let response = try client.send(request)
        guard response.problem?.code == "no_route" else { return response }
        throw StartFailure(
            "\(response.endpoint) cannot store tokens: upgrade all nodes first, or use --file.")
    }
}
