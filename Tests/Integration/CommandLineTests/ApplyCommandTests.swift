// `rast apply` without real hosts. Tests/Acceptance/operations/try-apply covers ssh, sudo and systemd.
import Foundation
import Testing

extension CLI {
    @Suite("Applying a cluster's directory", .serialized)
    struct ApplyCommands {
        private let shell: ShellSession

        init() throws {
            shell = try ShellSession()
            shell.profile = """
                export HOME=$PWD XDG_CONFIG_HOME=$PWD RAST_SEGMENT_SIZE=1MiB PATH=$PWD/bin:$PATH
                edit() { jq "$2" "$1" >edited && cat edited >"$1"; }
                """
            try shell.run(
                #"""
                mkdir bin && printf '#!/bin/sh\nprintf "No route\\033[2J" >&2; exit 255' >bin/ssh &&
                chmod +x bin/ssh
                """#)
        }

        @Test("unapplied typos and rotations converge in one run, and an outdated copy changes nothing")
        func unappliedEdits() throws {
            let hosts = try Ports.free(3).map { "127.0.0.1:\($0)" }
            let output = try shell.run(
                #"""
                set -e; exec 2>errors; trap 'kill -9 $(jobs -p)' EXIT; export RAST_CONTEXT=prod
                update() { rast init prod --update "$@" >steps; }
                members() { rast members -o json --timeout 60s | jq -c '[.members[].id]'; }
                rast init prod \#(hosts[0]) --install-to . >steps
                eval "$(grep '^(cd' steps)"
                rast apply prod --yes >log
                mkdir -p copy/node1; cp -a prod/admin copy; cp -a prod/node1/*.* copy/node1
                update \#(hosts[2])
                update \#(hosts[0]) \#(hosts[1])
                eval "$(grep '^(cd prod/node3' steps)"
                rast apply prod --dry-run | grep -o 'Add node 3'
                rast apply prod >log </dev/null || echo status $?
                members
                rast apply prod --yes >log
                rast context list | grep -c \#(hosts[1])
                rast apply copy --yes 2>&1 >log | grep -o 'Member 3'
                members
                for n in 1 2 3; do
                  cp prod/admin/root.token old$n; update --rotate-root
                  [ $n = 2 ] || rast apply prod --yes >log
                done
                for n in 1 2 3; do rast whoami --token-file old$n >log || echo $?; done | xargs
                rast apply prod | grep -o 'Nothing to do'
                """#)
            #expect(
                output.split(separator: "\n") == [
                    "Add node 3", "status 2", "[1]", "1", "Member 3", "[1,3]", "1 1 1", "Nothing to do",
                ])
        }

        @Test("a read replica that is started first joins when the change is applied")
        func replica() throws {
            let hosts = try Ports.free(2).map { "127.0.0.1:\($0)" }
            let output = try shell.run(
                #"""
                set -e; exec 2>errors; trap 'kill -9 $(jobs -p)' EXIT; export RAST_CONTEXT=prod
                rast init prod \#(hosts[0]) --install-to . >steps
                eval "$(grep '^(cd' steps)"
                rast apply prod --yes >log
                rast init prod --update --replica \#(hosts[1]) >steps
                eval "$(grep '^(cd' steps)"
                rast apply prod --yes >log
                rast members -o json | jq -c '[.members[].id]'
                """#)
            #expect(output == "[1,2]\n")
        }

        @Test("the context follows a root token that was rotated in a copy of the directory")
        func rotationInCopy() throws {
            let output = try shell.run(
                #"""
                set -e; exec 2>errors; trap 'kill -9 $(jobs -p)' EXIT; export RAST_CONTEXT=prod
                rast init prod 127.0.0.1:\#(try Ports.free(1)[0]) --install-to . >steps
                cp -a prod copy
                eval "$(grep '^(cd' steps)"
                rast apply prod --yes >log
                rast apply copy --yes | grep -o 'Nothing to do'
                rast init copy --update --rotate-root >steps
                rast apply copy --yes | grep -o '==> Save'
                rast whoami --token-file prod/admin/root.token >log || echo revoked
                rast put a 1 >log
                """#)
            #expect(output.split(separator: "\n") == ["Nothing to do", "==> Save", "revoked"])
        }

        @Test("what ssh says on a terminal appears while it waits for the login")
        func loginMessages() throws {
            try shell.run(
                #"""
                cat >bin/ssh <<'END'
                #!/bin/sh
                [ $1 != -G ] || exit 0
                echo 'Visit https://login.example/a' >&2
                [ ! -t 2 ] || printf 'Confirm user presence' >&2
                for attempt in $(seq 200); do grep -q presence log && break; sleep 0.1; done
                cp log seen
                END
                rast init prod 127.0.0.1:\#(try Ports.free(1)[0])
                script -qefc 'rast apply prod --yes' log
                """#, 1)
            try shell.run(
                "cat seen", 0, "127.0.0.1: Visit https://login.example/a", "127.0.0.1: Confirm user presence")
        }

        @Test("a rotation of the root token protects a cluster that has no tokens")
        func openCluster() throws {
            let output = try shell.run(
                #"""
                set -e; exec 2>errors; trap 'kill -9 $(jobs -p)' EXIT; export RAST_CONTEXT=prod
                rast init prod 127.0.0.1:\#(try Ports.free(1)[0]) --install-to . >steps
                jq 'del(.tokens)' prod/node1/rast.json >open.json
                (cd prod/node1; exec rast serve --config ../../open.json) >&2 &
                cp prod/admin/root.token old; rast init prod --update --rotate-root >steps
                rast apply prod --yes >log || grep -o 'rejects the token in backup.env' errors
                rast token list -o json | jq -r '.name[:4]'
                rast whoami --token-file old >log || echo revoked
                """#)
            #expect(output.split(separator: "\n") == ["rejects the token in backup.env", "root", "revoked"])
        }

        @Test("a replaced backup token is revoked, and a revoked one is noticed")
        func backupToken() throws {
            let output = try shell.run(
                #"""
                set -e; exec 2>errors; trap 'kill -9 $(jobs -p)' EXIT; export RAST_CONTEXT=prod
                back_up() { sed -n s/RAST_TOKEN=//p $1 >token; rast backup b.gz --token-file token >log; }
                rast init prod 127.0.0.1:\#(try Ports.free(1)[0]) --install-to . >steps
                eval "$(grep '^(cd' steps)"
                rast apply prod --yes >log
                cp prod/node1/backup.env prod/node1/tokens.json .
                rast init prod --update --rotate-root --rotate-backup >steps
                until rast whoami >log; do sleep 0.1; done
                rast apply prod --yes >log
                back_up prod/node1/backup.env
                rast token import tokens.json &>log || true
                back_up backup.env || echo revoked
                rast token revoke "$(jq -r '.tokens[] | select(.backup).name' prod/admin/tokens.json)" >log
                rast apply prod 2>&1 | grep -o -e --rotate-backup
                """#)
            #expect(output.split(separator: "\n") == ["revoked", "--rotate-backup"])
        }

        @Test(
            "a removed host receives no token, even if the directory has not recorded the members",
            arguments: [":", "edit prod/admin/history/cluster.json '.members=[] | del(.cluster)'"])
        func removedHost(preparation: String) throws {
            let ports = try Ports.free(2)
            let requests = try shell.run(
                #"""
                set -e; exec 2>errors; trap 'kill -9 $(jobs -p)' EXIT
                rast init prod 127.0.0.1:\#(ports[0]) --install-to . >steps
                eval "$(grep '^(cd' steps)"
                rast apply prod --yes >log
                rast init prod --update 127.0.0.1:\#(ports[0]) 127.0.0.1:\#(ports[1]) >steps
                cp prod/node2/node2*.pem .
                rast init prod --update 127.0.0.1:\#(ports[0]) --rotate-root >steps
                python3 -u - >requests <<'END' &
                import http.server, ssl
                class Handler(http.server.BaseHTTPRequestHandler):
                    def do_GET(self):
                        print(self.path, "Authorization" in self.headers)
                        self.send_response(200)
                        self.send_header("Content-Length", "0")
                        self.end_headers()
                tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
                tls.load_cert_chain("node2.pem", "node2-key.pem")
                server = http.server.HTTPServer(("127.0.0.1", \#(ports[1])), Handler)
                server.socket = tls.wrap_socket(server.socket, server_side=True)
                print("listening")
                server.serve_forever()
                END
                until [ -s requests ]; do kill -0 $!; sleep 0.1; done
                until rast whoami --context prod >log; do sleep 0.1; done
                \#(preparation)
                rast apply prod --yes >log
                sed 's/?[^ ]*//' requests | sort -u
                """#)
            #expect(requests.split(separator: "\n") == ["/readyz False", "listening"])
        }

        @Test(
            "an option that `rast serve` rejects stops both an update and a run",
            arguments: [
                "election_timeout", "election-timeout", "log-format", "open-metrics", "max-value-size",
            ])
        func invalidOption(name: String) throws {
            let port = try Ports.free(1)[0]
            try shell.run(
                #"rast init prod 127.0.0.1:\#(port) && edit prod/node1/rast.json '.["\#(name)"]="x"'"#)
            try shell.run("rast init prod --update --renew", 1, "prod/node1/rast.json", name)
            try shell.run("rast apply prod --yes", 1, "prod/node1/rast.json", name)
            try shell.run("[ ! -e prod/admin/history/1 ]")
        }

        @Test("a host that is listed again before it was removed keeps its id and files")
        func relistedHost() throws {
            try shell.run(
                """
                rast init prod a b c && edit prod/admin/history/cluster.json '.members=[1,2,3]' &&
                echo own >prod/node3/own.pem && cp -a prod before &&
                rast init prod --update a b typo && rast init prod --update a b c
                """)
            try shell.run("diff -r -x history before prod")
        }

        @Test("an undo warns if it reverts an update from before the last edit")
        func undoAfterEdit() throws {
            try shell.run("rast init prod a b c && rast init prod --update a b d && cp -a prod copy")
            #expect(try !shell.run("rast init copy --undo 2>&1").contains("warning"))
            try shell.run("touch -d '1 hour' prod/node2/rast.json")
            try shell.run("rast init prod --undo", 0, "prod/node2/rast.json was edited after", "node4")
        }

        @Test("each failure names its cause and the next step")
        func failures() throws {
            try shell.run("rast init prod 127.0.0.1:\(try Ports.free(1)[0])")
            let output = try shell.run(
                "rast apply prod --yes", 1, "127.0.0.1 is unreachable: No route", "--update")
            #expect(!output.contains("\u{1B}"))
            try shell.run("rast apply prod --yes --no-ssh --timeout 100ms", 3, "cannot reach a leader")
            try shell.run("rast apply prod --package absent.deb", 2, "absent.deb")
            try shell.run("rast apply prod --package bin/ssh --no-ssh", 2, "--no-ssh")
            try shell.run("cp -a prod copy && rast init copy --update --rotate-root")
            try shell.run("rm copy/admin/history/1/old/admin/root.token; rast apply copy", 1, "is missing")
            try shell.run("rast apply absent", 1, "rast init")
            try shell.run(
                "echo >prod/admin/history/cluster.json; rast apply prod", 1, "cluster.json is corrupted")
            try shell.run("rm prod/node1/ca.pem; rast apply prod", 1, "rast init prod --update")
        }
    }
}
