// Stores at their memory limit: only writes that need memory are refused, and no node ends.
import Foundation
import Testing

extension Failures {
    @Suite("Full stores", .serialized)
    struct FullStores {
        private func put(_ cluster: TestCluster, _ id: Int, _ key: String, _ value: String) -> HTTPResponse? {
            if case .response(let response) = cluster.sendUntilDecided(
                .put(cluster.url(id, "/kv/\(key)"), value))
            {
                return response
            }
            return nil
        }

        /// Writes keys until one is refused. Returns the number of accepted keys, and the refusal.
        private func fill(
            _ cluster: TestCluster, _ id: Int, _ name: String, with value: String, atMost limit: Int = 1_000
        ) throws -> (count: Int, refusal: HTTPResponse) {
            for number in 0..<limit {
                let answer = try #require(put(cluster, id, "\(name)\(number)", value))
                if answer.status == 507 { return (number, answer) }
                try #require([200, 201].contains(answer.status), "\(answer)")
            }
            throw Unexpected("\(limit) values of \(value.utf8.count) bytes were accepted")
        }

        private func delete(_ cluster: TestCluster, _ id: Int, _ path: String) -> Int {
            cluster.sendUntilDecided(HTTPCall(method: "DELETE", url: cluster.url(id, path))).status
        }

        private func number(_ cluster: TestCluster, _ id: Int, _ name: String) -> Int {
            cluster.status(id, "store", name) as? Int ?? -1
        }

        @Test("a full store refuses only writes that need memory")
        func full() throws {
            try withCluster(isStarted: false) { cluster in
                cluster.options = TestCluster.frequentSnapshots + ["--max-store-bytes", "4194304"]
                try cluster.start()
                try cluster.ready()
                let leader = try cluster.newLeader()
                let follower = try #require(cluster.ids.first { $0 != leader })
                let value = String(repeating: "v", count: 64 << 10)
                let (count, refusal) = try fill(cluster, leader, "a", with: value)
                #expect((50..<64).contains(count))
                #expect(refusal.member("code") == "store_full" && refusal.text.contains("--max-store-bytes"))
                #expect(refusal.object?["maxBytes"] as? Int == 4 << 20)
                #expect(refusal.object?["memoryBytes"] as? Int == number(cluster, leader, "memoryBytes"))
                // A follower that forwards the request returns the same response.
                let forwarded = cluster.ask(.put(cluster.url(follower, "/kv/b?redirect=no"), value))
                #expect(forwarded.status == 507 && "\(forwarded)".contains("store_full"), "\(forwarded)")

                // All other requests work, and the condition is reported.
                #expect(cluster.get(leader, "/kv/a0")?.text == value)
                let readiness = try #require(cluster.get(leader, "/readyz?verbose"))
                #expect(readiness.status == 200 && readiness.text.contains("store ok, but it is full"))
                #expect(cluster.logs(leader, LogMessage.storeFull))
                #expect(cluster.logs(follower, LogMessage.storeFullOnMember))
                let table = try ProgramRun(
                    TestCluster.program, ["status", "--endpoints", cluster[leader].url])
                #expect(table.output.contains("store_full"), "\(table.output)")
                let snapshot = HTTPCall(method: "POST", url: cluster.url(leader, "/cluster/snapshot"))
                #expect(cluster.ask(snapshot).status == 200)

                // After a restart, all keys and the limit are still there.
                cluster.kill(cluster.ids)
                try cluster.start()
                try cluster.ready()
                let next = try cluster.newLeader()
                for key in 0..<count { #expect(cluster.get(next, "/kv/a\(key)")?.text == value) }
                #expect(put(cluster, next, "b", value)?.status == 507)

                // Each kind of delete frees memory at once.
                let key = ["delete", "a0", "--endpoints", cluster[next].url]
                #expect(try ProgramRun(TestCluster.program, key).end == 0)
                #expect(put(cluster, next, "b", value)?.status == 201)
                #expect(
                    delete(cluster, next, "/kv/a1") == 200
                        && delete(cluster, next, "/kv?prefix=a2&partial") == 200)
                #expect(put(cluster, next, "c", value)?.status == 201)
                let isOver = Clock.poll(seconds: 10) {
                    cluster.status(next, "store", "full") as? Bool == false
                }
                #expect(isOver && cluster.logs(next, LogMessage.storeHasSpace))
            }
        }

        /// Sanitizers reserve more address space than such a limit allows.
        private static let mayLimitAddresses = ProcessInfo.processInfo.environment["RAST_SANITIZER"] == nil

        @Test(
            "a node with little memory derives its own limit, and survives a client that writes too much",
            .enabled(if: mayLimitAddresses, "a sanitizer needs too much memory"))
        func limitedAddresses() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                let limit = ["-c", "ulimit -v 500000; exec \"$@\"", "bash"]
                try cluster.start(1, under: "bash", limit)
                try cluster.ready()
                let value = String(repeating: "v", count: 1 << 20)
                let (count, refusal) = try fill(cluster, 1, "a", with: value)
                #expect(count > 20 && refusal.member("code") == "store_full", "\(count): \(refusal)")
                // Overwrites all keys while a snapshot may hold the old values.
                let other = String(value.dropLast())
                for round in 0..<3 {
                    for key in 0..<count {
                        let status = put(cluster, 1, "a\(key)", other + "\(round)")?.status
                        try #require(status == 200, "round \(round), key \(key): \(cluster.log(1))")
                    }
                }
                var keys = count
                for restart in 0..<2 {
                    cluster.kill(1)
                    try cluster.start(1, under: "bash", limit)
                    // The snapshot and the log have up to 500 MB.
                    try cluster.ready(seconds: 120)
                    #expect(number(cluster, 1, "keys") == keys)
                    // Each start has slightly different addresses, so the limit differs by a value or two.
                    let (added, refusal) = try fill(cluster, 1, "b\(restart)", with: value)
                    #expect(added <= 3 && refusal.member("code") == "store_full", "\(added): \(refusal)")
                    keys += added
                }
                #expect(delete(cluster, 1, "/kv?prefix=a1&partial") == 200)
                #expect(put(cluster, 1, "more", value)?.status == 201)
            }
        }

        @Test(
            "a node with too little memory for its data says so before it runs out",
            .enabled(if: mayLimitAddresses, "a sanitizer needs too much memory"), arguments: [false, true])
        func tooLittleMemory(hasSnapshot: Bool) throws {
            try withCluster(of: 1) { cluster in
                let value = String(repeating: "v", count: 1 << 20)
                for key in 0..<150 { try #require(put(cluster, 1, "a\(key)", value)?.status == 201) }
                if hasSnapshot {
                    // The snapshot has 150 MiB, and its thread has a low priority on a busy machine.
                    let request = HTTPCall(
                        method: "POST", url: cluster.url(1, "/cluster/snapshot"), milliseconds: 120_000)
                    try #require(cluster.sendUntilDecided(request).status == 200)
                }
                cluster.kill(1)
                try cluster.start(1, under: "bash", ["-c", "ulimit -c 0 -d 150000; exec \"$@\"", "bash"])
                let warning =
                    hasSnapshot ? "the data needs at least 160" : "the data is still loading"
                #expect(Clock.poll(seconds: 30) { cluster.log(1).contains(warning) }, "\(cluster.log(1))")
            }
        }
    }
}
