// Quotes words for a shell: in commands that a person pastes, and in scripts.
internal import RastClientCore

/// Quotes a word of a suggested command, if it needs that.
///
/// Characters that a terminal would interpret get the form `$'\n'`, so the result is also safe to print.
package func shellQuoted(_ word: String) -> String {
    let escaped = printable(Array(word.utf8))
    let withDoubledBackslashes = word.utf8.flatMap { $0 == UInt8(ascii: "\\") ? [$0, $0] : [$0] }
    if escaped.utf8.elementsEqual(withDoubledBackslashes) { return scriptQuoted(word) }
    return "$'\(escaped.unicodeScalars.map { $0 == "'" ? "\\'" : String($0) }.joined())'"
}

/// The words as one line of a suggested command.
package func shellCommand(_ words: some Sequence<String>) -> String {
    words.map(shellQuoted).joined(separator: " ")
}

/// Quotes a word for `sh`, which may not know `$'…'`. Control characters stay as they are.
func scriptQuoted(_ word: String) -> String {
    let isPlain = word.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "/._-:+".contains($0)) }
    if isPlain && !word.isEmpty { return word }
    // A quote with a combining mark is another `Character`, but still a quote for the shell.
    return "'\(word.unicodeScalars.map { $0 == "'" ? "'\\''" : String($0) }.joined())'"
}
