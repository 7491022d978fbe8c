// `rast log`: prints and verifies the replicated log in a data directory.
internal import ArgumentParser
internal import Glibc
internal import RaftCore
internal import RastJournal
internal import RastServer
internal import RastWire

struct LogCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "log",
        abstract: "Print and verify the replicated log in a data directory.",
        discussion: """
            Prints each entry as it is on disk: one JSON object for each line. Corruption is reported on \
            standard error with its position, and the exit status is 1. The command changes nothing, and \
            the node may be running.

            EXAMPLES:
              rast log data/1 | jq -c '.command'
              rast log data/1 | tail -n 1
            """)

    @Argument(help: ArgumentHelp("A node's data directory.", valueName: "data-dir"))
    var folder: String

    func run() throws {
        let directory = try DataDirectory.openToRead(folder)
        var printer = Printer()
        let recovered: RecoveryReport
        do throws(RecoveryError) {
            let node = try Journal.owner(of: directory) ?? NodeID(1)
            recovered = try Journal.read(node: node, from: directory) {
                bytes, line throws(RecoveryError) in
                printer.put(bytes.extracting(line.line))
            }
        } catch {
            printer.flush()
            throw StartFailure("\(folder): \(error).")
        }
        // Entries that are not known to be committed.
        for block in recovered.tail { printer.put(block.bytes.span) }
        printer.flush()
        if recovered.tornBytes > 0 {
            printError(
                "\(folder): ignored \(recovered.tornBytes) bytes of an incomplete write at the end."
            )
        }
        if let corruption = recovered.corruption {
            printError("\(folder): \(corruption).")
            throw ExitCode(1)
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
        var done = 0
        while done < bytes.count {
            let count = bytes.withUnsafeBytes { write(1, $0.baseAddress.map { $0 + done }, $0.count - done) }
            if count < 0 && errno == EINTR { continue }
            if count <= 0 {
                // The reader has closed the pipe: `rast log | head`.
                if errno == EPIPE { Glibc.exit(0) }
                printError("standard output: \(String(cString: strerror(errno))).")
                Glibc.exit(1)
            }
            done += count
        }
        bytes.removeAll(keepingCapacity: true)
    }
}
