// Every state of the history workload's keys, to check versions, past reads and reverts (rule 40).
internal import RaftCore
internal import RastKeyValue
internal import RastLocalNode

/// All changes of a few keys, and the time of each revision. It uses neither kept versions nor events.
struct VersionModel {
    /// A nil record stands for a removal. `writer` is the name of the token.
    typealias Change = (revision: Revision, record: Record?, writer: String?)

    static let prefix = "~undo/"
    static let keys = ["a/0", "a/1", "a/2", "b:0", "b:ttl"].map { prefix + $0 }
    /// Only this key ever has a TTL.
    static let expiringKey = prefix + "b:ttl"
    private static let keyBytes = keys.map { Array($0.utf8) }
    static let versionsMax = 10

    /// In the order of ``keys``, each oldest first.
    private var changes = [[Change]](repeating: [], count: keys.count)
    var times = WriteTimeModel()
    /// No state from this revision on is older than the versions, or dropped for a full disk.
    private var keptSince = Revision.largest
    /// The revision of the last import.
    private(set) var importedAt = Revision.empty
    /// By revision: the oldest state that the events still had at its end.
    private var eventsAfter: [Revision: Revision] = [:]
    private var lastCompaction: UInt64 = 0
    /// In the order of ``keys``: the revision at which the budget last took a version.
    private var displacedAt = [Revision](repeating: .empty, count: keys.count)
    private var purges: [(revision: Revision, prefix: String)] = []
    /// The revision at which the format was activated in which a TTL can be taken back.
    private var ttlRuleSince: Revision?
    /// The first contradiction within the committed log.
    private(set) var problem: String?

    /// The keys that a prefix or a key selects. No key is the prefix of another one.
    static func keys(in prefix: String) -> [String] { keys.filter { $0.utf8.starts(with: prefix.utf8) } }

    /// Whether a revert leaves a key alone because of a TTL. No key of the model ever has a lease.
    static func skips(_ current: Record?, withPast old: Record?, takesBackTTLs: Bool) -> Bool {
        old?.hasExpiry == true || current?.hasExpiry == true && (old == nil || !takesBackTTLs)
    }

    // The log ----------------------------------------------------------------------------------------------

    /// Follows a committed entry. Its text is parsed here, and not by the store's reader.
    mutating func follow(
        _ command: [UInt8], of entry: EntryID, _ reply: Reply, from before: Store, to store: Store
    ) {
        var epoch: UInt64?
        if command.starts(with: "{\"epoch\":".utf8) {
            let clock = JSONMembers(command)
            if times.epoch == nil { keptSince = before.revision }
            epoch = clock.number("epoch")
        }
        eventsAfter[store.revision] = store.oldestReadable
        if store.rules.takesBackTTLs, ttlRuleSince == nil { ttlRuleSince = store.revision }
        problem = times.follow(entry, newEpoch: epoch, from: before, to: store) ?? problem
        followMerge(of: command, from: before, to: store)
        guard store.revision > before.revision else {
            if times.epoch != nil, let first = Self.inner(command).number("compact") {
                followCompaction(before: first, reply)
            }
            if case .deleted = reply { followPurge(command, at: store.revision) }
            return
        }
        if Self.isImport(command) { importedAt = store.revision }
        for (index, key) in Self.keyBytes.enumerated() {
            let record = store.record(key.span)
            guard record?.revision != changes[index].last?.record?.revision else { continue }
            let writer = writer(of: command, in: before)
            changes[index].append((store.revision, record, writer))
            if case .failed = reply { problem = "revert: a refused command makes revision \(store.revision)" }
        }
    }

    private mutating func followMerge(of command: [UInt8], from before: Store, to store: Store) {
        guard store.versions.displacedCount > before.versions.displacedCount else { return }
        let isPurge = !Self.inner(command)["forget"].elements.isEmpty
        if !isPurge, !Self.isImport(command) {
            problem = MergeCheck(from: before, to: store).problem ?? problem
        }
        problem = DisplacementCheck(store).problem ?? problem
        noteLosses(from: before, to: store)
    }

    private mutating func noteLosses(from before: Store, to store: Store) {
        for (index, key) in Self.keyBytes.enumerated() {
            let kept = store.versions.list(of: key)
            var due = before.versions.list(of: key).entries
            if let old = before.record(key.span), old.revision != store.record(key.span)?.revision {
                due.append(old)
            }
            if !due.allSatisfy(kept.has) { displacedAt[index] = store.revision }
        }
    }

