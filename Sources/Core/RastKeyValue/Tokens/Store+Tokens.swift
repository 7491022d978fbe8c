// Creates, updates and revokes the cluster's tokens, and checks each write against them (rule 38).
internal import RastJSON

/// Why the cluster's tokens refuse a command. Nothing has changed.
public enum TokenRefusal: Equatable, Sendable {
    /// The command has no token, a revoked one, or one that was updated since.
    case unauthorized
    indirect case nameTaken(String)
    case hashTaken, certificateTaken, otherCertificate, wasRevoked, tooMany, tooManyGrants, notFound

    /// The limits of all tokens of a cluster, including revoked ones of files.
    public static let countMax = 10_000
    public static let bytesMax = 4 << 20
}

extension Command {
    /// Appends `{"at":123456,"createToken":{"name":"ci","sha256":"…",…}}`.
    public static func appendCreate(_ token: AccessToken, at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out += ",\"createToken\":".utf8 + token.encoded(as: .stored) + "}".utf8
    }

    /// Appends a command: `{"at":123456,"updateToken":{"name":"ci","admin":false}}`.
    public static func append(_ update: TokenUpdate, at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out += ",\"updateToken\":".utf8 + update.encoded + "}".utf8
    }

    /// Appends `{"at":123456,"revokeToken":"ci"}`.
    public static func appendRevoke(token name: [UInt8], at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out.append(literal: ",\"revokeToken\":")
        append(bytes: name, to: &out)
        out.append(literal: "}")
    }

    /// Appends a command, which revokes a token of a file and the cluster's token of its name:
    /// `{"at":123456,"revokeFileToken":{"name":"ci","sha256":"…",…,"origin":"revoked"}}`.
    public static func appendRevoke(fileToken: AccessToken, at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out += ",\"revokeFileToken\":".utf8 + fileToken.revoked.encoded(as: .stored) + "}".utf8
    }
}

extension Store {
    /// The reply to a command whose author may not send it at this place of the log; nil if it may.
    mutating func refusal(of author: Author?) -> Reply? {
        if let tokens, !tokens.admits(author), !(mayLackTokens && author != nil) {
            return finish(.refused, .tokenRefused(.unauthorized))
        }
        guard let author, !author.leases.isEmpty else { return nil }
        let writable = KeyCoverage(
            author.prefixes.map { KeyRange(prefix: $0) } + author.keys.map { KeyRange(key: $0) })
        let isOwner = author.leases.allSatisfy { leases.hasKeys(of: $0, onlyIn: writable) }
        return isOwner ? nil : finish(.refused, .leaseForbidden)
    }

    mutating func create(_ token: AccessToken, _ at: ClusterTime) -> Reply {
        guard token.origin != .revoked else { return malformed() }
        advance(to: at)
        let text = token.encoded(as: .stored)
        // An import can be repeated.
        if tokens?.token(withHash: token.hash)?.encoded(as: .stored) == text { return finish(.none, .none) }
        if let refusal = tokens?.conflict(with: token) { return finish(.refused, .tokenRefused(refusal)) }
        return replaceTokens(with: (tokens?.tokens ?? []) + [token], changing: text)
    }

    mutating func apply(_ update: TokenUpdate, _ at: ClusterTime) -> Reply {
        guard let name = update.name else { return malformed() }
        advance(to: at)
        var all = tokens?.tokens ?? []
        guard let index = all.firstIndex(where: { $0.isNamed(name.utf8) }) else {
            return finish(.refused, .tokenRefused(.notFound))
        }
        guard let new = update.applied(to: all[index]) else {
            return finish(.refused, .tokenRefused(.otherCertificate))
        }
        guard new.hasGrantsWithinLimits else { return finish(.refused, .tokenRefused(.tooManyGrants)) }
        if new.encoded(as: .visible) == all[index].encoded(as: .visible) { return finish(.none, .none) }
        all[index] = new
        guard all.reduce(0, { $0 + $1.byteCount }) <= TokenRefusal.bytesMax else {
            return finish(.refused, .tokenRefused(.tooMany))
        }
        return replaceTokens(with: all, changing: new.encoded(as: .stored))
    }

    mutating func revoke(token name: [UInt8], _ at: ClusterTime) -> Reply {
        advance(to: at)
        guard let rest = tokens?.tokens(afterRevoking: name) else {
            return finish(.refused, .tokenRefused(.notFound))
        }
        return replaceTokens(with: rest, changing: name)
    }

    mutating func revoke(fileToken: AccessToken, _ at: ClusterTime) -> Reply {
        guard fileToken.origin == .revoked else { return malformed() }
        advance(to: at)
        let rest = tokens?.tokens(afterRevoking: Array(fileToken.name.utf8))
        var all = rest ?? tokens?.tokens ?? []
        if !all.contains(where: { $0.hash == fileToken.hash }) {
            all.append(fileToken.revoked)
        } else if rest == nil {
            // It was revoked before, or imported under another name.
            return finish(.refused, .tokenRefused(.notFound))
        }
        let bytes = all.reduce(0) { $0 + $1.byteCount }
        guard all.count <= TokenRefusal.countMax, bytes <= TokenRefusal.bytesMax else {
            return finish(.refused, .tokenRefused(.tooMany))
        }
        return replaceTokens(with: all, changing: fileToken.encoded(as: .stored))
    }

    private mutating func replaceTokens(with all: [AccessToken], changing text: [UInt8]) -> Reply {
        (tokens, writers.last) = (TokenSet(tokens: all), nil)
        effort += all.count
        stateHash.mix(text.span)
        return finish(.tokens, .none)
    }
}
