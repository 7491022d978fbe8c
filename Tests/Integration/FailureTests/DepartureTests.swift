// Real nodes wait for the quorum before they stop, and join and leave by themselves (rule 47).
import Glibc
import Testing

extension Failures {
    @Suite("Joining and stopping", .serialized)
    struct Departures {
        private func start(
            _ id: Int, in cluster: TestCluster, wait: String = "5m", with options: [String] = ["--auto-join"]
        ) throws {
            let peers = (1...3).map { "\($0)=\(cluster[$0].url)" }.joined(separator: ",")
            try cluster.start(
                id, only: ["--id", "\(id)", "--peers", peers, "--wait-for-quorum", wait] + options)
        }

        private func startThree(in cluster: TestCluster, wait: String = "5m") throws {
            for id in 1...3 { try start(id, in: cluster, wait: wait) }
            try cluster.store(1, "a")
            for id in 1...3 { try #require(cluster.logs(id, "format 11 is active", seconds: 20)) }
        }

        @Test("a node that the quorum needs says why it waits, and stops when the other one is back")
        func waits() throws {
            try withCluster(isStarted: false) { cluster in
                try startThree(in: cluster)
                cluster.signal(1, SIGTERM)
                try #require(cluster.waitForExit(1) == 0)
                cluster.signal(2, SIGTERM)
                try #require(
                    cluster.logs(2, "waiting to stop: the quorum needs this node while node 1 is down"))
                try cluster.store(3, "b")
                try start(1, in: cluster)
                #expect(cluster.waitForExit(2, seconds: 20) == 0)
                try cluster.store(3, "c")
                for id in [1, 3] { cluster.signal(id, SIGTERM) }
                #expect(cluster.waitForExit(1, seconds: 20) == 0)
                #expect(cluster.waitForExit(3, seconds: 20) == 0)
            }
        }

        @Test("the limit or a second signal ends the wait", arguments: ["2s", "5m"])
        func givesUp(wait: String) throws {
            try withCluster(isStarted: false) { cluster in
                try startThree(in: cluster, wait: wait)
                cluster.kill(1)
                cluster.signal(2, SIGTERM)
                if wait == "5m" {
                    try #require(cluster.logs(2, "waiting to stop"))
                    cluster.signal(2, SIGTERM)
                }
                #expect(cluster.waitForExit(2, seconds: 20) == 0)
                #expect(
                    cluster.log(2).contains(
                        wait == "5m" ? "asked to stop again" : "--wait-for-quorum is over"))
            }
        }

        @Test("a node waits for a member whose disk is full, and that member may stop", .needsSmallDisk)
        func fullDisk() throws {
            try withCluster(isStarted: false) { cluster in
                try startThree(in: cluster)
                cluster.kill(3)
                try start(3, in: cluster, with: ["--disk-reserve", "\(1 << 40)"])
                try #require(cluster.logs(3, LogMessage.diskFull, seconds: 20))
                try cluster.store(1, "b")
                cluster.signal(2, SIGTERM)
                try #require(cluster.logs(2, "while node 3 is down, behind, full or stopping", seconds: 20))
                cluster.signal(3, SIGTERM)
                #expect(cluster.waitForExit(3, seconds: 20) == 0)
                try cluster.store(1, "c")
            }
        }

        @Test("a leader without --auto-join removes no node, because it would not take it back")
        func staysMember() throws {
            try withCluster(of: 4, isStarted: false) { cluster in
                for id in 1...3 { try start(id, in: cluster, with: []) }
                try start(4, in: cluster, with: ["--auto-join", "--leader-priority", "0"])
                try cluster.expectMembers("1 2 3 4", at: 4)
                try #require(cluster.logs(1, "format 11 is active", seconds: 20))
                try cluster.ready([4])
                cluster.signal(4, SIGTERM)
                try #require(cluster.waitForExit(4, seconds: 20) == 0)
                #expect(cluster.log(4).contains("this node stays a member"))
                try cluster.expectMembers("1 2 3 4", at: 1)
            }
        }

        @Test("a node that --peers does not name is a voter while it runs, with its data or without")
        func follows() throws {
            try withCluster(of: 4, isStarted: false) { cluster in
                try startThree(in: cluster)
                for round in 0...2 {
                    if round == 2 { try cluster.moveDataAway(4) }
                    try start(4, in: cluster)
                    try cluster.expectMembers("1 2 3 4", at: 4)
                    try cluster.expectMembers("1 2 3 4", at: 1)
                    try cluster.ready([4])
                    cluster.signal(4, SIGTERM)
                    try #require(cluster.waitForExit(4, seconds: 20) == 0)
                    try cluster.expectMembers("1 2 3", at: 1)
                }
            }
        }

        @Test("a single node with mutual TLS grows to three, whose --peers name more than its own")
        func grows() throws {
            try withCluster(isStarted: false) { cluster in
                // With a secret, a node would not need a certificate for a member's host.
                let files = try cluster.secure()
                cluster.options = files.tlsFlags + files.peerFlags + files.clientFlags
                // With tokens, the first node admits only certificates with the names that it was given.
                let names = ["--peer-allow-name", "127.0.0.1"]
                try cluster.start(1, only: ["--peers", "1=\(cluster[1].url)", "--auto-join"] + names)
                try cluster.store(1, "a")
                for id in 2...3 { try start(id, in: cluster) }
                try cluster.expectMembers("1 2 3", at: 1)
                try cluster.ready()
            }
        }
    }
}
