// The file that `--tokens` names: all tokens, found by the hashes of their secrets.
internal import RastJSON

/// Why a tokens file is not valid. The text never has a value of the file, which might be a secret.
public struct TokenFileError: Error, Equatable, Sendable, CustomStringConvertible {
    public let line: Int
    public let column: Int
    /// The problem and its fix.
    public let problem: String

    public var description: String { "line \(line), column \(column): \(problem)" }
}

/// The tokens that a node accepts. Names and hashes are unique.
public final class TokenFile: Sendable {
    /// In the order of the file.
    public let tokens: [AccessToken]
    private let byHash: [TokenHash: AccessToken]

    public static let bytesMax = 16 << 20

    /// Parses and checks a file.
    public init(_ bytes: [UInt8]) throws(TokenFileError) {
        var reader = TokenReader(bytes)
        tokens = try reader.file()
        byHash = Dictionary(tokens.map { (TokenHash(bytes: $0.hash), $0) }) { first, _ in first }
    }

    /// The token with this hash, expired or not.
    public func token(withHash hash: [UInt8]) -> AccessToken? { byHash[TokenHash(bytes: hash)] }

    /// A file with one line for each token.
    public static func text(of tokens: [AccessToken]) -> [UInt8] {
        var out = Array("{\"tokens\":[".utf8)
        for (index, token) in tokens.enumerated() {
            out.append(literal: index == 0 ? "\n  " : ",\n  ")
            token.encode(withHash: true, into: &out)
        }
        out.append(literal: "\n]}\n")
        return out
    }
}

/// A hash that is compared in constant time. The table's own hash function has a random key.
private struct TokenHash: Hashable {
    let bytes: [UInt8]

    static func == (one: TokenHash, other: TokenHash) -> Bool {
        var difference: UInt8 = one.bytes.count == other.bytes.count ? 0 : 1
        for (left, right) in zip(one.bytes, other.bytes) { difference |= left ^ right }
        return difference == 0
    }

    func hash(into hasher: inout Hasher) {
        hasher.combine(bytes.prefix(8).reduce(0 as UInt64) { $0 << 8 | UInt64($1) })
    }
}
