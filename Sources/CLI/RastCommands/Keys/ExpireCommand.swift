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
        abstract: "Set or remove a key's TTL.",
        discussion: """
            Changes the expiry without changing the value or content type, and prints the new revision. \
            Watchers see this as a normal write.

            A key with a lease, such as a lock, is refused: it expires with its lease.

            EXAMPLES:
              rast expire session/7 30m                 expires in half an hour
              rast expire session/7 none                never expires
              rast expire session/7 1h --if-revision 7  only if still at revision 7

            EXIT STATUS: 0 success, 1 key not found or leased, condition failed or request rejected, 2 \
            invalid usage, 3 cluster unavailable or outcome unknown.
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
        let ttl = ttl == "none" ? ttl : try ttlParameter(ttl, of: "TTL")
        var client = try options.client()
        let given = ifRevision.map(WriteCondition.revision)
        let response = try client.readAndWrite(key, if: given) { known, condition, client in
            if case .absent = known { throw failed("nothing was changed: there is no key \(quoted(key)).") }
            // The node protects only locks and elections. A registration must not become permanent either.
            if let lease = known["lease"]?.string {
                throw failed(
                    "nothing was changed: \(quoted(key)) must stay on lease \(lease), and expires with it. "
                        + "To extend it, renew the lease.")
            }
            var request = ClientRequest.write(.post, keyPath(key))
            request.add("ttl", ttl)
            condition?.apply(to: &request)
            return try client.send(request)
        }
        if response.status == 412 || response.problem?.code == "key_not_found" {
            throw failed("nothing was changed: \(present(key, response)).")
        }
        guard response.isSuccess else { throw refused(response) }
        try output.write(text: "\(try revision(of: response))", json: response.body)
    }
}

/// The query parameter `ttl` for the duration in an argument.
func ttlParameter(_ text: String, of argument: String) throws(UsageError) -> String {
    if text == "keep" { throw UsageError("`rast put --keep-ttl` keeps a key's expiry.") }
    // Round up, so that a key never expires too early.
    let milliseconds = interval(text).map { ($0.nanoseconds + 999_999) / 1_000_000 }
    guard let milliseconds, Lifetime.ttlMilliseconds.contains(milliseconds) else {
        throw UsageError(
            "\(argument) expects a duration from 1s to ten years, such as 30m, or none, not "
                + "\"\(CommandLineWords.unmarked(text))\".")
    }
    return "\(milliseconds)ms"
}
