// `rast import` with a source that fails, and with invalid options.
import Foundation
import Testing

extension CLI {
    @Suite("rast import from a failing source")
    struct ImportFailures {
        private typealias Canned = (status: Int, body: String)
        private let shell: ShellSession
        private let target: ImportNode

        init() throws {
            shell = try ShellSession()
            target = try ImportNode(in: shell)
            shell.profile = "export RAST_ENDPOINTS=\(target.url) ETCDCTL_PASSWORD=secret"
        }

        private func at(_ revision: Int, _ more: String = "", cluster: Int = 1) -> Canned {
            (200, #"{"header":{"cluster_id":"\#(cluster)","revision":"\#(revision)"}\#(more)}"#)
        }

        private func error(_ status: Int, _ text: String) -> Canned { (status, #"{"message":"\#(text)"}"#) }

        /// A new import asks for the revision twice, then for pages, the revision, changes and leases.
        @discardableResult
        private func run(
            _ responses: [Canned], _ status: Int32, _ words: String, flags: String = "--replace",
            place: SourceLocation = #_sourceLocation
        ) throws -> [String] {
            let source = try CannedServer(responses)
            defer { source.end() }
            try shell.run(
                "rast import --from-etcd \(source.url) --finish \(flags)", status, words, place: place)
            return source.requests
        }

        @Test("nothing is written to a target that is not rast, even beside one that is")
        func swapped() throws {
            for others in ["", ",\(target.url)"] {
                let etcd = try CannedServer([at(5)])
                defer { etcd.end() }
                let urls = "--from-etcd \(target.url) --endpoints \(etcd.url)\(others)"
                try shell.run("rast import \(urls) --finish --replace", 1, "is not rast")
                #expect(!etcd.requests.isEmpty && etcd.requests.allSatisfy { $0.hasPrefix("GET ") })
            }
        }

        @Test("a compaction restarts the copy at a newer revision, but not forever")
        func compaction() throws {
            let compacted = error(400, "required revision has been compacted")
            let page = at(5, #","kvs":[{"key":"YQ=="}],"more":true"#)
            let requests = try run(
                [at(5), at(5), page, compacted, at(9)], 0, "Finished at etcd's revision 9")
            #expect(requests[3].contains(#""revision":"5""#) && requests[5].contains(#""revision":"9""#))
            #expect(try target.contents() == [])
            try run([at(5), compacted], 1, "repeatedly")
        }

        @Test("an expired token is replaced, and an oversized page is read in smaller ones")
        func retries() throws {
            let requests = try run(
                [
                    (200, #"{"token":"one"}"#), at(5), error(401, "invalid auth token"),
                    (200, #"{"token":"two"}"#), at(5), error(400, "too large"), at(5),
                ], 0, "Finished", flags: "--etcd-user ann")
            #expect(requests[3].hasSuffix(#"{"name":"ann","password":"secret"}"#))
            #expect(requests[6].contains("Authorization: two\r") && requests[6].contains(#""limit":"1""#))
            try run([(200, #"{"token":"a\nb"}"#)], 1, "no valid \"token\"", flags: "--etcd-user ann")
        }

        @Test("a lease outlives its TTL while the source is unavailable")
        func outage() throws {
            let page = at(5, #","kvs":[{"key":"YQ==","lease":"7"}]"#)
            let source = try CannedServer([
                at(5), at(5), page, at(5, #","grantedTTL":"3""#), error(503, "no leader"),
            ])
            defer { source.end() }
            let output = try shell.start(
                "rast import --from-etcd \(source.url) --timeout 5s", until: "keeps trying")
            #expect(output.contains("etcd is not available"))
            #expect(try target.contents(from: "YQ==") == [["YQ==", nil, "7"], ["7", "3"]])
        }

        @Test("a key whose lease the source has lost is named, and expires")
        func orphanedKey() throws {
            try run([at(5, #","kvs":[{"key":"YQ==","lease":"7"}]"#)], 0, "\"a\" will expire in rast")
            #expect(Clock.poll(seconds: 30, every: 100_000) { (try? target.contents()) == [] })
        }

        @Test("a broken history is never taken for a complete one")
        func history() throws {
            let start = [at(5), at(5), at(5), at(7)]
            let gap = #"{"result":{"events":[{"kv":{"key":"YQ==","mod_revision":"7"}}]}}"#
            try run(start + [(200, gap + "\n"), at(7)], 0, "has a gap")
            try run(start.dropLast() + [at(5), at(7)], 0, "still changing")
            try run(start + [(200, "{\n")], 1, "no valid \"result\"")
            let closing = #"{"error":{"message":"closing"}}"#
            try run(start + [(200, closing + "\n")], 3, "cancelled the watch (closing)")
            try run(start + [(200, gap)], 3, "no changes after revision 5")
            try run([at(4)], 1, "If etcd was restored", flags: "")
            try run([at(5, cluster: 2)], 1, "from another cluster", flags: "")
        }

        @Test("invalid responses and options are named")
        func invalidInput() throws {
            try run([(200, "<html>")], 1, "no valid \"header\"")
            try run([(404, "Not Found")], 1, "etcd 3.4 or later")
            try run([error(400, "user name is empty")], 1, "--etcd-user")
            try run([(400, "CommonName of client sending a request")], 1, "a certificate without one")
            try run([at(5), at(5, cluster: 2)], 1, "different clusters")
            try run([at(.max)], 1, "no valid \"revision\"")
            for (page, field) in [
                (#""more":true"#, "more"), (#""kvs":[{"key":"!"}]"#, "key"),
                (#""kvs":[{"key":"Yg=="},{"key":"YQ=="}]"#, "kvs"),
                (#""kvs":[{"key":"YQ==","lease":1}]"#, "lease"),
            ] {
                try run([at(5, ",\(page)")], 1, "no valid \"\(field)\"")
            }
            let command = "rast import --from-etcd \(target.url)"
            try shell.run(command, 1, "the same cluster")
            try shell.run("\(command)/v3", 2, "--from-etcd expects")
            try shell.run(command.replacing("//", with: "//ann:secret@"), 2, "use --etcd-user")
            try shell.run("ETCDCTL_PASSWORD= \(command) --etcd-user ann", 2, "needs --etcd-password-file")
            try shell.run("\(command) --etcd-password-file x", 2, "needs --etcd-user")
            try shell.run("\(command) --etcd-cacert missing.pem", 2, "the CA file cannot be read")
        }
    }
}
