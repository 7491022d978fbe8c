// Responses of etcd's API that follow the store: several watches, or the leaders of an election.
public import RastAPI
internal import RastAccess
public import RastKeyValue

/// A message that is still to be encoded, so that another thread can do that for a large one.
public struct EtcdMessage: Sendable {
    /// Its approximate size.
    public let bytes: Int
    /// The revision in its header.
    public let revision: Revision
    public let parts: @Sendable () -> PartedText

    public func encoded() -> [UInt8] { parts().joined }
}

/// A source of messages. Its owner calls ``advance(to:_:token:)`` with newer and newer stores.
public protocol EtcdStream: Sendable {
    /// Returns the next messages, in a limited time. `token` has the client's present rights.
    mutating func advance(to store: Store, _ header: EtcdResponses, token: AccessToken?) -> [EtcdMessage]

    /// The keys whose next change it waits for. Nil if the last store has further messages.
    var awaitedKeys: WatchedKeys? { get }

    /// Whether no message can follow.
    var isExhausted: Bool { get }

    /// None of the awaited keys has changed through this revision, so the history may forget that part.
    /// `isIdle`: notifications of progress are due.
    mutating func skip(through revision: Revision, isIdle: Bool)
}

/// The work of one call, where looking at an event costs 1.
private let effortMax = 16_384

/// The watches of one request.
public struct EtcdWatchStream: EtcdStream {
    private var commands: [EtcdWatchCommand]
    private var watches: [EtcdWatch] = []
    private var nextID: Int64 = 0
    /// The watch that is served next.
    private var next = 0
    private var openedAt = Revision.empty
    private var checkedToken: AccessToken?
    private var isIdle = false
    private var progressRequests = 0
    private var isBehind = false

    public init(_ commands: [EtcdWatchCommand]) { self.commands = commands }

    public var isExhausted: Bool { commands.isEmpty && watches.isEmpty }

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
            openedAt = store.revision
            messages += execute(command, store.history, header, token) + progress(header)
        }
        messages += cancelImpossible(store.history.floor, header, token)
        var effort = effortMax
        for _ in watches.indices where effort > 0 {
            let index = next % watches.count
            next = index + 1
            let revisions = watches[index].nextEvents(in: store, effort: &effort)
            let watch = watches[index]
            for (number, events) in revisions.enumerated() {
                // Clients resume after a header's revision, so only the last past event may have a later one.
                let known = number == revisions.count - 1 ? min(watch.cursor, openedAt) : .empty
                messages += watch.messages(events, header.at(max(events[0].revision, known)))
            }
            if isIdle, watch.wantsProgress, revisions.isEmpty, watch.cursor == store.revision {
                messages.append(header.streamed { $0.field("watch_id", signed: watch.id) })
            }
        }
        isIdle = false
        isBehind = watches.contains { $0.cursor < store.revision }
        return messages + progress(header)
    }

    /// A request for progress is answered once the client has all events.
    private mutating func progress(_ header: EtcdResponses) -> [EtcdMessage] {
        guard progressRequests > 0, watches.allSatisfy({ $0.cursor >= header.revision }) else { return [] }
        let message = header.streamed { $0.field("watch_id", signed: -1) }
        return Array(repeating: message, count: exchange(&progressRequests, with: 0))
    }

    private mutating func execute(
        _ command: EtcdWatchCommand, _ history: EventHistory, _ header: EtcdResponses, _ token: AccessToken?
    ) -> [EtcdMessage] {
        switch command {
        case .progress:
            progressRequests += 1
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
                while watches.contains(where: { $0.id == nextID }) { nextID += 1 }
                watch.id = nextID
                nextID += 1
            }
            // The first revision has no events. A negative one is before any history.
            watch.cursor = watch.start > 0 ? max(Revision(clamping: watch.start - 1), .empty) : Revision(0)
            if watch.start == 0 { watch.cursor = header.revision }
            // A watch may always start at the present revision. In a restored store, that has no events.
            if watch.start == header.revision.rawValue { watch.cursor = max(watch.cursor, history.floor) }
            watches.append(watch)
            let message = header.streamed { [id = watch.id] in
                $0.field("watch_id", signed: id)
                $0.field("created", true)
            }
            return [message]
        }
    }

    private static let denial = "rpc error: code = PermissionDenied desc = etcdserver: permission denied"

    private func refusal(of watch: EtcdWatch, _ token: AccessToken?) -> String? {
        let range = watch.keys.range
        if token?.has(watch.permission) == false { return Self.denial }
        if let end = range.end, !range.start.lexicographicallyPrecedes(end) {
            return "mvcc: watcher range is empty"
        }
        guard watch.id != 0, watches.contains(where: { $0.id == watch.id }) else { return nil }
        return "mvcc: duplicate watch ID provided on the WatchStream"
    }

    /// Ends the watches whose events are gone, or whose grant is.
    private mutating func cancelImpossible(
        _ floor: Revision, _ header: EtcdResponses, _ token: AccessToken?
    ) -> [EtcdMessage] {
        var messages: [EtcdMessage] = []
        let changedToken = token === checkedToken ? nil : token
        checkedToken = token
        watches.removeAll { watch in
            if changedToken?.has(watch.permission) == false {
                messages.append(header.streamed { $0.cancel(watch.id, reason: Self.denial) })
                return true
            }
            guard watch.cursor < floor else { return false }
            messages.append(header.at(Revision(0)).streamed { $0.cancel(watch.id, oldest: floor.next) })
            return true
        }
        return messages
    }
}

extension EtcdWriter {
    fileprivate mutating func cancel(
        _ id: Int64, isNew: Bool = false, oldest: Revision? = nil, reason: String = ""
    ) {
        field("watch_id", signed: id)
        field("created", isNew)
        field("canceled", true)
        field("compact_revision", oldest?.rawValue ?? 0)
        field("cancel_reason", text: reason)
    }
}

/// Reports the leader of an election, and each value that it proclaims.
public struct EtcdObserver: EtcdStream {
    private let prefix: [UInt8]
    /// Follows the leader's key.
    private var leader: EtcdWatch?
    private var isBehind = false

    public init(prefix: [UInt8]) { self.prefix = prefix }

    public var isExhausted: Bool { false }

    public var awaitedKeys: WatchedKeys? { isBehind ? nil : leader?.keys ?? .prefix(prefix) }

    public mutating func skip(through revision: Revision, isIdle: Bool) {
        if let cursor = leader?.cursor { leader?.cursor = max(cursor, revision) }
    }

    public mutating func advance(
        to store: Store, _ header: EtcdResponses, token: AccessToken?
    ) -> [EtcdMessage] {
        if let cursor = leader?.cursor, cursor < store.history.floor { leader = nil }
        var effort = effortMax
        let events = Array((leader?.nextEvents(in: store, effort: &effort) ?? []).joined())
        var messages = events.prefix { $0.kind == .put }.map { event in
            header.at(event.revision).streamed(bytes: event.record.byteCount) { $0.field("kv", event.record) }
        }
        if messages.count < events.count { leader = nil }
        if leader == nil, let first = oldest(in: store) {
            leader = EtcdWatch(keys: .key(first.key), cursor: store.revision)
            messages.append(header.streamed(bytes: first.byteCount) { $0.field("kv", first) })
        }
        isBehind = leader?.cursor ?? store.revision < store.revision
        return messages
    }

    private func oldest(in store: Store) -> Record? {
        var oldest: Record?
        store.forEach(in: KeyRange(prefix: prefix)) { record in
            if record.createdRevision < oldest?.createdRevision ?? .largest { oldest = record }
            return true
        }
        return oldest
    }
}
