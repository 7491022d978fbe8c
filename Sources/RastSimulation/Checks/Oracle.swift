// The oracle holds the committed entries and their state. Checks and clients compare each node with it.
internal import RaftCore
internal import RastWire

final class Oracle {
    var table = EntryTable()
    /// The state that the committed entries define.
    var model = ReferenceModel()
    var clusterID: ClusterID?
    /// Whether a node was made to start with a different state. Snapshots may have spread that state since.
    var stateWasChanged = false
    /// A violation found where the code could not throw it; the next step throws it.
    var pendingViolation: Violation?
}
