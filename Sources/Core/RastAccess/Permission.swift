// The rights that each request needs, and whether a token has them (http-api.md §9).
public import RastAPI
public import RastKeyValue

/// A right that a request needs. It follows from the request alone, so a refusal reveals no data.
public enum Permission: Equatable, Sendable {
    /// The use of a key or a range.
    public enum KeyUse: String, Sendable {
        case read, write
        /// A write with a condition, or whose response shows a value.
        case readAndWrite = "read and write"
    }

    case anyToken
    case key([UInt8], KeyUse)
    case prefix([UInt8], KeyUse)
    case range(KeyRange, KeyUse)
    /// A read grant for any key with the prefix. The response leaves the other keys out.
    case partOfPrefix([UInt8])
    /// A write grant for any prefix.
    case leases
    case backup
    case admin

    /// The right that the head of a request shows. A transaction also needs ``all(of:)``.
    public init(for request: Request, key: @autoclosure () -> [UInt8]) {
        switch request.action {
        case .delete where request.isHistory, .deleteRange where request.isHistory: self = .admin
        case .read, .lockState: self = .key(key(), .read)
        case .put, .delete:
            self = .key(
                key(), request.precondition.isEmpty && !request.isReadingWrite ? .write : .readAndWrite)
        case .terraform: self = .key(TerraformAddress(key()).affectedKey, .readAndWrite)
        case .lock: self = .key(key(), .readAndWrite)
        case .list: self.init(request.listing?.watchedKeys, .read)
        case .usage: self = .partOfPrefix(request.listing?.prefix ?? [])
        case .deleteRange:
            self.init(request.listing?.watchedKeys, request.isReadingWrite ? .readAndWrite : .write)
        case .watch: self.init(request.watch?.keys, .read)
        case .grant, .lease, .keepAlive, .revoke: self = .leases
        case .backup: self = .backup
        case .leases, .tokens, .changeTokens, .members, .changeMembers, .transfer, .snapshot, .peer,
            .importKeys, .clientUsage, .changeQuota:
            self = .admin
        case .transaction, .status, .metrics, .token, .live, .ready, .openapi, .dashboard, .options, .etcd,
            .revert, .undoCheck, .quotas:
            self = .anyToken
        }
    }

    public init(_ keys: WatchedKeys?, _ use: KeyUse) {
        switch keys ?? .prefix([]) {
        case .key(let key): self = .key(key, use)
        case .prefix(let prefix): self = .prefix(prefix, use)
        case .range(let range): self = .range(range, use)
        }
    }

    /// The rights for the conditions and for both branches.
    public static func all(of transaction: Transaction) -> [Permission] {
        transaction.comparisons.map { comparison in
            comparison.range.map { .range($0, .read) } ?? .key(comparison.key, .read)
        } + (transaction.then + transaction.otherwise).flatMap { all(of: $0, writing: .write) }
    }

    /// A lock needs the right to write the state too, so that a run without it fails before its first change.
    public static func all(of request: TerraformRequest) -> [Permission] {
        [.key(request.stateKey, .readAndWrite)] + all(of: request.transaction)
    }

    private static func all(of step: Transaction.Step, writing use: KeyUse) -> [Permission] {
        switch step {
        case .get(let key): [.key(key, .read)]
        case .put(let key, _, _, _), .update(let key, _, _), .setExpiry(let key, _), .delete(let key):
            [.key(key, use)]
        case .add(let key, _, _): [.key(key, .readAndWrite)]
        case .list(let prefix, _): [.prefix(prefix, .read)]
        case .deleteAll(let prefix): [.prefix(prefix, use)]
        case .deleteRange(let range): [.range(range, use)]
        case .count(let range): [.range(range, .read)]
        case .select(let query): [.range(query.range, .read)]
        case .nested(let transaction): all(of: transaction)
        case .withPrevious(let step): all(of: step, writing: .readAndWrite)
        case .conditional(let key, _, let step): [.key(key, .read)] + all(of: step, writing: use)
        }
    }

    /// The end of a sentence about a token that lacks this right.
    fileprivate var denial: String {
        func quoted(_ key: [UInt8]) -> String { "\"\(String(decoding: key, as: UTF8.self))\"" }
        return switch self {
        case .key(let key, let use): "may not \(use.rawValue) the key \(quoted(key))"
        case .prefix([], let use): "may not \(use.rawValue) all keys: specify a prefix"
        case .prefix(let prefix, let use):
            "may not \(use.rawValue) all keys with the prefix \(quoted(prefix))"
        case .range(_, let use): "may not \(use.rawValue) all keys of this range"
        case .partOfPrefix(let prefix): "may not read any key with the prefix \(quoted(prefix))"
        case .leases: "needs a write grant to use leases"
        case .backup: "is neither an admin token nor a backup token"
        case .admin, .anyToken: "is not an admin token"
        }
    }
}

extension AccessToken {
    public func has(_ permission: Permission) -> Bool {
        switch permission {
        case .anyToken: true
        case .key(let key, let use): allows(use) { $0.contains(key) }
        case .prefix(let prefix, let use): has(.range(KeyRange(prefix: prefix), use))
        case .range(let range, let use): allows(use) { $0.contains(range) }
        case .partOfPrefix(let prefix): !readable.parts(of: KeyRange(prefix: prefix)).isEmpty
        case .leases: !writable.isEmpty
        case .backup: isAdmin || mayBackUp
        case .admin: isAdmin
        }
    }

    /// - Throws: `403` if the token lacks the right.
    public func require(_ permission: Permission) throws(Refusal) {
        if has(permission) { return }
        throw .forbidden("The token \"\(name)\" \(permission.denial). GET /token shows its grants.")
    }

    private func allows(_ use: Permission.KeyUse, _ isCovered: (KeyCoverage) -> Bool) -> Bool {
        (use == .write || isCovered(readable)) && (use == .read || isCovered(writable))
    }
}
