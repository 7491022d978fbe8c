// The network, the fault injector and the checks control a node's process through this protocol.
internal import RastCollections
internal import RastJournal
internal import RastService

/// ``SimulatedCluster`` runs the processes, and outlives its parts.
protocol NodeProcesses: AnyObject {
    func isAwake(_ node: SimulatedNode, generation: Int, else event: SimulationEvent) -> Bool
    func updateClock(of node: SimulatedNode)
    func execute(
        _ operation: ServiceOperation, for ticket: SlotToken, on node: SimulatedNode) throws(Violation)
    func endIterationSoon(_ node: SimulatedNode) throws(Violation)
    func schedule(_ event: ProcessEvent, on node: SimulatedNode, after time: UInt64)
    func tickSoon(_ node: SimulatedNode, within time: UInt64)
    func crash(_ node: SimulatedNode, isPower: Bool)
    /// Reads a disk as a start would, without an effect on the node.
    func inspect(_ node: SimulatedNode, on disk: StartingDisk) throws(RecoveryError) -> RecoveryResult
}
