// POST /lock and POST /election on a node in memory (http-api.md §4).
import RaftCore
import RastFrontend
import RastKeyValue
import RastLocalNode
import RastLoop
import RastReplica
import RastService
import TestSupport
import Testing

@Suite("Locks in one request")
struct LockRouteTests {
    private let node: LocalNode

    init() throws {
        var settings = FrontendSettings(node: NodeID(1))
        settings.access.isAudited = true
        node = try LocalNode.leader(settings)
    }

    private var store: Store { node.service.replica.store }
    private var entries: UInt64 { node.service.replica.raft.log.lastIndex.rawValue }

    /// Returns the lease.
    @discardableResult
    private func hold(_ target: String = "/lock/a?ttl=1h&wait=1s") throws -> String {
        try node.ask("POST \(target)", "first").lockLease
    }

    private func waiter(_ query: String = "wait=5m", value: String = "") throws -> LocalClient {
        let client = LocalClient(node)
        client.send("POST /lock/a?\(query)", value)
        try #require(try client.response() == nil)
        return client
    }

    private func grant(_ id: Int, as token: String = "") throws {
        try #require(try node.ask("POST /leases", #"{"ttl":"1h","id":"\#(id)"}"#, as: token).status == 201)
    }

    private func release(_ lease: String) throws {
        try #require(try node.ask("DELETE /leases/\(lease)").status == 200)
    }

    @Test("a free lock gets the value, the type and a lease of 10 s", arguments: ["lock", "election"])
    func free(kind: String) throws {
        let type = "text/plain; process=7; host=a"
        let response = try node.ask("POST /\(kind)/a%20b/c?wait=1ms", "me", as: "Content-Type: \(type)\r\n")
        let lease = try response.lockLease
        #expect(
            response.text == #"{"key":"\#(kind)/a b/c","revision":2,"lease":"\#(lease)","ttl":10}"# + "\n")
        let key = try node.ask("GET /kv/\(kind)/a%20b/c")
        #expect(key.text == "me")
        #expect(key.field("content-type") == type)
        let line = try #require(node.host.logged.first { $0.contains(#""method":"POST""#) })
        #expect(line.contains(#""revision":2"#))
        #expect(line.contains(#""key":"\#(kind)/a b/c","access":"read and write","lease":"\#(lease)""#))
        #expect(try node.ask("GET /metrics").text.contains(#"route="/\#(kind)/{name}""#))
    }

    @Test(
        "invalid requests are refused, and write nothing",
        arguments: [
            ("/lock/", "", "bad_key"), ("/lock/a?ttl=999ms", "", "bad_request"),
            ("/lock/a?ttl=25h", "", "bad_request"), ("/lock/a?ttl=keep", "", "bad_request"),
            ("/lock/a?wait=11m", "", "bad_request"), ("/lock/a?ttl=5s&lease=7", "", "bad_request"),
            ("/lock/a?wait=1s&after=1", "", "unknown_parameter"), ("/lock/a?lease=7", "", "lease_not_found"),
            ("/lock/lock/a", "", "bad_key"), ("/election/election/a", "", "bad_key"),
            ("/lock/election/a", "", "bad_key"), ("/election/lock/a", "", "bad_key"),
            ("/lock/a", "Idempotency-Key: k\r\n", "bad_request"),
            ("/lock/a", "If-None-Match: *\r\n", "bad_request"),
            ("/lock/" + String(repeating: "n", count: 994), "", "bad_key"),
        ])
    func invalid(target: String, field: String, code: String) throws {
        let before = entries
        #expect(try node.ask("POST \(target)", "", as: field).text.contains(#""code":"\#(code)""#))
        #expect(entries == before)
    }

