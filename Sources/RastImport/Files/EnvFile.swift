// Reads and writes `.env` files (files.md).
internal import RastJSON

/// The syntax that shells and dotenv libraries share. Where they disagree, a line is an error.
public struct EnvFile {
    private let source: SourceText
    private var rest: ArraySlice<UInt8>
    private var line = 1
    /// The line on which the current assignment begins.
    private var firstLine = 1

    /// Shells evaluate these variables, or find programs by them, so quotes do not make them safe.
    private static let evaluatedNames: Set = [
        "CDPATH", "IFS", "PATH", "HISTCMD", "LINENO", "MAILCHECK", "MAILPATH",
        "OPTIND", "PROMPT", "PROMPT_COMMAND", "PS0", "PS1", "PS2", "PS3", "PS4", "RANDOM", "RPROMPT",
        "SECONDS",
        "SRANDOM",
    ]

    /// An assignment that a POSIX shell and ``SourceText`` read as exactly this value.
    ///
    /// - Parameters:
    ///   - entry: the key, for errors, and the value.
    ///   - name: the variable.
    /// - Returns: the line.
    /// - Throws: if the name or the value cannot be that of a variable.
    public static func assignment(of entry: FileEntry, to name: [UInt8]) throws(EntryError) -> [UInt8] {
        func refusal(_ reason: String) -> EntryError {
            EntryError("\(quotedKey(entry.key)) cannot be a variable: \(reason).")
        }
        guard let first = name.first, !isDigit(first), name.allSatisfy(isWordByte) else {
            throw refusal("\(quotedKey(name)) is not a letter or _, followed by letters, digits and _")
        }
        let variable = String(decoding: name, as: UTF8.self)
        guard !evaluatedNames.contains(variable), !["BASH", "LD_"].contains(where: variable.hasPrefix) else {
            throw refusal("its value would control which code a shell runs")
        }
        guard !entry.value.contains(0), isUTF8(entry.value.span) else {
            throw refusal("its value is not text")
        }
        var text = name + "='".utf8
        for byte in entry.value {
            // The quotes keep a reader from taking CR LF for the end of a line.
            if byte == 0x0A, text.last == 0x0D { text += "''".utf8 }
            if byte == UInt8(ascii: "'") { text += #"'\''"#.utf8 } else { text.append(byte) }
        }
        return text + "'\n".utf8
    }

    static func entries(of source: SourceText) throws(EntryError) -> [FileEntry] {
        var file = EnvFile(source: source, rest: source.bytes[...])
        var entries: [FileEntry] = []
        while !file.rest.isEmpty {
            file.firstLine = file.line
            if !file.endLine() { entries.append(try file.assignment()) }
        }
        return entries
    }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- 0x30 < 10 }
    private static func isBlank(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }

    private static func isWordByte(_ byte: UInt8) -> Bool {
        isDigit(byte) || (byte | 0x20) &- 0x61 < 26 || byte == UInt8(ascii: "_")
    }

    private mutating func take(while isWanted: (UInt8) -> Bool) -> ArraySlice<UInt8> {
        let taken = rest.prefix(while: isWanted)
        rest = rest.dropFirst(taken.count)
        return taken
    }

    private mutating func skip(_ text: String) -> Bool {
        guard rest.starts(with: text.utf8) else { return false }
        rest = rest.dropFirst(text.utf8.count)
        return true
    }

    /// Skips blanks, a comment and the line feed. Returns whether the line has ended.
    private mutating func endLine() -> Bool {
        _ = take(while: Self.isBlank)
        if skip("#") { _ = take { $0 != 0x0A } }
        guard rest.isEmpty || skip("\n") else { return false }
        line += 1
        return true
    }

    private func error(_ problem: String) -> EntryError { source.error(problem, line: firstLine) }

    private mutating func name() -> [UInt8] {
        let name = take { Self.isWordByte($0) || "./-".utf8.contains($0) }
        _ = take(while: Self.isBlank)
        return Array(name)
    }

