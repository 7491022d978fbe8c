// The errors for commands of other programs, and for other frequent mistakes, name the right command.
import Testing

extension CLI {
    @Suite("Hints")
    struct Hints {
        @Test(
            "a refused command line gets the right one",
            arguments: [
                ("snapshot save x.db", "did you mean `rast backup`?"),
                ("snapshot restore x.db", "did you mean `rast restore`?"),
                ("snapshot status x.db", "did you mean `rast backup --verify`?"),
                ("kv get x", "did you mean `rast get`?"),
                ("kv rm x", "did you mean `rast delete`?"),
                ("kv", #"unknown command "kv"; see `rast --help`."#),
                ("token delete ci", #"unknown command "token delete": did you mean `rast token revoke`?"#),
                ("--timeout 1s token rm --force ci", "did you mean `rast token revoke`?"),
                ("token craete ci", "did you mean `rast token create`?"),
                ("members delete 3", "did you mean `rast members remove`?"),
                ("lease delete 3", "did you mean `rast lease revoke`?"),
                ("lease grant 10", #"unknown command "lease grant"; see `rast lease --help`."#),
                ("token revoke", "missing expected argument"),
                ("delete --recurse shop/", "For a folder: rast delete --prefix shop/\n"),
                ("--context prod delete 'a b/' -r", "rast delete --context prod 'a b/' --prefix\n"),
                ("cp -r a/ b/", "For a folder: rast cp --prefix a/ b/\n"),
                ("list --recursive shop/", "always included: rast list shop/\n"),
                ("get -recurse shop/", "For a folder: rast list PREFIX"),
                ("history --key a", "pass the key as an argument: rast history KEY."),
                ("undo", "`rast history --all` show the revisions"),
                ("diff staging/", "missing expected argument '--from"),
                ("-o json --context c diff a/ b/", " <(rast export b/ --format yaml --context c)\n"),
            ])
        func corrections(line: String, hint: String) throws {
            try ShellSession().run("rast \(line)", 2, hint)
        }

        @Test("messages start in lower case, unless they start with the user's text")
        func messageCase() throws {
            let shell = try ShellSession()
            try shell.run("rast context use prod", 2, "rast: there is no context")
            try shell.run("rast dev --colour", 2, "rast: unknown option")
            try shell.run("mkdir Data && rast log Data", 1, "rast: Data is not a rast data directory")
            try shell.run("rast context add '?' --endpoints a", 2, "rast: NAME expects")
        }

        @Test("rast log on a missing directory asks for another one")
        func missingLog() throws {
            try ShellSession().run("rast log missing", 1, "specify a node's --data directory")
        }

        @Test("importing an etcd snapshot explains how to migrate it")
        func etcdSnapshot() throws {
            try ShellSession().run(
                #"""
                { head -c 16 /dev/zero; printf '\xed\xda\x0c\xed'; head -c 4076 /dev/zero; } >snapshot.db
                rast import snapshot.db --endpoints 127.0.0.1:\#(try Ports.free(1)[0])
                """#, 1, "`rast import --from-etcd URL`")
        }

        @Test("the suggested commands can be pasted")
        func pasted() throws {
            let shell = try ShellSession()
            let port = try Ports.free(1)[0]
            try shell.start("rast serve --data d --listen 127.0.0.1:\(port)", until: LogMessage.becameLeader)
            shell.profile = "export RAST_ENDPOINTS=http://127.0.0.1:\(port)"
            func paste(_ line: String) -> String { "rast \(line) 2>&1 | sed 's/.*: //' | bash" }
            try shell.run("rast put 'my shop/host' db1 && rast put prod/host db2")
            try shell.run(paste("diff 'my shop/' prod/"), 1, "-host: db1\n+host: db2")

            try shell.run("rast get '/my shop/host'", 1, "there is no key", "without the leading slash")
            #expect(try shell.run(paste("get '/my shop/host'")) == "db1")
            #expect(try shell.run("rast get /prod/port", 1) == "rast: there is no key \"/prod/port\".\n")

            try shell.run(paste("delete --recurse 'my shop/'"))
            #expect(try shell.run("rast list --keys") == "prod/host\n")

            try shell.run("rast put KEY 41 && " + paste("add n 1"))
            #expect(try shell.run("rast get KEY") == "42")

            try shell.run("rast token create root --admin --to root")
            try shell.run("rast token create team --grant prod/:r --to team --token-file root")
            try shell.run("rast get /prod/host --token-file team", 1, "may not read", "rast get prod/host")
        }
    }
}