    /// The name of the token that has written an entry.
    private mutating func writer(of command: [UInt8], in store: Store) -> String? {
        var members = JSONMembers(command)
        if members.number("epoch") != nil { members = members["do"] }
        guard let fingerprint = members.text("by").flatMap({ UInt64($0, radix: 16) }) else { return nil }
        let name = members.text("name") ?? store.tokens?.tokens.first { $0.fingerprint == fingerprint }?.name
        if name == nil {
            problem = "writer: the entry after revision \(store.revision) does not name its token"
        }
        return name
    }

    /// Only an earlier compaction refuses one, however short the history is.
    private mutating func followCompaction(before first: UInt64, _ reply: Reply) {
        if reply == .failed(.compacted, at: nil), first > lastCompaction {
            problem = "compaction: revision \(first) is refused, although the last one was \(lastCompaction)"
        }
        guard reply == .none else { return }
        if first <= lastCompaction { problem = "compaction: revision \(first) is compacted twice" }
        lastCompaction = first
    }

    /// The end of the text is tested first, because parsing every command would slow the run.
    static func isImport(_ command: [UInt8]) -> Bool {
        command.reversed().drop { $0 == UInt8(ascii: "}") }.starts(with: "]}]".utf8)
            && !inner(command)["import"].elements.isEmpty
    }

    /// The command without its author and its leader's clock.
    private static func inner(_ command: [UInt8]) -> JSONMembers {
        var members = JSONMembers(command)
        while members.number("at") == nil, !members["do"].elements.isEmpty { members = members["do"] }
        return members
    }

    private mutating func followPurge(_ command: [UInt8], at revision: Revision) {
        let members = Self.inner(command)
        guard !members["forget"].elements.isEmpty else { return }
        if let start = members["forget"]["range"].text("start"), start.hasPrefix(Self.prefix) {
            purges.append((revision, start))
        } else {
            keptSince = max(keptSince, revision)
        }
    }

    // States -----------------------------------------------------------------------------------------------

    func changes(of key: String) -> [Change] {
        Self.keys.firstIndex(of: key).map { changes[$0] } ?? []
    }

    func record(of key: String, at revision: Revision) -> Record? {
        changes(of: key).last { $0.revision <= revision }?.record
    }

    /// The changes of a key without the writes that have repeated its value.
    func differentChanges(of key: String) -> [Change] {
        let all = changes(of: key)
        return all.indices.filter { index in
            guard index > 0, let previous = all[index - 1].record else { return true }
            return all[index].record?.isRepeat(of: previous) != true
        }.map { all[$0] }
    }

    /// The number of places among a key's versions that its changes after a revision take.
    func placeCount(of key: String, after past: Revision) -> Int {
        differentChanges(of: key).count { $0.revision > past }
    }

    /// No state of the key from this revision on may be missing. Losses of other keys do not count.
    func keptSince(of key: String) -> Revision {
        let displaced = Self.keys.firstIndex(of: key).map { displacedAt[$0] } ?? .empty
        return max(keptSince, displaced, purges.last { key.hasPrefix($0.prefix) }?.revision ?? .empty)
    }

    // Checks -----------------------------------------------------------------------------------------------

    /// Listed versions are true, newest first and not purged. None is missing without a reason.
    func check(versions listed: [JSONMembers], of key: String, at revision: Revision) throws(Violation) {
        let all = changes(of: key).filter { $0.revision <= revision }
        let revisions = listed.map { $0.revision() }
        func wrong(_ text: String) -> Violation {
            Violation("versions: at revision \(revision), \(key) has the versions \(revisions), \(text)")
        }
        let different = differentChanges(of: key).map(\.revision).filter { $0 <= revision }
        let countMax = Self.versionsMax + (all.last?.revision == different.last ? 0 : 1)
        guard listed.count <= countMax, zip(revisions, revisions.dropFirst()).allSatisfy({ $0 > $1 })
        else { throw wrong("which are too many or not newest first") }
        let purge = purges.last { $0.revision < revision && key.hasPrefix($0.prefix) }?.revision ?? .empty
        for version in listed {
            guard let index = all.firstIndex(where: { $0.revision == version.revision() }),
                isTrue(version, all[index], previous: all[..<index].last?.record)
            else { throw wrong("and \(version.revision()) was different") }
            if all[index].record != nil, index + 1 < all.count, all[index + 1].revision <= purge {
                throw wrong("but \(version.revision()) was purged at \(purge)")
            }
        }
        let isComplete = key != Self.expiringKey
        for change in all.suffix(100) where !revisions.contains(change.revision) {
            let isCurrent = change.record != nil && change.revision == all.last?.revision
            let later = placeCount(of: key, after: change.revision) - placeCount(of: key, after: revision)
            let isDue = different.contains(change.revision) && later < Self.versionsMax
            if isCurrent || isDue && isComplete && change.revision > keptSince(of: key) {
                throw wrong("without \(change.revision)")
            }
        }
    }

