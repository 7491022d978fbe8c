// Contexts, the names of clusters, global options, `rast whoami`, `rast edit`, and the secured set-up.
import Foundation
import Testing

extension CLI {
    @Suite("Commands for several clusters")
    struct ContextCommands {
        private let shell: ShellSession

        init() throws {
            shell = try ShellSession()
            shell.profile =
                "set -eo pipefail; export XDG_CONFIG_HOME=$PWD/config TMPDIR=$PWD/tmp; mkdir -p tmp"
        }

        @Test("options win over variables, and those over the context in use")
        func precedence() throws {
            let (one, two) = (try ImportNode(in: shell, "--cluster-name 'Live 1'"), try ImportNode(in: shell))
            try shell.run(
                """
                rast put k one --endpoints \(one.url); rast --endpoints=\(two.url.dropFirst(7)) put k two
                rast context add one --endpoints \(one.url)
                rast context add two --endpoints \(two.url.dropFirst(7))
                rast context use one
                """)
            for (command, value) in [
                ("rast get k", "one"), ("RAST_CONTEXT=two rast get k", "two"),
                ("rast --context two get k", "two"),
                ("RAST_ENDPOINTS=\(two.url) rast get k", "two"),
                ("RAST_CONTEXT=two rast get k --context one", "one"),
                ("RAST_ENDPOINTS=\(one.url) rast get k --context two", "two"),
                ("rast --context two get k --endpoints \(one.url)", "one"),
                ("rast -o json context list | jq -j 'select(.current).name'", "one"),
                ("rast --context two members -ojson list | jq -j .members[0].url", two.url),
                ("rast health -o json | jq -j .url", one.url),
                ("rast status -o=json | jq -j .status.cluster.name", "Live 1"),
            ] {
                #expect(try shell.run(command) == value, "\(command)")
            }
            try shell.run(
                "rast status; rast whoami", 0, "Cluster \"Live 1\", id ", "Context:   one", "requires none")
            try shell.run(
                "rast put a/x 1; echo y=1 | rast import - --prefix a/ --prune", 0, "\"Live 1\"", "context one"
            )
            try shell.run("rast delete --prefix a/", 0, "deleting in the cluster \"Live 1\"", "--context one")
            try shell.run("rast revert --prefix a/ --to 3", 0, "reverting in the cluster \"Live 1\"")
            // The undo goes to the cluster of the change, not to that of the context in use.
            try shell.run("RAST_ENDPOINTS=\(two.url) rast delete --all 2>undo")
            try shell.run(#"eval "$(grep -o 'rast undo.*' undo)""#)
            #expect(try shell.run("rast get k; rast get k --context two") == "onetwo")
            try shell.run(
                "RAST_CONTEXT=one RAST_ENDPOINTS=\(two.url) rast put k lost", 2, "Unset one of them")
            #expect(try shell.run("RAST_CONTEXT=two RAST_ENDPOINTS=\(two.url) rast get k") == "two")
            try shell.run("RAST_KEY=key.pem rast get k", 2, "set RAST_CERT too")
            try shell.run("rast get k --context tow", 2, "one, two")
            try shell.run("rast --context two", 2, "command is missing")
            try shell.run("rast context add one --endpoints \(two.url)", 1, "--force")
            try shell.run("rast context add three --endpoints ftp://a", 2, "expects a URL")
            try shell.run("rast serve --data d --check --cluster-name $'a\\nb'", 2, "control characters")
            try shell.run("rast context remove one", 0, "No context is in use")
            try shell.run(
                "echo '{' >config/rast/contexts.json; rast context use two", 2, "contexts.json, line")
            #expect(try shell.run("rast get k --endpoints \(two.url)") == "two")
        }

        @Test("--certs and --to secure a node, and only the context's own endpoints get its token")
        func secured() throws {
            let port = try Ports.free(1)[0]
            try shell.run(
                """
                rast cert create-ca certs; rast cert create-client certs alice
                rast cert create-node certs --name a --host 127.0.0.9
                rast cert create-node certs --name b --host 127.0.0.1 --host localhost
                """)
            try shell.run(
                "rast serve --data d --certs certs --listen 127.0.0.3:1 --check", 2, "--host 127.0.0.3")
            try shell.run("rast serve --data d --certs . --check", 2, "ca.pem is missing")
            try shell.start(
                "rast serve --data d --listen 127.0.0.1:\(port) --certs certs", until: LogMessage.becameLeader
            )
            let node = "--endpoints 127.0.0.1:\(port) --cacert certs/ca.pem"
            try shell.run("rast token create ci --grant a/:r --to root.token \(node)", 1, "admin")
            try shell.run(
                "rast \(node) token create root --admin --to root.token; stat -c %a root.token", 0, "600")
            try shell.run(
                "rast token create again --admin --to root.token \(node)", 1, "No token was created")
            try shell.run("rast context add p \(node) --token-file root.token; rast context use p")
            #expect(try shell.run("cd /; rast token list -o json | jq -r .name") == "root\n")
            try shell.run("rast whoami --endpoints 127.0.0.1:\(port)", 0, "root", "admin")
            try shell.run(
                "rast whoami --endpoints localhost:\(port) --cacert certs/ca.pem", 1, "A token is required")
            shell.profile += "; export RAST_TOKEN_FILE=ci.token"
            try shell.run(
                "rast --context p token create ci --grant app/:r -o json | jq -r .token >ci.token"
            )
            try shell.run("rast whoami; rast whoami -o json | jq -e '.token.name == \"ci\"'", 0, "app/:r")
            try shell.run("rast put b 1", 1, "`rast whoami` shows its grants")
            try shell.run("rast token create w --grant w/:rw --context p --to w.token")
            try shell.run(
                "rast lock a/b --token-file w.token -- true", 1, "token update NAME --add-lock a/b")
        }

        @Test("`rast edit` keeps the key's properties, and loses neither another write nor the typed text")
        func edit() throws {
            let node = try ImportNode(in: shell)
            try node.grant(7)
            try node.put(["held"], "1", lease: 7)
            shell.profile +=
                "; export RAST_ENDPOINTS=\(node.url); typed() { EDITOR=\"$1\" rast edit \"$2\"; }"
            try shell.run(
                """
                rast put k 1 --ttl 1h --content-type a/b; typed 'echo 2 >' k; typed 'sed -i s/1/2/' held
                rast get k -o json | jq -e '.value == "2" and .contentType == "a/b" and .ttl > 3000'
                rast get held -o json | jq -e '.value == "2" and .lease == "7"'
                typed 'echo {} >' "it's new.json"; rast get "it's new.json" -o json | grep application/json
                echo 1 | rast put lines -; typed 'echo 2 >>' lines; rast get lines | cmp - <(seq 2)
                """)
            try shell.run("typed 'echo >>' k", 0, "unchanged")
            try shell.run("typed false k", 1, "nothing was stored")
            #expect(try shell.run("ls tmp").isEmpty)
            try shell.run(
                "typed 'rast put k other --keep-ttl; echo mine >' k", 1, "while you were editing", "kept in")
            #expect(try shell.run("rast get k; cat tmp/*/k") == "othermine\n")
        }
    }
}
