// `rast log`: prints and verifies the replicated log in a data directory.
internal import ArgumentParser
internal import Glibc
internal import RaftCore
internal import RastCommands
internal import RastJournal
internal import RastProgramSupport
internal import RastServer
internal import RastStorage
internal import RastSystem
internal import RastWire

struct LogCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "log",
        abstract: "Print and verify the replicated log in a data directory.",
        discussion: """
            Prints the log entries as stored on disk, one JSON object per line. The command is read-only and \
            safe to use on a running node. If the log is corrupted, it reports the position on standard \
            error, prints the remaining valid entries and exits with 1.

            EXAMPLES:
              rast log data/1 | jq -c '.command'
              rast log data/1 | tail -n 1
            """)

    @Argument(help: .value("data-dir", "A node's data directory."))
    var folder: String
    @Option(help: "Only json is supported.")
    var output = LogOutput.json

    enum LogOutput: String, ExpressibleByArgument, CaseIterable { case json }

    func run() throws {
        let directory = try DataDirectory.openToRead(folder)
        var printer = Printer()
        let problems: [String]
        do throws(RecoveryError) {
            let node = try Journal.owner(of: directory) ?? NodeID(1)
            let found = try Self.problems(of: node, in: directory)
            problems =
                found.isEmpty
                ? try printLog(of: node, in: directory, to: &printer)
                : try found + printValidEntries(of: node, in: directory, to: &printer)
        } catch {
            printer.flush()
            throw StartFailure("\(folder): \(error).")
        }
        printer.flush()
        for problem in problems { printError("\(folder): \(problem).") }
        if !problems.isEmpty { throw ExitCode(1) }
    }

    /// Verifies the log.
    private static func problems(
        of node: NodeID, in directory: DataDirectory
    ) throws(RecoveryError) -> [String] {
        do throws(RecoveryError) {
            return problems(
                in: try Journal.read(node: node, from: directory) { _, _ throws(RecoveryError) in })
        } catch {
            if error.isLoss { return ["\(error)"] }
            throw error
        }
    }

    private static func problems(in report: RecoveryReport) -> [String] {
        (report.corruption.map { ["\($0)"] } ?? [])
            + report.unneededCorruption.filter { $0.file.folder == .log }
            .map { "\($0) is corrupted, but no key is lost" }
    }

    /// Prints the log as a start reads it, and returns its problems.
    private func printLog(
        of node: NodeID, in directory: DataDirectory, to printer: inout Printer
    ) throws(RecoveryError) -> [String] {
        let report = try Journal.read(node: node, from: directory) { bytes, line throws(RecoveryError) in
            printer.put(bytes.extracting(line.line))
        }
        // Entries that are not known to be committed.
        for block in report.tail { printer.put(block.bytes.span) }
        printer.flush()
        if report.tornBytes > 0 {
            printError("\(folder): ignored \(report.tornBytes) bytes of an incomplete write at the end.")
        }
        return Self.problems(in: report)
    }

    /// Prints the valid entries of a corrupted log, and returns the gaps between them.
    private func printValidEntries(
        of node: NodeID, in directory: DataDirectory, to printer: inout Printer
    ) throws(RecoveryError) -> [String] {
        let log = try LogSalvage(node: node, snapshot: .zero, from: directory)
        try log.forEach(after: .zero, from: directory) { bytes, line in
            printer.put(bytes.extracting(line.line))
            return true
        }
        return log.gaps(after: log.first ?? .zero).map { lost, next in
            "\(lostText(lost)) before \(next)"
        }
    }
}

/// Buffered standard output.
private struct Printer {
    private var bytes: [UInt8] = []

    mutating func put(_ line: Span<UInt8>) {
        line.withUnsafeBufferPointer { bytes.append(contentsOf: $0) }
        if bytes.count >= 64 << 10 { flush() }
    }

    mutating func flush() {
        if let error = writeAll(bytes[...], to: STDOUT_FILENO) {
            // The reader has closed the pipe: `rast log | head`.
            if error.code == EPIPE { Glibc.exit(0) }
            printError("standard output: \(error.reason).")
            Glibc.exit(1)
        }
        bytes.removeAll(keepingCapacity: true)
    }
}
