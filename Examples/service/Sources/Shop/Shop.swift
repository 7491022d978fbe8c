// A web service that takes its settings from rast, registers there, and shares a job with its replicas.
import Configuration
import Foundation
import Hummingbird
import Logging
import RastClient
import RastConfiguration
import ServiceLifecycle

@main
package enum Shop {
    static func main() async {
        let logger = Logger(label: "shop")
        do {
            let client = try RastClient.fromEnvironment(logger: logger)
            let services = try await services(
                client: client, local: EnvironmentVariablesProvider(), logger: logger)
            let group = ServiceGroup(
                services: services, gracefulShutdownSignals: [.sigterm, .sigint], logger: logger)
            try await group.run()
        } catch {
            // An error that left `main` would end the process with a crash report.
            logger.critical("cannot run: \(error)")
            exit(1)
        }
    }

    /// A graceful shutdown ends the services in reverse order. So the key goes before the port closes.
    ///
    /// The settings of `local` take precedence over those in rast.
    package static func services(
        client: RastClient, local: any ConfigProvider, logger: Logger
    ) async throws -> [any Service] {
        // Every setting has a usable default. A service that depends on its keys omits `allowEmpty`.
        let settings = try await RastProvider(client: client, prefix: "shop/", allowEmpty: true)
        let config = ConfigReader(providers: [local, settings])
        let instance = config.string(forKey: "instance", default: ProcessInfo.processInfo.hostName)

        let router = Router()
        // Each request reads the current value, from memory.
        router.get("/") { _, _ in config.string(forKey: "greeting", default: "Hello") }

        let (addresses, listening) = AsyncStream<String>.makeStream()
        let host = config.string(forKey: "http.host", default: "127.0.0.1")
        let server = Application(
            router: router, configuration: ApplicationConfiguration(reader: config.scoped(to: "http")),
            onServerRunning: { listening.yield("http://\(host):\($0.localAddress?.port ?? 0)") },
            logger: logger)

        return [
            settings, server,
            Registration(client: client, key: "services/shop/\(instance)", addresses: addresses),
            Report(client: client, config: config, instance: instance, logger: logger),
        ]
    }
}
