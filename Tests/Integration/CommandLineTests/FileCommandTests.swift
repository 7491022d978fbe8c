// `rast export` and `rast import` with a real node, and the guards against mistaken arguments.
import Foundation
import Testing

extension CLI {
    @Suite("rast export and rast import of files")
    struct FileCommands {
        private let shell: ShellSession
        private let node: ImportNode

        init() throws {
            shell = try ShellSession()
            node = try ImportNode(in: shell, "--max-value-size 1000")
            shell.profile = """
                set -eo pipefail; export RAST_ENDPOINTS=\(node.url)
                api() { curl -s --noproxy '*' "$RAST_ENDPOINTS$@"; }
                """
        }

        @Test(
            "an export and a backup give the same bytes and types again, and unchanged keys are not written")
        func roundTrip() throws {
            try node.call("kv/put", #"{"key":"YS//","value":"AP8="}"#)
            try shell.run(
                """
                head -c 1000 /dev/urandom >v.png; rast put a/png --file v.png; rast put a/empty ''
                rast put ab outside; rast export a/ >first; rast backup saved
                """)
            for source in ["first", "saved --select a/", "- <saved --select a/"] {
                try shell.run("rast delete --prefix a/; rast import \(source)", 0, "3 added, 0 changed")
                try shell.run("rast export a/ | cmp - first; grep image/png first; grep keyBase64 first")
            }
            #expect(try shell.run("rast import first") == "0 added, 0 changed, 0 deleted, 3 unchanged\n")
            try shell.run("rast import first --select a/ --prefix b/; rast get b/png | cmp - v.png")
            try shell.run(
                "rast export a/ --to out/a; rast import out/a --prefix a/ --prune", 0, "3 unchanged")
            try shell.run("echo x=1 | rast import - --prefix a/ --prune", 0, "1 added, 0 changed, 3 deleted")
            try shell.run("head -c -9 saved | rast import -", 1, "not a complete backup")
        }

        @Test("saved lists of rast and etcd give their keys, and other saved responses prune nothing")
        func dumps() throws {
            try node.grant(7)
            try node.put(["a/held"], "x", lease: 7)
            try shell.run(
                """
                rast put a/x 1; rast put a/y ''; rast export >before; api /kv?prefix=a/ >page
                api /v3/kv/range -d '{"key":"YS8=","range_end":"YTA="}' >range
                """)
            for (dump, format) in [("page", "json"), ("range", "yaml")] {
                try shell.run("rast import \(dump) --prefix a/", 1, "--select a/ instead")
                try shell.run("rast import \(dump) --prefix a/ --prune --format \(format)", 1, "a saved list")
                try shell.run(
                    "rast import \(dump) --select a/ --prune", 0, "0 deleted, 2 unchanged", "a/held")
            }
            for target in [
                "/kv?limit=1", "/kv?keys", "/kv?delimiter=/", "/kv?count", "/kv/a/x?history", "/kv/absent",
                "/kv?history&prefix=a/",
            ] {
                try shell.run("api '\(target)' | rast import - --prefix a/ --prune", 1, "Nothing was changed")
            }
            try shell.run("rast export | cmp - before")
        }

        @Test("a transaction takes the entries of a list")
        func listedEntries() throws {
            try node.call("kv/put", #"{"key":"YS//","value":"AP8="}"#)
            try shell.run(
                """
                head -c 1000 /dev/urandom >v.png; rast put a/png --file v.png; rast export >first
                api /kv | jq '{then: [{put: .entries[]}]}' >txn; rast delete --all
                api /txn -d @txn; rast export | cmp - first
                """)
            let long = String(repeating: "A", count: 1_336)
            for (members, words) in [
                (#""value":"\#(long)""#, "too_large"),
                (#""value":"\#(long)","encoding":"base64""#, "1002 bytes"),
                (#""value":"!","encoding":"base64""#, "not base64"),
                (#""value":"","encoding":"x""#, "utf-8 or"),
                (#""value":"","revision":3"#, "belongs in if"),
                (#""base64":"","encoding":"utf-8""#, "applies to"),
                (#""value":"","keyBase64":"""#, "bad_key"),
                (#""value":"","keyBase64":"/w==","contentType":"a/b""#, "have a content type"),
            ] {
                try shell.run(#"api /txn -d '{"then":[{"put":{"key":"k",\#(members)}}]}'"#, 0, words)
            }
        }

        @Test("1,000 changes are atomic, and a larger import continues where it has stopped")
        func sizes() throws {
            try shell.run("seq -f 'k%g=1' 999 >e; printf 'z=%01001d\\n' 0 >large")
            try shell.run("cat e large | rast import -", 1, "refuses \"z\"")
            #expect(try shell.run("rast list").isEmpty)
            try shell.run("seq -f 'm%g=1' 5 >>e; cat e large | rast import -", 1, "1000 of 1005 changes were")
            try shell.run("rast import e", 0, "4 added, 0 changed, 0 deleted, 1000 unchanged, at revision 3")
            #expect(try shell.run("rast export | wc -l") == "1004\n")
        }

        @Test("a TTL is kept, and keys with a lease are left to their holder")
        func lifetimes() throws {
            try node.grant(7)
            try node.put(["a/held"], "x", lease: 7)
            try shell.run("rast put a/t 1 --ttl 1h; rast export a/ >f; rast backup saved")
            for source in ["f", "saved"] {
                try shell.run("rast import \(source) --prefix b/", 0, "1 added", "or lease: \"b/a/held\"")
                try shell.run("api /kv/b/a/t?format=json | jq -e '.ttl > 3000'; rast delete b/a/t")
            }
            try shell.run("echo held=y | rast import - --prefix a/", 1, "belongs to lease 7")
            try shell.run("echo n=1 | rast import - --prefix a/ --prune", 0, "0 deleted", #""a/held", "a/t""#)
        }

        @Test("settings leave out expiring keys, and their import needs a choice about a TTL")
        func expiringSettings() throws {
            try node.grant(7)
            try node.put(["a/held"], "x", lease: 7)
            try shell.run("rast put a/t 1 --ttl 1h; rast export a/ --format env", 1, "no permanent keys")
            try shell.run("rast put a/p 1; rast export a/ --format env >e", 0, #""a/held", "a/t""#)
            #expect(try shell.run("cat e; rast export a/ --to out &>/dev/null; ls out") == "p=1\np\n")
            for value in [1, 2] {
                try shell.run(
                    "echo t=\(value) | rast import - --prefix a/", 1, #""a/t""#, "--keep-ttl", "--ttl none")
            }
            try shell.run("echo t=1 | rast import - --prefix a/ --ttl 1h", 2, "only none")
            try shell.run("echo t=1 | rast import - --prefix a/ --keep-ttl", 0, "1 unchanged")
            try shell.run("echo t=2 | rast import - --prefix a/ --keep-ttl", 0, "1 changed")
            try shell.run(#"api /kv/a/t?format=json | jq -e '.value == "2" and .ttl > 3000'"#)
        }

        @Test(
            "an import overwrites a concurrent write, but does not remove its TTL",
            arguments: [("", Int32(0), "imported"), ("--ttl 1h", 1, "concurrent")])
        func concurrentTTL(option: String, status: Int32, value: String) throws {
            let port = try #require(URL(string: node.url)?.port)
            let proxy = try TamperingProxy(
                before: UInt16(port),
                .runs(after: #"{"get":"#) { [shell] in _ = try? shell.run("rast put k concurrent \(option)") }
            )
            defer { proxy.end() }
            try shell.run(
                "echo k=imported | rast import - --timeout 1m --endpoints 127.0.0.1:\(proxy.port)", status)
            #expect(try shell.run("rast get k") == value)
        }

        @Test("pairs with Key and Value are decoded as Base64 only in a dump of Consul")
        func pairs() throws {
            try shell.run(#"echo '[{"Key":"stage","Value":"prod"}]' >tags.json"#)
            try shell.run("rast import tags.json", 1, "add --format jsonl or --format consul")
            try shell.run("rast import tags.json --format jsonl")
            try shell.run(#"echo '[{"Key":"name","Flags":0,"Value":"c2hvcA=="}]' | rast import -"#)
            #expect(try shell.run("rast get stage; rast get name") == "prodshop")
        }

        @Test(
            "transactions and dumps are read as Windows saves them",
            arguments: ["UTF-8", "UTF-16LE", "UTF-16BE"])
        func encodings(encoding: String) throws {
            try shell.run(
                #"""
                saved() { { printf '\357\273\277'; cat; } | iconv -f UTF-8 -t \#(encoding); }
                echo '{"then":[{"put":{"key":"a","value":"ä"}}]}' | saved | rast txn -
                for key in b c d s/1; do echo "{\"key\":\"$key\",\"value\":\"ö\"}"; done | saved >dump
                rast import dump --select s/
                """#)
            #expect(try shell.run("rast list | cut -f 1,3") == "a\tä\ns/1\tö\n")
        }

        @Test("a dry run and mistaken arguments change nothing")
        func guards() throws {
            try node.put(["a/x", "a/y", "b/00000001-report"], "1")
            try shell.run("rast export >before; printf 'x=2\\nz=3' >e; mkdir no")
            try shell.run(
                "rast import e --prefix a/ --prune --dry-run", 0,
                "change\ta/x\nadd\ta/z\ndelete\ta/y\nDry run")
            let cases: [(String, Int32, String)] = [
                ("import e --prune", 2, "non-empty"), ("import e --prune --prefix ''", 2, "non-empty"),
                ("import e --prune --prefix a", 2, "ends within a name"),
                ("import no --prefix a/ --prune", 1, "no keys"),
                ("import - --prefix a/ --prune </dev/null", 1, "no keys"),
                ("import before --prefix a/ --prune", 1, "--select a/ instead"),
                ("import before --select c/", 1, "no keys with the prefix"),
                ("import missing", 1, "cannot read"),
                ("import e --replace", 2, "need --from-etcd"), ("import", 2, "is missing"),
                ("import --from-etcd \(node.url) --dry-run", 2, "need SOURCE"),
                ("import \(node.url)", 2, "cannot be a URL"), ("import e --format consul", 1, "e, line 1"),
                ("backup e", 1, "is not a backup"),
                ("bench --prefix b/ --keys 100 --no-preload", 1, "was not written by"),
            ]
            for (command, status, words) in cases { try shell.run("rast \(command)", status, words) }
            try shell.run("rast export | cmp - before; grep x=2 e")
        }

        @Test("no key leaves its folder, and no link brings other files in")
        func folders() throws {
            try shell.run("mkdir out other; ln -s ../other out/link; echo secret >other/file")
            for (index, name) in ["../x", "/x", "b//c", "link/x", "link", ".git/config", "A/b", "", "x\0"]
                .enumerated()
            {
                try node.put(["\(index)/A", "\(index)/\(name)"], "v")
                try shell.run("rast export \(index)/ --to out", 1, "Nothing was written")
            }
            #expect(try shell.run("find out other -type f") == "other/file\n")
            try shell.run("rast import out", 1, "out/link: this symbolic link")
            try shell.run("rm out/link; ln -s . out/loop; rast import out", 1, "out/loop: this symbolic link")
            try shell.run(
                """
                rm out/loop; mkdir out/.git out/..data; touch out/.git/HEAD
                echo 1 >out/..data/a.json; ln -s ..data/a.json out; rast import out --prefix f/
                """, 0, "1 added")
            try shell.run("rast export f/", 0, #""key":"f/a.json""#, "application/json")
        }

        @Test("a shell reads exported variables as their values, and runs none of them")
        func variables() throws {
            let value = "'; touch run; '$(touch run) `touch run` \"\\\r\n# ä\n"
            try node.put(["e/A"], value)
            try shell.run("rast export e/ --format env >e", 0, "\"e/A\" has", "docker compose")
            #expect(try shell.run(#". ./e; printf %s "$A""#) == value)
            try shell.run("test ! -e run; rast import e --prefix e/", 0, "1 unchanged")
            for (index, name) in ["$(touch run)", "a/b", "1a", "RANDOM", "LD_PRELOAD"].enumerated() {
                try node.put(["\(index)/A", "\(index)/\(name)"], "a[$(touch run)]")
                try shell.run("rast export \(index)/ --format env >e", 1, "cannot be a variable")
                try shell.run("test ! -s e")
            }
        }

        @Test("shells and libraries read random values of an export as they were stored")
        func otherReaders() throws {
            let script = URL(filePath: #filePath).deletingLastPathComponent().appending(
                path: "../../Acceptance/commands/check-files")
            try shell.run("'\(script.path)' --rast \"$(command -v rast)\" --values 150", 0, "passed")
        }

        @Test("nested settings come back with their arrays, and with names that cannot be nested")
        func nested() throws {
            try shell.run(
                """
                printf 'db:\\n  hosts:\\n  - a\\n  - 1\\n  port: "5"\\nflag: "no"\\n' >in.yaml
                rast import in.yaml --prefix a/; rast export a/ --format yaml | cmp - in.yaml
                rast export a/ -o json | jq -e '. == {db: {hosts: ["a", 1], port: "5"}, flag: "no"}'
                rast put a/flag/x 1; rast put a//y/ 2; rast export a/ --format json >out.json
                rast import out.json --prefix a/ --prune --dry-run --exit-code
                """, 0, "5 unchanged")
            try shell.run("printf '\\377' | rast put a/bin -; rast export a/ --format json", 1, "is not text")
            try shell.run("rast export a/ --format yaml | rast import - --prefix a/", 0, "6 unchanged")
            try shell.run("rast import in.yaml --prefix a/ --prune --dry-run --exit-code", 1, "3 deleted")
            try shell.run(
                "rast import in.yaml --prefix a/ --prune -o json | jq -e '.deleted[1] == \"a/bin\"'"
            )
        }

        @Test("a dry run prints the diff of the values, and reports drift by its exit status")
        func drift() throws {
            try shell.run("printf 'x=1\\ny=2' >e; rast import e --prefix a/")
            let review = "rast import e --prefix a/ --prune --dry-run --diff --exit-code 2>/dev/null"
            #expect(try shell.run(review).isEmpty)
            let lines = [
                "--- a/w\tcluster", "+++ /dev/null\tsource", "@@ -1 +0,0 @@", "-0", "--- a/x\tcluster",
                "+++ a/x\tsource", "@@ -1 +1 @@", "-3", "+1", "--- /dev/null\tcluster", "+++ a/y\tsource",
                "@@ -0,0 +1 @@", "+2",
            ]
            try shell.run("rast put a/w 0; rast put a/x 3; rast delete a/y")
            #expect(try shell.run(review, 1) == lines.joined(separator: "\n") + "\n")
            try shell.run(
                "\(review) -o json", 1,
                #"{"key":"a/x","old":{"value":"3","encoding":"utf-8"},"new":{"value":"1","#)
            try shell.run("rast import e --diff", 2, "--dry-run")
        }

        @Test("types and names come back, and follow the next import")
        func types() throws {
            let text = "a:\\n  80: 0755\\n  b.c/d: ~\\n  e:\\n  - on: no\\nf: false\\ng: \"1\"\\n"
            try shell.run("printf '\(text)' >v.yaml; rast import v.yaml --prefix x/")
            try shell.run("rast export x/ --format yaml 2>&1 | cmp - v.yaml")
            #expect(try shell.run("rast get x/a/80; rast get x/a/b.c/d; rast get x/f") == "0755~false")
            try shell.run("rast export x/ --format json", 0, #""x/a/80" has a scalar"#, #""b.c/d": null"#)
            try shell.run("rast exec x/a/b.c/ -- true", 0, "JSON null")
            try shell.run(
                """
                echo '{"f": "false", "g": 1}' | rast import - --prefix x/ --prune
                rast export x/ --format json | jq -e '. == {f: "false", g: 1}'
                """)
        }

        @Test("spaces in a JSON value change neither its exported type, nor the key at the next import")
        func spacedJSON() throws {
            try shell.run(
                #"""
                echo '{"hosts": [], "on": true, "none": {}}' | rast import - --prefix x/
                rast put x/hosts ' ["a", "\u0062"]'; echo false | rast put x/on -; rast put x/none '{ }'
                rast export x/ --format json >out.json 2>&1
                jq -e '. == {hosts: ["a", "b"], on: false, none: {}}' out.json
                rast import out.json --prefix x/
                """#, 0, "3 unchanged")
        }

        @Test("a diff names the key whose type a write over HTTP has dropped")
        func droppedType() throws {
            try shell.run(#"echo '{"on": false}' | rast import - --prefix x/; api /kv/x/on -X PUT -d false"#)
            for keys in ["x/", "--key x/on"] {
                try shell.run("rast diff \(keys) --from 2", 0, "content type has changed", "x/on")
            }
        }

        @Test("keys without a recorded type stay unchanged with a warning, until --retype")
        func firstTypes() throws {
            try shell.run(
                #"""
                printf 'a: false\nb: "80"\nc/d: x\nl:\n- no\n' >v.yaml
                rast put x/a false; rast put x/b 80; rast put x/c/d x
                api /kv/x/l -X PUT -H 'Content-Type: application/json' -d '["no"]'
                """#)
            let command = "rast import v.yaml --prefix x/"
            try shell.run("\(command) --dry-run --exit-code")
            try shell.run(command, 0, "0 changed", #"type: "x/a", "x/c/d", "x/l". Import once with --retype"#)
            try shell.run("\(command) --retype", 0, "3 changed")
            try shell.run("rast export x/ --format yaml | cmp - v.yaml")
            #expect(try shell.run(command) == "0 added, 0 changed, 0 deleted, 4 unchanged\n")
        }

        @Test("removing or adding the quotes of a value is a change")
        func quotes() throws {
            for value in [#""true""#, #""false""#, "false", #""false""#] {
                try shell.run(
                    "echo 'a: \(value)' | tee v.yaml | rast import - --format yaml --prefix x/")
                try shell.run("rast export x/ --format yaml | cmp - v.yaml")
            }
        }

        @Test("--document chooses a YAML document, and --select reads only its part of a source")
        func parts() throws {
            try shell.run("printf 'a: !x 1\\n---\\n---\\na: 3\\n' >d.yaml; rast import d.yaml --document 3")
            #expect(try shell.run("rast get a") == "3")
            try shell.run("rast import d.yaml --document 4", 1, "the file has 3")
            try shell.run("mkdir f; echo 1 >f/one; truncate -s 1T f/large; rast import f", 1, "64 MiB")
            try shell.run("rast import f --select one", 0, "1 added")
            try shell.run("rast put a --file f/large", 1, "64 MiB")
            try shell.run("rast txn f/large", 1, "is 4 MiB")
            try shell.run("rast import /dev/zero", 1, "UTF-8")
            try shell.run(
                "seq 2000 | sed s/^/#/ >long; truncate -s 65M long; rast import long --format env", 1,
                "line 2001: this line exceeds the value limit of 64 MiB")
            let lines = #"for k in a b c s/1 d; do echo "{\"key\":\"$k\",\"value\":\"v\"}"; done >l"#
            try shell.run("\(lines); rast import l --select s/", 0, "1 added, 0 changed")
            try shell.run(#"echo '{"key":"e"}' >>l; rast import l --select s/"#, 1, "l, line 6")
        }

        @Test("a diff masks secrets, and tells a difference from an error")
        func review() throws {
            try shell.run("rast put a/dbPass old; printf 'dbPass=new\\nurl=pg://u:hidden@h\\nport=80' >e")
            let review = "rast import e --prefix a/ --dry-run --diff --detailed-exit-code"
            try shell.run("\(review) --no-mask-secrets", 4, "+new", "hidden")
            for (output, mask) in [("text", "<new secret>"), ("json", #""new":{"masked":true}"#)] {
                let text = try shell.run("\(review) -o \(output)", 4, "80", mask, "add --no-mask-secrets")
                #expect(!text.contains("hidden"))
            }
            try shell.run("rast import missing --dry-run --detailed-exit-code", 1)
            try shell.run("rast diff a/ --from 1 --detailed-exit-code --mask-secrets", 4, "<new secret>")
            #expect(try !shell.run("rast diff a/ --from 1", 0, "add --no-mask-secrets").contains("old"))
            try shell.run("rast diff a/ --from 1 --no-mask-secrets", 0, "+old")
            try shell.run("rast diff a/ --from 2 --detailed-exit-code")
            try shell.run("rast put b/require_password true; rast put b/require_password false")
            #expect(try !shell.run("rast diff b/ --from 3", 0, "-true", "+false").contains("mask"))
            try shell.run("rast put b/require_password hidden")
            #expect(try !shell.run("rast diff b/ --from 3", 0, "-true", "+<new secret>").contains("hidden"))
        }

        @Test("a file's content in place of its path is not repeated")
        func contentAsPath() throws {
            for command in ["import", "put a --file"] {
                let text = try shell.run("rast \(command) \"$(printf 'A=1\\nB=hidden')\"", 1, "line break")
                #expect(!text.contains("hidden"))
            }
        }

        @Test("an edit or a put warns of invalid JSON, and of a key that looks like a folder")
        func edits() throws {
            try shell.run(#"EDITOR='echo {\"a\":1,} >' rast edit a.json </dev/null"#, 0, "JSON is not valid")
            try shell.run("EDITOR=true rast edit shop/", 0, "not a folder")
            try shell.run("rast put a.json '{'", 0, "JSON is not valid")
            try shell.run("rast put shop/ x", 0, "not a folder")
            #expect(try shell.run("rast put a.json {} >/dev/null; rast put mark/ '' >/dev/null") == "")
        }

        @Test("names that would be unsafe or unexpected are refused or skipped")
        func traps() throws {
            try shell.run("rast put e/LD_SDK_KEY 1; rast export e/ --format env", 1, "--allow LD_SDK_KEY")
            try shell.run("rast put u/db/host 1; rast export u/ --format env", 1, "--upper")
            #expect(try shell.run("rast export u/ --format env --upper") == "DB_HOST=1\n")
            try shell.run("rast put u/db-host 1; rast export u/ --format env --upper", 1, "both become")
            #expect(try shell.run("rast export e/ --format env --allow LD_SDK_KEY") == "LD_SDK_KEY=1\n")
            try shell.run(
                """
                mkdir -p g/.github; touch g/.github/ci g/.env g/PORT~ g/.PORT.swp; echo 1 >g/PORT
                rast put g/.github/old 1; rast import g --prefix g/ --prune
                """, 0, #"".PORT.swp", ".env", ".github/", "PORT~""#, "line feed",
                "1 added, 0 changed, 0 del")
            try shell.run("rast import g --prefix h/ --hidden no", 0, "1 added")
            try shell.run("rast import g --prefix i/ --hidden yes", 0, "5 added")
        }

        @Test("an etcd with only v2 keys is not taken for an empty one")
        func v2Keys() throws {
            let etcd = try CannedServer([
                (200, #"{"header":{"cluster_id":"1","revision":"1"}}"#),
                (200, #"{"action":"get","node":{"dir":true,"nodes":[{"key":"/a","value":"1"}]}}"#),
            ])
            defer { etcd.end() }
            try shell.run(
                "rast put a 1; rast import --from-etcd \(etcd.url) --finish --replace", 1, "only v2 keys")
            try shell.run("rast get a")
            let header = #""header":{"cluster_id":"1","revision":"5"}"#
            let mixed = try CannedServer([(200, #"{\#(header),"node":{"nodes":[{"key":"/a"}]}}"#)])
            defer { mixed.end() }
            try shell.run(
                "rast import --from-etcd \(mixed.url) --finish --replace", 0, "v2 keys are not copied")
        }
    }
}