    private mutating func assignment() throws(EntryError) -> FileEntry {
        var key = name()
        if key.elementsEqual("export".utf8), rest.first != UInt8(ascii: "=") { key = name() }
        guard !key.isEmpty, skip("=") else {
            throw error("NAME=value was expected, with a name of ASCII letters, digits and _ . / -")
        }
        let isQuoted = rest.first { !Self.isBlank($0) }.map { "'\"".utf8.contains($0) } ?? false
        return FileEntry(key: key, value: isQuoted ? try quotedValue() : try bareValue(), line: firstLine)
    }

    private mutating func bareValue() throws(EntryError) -> [UInt8] {
        let text = take { $0 != 0x0A }
        let comment = text.indices.dropFirst().first {
            text[$0] == UInt8(ascii: "#") && Self.isBlank(text[$0 - 1])
        }
        var value = text[..<(comment ?? text.endIndex)].drop(while: Self.isBlank)
        while value.last.map(Self.isBlank) == true { value.removeLast() }
        if value.isEmpty, let comment, text[comment...].dropFirst().first.map(Self.isWordByte) == true {
            throw error("# may begin the value or a comment: put the value in quotes")
        }
        if value.last == UInt8(ascii: "\\") || value.contains(0x0D) {
            throw error("the value may continue on another line: put it in single quotes")
        }
        if ["“", "”", "„", "‘", "’", "\u{A0}"].contains(where: { value.starts(with: $0.utf8) }) {
            throw error("the value begins with a typographic quote or space: use straight quotes")
        }
        for index in value.indices { try refuseExpansion(at: value[index...]) }
        _ = endLine()
        return Array(value)
    }

    private func refuseExpansion(at text: ArraySlice<UInt8>) throws(EntryError) {
        let isName = text.dropFirst().first.map { Self.isWordByte($0) || "{(".utf8.contains($0) } ?? false
        guard text.first == UInt8(ascii: "`") || text.first == UInt8(ascii: "$") && isName else { return }
        throw error("a shell would expand $ or ` here, and rast does not: put the value in single quotes")
    }

    /// Adjacent quoted parts form one value, as in a shell.
    private mutating func quotedValue() throws(EntryError) -> [UInt8] {
        _ = take(while: Self.isBlank)
        var value: [UInt8] = []
        while true {
            if skip("'") {
                let part = take { $0 != UInt8(ascii: "'") }
                guard skip("'") else { throw error("the quote ' is not closed") }
                line += part.count { $0 == 0x0A }
                value += part
            } else if skip("\"") {
                value += try doubleQuotedPart()
            } else if skip("\\'") {
                value.append(UInt8(ascii: "'"))
            } else if endLine() {
                return value
            } else {
                throw error(
                    line == firstLine
                        ? "text follows the closing quote"
                        : "the quote is not closed, or text follows its end in line \(line)")
            }
        }
    }

    private static let escapes: [(text: String, byte: UInt8)] = [
        ("\\n", 0x0A), ("\\r", 0x0D), ("\\t", 0x09), ("\\\"", 0x22), ("\\\\", 0x5C), ("\\$", 0x24),
        ("\\`", 0x60),
    ]

    private mutating func doubleQuotedPart() throws(EntryError) -> [UInt8] {
        var part: [UInt8] = []
        while !skip("\"") {
            if rest.first == UInt8(ascii: "\\") {
                guard let escape = Self.escapes.first(where: { rest.starts(with: $0.text.utf8) }) else {
                    throw error("a backslash begins no known escape: double it, or use single quotes")
                }
                rest = rest.dropFirst(2)
                part.append(escape.byte)
                continue
            }
            try refuseExpansion(at: rest)
            guard let byte = rest.popFirst() else { throw error("the quote \" is not closed") }
            if byte == 0x0A { line += 1 }
            part.append(byte)
        }
        return part
    }
}
