// With the default options, the log of a small store stays small (decision 26).
import Foundation
import Testing

@Suite("The files of a small store")
struct SmallStoreTests {
    /// Each write takes at least 4 KiB of log.
    private func write(_ count: Int, to id: Int, _ cluster: TestCluster) throws {
        for number in 0..<count { try cluster.store(id, "key\(number % 20)", "\(number)") }
    }

    private func size(_ name: String, of id: Int, _ cluster: TestCluster) -> Int {
        cluster.status(id, "disk", name) as? Int ?? -1
    }

    private func segmentCount(_ cluster: TestCluster) throws -> Int {
        try FileManager.default.contentsOfDirectory(atPath: cluster[1].data + "/log")
            .count { $0.hasSuffix(".ndjson") }
    }

    @Test("single writes cause early snapshots, and a stop leaves one small segment")
    func alone() throws {
        try withCluster(of: 1) { cluster in
            try write(5_600, to: 1, cluster)
            #expect(Clock.poll(seconds: 30) { (1...20 << 20).contains(size("logBytes", of: 1, cluster)) })
            #expect(size("snapshotBytes", of: 1, cluster) > 100_000)
            cluster.signal(1, SIGTERM)
            try #require(cluster.waitForExit(1, seconds: 20) == 0)
            #expect(try segmentCount(cluster) == 1)
            try cluster.start()
            try cluster.ready()
            #expect(cluster.get(1, "/kv/key19")?.text == "5599")
        }
    }

    @Test("a follower that misses an early snapshot still catches up from the log")
    func absentFollower() throws {
        try withCluster(of: 3, electionTimeout: "5s") { cluster in
            let leader = try cluster.newLeader()
            let absent = leader % 3 + 1
            cluster.kill(absent)
            try write(4_200, to: leader, cluster)
            try #require(Clock.poll(seconds: 30) { size("snapshotBytes", of: leader, cluster) > 100_000 })
            try cluster.store(leader, "last")
            try cluster.start(absent)
            #expect(
                Clock.poll(seconds: 60) { cluster.get(absent, "/kv/last?consistency=local")?.status == 200 })
            #expect(!cluster.logs(absent, LogMessage.snapshotInstalled))
        }
    }
}
