// The flags of `rast serve` that concern the members and their format (docs/operations/members.md).
import Foundation
import Testing

extension CLI {
    @Suite("Flags for members", .serialized)
    struct MemberFlags {
        @Test("--hold-format keeps all directories in format 10 until it is removed")
        func holdFormat() throws {
            try withCluster(isStarted: false) { cluster in
                func isMarked(_ id: Int) -> Bool {
                    let text = try? String(contentsOfFile: cluster[id].data + "/rast.json", encoding: .utf8)
                    return text?.contains("\"format\":11") == true
                }
                try cluster.start(3, ["--hold-format", "10"])
                try cluster.start()
                try cluster.store(1, "a")
                try #require(cluster.logs(1, "format 10 is active"))
                #expect(!cluster.ids.contains(where: isMarked))
                cluster.kill(3)
                try cluster.start(3)
                #expect(Clock.poll(seconds: 20) { cluster.ids.allSatisfy(isMarked) })
                #expect(cluster.logs(2, "format 11 is active"))
            }
        }

        @Test(
            "the node with the highest --leader-priority leads, and transfer-leader says that it will again")
        func leaderPriority() throws {
            try withCluster(isStarted: false) { cluster in
                try cluster.start(3, ["--leader-priority", "7"])
                try cluster.start()
                func isLedByPreferred() -> Bool { (try? cluster.newLeader()) == 3 }
                try #require(Clock.poll(seconds: 30, until: isLedByPreferred))
                let run = try ProgramRun(
                    TestCluster.program, ["transfer-leader", "1", "--endpoints", cluster[3].url])
                #expect(run.end == 0 && run.output.contains("is temporary: node 3 has a higher"), "\(run)")
                #expect(
                    Clock.poll(seconds: 30) {
                        cluster.logs(1, "to node 3: it has a higher --leader-priority")
                    })
                #expect(Clock.poll(seconds: 30, until: isLedByPreferred))
            }
        }

        @Test(
            "flags that cannot work together are refused",
            arguments: [
                ("--role learner", "needs --join"), ("--role boss", "learner or voter"),
                ("--hold-format 9", "at least 10"), ("--join nowhere", "expects a URL"),
                ("--auto-join --join http://127.0.0.1:1", "omit --join"),
                ("--auto-join --peers 2=http://127.0.0.1:1", "needs --id"),
                ("--id 4 --peers 1=http://127.0.0.1:1", "--auto-join"),
                ("--wait-for-quorum soon", "expects a duration"),
                ("--leader-priority 101", "from 0 to 100"),
                ("--join http://127.0.0.1:1 --peers 1=http://127.0.0.1:2", "omit --peers"),
            ])
        func usage(flags: String, message: String) throws {
            let arguments = ["serve", "--data", "/dev/null/none"] + flags.components(separatedBy: " ")
            let run = try ProgramRun(TestCluster.program, arguments)
            #expect(run.end == 2 && run.output.contains(message), "\(run)")
        }
    }
}
