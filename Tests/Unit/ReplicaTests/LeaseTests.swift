// Leases that end while a lease with the same id is granted, in all orders of entries.
import RaftCore
import RastKeyValue
import RastReplica
import RastWire
import Testing

extension Member {
    /// A single-member leader that has applied its first entry.
    fileprivate static var leadingAlone: Member {
        var member = Member(1, of: [1])
        member.elect()
        member.advance(10)
        return member
    }

    /// Requests a lease without ending the iteration.
    fileprivate mutating func grant(
        _ lease: UInt64, _ ttl: UInt64, ticket: UInt64, idempotencyKey: String? = nil
    ) {
        replica.grant(
            lease, ttlMilliseconds: ttl, idempotencyKey: idempotencyKey.map(Self.idempotencyKey),
            for: Ticket(ticket), until: later(10_000))
    }

    fileprivate mutating func revoke(_ lease: UInt64, ticket: UInt64, idempotencyKey: String? = nil) {
        replica.revoke(
            lease, idempotencyKey: idempotencyKey.map(Self.idempotencyKey), for: Ticket(ticket),
            until: later(10_000))
    }

    fileprivate mutating func put(_ key: String, under lease: UInt64, ticket: UInt64) {
        let key = Array(key.utf8)
        replica.put(
            key: key.span, value: key.span, contentType: [UInt8]().span, precondition: .none,
            lifetime: .lease(lease), for: Ticket(ticket), until: later(10_000))
    }

    fileprivate mutating func keepAlive(
        _ lease: UInt64, since arrival: Instant, ticket: UInt64
    ) -> KeepAliveResult {
        replica.keepAlive(lease, since: arrival, for: Ticket(ticket), until: later(10_000))
    }

    private static func idempotencyKey(_ key: String) -> IdempotencyKey {
        IdempotencyKey(key: Array(key.utf8), request: .init(high: 1, low: 2))
    }

    /// Completes all disk writes. Entries proposed in one iteration are applied together.
    fileprivate mutating func finishWrites() -> [Effect] {
        var all: [Effect] = []
        while true {
            endIteration()
            let effects = takeEffects()
            if effects.isEmpty { return all }
            for case .persist(let write, _, _, _) in effects { replica.persisted(write) }
            all += effects
        }
    }

    /// Requests these ids, or with nil any id, in one iteration. Returns the granted ids.
    fileprivate mutating func grantTogether(_ leases: [UInt64?]) -> [UInt64] {
        for (ticket, lease) in zip(UInt64(100)..., leases) {
            replica.grant(lease, ttlMilliseconds: 60_000, for: Ticket(ticket), until: later(10_000))
        }
        return finishWrites().compactMap {
            if case .replied(_, .granted(let id, _), _) = $0 { id } else { nil }
        }
    }

    /// The remaining time of a lease in milliseconds.
    fileprivate func left(_ lease: UInt64) -> UInt64? { replica.remainingTimes(lease)?.milliseconds }

    fileprivate var last: UInt64 { replica.raft.log.lastIndex.rawValue }

    /// A lease of 1 s with 10 ms left. From now on, the test completes disk writes.
    fileprivate static func nearEnd(of lease: UInt64) -> Member {
        var member = Member.leadingAlone
        member.grant(lease, 1_000, ticket: 1)
        member.endIteration()
        member.advance(990)
        #expect(member.left(lease) == 10)
        member.hasQuickDisk = false
        return member
    }
}

@Suite("Leases")
struct LeaseTests {
    private func leader(in low: UInt64) -> Member {
        var member = Member(1, of: [1], in: ClusterID(high: 7, low: low))
        member.elect()
        member.advance(10)
        return member
    }

    @Test("generated ids increase, differ between clusters, and stay below 2^53")
    func generatedIDs() {
        var all: [UInt64] = []
        for low in [0, 0x9E37_79B9_7F4A_7C15, UInt64.max - 100_000] {
            var member = leader(in: low)
            let ids = member.grantTogether(Array(repeating: nil, count: 50))
            #expect(ids == ids.sorted())
            all += ids
        }
        #expect(Set(all).count == 150)
        #expect(all.allSatisfy { $0 >= 1 << 52 && $0 < 1 << 53 })
    }

