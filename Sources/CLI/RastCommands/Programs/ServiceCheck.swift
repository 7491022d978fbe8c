// The URL that `rast register --check` requests to learn whether the service is healthy.
internal import RastBlockingClient
internal import RastClientCore
internal import RastProgramSupport

struct ServiceCheck: Sendable {
    /// It has no credentials, because the service must not get the token for the cluster.
    private let server: Endpoint
    private let target: [UInt8]
    private let timeoutNanoseconds: UInt64

    init(_ url: String, timeoutNanoseconds: UInt64) throws(UsageError) {
        // The message does not repeat the URL, which may contain a password.
        guard let parts = Endpoint.parts(ofURL: url) else {
            throw UsageError(
                "--check expects a URL such as http://localhost:8080/health, without user and password.")
        }
        (server, target) = parts
        self.timeoutNanoseconds = timeoutNanoseconds
    }

    /// Requests the URL once. Returns the reason of a failure, as a part of a sentence.
    func failure() -> String? {
        let request = ClientRequest(.get, path: target)
        switch ClusterClient.send(request, to: server, timeoutNanoseconds: timeoutNanoseconds) {
        case .success(let response): return response.isSuccess ? nil : "HTTP status \(response.status)"
        case .failure(let failure): return failure.reason
        }
    }
}
