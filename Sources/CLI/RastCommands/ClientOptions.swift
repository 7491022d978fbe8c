// Options and functions that the client commands share: endpoints, timeout, output, errors.
package import ArgumentParser
internal import Glibc
internal import RaftCore
internal import RastBlockingClient
internal import RastClientCore
internal import RastJSON
internal import RastKeyValue
package import RastProgramSupport
internal import RastSystem

/// The node that commands use unless they are given others.
package let endpointDefault = "http://127.0.0.1:8001"

/// The options that select a cluster.
struct ClientOptions: ParsableArguments {
    @Option(help: Self.endpointsHelp)
    var endpoints: String?
    @Option(
        name: .customLong("timeout"),
        help: .time(
            "The total time allowed for a request, including retries. (default: \(Self.timeoutDefault))"))
    var givenTimeout: String?
    @OptionGroup var credentials: CredentialOptions

    static var endpointsHelp: ArgumentHelp {
        .value(
            "url,url",
            "URLs of one or more nodes (default: RAST_ENDPOINTS, the context, or \(endpointDefault)).")
    }
    private static let timeoutDefault = "5s"

    var timeout: String { givenTimeout ?? Self.timeoutDefault }

    func client() throws(UsageError) -> ClusterClient {
        ClusterClient(try nodes(), timeoutNanoseconds: try Self.nanoseconds(timeout), comparesClusters: true)
    }

    /// The client of a command that reads keys.
    func client(_ read: ReadOptions) throws(UsageError) -> ClusterClient {
        var client = try client()
        client.readsLocally = read.consistency == .local
        return client
    }

    /// The endpoints for a command with connections of its own. Fails if they belong to different clusters.
    func checkedNodes() throws -> [Endpoint] {
        var client = try client()
        try client.checkEndpoints()
        return client.endpoints
    }

    func nodes() throws(UsageError) -> [Endpoint] { try credentials.endpoints(endpoints) }

    /// The value of --timeout.
    static func nanoseconds(_ timeout: String) throws(UsageError) -> UInt64 {
        guard let time = interval(timeout), time.nanoseconds > 0, time.nanoseconds <= 3_600_000_000_000 else {
            throw UsageError("--timeout expects a duration such as 500ms or 5s, not \"\(timeout)\".")
        }
        return time.nanoseconds
    }
}

/// The help of options, with the name of their value.
extension ArgumentHelp {
    package static func time(_ help: String) -> Self { value("time", help) }
    package static func bytes(_ help: String) -> Self { value("bytes", help) }
    package static func count(_ help: String) -> Self { value("count", help) }
    package static func file(_ help: String) -> Self { value("file", help) }
    package static func value(_ name: String, _ help: String) -> Self { Self(help, valueName: name) }
}

/// The value of an option for a size.
package struct ByteCount: ExpressibleByArgument {
    package let bytes: Int
    package var defaultValueDescription: String {
        bytes > 0 && bytes.isMultiple(of: 1 << 20) ? "\(bytes >> 20)MiB" : "\(bytes)"
    }

    package init(_ bytes: Int) { self.bytes = bytes }

    package init?(argument: String) {
        guard let bytes = Notation.bytes(argument) else { return nil }
        self.bytes = bytes
    }
}

/// Parses the value of a switch.
package func isOn(_ text: String, for option: String) throws(UsageError) -> Bool {
    guard let isOn = Notation.isOn(text) else {
        throw UsageError("\(option) expects yes or no, or true or false, not \"\(text)\".")
    }
    return isOn
}

/// Which state a read may return.
enum ConsistencyOption: String, ExpressibleByArgument, CaseIterable {
    case linearizable, local
}

/// The options of the commands that read keys.
struct ReadOptions: ParsableArguments {
    @Option(help: "Use local to read from any node, even without a leader. The data may be stale.")
    var consistency = ConsistencyOption.linearizable
}

/// The format of a command's output.
package enum OutputFormat: String, ExpressibleByArgument, CaseIterable {
    case text, json

    /// Prints the result of a command in this format.
    package func write(text: @autoclosure () throws -> String, json: [UInt8]) throws {
        if self == .json { try writeOutput(json) } else { try writeLine(try text()) }
    }
}

