// Prints the progress of `rast import`.
internal import Glibc
internal import RastImport

/// A bar on a terminal, and lines at a rate that suits a log.
final class ImportProgress {
    private var bar = ProgressBar("Copying")
    private var lastLine = ContinuousClock.now
    private var shownRevision: Int64?
    private let isTerminal = isatty(STDERR_FILENO) == 1

    private var isLineDue: Bool { ContinuousClock.now - lastLine >= .seconds(5) }

    func show(_ event: ImportEvent) {
        switch event {
        case .copying(let keys, let total, let bytes):
            if keys == 1 { bar = ProgressBar("Copying \(keyCount(total))") }
            bar.show(Double(keys) / Double(max(1, total)), bytes: bytes)
            if !isTerminal, isLineDue { line("Copying: \(keys) of \(keyCount(total)).") }
        case .copied(let keys, let changes, let revision):
            line("Read \(keyCount(keys)) of etcd's revision \(revision), and changed \(changes) in rast.")
        case .current(let revision, let leases):
            guard shownRevision == nil || shownRevision != revision && isLineDue else { return }
            line("Up to date with etcd's revision \(revision) (leases: \(leases)).")
            if shownRevision == nil {
                line(
                    "Following changes. To switch over, stop etcd's clients and run it again with --finish."
                )
            }
            shownRevision = revision
        case .notice(let text):
            clear()
            printError(text)
        }
    }

    func clear() { bar.clear() }

    private func line(_ text: String) {
        clear()
        printLine(text)
        lastLine = .now
    }
}
