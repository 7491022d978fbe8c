// Converts the state when an entry activates a format.

extension Store {
    /// Applies the rules of a membership's format from now on. A format is never deactivated.
    mutating func activate(_ new: ReplayRules, at: ClusterTime) {
        let (old, lastWrite) = (rules, lastWriteMilliseconds)
        if new.format > old.format { versions.rules = new }
        if new.recordsPreviousValues, history.previousFloor == nil { history.previousFloor = revision }
        if new.keepsVersionsPerFolder, !old.keepsVersionsPerFolder {
            beginExactTimes(after: lastWrite, at: at)
        }
        if new.evictsIncrementally, !old.evictsIncrementally, versions.summary != nil {
            versions.lists?.sizes.floor = revision
        }
        if new.keepsSortedRuns, !old.keepsSortedRuns { versions.convertLists(beside: tree) }
        if new.hasConvertedLists, !old.hasConvertedLists { convertGapsAndSizes() }
    }

    /// After a change of the leader, 0.3.0 could give writes a time that is days too late. If the last one is
    /// still ahead of the clock, the first wrong one is not known. So no time up to it names a state.
    private mutating func beginExactTimes(after last: UInt64, at: ClusterTime) {
        guard let summary = versions.summary else { return }
        let floor = versions.timeFloor(after: last, at: max(clusterTime, at).milliseconds + summary.epoch)
        if floor < last { versions.repeatTimes(from: 0, through: last) }
        versions.summary?.timeFloor = floor
    }
}
