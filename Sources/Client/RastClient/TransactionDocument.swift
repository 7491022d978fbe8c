// The JSON forms of transactions and their results (http-api.md §2).
#if canImport(FoundationEssentials)
    internal import FoundationEssentials
#else
    internal import Foundation
#endif

/// An object with members of any types. Members that are nil are left out.
struct RequestObject: Encodable, ExpressibleByDictionaryLiteral {
    private let members: [(String, (any Encodable)?)]

    private struct AnyMember: Encodable {
        let value: any Encodable
        func encode(to encoder: any Encoder) throws { try value.encode(to: encoder) }
    }

    init(dictionaryLiteral members: (String, (any Encodable)?)...) { self.members = members }

    func encode(to encoder: any Encoder) throws {
        try Dictionary(uniqueKeysWithValues: members).compactMapValues { $0.map(AnyMember.init) }.encode(
            to: encoder)
    }
}

/// The meaning of a value within `RastCondition.value` or `RastOperation.put`.
///
/// Programs switch over all cases of those enums, so a new case would break them. Further conditions and
/// operations are therefore static functions, which return one of these two cases with a marked value.
enum TransactionRole: Hashable {
    case bytes
    /// A bound for a counter.
    case number(Int64)
    /// A new value for a key that keeps its expiry.
    case keepingExpiry
    /// A placeholder for the value that the key has.
    case stored
}

extension RastValue {
    static var stored: RastValue { RastValue(bytes: []).marked(as: .stored) }

    func marked(as role: TransactionRole) -> RastValue {
        var value = self
        value.role = role
        return value
    }

    fileprivate var base64: String { Data(bytes).base64EncodedString() }
}

extension RastCondition {
    var object: RequestObject {
        switch self {
        case .exists(let key): ["key": key, "exists": true]
        case .absent(let key): ["key": key, "exists": false]
        case .revision(let key, let relation, let number):
            ["key": key, "revision": [relation.rawValue: number]]
        case .createdRevision(let key, let relation, let number):
            ["key": key, "createdRevision": [relation.rawValue: number]]
        case .version(let key, let relation, let number):
            ["key": key, "version": [relation.rawValue: number]]
        case .value(let key, let relation, let value):
            if case .number(let number) = value.role {
                ["key": key, "value": [relation.rawValue: number]]
            } else {
                ["key": key, "value": [relation.rawValue: ["base64": value.base64]]]
            }
        case .lease(let key, let lease): ["key": key, "lease": "\(lease?.id ?? 0)"]
        }
    }
}

extension RastOperation {
    var isWrite: Bool {
        switch self {
        case .get, .list, .count: false
        case .add, .put, .delete, .deleteAll: true
        }
    }

    func object(partial: Bool) -> [String: RequestObject] {
        switch self {
        case .get(let key): ["get": ["key": key]]
        case .list(let prefix, let limit): ["list": ["prefix": prefix, "limit": limit]]
        case .count(let prefix): ["count": ["prefix": prefix]]
        case .add(let amount, let key, let ttl, let lease):
            ["add": ["key": key, "by": amount, "ttl": ttl?.parameter, "lease": lease?.id.description]]
        case .put(let key, let value, _, let lease?) where value.role == .stored:
            ["expire": ["key": key, "lease": lease.id.description]]
        case .put(let key, let value, let ttl, _) where value.role == .stored:
            ["expire": ["key": key, "ttl": ttl?.parameter ?? "none"]]
        case .put(let key, let value, let ttl, let lease):
            [
                "put": [
                    "key": key, "base64": value.base64, "contentType": value.contentType,
                    "ttl": value.role == .keepingExpiry ? "keep" : ttl?.parameter,
                    "lease": lease?.id.description,
                ]
            ]
        case .delete(let key): ["delete": ["key": key]]
        case .deleteAll(let prefix):
            ["delete": ["prefix": prefix, "partial": partial ? true : nil]]
        }
    }
}

struct TransactionDocument: Decodable {
    struct ListDocument: Decodable {
        let entries: [EntryDocument]
        let more: Bool
    }

    struct ResultDocument: Decodable {
        let get: EntryDocument?
        let list: ListDocument?
        let count: CountDocument?
        let add: CounterDocument?
        let put: WriteDocument?
        let expire: WriteDocument?
        let delete: DeletionDocument?

        func result() throws -> RastOperationResult {
            if let list { return .list(try list.entries.map(RastEntry.init), hasMore: list.more) }
            if let count { return .count(count.count) }
            if let add { return .add(sum: add.value) }
            if let write = put ?? expire { return .put(revision: write.revision) }
            if let delete { return .delete(count: delete.deleted) }
            return .get(try get.map(RastEntry.init))
        }
    }

    let succeeded: Bool
    let revision: UInt64
    let results: [ResultDocument]
}
