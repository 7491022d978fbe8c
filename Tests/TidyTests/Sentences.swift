// Sentences in comments and Markdown pages.

/// A line of text in a file.
struct TextLine: Equatable {
    /// Counted from 1.
    let number: Int
    let text: String
}

/// A sentence, without code in backticks.
struct Sentence: Equatable {
    /// The line where it begins.
    let line: Int
    let text: String

    /// Splits lines into sentences. Empty or missing lines, list items, headings and table cells also end
    /// one.
    static func all(in lines: [TextLine]) -> [Sentence] {
        var found: [Sentence] = []
        var words: [Substring] = []
        var start = 0
        var last = 0
        var isInCodeBlock = false
        func end() {
            if !words.isEmpty { found.append(Sentence(line: start, text: words.joined(separator: " "))) }
            words = []
        }
        for line in lines {
            let text = line.text.drop { $0 == " " }
            let isFence = text.hasPrefix("```")
            if isFence { isInCodeBlock.toggle() }
            if isFence || isInCodeBlock { continue }
            let isItem = text.first.map { "-*#>|".contains($0) } ?? true
            if isItem || line.number != last + 1 { end() }
            last = line.number
            for cell in withoutCode(text).split(separator: "|", omittingEmptySubsequences: false) {
                for word in cell.split(separator: " ") where word.contains(where: \.isLetter) {
                    if words.isEmpty { start = line.number }
                    words.append(word)
                    let ending = word.trimmingSuffix { ")\"*_".contains($0) }
                    if ending.last.map({ ".?!".contains($0) }) ?? false { end() }
                }
                if text.hasPrefix("|") { end() }
            }
            if text.hasPrefix("#") { end() }
        }
        end()
        return found
    }

    /// The text with an ellipsis in place of each code span.
    private static func withoutCode(_ text: Substring) -> String {
        text.split(separator: "`", omittingEmptySubsequences: false).enumerated()
            .map { $0.offset % 2 == 0 ? String($0.element) : "…" }.joined()
    }
}

extension Substring {
    fileprivate func trimmingSuffix(while isTrimmed: (Character) -> Bool) -> Substring {
        var rest = self
        while let last = rest.last, isTrimmed(last) { rest.removeLast() }
        return rest
    }
}
