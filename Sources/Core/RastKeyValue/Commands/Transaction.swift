// Transactions: comparisons, and two branches of operations (http-api.md §2).
internal import RastJSON

/// Comparisons and operations that take effect together, at one revision, or not at all.
public struct Transaction: Equatable, Sendable {
    /// The maximum number of comparisons, and of operations in each branch. rast's own API allows this
    /// many operations in both branches together.
    public static let operationsMax = 1_000
    /// The maximum size of the response, in bytes of JSON.
    public static let answerBytesMax = 16 << 20
    /// The maximum number of keys that one revision changes (rule 23).
    public static let changesMax = 10_000
    /// The same with ``Step/deleteRange(_:)``, for etcd's clients, which cannot delete in parts.
    public static let rangeChangesMax = 100_000
    /// The maximum number of entries that one operation lists.
    public static let listMax = 10_000
    /// The maximum number of records that comparisons, counts and queries of ranges visit.
    public static let scansMax = 250_000

    /// The conditions of `then`. An empty list is true.
    public var comparisons: [Comparison]
    /// The operations if all comparisons are true.
    public var then: [Step]
    /// The operations if a comparison is false.
    public var otherwise: [Step]

    public init(comparisons: [Comparison] = [], then: [Step] = [], otherwise: [Step] = []) {
        self.comparisons = comparisons
        self.then = then
        self.otherwise = otherwise
    }

    /// One operation of a branch. A read sees the writes before it.
    public enum Step: Equatable, Sendable {
        /// An empty type means `application/octet-stream`.
        case put(key: [UInt8], value: [UInt8], contentType: [UInt8], lifetime: Lifetime = .unbounded)
        case get(key: [UInt8])
        /// The first `limit` keys that begin with `prefix`.
        case list(prefix: [UInt8], limit: Int)
        case delete(key: [UInt8])
        /// Deletes all keys that begin with `prefix`.
        case deleteAll(prefix: [UInt8])
        /// Adds to a counter. An absent key counts as 0. The lifetime applies if the counter has no expiry.
        case add(key: [UInt8], amount: Int64, lifetime: Lifetime = .unbounded)
        /// Puts a key of any bytes. Without a value or a lifetime, the key must exist, and keeps its own.
        case update(key: [UInt8], value: [UInt8]?, lifetime: Lifetime?)
        case deleteRange(KeyRange)
        case count(KeyRange)
        indirect case select(RangeQuery)
        /// Its comparisons see the state before the outermost transaction.
        case nested(Transaction)
        /// A write whose result has the records that it replaces or deletes.
        indirect case withPrevious(Step)
        /// The whole transaction fails with ``Reply/conditionFailed(current:)`` unless the key meets this.
        indirect case conditional(key: [UInt8], Precondition, Step)
        /// Writes the value and type of an existing key again, with another lifetime than ``Lifetime/kept``.
        case setExpiry(key: [UInt8], Lifetime)
    }

    /// The position of an operation that failed.
    public struct OperationPosition: Hashable, Sendable {
        /// The kind of an operation.
        public enum Kind: Hashable, CaseIterable, Sendable {
            case put, get, list, delete, deleteAll, add, count, setExpiry
        }

        /// Whether the operation is in the branch `then`, not in `otherwise`.
        public let isThen: Bool
        public let kind: Kind
        private let index: UInt32

        public init(isThen: Bool, number: Int, _ kind: Kind) {
            self.isThen = isThen
            self.kind = kind
            index = UInt32(truncatingIfNeeded: number)
        }

        /// The operation's index in its branch.
        public var number: Int { Int(index) }
    }
}

extension Transaction {
    /// The number of its comparisons and operations, with the nested ones.
    public var itemCount: Int {
        func add(_ count: Int, _ step: Step) -> Int {
            if case .nested(let inner) = step { count + 1 + inner.itemCount } else { count + 1 }
        }
        return otherwise.reduce(then.reduce(comparisons.count, add), add)
    }

    /// Whether no branch can change a key.
    public var isReadOnly: Bool { then.allSatisfy(\.isReadOnly) && otherwise.allSatisfy(\.isReadOnly) }

    /// Calls `body` with the operations of all branches at any depth, without their conditions and without
    /// ``Step/withPrevious(_:)``.
    public func forEachOperation(_ body: (Step) -> Void) {
        then.span.forEachInPlace { $1.forEachOperation(body) }
        otherwise.span.forEachInPlace { $1.forEachOperation(body) }
    }
}

extension Transaction.Step {
    fileprivate func forEachOperation(_ body: (Self) -> Void) {
        if !forEachInnerOperation(body) { body(self) }
    }

    /// Returns false if it contains no other operations. It is not inlined, because a function that both
    /// matches an operation and passes it on would copy it.
    @inline(never)
    private func forEachInnerOperation(_ body: (Self) -> Void) -> Bool {
        switch self {
        case .withPrevious(let step), .conditional(_, _, let step): step.forEachOperation(body)
        case .nested(let transaction): transaction.forEachOperation(body)
        case .put, .get, .list, .delete, .deleteAll, .add, .update, .setExpiry, .deleteRange, .count, .select:
            return false
        }
        return true
    }

