// Writes responses about tokens, and about the proofs of peers (http-api.md §9, §11).
internal import RastJSON

extension ResponseWriter {
    /// `401` with the accepted schemes. A browser opens a password dialog for Basic, so scripts of a page can
    /// do without it.
    public func appendUnauthorized(_ refusal: Refusal, offersBasic: Bool, to out: inout [UInt8]) {
        var fields: [UInt8] = []
        fields.append(literal: "WWW-Authenticate: Bearer realm=\"rast\"\r\n")
        if offersBasic {
            fields.append(literal: "WWW-Authenticate: Basic realm=\"rast\", charset=\"UTF-8\"\r\n")
        }
        appendProblem(refusal, fields: fields.span, to: &out)
    }

    /// `200` with the caller's token as a JSON object; nil if the node requires none.
    public func append(token: [UInt8]?, to out: inout [UInt8]) {
        let body = (token ?? Array("{\"grants\":[],\"admin\":true}".utf8)) + [UInt8(ascii: "\n")]
        append(Self.object, body, to: &out)
    }

    /// `204` with the answer to a peer's challenge.
    public func append(challenge: [UInt8], to out: inout [UInt8]) {
        begin("HTTP/1.1 204 No Content\r\nCache-Control: no-store\r\n", to: &out)
        out.append(literal: "Rast-Challenge: ")
        out += challenge
        out.append(literal: "\r\n\r\n")
    }
}
