// Checks the token that a user has given in a file or a variable (RFC 6750 §2.1).
internal import RastJSON

package enum BearerToken {
    /// The text never contains the token.
    package struct InvalidToken: Error, CustomStringConvertible {
        package let description: String
    }

    package static let bytesMax = 4_096

    /// The token without the whitespace around it. `source` is the path or the name of the variable.
    package static func parse(_ text: [UInt8], from source: String) throws(InvalidToken) -> [UInt8] {
        let words = (Notation.text(ofFile: text) ?? text).split { [0x20, 0x09, 0x0D, 0x0A].contains($0) }
        let problem: String
        if words.isEmpty {
            problem = "it is empty"
        } else if words[0].first == UInt8(ascii: "{") {
            problem = "it is JSON, like the nodes' file of hashes"
        } else if text.count > bytesMax {
            problem = "it is longer than \(bytesMax) bytes"
        } else if words.count > 1 || !words[0].allSatisfy({ $0 > 0x20 && $0 < 0x7F }) {
            problem = "it is not one word in ASCII"
        } else {
            return Array(words[0])
        }
        let advice = "it must contain only the token that `rast token create` printed"
        throw InvalidToken(description: "\(source): \(problem); \(advice)")
    }

    /// The error for a file that cannot be read. A path that does not exist may be the token itself.
    package static func unreadable(_ path: String, reason: String, exists: (String) -> Bool) -> InvalidToken {
        let isPath = exists(path)
        return InvalidToken(
            description: "the token file\(isPath ? " \(path)" : "") cannot be read "
                + "(\(reason)); specify a file that contains the token")
    }
}
