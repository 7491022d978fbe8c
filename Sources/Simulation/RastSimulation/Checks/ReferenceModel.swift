// The reference model: the store and events that follow from the committed log, to check nodes and clients.
internal import RaftCore
internal import RastKeyValue
internal import RastLocalNode
internal import RastWire

/// The reference model: a store that applies the committed entries, and the changes of keys that follow from
/// them.
///
/// Changes are found by comparing the store before and after each entry. The store's own event history is not
/// used, because it is under test.
struct ReferenceModel {
    private struct LoggedCommand {
        let term: UInt64
        let bytes: [UInt8]
    }
    private struct KeyChange {
        let key: [UInt8]
        /// Nil if the key was deleted or expired.
        let record: Record?
    }

    /// By index: every command that any node ever had.
    private var commands: [[LoggedCommand]] = []
    private var applied = 0
    /// The entry of the last purge.
    private(set) var lastPurge = LogIndex.zero
    /// The number of events that watchers have received.
    private(set) var receivedEventCount = 0
    private var store = Store()
    /// By index, from 1: the reply to each entry's client, and the store's revision then.
    private var replies: [(reply: Reply, revision: Revision)] = []
    private var keysCount = 0
    /// The numbers of the applied writes of ``GreedyClient``.
    private(set) var greedyWrites: [Int] = []
    /// Keys with this prefix end only by their TTL: clients never delete them.
    static let ttlPrefix = Array("~passing/".utf8)
    var leases = LeaseHistory()
    var versions = VersionModel()
    private var versionsMemory = VersionsMemoryCheck()
    var bulkWrites = BulkWriteCheck()
    /// By the name of a token: the store's revision when it was revoked.
    private(set) var revocations: [String: Revision] = [:]
    /// The limits of the store and of its replies under which entries were admitted.
    var storeLimits: [EntryID: (store: Int, replies: Int)] = [:]
    var ttlShare = TTLShareCheck()
    /// The first contradiction within the committed log.
    private(set) var problem: String?
    /// The keys of the list workload, since each of these revisions.
    private var listVersions: [(since: Revision, keys: [[UInt8]])] = [(.empty, [])]
    /// By revision.
    private var changes: [[KeyChange]] = [[], []]
    /// The cluster time of each revision.
    private(set) var revisionTimes: [Revision: ClusterTime] = [:]
    /// The revisions that imports have passed over.
    private var skippedRevisions: Set<Int> = []
    private var idempotency = IdempotencyCheck()
    /// The key of each event id, as first received. Ids are the same on every node.
    private var keysByID: [EventID: [UInt8]] = [:]

    /// Records entries that a member gave to its journal.
    mutating func note(_ bytes: Span<UInt8>, _ range: Range<Int>) {
        var offset = range.lowerBound
        while offset < range.upperBound, let entry = try? EntryLine.read(bytes, at: offset) {
            let index = Int(entry.id.index.rawValue)
            let term = entry.id.term.rawValue
            while commands.count <= index { commands.append([]) }
            if !commands[index].contains(where: { $0.term == term }) {
                var command: [UInt8] = []
                for at in entry.command { command.append(bytes[at]) }
                commands[index].append(LoggedCommand(term: term, bytes: command))
            }
            offset = entry.line.upperBound
        }
    }

    /// Every state so far had all events after this revision.
    var eventsFloor: Revision { store.history.floor }

    /// Applies all committed entries.
    mutating func advance(through table: EntryTable) {
        while applied < table.committed.count {
            let index = applied + 1
            let term = table.committed[applied].record.term
            guard index < commands.count, let command = commands[index].first(where: { $0.term == term })
            else { return }
            let (bytes, replyCount) = (store.dataMemoryBytes, store.storedReplyCount)
            let entry = EntryID(term: Term(term), index: LogIndex(UInt64(index)))
            apply(command.bytes, of: entry)
            if !storeLimits.isEmpty { checkLimit(of: entry, bytes, replyCount) }
            applied = index
        }
    }

