// `rast history`, `undo`, `revert`, `--at`, and the examples of history.md.
import Foundation
import Testing

extension CLI {
    @Suite("History and undo", .serialized)
    struct HistoryCommands {
        /// A shell whose commands go to a new node.
        private func session(_ flags: String = "") throws -> ShellSession {
            let (shell, port) = (try ShellSession(), try Ports.free(1)[0])
            try shell.run("rast token create root --admin --file tokens >'my token'")
            try shell.start(
                "rast serve --data d --listen 127.0.0.1:\(port) \(flags)", until: LogMessage.becameLeader)
            shell.profile = "export RAST_ENDPOINTS=http://127.0.0.1:\(port)"
            return shell
        }

        @Test("the examples of history.md print the shown output")
        func recipe() throws {
            let page = URL(filePath: #filePath).deletingLastPathComponent()
                .appending(path: "../../../docs/guide/history.md")
            let blocks = try String(contentsOf: page, encoding: .utf8).components(separatedBy: "\n```bash\n")
            let script = blocks.dropFirst().map { $0.components(separatedBy: "\n```")[0] }
                .joined(separator: "\n")
            let shown = script.split(separator: "\n").compactMap { line in
                line.range(of: "# → ").map { String(line[$0.upperBound...]) }
            }
            try #require(shown.count > 10)
            // `rast get` ends its line only on a terminal.
            let terminal = #"rast() { command rast "$@" && { [ "$1" != get ] || echo; }; }"#
            let output = try session().run("set -e; \(terminal)\n\(script)")
            func lines(_ text: String) -> [Substring] {
                text.replacing(/\d{4}-\d\d-\d\dT[\d:]{8}Z/, with: "TIME")
                    .replacing(/127.0.0.1:\d+/, with: "NODE").replacing(/--cluster \w{16}/, with: "ID").split(
                        separator: "\n")
            }
            #expect(lines(output) == lines(shown.joined(separator: "\n")))
        }

        @Test("only the table on a terminal leaves out expiring keys, and says so")
        func expiring() throws {
            let shell = try session()
            try shell.run("rast put app/color blue && rast put app/web-1 10.0.0.1 --ttl 10m")
            let table = try shell.run("SHELL=/bin/sh script -qec 'rast history --all' /dev/null </dev/null")
            #expect(table.contains("app/color"))
            #expect(!table.contains("app/web-1"))
            #expect(table.contains("keys with a TTL or lease are hidden"))
            #expect(try shell.run("rast history --all").contains("app/web-1"))
        }

        @Test(
            "the printed undo can be pasted, whatever the prefix, and has the options but no secret",
            arguments: ["-x/", "a'\u{301}; touch bad #", "\\e[2J\\n\\\\'$(touch bad)"])
        func undo(escapedPrefix: String) throws {
            let shell = try session("--tokens tokens")
            try escapedPrefix.write(toFile: "\(shell.folder.path)/prefix", atomically: true, encoding: .utf8)
            shell.profile += """

                p=$(printf %b "$(cat prefix)"); url=$RAST_ENDPOINTS; unset RAST_ENDPOINTS
                r() { rast "$1" --endpoints $url --token-file 'my token' "${@:2}"; }
                """
            try shell.run(#"r put -- "${p}k" $'\e[31mred' && r delete --prefix -- "$p" 2>undo"#)
            let undo = try shell.run("cat undo", 0, "rast undo 3 --cluster ", "--token-file 'my token'")
            #expect(try !undo.contains(shell.run("printf $(cat 'my token')")))
            let output = try shell.run(
                #"eval "$(sed 's/^rast: to undo[^:]*: //' undo)" && r history --all && r history -- "${p}k""#,
                0, "restored 1 key", #"  \x1b[31mred"#)
            #expect(!(undo + output).utf8.contains(0x1B))
            try shell.run("test ! -e bad")
        }

        @Test("all pages of a past list show one state, and dry runs change nothing")
        func pages() throws {
            let shell = try session()
            try shell.run("curl -sf --noproxy '*' -Z -o /dev/null -X PUT -d x $RAST_ENDPOINTS/kv/a/[1-1001]")
            #expect(try shell.run("rast delete --prefix a/ --dry-run 2>/dev/null | wc -l") == "1001\n")
            try shell.run("rast delete --prefix a/", 0, "1001\n", "rast undo 1003 ")
            try shell.run("rast revert --prefix a/ --to 1002 --dry-run", 0, "restore\t<1 more>")
            #expect(try shell.run("rast list a/ --at 1002 | wc -l; rast list a/") == "1001\n")
        }

        @Test("a revert names the keys that it leaves alone, and refuses a state that is not known")
        func limits() throws {
            let shell = try session("--history-events 1")
            try shell.run("rast put a/b 1 && rast put a/b 2 && rast put a/lock x --ttl 1h")
            try shell.run(
                "rast revert --prefix a/ --to 2", 0, "restored 1 key", "lease: a/lock", "rast undo 5 ")
            try shell.run("rast revert a/lock --to 2", 1, "TTL or lease")
            try shell.run("for value in {1..12}; do rast put hot $value; done")
            try shell.run("rast revert hot --to 6", 1, "nothing was changed", "rast history hot")
            try shell.run(
                "rast get hot --at 6", 1, "incomplete at revision 6", "The key hot has changed more often",
                "available revision is 7,")
            try shell.run("rast get hot --at 7")
            #expect(try shell.run("rast get hot; rast get a/b --at 3") == "122")
        }

        @Test("a diff is one that patch applies, names binary values, and has no control characters")
        func diff() throws {
            let shell = try session()
            try shell.run(
                #"""
                seq 1 60 >old; sed -e '3d;20s/$/\tx\\/;22a new' -e '40,42d;$a end' old >new
                rast put f/text - <old; printf 'a\0' | rast put f/binary -; rast put f/gone 1
                rast put f/text - <new; printf 'b\0b' | rast put f/binary -; rast delete f/gone
                rast put f/red $'\e[31m'
                """#)
            try shell.run(
                "rast diff --key f/text --from 2 | tail -n +3 | cmp - <(diff -u old new | tail -n +3)")
            let text = try shell.run(
                "rast diff f/ --from 4 --exit-code", 1, "Binary values differ: 2 bytes, then 3 bytes\n",
                "--- f/gone\trevision 4\n+++ /dev/null\tnow\n@@ -1 +0,0 @@\n-1\n", #"+\x1b[31m"#)
            #expect(!text.utf8.contains(0x1B))
            let objects = try shell.run(
                #"""
                rast put f/raw - < <(printf '\377') >/dev/null
                rast -o json diff f/ --from 6 | jq -c '[.key, .old.value, .new.value, .new.encoding]'
                """#)
            #expect(
                objects == #"""
                    ["f/gone","1",null,null]
                    ["f/raw",null,"/w==","base64"]
                    ["f/red",null,"\u001b[31m","utf-8"]

                    """#)
            #expect(try shell.run("rast diff f/t --from 5 --to 7 --exit-code") == "")
        }

        @Test(
            "times are taken as people type them, and a local one is explained",
            arguments: [
                ("2001-07-04", "CEST, is 2001-07-03T22:00:00.000Z"),
                ("2001-01-04 09:30", "CET, is 2001-01-04T08:30:00.000Z"),
                ("2001-01-04 09:30:05+02:00", "at 2001-01-04T07:30:05Z"),
                ("2001-01-04t09:30:05.4 -0100", "at 2001-01-04T10:30:05.400Z"),
                ("1w2d ago", "before it was created"),
            ])
        func times(typed: String, meaning: String) throws {
            let shell = try session()
            try shell.run(
                "rast put a 1; TZ=CET-1CEST,M3.5.0,M10.5.0/3 rast get a --at '\(typed)'", 1, meaning)
        }

        @Test(
            "a bulk change that could not be undone needs --yes, also in a dry run",
            arguments: [
                "delete --prefix a/", "delete --all", "import new --prefix a/ --prune",
                "import both --prefix a/",
                "revert --prefix a/ --to 2", "undo 3", "move --prefix a/ b/", "copy other a/large --force",
                "txn delete.json",
            ])
        func noUndo(change: String) throws {
            let shell = try session("--versions-bytes 1000")
            try shell.run(
                """
                rast put other 1; seq 1000 | rast put a/large -; rast export >before
                echo b=1 >new; printf 'b=1\\nlarge=1\\n' >both
                echo '{"then":[{"delete":{"prefix":"a/"}},{"delete":{"key":"other"}}]}' >delete.json
                """)
            for option in change.hasPrefix("txn") ? [""] : ["--dry-run", ""] {
                try shell.run("rast \(change) \(option)", 1, "cannot be undone", "`rast backup . ", "--yes")
            }
            try shell.run("rast export | cmp - before")
            let text = try shell.run("rast \(change) --yes", 0, "cannot be undone", "to try it: rast undo 4 ")
            #expect(!text.contains("to undo this"))
        }

        @Test("an import is refused if the first step of its undo would displace what the last one needs")
        func undoInSteps() throws {
            let shell = try session("--versions-bytes 10000")
            try shell.run(
                "rast put a/K1 old; seq 100001 | sed 's/.*/K&=1/' >many.env; head many.env >few.env")
            try shell.run("rast import many.env --prefix a/ --prune", 1, "cannot be undone", "--yes")
            try shell.run("rast import few.env --prefix a/ --prune", 0, "to undo this")
        }

        @Test(
            "only with --yes, an undo is sent although its dry run has timed out", arguments: ["", "--yes"])
        func lateVerdict(option: String) throws {
            let node = try CannedServer([(504, #"{"code":"timeout","detail":"The request timed out."}"#)])
            defer { node.end() }
            try ShellSession().run("rast undo 3 \(option) --timeout 1s --endpoints \(node.url)", 3)
            let isSent = node.requests.contains { $0.contains("revisions") && !$0.contains("dryRun") }
            #expect(isSent == (option == "--yes"))
        }

        @Test("the first change after a restore gets a verdict too")
        func restoredCluster() throws {
            let (shell, port) = (try session(), try Ports.free(1)[0])
            try shell.run(
                "seq 1000 | rast put a/large -; rast backup b.gz; rast restore b.gz --data restored")
            try shell.start(
                "rast serve --data restored --listen 127.0.0.1:\(port) --versions-bytes 1000",
                until: LogMessage.becameLeader)
            try shell.run("rast delete --prefix a/ --endpoints 127.0.0.1:\(port)", 1, "the old values")
        }

        @Test("an import counts only the keys that it changes")
        func unchangedKeys() throws {
            let shell = try session("--versions-bytes 1000")
            try shell.run("rast put a/a 1; seq 1000 | rast put a/large -; rast put a/z 1")
            try shell.run("printf 'a=2\\nz=2\\n' | rast import - --prefix a/", 0, "to undo this")
        }

        @Test(
            "nothing is refused for keys that have no history",
            arguments: [("1000", "--ttl 1h", "values with a TTL"), ("0", "", "keeps no versions")])
        func noHistory(budget: String, option: String, words: String) throws {
            let shell = try session("--versions-bytes \(budget)")
            try shell.run("seq 1000 | rast put a/large - \(option); rast delete --prefix a/", 0, words)
        }

        @Test("a token that may only write gets the same verdict")
        func writerVerdict() throws {
            let shell = try session("--tokens tokens --versions-bytes 1000")
            shell.profile += "; export RAST_TOKEN=$(cat 'my token')"
            try shell.run("rast token create writer --grant a/:w --to writer")
            try shell.run("rast put a/small/k 1; seq 1000 | rast put a/large -")
            try shell.run("rast delete --prefix a/ --token-file writer", 1, "the old values exceed")
            try shell.run("rast delete --prefix a/small/ --token-file writer", 0, "to undo this")
        }

        @Test(
            "each way back restores a permanent value whose key was given a TTL",
            arguments: ["rast put f/a on --ttl 1h", "rast expire f/a 1h"],
            [
                "rast undo 4", "rast revert f/a", "rast revert --prefix f/ --to 3", "rast import saved.gz",
                "rast import before", "rast put f/a off --ttl none",
                "echo f/a=off | rast import - --format properties --ttl none",
            ])
        func takenBackTTL(change: String, repair: String) throws {
            let shell = try session()
            try shell.run("rast put f/a older; rast put f/a off; rast backup saved.gz; rast export >before")
            try shell.run(change)
            try shell.run("rast diff f/ --from 3 --exit-code", 1, #"Expiry of "f/a" differs"#)
            try shell.run("rast diff --key f/a --from 3 -o json | jq -e .ttlChanged")
            try shell.run("rast import saved.gz --dry-run --detailed-exit-code", 4, "1 changed")
            try shell.run("\(repair) && rast export | cmp - before")
        }

        @Test("an undo names the keys that it leaves out")
        func partialUndo() throws {
            let shell = try session()
            try shell.run("rast put a/1 x; rast put a/2 x --ttl 10m")
            try shell.run("rast delete --prefix a/", 0, "the undo skips 1 key: ", "to undo this")
        }

        @Test("a transaction that changes several keys prints the command that undoes it")
        func transactionUndo() throws {
            let shell = try session()
            let one = #"{"then":[{"put":{"key":"a/b/1","value":"x"}},{"delete":{"prefix":"none/"}}]}"#
            #expect(try shell.run("rast txn - <<<'\(one)'") == "2\n")
            let two =
                #"{"then":[{"delete":{"prefix":"a/b/"}},{"add":{"key":"a/n","by":1}},{"get":{"key":"z"}}]}"#
            try shell.run("rast txn - <<<'\(two)'", 0, "to undo this: rast undo 3 ")
        }

        @Test(
            "a printed undo takes back its change, and spares the writes of others",
            arguments: [
                "rast delete --all", "rast revert --all --to 1", "printf 'k%s=1\\n' {1..11} | rast import -",
                #"rast txn - <<<'{"then":[{"add":{"key":"a\u0000","by":1}},{"delete":{"key":"b"}}]}'"#,
            ])
        func narrowUndo(change: String) throws {
            let shell = try session("--history-events 1")
            try shell.run("rast put a 1; rast put b 1; rast export >before; \(change) 2>undo; rast put z 1")
            try shell.run(#"eval "$(grep -o 'rast undo.*' undo)" && rast get z && rast delete z"#)
            try shell.run("rast export | cmp - before")
        }

        @Test("the undo of a large import has all its transactions, and no write between them")
        func largeImportUndo() throws {
            let shell = try session()
            try shell.run(
                #"""
                seq -f 'k%g=1' 3001 >e
                count() { curl -s --noproxy '*' -X POST "$RAST_ENDPOINTS/kv/n?add=1" >/dev/null; }
                until [ -e undo ]; do count; done &
                rast import e 2>log; mv log undo; wait
                """#)
            let count = try shell.run("rast get n")
            try shell.run(#"eval "$(grep -o 'rast undo.*' undo)""#, 0, "deleted 3001")
            #expect(try shell.run("rast list --keys; rast get n") == "n\n" + count)
        }

        @Test(
            "an import that has lost a response prints no undo that silently lacks a revision",
            arguments: [
                (10, 1...1, Int32(0), "to undo this: rast undo 2 "),
                (1_000, 1...1, 0, "to undo this: rast undo 2 "),
                (1_001, 2...Int.max, 3, "the undo skips the last step"),
            ])
        func lostResponse(keys: Int, lost: ClosedRange<Int>, status: Int32, words: String) throws {
            try withProgramShell { shell, cluster in
                let proxy = try TamperingProxy(before: cluster[1].port, .drops(lost, containing: #"{"put":"#))
                defer { proxy.end() }
                let output = try shell.run(
                    "seq -f k%g=1 \(keys) | rast import - --endpoints http://127.0.0.1:\(proxy.port)", status,
                    words)
                #expect(output.contains("rast undo"))
            }
        }

        @Test("an undo names the writers, refuses after a later write, and on another cluster")
        func refusals() throws {
            let shell = try session("--tokens tokens")
            shell.profile += "; export RAST_TOKEN=$(cat 'my token')"
            try shell.run("rast put a good; rast put a bad; rast put t x --ttl 1h")
            try shell.run("rast undo 3 --cluster 0123456789abcdef", 1, "another cluster")
            try shell.run("rast undo 3 --dry-run", 0, "restore\ta\n", "would undo revision 3 by root")
            try shell.run("rast undo 3", 0, "undoing revision 3 by root")
            try shell.run("rast undo 3", 1, #""a" has changed since: revision 5 by root"#)
            try shell.run("rast undo 4", 1, "TTL or lease: t")
            try shell.run("rast undo 9", 1, "future")
            try shell.run(
                "rast revert a", 1, "is revision 5 by root", "itself restored", "back: rast undo 5 --cluster "
            )
            try shell.run("rast undo 2-3 5 && rast list --keys", 0, "deleted 1")
        }

        @Test("a change is found by its period among busy folders, by its author, and by paging")
        func search() throws {
            let shell = try session("--tokens tokens")
            shell.profile += """

                export RAST_TOKEN=$(cat 'my token')
                fill() { curl -sf --noproxy '*' -H "Authorization: Bearer $RAST_TOKEN" -X PUT -d x "$@"; }
                revisions() { "$@" 2>log | tail -n +2 | cut -d' ' -f1 | xargs; }
                """
            try shell.run(
                """
                rast token create ci --grant shop/:rw --to ci && rast put shop/config/a good &&
                rast put shop/config/a bad --token-file ci && fill "$RAST_ENDPOINTS/kv/shop/queue/[1-150]"
                """)
            #expect(try shell.run("revisions rast history --prefix shop/ --from 1h") == "3 2\n")
            try shell.run("cat log", 0, #"hidden: "shop/queue/" (150 writes)"#, "--busy")
            #expect(try shell.run("revisions rast history --prefix shop/ --by ci") == "3\n")
            #expect(try shell.run("revisions rast history shop/config/a --to 2") == "2\n")
            try shell.run("rast history shop/config/a --from 3", 1, "no version")
            let json = "rast history --prefix shop/ --from 1 -o json | jq '.changes[0].revision'"
            #expect(try shell.run(json) == "153\n")
            let pages = try shell.run(
                """
                revisions rast history --prefix shop/ --from 2 --to 6 --limit 2 --busy
                revisions eval "$(sed -n 's/.*older changes: //p' log)"; cat log
                """)
            #expect(pages == "6 5\n4 3\n")
        }

        @Test(
            "a revert of a key restores its last different value, but not twice",
            arguments: [
                ("good bad bad bad", "good"), ("good -", "good"), ("old - good -", "good"),
                ("good - bad bad", "good"),
            ])
        func differentValue(writes: String, restored: String) throws {
            let shell = try session()
            try shell.run("for v in \(writes); do [ $v = - ] && rast delete k || rast put k $v; done")
            #expect(try shell.run("rast revert k >/dev/null 2>&1 && rast get k") == restored)
            try shell.run("rast revert k", 1, "nothing was changed")
            try shell.run("rast put k good && rast revert k", 1, "nothing was changed")
            #expect(try shell.run("rast get k") == restored)
        }

        @Test(
            "a refused second revert prints a command that does it", arguments: ["true", "rast put k good"])
        func secondRevert(between: String) throws {
            let shell = try session()
            try shell.run("rast put k good; rast put k bad; rast revert k; \(between)")
            try shell.run("rast revert k 2>log", 1)
            try shell.run(#"eval "$(sed -n 's/.*take it back: //p' log)""#, 0, "restored 1 key")
            #expect(try shell.run("rast get k") == "bad")
        }

        @Test("a diff shows what is known, and names the other keys")
        func partialDiff() throws {
            let shell = try session("--history-events 1")
            try shell.run(
                """
                fill() { curl -sf --noproxy '*' -X PUT -d "$1" "$RAST_ENDPOINTS/kv/shop/$2"; }
                fill good config; fill 0 'views/[1-6]'; fill 0 visits; fill a 'session?ttl=1h'
                for n in {1..12}; do fill $n 'views/[1-6]'; fill $n visits; done
                fill b 'session?ttl=1h'; fill bad config
                """)
            try shell.run(
                "rast diff shop/ --from 10", 0, "-good\n+bad\n", #"TTL or lease: "shop/session""#,
                #"versions are gone: "shop/visits", 6 keys in "shop/views/""#)
            try shell.run("rast diff shop/ --from 10 --detailed-exit-code", 4)
            try shell.run("rast diff shop/views/ --from 10 --detailed-exit-code", 1, "may differ")
            try shell.run("rast diff shop/session --from 10 --exit-code", 0, "skipped")
            try shell.run("rast diff shpo/ --from 10", 0, "no key has the prefix")
            try shell.run("rast diff shop/ --from 1w", 1, "before it was created", "revision is 1.")
        }

        @Test("a diff has the keys of all pages")
        func longDiff() throws {
            let shell = try session()
            try shell.run("seq -f k%g=1 10001 | rast import - --prefix a/")
            #expect(try shell.run("rast diff a/ --from 1 -o json | jq .key | uniq | wc -l") == "10001\n")
        }

        @Test("a revert of a key deletes it only with --to, and says why. A content type is a difference")
        func onlyValue() throws {
            let shell = try session()
            try shell.run("rast put other 1; rast put k 1; rast put k 1; rast revert k", 1, "no other value")
            try shell.run("rast put k 1 --content-type text/x-new && rast revert k", 0, "restored 1 key")
            try shell.run("rast revert k --to 2", 0, "was created after revision 2", "not a version")
            try shell.run(
                "rast put t held --ttl 1h; rast delete t; rast put t new; rast revert t", 1, "had a TTL")
            try shell.run("rast get t", 0, "new")
        }

        @Test("a duration counts by the cluster's clock")
        func clusterClock() throws {
            let status = #"{"node":{"id":1,"time":"2001-01-04T09:30:00.000Z"},"cluster":{"leader":{"id":1}}}"#
            let node = try CannedServer([(200, status), (404, #"{"code":"key_not_found"}"#)])
            defer { node.end() }
            try ShellSession().run(
                "rast get a --at 10m --endpoints \(node.url)", 1, "behind this machine's",
                "at 2001-01-04T09:20:")
        }

        @Test("an import prints the command that undoes it, and an export has a past state")
        func importUndo() throws {
            let shell = try session()
            try shell.run("rast put app/old 1; mkdir new; echo 2 >new/b")
            #expect(try !shell.run("rast import new --prefix app/ --prune --dry-run").contains("undo"))
            try shell.run("rast import new --prefix app/ --prune", 0, "rast undo 3 ")
            #expect(try shell.run("rast export app/ --at 2 --format env") == "old=1\n")
            try shell.run("rast export app/ --at 2001-01-01", 1, "oldest available revision is 1")
        }

        @Test("a version from before a restore can be read and restored")
        func restored() throws {
            let (shell, port) = (try session(), try Ports.free(1)[0])
            try shell.run("rast put app/color good && rast backup b.gz && rast restore b.gz --data restored")
            try shell.start(
                "rast serve --data restored --listen 127.0.0.1:\(port)", until: "format 11 is active")
            shell.profile = "export RAST_ENDPOINTS=http://127.0.0.1:\(port)"
            try shell.run("rast put app/color wrong && rast get app/color --at 2", 0, "good")
            try shell.run("rast revert app/color --to 2 && rast get app/color", 0, "good")
        }

        @Test("no command takes a folder for an absent key, and each accepts --prefix")
        func folders() throws {
            let shell = try session()
            try shell.run("rast put pay/A 100; rast put pay/A 0; rast put old/A 1; rast delete old/A")
            for name in ["pay/", "pay", "old"] {
                for words in ["revert", "revert --to 2 -o json", "history --purge", "diff --from 2 --key"] {
                    try shell.run("rast \(words) \(name)", 1, "is a folder", "--prefix \(name.prefix(3))/")
                }
            }
            try shell.run("rast revert pa --to 2 && rast history pa --purge && rast revert pay/A --to 3")
            try shell.run("rast delete pay -o json", 1, "--prefix pay/")
            try shell.run("rast watch --key pay --count 1 -- true", 0, "--prefix")
            for words in ["list", "export", "usage", "diff --from 2", "watch --initial --count 1"] {
                #expect(try shell.run("rast \(words) --prefix pay/") == shell.run("rast \(words) pay/"))
            }
            try shell.run("rast revert pay/ --to 2 2>&1 | sed 's/.*Use: //' | sh")
            try shell.run("rast exec --prefix=pay/ -- sh -c 'echo $A $0' --prefix", 0, "100 --prefix")
        }

        @Test("wrong usage is refused before any request")
        func usage() throws {
            let shell = try ShellSession()
            shell.profile = "export RAST_ENDPOINTS=http://127.0.0.1:\(try Ports.free(1)[0])"
            for command in [
                "revert --prefix a", "diff a", "diff --from 2", "diff a --key a --from 2", "revert --to 2",
                "revert --prefix '' --to 2", "revert --all a --to 2",
                "revert a --to 0", "revert a --to -5m", "revert a --to 1.5", "get a --at 2027-02-30",
                "get a --at 1w2",
                "get a --at 2 --wait 1s", "history --purge --prefix ''", "delete a --dry-run",
                "undo", "undo 1", "undo a/b", "undo 5-3", "undo 2-9999999999", "undo 2 --cluster prod",
                "history a --purge --from 2", "history --all --purge --by ci", "history a --no-busy",
                "history --all --by ''", "history --all --to yesterday",
            ] {
                try shell.run("rast \(command)", 2)
            }
        }
    }
}
