// A running node finds bad files on its disk, and replaces them (rules 26, 33).
import Foundation
import Testing

extension Failures {
    @Suite("Files of a running node", .serialized)
    struct Scrubbing {
        private func metric(_ cluster: TestCluster, _ name: String) -> Int? {
            let line = cluster.get(1, "/metrics")?.text.split(separator: "\n").first {
                $0.hasPrefix(name + " ")
            }
            return line.flatMap { Int($0.dropFirst(name.count + 1)) }
        }

        private func snapshot(_ cluster: TestCluster) throws {
            var call = HTTPCall.post(cluster.url(1, "/cluster/snapshot"), "")
            call.milliseconds = 20_000
            try #require(cluster.ask(call).status == 200)
        }

        /// Flips a bit of the first occurrence of `text` in a file.
        private func flip(_ text: String, in path: String) throws {
            let bytes = try Data(contentsOf: URL(filePath: path))
            let offset = try #require(bytes.firstRange(of: Data(text.utf8))).lowerBound
            let handle = try FileHandle(forWritingTo: URL(filePath: path))
            try handle.seek(toOffset: UInt64(offset))
            try handle.write(contentsOf: [bytes[offset] ^ 1])
            try handle.close()
        }

        private func newest(_ folder: String) throws -> String {
            let names = try FileManager.default.contentsOfDirectory(atPath: folder)
            let numbered = names.filter { $0.hasSuffix(".ndjson") }.map {
                (Int($0.prefix(while: \.isNumber)) ?? 0, $0)
            }
            return folder + "/" + (try #require(numbered.max { $0 < $1 })).1
        }

        /// Runs a node without scrub passes, with one key in its snapshot and one in its log.
        private func withNode(after mistake: String, _ body: (TestCluster) throws -> Void) throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                cluster.options = ["--scrub-interval", "off", "--segment-size", "1MiB"]
                try cluster.start(1)
                try cluster.store(1, "old")
                try snapshot(cluster)
                try cluster.store(1, "new")
                try ShellSession().run("cd '\(cluster[1].data)' && \(mistake)")
                try body(cluster)
            }
        }

        private func expectKeys(afterStartOf cluster: TestCluster) throws {
            try cluster.start(1)
            for key in ["old", "new", "last"] {
                #expect(cluster.sendUntilDecided(.get(cluster.url(1, "/kv/\(key)"))).status == 200, "\(key)")
            }
        }

        @Test(
            "a stop right after a deletion loses nothing",
            arguments: [
                "rm -f log/*", "rm snapshot/* vote rast.json", "truncate -s 0 log/* snapshot/*",
                "until rm -rf log snapshot; do :; done", "sed -i s/x/x/ log/1.ndjson",
                "mv log old", "mv log old && cp -a old log",
            ])
        func stop(mistake: String) throws {
            try withNode(after: mistake) { cluster in
                try cluster.store(1, "last")
                cluster.signal(1, SIGTERM)
                #expect(cluster.waitForExit(1, seconds: 30) == 0)
                #expect(access(cluster[1].data + "/vote", F_OK) == 0)
                try expectKeys(afterStartOf: cluster)
            }
        }

        @Test("a deleted log is replaced without a scrub pass, so that a crash loses nothing")
        func crash() throws {
            try withNode(after: "rm -f log/*") { cluster in
                try cluster.store(1, "last")
                try #require(cluster.logs(1, "log/1.ndjson is replaced", seconds: 30))
                cluster.kill(1)
                try expectKeys(afterStartOf: cluster)
            }
        }

        @Test("the advice for a moved directory keeps its data")
        func movedBack() throws {
            try withNode(after: "cd .. && mv 1 old") { cluster in
                try #require(cluster.logs(1, "move it back or correct --data, and restart", seconds: 30))
                try ShellSession().run("cd '\(cluster.folder.path)' && mv old 1")
                cluster.signal(1, SIGTERM)
                #expect(cluster.waitForExit(1, seconds: 30) == 1)
                try cluster.start(1)
                #expect(cluster.sendUntilDecided(.get(cluster.url(1, "/kv/old"))).status == 200)
                #expect(cluster.sendUntilDecided(.get(cluster.url(1, "/kv/new"))).status == 200)
            }
        }

