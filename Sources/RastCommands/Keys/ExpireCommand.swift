// `rast expire`: changes or removes the TTL of a key, and keeps its value.
internal import ArgumentParser
internal import RaftCore
internal import RastBlockingClient
internal import RastClientCore
internal import RastKeyValue
internal import RastProgramSupport

struct ExpireCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "expire",
        abstract: "Change or remove the TTL of a key, and print its revision.",
        discussion: """
            The key keeps its value and media type, and leaves its lease if it has one. This is an ordinary \
            write: the key gets a new revision, and watchers get an event. `rast undo` skips keys that \
            expire, so take a TTL back with `rast expire KEY none`.

            The request has an Idempotency-Key and is retried until --timeout, but takes effect only once. \
            "Outcome unknown" (exit status 3) means that no response arrived in time: the TTL may have been \
            changed, or may still be.

            EXAMPLES:
              rast expire session/7 30m                 expires in half an hour
              rast expire session/7 none                never expires
              rast expire session/7 1h --if-revision 7  only if it has not changed since

            EXIT STATUS: 0 done, 1 the key is absent, the condition is false or the node refuses, 2 usage, 3 \
            no leader, unreachable or outcome unknown.
            """)

    @Argument(help: .value("key", "The key."))
    var name: String
    @Argument(help: .value("ttl", "The time until the key expires, 1s to ten years, or none."))
    var ttl: String
    @Option(help: .value("revision", "Only if the key has this revision."))
    var ifRevision: UInt64?
    @Option(help: "text: the revision; json: the node's response.")
    var output = OutputFormat.text
    @OptionGroup(title: "Cluster") var options: ClientOptions

    func run() throws {
        let key = try keyBytes(name, isWritten: true)
        var request = ClientRequest.write(.post, keyPath(key))
        request.add("ttl", ttl == "none" ? ttl : try ttlParameter(ttl, of: "TTL"))
        if let ifRevision { WriteCondition.revision(ifRevision).apply(to: &request) }
        var client = try options.client()
        let previous = entry(in: try client.send(entryRequest(key)))
        let response = try client.send(request)
        if response.status == 412 || response.problem?.code == "key_not_found" {
            throw failed("nothing was changed: \(present(key, response)).")
        }
        guard response.isSuccess else { throw refused(expiryWrite: response) }
        if let previous { warnOfDetachedLease(of: key, previous) }
        try output.write(text: "\(try revision(of: response))", json: response.body)
    }
}

/// The query parameter `ttl` for the duration in an argument.
func ttlParameter(_ text: String, of argument: String) throws(UsageError) -> String {
    if text == "keep" { throw UsageError("to keep a key's expiry, use `rast put --keep-ttl`.") }
    // Round up, so that a key never expires too early.
    let milliseconds = interval(text).map { ($0.nanoseconds + 999_999) / 1_000_000 }
    guard let milliseconds, Lifetime.ttlMilliseconds.contains(milliseconds) else {
        throw UsageError(
            "\(argument) expects a duration from 1s to ten years, such as 30m, or none, not "
                + "\"\(CommandLineWords.unmarked(text))\".")
    }
    return "\(milliseconds)ms"
}

/// Prints the refusal of `ttl=keep` or of a new expiry. An older node takes these for wrong requests.
func refused(expiryWrite response: ClientResponse) -> ExitCode {
    guard response.status == 405 || response.errorText.contains("ttl must be a duration") else {
        return refused(response)
    }
    return failed("\(response.endpoint): this needs format 8, so upgrade all nodes. Nothing was changed.")
}
