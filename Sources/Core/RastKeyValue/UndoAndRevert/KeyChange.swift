// The changes of single keys, which an undo takes back (rule 40).

/// The change of one key at one revision.
struct KeyChange {
    /// The record that was put, or any record of the key with the moment of its removal.
    let name: Record
    let before: PastState
    let after: PastState

    var isBetweenKeptStates: Bool { before.isKept && after.isKept }
    /// Whether it has given a permanent key a TTL or lease. The mark shows that even if the value is lost.
    var endsPermanence: Bool {
        guard case .expiring = after else { return false }
        if case .record = before { return true }
        return name.mark == .expiring
    }
    /// Only the events know a change in which the key has a TTL or lease whenever it exists.
    var leavesNoVersion: Bool { before.isUnversioned && after.isUnversioned }
    /// Whether an undo ignores it, so that its result does not depend on whether the events still have it.
    var isIgnored: Bool { leavesNoVersion || isRepeat }

    var hasKnownPast: Bool { if case .unknown = before { false } else { true } }

    var isRepeat: Bool {
        guard case .record(let old) = before, case .record(let new) = after else { return false }
        return new.repeats(old)
    }
}

extension KeyChange {
    init(_ event: Event) {
        self.init(
            name: event.record, before: PastState(event.previous),
            after: PastState(event.kind == .put ? event.record : nil))
    }
}

extension PastState {
    init(_ record: Record?) {
        guard let record else {
            self = .absent
            return
        }
        switch record.mark {
        case nil where record.expiry == .none: self = .record(record)
        case nil, .expiring: self = .expiring(since: record.revision)
        case .deleted, .expired: self = .absent
        case .lost: self = .unknown
        }
    }

    fileprivate var isKept: Bool { if case .record = self { true } else { isAbsent } }
    fileprivate var isUnversioned: Bool { if case .expiring = self { true } else { isAbsent } }
}

/// A key with its first and its last change among the revisions of an undo.
struct UndoneKey {
    let key: [UInt8]
    private(set) var first: KeyChange
    private(set) var last: KeyChange

    /// The keys of some changes, in byte order. Ignored changes count only for a key that has no others.
    static func all(
        in changes: some Sequence<KeyChange>, ignoring ignores: (KeyChange) -> Bool
    ) -> [UndoneKey] {
        var keys: [UndoneKey] = []
        var positions: [[UInt8]: Int] = [:]
        for change in changes {
            let key = change.name.key
            if let position = positions[key] {
                if ignores(change) { continue }
                if ignores(keys[position].first) { keys[position].first = change }
                keys[position].last = change
            } else {
                positions[key] = keys.count
                keys.append(UndoneKey(key: key, first: change, last: change))
            }
        }
        return keys.sorted { $0.first.name.precedes($1.first.name) }
    }
}
