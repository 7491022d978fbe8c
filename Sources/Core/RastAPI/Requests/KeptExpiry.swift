// Makes a write with `ttl=keep` fail if its key is absent (http-api.md §2).
//
// Such a write would bring back a key that has just expired, and make it permanent. The store knows no such
// rule, so the write gets a condition. That happens after the token's grants are checked, because a
// condition of the client's own needs the right to read.
internal import RastJSON
public import RastKeyValue

extension Request {
    /// Whether it keeps an expiry, and has no condition that decides about an absent key.
    private var needsKeptKey: Bool {
        lifetime == .kept && precondition.ifMatch.isAbsent && precondition.ifNoneMatch != .any
    }

    /// The conditions under which its key is written.
    public var writePrecondition: Precondition {
        needsKeptKey ? Precondition(ifMatch: .any, ifNoneMatch: precondition.ifNoneMatch) : precondition
    }

    /// Whether the reply says that there was no key whose expiry could be kept.
    public func missesKeptKey(in reply: Reply) -> Bool {
        switch reply {
        // The transactions of clients have no other conditions that fail in this way.
        case .conditionFailed(current: nil): action == .transaction || needsKeptKey
        case .replayed(let first, _): missesKeptKey(in: first)
        default: false
        }
    }
}

extension Transaction {
    /// A copy that fails if a put keeps the expiry of an absent key, unless `if` requires its absence.
    public func requiringKeptKeys() -> Transaction {
        let absentKeys = Set(comparisons.lazy.filter(\.requiresAbsentKey).map(\.key))
        var guarded = self
        then.span.forEachInPlace { index, step in
            guard let step = step.requiringKeptKey, let key = step.putKey, !absentKeys.contains(key)
            else { return }
            guarded.then[index] = step
        }
        otherwise.span.forEachInPlace { index, step in
            if let step = step.requiringKeptKey { guarded.otherwise[index] = step }
        }
        return guarded
    }
}

extension Transaction.Step {
    /// The same put for an existing key only; nil if the step keeps no expiry.
    fileprivate var requiringKeptKey: Self? {
        switch self {
        case .put(let key, _, _, .kept): .conditional(key: key, Precondition(ifMatch: .any), self)
        // A condition cannot name a key that is not UTF-8, but an update without a lifetime needs none.
        case .update(let key, let value, .kept?): .update(key: key, value: value, lifetime: nil)
        case .withPrevious(let step):
            if case .put(let key, _, _, .kept) = step {
                .conditional(key: key, Precondition(ifMatch: .any), self)
            } else {
                step.requiringKeptKey.map { .withPrevious($0) }
            }
        default: nil
        }
    }
}

extension Comparison {
    fileprivate var requiresAbsentKey: Bool {
        switch subject {
        case .exists(let exists): range == nil && !exists
        case .number(let property, let bounds):
            range == nil && property != .lease && bounds.contains(Bound(.eq, 0))
        case .value, .counter: false
        }
    }
}

extension Refusal {
    static func keptKeyAbsent(inTransaction: Bool) -> Refusal {
        let condition = inTransaction ? #"the condition "exists":false"# : "the header If-None-Match: *"
        return Refusal(
            404, .keyNotFound,
            "There is no expiry to keep, because the key does not exist. Nothing was changed. To create the "
                + "key, specify a TTL, omit ttl, or add \(condition).")
    }
}
