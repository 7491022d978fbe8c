// Known violations of newer rules: their numbers may only fall.
import Testing

/// The number of findings that a rule still permits in the whole package.
struct Allowance {
    let name: String
    let count: Int

    static let duplicateTypeNames = Allowance(name: "duplicateTypeNames", count: 0)
    static let unclearSubjects = Allowance(name: "unclearSubjects", count: 0)
    static let uncommonTerms = Allowance(name: "uncommonTerms", count: 0)

    /// Fails if there are more findings than permitted, and also if there are fewer, until the number is
    /// lowered.
    func expect(_ findings: [Finding], _ place: SourceLocation = #_sourceLocation) {
        guard let problem = problem(with: findings) else { return }
        Issue.record("\(problem)", sourceLocation: place)
    }

    /// Why this is the wrong number for the findings; nil if it is right.
    func problem(with findings: [Finding]) -> String? {
        if findings.count < count {
            return "only \(findings.count) findings are left: set Allowance.\(name) to \(findings.count)"
        }
        guard findings.count > count else { return nil }
        let list = findings.map { "\n\($0)" }.joined()
        return "\(findings.count) findings, but Allowance.\(name) is \(count); correct the new ones:\(list)"
    }
}
