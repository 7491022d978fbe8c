// Slots, rotated tokens, and a full idempotency table.
import Foundation
import RastClient
import Testing

@Suite("Exactly-once writes", .timeLimit(.minutes(5)))
struct ExactlyOnceTests {
    let written = ScriptedServer.Reaction.response(200, #"{"revision":5}"#)

    @Test("writes reuse a slot until a clone has used it, and that write is not sent again")
    func slots() async throws {
        let superseded = ScriptedServer.Reaction.response(409, #"{"code":"idempotency_superseded"}"#)
        let server = try ScriptedServer(written, superseded, written)
        let client = try client(of: server.url)
        var outcomes: [String] = []
        for _ in 0..<3 { outcomes.append(await failure { try await client.put("a", "") }) }
        #expect(outcomes == ["none", "outcomeUnknown", "none"])
        let keys = server.fields("Idempotency-Key").compactMap { $0?.split(separator: ":") }
        #expect(keys.map { $0[2] } == ["1", "2", "1"])
        #expect(keys.map { $0[1] == keys[0][1] } == [true, true, false])
    }

    @Test("a write keeps its token once it may have been applied, but not before")
    func rotation() async throws {
        let file = secret("token-\(UUID())")
        defer { try? FileManager.default.removeItem(atPath: file) }
        try "t0".write(toFile: file, atomically: true, encoding: .utf8)
        let reactions = [.response(503, #"{"code":"no_leader"}"#), .sendAndClose(""), written, written]
        let server = try ScriptedServer { number, _ in
            try? "t\(number + 1)".write(toFile: file, atomically: true, encoding: .utf8)
            return reactions[number]
        }
        let client = try RastClient(
            endpoints: [server.url], credentials: .init(tokenFile: file), timeout: patientTimeout)
        for _ in 0..<2 { try await client.put("a", "") }
        #expect(server.fields("Authorization") == ["t0", "t1", "t1", "t3"].map { "Bearer \($0)" })
    }

    @Test("a full table is reported with its code, as a transient error")
    func fullTable() async throws {
        let server = try ScriptedServer(
            .response(429, #"{"code":"idempotency_full","detail":"Full."}"#, field: "Retry-After: 60"))
        let error = await #expect(throws: RastError.self) {
            try await client(of: server.url, timeout: failoverTimeout).put("a", "")
        }
        #expect(error == .refused(status: 429, code: "idempotency_full", detail: "Full."))
        #expect(error?.isTransient == true)
    }

    @Test("a lock needs no idempotency key, and repeats its request after a lost response")
    func lock() async throws {
        let attempts = Recorded<Bool>()
        let server = try ScriptedServer { _, request in
            if request.hasPrefix("POST /leases") { return .response(200, #"{"id":"7"}"#) }
            if request.hasPrefix("GET ") { return .sendAndHang("") }
            guard request.hasPrefix("POST /lock/a?lease=7&") else { return written }
            attempts.add(true)
            return attempts.all.count == 1
                ? .sendAndClose("") : .response(201, #"{"revision":9}"#)
        }
        let token = try await client(of: server.url).withLock("a", ttl: lastingTTL) { $0.fencingToken }
        #expect(token == 9)
        #expect(server.requests.all.contains { $0.hasPrefix("DELETE /leases/7") })
        #expect(server.fields("Idempotency-Key").allSatisfy { $0 == nil })
    }
}
