// Reverts keys to a past state, and purges their versions (rule 40).
internal import RastJSON

/// The result of a revert.
public struct RevertReply: Equatable, Sendable {
    /// The store's revision after it.
    public var revision: Revision
    public var restoredCount = 0
    public var deletedCount = 0
    /// The changed keys that were left alone, because they are or were locks, or had a TTL or a lease.
    public var skippedCount = 0
    /// The first ones of them.
    public var skippedKeys: [[UInt8]] = []
    /// The first revisions that an undo has taken back.
    public var undone: [ChangeStamp] = []

    static let keyBytesMax = 8 << 10
    static let undoneMax = 10
}

/// The writes that make a range what it was.
public struct RevertPlan: Sendable {
    public private(set) var restored: [Record] = []
    public private(set) var deleted: [Record] = []
    public internal(set) var reply: RevertReply
    private var skippedBytes = 0

    public var count: Int { restored.count + deleted.count }

    init(at revision: Revision) { reply = RevertReply(revision: revision) }

    /// `now` is the time in seconds since 1970 for a dry run, because a store has only that of its last
    /// entry. The plan ends with the write that exceeds `writesMax`.
    ///
    /// - Throws: if the point lies in the future, or if its state is not known exactly.
    public init(
        _ range: KeyRange, to point: PastPoint, in store: Store, now: Int = 0, writesMax: Int = .max
    ) throws(OperationFailure) {
        if case .time(let milliseconds) = point, store.versions.summary != nil,
            store.versions.repeatedPeriod(at: milliseconds) == nil,
            milliseconds / 1_000 > max(now, Int(store.stamp(at: store.clusterTime).seconds))
                + Versions.clockToleranceSeconds
        {
            throw .futureRevision
        }
        self.init(at: store.revision)
        for key in try store.changes(in: range, since: point, writesMax: writesMax) {
            let current = key.name.withKey { store.record($0) }
            switch key.past {
            case _ where store.isLock(current), .expiring: skip(key.name)
            case .unknown:
                guard store.isLock(current, withUnknownPast: key.entries) else { throw .compacted }
                skip(key.name)
            case .record(let past) where store.isLock(past): skip(key.name)
            case .record, .absent: give(current, key.past)
            }
        }
    }

    /// Adds the write that gives a key its past state, if that is known and differs.
    mutating func give(_ current: Record?, _ past: PastState) {
        if case .record(let past) = past, current?.hasContent(of: past) != true { restored.append(past) }
        if past.isAbsent, let current { deleted.append(current) }
        (reply.restoredCount, reply.deletedCount) = (restored.count, deleted.count)
    }

    mutating func skip(_ name: Record) {
        reply.skippedCount += 1
        skippedBytes += name.withKey(Command.jsonCount) + 16
        if skippedBytes <= RevertReply.keyBytesMax { reply.skippedKeys.append(name.key) }
    }
}

extension Record {
    /// Whether it has the form in which Terraform's backend stores a lock: a key that ends in `.lock`, no
    /// content type, and as value an ID, a newline, and an object with that `ID`. `yarn.lock` is no lock.
    fileprivate var isTerraformLock: Bool {
        let hasSuffix = withKey { $0.count > 5 && Command.equals($0.extracting(last: 5), ".lock") }
        guard hasSuffix, contentTypeCount == 0 else { return false }
        return withValue { value in
            guard let end = value.indices.prefix(129).first(where: { value[$0] < 0x20 }), end > 0,
                value[end] == 0x0A
            else { return false }
            return Self.hasLockID(value.extracting(0..<end), in: value.extracting(end + 1..<value.count))
        }
    }

    private static func hasLockID(_ id: Span<UInt8>, in object: Span<UInt8>) -> Bool {
        var scanner = JSONScanner(at: 0)
        guard (try? scanner.next(in: object)) == .objectStart else { return false }
        while case .name(let name)? = try? scanner.next(in: object) {
            if name.equals("ID", in: object) {
                guard case .string(let text)? = try? scanner.next(in: object) else { return false }
                return compareBytes(text.unescaped(in: object).span, id) == 0
            }
            guard (try? scanner.skipValue(in: object)) != nil else { return false }
        }
        return false
    }
}

extension Store {
    /// Whether a revert leaves a key alone that is or was this record.
    func isLock(_ record: Record?) -> Bool {
        record.map { $0.expiry != .none || rules.keepsVersionsPerFolder && $0.isTerraformLock } ?? false
    }

