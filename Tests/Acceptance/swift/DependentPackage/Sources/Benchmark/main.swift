// The Swift clients of Benchmarks/locks and Benchmarks/swift-client. RAST_ENDPOINTS names the nodes.
import Foundation
import RastClient
import Synchronization

struct WrongResult: Error { let what: String }

/// Returns the seconds that the tasks need to pass one lock among them.
func passLock(_ client: RastClient, waiters: Int, turns: Int) async throws -> Double {
    final class LastToken: Sendable { let value = Mutex<UInt64>(0) }
    let last = LastToken()
    let time = try await ContinuousClock().measure {
        try await withThrowingDiscardingTaskGroup { tasks in
            for _ in 0..<waiters {
                tasks.addTask {
                    for _ in 0..<turns {
                        try await client.withLock("bench", ttl: .seconds(60)) { lock in
                            let previous = last.value.withLock { exchange(&$0, with: lock.fencingToken) }
                            guard previous < lock.fencingToken else {
                                throw WrongResult(what: "fencing token")
                            }
                        }
                    }
                }
            }
        }
    }
    return time / .seconds(1)
}

let client = try RastClient.fromEnvironment(timeout: .seconds(120))
let numbers = CommandLine.arguments.dropFirst(2).compactMap { Int($0) }
switch (CommandLine.arguments.dropFirst().first, numbers.count) {
case ("locks", 2): print(try await passLock(client, waiters: numbers[0], turns: numbers[1]))
case ("costs", 3):
    try await CostComparison(client: client, port: numbers[0], keys: numbers[1]).run(rounds: numbers[2])
default: throw WrongResult(what: "usage: Benchmark locks WAITERS TURNS | costs PORT KEYS ROUNDS")
}
