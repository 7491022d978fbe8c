// Rules for names and sentences: one meaning per type name, clear subjects, and common terms.

extension Rules {
    /// Finds names of top-level types that several modules declare, one finding for each name.
    static func duplicateTypeNames(_ files: [SourceFile]) -> [Finding] {
        let declaring: Set = ["struct", "class", "enum", "actor", "protocol", "typealias"]
        var declarations: [String: [(module: String, finding: Finding)]] = [:]
        for file in files {
            var depth = 0
            for (word, name) in zip(file.tokens, file.tokens.dropFirst()) {
                if word.kind == .symbol { depth += word.text == "{" ? 1 : word.text == "}" ? -1 : 0 }
                guard depth == 0, word.kind == .word, declaring.contains(word.text) else { continue }
                declarations[name.text, default: []].append((file.target, file.finding(name.line, "")))
            }
        }
        return declarations.sorted { $0.key < $1.key }.compactMap { name, declarations in
            let modules = Set(declarations.map(\.module)).sorted()
            guard modules.count > 1 else { return nil }
            let first = declarations[0].finding
            return Finding(
                path: first.path, line: first.line,
                problem: "\(name) is declared in \(modules.joined(separator: ", "))")
        }
    }

    /// Finds statements whose subject is a clause with *what* or *who*, or an amount such as *so much*.
    static func unclearSubjects(_ sentences: [Sentence], in path: String) -> [Finding] {
        let pronouns: Set = ["What", "Whatever", "Who", "Whoever", "Nobody"]
        let amounts: Set = ["much", "many", "long", "often"]
        return sentences.compactMap { sentence in
            let words = sentence.text.split { !$0.isLetter }
            guard let first = words.first, !sentence.text.hasSuffix("?") else { return nil }
            let isAmount = first == "So" && words.count > 1 && amounts.contains(String(words[1]))
            guard pronouns.contains(String(first)) || isAmount else { return nil }
            let begin = words.prefix(isAmount ? 2 : 1).joined(separator: " ")
            return Finding(
                path: path, line: sentence.line, problem: "a sentence that begins with \"\(begin)\"")
        }
    }

    /// Words that earlier versions used in a meaning of their own, and the common terms for them.
    private static let uncommonTerms: [(term: String, common: String)] = [
        ("room", "module, disk space or memory"), ("rooms", "modules"), ("house", "package"),
        ("gate", "CI check"), ("wiped", "lost its data"), ("let in", "readmitted"), ("lets in", "readmits"),
        ("is whole", "is healthy or complete"), ("whole again", "repaired"), ("damage", "corruption"),
        ("damaged", "corrupted"), ("courtesy", "throttle"), ("rests", "is throttled"),
        ("gives way", "runs at lower priority"), ("hands over", "transfers leadership"),
        ("handed over", "transferred"), ("this turn", "this iteration"), ("each turn", "each iteration"),
        ("one turn", "one iteration"), ("piece", "chunk or slice"), ("pieces", "chunks or slices"),
        ("parcel", "request"), ("mended", "fixed"), ("told", "logged, reported or received"),
        ("stead", "on behalf of"), ("page cache by", "direct I/O"),
    ]

    /// Finds home-made terms that have a common equivalent.
    static func uncommonTerms(_ sentences: [Sentence], in path: String) -> [Finding] {
        sentences.flatMap { sentence in
            let words = sentence.text.lowercased().split { !$0.isLetter }.joined(separator: " ")
            return uncommonTerms.filter { " \(words) ".contains(" \($0.term) ") }.map { term, common in
                Finding(path: path, line: sentence.line, problem: "\"\(term)\": write \(common)")
            }
        }
    }
}