    /// The state that a revert or a diff assumes for a key that has the record `other` in the other state.
    ///
    /// A permanent key counts as new even if an expiring key had the same name before its creation. Otherwise
    /// the store would have to remember the name of every key that has ever expired, and the expiries in
    /// other folders would eventually prevent a revert.
    func effectiveState(_ state: PastState, beside other: @autoclosure () -> Record?) -> PastState {
        let since: Revision
        switch state {
        case .expiring(let revision): since = revision
        case .record(let record) where record.expiry != .none: since = record.revision
        case .record, .absent, .unknown: return state
        }
        guard rules.keepsSortedRuns, let other = other(), other.expiry == .none else { return state }
        return other.createdRevision > since ? .absent : state
    }

    /// Whether a revert writes or deletes this key.
    func revertWrites(_ key: ChangedKey) -> Bool {
        let current = key.name.withKey { record($0) }
        guard !isLock(current) else { return false }
        guard case .record(let past) = key.past else { return key.past.isAbsent && current != nil }
        return !isLock(past) && current?.hasContent(of: past) != true
    }

    /// ``isLock(_:)`` where the key's past state is lost. A lock changes twice as often as its state.
    func isLock(_ current: Record?, withUnknownPast versions: [Record]) -> Bool {
        current == nil ? versions.contains { isLock($0) } : isLock(current)
    }

    /// The store after `rast delete --prefix`, which takes several steps for many keys. It tells beforehand
    /// whether a revert can undo that.
    public func afterDeleting(_ range: KeyRange) -> Store {
        var store = self
        while store.count(in: range) > 0 {
            var step = range
            if store.count(in: range) > Transaction.changesMax {
                var last: Record?
                store.forEach(in: range, limit: Transaction.changesMax / 2) {
                    last = $0
                    return true
                }
                step.end = last.map { $0.key + [0] }
            }
            let newer = store.versions.lists.newerBytes
            guard case .deleted = store.apply(step, clusterTime) else { break }
            _ = store.versions.endEntry(beside: store.tree, newerBytesBefore: newer)
            store = store.afterEviction
            _ = store.versions.lists.mergeGaps(beside: store.tree)
        }
        return store
    }

    mutating func revert(_ range: KeyRange, to point: PastPoint, _ at: ClusterTime) -> Reply {
        guard revision < .largest else { return malformed() }
        advance(to: at)
        effort += (history.count + tree.count(in: range)) / 8
        let plan: RevertPlan
        do throws(OperationFailure) {
            plan = try RevertPlan(range, to: point, in: self, writesMax: Transaction.rangeChangesMax)
        } catch {
            return finish(.refused, .failed(error, at: nil))
        }
        guard plan.count <= Transaction.rangeChangesMax else {
            return finish(.refused, .tooManyKeys(count: plan.count, at: nil))
        }
        return carryOut(plan)
    }

    mutating func carryOut(_ plan: RevertPlan) -> Reply {
        var changeSet = makeChangeSet(now: clusterTime)
        exchangeTrees(with: &changeSet)
        for record in plan.restored { changeSet.restore(record) }
        for record in plan.deleted { changeSet.delete(record.key) }
        exchangeTrees(with: &changeSet)
        commit(changeSet, .revert)
        var reply = plan.reply
        reply.revision = revision
        return .reverted(reply)
    }

    /// Drops the kept values of a range, and all events before its last change up to a point.
    mutating func forget(_ range: KeyRange, through point: PastPoint, _ at: ClusterTime) -> Reply {
        advance(to: at)
        let end = firstRevision(after: point)
        var last: Revision?
        let visits = history.forEach(after: .end(of: Revision(0)), in: range) { event in
            guard event.revision < end else { return false }
            last = event.revision
            return true
        }
        effort += visits / 8
        if let last, history.previousFloor != nil { history.compact(before: last) }
        let count = versions.forget(range)
        effort += count
        stateHash.mix(UInt64(count))
        return finish(.forget, .deleted(count: count, revision: revision))
    }

    private mutating func firstRevision(after point: PastPoint) -> Revision {
        if case .revision(let last) = point { return min(last, revision).next }
        // Times can go back, so a binary search could miss it.
        var (first, visits) = (revision.next, 0)
        history.forEach(after: .end(of: Revision(0))) { event in
            visits += 1
            if !point.includes(event.record.moment) { first = event.revision }
            return first != event.revision
        }
        effort += visits / 8
        return first
    }
}

