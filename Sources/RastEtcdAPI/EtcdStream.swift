// Responses of etcd's API that follow the store: several watches, or the leaders of an election.
public import RastAPI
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
let streamEffortMax = 16_384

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
        var effort = streamEffortMax
        let events = Array((leader?.nextEvents(in: store, effort: &effort) ?? []).joined())
        var messages = events.prefix { $0.kind == .put }.map { event in
            header.at(event.revision).streamed(bytes: event.record.byteCount) {
                $0.field(2, "kv", event.record)
            }
        }
        if messages.count < events.count { leader = nil }
        if leader == nil, let first = oldest(in: store) {
            leader = EtcdWatch(keys: .key(first.key), cursor: store.revision)
            messages.append(header.streamed(bytes: first.byteCount) { $0.field(2, "kv", first) })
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