        @Test("a deployment may delete the link through which the node has opened its directory")
        func deletedLink() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                let (data, shell) = (cluster[1].data, try ShellSession())
                let link = "ln -s '\(data)-shared' '\(data)'"
                try shell.run("mkdir '\(data)-shared' && \(link)")
                try cluster.start(1)
                try cluster.store(1, "old")
                try shell.run("rm '\(data)'")
                try cluster.store(1, "new")
                try snapshot(cluster)
                try cluster.store(1, "last")
                cluster.signal(1, SIGTERM)
                #expect(cluster.waitForExit(1, seconds: 30) == 0)
                try shell.run(link)
                try expectKeys(afterStartOf: cluster)
            }
        }

        @Test("a directory may be renamed if the link in --data follows it")
        func renamedBehindLink() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                let (data, shell) = (cluster[1].data, try ShellSession())
                try shell.run("mkdir '\(data)-old' && ln -s '\(data)-old' '\(data)'")
                try cluster.start(1)
                try cluster.store(1, "old")
                // The node must not look between the two steps.
                cluster.signal(1, SIGSTOP)
                try shell.run("mv '\(data)-old' '\(data)-new' && ln -sfn '\(data)-new' '\(data)'")
                cluster.signal(1, SIGCONT)
                try cluster.store(1, "new")
                try snapshot(cluster)
                try cluster.store(1, "last")
                cluster.signal(1, SIGTERM)
                #expect(cluster.waitForExit(1, seconds: 30) == 0)
                try expectKeys(afterStartOf: cluster)
            }
        }

        @Test("a node takes no more writes once the link in --data points at a copy")
        func linkToCopy() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                let (data, shell) = (cluster[1].data, try ShellSession())
                try shell.run("mkdir '\(data)-old' && ln -s '\(data)-old' '\(data)'")
                try cluster.start(1)
                try cluster.store(1, "old")
                try shell.run("cp -a '\(data)-old' '\(data)-new' && ln -sfn '\(data)-new' '\(data)'")
                try #require(cluster.logs(1, "move it back or correct --data, and restart", seconds: 30))
                try shell.run("rast put new 1 --timeout 200ms --endpoints \(cluster[1].url)", 3)
            }
        }

        @Test("a deployment may delete the working directory of a node with a relative --data")
        func deletedWorkingDirectory() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                let (data, shell) = (cluster[1].data, try ShellSession())
                try shell.run("mkdir -p '\(data)' release && ln -s '\(data)' release/data")
                let launcher = "cd '\(shell.folder.path)/release' && exec \"${@/#'\(data)'/data}\""
                try cluster.start(1, under: "/bin/bash", ["-c", launcher, "bash"])
                try cluster.store(1, "old")
                try shell.run("rm -r release")
                try cluster.store(1, "new")
                try snapshot(cluster)
                try cluster.store(1, "last")
                cluster.signal(1, SIGTERM)
                #expect(cluster.waitForExit(1, seconds: 30) == 0)
                try expectKeys(afterStartOf: cluster)
            }
        }

        @Test(
            "a node without its directory takes no more writes, and advises a backup that works",
            arguments: [
                "rm lock && cd .. && until rm -rf 1; do :; done", "cd .. && mv 1 old",
                "cd .. && mv 1 old && cp -a old 1",
                // On FUSE and NFS, a deletion leaves the folder of the open files.
                "rm -r lock snapshot && rm -f vote rast.json log/*",
            ])
        func wholeDirectory(mistake: String) throws {
            try withNode(after: mistake) { cluster in
                try #require(cluster.logs(1, "Then restore that backup", seconds: 30))
                let shell = try ShellSession()
                shell.profile = "export RAST_ENDPOINTS=\(cluster[1].url)"
                try shell.run("rast put last 1 --timeout 200ms", 3)
                try shell.run("rast backup FILE --consistency local", 0, "2 keys")
                cluster.signal(1, SIGTERM)
                #expect(cluster.waitForExit(1, seconds: 30) == 1)
            }
        }

        @Test("a single node replaces each kind of bad file, and has all keys after a crash")
        func replaces() throws {
            try withCluster(of: 1, isStarted: false) { cluster in
                try cluster.start(1, ["--scrub-interval", "100ms"])
                try cluster.ready()
                let data = cluster[1].data
                try cluster.store(1, "old")
                try snapshot(cluster)
                try cluster.store(1, "new")
                let faults: [() throws -> Void] = [
                    { try flip("\"new\"", in: newest(data + "/log")) },
                    { try flip("\"old\"", in: newest(data + "/snapshot")) },
                    { try flip("term", in: data + "/vote") },
                    { try flip("cluster", in: data + "/rast.json") },
                    { try FileManager.default.removeItem(atPath: data + "/vote") },
                    { try FileManager.default.removeItem(atPath: newest(data + "/snapshot")) },
                    { try FileManager.default.removeItem(atPath: newest(data + "/log")) },
                ]
                for (number, fault) in faults.enumerated() {
                    try fault()
                    let isRepaired = Clock.poll(seconds: 20) {
                        metric(cluster, "rast_scrub_repaired_files_total") == number + 1
                    }
                    try #require(isRepaired, "fault \(number): \(cluster.log(1))")
                    try cluster.store(1, "after-\(number)")
                }
                #expect(metric(cluster, "rast_scrub_bad_files_total") == faults.count)
                let lastPass = try #require(metric(cluster, "rast_scrub_last_pass_timestamp_seconds"))
                #expect(abs(Double(lastPass) - Date().timeIntervalSince1970) < 60)
                #expect(cluster.logs(1, "is missing: this node replaces it from memory"))
                cluster.kill(1)
                try cluster.start(1)
                try cluster.ready()
                // A ready node may still have to apply the last entry. A linearizable read waits for that.
                for key in ["old", "new"] + faults.indices.map({ "after-\($0)" }) {
                    #expect(cluster.get(1, "/kv/\(key)", milliseconds: 20_000)?.status == 200, "\(key)")
                }
                #expect(cluster.condition(1) == "whole")
            }
        }
    }
}
