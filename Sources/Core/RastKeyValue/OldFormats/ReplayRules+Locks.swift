// The formats in which the rules for locks apply (rule 51).

extension ReplayRules {
    /// A write cannot take a key under `lock/` or `election/` off its lease.
    public var keepsLocksOnLeases: Bool { format >= 11 }

    /// Every node reports its waiters to the leader, so the leader may end the other places in a queue.
    public var endsSilentPlaces: Bool { format >= 11 }
}
