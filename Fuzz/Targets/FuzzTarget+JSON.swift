// Fuzzing JSON: written tokens must parse as the same tokens (RFC 8259).
import RastJSON

/// A token with its decoded value, without its position.
private enum DecodedToken: Equatable {
    case mark(JSONToken)
    case name([UInt8])
    /// Also the decoded bytes if the string is valid base64.
    case string([UInt8], base64: [UInt8]?)
    case number([UInt8])
}

extension FuzzTarget {
    func feedJSON(_ bytes: [UInt8]) throws(Contradiction) {
        let tokens: [DecodedToken]
        do throws(JSONSyntaxError) {
            tokens = try Self.tokens(of: bytes)
        } catch {
            try expect(error.offset >= 0 && error.offset <= bytes.count, "an error at \(error.offset)")
            try expect((try? Self.skip(bytes)) == nil, "a text with an error is skipped")
            return
        }
        try expect((try? Self.skip(bytes)) != nil, "a text without an error cannot be skipped")
        let again = Self.write(tokens)
        try expect(
            (try? Self.tokens(of: again)) == tokens,
            "written again as \(String(decoding: again, as: UTF8.self))")
        for case .string(let text, let base64) in tokens {
            try expect(String(validating: text, as: UTF8.self) != nil, "a string that is not UTF-8")
            guard let base64 else { continue }
            var encoded: [UInt8] = []
            encoded.append(base64: base64.span)
            // Decoding is strict: different texts never decode to the same bytes.
            try expect(encoded == text, "base64 that is not strict")
        }
    }

    private static func skip(_ bytes: [UInt8]) throws(JSONSyntaxError) {
        var scanner = JSONScanner()
        try scanner.skipValue(in: bytes.span)
        guard try scanner.next(in: bytes.span) == .end else {
            throw JSONSyntaxError(at: scanner.position, .trailingBytes)
        }
    }

    private static func tokens(of bytes: [UInt8]) throws(JSONSyntaxError) -> [DecodedToken] {
        var scanner = JSONScanner()
        var found: [DecodedToken] = []
        while true {
            let token = try scanner.next(in: bytes.span)
            switch token {
            case .name(let text): found.append(.name(meaning(of: text, in: bytes)))
            case .string(let text):
                var decoded: [UInt8] = []
                let isBase64 = text.appendBase64Decoded(from: bytes.span, to: &decoded)
                found.append(.string(meaning(of: text, in: bytes), base64: isBase64 ? decoded : nil))
            case .number(let range): found.append(.number(Array(bytes[range])))
            case .end: return found
            case .objectStart, .objectEnd, .arrayStart, .arrayEnd, .boolean, .null:
                found.append(.mark(token))
            }
        }
    }

    private static func meaning(of text: JSONString, in bytes: [UInt8]) -> [UInt8] {
        var plain: [UInt8] = []
        text.append(from: bytes.span, to: &plain)
        return plain
    }

    private static func write(_ tokens: [DecodedToken]) -> [UInt8] {
        var out: [UInt8] = []
        var mayNeedComma = false
        for meaning in tokens {
            let isClosing = meaning == .mark(.objectEnd) || meaning == .mark(.arrayEnd)
            if mayNeedComma && !isClosing { out.append(UInt8(ascii: ",")) }
            mayNeedComma = true
            switch meaning {
            case .name(let text):
                out.append(jsonString: text.span)
                out.append(UInt8(ascii: ":"))
                mayNeedComma = false
            case .string(let text, _): out.append(jsonString: text.span)
            case .number(let digits): out += digits
            case .mark(.objectStart):
                out.append(UInt8(ascii: "{"))
                mayNeedComma = false
            case .mark(.arrayStart):
                out.append(UInt8(ascii: "["))
                mayNeedComma = false
            case .mark(.objectEnd): out.append(UInt8(ascii: "}"))
            case .mark(.arrayEnd): out.append(UInt8(ascii: "]"))
            case .mark(.boolean(let isTrue)): out.append(literal: isTrue ? "true" : "false")
            case .mark: out.append(literal: "null")
            }
        }
        return out
    }
}
