// Changes a tokens file atomically, so that a running node never reads half of it.
internal import Glibc
internal import RastAccess
internal import RastNetwork
internal import RastServer
internal import RastTLS

struct TokenFileEditor {
    let path: String

    /// Adds a token, and returns its secret: 256 random bits after a prefix that secret scanners can match.
    func create(name: String, grants: [Grant], isAdmin: Bool, expires: Timestamp?) throws -> String {
        let secret = Array("rast_".utf8) + Hexadecimal.digits(of: Crypto.randomBytes(32))
        try change { tokens in
            if tokens.contains(where: { $0.name == name }) {
                throw StartFailure(
                    "\(path) has a token \"\(name)\" already: choose a new name, or use `rast token remove`."
                )
            }
            tokens.append(
                AccessToken(
                    name: name, hash: Crypto.sha256(secret), grants: grants, isAdmin: isAdmin,
                    expires: expires))
        }
        return String(decoding: secret, as: UTF8.self)
    }

    func remove(name: String) throws {
        try change { tokens in
            guard let index = tokens.firstIndex(where: { $0.name == name }) else {
                // The argument is not repeated, because it may be the token itself.
                throw StartFailure("\(path) has no token of this name: `rast token list` shows the names.")
            }
            tokens.remove(at: index)
        }
    }

    func read() throws -> [AccessToken] {
        let bytes = try contents(of: path, for: "--file", bytesMax: TokenFile.bytesMax)
        do throws(TokenFileError) {
            return bytes.isEmpty ? [] : try TokenFile(bytes).tokens
        } catch {
            throw StartFailure("\(path), \(error).")
        }
    }

    private func change(_ edit: (inout [AccessToken]) throws -> Void) throws {
        // The draft is locked before the file is read, so that no concurrent change is lost.
        let draft = try AtomicFile(path, waitsForLock: true)
        do {
            var tokens = access(path, F_OK) != 0 && errno == ENOENT ? [] : try read()
            try edit(&tokens)
            let text = TokenFile.text(of: tokens)
            if text.count > TokenFile.bytesMax {
                throw StartFailure("\(path) is full: remove unused tokens.")
            }
            _ = try TokenFile(text)
            try draft.keepOwnerAndMode()
            try draft.write(text[...])
            try draft.commit()
        } catch {
            draft.discard()
            throw (error as? TokenFileError).map { UsageError("The token is not valid: \($0.problem).") }
                ?? error
        }
    }
}
