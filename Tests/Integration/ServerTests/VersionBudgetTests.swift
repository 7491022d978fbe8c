// A node refuses a version budget that its memory cannot hold.
import Foundation
import RaftCore
import RastKeyValue
import RastServer
import RastSystem
import Testing

@Suite("The largest version budget")
struct VersionBudgetTests {
    @Test(
        "two copies of the largest budget fit beside the other parts of the plan",
        arguments: [256, 512, 1_024, 4_096] as [UInt64])
    func fits(megabytes: UInt64) throws {
        var configuration = try NodeConfiguration(
            node: NodeID(1), listen: HostPort(host: "127.0.0.1", port: 1), advertise: nil, peers: [], data: ""
        )
        let usual = MemoryPlan(memory: megabytes << 20, for: configuration)
        configuration.versionBytesMax = configuration.largestVersionBudget(memory: megabytes << 20)
        let plan = MemoryPlan(memory: megabytes << 20, for: configuration)
        #expect(plan.versionBytes > usual.versionBytes)
        let copy =
            plan.earlierStoreBytes + plan.history.memoryBytes + plan.versionBytes + plan.versionBufferBytes
            + plan.replyBytes
        let rest: Int = plan.connectionBytes + plan.logCacheBytes + 32 << 20
        #expect(2 * copy + rest < Int(megabytes << 20))
    }

    @Test(
        "a start and --check refuse a larger one, and name a value that --check accepts",
        .enabled(
            if: ProcessInfo.processInfo.environment["RAST_SANITIZER"] == nil,
            "a sanitizer cannot start with a limit on its address space"))
    func refused() throws {
        try withCluster(of: 1) { cluster in
            func serve(_ options: String...) throws -> ProgramRun {
                let command = [TestCluster.program, "serve", "--data", cluster[1].data] + options
                let script = "ulimit -d 900000; exec timeout 20 \"$@\" --listen 127.0.0.1:0 2>&1"
                return try ProgramRun("bash", ["-c", script, "bash"] + command)
            }
            let (start, check) = (
                try serve("--versions-bytes", "1GiB"), try serve("--versions-bytes", "1GiB", "--check")
            )
            #expect(start.end == 2 && start.output.contains("--versions-bytes expects at most"), "\(start)")
            #expect(check.end == 2, "\(check)")
            let largest = try #require(check.output.firstMatch(of: /at most (\d+MiB)/), "\(check)").1
            #expect(try serve("--versions-bytes", String(largest), "--check").end == 0)
        }
    }
}
