// Keeps the numbers of formats that the node no longer serves in the folders named OldFormats.
import Testing

@Suite("Old formats")
struct OldFormatTests {
    /// Finds code that creates, defines or compares a format below `oldestServed`.
    ///
    /// Format 1 may be created and defined, because it is also the format of a log without a membership.
    private func findings(in file: SourceFile, oldestServed: Int) -> [Finding] {
        let naming = /(?:FormatVersion\(|[fF]ormat\w*(?:: | = |: UInt64 = ))(\d+)\b/
        let comparing = /[fF]ormat\w*(?:\.rawValue)? (?:[<>]=?|[=!]=) (\d+)\b/
        let feature = /\bSelf\((\d+)\)/
        return file.lines.enumerated().compactMap { index, line in
            let code = line.prefix(upTo: line.firstRange(of: "//")?.lowerBound ?? line.endIndex)
            var named = code.matches(of: naming).map(\.output.1)
            if file.path.contains("/FormatVersion") { named += code.matches(of: feature).map(\.output.1) }
            let numbers = named.filter { $0 != "1" } + code.matches(of: comparing).map(\.output.1)
            return numbers.compactMap { Int($0) }.first { $0 < oldestServed }.map {
                file.finding(index + 1, "format \($0) is not served, and belongs in OldFormats")
            }
        }
    }

    @Test("only the folders OldFormats name a format that is not served")
    func sources() throws {
        let text = try Checkout.text("Sources/Core/RaftCore/FormatVersion.swift")
        let definition = try #require(text.firstMatch(of: /var oldestServed: Self \{ Self\((\d+)\)/))
        let oldestServed = try #require(Int(definition.output.1))
        for file in try PackageFiles.shared.get().sources where !file.path.contains("/OldFormats/") {
            for finding in findings(in: file, oldestServed: oldestServed) { Issue.record("\(finding)") }
        }
    }

    @Test(
        "the rule finds old formats in code, but not served ones or comments",
        arguments: [
            ("if store.format >= 6 {", true), ("static let undoFormat: UInt64 = 7", true),
            ("refuses(FormatVersion(4))", true), ("ReplayRules(format: 5)", true),
            ("static var undo: Self { Self(6) }", true), ("roster.format.rawValue < 2", true),
            ("if format >= 10 {", false), ("FormatVersion(9)", false), ("let a = 1  // format >= 6", false),
        ])
    func rule(line: String, isOld: Bool) {
        let file = SourceFile(path: "Sources/Core/RaftCore/FormatVersion.swift", text: line)
        #expect(findings(in: file, oldestServed: 9).isEmpty != isOld)
    }
}
