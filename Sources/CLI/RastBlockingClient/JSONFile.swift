// A JSON text from a file, with line and column for errors.
internal import RastClientCore
internal import RastJSON

/// A JSON text, and the name of the file that it comes from.
public struct JSONFile: Sendable {
    /// As shown in errors.
    public let name: String
    /// The text in UTF-8, without a byte order mark. A file that cannot be decoded stays as it is.
    public let text: [UInt8]

    /// - Parameters:
    ///   - bytes: the complete file.
    ///   - name: the file's name for errors.
    public init(_ bytes: [UInt8], name: String) {
        self.name = name
        text = Notation.text(ofFile: bytes) ?? bytes
    }

    /// The first syntax error, as `move.json, line 3, column 17: a colon was expected.`; nil if the text is
    /// valid.
    public var syntaxError: String? {
        if text.prefix(4).contains(0) { return "\(name) is not UTF-8 text: save it as UTF-8." }
        do throws(JSONSyntaxError) {
            _ = try JSONValue(parsing: text)
            return nil
        } catch {
            let cause = extensionOfJSON(at: error.offset).map {
                ". JSON has no \($0), unlike its dialects JSONC or JSON5"
            }
            return "\(position(of: error.offset)): \(error.problem.message)\(cause ?? "")."
        }
    }

    /// The name of a common extension of JSON that begins at the offset of an error.
    private func extensionOfJSON(at offset: Int) -> String? {
        let rest = text.dropFirst(offset)
        if ["//", "/*", "#"].contains(where: { rest.starts(with: $0.utf8) }) { return "comments" }
        if rest.starts(with: "NaN".utf8) || rest.starts(with: "Infinity".utf8) { return "NaN or Infinity" }
        if rest.first == UInt8(ascii: "'") { return "single quotes" }
        let isEnd = rest.first == UInt8(ascii: "}") || rest.first == UInt8(ascii: "]")
        return isEnd && text.prefix(offset).last { $0 > 0x20 } == UInt8(ascii: ",") ? "trailing comma" : nil
    }

    /// Adds file, line and column to a node's error about this text.
    ///
    /// - Parameter detail: begins with `At byte 17: ` or `At /then/0/put: `, a JSON pointer (RFC 6901).
    /// - Returns: the error with the position. Without a position in `detail`, only the file is added.
    public func located(_ detail: String) -> String {
        guard detail.hasPrefix("At "), let end = detail.firstRange(of: ": ") else {
            return "\(name): \(detail)"
        }
        let location = detail[..<end.lowerBound].dropFirst(3)
        let what = detail[end.upperBound...]
        if location.hasPrefix("byte "), let offset = Int(location.dropFirst(5)) {
            return "\(position(of: offset)): \(what)"
        }
        guard location.hasPrefix("/"), let document = JSONValue(text) else { return "\(name): \(detail)" }
        return "\(position(of: document.offset(of: location))): at \(location): \(what)"
    }

    /// The file with line and column, both from 1. A column is a character.
    private func position(of offset: Int) -> String {
        let position = TextPosition(of: offset, in: text)
        return "\(name), line \(position.line), column \(position.column)"
    }
}

extension JSONValue {
    /// The offset of the value that a JSON pointer names, or of the last one on the way there that exists.
    fileprivate func offset(of pointer: Substring) -> Int {
        var value = self
        for part in pointer.split(separator: "/", omittingEmptySubsequences: false).dropFirst() {
            let name = part.replacing("~1", with: "/").replacing("~0", with: "~")
            let elements = value.elements ?? []
            let next =
                Int(name).flatMap { elements.indices.contains($0) ? elements[$0] : nil }
                ?? value[String(name)]
            guard let next else { break }
            value = next
        }
        return value.range.lowerBound
    }
}
