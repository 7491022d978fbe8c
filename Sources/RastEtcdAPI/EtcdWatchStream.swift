// The watches of one request: their creation, their progress and their end.
internal import RastAPI
internal import RastAccess
public import RastKeyValue

/// The watches of one request.
public struct EtcdWatchStream: EtcdStream {
    private var commands: [EtcdWatchCommand]
    /// Whether its client may send further commands, as in gRPC.
    private let isOpen: Bool
    /// The waiting commands create no watch, for lack of memory.
    private var isFull = false
    private var watches: [EtcdWatch] = []
    private var nextID: Int64 = 0
    private var highestID = Int64.min
    /// The watch that is served next.
    private var next = 0
    private var checkedToken: AccessToken?
    private var isIdle = false
    private var progressRequests = 0
    private var isBehind = false

    public init(_ commands: [EtcdWatchCommand], isOpen: Bool = false) {
        self.commands = commands
        self.isOpen = isOpen
    }

    public var isExhausted: Bool { !isOpen && commands.isEmpty && watches.isEmpty }
    public var hasCommands: Bool { !commands.isEmpty }
    /// An estimate of the memory of its watches.
    public var memoryBytes: Int { watches.reduce(0) { $0 + $1.memoryBytes } }

    /// Takes the next commands, after those before them were executed.
    public mutating func add(_ further: [EtcdWatchCommand], isFull: Bool) {
        commands += further
        self.isFull = isFull
    }

    public var awaitedKeys: WatchedKeys? {
        if isBehind { return nil }
        // No key is empty.
        guard watches.count > 1 else { return watches.first?.keys ?? .key([]) }
        let ranges = watches.map(\.keys.range)
        let ends = ranges.compactMap(\.end)
        return .range(
            KeyRange(
                start: ranges.map(\.start).min { $0.lexicographicallyPrecedes($1) } ?? [],
                end: ends.count < ranges.count ? nil : ends.max { $0.lexicographicallyPrecedes($1) }))
    }

    public mutating func skip(through revision: Revision, isIdle: Bool) {
        self.isIdle = isIdle
        for index in watches.indices { watches[index].cursor = max(watches[index].cursor, revision) }
    }

    public mutating func advance(
        to store: Store, _ header: EtcdResponses, token: AccessToken?
    ) -> [EtcdMessage] {
        var messages: [EtcdMessage] = []
        for command in exchange(&commands, with: []) {
            messages += execute(command, store.history, header, token) + progress(header)
        }
        messages += cancelImpossible(store.history, header, token)
        var effort = streamEffortMax
        for _ in watches.indices where effort > 0 {
            let index = next % watches.count
            next = index + 1
            let revisions = watches[index].nextEvents(in: store, effort: &effort)
            let watch = watches[index]
            let groups = isOpen ? watch.joiningPast(revisions) : revisions
            for (number, events) in groups.enumerated() {
                // Clients resume after a header's revision, so only the last past event may have a later one.
                let known = number == groups.count - 1 ? min(watch.cursor, watch.createdAt) : .empty
                messages += watch.messages(events, header.at(max(events[events.count - 1].revision, known)))
            }
            if isIdle, watch.wantsProgress, revisions.isEmpty, watch.cursor == store.revision {
                messages.append(header.streamed { $0.field(2, "watch_id", signed: watch.id) })
            }
        }
        isIdle = false
        messages += cancelImpossible(store.history, header, token)
        isBehind = watches.contains { $0.cursor < store.revision }
        return messages + progress(header)
    }

    /// A request for progress is answered once the client has all events. Go resumes each watch after that
    /// revision, also one that was to start later. So a stream of gRPC waits until this node is that far.
    private mutating func progress(_ header: EtcdResponses) -> [EtcdMessage] {
        guard progressRequests > 0,
            watches.allSatisfy({ isOpen ? $0.cursor == header.revision : $0.cursor >= header.revision })
        else { return [] }
        let message = header.streamed { $0.field(2, "watch_id", signed: -1) }
        return Array(repeating: message, count: exchange(&progressRequests, with: 0))
    }

