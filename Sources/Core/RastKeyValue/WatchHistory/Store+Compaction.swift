// Drops the older part of the watch history at the request of etcd's clients (rule 24).
internal import RastJSON

extension Store {
    /// Drops the history before a revision. Reads and watches can still begin at that revision.
    ///
    /// etcd's clients cannot know how much the limits have dropped. So from format 4 on, only an earlier
    /// compaction refuses it.
    mutating func compact(before first: Revision, _ at: ClusterTime) -> Reply {
        advance(to: at)
        guard first <= revision else { return finish(.refused, .failed(.futureRevision, at: nil)) }
        let isRecorded = versions.summary != nil
        guard first > (isRecorded ? history.lastCompaction ?? Revision(0) : oldestReadable) else {
            return finish(.refused, .failed(.compacted, at: nil))
        }
        let count = history.count
        if first > oldestReadable { history.compact(before: first) }
        if isRecorded { history.lastCompaction = first }
        if !rules.keepsVersionsPerFolder { hideStates(before: first) }
        effort += (count - history.count) / 8
        stateHash.mix(first.rawValue)
        return finish(.compact, .none)
    }
}

extension Command {
    /// Appends a command that drops the history before a revision: `{"at":123456,"compact":7}`.
    public static func appendCompact(before revision: Revision, at: ClusterTime, to out: inout [UInt8]) {
        append(at: at, to: &out)
        out.append(",\"compact\":", revision.rawValue)
        out.append(UInt8(ascii: "}"))
    }
}