    @Test("a generated id avoids an id that a client has chosen")
    func chosenID() throws {
        var member = leader(in: 9)
        let first = try #require(member.grantTogether([nil]).first)
        // The id that the entry after the next one would generate.
        let chosen = first + 2 * Lease.consecutiveIDsMax
        let ids = member.grantTogether([chosen, nil, nil])
        #expect(ids.first == chosen)
        #expect(Set(ids).count == 3)
    }

    @Test("a lease granted in the batch that ends its predecessor lives for its full time")
    func grantedAtEnd() {
        var member = Member.nearEnd(of: 7)
        // The tick proposes the lease's end, and the grants follow in the same iteration.
        member.replica.tick(member.later(10))
        member.grant(7, 60_000, ticket: 2)
        member.grant(7, 60_000, ticket: 3)
        let effects = member.finishWrites()
        #expect(effects.answers(to: 2) == ["granted"] && effects.answers(to: 3) == ["leaseExists"])
        #expect(member.left(7) == 60_000)
        member.hasQuickDisk = true
        member.advance(59_990)
        member.grant(7, 1_000, ticket: 4)
        member.endIteration()
        #expect(member.takeEffects().answers(to: 4) == ["leaseExists"])
        member.advance(50)
        #expect(member.replica.store.leaseCount == 0)
    }

    @Test("a lease is not expired while a proposed entry revokes it, because its id may be granted again")
    func revokedAtEnd() {
        var member = Member.nearEnd(of: 7)
        member.revoke(7, ticket: 2)
        member.grant(7, 60_000, ticket: 3)
        let last = member.last
        member.advance(100)
        #expect(member.last == last, "no further entry ends it")
        let effects = member.finishWrites()
        #expect(effects.answers(to: 2) == ["revoked"] && effects.answers(to: 3) == ["granted"])
        member.hasQuickDisk = true
        member.advance(10_000)
        #expect(member.left(7) == 50_000)
    }

    @Test("a lease that a proposed entry did not revoke expires as soon as this is known")
    func revokedInVain() {
        var member = Member.leadingAlone
        member.grant(7, 1_000, ticket: 1)
        member.revoke(7, ticket: 2, idempotencyKey: "r")
        member.grant(7, 1_000, ticket: 3)
        member.endIteration()
        member.advance(990)
        member.hasQuickDisk = false
        // A repeated request gets the stored response, and has no effect.
        member.revoke(7, ticket: 4, idempotencyKey: "r")
        member.advance(500)
        #expect(member.replica.store.leaseCount == 1)
        #expect(member.finishWrites().answers(to: 4) == ["replayed"])
        #expect(member.replica.store.leaseCount == 1)
        member.hasQuickDisk = true
        member.advance(30)
        #expect(member.replica.store.leaseCount == 0)
    }

    @Test("a keepalive for an ended lease does not extend the next lease with the same id")
    func keptAliveAtEnd() throws {
        var member = Member.nearEnd(of: 7)
        let arrival = member.later(10)
        member.replica.tick(arrival)
        #expect(member.keepAlive(7, since: arrival, ticket: 2) == .held)
        member.grant(7, 5_000, ticket: 3)
        member.advance(20)
        let effects = member.finishWrites()
        #expect(effects.answers(to: 3) == ["granted"])
        #expect(effects.answers(to: 2) == ["readable"])
        #expect(member.keepAlive(7, since: arrival, ticket: 2) == .absent)
        #expect(member.left(7) == 5_000)
        member.advance(1_000)
        #expect(member.left(7) == 4_000)
        let lease = try #require(member.replica.store.lease(7))
        #expect(member.keepAlive(7, since: member.now, ticket: 4) == .alive(lease))
        #expect(member.left(7) == 5_000)
    }

    @Test("a repeated grant with the same idempotency key does not change the next lease with that id")
    func replayed() {
        var member = Member.leadingAlone
        member.grant(7, 1_000, ticket: 1, idempotencyKey: "g")
        member.endIteration()
        member.advance(1_050)
        #expect(member.replica.store.leaseCount == 0)
        member.grant(7, 5_000, ticket: 2)
        member.endIteration()
        member.advance(2_000)
        member.grant(7, 1_000, ticket: 3, idempotencyKey: "g")
        member.endIteration()
        #expect(member.takeEffects().answers(to: 3) == ["replayed"])
        #expect(member.left(7) == 3_000)
        member.advance(2_990)
        #expect(member.replica.store.leaseCount == 1)
        member.advance(50)
        #expect(member.replica.store.leaseCount == 0)
    }

