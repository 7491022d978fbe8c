// The content of the file that `--peer-secret-file` names.
internal import RastJSON

/// The secrets that peers share. A node proves the first one, and accepts all.
public struct PeerSecrets: Equatable, Sendable {
    /// At least one.
    public let all: [[UInt8]]

    public static let bytesMin = 16
    public static let fileBytesMax = 4 << 10

    /// Reads one secret from each line of a text; nil if the file has too few bytes.
    ///
    /// Lines that begin with `#` are comments. A file of random bytes, of PEM, or of wrapped Base64 with a
    /// short last line is one secret.
    public init?(file: [UInt8]) {
        let text = Notation.text(ofFile: file) ?? file
        let lines = text.split { $0 == 0x0A || $0 == 0x0D }.map { $0.filter { $0 != 0x20 && $0 != 0x09 } }
            .filter { !$0.isEmpty && $0[0] != UInt8(ascii: "#") }
        // Random bytes may begin like UTF-16, but do not decode to ASCII.
        let isText = isUTF8(file.span) || text.allSatisfy { $0 < 0x80 }
        guard isText, !lines.joined().contains(where: { $0 < 0x20 }) else {
            guard file.count >= Self.bytesMin else { return nil }
            all = [file]
            return
        }
        guard lines.joined().count >= Self.bytesMin else { return nil }
        let isList = lines.allSatisfy { $0.count >= Self.bytesMin && !$0.starts(with: "-----".utf8) }
        all = isList ? lines : [Array(lines.joined())]
    }
}