extension StoreGrowth {
    /// A revert or an undo. It restores only records that the versions or the events have.
    public init(revertIn store: borrowing Store, idempotencyKey: IdempotencyKey?) {
        self.init(idempotencyKey: idempotencyKey)
        bytes = 1 + 2 * (store.versions.bytes + store.history.memoryBytes)
        if idempotencyKey != nil { answerBytes += 2 * RevertReply.keyBytesMax }
    }
}

extension Command {
    /// Appends `{"at":123456,"revert":{"range":{…},"to":7}}`. A time is `"time":SECONDS` instead of `to`,
    /// or from format 5 on `"milliseconds":N`.
    public static func appendRevert(
        _ range: KeyRange, to point: PastPoint, idempotencyKey: IdempotencyKey? = nil, at: ClusterTime,
        to out: inout [UInt8]
    ) {
        append(at: at, idempotencyKey, to: &out)
        append(",\"revert\":{\"range\":{", range, point, to: &out)
    }

    /// Appends `{"at":123456,"forget":{"range":{…},"to":7}}`.
    public static func appendForget(
        _ range: KeyRange, through revision: Revision = .largest, at: ClusterTime, to out: inout [UInt8]
    ) {
        append(at: at, to: &out)
        append(",\"forget\":{\"range\":{", range, .revision(revision), to: &out)
    }

    /// Whether this is a client's purge, with any author or clock around it. A leader that drops versions
    /// for disk space names a revision instead of the largest one.
    public static func isPurge(_ command: Span<UInt8>) -> Bool {
        var end = command.count
        while end > 0, command[end &- 1] == UInt8(ascii: "}") { end &-= 1 }
        guard end > 22, equals(command.extracting(end - 22..<end), ",\"to\":9007199254740991") else {
            return false
        }
        // No string contains this text, because its quotes would be escaped.
        return (0..<end - 22).contains { equals(command.extracting($0..<$0 + 11), ",\"forget\":{") }
    }

    private static func append(
        _ opening: StaticString, _ range: KeyRange, _ point: PastPoint, to out: inout [UInt8]
    ) {
        out.append(literal: opening)
        append(range, to: &out)
        switch point {
        case .revision(let revision): out.append("},\"to\":", revision.rawValue)
        case .time(let milliseconds) where point == point.withoutFraction:
            out.append("},\"time\":", UInt64(milliseconds / 1_000))
        case .time(let milliseconds): out.append("},\"milliseconds\":", UInt64(milliseconds))
        }
        out.append(literal: "}}")
    }
}

extension CommandReader {
    mutating func readPastRange(_ bytes: Span<UInt8>) throws(MalformedCommand) -> (KeyRange, PastPoint) {
        try expectObject(bytes)
        guard try nextName(bytes)?.equals("range", in: bytes) == true else { throw MalformedCommand() }
        let range = try readRange(bytes)
        guard let name = try nextName(bytes), case let number = try number(bytes), try nextName(bytes) == nil
        else { throw MalformedCommand() }
        if name.equals("to", in: bytes) { return (range, .revision(Revision(number))) }
        if name.equals("time", in: bytes) { return (range, .time(seconds: Int(number))) }
        guard name.equals("milliseconds", in: bytes) else { throw MalformedCommand() }
        return (range, .time(milliseconds: Int(number)))
    }

    /// Reads a stored reply: `[revision,restored,deleted,skipped,[keys]]`. An undo has further elements.
    mutating func readRevertReply(_ bytes: Span<UInt8>) throws(MalformedCommand) -> RevertReply {
        guard try next(bytes) == .arrayStart else { throw MalformedCommand() }
        return RevertReply(
            revision: Revision(try number(bytes)), restoredCount: Int(try number(bytes)),
            deletedCount: Int(try number(bytes)), skippedCount: Int(try number(bytes)),
            skippedKeys: try readPrefixes(bytes), undone: try readOrigins(bytes))
    }
}

extension RevertReply {
    func append(to out: inout [UInt8]) {
        out += "{\"reverted\":[\(revision),\(restoredCount),\(deletedCount),\(skippedCount),[".utf8
        out.append(separated: skippedKeys) { Command.append(bytes: $0, to: &$1) }
        out.append(literal: "]")
        for origin in undone {
            out += ",[\(origin.revision),\(origin.seconds),".utf8
            Command.append(bytes: origin.writer, to: &out)
            out.append(literal: "]")
        }
        out.append(literal: "]}")
    }
}
