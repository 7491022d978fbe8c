// Generates lease ids that no other cluster grants (rule 22).
internal import RaftCore
internal import RastKeyValue
internal import RastWire

extension Replica {
    /// The id for a lease that the next entry grants. If it is taken, the store uses the next free one.
    ///
    /// A client learns that it must register again when its keepalive fails. If a cluster that was rebuilt or
    /// restored granted the ids of its predecessor, the client would renew somebody else's lease instead. So
    /// ids begin at a point that follows from the cluster's random id, among 2^52 possible ones. They stay
    /// above 2^52, far from small ids that clients choose.
    ///
    /// Each entry index has a block of 64 ids. Ids therefore increase, and a grant that skips an id that a
    /// client has chosen does not take the id of a later entry.
    ///
    /// The entry contains the id, so every member applies it in the same way.
    var nextLeaseID: UInt64 {
        let block = (raft.log.lastIndex.rawValue + 1) &* Lease.consecutiveIDsMax
        return (1 << 52) + ((bootstrap.cluster?.low ?? 0) &+ block) % (1 << 52)
    }
}
