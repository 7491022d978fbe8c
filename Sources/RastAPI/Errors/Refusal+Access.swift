// Errors of requests that lack a token, a certificate or a right (http-api.md §11).

extension Refusal {
    /// `401`: the request has no token.
    public static let missingToken = Refusal(
        401, .unauthorized, "Send a token: Authorization: Bearer TOKEN, or as the password of curl -u :TOKEN."
    )
    public static let unknownToken = Refusal(401, .unauthorized, "This node does not know the token.")
    public static let expiredToken = Refusal(401, .unauthorized, "The token has expired.")
    /// `400`: plain HTTP has arrived at a port with TLS.
    public static let tlsRequired = Refusal(
        400, .tlsRequired, "This port expects TLS (HTTPS), and received plain HTTP: use https:// in the URL.")

    /// `403`: the caller lacks a right.
    public static func forbidden(_ detail: String) -> Refusal { Refusal(403, .forbidden, detail) }

    /// `403`: the client has not shown a certificate that the node trusts.
    public static func certificateRequired(_ reason: String) -> Refusal {
        Refusal(
            403, .clientCertificateRequired,
            "This node requires a client certificate (curl --cert FILE --key FILE): \(reason)")
    }

    /// Whether the caller is refused, and not the request.
    public var deniesAccess: Bool { [.unauthorized, .forbidden, .clientCertificateRequired].contains(code) }
}
