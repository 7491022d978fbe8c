// `rast copy` and `rast move` with a real node: exact values, refusals, and concurrent writers.
import Foundation
import Testing

extension CLI {
    @Suite("rast copy and rast move")
    struct CopyCommands {
        private let shell: ShellSession
        private let node: ImportNode

        init() throws {
            shell = try ShellSession()
            node = try ImportNode(in: shell)
            shell.profile = "set -eo pipefail; export RAST_ENDPOINTS=\(node.url)"
        }

        private func proxy(_ fault: TamperingProxy.ResponseFault) throws -> TamperingProxy {
            try TamperingProxy(before: UInt16(try #require(URL(string: node.url)?.port)), fault)
        }

        @Test("bytes, types and binary names stay exact, and the printed undo takes a move back")
        func exact() throws {
            try node.call("kv/put", #"{"key":"YS//","value":"AP8="}"#)
            try shell.run(
                """
                head -c 1000 /dev/urandom >v.png; rast put a/d/png --file v.png; rast put a/empty ''
                rast put ab outside; rast export >first
                rast mv --prefix a/ b/; test -z "$(rast export a/)"; rast get b/d/png | cmp - v.png
                rast cp --prefix b/ a/ -o json; rast delete --prefix b/; rast export | cmp - first
                """, 0, "moved 3 keys.", #""keys":3,"overwritten":0}"#)
            try shell.run(
                """
                rast put b/empty old; rast put b/other stays; rast export >second
                rast move --prefix a/ b/ --force 2>said; cat said; rast get b/other
                eval "$(sed -n 's/^rast: to undo this: //p' said)"; rast export | cmp - second
                """, 0, "3 keys, overwriting 1.")
            try shell.run("rast move a/d/png c/; rast get c/png | cmp - v.png; ! rast get a/d/png")
        }

        @Test("a move names the quotas and grants that stay at the old folder")
        func rulesStay() throws {
            try shell.run("rast token create root --admin --to root.token")
            shell.profile += " RAST_TOKEN_FILE=root.token"
            try shell.run(
                "rast token create team --grant pay/:rw; rast quota set pay/ 1MiB; rast put pay/a 1")
            try shell.run(
                "rast move --prefix pay/ new/", 0, #"still apply to "pay/". See `rast quota"#, #"for "team""#)
            #expect(try !shell.run("rast move --prefix new/ pay/").contains("warning"))
        }

        @Test("refusals and dry runs change nothing")
        func refusals() throws {
            try node.grant(7)
            try node.put(["leased/x"], lease: 7)
            try node.put(["a/x", "a/y", "b/x", "marked/", "marked/x"])
            try node.put(["tf/prod.lock"], "7\n{\"ID\":\"7\"}")
            let revision = try shell.run("rast put ttl/x 1 --ttl 1h").trimmingCharacters(in: .newlines)
            let cases: [(String, Int32, String)] = [
                ("--prefix a/ b/", 1, "--force"), ("a/x a/y", 1, "--force"), ("a/x a/", 2, "same key"),
                ("--prefix a/ a/b/", 2, "overlap"), ("--prefix a/b/ a/", 2, "overlap"),
                ("--prefix a/ ''", 2, "empty"), ("--prefix a/ c", 2, #""c" ends within a name"#),
                ("a c", 1, "add --prefix"),
                ("marked/ c/", 2, "add --prefix"), ("--prefix a c", 2, "ends within a name"),
                ("--prefix no/ c/", 1, "no keys found"), ("--prefix leased/ c/", 1, "leased/x"),
                ("ttl/x c", 1, "TTL"), ("--prefix a/ ttl/ --force", 1, "ttl/x"),
                ("--prefix tf/ c/", 1, "tf/prod.lock"), ("a/x $(printf %01025d 1)", 1, "1025 bytes"),
                ("--prefix a/ b/ --force --dry-run", 0, "a/x\tb/x\toverwrites\na/y\tb/y\n"),
            ]
            for (words, status, text) in cases { try shell.run("rast move \(words)", status, text) }
            try shell.run("test $(rast put last 1) = $((\(revision) + 1))")
        }

        @Test("the largest folder moves at once, and the steps for a larger one work")
        func large() throws {
            try shell.run(
                """
                seq -f k%g=1 998 | rast import - --prefix a/ --timeout 1m
                rast move --prefix a/ "it's/" --timeout 1m; rast put "it's/more" 1
                """, 0, "moved 998 keys")
            try shell.run(#"rast move --prefix "it's/" c/ 2>&1 | tee said"#, 1, "too large")
            try shell.run(
                #"eval "$(grep '^  ' said)"; rast get c/more; test $(rast export | wc -l) = 999"#)
            try shell.run("test ! -e rast-move.jsonl")
        }

        @Test("a write between the plan and the transaction is never lost")
        func concurrentWrites() throws {
            let writes = [
                (2, "put a/k1 new"), (2, "put a/added new"), (2, "delete a/k1"), (2, "put b/k1 new"),
                (500, "put b/k2 new"),
            ]
            for (count, write) in writes {
                try shell.run("seq -f k%g=1 \(count) | rast import - --prefix a/ --timeout 1m; rm -f written")
                let proxy = try proxy(
                    .runs(after: #"{"get":"#) { _ = try? shell.run("rast \(write); rast export >written") })
                defer { proxy.end() }
                try shell.run(
                    "rast move --prefix a/ b/ --force --timeout 1m --endpoints 127.0.0.1:\(proxy.port)", 1,
                    "concurrently")
                try shell.run("rast export | cmp - written")
            }
        }

        @Test("a move whose response is lost reports its success")
        func lostResponse() throws {
            let proxy = try proxy(.drops(1...1, containing: #"{"put":"#))
            defer { proxy.end() }
            try shell.run(
                "rast put a 1; rast move a b --timeout 1m --endpoints 127.0.0.1:\(proxy.port)", 0,
                "rast undo 3 ")
        }
    }
}
