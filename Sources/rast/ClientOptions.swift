// Options and functions that the client commands share: endpoints, timeout, output, errors.
internal import ArgumentParser
internal import Glibc
internal import RaftCore
internal import RastBlockingClient
internal import RastServer

/// The options that select a cluster.
struct ClientOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            "URLs of one or more nodes (default: RAST_ENDPOINTS, or else \(Self.endpointDefault)).",
            valueName: "url,url"))
    var endpoints: String?
    @Option(
        name: .customLong("timeout"),
        help: ArgumentHelp(
            "The time limit, with all retries. (default: \(Self.timeoutDefault))", valueName: "time"))
    var givenTimeout: String?
    @OptionGroup var credentials: CredentialOptions

    static let endpointDefault = "http://127.0.0.1:8001"
    private static let timeoutDefault = "5s"

    var timeout: String { givenTimeout ?? Self.timeoutDefault }

    func client() throws(UsageError) -> ClusterClient {
        ClusterClient(try nodes(), timeoutNanoseconds: try Self.nanoseconds(timeout))
    }

    func nodes() throws(UsageError) -> [Endpoint] { try credentials.endpoints(endpoints) }

    /// The value of --timeout.
    static func nanoseconds(_ timeout: String) throws(UsageError) -> UInt64 {
        guard let time = interval(timeout), time.nanoseconds > 0, time.nanoseconds <= 3_600_000_000_000 else {
            throw UsageError("--timeout expects a time such as 500ms or 5s, not \"\(timeout)\".")
        }
        return time.nanoseconds
    }
}

/// Which state a read may return.
enum ConsistencyOption: String, ExpressibleByArgument, CaseIterable {
    case linearizable, local
}

/// The format of a command's output.
enum OutputFormat: String, ExpressibleByArgument, CaseIterable {
    case text, json
}

// Requests and errors of client commands.
extension ParsableCommand {
    /// Sends a request. A failure is printed and thrown as an exit status.
    func send(_ request: ClientRequest, with client: inout ClusterClient) throws -> ClientResponse {
        do throws(ClientError) {
            return try client.send(request)
        } catch {
            printError(error.description)
            throw ExitCode(error.exitStatus)
        }
    }

    /// Prints an error, and returns exit status 1.
    func failed(_ text: String) -> ExitCode {
        printError(text)
        return ExitCode(1)
    }

    /// Prints an error response, and returns exit status 1.
    func refused(_ response: ClientResponse) -> ExitCode {
        failed("\(response.endpoint): \(response.errorText)")
    }
}

/// The bytes of an argument.
///
/// The parser replaces invalid UTF-8, which would silently change the argument. So invalid UTF-8 is an error.
func argumentBytes(_ text: String, _ what: String) throws(UsageError) -> [UInt8] {
    let text = CommandLineWords.unmarked(text)
    for index in 1..<max(1, Int(CommandLine.argc)) {
        guard let start = CommandLine.unsafeArgv[index], String(validatingCString: start) == nil,
            String(cString: start).hasSuffix(text)
        else { continue }
        throw UsageError("\(what) is not UTF-8. Pass other bytes as a value on standard input.")
    }
    return Array(text.utf8)
}

/// The key in an argument.
func keyBytes(_ text: String) throws(UsageError) -> [UInt8] {
    guard !text.isEmpty else { throw UsageError("KEY expects at least one byte.") }
    let bytes = try argumentBytes(text, "KEY")
    guard bytes.count <= 1_024 else {
        throw UsageError("KEY expects at most 1024 bytes, not \(bytes.count).")
    }
    return bytes
}

/// A key in quotes, for messages.
func quoted(_ key: [UInt8]) -> String { "\"\(printable(key, charactersMax: 100))\"" }

/// A number of keys in words.
func keyCount(_ count: some BinaryInteger) -> String { count == 1 ? "1 key" : "\(count) keys" }

/// Quotes a word for a shell, if it needs that.
func shellWord(_ text: String) -> String {
    let isPlain = text.utf8.allSatisfy { byte in
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "/"), UInt8(ascii: "."),
            UInt8(ascii: "_"), UInt8(ascii: "-"), UInt8(ascii: ":"), UInt8(ascii: "+"):
            true
        default: false
        }
    }
    return isPlain && !text.isEmpty ? text : "'\(text.replacing("'", with: "'\\''"))'"
}

/// The first 60 characters of an entry's value, on one line.
func preview(of entry: JSONValue) -> String {
    if entry["encoding"]?.string == "base64" {
        guard let bytes = entry["value"]?.base64 else { return "" }
        return "<\(bytes.count) bytes, not text>"
    }
    return printable(entry["value"]?.bytes ?? [], charactersMax: 60)
}

/// Writes all bytes to standard output. SIGPIPE ends the process if the reader has gone.
func writeOutput(_ bytes: [UInt8]) throws {
    var done = 0
    while done < bytes.count {
        let count = bytes.withUnsafeBytes { write(1, $0.baseAddress.map { $0 + done }, $0.count - done) }
        if count > 0 {
            done += count
        } else if errno != EINTR {
            throw StartFailure("Standard output: \(String(cString: strerror(errno))).")
        }
    }
}

/// Writes a line to standard output.
func writeLine(_ text: String) throws { try writeOutput(Array(text.utf8) + [0x0A]) }

/// Writes rows of equal length as aligned columns, with - for an empty cell.
func writeTable(_ rows: [[String]]) throws {
    let rows = rows.map { $0.map { $0.isEmpty ? "-" : printable(Array($0.utf8)) } }
    let widths = (rows.first ?? []).indices.map { column in rows.reduce(0) { max($0, $1[column].count) } }
    for row in rows {
        let padded = zip(row.dropLast(), widths).map { $0 + String(repeating: " ", count: $1 - $0.count) }
        try writeLine((padded + row.suffix(1)).joined(separator: "  "))
    }
}

/// All of standard input.
func standardInput() throws(StartFailure) -> [UInt8] { try contents(of: 0, "Standard input") }

/// All of a file. `-` is standard input.
func fileContents(_ path: String) throws(StartFailure) -> [UInt8] {
    if path == "-" { return try standardInput() }
    let descriptor = open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else {
        throw StartFailure("Cannot read \(path): \(String(cString: strerror(errno))).")
    }
    defer { _ = close(descriptor) }
    return try contents(of: descriptor, "Cannot read \(path)")
}

private func contents(of descriptor: Int32, _ what: String) throws(StartFailure) -> [UInt8] {
    var bytes: [UInt8] = []
    var buffer = [UInt8](repeating: 0, count: 64 << 10)
    while true {
        let count = read(descriptor, &buffer, buffer.count)
        if count == 0 { return bytes }
        if count > 0 {
            bytes += buffer[..<count]
        } else if errno != EINTR {
            throw StartFailure("\(what): \(String(cString: strerror(errno))).")
        }
    }
}
