// `rast health`: probes one node, for container health checks.
internal import ArgumentParser
internal import RastBlockingClient
internal import RastServer

struct HealthCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "health",
        abstract: "Check whether a node is running, or with --ready whether it can serve.",
        discussion: """
            Sends one request, without retries. Without --ready the check does not depend on a quorum, \
            because a node must not be restarted when its cluster loses the quorum.

            EXAMPLES:
              rast health
              rast health http://10.0.0.1:8001 --ready
              HEALTHCHECK CMD ["rast", "health"]        in a Dockerfile

            EXIT STATUS: 0 healthy, 1 unhealthy or unreachable, 2 usage.
            """)

    @Argument(
        help: .value(
            "url",
            "The node (default: the first of RAST_ENDPOINTS, or else \(ClientOptions.endpointDefault))."))
    var url: String?
    @Option(help: .value("url,url", "As for other commands; the first URL counts."))
    var endpoints: String?
    @Flag(help: "Check that the node knows a leader and has applied nearly all entries.")
    var ready = false
    @Option(help: .time("The time limit for the response."))
    var timeout = "2s"
    @OptionGroup(title: "Security") var credentials: CredentialOptions

    func run() throws {
        let endpoint = try chosenEndpoint()
        let request = ClientRequest(.get, path: ready ? "/readyz" : "/livez")
        let time = try ClientOptions.nanoseconds(timeout)
        switch ClusterClient.send(request, to: endpoint, timeoutNanoseconds: time) {
        case .success(let response) where response.isSuccess:
            try writeLine("\(endpoint) \(ready ? "is ready" : "is alive")")
        case .success(let response):
            throw failed("\(endpoint) is not \(ready ? "ready" : "healthy"): \(response.errorText)")
        case .failure(let failure) where failure.cause == .rejected:
            throw failed(ClientError.rejected(failure).description)
        case .failure(let failure):
            throw failed(
                "\(endpoint) is not reached: \(failure.reason). Start that node, or give another URL.")
        }
    }

    private func chosenEndpoint() throws(UsageError) -> Endpoint {
        guard let url else {
            // Never empty: parsing rejects an empty list.
            return try credentials.endpoints(endpoints)[0]
        }
        if endpoints != nil { throw UsageError("URL and --endpoints exclude each other.") }
        let credentials = try credentials.load()
        return try checkedURL(in: "URL", Endpoint(url, credentials: credentials))
    }
}
