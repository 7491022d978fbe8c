// The progress line of `rast bench` on standard error, if that is a terminal.
internal import Glibc
internal import RastLoad

/// A progress line, redrawn five times per second.
struct BenchProgress {
    private let plan: LoadPlan
    private let isTerminal = isatty(2) == 1
    private var next = ContinuousClock.now

    init(_ plan: LoadPlan) { self.plan = plan }

    /// Shows the progress of loading keys, or of the measurement.
    mutating func show(_ progress: LoadProgress, loadingKeys: Bool) {
        let now = ContinuousClock.now
        guard isTerminal, now >= next else { return }
        next = now.advanced(by: .milliseconds(200))
        writeText("\r\u{1B}[K" + cut(loadingKeys ? keys(progress) : figures(progress)), to: STDERR_FILENO)
    }

    mutating func show(_ text: String) {
        if isTerminal { writeText("\r\u{1B}[K" + cut(text), to: STDERR_FILENO) }
    }

    /// Removes the line.
    func clear() { if isTerminal { writeText("\r\u{1B}[K", to: STDERR_FILENO) } }

    private func keys(_ progress: LoadProgress) -> String {
        "writing keys: \(grouped(progress.answered)) of \(grouped(UInt64(plan.keys)))"
    }

    private func figures(_ progress: LoadProgress) -> String {
        guard progress.isMeasuring else { return "warming up …" }
        let whole = decimal(Double(plan.durationNanoseconds) / 1e9, digits: 1)
        let tenths = min(progress.nanoseconds, plan.durationNanoseconds) / 100_000_000
        var line = "\(tenths / 10).\(tenths % 10) of \(whole) s  \(grouped(UInt64(progress.rate)))/s"
        if progress.answered > 0 { line += "  p50 \(duration(progress.p50))  p99 \(duration(progress.p99))" }
        line += "  \(grouped(progress.failed)) failed"
        if progress.overdue > 0 { line += "  \(grouped(progress.overdue)) behind" }
        return line
    }

    /// Cuts the line to the width of the terminal, because only a single line can be removed.
    private func cut(_ text: String) -> String {
        var size = winsize()
        let isKnown = ioctl(2, UInt(TIOCGWINSZ), &size) == 0 && size.ws_col > 0
        return String(text.prefix(isKnown ? Int(size.ws_col) - 1 : 79))
    }
}
