// Rules for the size of lines, functions and files, and for first lines.

extension Rules {
    static let lineColumnsMax = 110
    static let functionLinesMax = 60
    static let fileLinesMax = 400
    static let typeFunctionsMax = 110

    /// Finds files whose first line is not a meaningful comment.
    static func firstLine(_ file: SourceFile) -> [Finding] {
        let line = file.lines.first ?? ""
        let words = line.dropFirst(3).split(separator: " ")
        let isJob = line.hasPrefix("// ") && words.count >= 3 && !line.hasSuffix(".swift")
        return isJob
            ? []
            : [
                file.finding(
                    1,
                    "the first line is not a comment that states the file's "
                        + "responsibility")
            ]
    }

    static func lineWidth(_ file: SourceFile) -> [Finding] {
        file.lines.enumerated().filter { $0.element.count > lineColumnsMax }.map { number, line in
            file.finding(number + 1, "\(line.count) columns, more than \(lineColumnsMax)")
        }
    }

    static func fileLength(_ file: SourceFile) -> [Finding] {
        guard file.lines.count > fileLinesMax else { return [] }
        return [file.finding(fileLinesMax + 1, "\(file.lines.count) lines, more than \(fileLinesMax)")]
    }

    /// Finds types with too many functions in all their extensions. It relies on the formatter's indentation.
    static func typeSize(_ files: [SourceFile]) -> [Finding] {
        var (counts, findings) = ([Substring: Int](), [Finding]())
        for file in files {
            var type: Substring?
            for (number, line) in file.lines.enumerated() {
                if line.first?.isWhitespace == false {
                    type = line.prefixMatch(of: #/(?:[@\w]+ )*?(?:struct|class|enum|extension) ([\w.]+)/#)?.1
                }
                guard let type, line.contains("func "),
                    line.prefixMatch(of: #/ {4}(?:[@\w()]+ )*func /#) != nil
                else { continue }
                counts[type, default: 0] += 1
                guard counts[type] == typeFunctionsMax + 1 else { continue }
                findings.append(file.finding(number + 1, "\(type) has over \(typeFunctionsMax) functions"))
            }
        }
        return findings
    }

    /// Finds functions, initializers, subscripts and computed properties over the limit, from the declaring
    /// word to the closing brace.
    static func functionLength(_ file: SourceFile) -> [Finding] {
        file.tokens.indices.compactMap { index in
            guard let open = body(declaredAt: index, in: file.tokens) else { return nil }
            let first = file.tokens[index].line
            let last = file.tokens[closing(of: open, in: file.tokens) - 1].line
            guard last - first + 1 > functionLinesMax else { return nil }
            return file.finding(first, "a body of \(last - first + 1) lines, more than \(functionLinesMax)")
        }
    }

    /// The index of the body's opening brace if the word at `index` declares something with a body.
    private static func body(declaredAt index: Int, in tokens: [Token]) -> Int? {
        let word = tokens[index]
        let declaring: Set = ["func", "init", "deinit", "subscript", "var"]
        let ending: Set = ["func", "init", "deinit", "subscript", "var", "let", "case", "static", "mutating"]
        guard word.kind == .word, declaring.contains(word.text) else { return nil }
        if index > 0, tokens[index - 1].text == "." { return nil }
        var next = index + 1
        while next < tokens.count {
            let token = tokens[next]
            // Declarations without a body, such as stored properties, end here.
            if token.kind == .word, ending.contains(token.text) { return nil }
            if word.text == "var", token.line != tokens[next - 1].line { return nil }
            if token.kind == .symbol {
                switch token.text {
                case "{": return next
                case "}": return nil
                case "=" where word.text == "var": return nil
                case "(", "[":
                    next = closing(of: next, in: tokens)
                    continue
                default: break
                }
            }
            next += 1
        }
        return nil
    }
}
