// Checks of reads from one node's own state.
internal import RaftCore
internal import RastKeyValue
internal import RastReplica

extension SimulatedCluster {
    /// A local read must return the key as the log defines it at the returned revision.
    func check(
        localRead found: ObservedRecord?, at revision: Revision, _ request: WorkloadRequest
    ) throws(Violation) {
        guard case .localRead(let key, let least) = request else {
            throw Violation("workload: a response to another request")
        }
        model.advance(through: table)
        guard revision >= least, let record = model.record(of: Self.keys[key], at: revision) else {
            throw Violation("local read: revision \(revision) is returned, and \(least) was requested")
        }
        let due = record.map {
            ObservedRecord(
                value: Self.value(of: $0.value) ?? UInt64(UInt32.max), revision: $0.revision,
                createdRevision: $0.createdRevision, version: $0.version)
        }
        guard found == due else {
            throw Violation(
                "local read: k\(key) is \(found.map { "\($0)" } ?? "absent") at revision \(revision), and "
                    + "the log defines it as \(due.map { "\($0)" } ?? "absent")")
        }
    }
}
