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

extension RastValue {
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
            ["key": key, "value": [relation.rawValue: ["base64": value.base64]]]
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

    var object: [String: RequestObject] {
        switch self {
        case .get(let key): ["get": ["key": key]]
        case .list(let prefix, let limit): ["list": ["prefix": prefix, "limit": limit]]
        case .count(let prefix): ["count": ["prefix": prefix]]
        case .add(let amount, let key, let ttl, let lease):
            ["add": ["key": key, "by": amount, "ttl": ttl?.parameter, "lease": lease?.id.description]]
        case .put(let key, let value, let ttl, let lease):
            [
                "put": [
                    "key": key, "base64": value.base64, "contentType": value.contentType,
                    "ttl": ttl?.parameter, "lease": lease?.id.description,
                ]
            ]
        case .delete(let key): ["delete": ["key": key]]
        case .deleteAll(let prefix): ["delete": ["prefix": prefix]]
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
        let delete: DeletionDocument?

        func result() throws -> RastOperationResult {
            if let list { return .list(try list.entries.map(RastEntry.init), hasMore: list.more) }
            if let count { return .count(count.count) }
            if let add { return .add(sum: add.value) }
            if let put { return .put(revision: put.revision) }
            if let delete { return .delete(count: delete.deleted) }
            return .get(try get.map(RastEntry.init))
        }
    }

    let succeeded: Bool
    let revision: UInt64
    let results: [ResultDocument]
}
