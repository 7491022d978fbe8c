// Percent-encodes keys in paths and queries (RFC 3986 §2.1, §2.3, §5.2.4), and escapes text for terminals.
internal import RastJSON

/// The path of a key: `/kv/` and the percent-encoded key.
///
/// Unreserved characters and slashes stay as they are. Proxies and libraries normalise paths: they remove the
/// segments `.` and `..`, escaped dots included (RFC 3986 §6.2.2.2), and may merge slashes. So the slashes
/// next to an empty, `.` or `..` segment are escaped, which makes it a part of a longer segment.
public func keyPath(_ key: [UInt8]) -> [UInt8] {
    var path = Array("/kv/".utf8)
    let segments = key.split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
    func isOrdinary(_ index: Int) -> Bool {
        let segment = segments[index]
        return !segment.isEmpty && !segment.elementsEqual(".".utf8) && !segment.elementsEqual("..".utf8)
    }
    for (index, segment) in segments.enumerated() {
        if index > 0 { path += (isOrdinary(index - 1) && isOrdinary(index) ? "/" : "%2F").utf8 }
        // The keys `.` and `..` have no slash to escape.
        let isLoneDots = segments.count == 1 && !isOrdinary(index)
        path += percentEncoded(segment, marks: isLoneDots ? "" : "-._~")
    }
    return path
}

/// Appends `name=value` to a query, with `&` if the query is not empty.
public func appendParameter(_ name: StaticString, _ value: [UInt8]? = nil, to query: inout [UInt8]) {
    if !query.isEmpty { query.append(UInt8(ascii: "&")) }
    query.append(contentsOf: String(describing: name).utf8)
    guard let value else { return }
    query.append(UInt8(ascii: "="))
    query += percentEncoded(value, marks: "-._~/")
}

/// Formats bytes as one line that is safe to print on a terminal. Control characters, backslashes and invalid
/// UTF-8 are escaped as in C.
///
/// - Parameters:
///   - bytes: any bytes.
///   - charactersMax: the number of characters to show; `…` replaces the rest.
/// - Returns: the line.
public func printable(_ bytes: [UInt8], charactersMax: Int = .max) -> String {
    // Most keys and values have nothing to escape.
    if bytes.count <= charactersMax, bytes.allSatisfy({ (0x20..<0x7F).contains($0) && $0 != 0x5C }) {
        return String(decoding: bytes, as: UTF8.self)
    }
    var text = ""
    var shown = 0
    var rest = bytes[...]
    while !rest.isEmpty {
        if shown == charactersMax { return text + "…" }
        shown += 1
        // A scalar has at most four bytes. Invalid bytes are escaped one at a time.
        var decoder = UTF8()
        var iterator = rest.prefix(4).makeIterator()
        guard case .scalarValue(let scalar) = decoder.decode(&iterator) else {
            if let byte = rest.popFirst() { text += escape(byte) }
            continue
        }
        rest = rest.dropFirst(UTF8.width(scalar))
        switch scalar {
        case "\n": text += "\\n"
        case "\r": text += "\\r"
        case "\t": text += "\\t"
        case "\\": text += "\\\\"
        case _ where isUnsafe(scalar): for byte in String(scalar).utf8 { text += escape(byte) }
        default: text.unicodeScalars.append(scalar)
        }
    }
    return text
}

private func escape(_ byte: UInt8) -> String { (byte < 16 ? "\\x0" : "\\x") + String(byte, radix: 16) }

/// Control characters can move the cursor, and directional marks can reorder a line.
private func isUnsafe(_ scalar: Unicode.Scalar) -> Bool {
    switch scalar.properties.generalCategory {
    case .control, .format, .lineSeparator, .paragraphSeparator, .surrogate, .privateUse, .unassigned: true
    default: false
    }
}

/// The text as a quoted JSON string.
public func jsonString(_ text: String) -> [UInt8] {
    var out: [UInt8] = []
    out.append(jsonText: text)
    return out
}

/// A JSON object of encoded values, without the members that are nil.
public func jsonObject(_ members: KeyValuePairs<String, [UInt8]?>) -> [UInt8] {
    let pairs = members.compactMap { name, value in value.map { jsonString(name) + ":".utf8 + $0 } }
    var text = Array("{".utf8)
    for pair in pairs { text += text.count > 1 ? [UInt8(ascii: ",")] + pair : pair }
    return text + "}".utf8
}

/// A key in quotes, for messages.
package func quoted(_ key: [UInt8]) -> String { "\"\(printable(key, charactersMax: 100))\"" }

/// The first keys in quotes, for messages.
package func keyNames(_ keys: [[UInt8]]) -> String {
    (keys.prefix(10).map(quoted) + (keys.count > 10 ? ["…"] : [])).joined(separator: ", ")
}
