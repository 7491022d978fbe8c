// Long starts: the node answers health checks while it reads its data (HTTP API §7).
import Foundation
import Testing

extension Failures {
    @Suite("Long starts")
    struct LongStarts {
        /// Starts the node, and returns the percentages that it reported until it was ready.
        private func start(_ cluster: TestCluster) throws -> [Int] {
            try cluster.start(1)
            var progress: [Int] = []
            let isReady = Clock.poll(seconds: 20, every: 1_000) {
                guard let answer = cluster.get(1, "/readyz") else { return false }
                let words = answer.text.components(separatedBy: "loading data (")
                if answer.status == 503, words.count > 1 {
                    progress.append(Int(words[1].prefix { $0.isNumber }) ?? -1)
                    // A request may fail once at the moment when the server takes over the port.
                    let lives = ["/livez", "/health?serializable=true"].allSatisfy { path in
                        (0..<3).contains { _ in cluster.get(1, path)?.status == 200 }
                    }
                    if !lives { progress.append(-1) }
                }
                return answer.status == 200
            }
            try #require(isReady)
            try #require(
                progress == progress.sorted() && progress.allSatisfy { (0..<100).contains($0) }, "\(progress)"
            )
            return progress
        }

        @Test("a node that reads a large snapshot is live, not ready, and reports its progress")
        func reportsProgress() throws {
            try withCluster(of: 1) { cluster in
                let value = String(repeating: "x", count: 1 << 20)
                for key in 0..<96 {
                    try #require(cluster.ask(.put(cluster.url(1, "/kv/\(key)"), value)).status == 201)
                }
                // The snapshot thread has a lower priority, so it needs a longer deadline on a busy machine.
                let run = try ProgramRun(
                    "curl", ["-sf", "-X", "POST", cluster.url(1, "/cluster/snapshot")], seconds: 200)
                try #require(run.end == 0, "\(run)")
                var progress: [Int] = []
                // A start takes less than a second. If the test stalls for all of it, it tries again.
                for _ in 0..<3 where !progress.contains(where: { (5..<95).contains($0) }) {
                    cluster.kill(1)
                    progress = try start(cluster)
                }
                // Most of the data is in the snapshot, so progress is reported for most of the start.
                try #require(progress.contains { (5..<95).contains($0) }, "\(progress)")
            }
        }
    }
}
