// The time that the syncs of a machine take, and the entries that wait for them.
internal import RaftCore
internal import RastJournal
internal import RastReplica
internal import RastService
internal import RastWire

/// Delays the operations of one process, in order. Those that have not ended are lost with it.
struct SlowSyncs {
    /// The duration of each sync that begins from now on.
    var time: UInt64
    /// Whether ``problem(in:window:)`` checks. Entries that are sent again would count twice.
    var checksWindow = false
    /// The end of the sync in progress.
    private(set) var endsAt: UInt64?
    private var operations: [DiskOperation] = []
    private var unsynced: [(last: LogIndex, bytes: Int)] = []

    init(time: UInt64 = 0) { self.time = time }

    /// Takes new operations, and returns those that have ended.
    mutating func complete(_ new: inout [DiskOperation], at now: UInt64) -> [DiskOperation] {
        operations += exchange(&new, with: [])
        var ended: [DiskOperation] = []
        while let operation = operations.first {
            let end = endsAt ?? now + (operation.action.syncs ? time : 0)
            endsAt = end > now ? end : nil
            guard endsAt == nil else { break }
            ended.append(operations.removeFirst())
        }
        return ended
    }

    /// Rule 32: a node gives its disk further entries only while less than a window waits for it.
    mutating func problem(in process: NodeProcess, window: Int) -> String? {
        guard checksWindow else { return nil }
        unsynced.removeAll { $0.last <= process.replica.raft.durable }
        for case .persist(_, let slices, _, let last) in process.service.effects {
            let waiting = unsynced.reduce(0) { $0 + $1.bytes }
            if waiting >= window { return "takes entries while \(waiting) bytes wait for its disk" }
            unsynced.append((last.index, slices.reduce(0) { $0 + $1.count }))
        }
        return nil
    }
}

extension DiskAction {
    var syncs: Bool {
        switch self {
        case .write(_, _, _, let isSynced): isSynced
        case .prepare, .syncFolder: true
        case .rename, .remove, .keep: false
        }
    }
}
