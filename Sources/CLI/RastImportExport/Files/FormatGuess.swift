// Finds the format of a text from its name and content, and names the formats that rast does not read.
internal import RastClientCore

/// Reads a text whose format the user has not named.
struct FormatGuess {
    private typealias Line = (text: ArraySlice<UInt8>, number: Int)

    /// The formats that need a conversion.
    private enum ForeignFormat {
        case toml, ini, tomlOrINI, xml

        var advice: String {
            let (toml, ini) = ("yq -p toml -o json FILE | rast import -", "jc --ini < FILE | rast import -")
            return switch self {
            case .toml: "TOML, which rast does not read. Convert it to JSON: \(toml)"
            case .ini: "INI, which rast does not read. Convert it to JSON: \(ini)"
            case .tomlOrINI:
                "TOML or INI, which rast does not read. Convert it to JSON: `\(toml)`, or `\(ini)`"
            case .xml:
                "XML, which rast does not read. Convert it to JSON: yq -p xml -o json FILE | rast import -"
            }
        }
    }

    private let source: SourceText
    private let fileName: Substring

    init(_ source: SourceText) {
        self.source = source
        fileName = source.name.lowercased().split(separator: "/").last ?? ""
    }

    private func hasExtension(_ extensions: String...) -> Bool {
        extensions.contains { fileName.hasSuffix(".\($0)") }
    }

    /// The lines without the blanks around them, except for empty ones and comments with `#`.
    private var lines: some Sequence<Line> {
        let all = sequence(state: source.bytes[...]) { rest -> ArraySlice<UInt8>? in
            if rest.isEmpty { return nil }
            let line = rest.prefix { $0 != 0x0A }
            rest = rest.dropFirst(line.count + 1)
            return line
        }
        return all.enumerated().lazy.compactMap { (index, line) -> Line? in
            var text = line.drop { $0 <= 0x20 }
            while let last = text.last, last <= 0x20 { text.removeLast() }
            return text.isEmpty || text.begins("#") ? nil : (text, index + 1)
        }
    }

    func contents() throws(EntryError) -> SourceContents {
        let first = lines.first { _ in true } ?? ([], 1)
        if first.text.begins("```") {
            throw source.error("remove the Markdown code fence", line: first.number)
        }
        if isMessage(first.text) {
            throw source.error(
                "this looks like a program's message. If it is not, add --format", line: first.number)
        }
        if hasExtension("properties") { return try source.contents(as: .properties) }
        let isBracketed = first.text.begins("{", "[") && !Self.isSection(first.text)
        if hasExtension("yaml", "yml") {
            // JSON is YAML too, but it may also be a dump or an export.
            let isJSON = isBracketed && (try? JSONEntryReader(source)) != nil
            return isJSON ? try json() : try source.contents(as: .yaml)
        }
        if isBracketed || first.text.begins("//", "/*")
            || hasExtension("json", "jsonl", "ndjson", "jsonc", "json5")
        {
            return try json()
        }
        if first.text.begins("<") { throw refusal(.xml, line: first.number) }
        if fileName.hasPrefix(".env") || hasExtension("env"), !Self.isYAML(first.text) {
            return try variables(orElse: nil)
        }
        if hasExtension("toml", "ini") { return try variables(orElse: hasExtension("toml") ? .toml : .ini) }
        let opensBlock = first.text.split(separator: 0x20).last?.begins("|", ">") == true
        if Self.isYAML(first.text),
            opensBlock || !hasOnlyDottedNames || !lines.contains(where: Self.isAssignment)
        {
            return try source.contents(as: .yaml)
        }
        return try variablesOrProperties()
    }

    /// Whether the first line is an error that was saved or piped instead of a file. It would be valid YAML.
    private func isMessage(_ text: ArraySlice<UInt8>) -> Bool {
        let status = text.prefix { $0 &- 0x30 < 10 }
        if status.count == 3, text.begins("4", "5"), text.dropFirst(3).begins(": ") {
            return Array(lines.prefix(2)).count == 1
        }
        return !hasExtension("yaml", "yml")
            && text.begins("rast: ", "curl: (", "Error: ", "error: ", "fatal: ", "HTTP/1.1 ", "HTTP/2 ")
    }

    private func json() throws(EntryError) -> SourceContents {
        try source.checkEncoding()
        return try JSONEntryReader(source).contents(as: nil)
    }

