// Leases, locks and elections.
import Foundation
import RastClient
import Testing

@Suite("Leases and locks", .timeLimit(.minutes(5)))
struct LockTests {
    @Test("a renewed lease outlives a younger one, and ends with its closure")
    func renewal() async throws {
        try await withClient { client in
            let lease = try await client.withLease(ttl: outageTime) { lease in
                try await client.put("kept", "", lease: lease)
                let revision = try await client.put("left", "", lease: client.grantLease(ttl: outageTime))
                let next = try await client.watch(prefix: "", from: .after(revision: revision)).first { _ in
                    true
                }
                #expect(next == .expire(key: "left", revision: revision + 1))
                #expect(try await client.get("kept")?.lease == lease)
                return lease
            }
            #expect(try await client.get("kept") == nil)
            await #expect(throws: RastError.leaseLost) { try await client.keepAlive(lease) }
            try await client.revoke(lease)
        }
    }

    @Test("work is cancelled when renewals get no response")
    func unreachable() async throws {
        let isWorking = Recorded<Bool>()
        let server = try ScriptedServer { _, _ in
            isWorking.all.isEmpty ? .response(200, #"{"id":"7"}"#) : .sendAndHang("")
        }
        await #expect(throws: RastError.leaseLost) {
            try await client(of: server.url).withLease(ttl: .seconds(1)) { _ in
                isWorking.add(true)
                try await untilCancelled()
                Issue.record("the work was not cancelled")
            }
        }
    }

    @Test("waiting clients get a lock in order, also if one gives up and one loses its lease")
    func order() async throws {
        try await withClient { client in
            let holders = Recorded<(number: Int, token: UInt64)>()
            try await client.put("lock/a", "held outside the queue")
            var tasks: [Task<Void, any Error>] = []
            for number in 0..<4 {
                tasks.append(
                    Task {
                        try await client.withLock("a", ttl: lastingTTL) {
                            holders.add((number, $0.fencingToken))
                        }
                    })
                try await eventually { try await client.list(prefix: "lock-queue/a/").count == number + 1 }
            }
            await #expect(throws: RastError.lockHeld) {
                try await client.withLock("a", ttl: lastingTTL, wait: .zero) { _ in }
            }
            tasks[1].cancel()
            await #expect(throws: CancellationError.self) { try await tasks.remove(at: 1).value }
            let first = try await client.list(prefix: "lock-queue/a/").min { $0.revision < $1.revision }
            try await client.revoke(#require(first?.lease))
            #expect(holders.all.isEmpty)
            try await client.delete("lock/a")
            for task in tasks { try await task.value }
            #expect(holders.all.map(\.number) == [2, 3, 0])
            #expect(Set(holders.all.map(\.token)).sorted() == holders.all.map(\.token))
            #expect(try await client.list(prefix: "").isEmpty)
        }
    }

