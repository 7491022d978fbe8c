// A worker of Tests/Acceptance/clients/check-stress that increments counters, with and without a lock.
import Foundation
import RastClient
import Synchronization

final class StressWorker: Sendable {
    private let client: RastClient
    let isStopping = Atomic(false)

    init() throws { client = try .fromEnvironment(timeout: .seconds(30)) }

    static func report(_ event: String, _ fields: [String: Any] = [:]) {
        let object = fields.merging(["event": event]) { field, _ in field }
        guard let line = try? JSONSerialization.data(withJSONObject: object) else { abort() }
        FileHandle.standardOutput.write(line + [0x0A])
    }

    private static var now: Double { Double(DispatchTime.now().uptimeNanoseconds) / 1e9 }

    /// Repeats one kind of work until the worker stops, and returns the number of successful rounds.
    func run(_ kind: String) async -> Int {
        var rounds = 0
        while !isStopping.load(ordering: .relaxed) {
            do {
                try await kind == "count" ? count() : countUnderLock()
                rounds += 1
            } catch RastError.refused(_, let code, let detail) {
                Self.report("error", ["kind": kind, "code": code, "text": "\(code): \(detail)"])
            } catch RastError.lockLost, RastError.outcomeUnknown {
                // The test freezes nodes and revokes tokens, so both are correct results.
            } catch {
                Self.report("failure", ["text": "\(kind): \(error)"])
            }
            try? await Task.sleep(for: .milliseconds(Int.random(in: 0..<200)))
        }
        return rounds
    }

    private func count() async throws {
        try await increment("count/exact") { try await client.add(1, to: "count/exact") }
    }

    private func countUnderLock() async throws {
        try await client.withLock("shared", ttl: .seconds(5)) { [self] lock in
            let (start, key) = (Self.now, "count/lock/shared")
            let sum = (try await client.get(key).flatMap { Int64($0.value.text) } ?? 0) + 1
            // A transaction that succeeds proves that the lock was held when it was sent.
            let end = Self.now
            try await increment(key) {
                let write = RastOperation.put(key, RastValue(stringLiteral: "\(sum)"))
                guard try await client.transaction(if: [lock.isHeld], then: [write]).succeeded else {
                    throw RastError.lockLost
                }
                return sum
            }
            Self.report("held", ["key": lock.key, "fence": lock.fencingToken, "start": start, "end": end])
        }
    }

    private func increment(_ key: String, by write: () async throws -> Int64) async throws {
        do {
            let start = Self.now
            let sum = try await write()
            Self.report("added", ["key": key, "sum": sum, "start": start, "end": Self.now])
        } catch {
            if case RastError.outcomeUnknown = error { Self.report("unknown", ["key": key]) }
            if error is CancellationError { Self.report("unknown", ["key": key]) }
            throw error
        }
    }
}

/// Reads on a thread of its own, so that no task is blocked.
@discardableResult
func awaitInput() async -> String? {
    await withCheckedContinuation { continuation in
        Thread.detachNewThread { continuation.resume(returning: readLine()) }
    }
}

func work(tasks: Int, kinds: [String]) async throws {
    let worker = try StressWorker()
    let running = (0..<tasks).map { kinds[$0 % kinds.count] }.map { kind in
        (kind: kind, task: Task { await worker.run(kind) })
    }
    await awaitInput()
    worker.isStopping.store(true, ordering: .relaxed)
    var rounds: [String: Int] = [:]
    for (kind, task) in running { rounds[kind, default: 0] += await task.value }
    for (kind, count) in rounds { StressWorker.report("done", ["kind": kind, "rounds": count]) }
}

StressWorker.report("ready")
let taskCount = await awaitInput().flatMap { Int($0) } ?? 0
// The other workers divide their tasks among all kinds, so this one takes the same number per kind.
let asked = CommandLine.arguments[3].split(separator: ",").map(String.init)
let kinds = asked.filter(["count", "lock"].contains)
try await work(tasks: taskCount * kinds.count / asked.count, kinds: kinds)
StressWorker.report("closed")
await awaitInput()
