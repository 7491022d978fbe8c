// The asynchronous client of a cluster: its settings.
public import Logging
public import NIOCore
internal import NIOPosix
internal import RastClientCore

/// A client of one cluster. Create one, and share it between all tasks. It needs no shutdown.
///
/// It follows the leader, and repeats a failed request on other nodes. A repeated write takes effect once.
/// Operations throw ``RastError``.
///
/// ```swift
/// let client = try RastClient(endpoints: ["http://10.0.0.1:8001", "http://10.0.0.2:8001"])
/// try await client.put("greeting", "hello")
/// print(try await client.get("greeting")?.value.text ?? "absent")
/// ```
public struct RastClient: Sendable {
    let transport: ClusterTransport
    package let logger: Logger

    /// Checks the settings, and reads the files of the credentials. The first request connects.
    ///
    /// ```swift
    /// let client = try RastClient(
    ///     endpoints: ["https://kv.example.com"], credentials: .init(token: "…"), timeout: .seconds(5))
    /// ```
    ///
    /// - Parameters:
    ///   - endpoints: the URLs of all nodes, or that of a load balancer. They must belong to one cluster.
    ///   - credentials: the token and the certificates.
    ///   - timeout: the limit of an operation with all retries, 10 ms to 5 minutes. If a node is silent for a
    ///     quarter of it, the client also tries the next one.
    ///   - maxConcurrentRequests: further requests wait. Watches, lock waits and lease renewals do not count.
    ///   - usesIdempotencyKeys: they make retries safe. Without them, a write is repeated only if it was
    ///     certainly not applied.
    ///   - eventLoopGroup: a group of NIOPosix that outlives all requests; by default its shared one.
    ///   - logger: receives outages, their reasons and recoveries, but never a value or a token.
    /// - Throws: ``RastError/invalidArgument(_:)``.
    public init(
        endpoints: [String], credentials: RastCredentials = RastCredentials(),
        timeout: Duration = .seconds(10),
        maxConcurrentRequests: Int = 64, usesIdempotencyKeys: Bool = true,
        eventLoopGroup: (any EventLoopGroup)? = nil, logger: Logger = Logger(label: "rast.client")
    ) throws {
        // Retries must end well before the nodes forget an idempotency key.
        guard timeout >= .milliseconds(10), timeout <= .seconds(300) else {
            throw RastError.invalidArgument("timeout expects 10 ms to 5 minutes, not \(timeout).")
        }
        guard maxConcurrentRequests > 0 else {
            throw RastError.invalidArgument("maxConcurrentRequests expects at least 1.")
        }
        let group = eventLoopGroup ?? MultiThreadedEventLoopGroup.singleton
        guard ClientBootstrap(validatingGroup: group) != nil else {
            throw RastError.invalidArgument("eventLoopGroup expects a MultiThreadedEventLoopGroup.")
        }
        let loaded = try credentials.load()
        do throws(Endpoint.InvalidURL) {
            transport = ClusterTransport(
                try Endpoint.list(endpoints.joined(separator: ","), credentials: loaded), on: group,
                requestsMax: maxConcurrentRequests, timeout: timeout,
                usesIdempotencyKeys: usesIdempotencyKeys, outages: OutageLog(logger))
        } catch {
            throw RastError.invalidArgument("endpoints expects \(error).")
        }
        self.logger = logger
    }
}