    @Test("keys belong to the lease that has the id when they are written")
    func keys() {
        var member = Member.leadingAlone
        member.grant(7, 1_000, ticket: 1)
        member.put("old", under: 7, ticket: 1)
        member.endIteration()
        member.advance(990)
        member.hasQuickDisk = false
        member.replica.tick(member.later(10))
        member.put("between", under: 7, ticket: 2)
        let steps = ["between", "more"].map {
            Transaction.Step.put(key: Array($0.utf8), value: [], contentType: [], lifetime: .lease(7))
        }
        let transaction = Transaction(comparisons: [], then: steps, otherwise: [])
        member.replica.transact(transaction, for: Ticket(3), until: member.later(10_000))
        member.grant(7, 5_000, ticket: 4)
        member.put("new", under: 7, ticket: 5)
        let effects = member.finishWrites()
        #expect(effects.answers(to: 2) == ["leaseNotFound"])
        #expect(effects.answers(to: 3) == ["leaseNotFound"])
        #expect(effects.answers(to: 5) == ["written"])
        #expect(member.replica.store.keys(of: 7) == [Array("new".utf8)])
        member.hasQuickDisk = true
        member.advance(4_990)
        #expect(member.replica.store.count == 1)
        member.advance(50)
        #expect(member.replica.store.count == 0 && member.replica.store.leaseCount == 0)
    }

    /// Two leases with 6,000 keys each expire together. The end of one of them is applied.
    private func halfEnded() -> Member {
        var member = Member.leadingAlone
        for lease in [7, 8] as [UInt64] {
            member.grant(lease, 60_000, ticket: 1)
            for part in 0..<6 {
                let steps = (0..<1_000).map {
                    Transaction.Step.put(
                        key: Array("\(lease)/\(part)/\($0)".utf8), value: [], contentType: [],
                        lifetime: .lease(lease))
                }
                let transaction = Transaction(comparisons: [], then: steps, otherwise: [])
                member.replica.transact(transaction, for: Ticket(1), until: member.later(10_000))
            }
        }
        member.endIteration()
        #expect(member.replica.store.count == 12_000)
        member.advance(59_990)
        member.hasQuickDisk = false
        member.replica.tick(member.later(10))
        return member
    }

    @Test("a lease whose keys do not fit into a revision ends with the next one")
    func tooManyKeys() {
        var member = halfEnded()
        member.grant(7, 5_000, ticket: 2)
        member.grant(8, 5_000, ticket: 3)
        let effects = member.finishWrites()
        #expect(effects.answers(to: 2) == ["granted"] && effects.answers(to: 3) == ["leaseExists"])
        #expect(member.replica.store.keys(of: 8).count == 6_000)
        #expect(member.left(7) == 5_000 && member.left(8) == 0)
        member.hasQuickDisk = true
        member.advance(20)
        #expect(member.replica.store.lease(8) == nil && member.replica.store.count == 0)
        #expect(member.left(7) == 4_990)
    }

    @Test("such a lease can be revoked and granted again meanwhile")
    func tooManyKeysRevoked() {
        var member = halfEnded()
        member.revoke(8, ticket: 2)
        member.grant(8, 5_000, ticket: 3)
        let effects = member.finishWrites()
        #expect(effects.answers(to: 2) == ["revoked"] && effects.answers(to: 3) == ["granted"])
        member.hasQuickDisk = true
        member.advance(1_000)
        #expect(member.left(8) == 4_010 && member.replica.store.lease(7) == nil)
    }