    private mutating func apply(_ logged: [UInt8], of entry: EntryID) {
        let (before, index) = (store, Int(entry.index.rawValue))
        let reply = store.apply(logged.span, index: UInt64(index))
        let command = WriteOrigin.read(logged.span).map { Array(logged[$0.command]) } ?? logged
        replies.append((reply, store.revision))
        if Command.isPurge(logged.span) { lastPurge = entry.index }
        if let number = GreedyClient.number(in: command, with: reply) { greedyWrites.append(number) }
        leases.follow(reply, at: index, in: store)
        versions.follow(command, of: entry, reply, from: before, to: store)
        problem = problem ?? versions.problem ?? versionsMemory.problem(from: before, to: store)
        problem = problem ?? bulkWrites.problem(with: entry, from: before, to: store)
        problem = problem ?? PastQueryCheck.problem(after: entry, in: store, versions)
        if let broken = idempotency.problem(with: command, reply, from: before, to: store) {
            problem = problem ?? "idempotency: entry \(index) \(broken)"
        }
        if store.tokens !== before.tokens {
            let names = store.tokens?.valid.map(\.name) ?? []
            for token in before.tokens?.valid ?? [] where !names.contains(token.name) {
                revocations[token.name] = store.revision
            }
            for token in store.tokens?.tokens ?? [] where token.origin == .revoked {
                revocations[token.name] = revocations[token.name] ?? store.revision
            }
            revocations["none"] = revocations["none"] ?? store.revision
        }
        guard store.revision > before.revision else { return }
        revisionTimes[store.revision] = store.clusterTime
        problem = problem ?? QuotaCheck.problem(with: entry, from: before, to: store)
        problem = problem ?? ttlShare.problem(with: entry, from: before, to: store)
        if VersionModel.isImport(command) { return followImport() }
        problem = problem ?? HeldLockCheck.problem(with: entry, from: before, to: store)
        var found: [KeyChange] = []
        var (count, created) = (0, 0)
        let revision = store.revision
        store.forEach(in: .all) { record in
            count += 1
            guard record.revision == revision else { return true }
            found.append(KeyChange(key: record.key, record: record))
            if record.createdRevision == revision { created += 1 }
            return true
        }
        // If the number of keys has grown by exactly the created ones, none was deleted.
        defer { keysCount = count }
        if count != keysCount + created {
            let after = store
            before.forEach(in: .all) { record in
                let isThere = record.withKey { after.record($0) } != nil
                if !isThere {
                    found.append(KeyChange(key: record.key, record: nil))
                    checkExpiry(record, at: after.clusterTime)
                }
                return true
            }
        }
        changes.append(found)
        // Each token writes a key with its name.
        if let key = found.first?.key, key.starts(with: "~token/".utf8),
            revocations[Self.text(Array(key[7...]))] != nil
        {
            problem = "access: entry \(index) writes \(Self.text(key)) after the revocation of its token"
        }
        guard found.contains(where: { $0.key.starts(with: ListTraversal.prefix) }) else { return }
        var keys: [[UInt8]] = []
        store.forEach(in: KeyRange(prefix: ListTraversal.prefix)) { record in
            keys.append(record.key)
            return true
        }
        listVersions.append((revision, keys))
    }

    /// No watcher may pass an import, so all imported keys count as changed.
    private mutating func followImport() {
        skippedRevisions.formUnion(changes.count..<Int(store.revision.rawValue))
        while changes.count < store.revision.rawValue { changes.append([]) }
        var found: [KeyChange] = []
        store.forEach(in: KeyRange(prefix: Array(SimulatedImport.prefix.utf8))) { record in
            found.append(KeyChange(key: record.key, record: record))
            return true
        }
        changes.append(found)
        keysCount = store.count
    }

    /// An entry must not enlarge the store beyond its limit, except by the digits of counters. Nor may it add
    /// a reply beyond the memory for replies, its margin, and the memory that keys leave free.
    private mutating func checkLimit(of entry: EntryID, _ bytesBefore: Int, _ replyCountBefore: Int) {
        guard let limits = storeLimits[entry] else { return }
        let (data, replies) = (store.dataMemoryBytes, store.storedReplyMemoryBytes)
        if data > max(limits.store, bytesBefore + 64) {
            problem = "store limit: entry \(entry) enlarges the store to \(data) of \(limits.store) bytes"
        }
        let free = max(0, limits.store - bytesBefore)
        if store.storedReplyCount > replyCountBefore, replies > limits.replies / 4 * 5 + free {
            problem = "store limit: entry \(entry) enlarges the replies to \(replies) bytes"
        }
    }

