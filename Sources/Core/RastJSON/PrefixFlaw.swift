// The rule for prefixes that destroy, rename, limit or grant keys (cli.md, http-api.md §2).

/// The reason why a prefix probably selects other keys than the user means, and so needs explicit consent.
///
/// A *separator* is any ASCII character except a letter, a digit or `*`. Only the text is checked, and not
/// the store, so that a script with `tenants/1` fails on its first run, not when `tenants/10` arrives.
public enum PrefixFlaw: Sendable {
    /// `tenants/1` also selects `tenants/10/`.
    case endsWithinName
    /// `sess:*` selects nothing, although it is a pattern in Redis.
    case endsInStar
    /// `$APP/` with an unset variable selects the keys of Kubernetes and Patroni.
    case onlySeparators

    /// Nil if the prefix ends in a separator after a name, or is empty. Callers have their own rule for that.
    public init?(of prefix: [UInt8]) {
        guard let last = prefix.last else { return nil }
        if last == UInt8(ascii: "*") {
            self = .endsInStar
        } else if !Self.isSeparator(last) {
            self = .endsWithinName
        } else if prefix.allSatisfy(Self.isSeparator) {
            self = .onlySeparators
        } else {
            return nil
        }
    }

    /// The sentences of an error. They suggest no other prefix, because that might have no keys either.
    ///
    /// `prefix` is in quotes, and `consent` is the option that accepts it, such as `--yes`.
    public func explanation(of prefix: String, consent: String) -> String {
        switch self {
        case .endsWithinName:
            "The prefix \(prefix) ends within a name, so it also matches longer names. End it with the "
                + "separator that your keys use, or add \(consent)."
        case .endsInStar:
            "In the prefix \(prefix), \"*\" is not a wildcard. Omit it, or add \(consent) if keys contain it."
        case .onlySeparators:
            "The prefix \(prefix) contains no name, so a variable may be unset. If you mean it, add "
                + "\(consent)."
        }
    }

    private static func isSeparator(_ byte: UInt8) -> Bool {
        let isLetter = (byte | 0x20) &- UInt8(ascii: "a") < 26
        let isDigit = byte &- UInt8(ascii: "0") < 10
        return byte < 0x80 && !isLetter && !isDigit && byte != UInt8(ascii: "*")
    }
}
