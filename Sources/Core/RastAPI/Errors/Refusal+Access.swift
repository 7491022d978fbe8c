// Errors of requests that lack a token, a certificate or a right (http-api.md §9).
public import RastKeyValue

extension Refusal {
    /// `401`: the request has no token.
    public static let missingToken = Refusal(
        401, .unauthorized,
        "Authentication is required. Send the header Authorization: Bearer TOKEN, or use curl -u :TOKEN. "
            + "A client certificate without grants is not enough.")
    public static let unknownToken = Refusal(401, .unauthorized, "The token is unknown or was revoked.")
    public static let expiredToken = Refusal(401, .unauthorized, "The token has expired.")
    public static let noTokensHere = Refusal.notReady(
        "The cluster requires tokens, but this node has none: add --tokens, or run `rast token import FILE`.")
    public static let leaseForbidden = Refusal.forbidden(
        "The lease has keys that this token may not write; nothing was changed.")
    /// `400`: plain HTTP has arrived at a port with TLS.
    public static let tlsRequired = Refusal(
        400, .tlsRequired, "This port expects TLS (HTTPS), but received plain HTTP: use https:// in the URL.")

    /// `403`: a node that authenticates nobody was called from another machine, or through a proxy.
    ///
    /// A container's published port counts as another machine, so most readers run the image. The commands
    /// contain no character that JSON escapes. Without `hasPlainLoopback`, a command on the node's machine
    /// cannot create the first token either.
    public static func nodeClosed(hasPlainLoopback: Bool) -> Refusal {
        let cause = "This node has no tokens, so it serves only its own loopback address, and no proxy."
        let restart = """
            restart it with --tokens FILE after `rast token create root --admin --file FILE`. To serve \
            anyone without a token, restart it with --insecure.
            """
        guard hasPlainLoopback else { return Refusal(403, .nodeClosed, "\(cause) To open it, \(restart)") }
        return Refusal(
            403, .nodeClosed,
            """
            \(cause) To open it, create a token on its machine with `rast token create root --admin`, or \
            \(restart) With Docker, create the token with \
            `docker exec $(docker ps -qf label=rast) rast token create root --admin`, or replace the \
            container with `docker run --rm -p 127.0.0.1:8001:8001 -v rast:/data rast serve --insecure`.
            """)
    }

    /// How to give peers a proof without splitting a running cluster.
    public static let peerProofAdvice = """
        Create a secret with `rast cert create-secret peer.secret`, and start every node with \
        --peer-secret-file peer.secret. To restart one node at a time, add --insecure-peers until all nodes \
        have the secret.
        """

    /// `403`: the change would result in a cluster with tokens whose peers are not authenticated.
    public static let peersLackProof = Refusal.forbidden(
        "A cluster with tokens must authenticate its peers, because a peer can access all keys. Nothing was "
            + "changed. \(peerProofAdvice)")

    /// `403`: the caller lacks a right.
    public static func forbidden(_ detail: String) -> Refusal { Refusal(403, .forbidden, detail) }

    /// `403`: the client has not shown a certificate that the node trusts.
    public static func certificateRequired(_ reason: String) -> Refusal {
        Refusal(
            403, .clientCertificateRequired,
            "This node requires a client certificate (curl --cert FILE --key FILE): \(reason)")
    }

    public init(_ refusal: TokenRefusal) {
        func exists(_ detail: String) -> Refusal { Refusal(409, .tokenExists, detail) }
        let limits = "\(TokenRefusal.countMax) tokens with \(TokenRefusal.bytesMax >> 20) MiB"
        self =
            switch refusal {
            case .unauthorized: .unknownToken
            case .nameTaken(let name):
                exists("Token \"\(name)\" already exists: choose another name, or use `rast token update`.")
            case .otherCertificate:
                .badRequest("A token's certificate cannot be changed: create a new token.")
            case .hashTaken:
                exists("This token already exists, with a different name or different permissions.")
            case .certificateTaken:
                exists("Another token already uses this certificate: remove that token first.")
            case .wasRevoked:
                Refusal(
                    409, .tokenExists, "This token was revoked, and cannot be imported again.",
                    reason: .revoked)
            case .tooMany:
                Refusal(409, .tooManyTokens, "A cluster can have at most \(limits): remove unused ones.")
            case .tooManyGrants:
                .badRequest(
                    "A token can have at most \(AccessToken.grantsMax) grants with "
                        + "\(AccessToken.prefixBytesMax) bytes of prefixes: grant a common prefix.")
            // The name is not repeated, because it may be the token itself.
            case .notFound:
                Refusal(404, .tokenNotFound, "Token not found: `rast token list` shows the names.")
            }
    }

    /// Whether the caller is refused, and not the request.
    public var deniesAccess: Bool {
        [.unauthorized, .forbidden, .clientCertificateRequired, .nodeClosed].contains(code)
    }
}
