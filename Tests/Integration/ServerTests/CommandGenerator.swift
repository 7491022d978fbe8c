// Random commands of every kind, as in the log of a busy cluster. The same seed gives the same commands.
import RaftCore
import RastKeyValue
import RastWire

/// Generates commands from a seed.
///
/// A new kind of command, operation or lifetime does not compile until it is generated here, too: no `switch`
/// over them has a `default:`.
struct CommandGenerator: RandomNumberGenerator {
    private var random: SplitMix64
    private var time: UInt64 = 0
    private let valueBytesMax: Int
    /// Earlier writes with an idempotency key. Repeated, each gets the kept response.
    private(set) var named: [[UInt8]] = []

    /// - Parameters:
    ///   - seed: the source of all random numbers.
    ///   - valueBytesMax: the largest value.
    init(seed: UInt64, valueBytesMax: Int) {
        random = SplitMix64(seed: seed)
        self.valueBytesMax = valueBytesMax
    }

    mutating func next() -> UInt64 { random.next() }
    mutating func below(_ bound: Int) -> Int { random.below(bound) }
    private mutating func happens(_ percent: Int) -> Bool { below(100) < percent }
    private mutating func one<Element>(of elements: [Element]) -> Element { elements[below(elements.count)] }

    /// The next command for a store that has applied all before it.
    mutating func command(for store: Store) -> [UInt8] {
        // A client without a response repeats its write.
        if !named.isEmpty, happens(4) { return one(of: Array(named.suffix(20))) }
        // Rarely, so much time passes that kept responses expire.
        time += happens(1) ? IdempotencyKey.storedMilliseconds : UInt64(below(400))
        let at = ClusterTime(milliseconds: max(time, store.clusterTime.milliseconds))
        // Half of the commands are puts, since others need keys to work on.
        return command(happens(50) ? .put : one(of: Command.Kind.allCases), for: store, at: at)
    }

