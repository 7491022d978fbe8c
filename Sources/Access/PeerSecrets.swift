// The content of the file that `--peer-secret-file` names.

/// The secrets that peers share. A node proves the first one, and accepts all.
public struct PeerSecrets: Equatable, Sendable {
    /// At least one.
    public let all: [[UInt8]]

    public static let bytesMin = 16
    public static let fileBytesMax = 4 << 10

    /// Reads one secret from each line of a text; nil if the file has too few bytes.
    ///
    /// A file of random bytes, or of wrapped Base64 with a short last line, is one secret.
    public init?(file: [UInt8]) {
        let text = file.dropFirst(file.starts(with: [0xEF, 0xBB, 0xBF]) ? 3 : 0)
        let lines = text.split { $0 == 0x0A || $0 == 0x0D }.map { $0.filter { $0 != 0x20 && $0 != 0x09 } }
            .filter { !$0.isEmpty }
        guard lines.joined().allSatisfy({ (0x21...0x7E).contains($0) }) else {
            guard file.count >= Self.bytesMin else { return nil }
            all = [file]
            return
        }
        guard lines.joined().count >= Self.bytesMin else { return nil }
        all = lines.allSatisfy { $0.count >= Self.bytesMin } ? lines : [Array(lines.joined())]
    }
}