    /// A key with a TTL must not expire early.
    private mutating func checkExpiry(_ record: Record, at time: ClusterTime) {
        guard record.key.starts(with: Self.ttlPrefix) else { return }
        if let end = record.expiry.end, end <= time { return }
        let end = record.expiry.end.map { "\($0)" } ?? "-"
        problem = "time: a key that expires at \(end) was removed at \(time)"
    }

    /// The key's record at a revision, or `.some(nil)` if it did not exist. Nil if the revision does not
    /// exist yet.
    func record(of key: [UInt8], at revision: Revision) -> Record?? {
        guard revision <= store.revision else { return nil }
        for at in (0...Int(revision.rawValue)).reversed() {
            if let change = changes[at].first(where: { $0.key == key }) { return .some(change.record) }
        }
        return .some(nil)
    }

    /// The reply to the entry at `index`; nil if it is not committed yet.
    func reply(at index: LogIndex) -> (reply: Reply, revision: Revision)? {
        let position = Int(index.rawValue) - 1
        return replies.indices.contains(position) ? replies[position] : nil
    }

    /// The keys of the list workload at a revision; nil if it does not exist yet.
    func listKeys(at revision: Revision) -> [[UInt8]]? {
        revision > store.revision ? nil : listVersions.last { $0.since <= revision }?.keys
    }

    /// The revisions that changed only keys for which `isOne` is true, or that were passed over.
    func revisions(of isOne: ([UInt8]) -> Bool) -> Set<Int> {
        Set(changes.indices.filter { !changes[$0].isEmpty && changes[$0].allSatisfy { isOne($0.key) } })
            .union(skippedRevisions)
    }

    /// The records of some keys at a revision, in the order of their keys; none if it does not exist yet.
    func records(in keys: WatchedKeys, at revision: Revision) -> [Record] {
        guard revision <= store.revision else { return [] }
        var records: [Record] = []
        for at in 0...Int(revision.rawValue) {
            for change in changes(of: keys, at: at) {
                records.removeAll { $0.key == change.key }
                if let record = change.record { records.append(record) }
            }
        }
        return records.sorted { $0.key.lexicographicallyPrecedes($1.key) }
    }

    private func changes(of keys: WatchedKeys, at revision: Int) -> [KeyChange] {
        changes[revision].filter { change in
            switch keys {
            case .key(let key): change.key == key
            case .prefix(let prefix): change.key.starts(with: prefix)
            case .range(let range): range.contains(change.key.span)
            }
        }
    }

    // Events -----------------------------------------------------------------------------------------------

    /// Checks that a received event is the next one for the watcher, and that it describes the change
    /// correctly.
    mutating func take(_ event: ReceivedEvent, by watcher: SimulatedWatcher) throws(Violation) {
        let (revision, key) = (Int(event.id.revision.rawValue), event.key)
        func violation(_ text: String) -> Violation {
            Violation(
                "watch: watcher \(watcher.index + 1) receives \(event.id.text) for \(Self.text(key))\(text)")
        }
        guard event.id > watcher.id else { throw violation(" after \(watcher.id.text)") }
        guard revision < changes.count else { throw violation(", and this revision does not exist") }
        if event.id.revision > watcher.id.revision { try pass(watcher, through: revision - 1) }
        let wanted = changes(of: watcher.keys, at: revision)
        guard let change = wanted.first(where: { $0.key == key }), !watcher.seen.contains(key) else {
            throw violation(", a change that did not happen, or that it has received before")
        }
        guard Self.isKind(event.kind, of: change), event.record == change.record.map({ .init($0) }) else {
            throw violation(", which was changed differently")
        }
        if let previous = event.previous,
            record(of: key, at: Revision(UInt64(revision - 1)))?.map({ .init($0) }) != previous
        {
            throw violation(", which had another record before")
        }
        if !event.id.isEnd, keysByID.updateValue(key, forKey: event.id) ?? key != key {
            throw violation(", and another key had this id before")
        }
        receivedEventCount += 1
        watcher.seen.append(key)
        watcher.id = event.id
        guard event.id.isEnd == (watcher.seen.count == wanted.count) else {
            throw violation(" as event \(watcher.seen.count) of \(wanted.count)")
        }
        if event.id.isEnd { finish(watcher, at: revision) }
    }

