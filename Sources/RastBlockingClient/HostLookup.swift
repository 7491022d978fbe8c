// Resolves a host name on a separate thread, because getaddrinfo(3) can block longer than the client waits.
internal import RastNetwork
internal import Synchronization

/// The lookup of one host name.
final class HostLookup: Sendable {
    private let finished: LoopWaker
    private let addresses = Mutex<[SocketAddress]?>(nil)

    /// Starts the lookup; nil if the system refuses a thread or a descriptor.
    init?(_ host: HostPort) {
        do throws(SystemError) {
            finished = try LoopWaker()
            try Thread(named: "lookup") { [self] in
                let found = Resolver.lookUp(host)
                addresses.withLock { $0 = found }
                finished.notify()
            }.detach()
        } catch {
            return nil
        }
    }

    /// Readable once the lookup has finished.
    var descriptor: Int32 { finished.descriptor.raw }

    /// The addresses; nil while the lookup runs.
    var result: [SocketAddress]? { addresses.withLock { $0 } }
}
