// The current state as a frozen copy, for long work beside further writes.
internal import RaftCore
public import RastKeyValue
public import RastWire

extension Replica {
    /// The applied state and its metadata, or nil before the first entry is applied.
    public var frozen: (metadata: SnapshotMetadata, store: Store)? {
        guard applied > .zero, let term = raft.log.term(at: applied), let cluster = bootstrap.cluster else {
            return nil
        }
        let metadata = SnapshotMetadata(
            cluster: cluster, last: EntryID(term: term, index: applied),
            configuration: raft.configuration(at: applied))
        return (metadata, store)
    }
}
