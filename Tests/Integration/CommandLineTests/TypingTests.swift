// Mistyped commands, missing values, files, folders, and arguments that begin with a dash.
import Foundation
import Testing

extension CLI {
    @Suite("Typing", .serialized)
    struct Typing {
        /// Runs a shell script in which `rast` is the program under test.
        private func shell(_ script: String, _ cluster: TestCluster? = nil) throws -> ProgramRun {
            let environment = cluster.map { ["RAST_ENDPOINTS=\($0.urls.joined(separator: ","))"] } ?? []
            let function = "rast() { '\(TestCluster.program)' \"$@\"; }\n"
            return try ProgramRun("bash", ["-c", function + script], environment: environment, seconds: 60)
        }

        private func expect(_ run: ProgramRun, _ end: Int32, _ output: String) {
            #expect(run.end == end && run.output == output, "\(run)")
        }

        @Test(
            "a mistyped command gets the one that was probably meant",
            arguments: [
                ("del", "delete"), ("rm", "delete"), ("stat", "status"), ("delte", "delete"), ("ls", "list"),
                ("wacth", "watch"), ("PUT", "put"), ("version", "--version"),
            ])
        func suggestions(typed: String, meant: String) throws {
            let run = try ProgramRun(TestCluster.program, [typed, "a"])
            #expect(run.end == 2 && run.output.contains("did you mean `rast \(meant)`?"), "\(run)")
        }

        @Test(
            "a frequent mistake gets the right command line",
            arguments: [
                ("lock nightly echo hi", "put -- before the command: rast lock nightly -- echo hi"),
                ("lock nightly ls -l", "put -- before the command: rast lock nightly -- ls -l"),
                ("register k v ls -l", "put -- before the command: rast register k v -- ls -l"),
                ("get --prefix a", "`rast get` reads one key. For a folder: rast list PREFIX"),
                ("watch --key a --prefix", "specify either --prefix or --key."),
                ("--timeout 1s quota set a/ x", "SIZE expects a size such as 100MiB, not \"x\"."),
                ("put k --value y", "pass the value as an argument: rast put KEY VALUE"),
                ("put k y --tll 5s", "unknown option '--tll'. Did you mean '--ttl'? See `rast put --help`."),
            ])
        func corrections(line: String, correction: String) throws {
            expect(try shell("rast \(line)"), 2, "rast: \(correction)\n")
        }

        @Test("negative numbers are values, and other words with a dash get advice")
        func dashes() throws {
            try withCluster(of: 1) { cluster in
                expect(try shell("rast put temperature -5 && rast get temperature", cluster), 0, "2\n-5")
                expect(try shell("rast put -7 -0.5 --ttl 1h && rast get -7", cluster), 0, "3\n-0.5")
                expect(try shell("rast put temperature -- -x; rast get temperature", cluster), 0, "4\n-x")
                let option = try shell("rast put temperature -x", cluster)
                #expect(option.end == 2 && option.output.contains("`rast put -- …`"), "\(option)")
                let number = try shell("rast put temperature 1 --if-revision -5", cluster)
                #expect(number.end == 2 && !number.output.contains("\0"), "\(number)")
            }
        }

        @Test("a missing value and an empty input store nothing, but an empty argument is stored")
        func missingValue() throws {
            try withCluster(of: 1) { cluster in
                expect(try shell("echo value | rast put k -", cluster), 0, "2\n")
                for (script, words) in [
                    ("rast put k $UNSET </dev/null", "VALUE is missing"),
                    ("echo next line | rast put k $UNSET", "VALUE is missing"),
                    ("false | rast put k -", "input is empty"),
                    ("false | rast put k --file /dev/stdin", "input is empty"),
                    ("rast put k --file - </dev/null", "input is empty"),
                ] {
                    let run = try shell(script, cluster)
                    #expect(run.end == 2 && run.output.contains(words), "\(script): \(run)")
                }
                expect(try shell("rast get k", cluster), 0, "value\n")
                expect(try shell("rast put k '' && rast get k", cluster), 0, "3\n")
            }
        }

        /// The media type of a key.
        private func type(_ cluster: TestCluster, _ key: String) -> String? {
            cluster.get(1, "/kv/\(key)?format=json")?.object?["contentType"] as? String
        }

