// The memory of a simulated machine. A node that needs more crashes.
internal import RastKeyValue
internal import RastReplica

struct NodeMemory {
    let storeBytes: Int
    /// For versions and history.
    let pastBytes: Int

    /// A machine for this store, with little or much memory to spare.
    init(for store: borrowing Store, hasSmallStore: Bool, hasSmallPast: Bool) {
        storeBytes = store.dataMemoryBytes + (hasSmallStore ? 24 << 10 : 1 << 30)
        pastBytes = Self.pastBytes(of: store) + (hasSmallPast ? 32 << 10 : 1 << 30)
    }

    /// A server's limits leave a margin too.
    func isExceeded(by store: borrowing Store) -> Bool {
        store.dataMemoryBytes > storeBytes + (8 << 10) || Self.pastBytes(of: store) > pastBytes / 4 * 5
    }

    /// A server's default limits fit its memory too.
    func limit(_ options: inout Replica.Options) {
        options.storeBytesMax = storeBytes
        options.pastMemoryBytes = pastBytes
        guard pastBytes < 1 << 30 else { return }
        // Each limit may follow another majority, so each has a fixed part.
        options.versionBytesMax = min(options.versionBytesMax, pastBytes / 2)
        let history = PastLimits.limits(0, .standard, within: pastBytes / 2).history
        options.store.historyEvents = min(options.store.historyEvents, history.historyEvents)
        options.store.historyBytes = min(options.store.historyBytes, history.historyBytes)
    }

    /// A server plans the buffers of versions separately, and ``VersionsMemoryCheck`` limits them.
    private static func pastBytes(of store: borrowing Store) -> Int {
        let runs = store.versions.runs
        return store.history.memoryBytes + store.versions.bytes - runs.sealed.bytes - runs.open.bytes
    }
}