    @Test("a new leader may apply its predecessor's lease expiry together with its own grant of that id")
    func changeOfLeader() {
        var member = Member(1, of: [1, 2, 3])
        var block = EntryBlock(first: LogIndex(1))
        block.begin(index: LogIndex(1), term: Term(1))
        Command.appendGrant(7, ttlMilliseconds: 1_000, at: .zero, to: &block.bytes)
        block.end()
        block.begin(index: LogIndex(2), term: Term(1))
        Command.appendExpire([7], at: ClusterTime(milliseconds: 1_000), to: &block.bytes)
        block.end()
        member.request(by: 2, term: 1, append(after: 0, of: 0, [(1, 2)], commit: 1), lines: block.bytes)
        #expect(member.replica.store.leaseCount == 1)
        member.elect()
        member.grant(7, 5_000, ticket: 1)
        member.endIteration()
        member.acknowledge()
        #expect(member.takeEffects().answers(to: 1) == ["granted"])
        #expect(member.left(7) == 5_000)
        for _ in 0..<49 {
            member.advance(100)
            member.acknowledge()
        }
        #expect(member.replica.store.leaseCount == 1 && member.left(7) == 100)
        member.advance(110)
        member.acknowledge()
        #expect(member.replica.store.leaseCount == 0)
    }

    @Test("uncommitted entries of a deposed leader neither end a lease nor grant one")
    func endIsCut() throws {
        var net = TestNetwork(3)
        net.advance(3_000)
        let first = try #require(net.leader)
        net.members[first].grant(7, 1_000, ticket: 1)
        net.advance(950)
        #expect(net.members[first].left(7) != nil)
        // The leader is disconnected for less than the time until it steps down.
        net.isDown = Set(net.members.indices.filter { $0 != first })
        let last = net.members[first].last
        net.advance(100)
        #expect(net.members[first].last == last + 1)
        net.members[first].grant(7, 60_000, ticket: 2)
        net.isDown = [first]
        var next: Int?
        for _ in 0..<1_000 where next == nil {
            net.advance(10)
            next = net.leader.flatMap { net.members[$0].left(7) == nil ? nil : $0 }
        }
        let leader = try #require(next)
        net.isDown = []
        net.advance(900)
        #expect(net.members[leader].left(7) != nil, "its time has restarted")
        net.advance(500)
        for member in net.members {
            #expect(member.replica.store.leaseCount == 0 && member.last == net.members[leader].last)
        }
    }
}

@Suite("Leases of an earlier leader")
struct InheritedLeaseTests {
    /// A new leader with leases 1 to `count` of 5 s each.
    private func leader(count: UInt64, perIteration: Int) -> Member {
        var store = Store()
        for id in 1...count {
            var command: [UInt8] = []
            Command.appendGrant(id, ttlMilliseconds: 5_000, at: .zero, to: &command)
            _ = store.apply(command.span, index: id)
        }
        var member = Member(1, of: [1], runs: [Message.Run(term: Term(1), count: count)], store: store) {
            $0.leasesPerIteration = perIteration
        }
        while member.left(1) == nil { member.advance(10) }
        return member
    }

    @Test("they are loaded over several iterations, and meanwhile can be renewed, revoked and granted again")
    func loading() {
        var member = leader(count: 100, perIteration: 1)
        #expect(member.left(100) == 5_000 && member.left(101) == nil)
        member.advance(500)
        #expect(member.replica.hasUpkeep && member.left(100) == 4_500)
        #expect(member.keepAlive(99, since: member.now, ticket: 1) != .absent)
        member.revoke(98, ticket: 2)
        member.grant(98, 9_000, ticket: 3)
        member.endIteration()
        member.advance(4_490)
        #expect(!member.replica.hasUpkeep && member.replica.store.leaseCount == 100)
        member.advance(10)
        #expect(member.replica.store.leaseCount == 2 && member.left(99) == 500 && member.left(98) == 4_500)
    }

    @Test("an iteration checks a limited number of leases, and asks for the next one at once")
    func together() {
        var member = leader(count: 5_000, perIteration: 5_000)
        member.jump(1_000)
        for lease: UInt64 in 2...5_000 { _ = member.keepAlive(lease, since: member.now, ticket: 1) }
        member.jump(3_960)
        #expect(member.replica.hasUpkeep, "renewed leases are still being queued again")
        member.advance(30)
        #expect(!member.replica.hasUpkeep && member.replica.store.leaseCount == 4_999)
        member.jump(1_000)
        #expect(member.replica.hasUpkeep && member.replica.store.leaseCount == 999)
    }
}
