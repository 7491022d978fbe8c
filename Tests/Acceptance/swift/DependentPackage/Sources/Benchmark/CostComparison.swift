// Measures the CPU time of `RastClient` and of `BareClient` for the same work, in interleaved rounds.
import Foundation
import RastClient

struct CostComparison {
    let client: RastClient
    let port: Int
    let keys: Int

    private let value = String(repeating: "x", count: 100)
    private let requests = 300
    private var prefix: String { "\(keys)/" }
    private var key: String { prefix + "0" }
    /// Small lists are repeated, so that a round is long enough to measure.
    private var lists: Int { max(1, 3_000 / keys) }

    /// Prints one line for each figure: the operation, the client, and microseconds.
    func run(rounds: Int) async throws {
        for first in stride(from: 0, to: keys, by: 500) {
            let batch = first..<min(first + 500, keys)
            try await client.transaction(
                then: batch.map { .put("\(prefix)\($0)", RastValue(stringLiteral: value)) })
        }
        for _ in 0..<rounds {
            try await measureLibrary()
            try await measureBare()
        }
    }

    private func measureLibrary() async throws {
        try await measure("get", "library", requests) { try await client.get(key)?.value.text == value }
        try await measure("put", "library", requests) { try await client.put(key, value) > 0 }
        try await measure("list", "library", lists) { try await client.list(prefix: prefix).count == keys }
        try await measure("follow, first state", "library", lists) {
            try await client.follow(prefix: prefix).first { _ in true }?.entries.count == keys
        }
        var states = try await client.follow(prefix: prefix).makeAsyncIterator()
        _ = try await states.next()
        try await measureChanges("library") { try await states.next()?[key]?.revision == $0 }
    }

    private func measureBare() async throws {
        try await BareClient.with(port: port) { bare in
            try await measure("get", "bare", requests) { try await bare.get(key) == value }
            try await measure("put", "bare", requests) { try await bare.put(key, value) > 0 }
            try await measure("list", "bare", lists) { try await bare.list(prefix: prefix).count == keys }
        }
        try await measure("follow, first state", "bare", lists) {
            try await BareClient.with(port: port) { watcher in
                try await watcher.follow(prefix: prefix)
                return watcher.watched.count == keys
            }
        }
        try await BareClient.with(port: port) { watcher in
            try await watcher.follow(prefix: prefix)
            try await measureChanges("bare") { revision in
                try await watcher.applyEvents { $0.revision == revision }
                return watcher.watched[key] == value
            }
        }
    }

    /// A bare client writes each change. It connects only now, because the node closes idle connections.
    private func measureChanges(_ kind: String, receives: (UInt64) async throws -> Bool) async throws {
        try await BareClient.with(port: port) { writer in
            try await measure("follow, one change", kind, requests) {
                try await receives(writer.put(key, value))
            }
        }
    }

    private func measure(
        _ operation: String, _ kind: String, _ count: Int, isCorrect: () async throws -> Bool
    ) async throws {
        let start = clock()
        for _ in 0..<count {
            guard try await isCorrect() else { throw WrongResult(what: "\(operation) of the \(kind) client") }
        }
        // POSIX defines the unit of `clock` as a microsecond of the whole process's CPU time.
        print(operation, kind, Double(clock() - start) / Double(count), separator: "\t")
    }
}