    private func isTrue(_ version: JSONMembers, _ change: Change, previous: Record?) -> Bool {
        let seconds = times.seconds(of: change.revision)
        let clock = [seconds / 3_600 % 24, seconds / 60 % 60, seconds % 60].map { "\($0 / 10)\($0 % 10)" }
        let timeOfDay = seconds == 0 ? nil : clock.joined(separator: ":") + "Z"
        let removals = previous?.hasExpiry == true ? ["delete", "expire"] : ["delete"]
        return version.text("time").map { String($0.suffix(9)) } == timeOfDay
            && version.text("by") == change.writer
            && (change.record == nil ? removals : ["put"]).contains(version.text("event") ?? "")
            && ReceivedEvent.RecordMembers(version) == change.record.map { .init($0) }
    }

    /// A read of the past is exact. The state of a second grows until the second ends, so a request that
    /// began at `start` may see any of its states from then on.
    func check(
        read found: [(key: String, value: [UInt8], revision: Revision)], of prefix: String,
        at point: PastPoint, start: Revision
    ) throws(Violation) {
        guard !times.isAmbiguous(point, latest: start) else {
            throw Violation("past revision: \(prefix) is read at \(point), which a clock has passed twice")
        }
        let (first, last) = (times.revision(at: point, latest: start), times.revision(at: point))
        for past in first.rawValue...last.rawValue {
            let due = Self.keys(in: prefix).compactMap { record(of: $0, at: Revision(past)) }
            let isEqual = due.elementsEqual(found) { record, read in
                // A repeated value may be reported with the write that introduced it.
                let introduced = differentChanges(of: read.key).last { $0.revision <= record.revision }
                let first = introduced?.revision ?? record.revision
                return record.key == Array(read.key.utf8) && record.value == read.value
                    && (first...record.revision).contains(read.revision)
                    && changes(of: read.key).contains { $0.revision == read.revision }
            }
            if isEqual { return }
        }
        throw Violation("past revision: \(prefix) at \(point) did not have \(found.map(\.revision))")
    }

    /// The last versions of keys without a TTL must be known. Only the selected keys can excuse a refusal.
    func checkRefusal(
        of prefix: String, at point: PastPoint, start: Revision, isRevert: Bool
    ) throws(Violation) {
        let past = times.revision(at: point, latest: start)
        if times.excusesRefusal(of: point) { return }
        func isKept(_ key: String) -> Bool {
            let later = changes(of: key).filter { $0.revision > past }
            guard past >= keptSince(of: key), placeCount(of: key, after: past) < Self.versionsMax else {
                return false
            }
            guard key == Self.expiringKey else { return true }
            // A revert needs the past of a key with a TTL only if it has lost its TTL since.
            return isRevert && later.allSatisfy { $0.record?.hasExpiry != false }
        }
        guard Self.keys(in: prefix).allSatisfy(isKept) else { return }
        throw Violation("versions: the state of \(prefix) at \(point) is missing")
    }

    /// Runs a check with the rule for TTLs that applied after a revision. An activation has no revision of
    /// its own, so either rule may have applied after the last revision before it.
    func withTTLRule(
        after revision: Revision, _ check: (_ takesBackTTLs: Bool) throws(Violation) -> Void
    ) throws(Violation) {
        guard let since = ttlRuleSince, revision >= since else { return try check(false) }
        if revision == since, (try? check(false)) != nil { return }
        try check(true)
    }

    /// A revert makes all its changes at one revision, and a dry run names them.
    func check(
        revert body: JSONMembers, of prefix: String, to point: PastPoint, isDryRun: Bool
    ) throws(Violation) {
        let isChange = !isDryRun && (body.number("restored") != 0 || body.number("deleted") != 0)
        let before = Revision(body.revision().rawValue - (isChange ? 1 : 0))
        try withTTLRule(after: before) { takesBackTTLs throws(Violation) in
            try check(
                revert: body, of: prefix, from: before, to: point, isDryRun: isDryRun,
                takesBackTTLs: takesBackTTLs)
        }
    }

