// Creates a client from the variables of the command line (cli.md).
public import Logging
public import NIOCore
internal import RastClientCore

#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

extension RastClient {
    /// Creates a client from the variables that the `rast` command reads.
    ///
    /// These are `RAST_ENDPOINTS` (by default `127.0.0.1:8001`), `RAST_TOKEN` or `RAST_TOKEN_FILE`,
    /// `RAST_CACERT`, and `RAST_CERT` with `RAST_KEY`. An empty variable counts as unset. The client reads no
    /// context. `variables` replaces the environment of the process, and the other parameters are those of
    /// the initialiser.
    ///
    /// ```swift
    /// let client = try RastClient.fromEnvironment(timeout: .seconds(5))
    /// ```
    ///
    /// - Throws: ``RastError/invalidArgument(_:)``.
    public static func fromEnvironment(
        _ variables: [String: String]? = nil, timeout: Duration = .seconds(10),
        maxConcurrentRequests: Int = 64, usesIdempotencyKeys: Bool = true,
        eventLoopGroup: (any EventLoopGroup)? = nil, logger: Logger = Logger(label: "rast.client")
    ) throws -> RastClient {
        let variables = (variables ?? ProcessInfo.processInfo.environment).filter { !$0.value.isEmpty }
        // Otherwise the program would use a local node, while the user's commands use another cluster.
        if variables["RAST_CONTEXT"] != nil, variables["RAST_ENDPOINTS"] == nil {
            throw RastError.invalidArgument("RAST_CONTEXT works only for commands: set RAST_ENDPOINTS.")
        }
        let certificate = variables["RAST_CERT"]
        if certificate == nil, variables["RAST_KEY"] != nil {
            throw RastError.invalidArgument(
                "RAST_KEY needs its certificate: set RAST_CERT, or unset RAST_KEY.")
        }
        let credentials = RastCredentials(
            token: variables["RAST_TOKEN"], tokenFile: variables["RAST_TOKEN_FILE"],
            caFile: variables["RAST_CACERT"], certificateFile: certificate, keyFile: variables["RAST_KEY"])
        let urls = withSchemes(
            variables["RAST_ENDPOINTS"] ?? "127.0.0.1",
            isSecure: variables["RAST_CACERT"] != nil || certificate != nil,
            hasToken: variables["RAST_TOKEN"] != nil || variables["RAST_TOKEN_FILE"] != nil)
        do throws(Endpoint.InvalidURL) {
            _ = try Endpoint.list(urls)
        } catch {
            throw RastError.invalidArgument("RAST_ENDPOINTS expects \(error).")
        }
        return try RastClient(
            endpoints: [urls], credentials: credentials, timeout: timeout,
            maxConcurrentRequests: maxConcurrentRequests, usesIdempotencyKeys: usesIdempotencyKeys,
            eventLoopGroup: eventLoopGroup, logger: logger)
    }
}
