// Whole states of a prefix, and the log of outages.
import Foundation
import RastClient
import Testing

extension RastState {
    var texts: [String] { entries.map { "\($0.key)=\($0.value)" } }
}

@Suite("Follow", .timeLimit(.minutes(5)))
struct FollowTests {
    private let streamHead = "HTTP/1.1 200 OK\r\n\r\n"

    private func event(_ kind: String, _ id: String, _ key: String = "", more: String = "") -> String {
        let revision = id.prefix { $0 != "." }
        return #"{"event":"\#(kind)","id":"\#(id)","key":"\#(key)","value":"v","contentType":"a/b",\#(more)"#
            + #""revision":\#(revision),"createdRevision":2,"version":1}"# + "\n"
    }

    @Test("a large state follows insertions and deletions anywhere, and earlier states do not change")
    func largeState() async throws {
        try await withClient { client in
            var states = try await client.follow(prefix: "k/").makeAsyncIterator()
            var seen = [(state: try #require(await states.next()), list: [RastEntry]())]
            // The factor scatters the keys of each transaction over the whole prefix.
            let keys = (0..<900).map { "k/\($0 * 7 % 9)/\($0 * 7 % 900)" }
            let changes: [[RastOperation]] = [
                keys[..<450].map { .put($0, "1") }, keys[400...].map { .put($0, "2") },
                (2...7).map { .deleteAll(prefix: "k/\($0)/") }, [.put("k/", ""), .put("k/z", "")],
                [.deleteAll(prefix: "k/")], [.put("k/0/0", "3")],
            ]
            for operations in changes {
                try await client.transaction(then: operations)
                seen.append((try #require(await states.next()), try await client.list(prefix: "k/")))
            }
            for (state, list) in seen {
                #expect(state.entries == list)
                #expect(state == RastState(entries: list, revision: state.revision))
                #expect(list.allSatisfy { state[$0.key] == $0 })
                #expect(keys.count { state[$0] != nil } == list.count { keys.contains($0.key) })
            }
        }
    }

    @Test("each state equals the list at its revision, also if a transaction ends outside the prefix")
    func transactions() async throws {
        try await withClient { client in
            try await client.put("db/host", "h")
            let states = try await client.follow(prefix: "db/")
            let writer = Task {
                for number in 1...100 {
                    try await client.transaction(then: [
                        .put("db/user", "\(number)"), .put("db/password", "\(number)"), .put("other", ""),
                    ])
                }
            }
            var seen: [RastState] = []
            for try await state in states {
                seen.append(state)
                if state["db/user"]?.value.text == "100" { break }
            }
            try await writer.value
            #expect(seen.first?.texts == ["db/host=h"])
            for state in seen {
                #expect(state["db/user"]?.value == state["db/password"]?.value)
                #expect(try await state.entries == client.list(prefix: "db/", at: state.revision))
            }
        }
    }

    @Test("deletions and the end of a lease remove their keys together, and keys are compared as bytes")
    func removals() async throws {
        try await withClient { client in
            let lease = try await client.grantLease(ttl: lastingTTL)
            for key in ["\u{E9}", "e\u{301}"] { try await client.put(key, "", lease: lease) }
            for key in ["a/1", "a/2"] { try await client.put(key, "") }
            let sequence = try await client.follow(prefix: "")
            var states = sequence.makeAsyncIterator()
            #expect(try await states.next()?.entries.count == 4)
            try await client.revoke(lease)
            #expect(try await states.next()?.texts == ["a/1=", "a/2="])
            #expect(try await sequence.first { _ in true }?.texts == ["a/1=", "a/2="])
            try await client.delete(prefix: "a/")
            #expect(try await states.next()?.texts == [])
        }
    }

    @Test("a lost connection shows no part of a transaction or of the current keys, and repeats no state")
    func lostConnections() async throws {
        let current = streamHead + event("put", "0", "a") + event("progress", "2")
        let binary = event("put", "0", "x", more: #""keyBase64":"/w==","#)
        let server = try ScriptedServer(
            .sendAndClose(current + event("put", "3.0", "b")), .sendAndClose(current),
            .sendAndClose(streamHead + event("put", "0", "c")),
            .sendAndClose(streamHead + event("put", "0", "d") + binary + event("progress", "4")),
            .response(401, #"{"code":"unauthorized"}"#))
        var states = try await client(of: server.url).follow(prefix: "").makeAsyncIterator()
        #expect(try await states.next()?.texts == ["a=v"])
        #expect(try await states.next()?.texts == ["d=v"])
        #expect(await failure { try await states.next() } == "unauthorized")
        #expect(try await states.next() == nil)
    }

    @Test("an outage gives one stale state and two lines of the log, however many tasks notice it")
    func outage() async throws {
        try await RestartingNode.with(host: "127.0.0.31") { node in
            let log = Recorded<String>()
            let follower = try client(of: node.url, timeout: outageTime, log: log)
            try await client(of: node.url).put("a", "secret")
            var states = try await follower.follow(prefix: "").makeAsyncIterator()
            #expect(try await states.next()?.isStale == false)
            try await node.stop()
            async let read = failure { try await follower.get("a") }
            async let start = failure { try await follower.follow(prefix: "") }
            let stale = try await states.next()
            #expect(stale?.isStale == true)
            #expect(stale?.texts == ["a=secret"])
            let failures = await [read, start]
            #expect(failures == ["unavailable", "unavailable"])
            try await node.start()
            #expect(try await states.next()?.isStale == false)
            #expect(log.all.count == 2)
            #expect(log.all.first?.contains("\(node.url): Connection refused") == true)
            #expect(log.all.last?.contains("available again") == true)
            #expect(log.count(of: "secret") == 0)
        }
    }

    @Test("a watch that no node serves is logged once, without the token")
    func silentWatch() async throws {
        let server = try ScriptedServer(.overloaded)
        let log = Recorded<String>()
        let client = try RastClient(
            endpoints: [server.url], credentials: .init(token: "t0ken"), timeout: failoverTimeout,
            logger: logger(recording: log))
        let watch = Task { try await client.watch(prefix: "", from: .snapshot).first { _ in true } }
        try await eventually { log.count(of: server.url) > 0 }
        let requests = server.requests.all.count
        try await eventually { server.requests.all.count > requests + 10 }
        watch.cancel()
        #expect(log.all.count == 1)
        #expect(log.count(of: "t0ken") == 0)
    }

    @Test("a write that no node serves is logged without its value")
    func failedWrite() async throws {
        let server = try ScriptedServer(.overloaded)
        let log = Recorded<String>()
        let client = try client(of: server.url, timeout: failoverTimeout, log: log)
        #expect(await failure { try await client.put("a", "secret") } == "unavailable")
        #expect(log.all.count == 1)
        #expect(log.count(of: "secret") == 0)
    }

    @Test("a local read does not end the outage of calls that need the leader")
    func localReads() async throws {
        let server = try ScriptedServer { _, request in
            request.contains("consistency=local")
                ? .response(404, #"{"code":"key_not_found"}"#) : .overloaded
        }
        let log = Recorded<String>()
        let client = try client(of: server.url, timeout: failoverTimeout, log: log)
        for _ in 0..<2 {
            #expect(await failure { try await client.get("a") } == "unavailable")
            try await eventually {
                await failure { try await client.get("a", consistency: .local()) } == "none"
            }
        }
        #expect(log.all.count == 1)
    }
}
