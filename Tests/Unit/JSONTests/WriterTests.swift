// The writer: numbers, literals, strings and Base64, read back by the scanner.
import RastJSON
import Testing

/// The bytes that `body` appends, as text.
private func written(_ body: (inout [UInt8]) -> Void) -> String {
    var out: [UInt8] = []
    body(&out)
    return String(decoding: out, as: UTF8.self)
}

@Test(
    "numbers are written in decimal digits",
    arguments: [
        (0, "0"), (9, "9"), (10, "10"), (99, "99"), (100, "100"), (1_234_567_890, "1234567890"),
        (UInt64.max, "18446744073709551615"),
    ] as [(UInt64, String)])
func decimal(value: UInt64, text: String) {
    #expect(written { $0.append(decimal: value) } == text)
}

@Test("only lower-case hexadecimal digits are parsed, at each position")
func hexadecimalParsed() {
    for position in 0..<8 {
        for byte in UInt8.min...UInt8.max {
            var text = Array("x09af18be".utf8)
            text[1 + position] = byte
            let isDigit = "0123456789abcdef".utf8.contains(byte)
            let expected = isDigit ? UInt32(String(decoding: text[1...], as: UTF8.self), radix: 16) : nil
            let parsed = UInt32(hexadecimal8: text.span, at: 1)
            #expect(parsed == expected)
        }
    }
}

@Test("a plain text ends at its first special byte, at any length and position")
func plainTexts() {
    for count in Array(0...40) + Array(125...200) {
        var text = [UInt8](repeating: 0x61, count: count)
        #expect(written { $0.append(jsonString: text.span) }.utf8.count == count + 2)
        for position in text.indices {
            text[position] = 0x22
            let quoted = [0x22] + text
            let range = JSONString(plainAt: 0, in: quoted.span)?.range
            #expect(range == 1..<position + 1)
            text[position] = 0x61
        }
    }
}

@Test("hexadecimal numbers have eight digits")
func hexadecimal() {
    #expect(written { $0.append(hexadecimal8: 0) } == "00000000")
    #expect(written { $0.append(hexadecimal8: 0xDEAD_BEEF) } == "deadbeef")
    #expect(written { $0.append(hexadecimal8: 0x12) } == "00000012")
}

@Test("literals and bytes are appended unchanged")
func unchanged() {
    let some: [UInt8] = [0x61, 0x22]
    #expect(written { $0.append(literal: "{\"é\":") } == "{\"é\":")
    #expect(written { $0.append(bytes: some.span) } == "a\"")
    #expect(written { $0.append(bytes: [UInt8]().span) } == "")
}

@Test("strings are quoted, with only the required escapes")
func strings() {
    let all = Array("a\"\\/\u{8}\u{C}\n\r\t\u{1}\u{1F}\u{7F}é😀".utf8)
    let expected = #""a\"\\/\b\f\n\r\t\u0001\u001f"# + "\u{7F}é😀\""
    #expect(written { $0.append(jsonString: all.span) } == expected)
    #expect(written { $0.append(jsonString: [UInt8]().span) } == "\"\"")
}

@Test("a byte that needs an escape is found at every offset of a long string")
func escapeOffsets() throws {
    for byte in (0..<0x20).map(UInt8.init) + [0x22, 0x5C] {
        for offset in 0..<20 {
            var text = [UInt8](repeating: 0x61, count: 20)
            #expect(plain(text))
            text[offset] = byte
            #expect(!plain(text))
            #expect(try string(of: written { $0.append(jsonString: text.span) }) == text)
        }
    }
}

@Test("bytes next to those that need an escape are plain")
func neighbours() {
    let text: [UInt8] = [0x20, 0x21, 0x23, 0x5B, 0x5D, 0x7F, 0x20, 0x21, 0x23, 0x5B, 0x5D, 0x7F]
    for length in 0...text.count {
        #expect(plain(Array(text[..<length])))
    }
}

@Test(
    "Base64 matches the examples of RFC 4648 §10",
    arguments: [
        ("", ""), ("f", "Zg=="), ("fo", "Zm8="), ("foo", "Zm9v"), ("foob", "Zm9vYg=="), ("fooba", "Zm9vYmE="),
        ("foobar", "Zm9vYmFy"),
    ])
func base64(plain: String, encoded: String) throws {
    #expect(written { $0.append(base64: Array(plain.utf8).span) } == encoded)
    #expect(try decoded("\"\(encoded)\"") == Array(plain.utf8))
}

@Test("Base64 round-trips every byte at every position of a group")
func base64RoundTrip() throws {
    let all = (0...255).map(UInt8.init)
    for drop in 0..<4 {
        let bytes = Array(all.dropFirst(drop))
        #expect(try decoded("\"" + written { $0.append(base64: bytes.span) } + "\"") == bytes)
    }
}

@Test("Base64 refuses each byte outside of its alphabet, at every position of a group")
func base64Alphabet() {
    let alphabet = Array("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
    for byte in UInt8.min...UInt8.max {
        for position in 0..<4 {
            var (text, bytes, again) = (Array("Zm9vYmFy".utf8), [UInt8](), [UInt8]())
            text[position] = byte
            let isValid = bytes.append(base64Decoding: text.span)
            again.append(base64: bytes.span)
            #expect(isValid == alphabet.contains(byte) && again == (isValid ? text : []))
        }
    }
}

@Test("Base64 may contain escaped slashes")
func base64Slash() throws {
    #expect(try decoded(#""\/w==""#) == [0xFF])
}

@Test(
    "Base64 that is not strict is refused, and the output stays unchanged",
    arguments: [
        "Zg", "Zg=", "Z===", "====", "=", "Zg==Zg==", "Zm9v Zm9v", "Zm-_", "Zh==", "Zm9=", "Zm9v\\n", "Z=g=",
        "é!==",
    ])
func badBase64(text: String) throws {
    #expect(try decoded("\"\(text)\"") == nil)
}

/// The decoded bytes of a JSON string in Base64; nil if it is invalid.
private func decoded(_ text: String) throws -> [UInt8]? {
    let bytes = Array(text.utf8)
    var scanner = JSONScanner()
    guard case .string(let inside) = try scanner.next(in: bytes.span) else { return nil }
    var out: [UInt8] = [1, 2, 3]
    let isValid = inside.appendBase64Decoded(from: bytes.span, to: &out)
    #expect(out.prefix(3) == [1, 2, 3])
    if !isValid { #expect(out.count == 3) }
    return isValid ? Array(out.dropFirst(3)) : nil
}
