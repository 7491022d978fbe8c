// `rast get`: prints the value of a key.
internal import ArgumentParser
internal import Glibc
internal import RaftCore
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport

struct GetCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "get",
        abstract: "Print the value of a key.",
        discussion: """
            Prints the value exactly as stored, adding a newline only on a terminal. A missing key is an \
            error unless you specify --default.

            EXAMPLES:
              rast get greeting
              rast get config/app > app.json
              rast get config/retries --default 3
              rast get greeting --output json | jq .revision
              rast get greeting --consistency local     from any node; may be stale
              rast get greeting --wait 30s              wait for a change for up to 30 s
              rast get greeting --at 10m                the value 10 minutes ago

            EXIT STATUS: 0 success, 1 key not found or request rejected, 2 invalid usage, 3 cluster \
            unavailable.
            """)

    @Argument(help: .value("key", "The key."))
    var name: String
    @Option(
        name: .customLong("default"), help: .value("value", "Print this value if the key does not exist."))
    var fallback: String?
    @OptionGroup var read: ReadOptions
    @Option(
        help: .time(
            "Wait up to this long (at most 10m) for the key to change, then print its value."))
    var wait: String?
    @Option(
        help: .value(
            "revision", "With --wait: wait for a change after this revision (default: the current one)."))
    var after: UInt64?
    @Option(help: PastMoment.help("Read a past state"))
    var at: String?
    @Option(help: "text: the value; json: the value with its key, revisions and content type.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let key = try keyBytes(name)
        let fallback = try fallback.map { try argumentBytes($0, "--default") }
        var request = ClientRequest.read(keyPath(key))
        if output == .json { request.add("format", "json") }
        try refuse("--at", with: "--wait", if: at != nil && wait != nil)
        let moment = try at.map { try PastMoment($0, option: "--at", options) }
        if let moment { request.add("at", moment.parameter) }
        var client = try options.client(read)
        if let wait {
            guard let time = interval(wait), time.nanoseconds <= Self.waitNanosecondsMax else {
                throw UsageError("--wait expects a duration of up to 10m, such as 30s, not \"\(wait)\".")
            }
            let after = try after ?? revision(of: request, &client)
            request.add("after", "\(after)")
            request.waitNanoseconds = max(1, time.nanoseconds)
        } else if after != nil {
            throw UsageError("--after requires --wait.")
        }
        let response = try client.send(request)
        if response.status == 404, response.problem?.code == "key_not_found" {
            if let fallback { return try write(output == .json ? entry(key, fallback) : fallback) }
            if let moment { throw failed("there was no key \(quoted(key)) at \(moment.text).") }
            let hint = FolderHint(at: key, client).map {
                ", but \($0.text): \(KeySelection.key($0.prefix).command("list"))"
            }
            let ending = hint ?? SlashHint(for: key, options, client).map { ", but \($0.text)" } ?? "."
            throw failed("there is no key \(quoted(key))\(ending)")
        }
        if response.status == 403, let hint = SlashHint(for: key, options, client) {
            throw failed("this token may not read \(quoted(key)), but \(hint.text)")
        }
        guard response.isSuccess else {
            throw moment?.refusal(response, of: .key(key), with: &client) ?? refused(response)
        }
        try write(response.body)
    }

    private func write(_ bytes: [UInt8]) throws {
        try writeOutput(bytes)
        if output == .text && isatty(1) == 1 { try writeOutput([0x0A]) }
    }

    /// The JSON of a default. It has no revision, which tells it from a stored value.
    private func entry(_ key: [UInt8], _ value: [UInt8]) -> [UInt8] {
        func text(_ bytes: [UInt8]) -> [UInt8] { jsonString(String(decoding: bytes, as: UTF8.self)) }
        return jsonObject(["key": text(key), "value": text(value), "encoding": jsonString("utf-8")]) + [0x0A]
    }

    private static let waitNanosecondsMax: UInt64 = 600_000_000_000

    /// The current revision of the store. Later requests wait for a change after it, so retries at other
    /// nodes miss none.
    private func revision(of request: ClientRequest, _ client: inout ClusterClient) throws -> UInt64 {
        let response = try client.send(request)
        guard response.isSuccess || response.status == 404 else { throw refused(response) }
        return response.number("Rast-Revision") ?? 0
    }
}
