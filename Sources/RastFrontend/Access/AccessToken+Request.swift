// Reads the token that a request wants to create (http-api.md §11).
internal import RastAPI
internal import RastKeyValue
internal import RastWire

extension AccessToken {
    /// Parses the body of `POST /cluster/tokens`.
    static func wanted(in body: ByteSlice) throws(Refusal) -> AccessToken {
        var text = body.copied
        if text.starts(with: [0xEF, 0xBB, 0xBF]) { text.removeFirst(3) }
        do throws(TokenFileError) {
            return try AccessToken.read(text, as: .file)
        } catch {
            throw Refusal(400, .badJSON, "In \(error).")
        }
    }
}