    private mutating func command(_ kind: Command.Kind, for store: Store, at: ClusterTime) -> [UInt8] {
        var out: [UInt8] = []
        let idempotencyKey = happens(20) ? name() : nil
        switch kind {
        case .none: Command.appendNone(at: at, to: &out)
        case .members:
            let voters = (1...UInt64(1 + below(5))).map { NodeID($0) }
            var members = Membership(voters: voters)
            if happens(50) { members.roster.format = FormatVersion(3) }
            MembershipCommand.append(members, atMilliseconds: at.milliseconds, to: &out)
        case .put:
            let (key, value, type) = (key(), value(), contentType())
            Command.appendPut(
                key: key.span, value: value.span, contentType: type.span, precondition: precondition(store),
                lifetime: lifetime(store), idempotencyKey: idempotencyKey, at: at, to: &out)
        case .delete:
            let key = key()
            Command.appendDelete(
                key: key.span, precondition: precondition(store), idempotencyKey: idempotencyKey, at: at,
                to: &out)
        case .deleteRange:
            Command.appendDelete(
                range: KeyRange(prefix: key()), idempotencyKey: idempotencyKey, at: at, to: &out)
        case .transaction:
            Command.append(transaction(store), idempotencyKey: idempotencyKey, at: at, to: &out)
        case .grant:
            Command.appendGrant(
                happens(50) ? lease(store) : nil, ttlMilliseconds: UInt64(1_000 + below(60_000)),
                idempotencyKey: idempotencyKey,
                at: at, to: &out)
        case .revoke: Command.appendRevoke(lease(store), idempotencyKey: idempotencyKey, at: at, to: &out)
        case .revokeWithin:
            let prefixes: [[UInt8]] = below(2) == 0 ? [[0xFF]] : [[0xFF], []]
            Command.appendRevoke(
                lease(store), within: prefixes, idempotencyKey: idempotencyKey, at: at, to: &out)
        case .expire:
            Command.appendExpire((0..<below(3)).map { _ in lease(store) }, at: at, to: &out)
        case .compact:
            Command.appendCompact(
                before: Revision(UInt64(below(Int(store.revision.rawValue)))), at: at, to: &out)
        case .expireReplies: Command.appendExpireReplies(at: at, to: &out)
        case .createToken:
            let (number, origin) = (UInt8(below(9)), one(of: [AccessToken.Origin.created, .imported]))
            let token = AccessToken(
                name: "t\"\(below(9))", hash: Array(repeating: number, count: 32),
                certificate: happens(20) ? "c" : nil,
                grants: [Grant(prefix: [0x0A], mayRead: true, mayWrite: false, isExact: happens(50))],
                origin: origin)
            Command.appendCreate(token, at: at, to: &out)
        case .quota: Command.appendQuota(key(), bytes: happens(70) ? below(9_999) : nil, at: at, to: &out)
        case .updateToken:
            var update = TokenUpdate()
            (update.name, update.mayBackUp) = ("t\"\(below(9))", happens(50))
            let grant = Grant(prefix: [0x0A], mayRead: false, mayWrite: true, isExact: happens(50))
            if happens(30) { update.addedGrants = [grant] }
            if happens(30) { update.removedGrants = [grant] }
            Command.append(update, at: at, to: &out)
        case .revokeFileToken:
            let token = AccessToken(
                name: "t\"\(below(9))", hash: Array(repeating: UInt8(below(12)), count: 32))
            Command.appendRevoke(fileToken: token, at: at, to: &out)
        case .revokeToken: Command.appendRevoke(token: Array("t\"\(below(9))".utf8), at: at, to: &out)
        case .revert, .forget:
            let past = Revision(UInt64(1 + below(Int(store.revision.rawValue))))
            let range = happens(50) ? KeyRange.all : KeyRange(start: [UInt8(below(128))])
            if kind == .forget {
                Command.appendForget(range, through: past, at: at, to: &out)
            } else {
                Command.appendRevert(
                    range, to: .revision(past), idempotencyKey: idempotencyKey, at: at, to: &out)
            }
        case .undo:
            let past = (0...below(3)).map { _ in max(1, Int(store.revision.rawValue) - below(8)) }
            let undo = Undo(past.map { Revision(UInt64($0)) })
            Command.append(undo, idempotencyKey: idempotencyKey, at: at, to: &out)
        case .importKeys: Command.append(keyImport(store), at: at, to: &out)
        case .settings:
            let limits = Store.HistoryLimits(historyEvents: 1 + below(300), historyBytes: 1 + below(200_000))
            Command.append(limits, at: at, to: &out)
        }
        if store.tokens != nil, happens(95) {
            let command = exchange(&out, with: [])
            out.append(commandBy: Author(fingerprint: 1, isFromFile: true)) { $0 += command }
        }
        if store.history.previousFloor != nil, happens(5) {
            let command = exchange(&out, with: [])
            let (time, budget) = (UInt64(below(1 << 30)) << 11, one(of: [0, 3_000, 50_000, 1 << 24]))
            LeaderClock(wallClockMilliseconds: time, at: at, versionBytesMax: budget).appendOpening(to: &out)
            out += command + "}".utf8
        }
        switch kind {
        case .put, .delete, .deleteRange, .transaction, .grant, .revoke, .revokeWithin, .revert, .undo:
            if idempotencyKey != nil { named.append(out) }
        case .none, .members, .expire, .settings, .compact, .expireReplies, .createToken, .revokeToken,
            .forget, .importKeys, .updateToken, .quota, .revokeFileToken:
            break
        }
        return out
    }

    // Parts of commands ------------------------------------------------------------------------------------

    /// Most have a false condition, because each one that is applied ends the history.
    private mutating func keyImport(_ store: Store) -> KeyImport {
        let after = Revision(store.revision.rawValue + 1 + UInt64(below(9)))
        let numbers = KeyImport.SourceNumbers(createdRevision: Revision(2), revision: after, version: 2)
        let keys = (0..<below(4)).map { _ in
            KeyImport.CopiedKey(
                key() + Array(repeating: 0xFF, count: happens(20) ? 4_000 : 0),
                value: happens(80) ? value() : nil,
                lease: happens(20) ? lease(store) : 0, numbers: happens(80) ? numbers : nil)
        }
        return KeyImport(after: after, condition: happens(20) ? store.revision : after, keys: keys)
    }

