// Tells other services the address of this replica.
import RastClient
import ServiceLifecycle

struct Registration: Service {
    let client: RastClient
    let key: String
    /// Gives the address once the server accepts connections.
    let addresses: AsyncStream<String>

    func run() async throws {
        try await cancelWhenGracefulShutdown {
            for await address in addresses { try await client.register(key, address) }
        }
    }
}