    public var kind: Transaction.OperationPosition.Kind {
        switch self {
        case .put, .update: .put
        case .get: .get
        case .list, .select, .nested: .list
        case .delete: .delete
        case .deleteAll, .deleteRange: .deleteAll
        case .add: .add
        case .setExpiry: .setExpiry
        case .count: .count
        case .withPrevious(let step), .conditional(_, _, let step): step.kind
        }
    }

    /// The key that it puts, unless it is nested.
    public var putKey: [UInt8]? {
        switch self {
        case .put(let key, _, _, _), .add(let key, _, _), .update(let key, _, _), .setExpiry(let key, _): key
        case .withPrevious(let step), .conditional(_, _, let step): step.putKey
        case .get, .list, .delete, .deleteAll, .deleteRange, .count, .select, .nested: nil
        }
    }

    /// The keys that it deletes, unless it is nested.
    public var deletedRange: KeyRange? {
        switch self {
        case .delete(let key): KeyRange(key: key)
        case .deleteAll(let prefix): KeyRange(prefix: prefix)
        case .deleteRange(let range): range
        case .withPrevious(let step), .conditional(_, _, let step): step.deletedRange
        case .put, .get, .list, .add, .update, .setExpiry, .count, .select, .nested: nil
        }
    }

    fileprivate var isReadOnly: Bool {
        switch self {
        case .get, .list, .count, .select: true
        case .put, .delete, .deleteAll, .add, .update, .setExpiry, .deleteRange, .withPrevious, .conditional:
            false
        case .nested(let transaction): transaction.isReadOnly
        }
    }
}

/// A condition on one key, or on each key of a range.
public struct Comparison: Equatable, Sendable {
    /// The compared property of the key, and its bounds.
    public enum Subject: Equatable, Sendable {
        case exists(Bool)
        /// All bounds must hold. An absent key has the number 0.
        case number(Property, [Bound<UInt64>])
        /// All bounds must hold. For an absent key, none does.
        case value([Bound<[UInt8]>])
        /// All bounds must hold for the value as a counter. An absent key counts as 0.
        case counter([Bound<Int64>])
    }

    /// The numeric properties of a key.
    public enum Property: String, CaseIterable, Sendable {
        case revision, createdRevision, version
        /// Of one key, it can only be compared with `eq` and `ne`. Ids are ordered as signed numbers.
        case lease
    }

    /// A comparison operator. The raw values are the names in JSON.
    public enum Relation: String, CaseIterable, Sendable {
        case eq, ne, gt, ge, lt, le
    }

    /// An operator, and its right operand.
    public struct Bound<Operand: Equatable & Sendable>: Equatable, Sendable {
        public var relation: Relation
        public var operand: Operand
        public init(_ relation: Relation, _ operand: Operand) {
            self.relation = relation
            self.operand = operand
        }
    }

    public var key: [UInt8]
    public var subject: Subject
    /// The keys that are compared instead of ``key``.
    public private(set) var range: KeyRange?

    public init(range: KeyRange, _ subject: Subject) {
        self.init(key: range.start, subject)
        self.range = range
    }

    public init(key: [UInt8], _ subject: Subject) {
        self.key = key
        self.subject = subject
    }

    /// Whether the comparison is true for the key's record; nil if it needs a counter, and the value is none.
    func holds(_ record: Record?) -> Bool? {
        switch subject {
        case .exists(let exists): return (record != nil) == exists
        case .number(let number, let bounds):
            let own = record.map { number.of($0) } ?? 0
            return bounds.allSatisfy {
                $0.relation.holds(Int64(bitPattern: own) < Int64(bitPattern: $0.operand), own == $0.operand)
            }
        case .value(let bounds):
            guard let record else { return false }
            return bounds.allSatisfy { bound in
                let order = record.withValue { compareBytes($0, bound.operand.span) }
                return bound.relation.holds(order < 0, order == 0)
            }
        case .counter(let bounds):
            let number: Int64? = if let record { record.withValue { counterValue($0) } } else { 0 }
            guard let number else { return nil }
            return bounds.allSatisfy { $0.relation.holds(number < $0.operand, number == $0.operand) }
        }
    }
}

extension Comparison.Property {
    func of(_ record: Record) -> UInt64 {
        switch self {
        case .revision: record.revision.rawValue
        case .createdRevision: record.createdRevision.rawValue
        case .version: record.version
        case .lease: record.lease
        }
    }
}

extension Comparison.Relation {
    /// The operator's result for two operands, from whether the first is less than the second or equal to it.
    func holds(_ isLess: Bool, _ isEqual: Bool) -> Bool {
        switch self {
        case .eq: isEqual
        case .ne: !isEqual
        case .gt: !isLess && !isEqual
        case .ge: !isLess
        case .lt: isLess
        case .le: isLess || isEqual
        }
    }
}
