// Transactions: conditions, operations and results (http-api.md §2).
internal import NIOCore
internal import NIOHTTP1

/// A condition of a transaction. The numbers of an absent key are 0.
///
/// ```swift
/// let mayStart: [RastCondition] = [.exists("job"), .absent("owner"), .value("mode", .equal, "on")]
/// let isStillMine: [RastCondition] = [.createdRevision("owner", .equal, 7), .lease("owner", lease)]
/// let mayRetry: [RastCondition] = [.revision("job", .equal, 5), .version("attempt", .less, 3)]
/// ```
public enum RastCondition: Hashable, Sendable {
    /// The key exists.
    case exists(String)
    /// The key does not exist.
    case absent(String)
    /// Compares the revision of the key's last write.
    case revision(String, RastRelation, UInt64)
    /// Compares the revision that created the key.
    case createdRevision(String, RastRelation, UInt64)
    /// Compares the number of writes since the key was created.
    case version(String, RastRelation, UInt64)
    /// Compares the bytes of the value, so `"9"` is greater than `"10"`. It never holds for an absent key.
    case value(String, RastRelation, RastValue)
    /// The key has this lease, or with nil none.
    case lease(String, RastLease?)

    /// Compares the value as a number. An absent key counts as 0, and any other text fails the transaction
    /// with `not_a_number`.
    ///
    /// ```swift
    /// let isInStock = RastCondition.counter("stock", .greaterOrEqual, 10)
    /// try await client.transaction(if: [isInStock], then: [.add(-10, to: "stock")])
    /// ```
    public static func counter(_ key: String, _ relation: RastRelation, _ number: Int64) -> RastCondition {
        .value(key, relation, RastValue(stringLiteral: "\(number)").marked(as: .number(number)))
    }
}

/// The relation of the stored number or value to the given one.
///
/// ```swift
/// let isFirstWrite = RastCondition.version("job", .equal, 1)
/// let isUnfinished = RastCondition.value("job", .notEqual, "done")
/// let isIn2030: [RastCondition] = [.value("date", .greaterOrEqual, "2030"), .value("date", .less, "2031")]
/// let existsUnchanged: [RastCondition] = [.revision("job", .greater, 0), .revision("job", .lessOrEqual, 7)]
/// ```
public enum RastRelation: String, Sendable {
    /// `stored == given`
    case equal = "eq"
    /// `stored != given`
    case notEqual = "ne"
    /// `stored < given`
    case less = "lt"
    /// `stored <= given`
    case lessOrEqual = "le"
    /// `stored > given`
    case greater = "gt"
    /// `stored >= given`
    case greaterOrEqual = "ge"
}

/// A step of a transaction. It sees the writes of earlier steps. A branch may write each key once.
///
/// ```swift
/// let claim: [RastOperation] = [.get("queue/1"), .delete("queue/1"), .put("taken/1", "me", lease: lease)]
/// let finish: [RastOperation] = [.deleteAll(prefix: "scratch/1/"), .add(1, to: "finished")]
/// let overview: [RastOperation] = [.count(prefix: "queue/"), .list(prefix: "taken/", limit: 10)]
/// ```
public enum RastOperation: Hashable, Sendable {
    /// Reads a key.
    case get(String)
    /// Reads the first keys with a prefix: by default 1,000, at most 10,000.
    case list(prefix: String, limit: Int? = nil)
    /// Counts the keys with a prefix.
    case count(prefix: String)
    /// Adds to a counter, as ``RastClient/add(_:to:ttl:lease:if:)`` does.
    case add(Int64, to: String, ttl: Duration? = nil, lease: RastLease? = nil)
    /// Writes a key.
    case put(String, RastValue, ttl: Duration? = nil, lease: RastLease? = nil)
    /// Deletes a key.
    case delete(String)
    /// Deletes all keys with a prefix, which must end in a separator unless the transaction is `partial`.
    case deleteAll(prefix: String)
}

/// The result of one ``RastOperation``.
///
/// ```swift
/// for result in try await client.transaction(then: [.get("a"), .add(1, to: "reads")]).results {
///     switch result {
///     case .get(let entry): print(entry?.value.text ?? "absent")
///     case .list(let entries, let hasMore): print(entries.map(\.key), hasMore ? "and more" : "")
///     case .count(let count), .delete(let count): print(count, "keys")
///     case .add(let sum): print("now", sum)
///     case .put(let revision): print("written at", revision)
///     }
/// }
/// ```
public enum RastOperationResult: Hashable, Sendable {
    /// The entry, or nil if the key is absent.
    case get(RastEntry?)
    /// The entries, and whether the limit has cut off others.
    case list([RastEntry], hasMore: Bool)
    /// The number of keys.
    case count(Int)
    /// The counter's new number.
    case add(sum: Int64)
    /// The key's new revision.
    case put(revision: UInt64)
    /// The number of deleted keys.
    case delete(count: Int)
}

/// The result of a transaction.
///
/// ```swift
/// let outcome = try await client.transaction(if: [.absent("a")], then: [.put("a", "1")], else: [.get("a")])
/// print(outcome.succeeded ? "created at \(outcome.revision)" : "exists: \(outcome.results)")
/// ```
public struct RastTransactionResult: Hashable, Sendable {
    /// `true` if all conditions held and `then` ran, `false` if `else` ran.
    public let succeeded: Bool
    /// The store's revision after the transaction, such as `8`.
    public let revision: UInt64
    /// One result for each operation that ran, such as `[.put(revision: 8)]`.
    public let results: [RastOperationResult]
}

extension RastClient {
    /// Evaluates the conditions and runs one branch, atomically and at one revision.
    ///
    /// With `partial`, ``RastOperation/deleteAll(prefix:)`` accepts any prefix that is not empty.
    ///
    /// ```swift
    /// try await client.transaction(
    ///     if: [.revision("queue/1", .equal, 7)], then: [.delete("queue/1"), .put("taken/1", "job")])
    /// ```
    @discardableResult
    public func transaction(
        if conditions: [RastCondition] = [], then success: [RastOperation],
        else failure: [RastOperation] = [], partial: Bool = false
    ) async throws -> RastTransactionResult {
        let document: RequestObject = [
            "if": conditions.map(\.object), "then": success.map { $0.object(partial: partial) },
            "else": failure.map { $0.object(partial: partial) },
        ]
        var call = ClusterCall(.POST, "/txn")
        call.body = ByteBuffer(bytes: try RastValue.json(document).bytes)
        call.isWrite = (success + failure).contains(where: \.isWrite)
        let outcome = try await transport.send(call).decoded(as: TransactionDocument.self)
        return RastTransactionResult(
            succeeded: outcome.succeeded, revision: outcome.revision,
            results: try outcome.results.map { try $0.result() })
    }
}
