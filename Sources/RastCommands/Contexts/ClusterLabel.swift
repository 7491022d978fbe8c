// Tells the user which cluster a command acts on.
internal import Glibc
internal import RastBlockingClient

extension ClientOptions {
    /// Names the cluster on standard error, before a command deletes or reverts many keys.
    ///
    /// A cluster without a name or context has only the URL that a script has given, so only a terminal gets
    /// that.
    ///
    /// - Parameter action: such as `deleting`.
    func nameCluster(before action: String) {
        // The command's own request reports any failure.
        guard var client = try? client() else { return }
        client.timeoutNanoseconds = min(client.timeoutNanoseconds, 2_000_000_000)
        let response = try? client.send(ClientRequest(.get, path: "/status"))
        let name = response.flatMap { JSONValue($0.body) }?["cluster"]?["name"]?.bytes
        let context = (try? credentials.context(for: endpoints))?.name
        guard name != nil || context != nil || isatty(STDERR_FILENO) == 1 else { return }
        let cluster = name.map { "the cluster \(quoted($0))" } ?? "the cluster"
        let url = response?.endpoint ?? client.endpoints[0]
        printError("\(action) in \(cluster) at \(url)\(context.map { " (context \($0))" } ?? "").")
    }
}