    private func check(
        revert body: JSONMembers, of prefix: String, from before: Revision, to point: PastPoint,
        isDryRun: Bool, takesBackTTLs: Bool
    ) throws(Violation) {
        let counts = [body.number("restored"), body.number("deleted"), body.number("skipped")]
        let after = body.revision()
        let past = times.revision(at: point, latest: before)
        func wrong(_ text: String) -> Violation {
            Violation("revert: \(prefix) goes from revision \(before) back to \(past), and \(text)")
        }
        let skipped = body["skippedKeys"].texts
        var (restored, deleted) = ([String](), [String]())
        for key in Self.keys(in: prefix) {
            let current = record(of: key, at: before)
            var old = record(of: key, at: past)
            // A permanent key is new, whichever expiring key had its name before.
            if old?.isExpiringNamesake(of: current) == true { old = nil }
            let isSkipped = Self.skips(current, withPast: old, takesBackTTLs: takesBackTTLs)
            if skipped.contains(key) {
                guard isSkipped else { throw wrong("skips \(key)") }
            } else if isSkipped {
                // Beyond the events, a key with a TTL that has ended leaves no name.
                let isUnnamed = current == nil && past <= eventsAfter[before] ?? .empty
                guard old?.revision == current?.revision || isUnnamed else {
                    throw wrong("does not name \(key)")
                }
            } else if let old {
                if old.value != current?.value || current?.hasExpiry == true { restored.append(key) }
            } else if current != nil {
                deleted.append(key)
            }
        }
        guard counts == [restored, deleted, skipped].map({ UInt64($0.count) }),
            !isDryRun || body["restoredKeys"].texts == restored && body["deletedKeys"].texts == deleted
        else { throw wrong("does not report \(restored) as restored and \(deleted) as deleted") }
        for key in Self.keys where !isDryRun {
            let new = record(of: key, at: after)
            let isDue =
                restored.contains(key)
                ? new?.value == record(of: key, at: past)?.value && new?.hasExpiry == false
                : new?.revision == (deleted.contains(key) ? nil : record(of: key, at: before)?.revision)
            guard isDue else { throw wrong("\(key) is wrong afterwards") }
        }
    }
}

extension Record {
    var hasExpiry: Bool { expiry != KeyExpiry.none }

    /// Whether this record has a TTL, and `other` is a permanent record from another lifetime of its key.
    func isExpiringNamesake(of other: Record?) -> Bool {
        hasExpiry && other?.hasExpiry == false && other?.createdRevision != createdRevision
    }

    func isRepeat(of earlier: Record) -> Bool {
        version > 0 && earlier.version > 0 && !hasExpiry && !earlier.hasExpiry
            && createdRevision == earlier.createdRevision && value == earlier.value
    }
}

extension Store {
    /// A hash of the kept versions and of all times. It reads all of them only if `isThorough`.
    func versionsHash(isThorough: Bool) -> UInt64 {
        guard let summary = versions.summary else { return 0 }
        var hash = [
            UInt64(versions.bytes), UInt64(summary.bytesMax), summary.epoch, summary.timeFloor,
            summary.start.revision.rawValue, summary.start.stamp.milliseconds,
            summary.floor.revision.rawValue,
            summary.floor.stamp.milliseconds,
        ].reduce(0) { mix($0, $1) }
        for times in versions.repeatedTimes { hash = mix(mix(hash, times.lowerBound), times.upperBound) }
        guard isThorough else { return hash }
        func addTime(_ record: Record) -> Bool {
            hash = mix(
                mix(hash, record.revision.rawValue), record.stamp.milliseconds ^ record.stamp.writer << 48)
            return true
        }
        func add(_ entries: [Record], isOlder: Bool, isCondemned: Bool = false) -> Bool {
            hash = mix(hash, (isOlder ? 1 : 0) + (isCondemned ? 2 : 0))
            for entry in entries {
                hash = mix(mix(hash, entry.createdRevision.rawValue), entry.version)
                hash = entry.withKey { digest($0, $0.indices, after: hash) }
                hash = entry.withValue { digest($0, 0..<min($0.count, 16), after: hash) }
                _ = addTime(entry)
            }
            return true
        }
        forEach(in: .all) {
            hash = mix(hash, UInt64($0.revisionSize))
            return addTime($0)
        }
        history.forEach(after: .end(of: history.floor)) { addTime($0.record) }
        let (lists, runs) = (versions.lists, versions.runs)
        lists?.forEachList(in: .all) { add($0.entries, isOlder: $0.isOlder, isCondemned: $0.isCondemned) }
        for size in lists?.sizes.all ?? [] {
            hash = mix(mix(hash, size.revision.rawValue), UInt64(size.keyCount))
        }
        _ = add(
            (lists.map { $0.vanishedMarks + $0.gapRecords } ?? []) + runs.archive.gapRecords, isOlder: false)
        hash = mix(mix(hash, UInt64(runs.sealed.count)), UInt64(runs.open.count))
        for (_, version) in (0..<runs.count).lazy.map({ runs[$0] }) {
            hash = mix(mix(hash, version.moment.revision.rawValue), version.moment.stamp.milliseconds)
            let sizes = version.revisionSize << 32 | version.record.revisionSize
            hash = mix(mix(hash, UInt64(version.end.rawValue)), UInt64(sizes))
            _ = add([version.record], isOlder: version.hasRepeats)
        }
        return hash
    }
}
