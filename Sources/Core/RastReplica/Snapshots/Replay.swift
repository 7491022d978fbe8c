// Recovery of the applied state: the snapshot's store, and then every committed entry after it (rule 11).
public import RaftCore
public import RastKeyValue
public import RastWire

/// The applied state during recovery.
public struct Replay: Sendable {
    public private(set) var store: Store
    /// The memberships in the applied entries, in order.
    public private(set) var configurations: [ClusterConfiguration] = []
    /// The bytes of the applied entries' lines.
    private(set) var bytes = 0
    private(set) var checkpoints: StateHashCheckpoints
    private var format: FormatVersion

    /// The number of entries between state-hash checkpoints.
    public static let checkpointInterval: UInt64 = 1_024

    /// - Parameters:
    ///   - store: the store of the snapshot, or an empty one.
    ///   - format: the format of the snapshot's last entry.
    ///   - interval: see ``Replica/Options/checkpointInterval``.
    public init(
        _ store: Store = Store(), in format: FormatVersion? = nil,
        checkpointsEvery interval: UInt64 = checkpointInterval
    ) {
        self.store = store
        self.format = format ?? .first
        checkpoints = StateHashCheckpoints(every: interval)
    }

    /// Applies the committed entry at `line` in `bytes`. Every entry must be applied once, in order.
    @discardableResult
    public mutating func apply(_ bytes: Span<UInt8>, _ line: EntryLine) -> Reply {
        let command = bytes.extracting(line.command)
        let reply = store.apply(command, index: line.id.index.rawValue)
        self.bytes += line.line.count
        if let membership = MembershipCommand.membership(in: command) {
            configurations.append(ClusterConfiguration(index: line.id.index, membership: membership))
            format = membership.roster.format
        }
        if checkpoints.isCheckpoint(line.id.index) { checkpoints.add(store, in: format) }
        return reply
    }

    /// See ``Store/takeMerge()``.
    public mutating func takeMerge() -> MergeWork? { store.takeMerge() }

    /// See ``Store/prefetch(keys:in:)``.
    public func prefetch(keys: some Collection<Range<Int>>, in bytes: Span<UInt8>) {
        store.prefetch(keys: keys, in: bytes)
    }
}

extension Replica.RecoveredState {
    /// The last members in the log or the snapshot, committed or not.
    public var lastMembership: Membership? {
        (tail.flatMap(\.configurations).last ?? replay.configurations.last ?? snapshot?.configuration)?
            .membership
    }
}

extension EntryBlock {
    /// The configurations in this block.
    var configurations: [ClusterConfiguration] {
        var found: [ClusterConfiguration] = []
        for place in starts.indices {
            let index = first + UInt64(place)
            withCommand(at: index) { command in
                guard let membership = MembershipCommand.membership(in: command) else { return }
                found.append(ClusterConfiguration(index: index, membership: membership))
            }
        }
        return found
    }
}

extension MembershipCommand {
    /// The membership in a command, or nil. An entry in a form that this version does not write contains
    /// none, on all nodes alike.
    static func membership(in command: Span<UInt8>) -> Membership? { (try? read(command)) ?? nil }
}

extension Message {
    /// The same append with the configurations among its entries.
    func naming(_ configurations: [ClusterConfiguration], in append: Append) -> Message {
        let named = Append(
            after: append.after, runs: append.runs, commit: append.commit,
            recoveryIndex: append.recoveryIndex,
            recoveryIncarnation: append.recoveryIncarnation, configurations: configurations)
        return Message(from: from, to: to, incarnation: incarnation, term: term, body: .append(named))
    }
}
