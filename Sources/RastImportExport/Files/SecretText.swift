// Recognises names and values that look like secrets, as the dashboard's secrets.js does.

enum SecretText {
    private static let parts = ["password", "passwd", "passphrase", "secret", "token", "credential"]
    private static let words: Set<Substring> = ["pass", "pw", "pwd", "dsn", "salt"]
    private static let keyKinds = [
        "api", "app", "access", "auth", "private", "signing", "encryption", "master", "license", "ssh",
    ]

    /// `dbPass` counts like `db_pass`. A mere `key` is a secret only in a variable, such as `STRIPE_KEY`.
    static func isName(_ name: ArraySlice<UInt8>) -> Bool {
        var spaced: [UInt8] = []
        for (before, byte) in zip([0] + name, name) {
            if before &- 0x61 < 26, byte &- 0x41 < 26 { spaced.append(0x20) }
            spaced.append((byte | 0x20) &- 0x61 < 26 ? byte | 0x20 : 0x20)
        }
        let (text, original) = (
            String(decoding: spaced, as: UTF8.self), String(decoding: name, as: UTF8.self)
        )
        return parts.contains { text.contains($0) }
            || text.split(separator: " ").contains(where: words.contains)
            || keyKinds.contains { text.contains("\($0)key") || text.contains("\($0) key") }
            || ["_KEY", ".key", "key.pem"].contains(where: original.hasSuffix)
    }

    static func isIn(_ value: [UInt8]) -> Bool {
        var nameStart = 0
        for (index, byte) in value.enumerated() {
            if byte == UInt8(ascii: ":") || byte == UInt8(ascii: "=") {
                if isName(value[nameStart..<index].suffix(80).split { " \"'".utf8.contains($0) }.last ?? []) {
                    return true
                }
                if value[index...].starts(with: "://".utf8) {
                    let authority = value[(index + 3)...].prefix(700).prefix { $0 > 0x20 && $0 != 0x2F }
                    if authority.drop(while: { $0 != 0x3A }).contains(0x40) { return true }
                }
                nameStart = index + 1
            }
            if byte == 0x0A { nameStart = index + 1 }
            if byte == UInt8(ascii: "P"), value[index...].starts(with: "PRIVATE KEY-----".utf8) {
                return true
            }
        }
        return false
    }
}
