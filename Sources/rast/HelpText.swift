// Rearranges the parser's help: a command's own options first, and tuning options only in the long help.

enum HelpText {
    /// The option for the long help.
    static let longOption = "--help-all"
    /// Options that few users need. Man pages and completions have them all.
    private static let tuningOptions: Set<Substring> = [
        "--heartbeat", "--election-timeout", "--segment-size", "--snapshot-bytes", "--snapshot-entries",
        "--log-tail", "--disk-reserve", "--scrub-interval", "--history-events", "--history-bytes",
        "--max-connections", "--max-connection-memory", "--head-time", "--idle-time", "--slow-request",
        "--io-threads",
    ]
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
        var (common, tuning) = ("", "")
        var isTuning = false
        for line in sections.remove(at: own).split(separator: "\n") {
            if line.hasPrefix("  -") {
                isTuning = tuningOptions.contains(line.dropFirst(2).prefix { $0 != " " })
            }
            if isTuning { tuning += "\n\(line)" } else { common += "\n\(line)" }
        }
        let hasArguments = sections.dropFirst(usage + 1).first?.hasPrefix("ARGUMENTS:") == true
        sections.insert(common.dropFirst(), at: usage + (hasArguments ? 2 : 1))
        if !tuning.isEmpty {
            let isLong = words.contains(longOption) || words.contains("--help-hidden")
            let hint = " \(longOption) also shows the options for timeouts, snapshots and limits."
            sections.append("TUNING:\(isLong ? tuning : hint)")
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
