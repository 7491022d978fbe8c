// The options that `rast diff` and `rast import --dry-run` share: exit statuses, and masks for secrets.
internal import ArgumentParser
internal import RastImportExport
internal import RastProgramSupport

struct DifferenceOptions: ParsableArguments {
    @Flag(help: "Exit with 1 if there are differences. Errors also exit with 1.")
    var exitCode = false
    @Flag(help: "Exit with 4 if there are differences.")
    var detailedExitCode = false
    @Flag(inversion: .prefixedNo, help: "Whether to hide values that look like secrets. (default: hide them)")
    var maskSecrets: Bool?

    var setsExitStatus: Bool { exitCode || detailedExitCode }
    var isGiven: Bool { setsExitStatus || maskSecrets != nil }

    func check() throws(UsageError) {
        try refuse("--exit-code", with: "--detailed-exit-code", if: exitCode && detailedExitCode)
    }

    func shown(_ difference: ValueDifference) -> ValueDifference {
        masks(difference) ? difference.masked : difference
    }

    /// Names the option that shows the masked values, if there are any.
    func explainMasks(in differences: [ValueDifference]) {
        guard differences.contains(where: masks) else { return }
        printError("values that look like secrets are masked. To show them, add --no-mask-secrets.")
    }

    private func masks(_ difference: ValueDifference) -> Bool {
        maskSecrets != false && difference.looksSecret
    }

    func exit(isDifferent: Bool) throws(ExitCode) {
        if isDifferent, setsExitStatus { throw ExitCode(exitCode ? 1 : 4) }
    }
}