        @Test("rast put keeps the media type of the key, unless an option or a file says otherwise")
        func mediaTypes() throws {
            try withCluster(of: 1) { cluster in
                let folder = cluster.folder.path
                try "{}".write(toFile: "\(folder)/a.json", atomically: true, encoding: .utf8)
                try "x".write(toFile: "\(folder)/a.unknown", atomically: true, encoding: .utf8)
                for (arguments, wanted) in [
                    ("k one", "application/octet-stream"), ("k one --content-type text/csv", "text/csv"),
                    ("k two", "text/csv"), ("k --file '\(folder)/a.unknown'", "text/csv"),
                    ("k --file '\(folder)/a.json'", "application/json"), ("k - <<<3", "application/json"),
                    ("k 4 --content-type application/geo+json", "application/geo+json"),
                    ("k --file '\(folder)/a.json'", "application/geo+json"),
                    ("new --file '\(folder)/a.json' --if-absent", "application/json"),
                ] {
                    let run = try shell("rast put \(arguments)", cluster)
                    try #require(run.end == 0, "\(arguments): \(run)")
                    let key = arguments.hasPrefix("new") ? "new" : "k"
                    #expect(type(cluster, key) == wanted, "\(arguments)")
                }
                let revision = try #require(cluster.get(1, "/kv/k?format=json")?.object?["revision"] as? Int)
                #expect(try shell("rast put k 5 --if-revision 2", cluster).end == 1)
                #expect(try shell("rast put k 5 --if-revision \(revision)", cluster).end == 0)
                #expect(type(cluster, "k") == "application/geo+json")
                #expect(try shell("rast put k v --file x", cluster).end == 2)
                let missing = try shell("rast put k --file /nowhere/x", cluster)
                #expect(missing.end == 1 && missing.output.contains("/nowhere/x"), "\(missing)")
            }
        }

        @Test("a folder is listed or deleted as a whole, also with more keys than one request may delete")
        func folders() throws {
            try withCluster(of: 1) { cluster in
                let url = cluster[1].url
                let filled = try shell(
                    "curl -sf -Z --parallel-max 32 -o /dev/null -X PUT -d x '\(url)/kv/flags/[1-10100]'")
                try #require(filled.end == 0, "\(filled)")
                expect(try shell("rast put flag x --output json >/dev/null", cluster), 0, "")
                let absent = try shell("rast get flags/", cluster)
                #expect(absent.end == 1 && absent.output.contains("more than 1000 keys start with flags/: "))
                #expect(try shell("rast get flags", cluster).output.contains(": rast list flags/"))
                let one = try shell("rast get fla", cluster)
                #expect(one.output.contains("start with fla: rast list fla\n"), "\(one)")
                for script in [
                    "rast delete", "rast delete --prefix", "rast delete --prefix ''",
                    "rast delete --all flags/",
                    "rast delete --prefix flags/ --if-revision 3",
                ] {
                    #expect(try shell(script, cluster).end == 2, "\(script)")
                }
                let folder = try shell("rast delete flags", cluster)
                #expect(folder.output.contains("is a folder. Use: rast delete --prefix flags/"), "\(folder)")
                // The command undoes all steps.
                let undo = "rast: to undo this: rast undo"
                let many = try shell("rast delete --prefix flags/", cluster)
                #expect(many.output.hasPrefix("10100\n\(undo) 10103 10104 --cluster "), "\(many)")
                let single = try shell("rast put flags/a 1 >/dev/null; rast delete --prefix=flags/", cluster)
                #expect(single.output.hasPrefix("1\n\(undo) 10106 --cluster "), "\(single)")
                let none = try shell("rast delete flags/ --prefix --output json", cluster)
                #expect(none.end == 0 && none.output.hasPrefix("{\"deleted\":0,\"revision\":"), "\(none)")
                expect(try shell("rast delete --all 2>/dev/null && rast list", cluster), 0, "1\n")
            }
        }

        @Test("rast dev prints the line that other commands need, and it can be pasted")
        func exported() throws {
            let folder = try TemporaryFolder()
            defer { folder.remove() }
            let port = try #require(try Ports.free(1).first)
            let log = folder.path + "/output"
            var dev = try ChildProcess(
                TestCluster.program, ["dev", "--port", "\(port)", "--nodes", "1"],
                environment: ["TMPDIR=\(folder.path)"], log: log)
            defer { dev.killNow() }
            var line: Substring?
            let isPrinted = Clock.poll(seconds: 30) {
                let output = (try? String(contentsOfFile: log, encoding: .utf8)) ?? ""
                line = output.split(separator: "\n").first { $0.contains("export RAST_ENDPOINTS=") }
                return line != nil
            }
            try #require(isPrinted)
            expect(try shell("\(line ?? "")\nrast put a 1 && rast get a"), 0, "2\n1")
            dev.send(SIGINT)
            #expect(dev.wait(seconds: 10) == 0)
        }
    }
}