    @Test("a deleted key cancels the holder, whose writes are fenced off")
    func loss() async throws {
        try await withClient { client in
            let locks = Recorded<RastLock>()
            await #expect(throws: RastError.lockLost) {
                try await client.withLock("a/1", ttl: lastingTTL) { lock in
                    locks.add(lock)
                    try await client.withLock("a", ttl: lastingTTL, wait: .zero) { _ in }
                    try await client.transaction(if: [lock.isHeld], then: [.delete(lock.key)])
                    try await untilCancelled()
                }
            }
            let late = try await client.withLock("a/1", ttl: lastingTTL) { _ in
                try await client.transaction(if: locks.all.map(\.isHeld), then: [])
            }
            #expect(!late.succeeded)
        }
    }

    @Test("no write takes a held lock off its lease")
    func heldKey() async throws {
        try await withClient { client in
            let codes = try await client.withLock("a", ttl: lastingTTL) { lock in
                let key = lock.key
                try await client.putKeepingTTL(key, "allowed")
                return await [
                    failure { try await client.put(key, "x") },
                    failure { try await client.put(key, "x", ttl: lastingTTL) },
                    failure { try await client.expire(key, after: lastingTTL) },
                    failure { try await client.transaction(if: [], then: [.put(key, "x")]) },
                ]
            }
            #expect(codes == Array(repeating: "lock_held", count: 4))
        }
    }

    @Test("a waiter leaves a silent node long before a quarter of the timeout, to keep its place")
    func silentNode() async throws {
        let polls = Recorded<ContinuousClock.Instant>()
        let server = try ScriptedServer { _, request in
            if request.hasPrefix("GET ") { return .sendAndHang("") }
            guard request.hasPrefix("POST /lock/a?") else { return .response(200, #"{"id":"7"}"#) }
            polls.add(.now)
            return polls.all.count == 1 ? .sendAndHang("") : .response(201, #"{"revision":9}"#)
        }
        try await client(of: server.url).withLock("a", ttl: lastingTTL) { _ in }
        let times = polls.all
        try #require(times.count > 1)
        #expect(times[1] - times[0] < patientTimeout / 4)
    }

    @Test("a name that is empty, or that is the key of another lock, is refused before any request")
    func names() async throws {
        let server = try ScriptedServer(.response(500))
        let client = try client(of: server.url)
        for name in ["", "lock/a", "election/a"] {
            #expect(await failure { try await client.withLock(name) { _ in } } == "invalidArgument")
            let election = await failure { try await client.withLeadership(of: name, value: "") { _ in } }
            #expect(election == "invalidArgument")
        }
        #expect(server.requests.all.isEmpty)
    }

    @Test(
        "any other name becomes the lock's key unchanged", arguments: ["locks/a", "..", "/a//b/", "a b?%é"])
    func unusualName(name: String) async throws {
        try await withClient { client in
            let keys = try await client.withLock(name, ttl: lastingTTL) { _ in
                try await client.list(prefix: "lock/").map(\.key)
            }
            #expect(keys == ["lock/\(name)"])
        }
    }

    @Test("a waiter gives up after its time, which may span several requests")
    func waitLimit() async throws {
        try await withClient { client in
            try await client.withLock("a", ttl: lastingTTL) { _ in
                let start = ContinuousClock.now
                await #expect(throws: RastError.lockHeld) {
                    try await client.withLock("a", ttl: lastingTTL, wait: .seconds(5)) { _ in }
                }
                #expect(.now - start >= .seconds(5))
            }
        }
    }

    @Test("the loss of another lease in the closure is not reported as that of the lock")
    func otherLease() async throws {
        try await withClient { client in
            await #expect(throws: RastError.leaseLost) {
                try await client.withLock("a", ttl: lastingTTL) { _ in
                    try await client.keepAlive(RastLease(id: 99))
                }
            }
        }
    }

    @Test("a client that loses its lease in the queue does not join again after its time")
    func lateRejoin() async throws {
        let server = try ScriptedServer(
            .response(200, #"{"id":"7"}"#), .response(409, #"{"code":"lease_not_found"}"#))
        await #expect(throws: RastError.leaseLost) {
            try await client(of: server.url).withLock("a", wait: .zero) { _ in }
        }
        #expect(server.requests.all.count { $0.hasPrefix("POST /leases?") } == 1)
    }

    @Test("a client in the queue keeps trying during an outage, with the lease that has its place")
    func outage() async throws {
        let server = try ScriptedServer(.response(200, #"{"id":"7"}"#), .overloaded)
        let client = try client(of: server.url, timeout: failoverTimeout)
        let waiting = Task { try await client.withLock("a", ttl: lastingTTL) { _ in } }
        try await eventually { server.requests.all.count { $0.hasPrefix("POST /lock/a?lease=7&") } >= 3 }
        #expect(server.requests.all.count { $0.hasPrefix("POST /leases?") } == 1)
        waiting.cancel()
        await #expect(throws: CancellationError.self) { try await waiting.value }
        #expect(await failure { try await client.withLock("a") { _ in } } == "unavailable")
    }

    @Test("the next candidate leads when the leader resigns")
    func election() async throws {
        try await withClient { client in
            let first = Task {
                try await client.withLeadership(of: "e", value: "a", ttl: lastingTTL) { _ in
                    try await untilCancelled()
                }
            }
            try await eventually { try await client.leader(of: "e") != nil }
            async let token = client.withLeadership(of: "e", value: "b", ttl: lastingTTL) { $0.fencingToken }
            var leaders: [RastEntry?] = []
            for try await leader in try await client.leaders(of: "e").prefix(3) {
                leaders.append(leader)
                first.cancel()
            }
            #expect(leaders.map { $0?.value.text } == ["a", nil, "b"])
            #expect(try await token == leaders[2]?.createdRevision)
        }
    }
}
