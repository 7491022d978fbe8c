// Writes responses about tokens, and about the proofs of peers (http-api.md §9).
internal import RastJSON
public import RastKeyValue

extension ResponseWriter {
    /// `401` with the accepted schemes. A browser opens a password dialog for Basic, so scripts of a page can
    /// do without it.
    @discardableResult
    public func appendUnauthorized(_ refusal: Refusal, offersBasic: Bool, to out: inout [UInt8]) -> Int {
        var fields: [UInt8] = []
        // Python's urllib and Ansible give up at a scheme that they do not know.
        if offersBasic {
            fields.append(literal: "WWW-Authenticate: Basic realm=\"rast\", charset=\"UTF-8\"\r\n")
        }
        fields.append(literal: "WWW-Authenticate: Bearer realm=\"rast\"\r\n")
        return appendProblem(refusal, fields: fields.span, to: &out)
    }

    /// `200` with the caller's token as a JSON object; nil if the node requires none.
    @discardableResult
    public func append(token: AccessToken?, to out: inout [UInt8]) -> Int {
        let object = token?.encoded(as: .visible) ?? Array("{\"grants\":[],\"admin\":true}".utf8)
        return append(200, Self.object, object + [UInt8(ascii: "\n")], to: &out)
    }

    /// `200` with a list of tokens, without their hashes. Those of the file must come last.
    ///
    /// A field of the head counts them, because released clients refuse a token with a further member.
    @discardableResult
    public func append(tokens: [AccessToken], to out: inout [UInt8]) -> Int {
        let body = JSONWriter.line { $0.objects("tokens", tokens) { $1.write(to: &$0) } }
        let status = begin(200, Self.object, to: &out)
        field("Rast-File-Tokens: ", UInt64(tokens.count { $0.origin == .file }), to: &out)
        end(body.span, to: &out)
        return status
    }

    /// `201` with a new token, and its secret if it has one.
    @discardableResult
    public func append(created token: AccessToken, secret: [UInt8]?, to out: inout [UInt8]) -> Int {
        let body = JSONWriter.line {
            token.write(to: &$0)
            $0.field("token", utf8: secret)
        }
        return append(201, Self.object, body, to: &out)
    }

    @discardableResult
    public func append(revokedToken name: [UInt8], to out: inout [UInt8]) -> Int {
        append(200, Self.object, JSONWriter.line { $0.field("name", utf8: name) }, to: &out)
    }

    /// `204` with the answer to a peer's challenge.
    @discardableResult
    public func append(challenge: [UInt8], to out: inout [UInt8]) -> Int {
        let status = begin(204, "Cache-Control: no-store\r\n", to: &out)
        out.append(literal: "Rast-Challenge: ")
        out += challenge
        out.append(literal: "\r\n\r\n")
        return status
    }
}
