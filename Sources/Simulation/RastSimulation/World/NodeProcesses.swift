// The network, the faults, the scenarios and the checks control a node's process through this protocol.
internal import RastCollections
internal import RastJournal
internal import RastService

/// Something that a process reads in its next iteration.
struct ProcessInput {
    /// A single message, which a pause of the process may lose.
    var isMessage = false
    let take: (NodeProcess) throws -> Void
}

/// ``SimulatedCluster`` runs the processes, and outlives its parts.
protocol NodeProcesses: AnyObject {
    var world: SimulatedWorld { get }
    /// Whether writes may have to wait for the memory of snapshots and backups.
    var hasShortMemory: Bool { get }

    /// Starts a process with the machine's flags, unless one runs.
    func restart(_ node: Machine) throws(Violation)
    /// Ends the process at once. A power loss (`isPower`) also affects unsynced data.
    func end(_ node: Machine, isPower: Bool)
    /// The same, and a service manager starts it again within 2 s.
    func crash(_ node: Machine, isPower: Bool)
    /// Runs an iteration with this input now, or soon with further input. A paused process reads it later.
    func deliver(_ input: ProcessInput, to node: Machine)
    /// Runs an iteration with this input now, unless the process is paused.
    func iterate(_ node: Machine, with input: (NodeProcess) -> Void)
    /// Continues a paused process.
    func wake(_ node: Machine)
    func execute(_ operation: ServiceOperation, for ticket: SlotToken, on node: Machine) throws(Violation)
    func schedule(_ event: ProcessEvent, on node: Machine, after time: UInt64)
    /// Reads a disk as a start would, without an effect on the node.
    func inspect(_ node: Machine, on disk: StartingDisk) throws(RecoveryError) -> RecoveryResult
}

extension NodeProcesses {
    /// Delivers input later, unless the process has ended by then.
    func deliver(_ input: ProcessInput, to node: Machine, after time: UInt64) {
        let generation = node.generation
        world.after(time) { if node.generation == generation { self.deliver(input, to: node) } }
    }
}