    private mutating func execute(
        _ command: EtcdWatchCommand, _ history: EventHistory, _ header: EtcdResponses, _ token: AccessToken?
    ) -> [EtcdMessage] {
        switch command {
        case .progress:
            progressRequests = min(progressRequests + 1, EtcdLimits.messagesMax)
            return []
        case .cancel(let id):
            guard let index = watches.firstIndex(where: { $0.id == id }) else { return [] }
            watches.remove(at: index)
            return [header.streamed { $0.cancel(id) }]
        case .create(var watch):
            if let reason = refusal(of: watch, token) {
                return [header.streamed { $0.cancel(-1, isNew: true, reason: reason) }]
            }
            if watch.id == 0 {
                while isTaken(nextID) { nextID += 1 }
                watch.id = nextID
                nextID += 1
            }
            // The first revision has no events. A negative one is before any history.
            watch.cursor = watch.start > 0 ? max(Revision(clamping: watch.start - 1), .empty) : Revision(0)
            if watch.start == 1, history.lastCompaction ?? .empty > .empty { watch.cursor = Revision(0) }
            if watch.start == 0 { watch.cursor = header.revision }
            // A watch may always start at the present revision. In a restored store, that has no events.
            if watch.start == header.revision.rawValue { watch.cursor = max(watch.cursor, history.floor) }
            watch.createdAt = header.revision
            watch.needsPrevious = watch.hasPrevious && (isOpen || history.previousFloor != nil)
            highestID = max(highestID, watch.id)
            watches.append(watch)
            let message = header.streamed { [id = watch.id] in
                $0.field(2, "watch_id", signed: id)
                $0.field(3, "created", true)
            }
            return [message]
        }
    }

    /// Rising ids need no search, so a stream can have many watches.
    private func isTaken(_ id: Int64) -> Bool { id <= highestID && watches.contains { $0.id == id } }

    private static let denial = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"

    private func refusal(of watch: EtcdWatch, _ token: AccessToken?) -> String? {
        let range = watch.keys.range
        if token?.has(watch.permission) == false { return Self.denial }
        if isFull { return "etcdserver: too many requests" }
        if let end = range.end, !range.start.lexicographicallyPrecedes(end) {
            return "mvcc: watcher range is empty"
        }
        guard watch.id != 0, isTaken(watch.id) else { return nil }
        return "mvcc: duplicate watch ID provided on the WatchStream"
    }

    /// Ends the watches whose events or previous records are gone, or whose grant is.
    private mutating func cancelImpossible(
        _ history: EventHistory, _ header: EtcdResponses, _ token: AccessToken?
    ) -> [EtcdMessage] {
        var messages: [EtcdMessage] = []
        let changedToken = token === checkedToken ? nil : token
        checkedToken = token
        watches.removeAll { watch in
            if changedToken?.has(watch.permission) == false {
                messages.append(header.streamed { $0.cancel(watch.id, reason: Self.denial) })
                return true
            }
            guard watch.cursor < history.floor || watch.lacksPrevious else { return false }
            let floor = max(history.floor, watch.hasPrevious ? history.previousFloor ?? .empty : .empty)
            messages.append(
                header.at(Revision(0)).streamed { $0.cancel(watch.id, oldest: max(floor, watch.cursor).next) }
            )
            return true
        }
        return messages
    }
}

extension EtcdWriter {
    fileprivate mutating func cancel(
        _ id: Int64, isNew: Bool = false, oldest: Revision? = nil, reason: String = ""
    ) {
        field(2, "watch_id", signed: id)
        field(3, "created", isNew)
        field(4, "canceled", true)
        field(5, "compact_revision", oldest?.rawValue ?? 0)
        field(6, "cancel_reason", text: reason)
    }
}
