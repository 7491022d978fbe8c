// The formats in which the rules for locks apply (rule 52).

extension ReplayRules {
    /// A write cannot take a lock or an election off its lease, or make it or a waiter's place permanent.
    public var keepsLocksOnLeases: Bool { format >= 11 }

    /// Every node reports its waiters to the leader, so the leader may end the other places in a queue.
    public var endsSilentPlaces: Bool { format >= 11 }
}