extension ClusterClient {
    /// Sends a request, and throws its error response.
    mutating func expectSuccess(_ request: ClientRequest) throws -> ClientResponse {
        let response = try send(request)
        guard response.isSuccess else { throw refused(response) }
        return response
    }
}

/// Prints an error, and returns exit status 1.
package func failed(_ text: String) -> ExitCode {
    printError(text)
    return ExitCode(1)
}

/// Prints an error response, and returns exit status 1.
func refused(_ response: ClientResponse) -> ExitCode { failed("\(response.endpoint): \(response.errorText)") }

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

/// Refuses two arguments that exclude each other, if both are given.
func refuse(_ one: String, with other: String, if areGiven: Bool) throws(UsageError) {
    if areGiven { throw UsageError("\(one) and \(other) cannot be used together.") }
}

/// The key in an argument. Keys that are only read or deleted may be the longer ones of etcd's clients.
func keyBytes(_ text: String, isWritten: Bool = false) throws(UsageError) -> [UInt8] {
    guard !text.isEmpty else { throw UsageError("KEY must not be empty.") }
    let bytes = try argumentBytes(text, "KEY")
    let bytesMax = isWritten ? Command.shortKeyBytesMax : Command.keyBytesMax
    guard bytes.count <= bytesMax else {
        throw UsageError("KEY expects at most \(bytesMax) bytes, not \(bytes.count).")
    }
    return bytes
}

/// A number of keys in words.
package func keyCount(_ count: some BinaryInteger) -> String { count == 1 ? "1 key" : "\(count) keys" }

/// An entry's value on one line. A terminal gets only the first 60 characters.
func preview(of entry: JSONValue) -> String {
    if entry["encoding"]?.string == "base64" {
        guard let bytes = entry["value"]?.base64 else { return "" }
        return "<\(bytes.count) bytes, not text>"
    }
    return printable(entry["value"]?.bytes ?? [], charactersMax: isOutputTerminal ? 60 : .max)
}

private let isOutputTerminal = isatty(STDOUT_FILENO) == 1

/// Writes all bytes to standard output. SIGPIPE ends the process if the reader has gone.
package func writeOutput(_ bytes: [UInt8]) throws {
    if let error = writeAll(bytes[...], to: STDOUT_FILENO) {
        throw StartFailure("Standard output: \(error.reason).")
    }
}

/// Writes a line to standard output.
package func writeLine(_ text: String) throws { try writeOutput(Array(text.utf8) + [0x0A]) }

/// Writes rows of equal length as aligned columns, with - for an empty cell.
func writeTable(_ rows: [[String]]) throws {
    let rows = rows.map { $0.map { $0.isEmpty ? "-" : printable(Array($0.utf8)) } }
    let widths = (rows.first ?? []).indices.map { column in rows.reduce(0) { max($0, $1[column].count) } }
    for row in rows {
        let padded = zip(row.dropLast(), widths).map { $0 + String(repeating: " ", count: $1 - $0.count) }
        try writeLine((padded + row.suffix(1)).joined(separator: "  "))
    }
}

/// All of a file. `-` is standard input. It is not read beyond the `limit` of, say, "a value".
func fileContents(_ path: String, limit: (mebibytes: Int, of: String)? = nil) throws(StartFailure) -> [UInt8]
{
    let bytesMax = limit.map { $0.mebibytes << 20 } ?? .max
    do throws(SystemError) {
        if path == "-" { return try Descriptor.contents(of: STDIN_FILENO, named: path, bytesMax: bytesMax) }
        return try Descriptor.contents(ofFile: path, bytesMax: bytesMax)
    } catch {
        if error.code == EFBIG, let limit {
            throw StartFailure(
                "\(path == "-" ? "Standard input" : path) is too large: the limit for \(limit.of) is "
                    + "\(limit.mebibytes) MiB. Nothing was changed.")
        }
        let subject = path == "-" ? "Standard input" : "Cannot read \(unreadableName(path))"
        throw StartFailure("\(subject): \(error.reason).")
    }
}

/// A path that cannot be read, for an error. With a line break, it is probably the file's secret content.
func unreadableName(_ path: String) -> String {
    path.contains(where: \.isNewline) ? "the file, whose path contains a line break" : path
}