    @Test(
        "a TTL in the body is refused, unless the URL has one",
        arguments: [#"{"ttl":"30m"}"#, #"{"by":{"ttl":1}, "ttl":30}"#, "ttl=30m"])
    func ttlInBody(body: String) throws {
        #expect(try node.ask("POST /lock/a", body).text.contains("?ttl=30m"))
        #expect(try node.ask("POST /lock/a?ttl=30m", body).status == 201)
        #expect(try node.ask("POST /lock/b", #"{"by":{"ttl":1}}"#).status == 201)
    }

    @Test("the longest name works with the longest lease id, and without a body")
    func longestName() throws {
        try grant(.max)
        let name = String(repeating: "n", count: 993)
        let lease = try hold("/lock/\(name)")
        let client = LocalClient(node)
        client.send("POST /lock/\(name)?wait=1s&lease=\(Int.max)")
        #expect(try node.ask("GET /kv/lock-queue/\(name)/\(Int.max)").status == 200)
        try release(lease)
        #expect(try client.response()?.status == 201)
    }

    @Test("a request without wait names the holder, does not overtake a waiter, and writes nothing")
    func once() throws {
        let lease = try hold()
        try grant(900)
        #expect(try node.ask("PUT /kv/lock-queue/a/900?lease=900", "").status == 201)
        let before = entries
        let refusal = try node.ask("POST /lock/a", "")
        #expect(refusal.status == 409)
        #expect(refusal.text.contains(#""code":"lock_held","holder":{"key":"lock/a","value":"first""#))
        #expect(refusal.text.contains("DELETE /leases/\(lease)."))
        #expect(entries == before)
        try release(lease)
        let reserved = try node.ask("POST /lock/a", "").text
        #expect(reserved.contains(#"/leases/900.","code":"lock_held","waiter":{"key":"lock-queue/a/900""#))
        #expect(try node.ask("POST /lock/a?lease=900", "").status == 201)
    }

    @Test("the queue of a nested name does not block a lock")
    func nested() throws {
        try grant(900)
        try node.ask("PUT /kv/lock-queue/a/1/900?lease=900", "")
        #expect(try node.ask("POST /lock/a", "").status == 201)
    }

    @Test("waiters get the lock in arrival order, not in that of their leases, for four entries each")
    func order() throws {
        var lease = try hold()
        let before = entries
        let ids = [905, 90_001, 903, 1_000, 904]
        for id in ids { try grant(id) }
        var waiters = try ids.map { try waiter("wait=5m&lease=\($0)") } + (0..<5).map { _ in try waiter() }
        while !waiters.isEmpty {
            try release(lease)
            lease = try #require(try waiters.removeFirst().response()).lockLease
            #expect(try waiters.allSatisfy { try $0.response() == nil })
        }
        #expect(entries - before == 4 * 10)
    }

    @Test("a long TTL waits with a lease of 10 s, and costs six entries")
    func longTTL() throws {
        let lease = try hold()
        let before = entries
        let client = try waiter("wait=5m&ttl=2h")
        let waiting = try #require(try node.ask("GET /lock/a").text.matches(of: /"lease":"(\d+)"/).last).1
        #expect(try node.ask("GET /leases/\(waiting)").text.contains(#""ttl":10,"#))
        try release(lease)
        let next = try #require(try client.response()).lockLease
        #expect(try node.ask("GET /leases/\(next)").text.contains(#""ttl":7200,"remaining":7200,"#))
        #expect(store.leaseCount == 1)
        #expect(entries - before == 6)
    }

    @Test("only the first in line gets its long lease early, so that a handover takes no grant")
    func earlyGrant() throws {
        let lease = try hold()
        let (first, second) = try (waiter("wait=5m&ttl=11s"), waiter("wait=5m&ttl=1h"))
        var granted: [UInt64: String] = [:]
        store.forEachLease {
            granted[$0.ttlMilliseconds] = "\($0.id)"
            return true
        }
        #expect(store.leaseCount == 4)
        let before = entries
        node.wait(for: .milliseconds(32_500), step: .milliseconds(500))
        #expect(entries == before)
        try release(lease)
        let next = try #require(try first.response()).lockLease
        #expect(next == granted[11_000])
        #expect(try node.ask("GET /leases/\(next)").text.contains(#""remaining":11,"#))
        #expect(store.leaseCount == 3)
        second.close()
        #expect(store.leaseCount == 1)
    }

    @Test("a waiter whose long lease is revoked keeps its place", arguments: [0, 5_000] as [UInt64])
    func earlyGrantRevoked(milliseconds: UInt64) throws {
        let lease = try hold()
        let (first, second) = try (waiter("wait=5m&ttl=11s"), waiter())
        var granted = ""
        store.forEachLease {
            if $0.ttlMilliseconds == 11_000 { granted = "\($0.id)" }
            return true
        }
        try release(granted)
        node.wait(for: .milliseconds(milliseconds), step: .milliseconds(500))
        try release(lease)
        #expect(try first.response()?.status == 201)
        #expect(try second.response() == nil)
    }

    @Test(
        "deleting the key of a holder that has waited frees the lock",
        arguments: ["ttl=9s", "ttl=1h", "lease=900"])
    func deletedKey(lifetime: String) throws {
        try grant(900)
        let lease = try hold()
        let (first, second) = try (waiter("wait=5m&\(lifetime)"), waiter())
        try release(lease)
        try #require(try first.response()?.status == 201)
        try node.ask("DELETE /kv/lock/a")
        #expect(try second.response()?.status == 201)
    }

    @Test("GET shows the holder with its remaining time, and the waiters in order")
    func state() throws {
        #expect(try node.ask("GET /lock/a").text == #"{"holder":null,"waiters":[]}"# + "\n")
        for id in [7, 900, 80] { try grant(id) }
        try hold("/lock/a?lease=7")
        try node.ask("PUT /kv/lock/a?lease=7", "rewritten")
        let waiters = try [waiter("wait=5m&lease=900", value: "b"), waiter("wait=5m&lease=80", value: "c")]
        node.wait(for: .milliseconds(2_000))
        let text = try node.ask("GET /lock/a").text
        #expect(text.matches(of: /"value":"(\w+)"/).map(\.1) == ["rewritten", "b", "c"])
        #expect(text.contains(/"lease":"7","ttl":359[78][.\d]*,"revision":2\}/))
        #expect(try waiters.allSatisfy { try $0.response() == nil })
    }

    @Test("a waiter keeps its place for longer than its TTL, and then gets the full TTL")
    func longWait() throws {
        let lease = try hold()
        let (first, second) = try (waiter("wait=5m&ttl=9s"), waiter("wait=5m&ttl=1h"))
        node.wait(for: .milliseconds(92_500), step: .milliseconds(500))
        try release(lease)
        let next = try #require(try first.response()).lockLease
        #expect(try node.ask("GET /leases/\(next)").text.contains(#""remaining":9,"#))
        #expect(try second.response() == nil)
    }

    @Test("a waiter whose predecessor leaves still waits for the holder")
    func predecessorLeaves() throws {
        let lease = try hold()
        let (first, second) = try (waiter(), waiter())
        first.close()
        #expect(store.leaseCount == 2)
        #expect(try second.response() == nil)
        try release(lease)
        #expect(try second.response()?.status == 201)
    }

    @Test("a waiter also waits for a key that was written without the queue")
    func plainHolder() throws {
        try node.ask("PUT /kv/lock/a", "old")
        let client = try waiter()
        try node.ask("PUT /kv/lock/a", "new")
        #expect(try client.response() == nil)
        try node.ask("DELETE /kv/lock/a")
        #expect(try client.response()?.status == 201)
    }

    @Test("at the end of the wait, the node's lease is revoked, and the client's lease keeps its place")
    func timeout() throws {
        let lease = try hold()
        try grant(900)
        let clients = try ["ttl=1h", "ttl=10s", "lease=900"].map { try waiter("wait=2s&\($0)") }
        node.wait(for: .milliseconds(2_100))
        #expect(try clients.map { try $0.response()?.status } == [409, 409, 409])
        #expect(store.leaseCount == 2)
        let later = try waiter()
        try release(lease)
        let acquired = try node.ask("POST /lock/a?wait=1s&lease=900", "mine")
        #expect(acquired.status == 201)
        #expect(try node.ask("POST /lock/a?lease=900", "other").text == acquired.text)
        #expect(try later.response() == nil)
    }

    @Test("a place ends 10 s after its last request, although its lease lives", arguments: ["5s", "1h"])
    func silentWaiter(ttl: String) throws {
        let lease = try hold()
        try node.ask("POST /leases", #"{"ttl":"\#(ttl)","id":"900"}"#)
        try waiter("wait=5m&lease=900").close()
        try release(lease)
        var statuses: [Int] = []
        for _ in 0..<11 {
            try #require(try node.ask("POST /leases/900/keepalive", "").status == 200)
            node.wait(for: .milliseconds(1_000))
            statuses.append(try node.ask("POST /lock/a", "").status)
        }
        #expect(statuses.prefix(9).allSatisfy { $0 == 409 })
        #expect(statuses.contains(201))
    }

    @Test(
        "a waiter that asks again within 10 s keeps its position, and writes only after a long pause",
        arguments: [(3_000, false), (9_000, true)] as [(UInt64, Bool)], ["wait=1ms&", ""])
    func pollingWaiter(pause: (milliseconds: UInt64, writes: Bool), wait: String) throws {
        let lease = try hold()
        try grant(900)
        try waiter("wait=5m&lease=900").close()
        let later = try waiter()
        let before = store.revision
        for _ in 0..<4 {
            node.wait(for: .milliseconds(pause.milliseconds))
            let poll = LocalClient(node)
            poll.send("POST /lock/a?\(wait)lease=900", "")
            node.wait(for: .milliseconds(50))
            #expect(try poll.response()?.status == 409)
        }
        #expect((store.revision > before) == pause.writes)
        #expect(try node.ask("GET /kv/lock-queue/a/900").field("rast-lease") == "900")
        try release(lease)
        #expect(try later.response() == nil)
        #expect(try node.ask("POST /lock/a?lease=900", "").status == 201)
    }

    @Test("the places of many silent waiters end together, and other keys in the folder stay")
    func manySilentWaiters() throws {
        try grant(900)
        let keys = (0..<600).map { "election-queue/\($0)/900" } + ["lock-queue/a/900", "lock-queue/a/job"]
        let puts = keys.map { #"{"put":{"key":"\#($0)","value":"","lease":"900"}}"# }
        try node.ask("POST /txn", #"{"then":[\#(puts.joined(separator: ","))]}"#)
        try #require(store.lease(900)?.keyCount == keys.count)
        node.wait(for: .milliseconds(12_000))
        #expect(store.count(in: .all) == 1)
        #expect(store.lease(900)?.keyCount == 1)
    }

    @Test("in format 10, a silent place stays, and a put takes a lock off its lease")
    func olderFormat() throws {
        let old = try LocalNode { $0.heldFormat = FormatVersion(10) }
        old.wait(for: .milliseconds(3_000))
        try old.ask("POST /leases", #"{"ttl":"1h","id":"900"}"#)
        for key in ["lock/a", "lock-queue/a/900"] { try old.ask("PUT /kv/\(key)?lease=900", "") }
        old.wait(for: .milliseconds(12_000))
        #expect(try old.ask("GET /kv/lock-queue/a/900").status == 200)
        #expect(try old.ask("PUT /kv/lock/a", "").status == 200)
    }

    @Test("only the complete write of rast lock --hold gives a held lock a TTL")
    func holdWrite() throws {
        try hold()
        let (type, condition) = ("Content-Type: text/plain; host=a\r\n", "If-Match: \"2\"\r\n")
        let attempts = [
            ("?ttl=1h", "first", type), ("?ttl=1h", "first", condition), ("", "first", type + condition),
            ("?ttl=1h", "other", type + condition), ("?ttl=1h", "first", type + condition),
        ]
        let statuses = try attempts.map { try node.ask("PUT /kv/lock/a\($0)", $1, as: $2).status }
        #expect(statuses == [409, 409, 409, 409, 200])
    }

    @Test("the key of rast lock --hold can get another TTL, but cannot become permanent")
    func heldByTTL() throws {
        try hold()
        let fields = "Content-Type: text/plain; host=a\r\nIf-Match: \"2\"\r\n"
        try #require(try node.ask("PUT /kv/lock/a?ttl=10m", "first", as: fields).status == 200)
        #expect(try node.ask("PUT /kv/lock/a", "x").status == 409)
        #expect(try node.ask("POST /kv/lock/a?ttl=none", "").status == 409)
        #expect(try node.ask("POST /txn", #"{"then":[{"put":{"key":"lock/a","value":"x"}}]}"#).status == 409)
        #expect(try node.ask("POST /kv/lock/a?ttl=1m", "").status == 200)
    }

    @Test("a place cannot become permanent, but another key in its folder can", arguments: [0, 5_000])
    func permanentPlace(silence: Int) throws {
        try grant(900)
        for name in ["900", "job"] { try node.ask("PUT /kv/lock-queue/a/\(name)?lease=900", "") }
        node.wait(for: .milliseconds(UInt64(silence)))
        #expect(try node.ask("POST /kv/lock-queue/a/900?ttl=none", "").status == 409)
        #expect(try node.ask("PUT /kv/lock-queue/a/900", "").status == 409)
        #expect(try node.ask("POST /kv/lock-queue/a/job?ttl=none", "").status == 200)
    }

    @Test("revoking a lease also ends its overdue place, but no other key with a TTL")
    func revokedOverduePlace() throws {
        let lease = try hold()
        try grant(900)
        try waiter("wait=5m&lease=900").close()
        try release(lease)
        node.wait(for: .milliseconds(5_000))
        let place = try node.ask("GET /kv/lock-queue/a/900")
        try #require(place.status == 200)
        try #require(place.field("rast-lease") == nil)
        for name in ["job", "job", "901"] { try node.ask("PUT /kv/lock-queue/b/\(name)?ttl=5s", "") }
        try release("900")
        node.wait(for: .milliseconds(500))
        #expect(try node.ask("POST /lock/a", "").status == 201)
        for name in ["job", "901"] { #expect(try node.ask("GET /kv/lock-queue/b/\(name)").status == 200) }
    }

    @Test("revoking the client's lease ends its wait, and the node replaces a lease of its own")
    func revoked() throws {
        let lease = try hold()
        try grant(900)
        let (own, managed) = try (waiter("wait=5m&lease=900"), waiter())
        try release("900")
        #expect(try own.response()?.text.contains("lease_not_found") == true)
        var granted = ""
        store.forEachLease {
            if "\($0.id)" != lease { granted = "\($0.id)" }
            return true
        }
        try release(granted)
        try release(lease)
        #expect(try #require(try managed.response()).lockLease != granted)
    }

    @Test(
        "a client that leaves during any step leaves no lease behind", arguments: 0..<9,
        [(false, false), (false, true), (true, false), (true, true)])
    func disconnect(iterations: Int, situation: (isHeld: Bool, isReset: Bool)) throws {
        let isHeld = situation.isHeld
        if isHeld { try hold() }
        let client = LocalClient(node)
        client.pipe.unread += "POST /lock/a?wait=5m&ttl=1h HTTP/1.1\r\nHost: a\r\n\r\n".utf8
        node.notify(of: client.pipe)
        for _ in 0..<iterations where client.pipe.written.isEmpty { node.finishIteration() }
        let isAnswered = !client.pipe.written.isEmpty
        if situation.isReset {
            let reset = TransportEvent(isReadable: true, isWritable: true, isEnding: true, isHungUp: true)
            node.frontend.take(reset, of: try #require(client.pipe.token))
        }
        client.close()
        #expect(store.leaseCount == (isHeld || isAnswered ? 1 : 0))
    }

    @Test(
        "a client that may only have finished sending gets the lock for at most 10 s, or is told why not",
        arguments: [("ttl=10s", 201), ("ttl=11s", 400), ("wait=1m", 400)])
    func halfClosed(query: String, status: Int) throws {
        let client = LocalClient(node)
        client.pipe.hasClientEnded = true
        client.send("POST /lock/a?\(query)", "me")
        #expect(try client.response()?.status == status)
        #expect(store.leaseCount == (status == 201 ? 1 : 0))
    }

    @Test("waiters share a connection of HTTP/2, and a reset stream leaves the queue")
    func http2() throws {
        let lease = try hold()
        let connection = LocalHTTP2(node)
        let streams = (0..<2).map { connection.ask("POST", "/lock/a?wait=5m", "\($0)") }
        connection.client.cancel(streams[0])
        connection.run()
        try release(lease)
        connection.run()
        #expect(streams[1].status == 201)
        #expect(store.leaseCount == 1)
    }

    @Test("a node that shuts down sends its waiters away, and revokes their leases")
    func shutdown() throws {
        try hold()
        let client = try waiter()
        var shutdown = Shutdown(electionTimeout: .milliseconds(500))
        shutdown.request(
            signal: 15, drainTime: .milliseconds(0), quorumWait: .milliseconds(0), &node.frontend,
            &node.service)
        shutdown.proceed(&node.frontend, &node.service, .init(acceptedAt: 0))
        node.settle()
        #expect(try client.response()?.text.contains("shutting_down") == true)
        #expect(store.leaseCount == 1)
    }

    @Test(
        "a grant on the lock's key is enough to wait, to give up and to take the lock",
        arguments: [#""prefix":"lock/a","exact":true"#, #""prefix":"lock/""#])
    func keyGrant(keys: String) throws {
        let admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        let job = try node.createToken(
            #"{"name":"job","grants":[{\#(keys),"read":true,"write":true}]}"#, as: admin)
        let lease = try node.ask("POST /lock/a", "", as: admin).lockLease
        try grant(900, as: job)
        let clients = ["lease=900", "ttl=1h"].map { lifetime in
            let client = LocalClient(node)
            client.send("POST /lock/a?wait=5m&\(lifetime)", "", fields: job)
            return client
        }
        #expect(try node.ask("GET /lock/a", as: job).text.contains("lock-queue/a/900"))
        #expect(try node.ask("DELETE /kv/lock-queue/a/900", as: job).status == 403)
        #expect(try node.ask("DELETE /leases/900", as: job).status == 200)
        try node.ask("DELETE /leases/\(lease)", as: admin)
        #expect(try clients.map { try $0.response()?.status } == [409, 201])
    }

    @Test("a token cannot use another lock or a foreign lease, and its revocation ends its wait")
    func tokens() throws {
        let admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        let key = #"{"prefix":"lock/a","exact":true,"read":true,"write":true}"#
        let full = try node.createToken(#"{"name":"job","grants":[\#(key)]}"#, as: admin)
        #expect(try node.ask("POST /lock/b", "", as: full).status == 403)
        #expect(try node.ask("GET /lock/b", as: full).status == 403)
        try grant(900, as: admin)
        try node.ask("PUT /kv/other?lease=900", "", as: admin)
        #expect(try node.ask("POST /lock/a?lease=900", "", as: full).status == 403)
        #expect(try node.ask("POST /lock/a?ttl=1h&wait=1s", "", as: full).status == 201)
        let client = LocalClient(node)
        client.send("POST /lock/a?wait=5m", "", fields: full)
        try node.ask("DELETE /cluster/tokens/job", as: admin)
        #expect(try client.response()?.status == 401)
        #expect(store.leaseCount == 2)
    }

    @Test("a quota's refusal reaches the client, and leaves no lease behind")
    func refusedWrite() throws {
        try node.ask("PUT /quotas?prefix=lock/", #"{"bytes":1024}"#)
        let response = try node.ask("POST /lock/a?wait=1s", String(repeating: "v", count: 2_000))
        #expect(response.text.contains("quota_exceeded"))
        #expect(store.leaseCount == 0)
    }
}

extension ReceivedResponse {
    /// The lease of an acquired lock.
    fileprivate var lockLease: String {
        get throws {
            try #require(status == 201, "\(text)")
            return String(try #require(text.firstMatch(of: /"lease":"(\d+)"/)).1)
        }
    }
}
