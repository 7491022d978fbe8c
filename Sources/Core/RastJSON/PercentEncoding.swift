// Percent-encoding (RFC 3986 §2.1), for keys in URLs and for texts in header fields.

/// Writes each byte as `%XX`, except for those that `isKept` accepts.
///
/// It takes bytes instead of a string, because keys need not be valid UTF-8.
package func percentEncoded(_ bytes: some Sequence<UInt8>, keeping isKept: (UInt8) -> Bool) -> [UInt8] {
    func digit(_ value: UInt8) -> UInt8 { value + (value < 10 ? UInt8(ascii: "0") : UInt8(ascii: "A") - 10) }
    var encoded: [UInt8] = []
    encoded.reserveCapacity(bytes.underestimatedCount)
    for byte in bytes {
        if isKept(byte) {
            encoded.append(byte)
        } else {
            encoded += [UInt8(ascii: "%"), digit(byte >> 4), digit(byte & 15)]
        }
    }
    return encoded
}

/// Encodes a part of a URL. It keeps ASCII letters and digits, and the characters of `marks`.
package func percentEncoded(_ bytes: some Sequence<UInt8>, marks: String) -> [UInt8] {
    percentEncoded(bytes) { byte in
        (byte | 0x20) &- UInt8(ascii: "a") < 26 || byte &- UInt8(ascii: "0") < 10 || marks.utf8.contains(byte)
    }
}