    private mutating func name() -> IdempotencyKey {
        let key = Array("write \(below(100))".utf8)
        return IdempotencyKey(
            key: key, request: IdempotencyKey.Fingerprint(high: next(), low: UInt64(below(3))))
    }

    private mutating func key() -> [UInt8] {
        Array((one(of: ["", "a/", "b/\"\n", "é"]) + "\(below(30))").utf8)
    }

    private mutating func value() -> [UInt8] {
        let count = happens(10) ? below(valueBytesMax + 1) : below(20)
        let isText = happens(70)
        return (0..<count).map { _ in isText ? 0x20 + UInt8(below(0x5F)) : UInt8(below(256)) }
    }

    private mutating func contentType() -> [UInt8] {
        Array(one(of: ["", "text/plain", "text/plain; a=\"b\""]).utf8)
    }

    /// A key, which mostly exists.
    private mutating func lease(_ store: Store) -> UInt64 {
        var ids: [UInt64] = []
        store.forEachLease { lease in
            ids.append(lease.id)
            return true
        }
        return ids.isEmpty || happens(20) ? one(of: [1, 2, 3, Lease.idMax, .max]) : one(of: ids)
    }

    private mutating func precondition(_ store: Store) -> Precondition {
        let revision = Revision(store.revision.rawValue - min(store.revision.rawValue - 1, UInt64(below(9))))
        let tags: [Precondition.Tags] = [
            .absent, .absent, .absent, .absent, .absent, .any, .one(revision),
            .list([revision, Revision(2)]),
        ]
        return Precondition(ifMatch: one(of: tags), ifNoneMatch: one(of: tags))
    }

    private mutating func lifetime(_ store: Store) -> Lifetime {
        var lifetime = Lifetime.unbounded
        for _ in 0..<below(5) {
            // Each kind follows another one.
            switch lifetime {
            case .unbounded: lifetime = .lease(lease(store))
            case .lease: lifetime = .ttl(milliseconds: UInt64(1_000 + below(20_000)))
            case .ttl, .kept: lifetime = .unbounded
            }
        }
        return lifetime
    }

    private mutating func transaction(_ store: Store) -> Transaction {
        func steps(_ generator: inout Self) -> [Transaction.Step] {
            var steps: [Transaction.Step] = []
            for _ in 0..<generator.below(6) {
                steps.append(generator.step(store))
                // A transaction cannot write a key twice.
                if Transaction.conflict(in: steps) != nil { steps.removeLast() }
            }
            return steps
        }
        return Transaction(
            comparisons: (0..<below(3)).map { _ in comparison(store) }, then: steps(&self),
            otherwise: steps(&self))
    }

    private mutating func step(_ store: Store) -> Transaction.Step {
        switch one(of: Transaction.OperationPosition.Kind.allCases) {
        case .add: .withPrevious(.add(key: Array("n\(below(3))".utf8), amount: -7, lifetime: lifetime(store)))
        case .setExpiry: .setExpiry(key: key(), lifetime(store))
        case .count: .count(KeyRange(prefix: key()))
        case .put where happens(20): .update(key: key() + [0xFF], value: value(), lifetime: lifetime(store))
        case .put where happens(20): .put(key: key(), value: value(), contentType: [], lifetime: .kept)
        case .put:
            .put(key: key(), value: value(), contentType: contentType(), lifetime: lifetime(store))
        case .get: .get(key: key())
        case .list: .list(prefix: Array(key().prefix(2)), limit: 1 + below(5))
        case .delete: .delete(key: key())
        case .deleteAll: .deleteAll(prefix: key())
        }
    }

    private mutating func comparison(_ store: Store) -> Comparison {
        switch below(4) {
        case 0: Comparison(key: key(), .exists(happens(70)))
        case 2: Comparison(key: Array("n\(below(3))".utf8), .counter([Comparison.Bound(.gt, -20)]))
        case 1: Comparison(key: key(), .value([Comparison.Bound(.ge, [UInt8(below(0x40))])]))
        default: Comparison(key: key(), .number(.version, [Comparison.Bound(.le, UInt64(below(5)))]))
        }
    }
}
