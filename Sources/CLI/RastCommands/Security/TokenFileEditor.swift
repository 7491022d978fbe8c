// Changes a tokens file atomically, so that a running node never reads half of it.
internal import Glibc
internal import RastAccess
internal import RastKeyValue
internal import RastProgramSupport
internal import RastSystem
internal import RastTLS

struct TokenFileEditor {
    let path: String

    /// Adds a token with these rights, and returns its secret; nil for a certificate's token.
    func create(_ rights: AccessToken) throws -> String? {
        let secret = rights.certificate == nil ? AccessToken.secret(from: Crypto.randomBytes) : nil
        try change { tokens in
            if tokens.contains(where: { $0.name == rights.name }) {
                throw StartFailure(
                    "Token \"\(rights.name)\" already exists in \(path): choose another name, or use `rast "
                        + "token update`."
                )
            }
            tokens.append(rights.with(hash: secret.map { Crypto.sha256($0) } ?? [], origin: .file))
        }
        return secret.map { String(decoding: $0, as: UTF8.self) }
    }

    /// Returns the changed token.
    func update(name: String, _ update: TokenUpdate) throws -> AccessToken {
        try change { tokens in
            let index = try index(of: name, in: tokens)
            guard let token = update.applied(to: tokens[index]) else {
                throw StartFailure("The certificate of a token cannot change: create another token.")
            }
            tokens[index] = token
            return token
        }
    }

    func remove(name: String) throws {
        _ = try change { tokens in tokens.remove(at: try index(of: name, in: tokens)) }
    }

    private func index(of name: String, in tokens: [AccessToken]) throws -> Int {
        guard let index = tokens.firstIndex(where: { $0.name == name }) else {
            // The argument is not repeated, because it may be the token itself.
            throw StartFailure("Token not found in \(path): `rast token list` shows the names.")
        }
        return index
    }

    func read() throws -> [AccessToken] {
        try checkCredentialPath(path, for: "The tokens file")
        return try parse(contents(of: path, for: "--file", bytesMax: TokenSet.bytesMax))
    }

    private func parse(_ bytes: [UInt8]) throws -> [AccessToken] {
        do throws(TokenFileError) {
            return bytes.isEmpty ? [] : try TokenSet(bytes).tokens
        } catch {
            throw StartFailure("\(path), \(error).")
        }
    }

    private func change<Value>(_ edit: (inout [AccessToken]) throws -> Value) throws -> Value {
        // The draft is locked before the file is read, so that no concurrent change is lost.
        let draft = try AtomicFile(path, waitsForLock: true)
        do {
            var tokens = access(path, F_OK) != 0 && errno == ENOENT ? [] : try read()
            let result = try edit(&tokens)
            let text = TokenSet.text(of: tokens)
            if text.count > TokenSet.bytesMax {
                throw StartFailure("\(path) is full: remove unused tokens.")
            }
            _ = try TokenSet(text)
            try draft.keepOwnerAndMode()
            try draft.write(text[...])
            try draft.commit()
            return result
        } catch {
            draft.discard()
            throw (error as? TokenFileError).map { UsageError("The token is not valid: \($0.problem).") }
                ?? error
        }
    }
}
