// Rearranges the parser's help: a command's own options first, and tuning options only in the long help.

enum HelpText {
    /// The option for the long help.
    static let longOption = "--help-all"
    private static let columnsMax = 80

    /// The words with `--help` in place of the option for the long help, which the parser does not know.
    static func replacingLongOption(in words: [String]) -> [String] {
        let end = words.firstIndex(of: "--") ?? words.endIndex
        return words[..<end].map { $0 == longOption ? "--help" : $0 } + words[end...]
    }

    /// The parser's text for these words, rearranged. Any text other than help stays as it is.
    static func arranged(_ text: String, for words: [String]) -> String {
        var sections = text.split(separator: "\n\n")
        guard text.hasPrefix("OVERVIEW: "),
            let usage = sections.firstIndex(where: { $0.hasPrefix("USAGE: ") }),
            let own = sections.firstIndex(where: { $0.hasPrefix("OPTIONS:\n") })
        else { return text }
        sections[usage] = wrapped(usage: sections[usage])
        let options = sections.remove(at: own).split(separator: "\n").joined(separator: "\n")[...]
        let hasArguments = sections.dropFirst(usage + 1).first?.hasPrefix("ARGUMENTS:") == true
        sections.insert(options, at: usage + (hasArguments ? 2 : 1))
        if !words.contains(longOption), !words.contains("--help-hidden"),
            let tuning = sections.firstIndex(where: { $0.hasPrefix("TUNING:\n") })
        {
            sections[tuning] =
                "TUNING: \(longOption) also shows the options for timeouts, snapshots and limits."
        }
        return sections.joined(separator: "\n\n")
    }

    /// Breaks the line before an option or an argument.
    private static func wrapped(usage: Substring) -> Substring {
        var lines: [String] = []
        for line in usage.split(separator: "\n") {
            let parts = String(line).replacing(" [", with: "\n[").replacing("] ", with: "]\n")
                .split(separator: "\n")
            lines.append(String(parts.first ?? ""))
            for part in parts.dropFirst() {
                if lines[lines.count - 1].count + 1 + part.count >= columnsMax { lines.append("        ") }
                lines[lines.count - 1] += " \(part)"
            }
        }
        return lines.joined(separator: "\n")[...]
    }
}
