// Reverts keys to a past state, and purges their versions (rule 40).
internal import RastJSON

/// The result of a revert.
public struct RevertReply: Equatable, Sendable {
    /// The store's revision after it.
    public var revision: Revision
    public var restoredCount = 0
    public var deletedCount = 0
    /// The changed keys that were left alone, because they have or had a TTL or a lease.
    public var skippedCount = 0
    /// The first ones of them.
    public var skippedKeys: [[UInt8]] = []

    static let keyBytesMax = 8 << 10
}

/// The writes that make a range what it was.
public struct RevertPlan: Sendable {
    public private(set) var restored: [Record] = []
    public private(set) var deleted: [Record] = []
    public private(set) var reply: RevertReply

    public var count: Int { restored.count + deleted.count }

    /// `now` is the time in seconds since 1970 for a dry run, because a store has only that of its last
    /// entry.
    ///
    /// - Throws: if the point lies in the future, or if its state is not known exactly.
    public init(
        _ range: KeyRange, to point: PastPoint, in store: Store, now: Int = 0
    ) throws(OperationFailure) {
        if case .time(let seconds) = point, store.versions.summary != nil,
            seconds > max(now, Int(store.versions.time(at: store.clusterTime)))
                + Versions.clockToleranceSeconds
        {
            throw .futureRevision
        }
        reply = RevertReply(revision: store.revision)
        var skippedBytes = 0
        for key in try store.changes(in: range, since: point) {
            let current = key.name.withKey { store.record($0) }
            var isSkipped = current?.expiry ?? .none != .none
            switch key.past {
            case _ where isSkipped: break
            case .unknown: throw .compacted
            case .expiring: isSkipped = true
            case .record(let past) where past.expiry != .none: isSkipped = true
            case .record(let past): if current?.hasContent(of: past) != true { restored.append(past) }
            case .absent: if let current { deleted.append(current) }
            }
            guard isSkipped else { continue }
            reply.skippedCount += 1
            skippedBytes += key.name.withKey(Command.jsonCount) + 16
            if skippedBytes <= RevertReply.keyBytesMax { reply.skippedKeys.append(key.name.key) }
        }
        (reply.restoredCount, reply.deletedCount) = (restored.count, deleted.count)
    }
}

extension Record {
    fileprivate func hasContent(of other: Record) -> Bool {
        contentType == other.contentType
            && withValue { value in other.withValue { compareBytes(value, $0) == 0 } }
    }
}

extension Store {
    mutating func revert(_ range: KeyRange, to point: PastPoint, _ at: ClusterTime) -> Reply {
        guard revision < .largest else { return malformed() }
        advance(to: at)
        effort += (history.count + tree.count(in: range)) / 8
        let plan: RevertPlan
        do throws(OperationFailure) {
            plan = try RevertPlan(range, to: point, in: self)
        } catch {
            return finish(.refused, .failed(error, at: nil))
        }
        guard plan.count <= Transaction.rangeChangesMax else {
            return finish(.refused, .tooManyKeys(count: plan.count, at: nil))
        }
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
        var last: Revision?
        history.forEach(after: .end(of: Revision(0))) { event in
            guard point.includes(event.record.moment) else { return false }
            if event.record.withKey({ range.contains($0) }) { last = event.revision }
            return true
        }
        effort += history.count / 8
        if let last, history.previousFloor != nil { history.compact(before: last) }
        let count = versions.forget(range)
        effort += count
        stateHash.mix(UInt64(count))
        return finish(.forget, .deleted(count: count, revision: revision))
    }
}

extension StoreGrowth {
    /// A revert. It restores only records that the versions or the events have.
    public init(revertIn store: borrowing Store, idempotencyKey: IdempotencyKey?) {
        self.init(idempotencyKey: idempotencyKey)
        bytes = 1 + 2 * (store.versions.bytes + store.history.memoryBytes)
        if idempotencyKey != nil { answerBytes += 2 * RevertReply.keyBytesMax }
    }
}

extension Command {
    /// Appends `{"at":123456,"revert":{"range":{…},"to":7}}`. A time is `"time":SECONDS` instead of `to`.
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

    private static func append(
        _ opening: StaticString, _ range: KeyRange, _ point: PastPoint, to out: inout [UInt8]
    ) {
        out.append(literal: opening)
        append(range, to: &out)
        switch point {
        case .revision(let revision): out.append("},\"to\":", revision.rawValue)
        case .time(let seconds): out.append("},\"time\":", UInt64(seconds))
        }
        out.append(literal: "}}")
    }
}

extension CommandReader {
    mutating func readPastRange(_ bytes: Span<UInt8>) throws(MalformedCommand) -> (KeyRange, PastPoint) {
        try expectObject(bytes)
        guard try nextName(bytes)?.equals("range", in: bytes) == true else { throw MalformedCommand() }
        let range = try readRange(bytes)
        guard let name = try nextName(bytes), name.equals("to", in: bytes) || name.equals("time", in: bytes),
            case let number = try number(bytes), try nextName(bytes) == nil
        else { throw MalformedCommand() }
        return (
            range, name.equals("to", in: bytes) ? .revision(Revision(number)) : .time(seconds: Int(number))
        )
    }

    /// Reads a stored reply: `[revision,restored,deleted,skipped,[keys]]`.
    mutating func readRevertReply(_ bytes: Span<UInt8>) throws(MalformedCommand) -> RevertReply {
        guard try next(bytes) == .arrayStart else { throw MalformedCommand() }
        let reply = RevertReply(
            revision: Revision(try number(bytes)), restoredCount: Int(try number(bytes)),
            deletedCount: Int(try number(bytes)), skippedCount: Int(try number(bytes)),
            skippedKeys: try readPrefixes(bytes))
        guard try next(bytes) == .arrayEnd else { throw MalformedCommand() }
        return reply
    }
}

extension RevertReply {
    func append(to out: inout [UInt8]) {
        out += "{\"reverted\":[\(revision),\(restoredCount),\(deletedCount),\(skippedCount),[".utf8
        out.append(separated: skippedKeys) { Command.append(bytes: $0, to: &$1) }
        out.append(literal: "]]}")
    }
}