    private func refusal(_ format: ForeignFormat, line: Int) -> EntryError {
        source.error("this is \(format.advice)", line: line)
    }

    /// Reads `NAME=value`. TOML and INI without sections have such lines too, and mostly mean the same.
    private func variables(orElse foreign: ForeignFormat?) throws(EntryError) -> SourceContents {
        var contents: SourceContents
        do throws(EntryError) {
            contents = try source.contents(as: .env)
        } catch {
            let section = lines.first { Self.isSection($0.text) || $0.text.begins(";") }
            if let format = foreign ?? (section == nil ? nil : .tomlOrINI) {
                throw refusal(format, line: section?.number ?? 1)
            }
            throw error
        }
        if let foreign {
            contents.warnings.append("\(source.name) is read as a .env file. Its name says \(foreign.advice)")
        }
        return contents
    }

    /// Both have lines such as `name=value`, but differ in quotes, comments and backslashes.
    private func variablesOrProperties() throws(EntryError) -> SourceContents {
        let isShell = lines.contains { $0.text.begins("export ") }
        let hasSections = lines.contains { Self.isSection($0.text) }
        guard !isShell, !hasSections, lines.contains(where: Self.isAssignment),
            let properties = try? source.contents(as: .properties)
        else {
            return try variables(orElse: nil)
        }
        let env = try? source.contents(as: .env)
        if let env, env.entries == properties.entries { return env }
        let hasLowerCase = properties.entries.contains { $0.key.contains { $0 &- 0x61 < 26 } }
        // The further lines of a quoted value are no evidence.
        let starts = env.map { Set($0.entries.map(\.line)) }
        let hasEscapes = lines.contains { starts?.contains($0.number) != false && Self.hasJavaEscape($0) }
        guard hasEscapes || hasOnlyDottedNames else { return try variables(orElse: nil) }
        guard env == nil else {
            throw source.error(
                "this may be a .env or a .properties file, and their values would differ: add --format env "
                    + "or --format properties", line: 0)
        }
        guard hasLowerCase || hasOnlyDottedNames else { return try variables(orElse: nil) }
        return properties
    }

    // MARK: The signs of each format

    private static func name(of text: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        text.prefix { $0 >= 0x80 || Unicode.Scalar($0).isWordCharacter || "./-[]".utf8.contains($0) }
    }

    private static func isAssignment(_ line: Line) -> Bool {
        line.text.dropFirst(name(of: line.text).count).drop { $0 == 0x20 }.begins("=")
    }

    /// Whether Java would read only names such as `db.url`.
    private var hasOnlyDottedNames: Bool {
        let entries = (try? source.contents(as: .properties))?.entries ?? []
        return entries.allSatisfy {
            $0.key.contains(UInt8(ascii: ".")) && Self.name(of: $0.key[...]).count == $0.key.count
        }
    }

    /// A comment with `!`, a continued line, or an escape that only Java has, outside of quotes.
    private static func hasJavaEscape(_ line: Line) -> Bool {
        if line.text.begins("!") { return true }
        let value = line.text.drop { $0 != UInt8(ascii: "=") }.dropFirst().drop { $0 == 0x20 }
        if value.begins("'", "\"") { return false }
        return line.text.last == UInt8(ascii: "\\")
            || line.text.indices.contains {
                line.text[$0...].begins("\\:", "\\=", "\\u", "\\ ", "\\#", "\\!")
            }
    }

    /// `[name]` or `[[name]]`, which is no JSON.
    private static func isSection(_ text: ArraySlice<UInt8>) -> Bool {
        var head = text.prefix { !"#;".utf8.contains($0) }
        while head.last == 0x20 { head.removeLast() }
        return head.begins("[") && head.last == UInt8(ascii: "]") && !head.contains { "{,".utf8.contains($0) }
            && JSONValue(Array(head)) == nil
    }

    /// The start of a document or a list, or `name:` before a blank.
    private static func isYAML(_ text: ArraySlice<UInt8>) -> Bool {
        if text.begins("---", "%YAML", "- ") { return true }
        let head = text.prefix { $0 != UInt8(ascii: "=") }
        return head.indices.contains {
            text[$0] == UInt8(ascii: ":") && ($0 + 1 == text.endIndex || text[$0 + 1] <= 0x20)
        }
    }
}

extension ArraySlice<UInt8> {
    fileprivate func begins(_ beginnings: String...) -> Bool { beginnings.contains { starts(with: $0.utf8) } }
}