    /// Checks the events of a revision in etcd's form. Each must have its previous record.
    mutating func take(
        events: [ProtobufMessage], at revision: Revision, by watcher: SimulatedWatcher
    ) throws(Violation) {
        let (number, name) = (Int(revision.rawValue), "watch: watcher \(watcher.index + 1)")
        guard revision > watcher.id.revision, number < changes.count else {
            throw Violation("\(name) receives \(revision) after \(watcher.id.text)")
        }
        try pass(watcher, through: number - 1)
        let wanted = changes(of: watcher.keys, at: number)
        for change in wanted {
            let previous = record(of: change.key, at: Revision(revision.rawValue - 1)) ?? nil
            guard events.count == wanted.count,
                let event = events.first(where: { $0.message(2)?.bytes(1) == change.key }),
                (event.number(1) == 0 ? event.message(2) : nil).map(KeyValuePair.init)
                    == change.record.map(KeyValuePair.init),
                event.message(3).map(KeyValuePair.init) == previous.map(KeyValuePair.init)
            else {
                throw Violation(
                    "\(name) gets a wrong event for \(Self.text(change.key)) at \(revision)"
                )
            }
        }
        receivedEventCount += events.count
        finish(watcher, at: number)
    }

    /// Checks the keys that a watch has begun with. The watcher continues after their revision.
    func take(
        currentKeys: [ReceivedEvent], at revision: Revision, by watcher: SimulatedWatcher
    ) throws(Violation) {
        let due = records(in: watcher.keys, at: revision)
        guard revision >= watcher.id.revision, due.map(\.key) == currentKeys.map(\.key),
            due.map({ .init($0) }) == currentKeys.map(\.record)
        else {
            throw Violation("watch: watcher \(watcher.index + 1) gets other keys than those of \(revision)")
        }
        finish(watcher, at: Int(revision.rawValue))
    }

    /// Checks that the watcher has received all events up to a revision.
    mutating func pass(_ watcher: SimulatedWatcher, through revision: Int) throws(Violation) {
        if let lost = firstMissedRevision(watcher, through: revision) {
            throw Violation("watch: watcher \(watcher.index + 1) did not receive revision \(lost)")
        }
        finish(watcher, at: revision)
    }

    private func finish(_ watcher: SimulatedWatcher, at revision: Int) {
        watcher.id = max(watcher.id, .end(of: Revision(UInt64(revision))))
        watcher.seen = []
    }

    /// Whether the watcher has not received all events yet.
    func hasMissedEvents(_ watcher: SimulatedWatcher) -> Bool {
        firstMissedRevision(watcher, through: changes.count - 1) != nil
    }

    private func firstMissedRevision(_ watcher: SimulatedWatcher, through revision: Int) -> Int? {
        var next = Int(watcher.id.revision.rawValue)
        if !watcher.id.isEnd, next <= revision, changes(of: watcher.keys, at: next).count > watcher.seen.count
        {
            return next
        }
        next += 1
        while next <= revision {
            guard next < changes.count else { return next }
            if !changes(of: watcher.keys, at: next).isEmpty { return next }
            next += 1
        }
        return nil
    }

    /// Clients delete ordinary keys. Keys with a TTL expire. Keys with a lease, and the key that
    /// sometimes has a TTL, are deleted or expire.
    private static func isKind(_ kind: String, of change: KeyChange) -> Bool {
        if change.record != nil { return kind == "put" }
        if change.key.starts(with: ttlPrefix) { return kind == "expire" }
        if kind == "expire", change.key.elementsEqual(VersionModel.expiringKey.utf8) { return true }
        let hasLease = ["~lease/", "lock/", "lock-queue/"].contains { change.key.starts(with: $0.utf8) }
        return kind == "delete" || kind == "expire" && hasLease
    }

    private static func text(_ key: [UInt8]) -> String { String(decoding: key, as: UTF8.self) }
}
