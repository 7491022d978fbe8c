// Connects to the hosts that matter for a run of `rast apply`, and observes them.
internal import RastApplyPlan
internal import RastProgramSupport
internal import RastSystem

struct HostFleet {
    private let directory: ClusterDescription
    private let packageBytes: [UInt8]?
    private(set) var package: DebianPackage?
    /// A host that has failed is not tried again in this run, because each attempt may take a timeout.
    private var connections: [String: Result<ManagedHost, StartFailure>] = [:]
    private var sudoPassword: [UInt8]?

    init(_ directory: ClusterDescription, package: [UInt8]?) {
        self.directory = directory
        packageBytes = package
    }

    @discardableResult
    mutating func connect(to name: String) -> Result<ManagedHost, StartFailure> {
        if let known = connections[name] { return known }
        let result = Result { () throws(StartFailure) in
            ManagedHost(try RemoteShell(host: name, password: &sudoPassword), directory)
        }
        connections[name] = result
        return result
    }

    /// Observes all hosts to which a connection was attempted.
    mutating func observe(into observed: inout ObservedCluster) throws(StartFailure) {
        for (name, connection) in connections.sorted(by: { $0.key < $1.key }) {
            let node = directory.layout.nodes.first { $0.address.host == name }
            if package == nil, node != nil, let packageBytes, case .success(let host) = connection {
                package = try DebianPackage(packageBytes, readBy: host)
            }
            do throws(StartFailure) {
                let host = try connection.get()
                var state = try host.observe(for: node)
                if let package, try !package.isInstalled(on: host) { state.missingPackage = package.version }
                observed.hosts[name] = state
            } catch {
                connections[name] = .failure(error)
                observed.sshErrors[name] = error.description
            }
        }
    }

    /// Whether a node of this cluster is ready when its own host asks it.
    func hasReadyNode(in observed: ObservedCluster) throws(StartFailure) -> Bool {
        for (name, state) in observed.hosts where state.isRunning && state.origin == .directory {
            if state.data != nil, try connections[name]?.get().isNodeReady() == true { return true }
        }
        return false
    }
}
