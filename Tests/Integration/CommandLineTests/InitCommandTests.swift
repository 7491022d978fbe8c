// `rast init`: its files, its printed commands, and the cluster that they start.
import Foundation
import Testing

extension CLI {
    @Suite("Files of a new cluster", .serialized)
    struct InitCommands {
        @Test("the printed commands start a cluster that needs a token, also after the loss of all data")
        func neverOpen() throws {
            let (shell, hosts) = (try ShellSession(), try Ports.free(3).map { "127.0.0.1:\($0)" })
            let output = try shell.run(
                #"""
                set -e; export HOME=$PWD XDG_CONFIG_HOME=$PWD RAST_SEGMENT_SIZE=1MiB
                trap 'kill -9 $(jobs -p)' EXIT
                dir="it's \$(new)"
                rast init "$dir" \#(hosts.joined(separator: " ")) --install-to . --name 'my "prod"' >steps
                grep '^rast context' steps | sh >/dev/null
                ask() { curl -s -o response -w '%{http_code}\n' --cacert "$dir/admin/ca.pem" \
                    --retry 30 --retry-delay 1 --retry-connrefused "https://\#(hosts[0])$@"; }
                start() {
                    eval "$(grep '^(cd' steps)"; ask /kv/a -X PUT -d 1
                    rast --context my-prod put a 1 --timeout 60s
                }
                start
                { kill -9 $(jobs -p); wait; } 2>/dev/null; rm -r "$dir"/node?/data
                start
                for path in /metrics /kv/a; do ask $path -u ":$(cat "$dir/admin/prometheus.token")"; done
                (cd "$dir/node2"; set -a; . ./backup.env; rast backup saved.gz --timeout 60s &>/dev/null)
                """#)
            #expect(output.split(separator: "\n").compactMap { Int($0) } == [401, 2, 401, 2, 200, 403])
        }

        @Test("root is listed, and a backup keeps its revocation though the file still has it")
        func revokedRoot() throws {
            let shell = try ShellSession()
            let port = try Ports.free(1)[0]
            let output = try shell.run(
                #"""
                set -e; export HOME=$PWD XDG_CONFIG_HOME=$PWD RAST_SEGMENT_SIZE=1MiB RAST_CONTEXT=prod
                # The shell reports killed jobs on standard error, at any later time.
                exec 2>errors; trap 'kill -9 $(jobs -p)' EXIT
                rast init prod 127.0.0.1:\#(port) --install-to . >steps 2>/dev/null
                grep '^rast context' steps | sh >/dev/null
                names() { rast token list --timeout 60s -o json "$@" 2>/dev/null | jq -r .name | xargs; }
                eval "$(grep '^(cd' steps)"
                names
                rast token revoke root 2>&1 | grep -o 'last admin'
                rast token create root --admin >/dev/null
                rast token create root2 --admin --to root2.token
                rast token revoke root
                rast backup saved.gz --token-file root2.token &>/dev/null
                { kill -9 $(jobs -p); wait; } 2>/dev/null; rm -r prod/node1/data
                rast restore saved.gz --data prod/node1/data >/dev/null
                eval "$(grep '^(cd' steps)"
                names --token-file root2.token
                rast whoami &>/dev/null || echo refused
                """#)
            #expect(output == "root prometheus backup\nlast admin\nroot2 prometheus backup\nrefused\n")
        }

        @Test("nodes get no secret of the admin, and only the owner can read any secret")
        func secrets() throws {
            let shell = try ShellSession()
            try shell.run("umask 0; rast init prod kv1 10.0.0.2:9000 fd00::3")
            try shell.run("cd prod; grep -rF -f admin/root.token -e $(sed -n 3p admin/ca-key.pem) node?", 1)
            #expect(
                try shell.run("cd prod/node2; export LC_ALL=C; stat -c '%a %n' ../admin * | xargs")
                    == "700 ../admin 600 backup.env 644 ca.pem 600 node2-key.pem 644 node2.pem 644 rast.json "
                    + "600 tokens.json\n")
            #expect(
                try shell.run("jq -r .listen prod/*/rast.json") == "*:8001\n10.0.0.2:9000\n[fd00::3]:8001\n")
            try shell.run("rast init prod a b c", 1, "not empty")
        }

        @Test("the only command for other hosts is `rast apply`")
        func instructions() throws {
            let shown = try ShellSession().run("rast init prod kv1 kv2 kv3 | grep '^[^#]'")
            #expect(shown == "rast apply prod --package rast_*.deb\n")
        }

        @Test("wrong arguments write nothing")
        func usage() throws {
            let shell = try ShellSession()
            for words in [
                "d", "d ,", "10.0.0.1 10.0.0.2", "d a A:8001", "d a:0", "d a:70000", "d 0.0.0.0", "d '*.a.b'",
                "d 'a;b'", "d -- -a", "d http://a", "d localhost b", "d 10.0.0.256", "d a --name ''",
                "d a --install-to etc",
            ] {
                try shell.run("rast init \(words)", 2)
            }
            #expect(try shell.run("ls") == "")
            try shell.run("rast init kv1 kv2 kv3", 0, "warning: a cluster of 2")
        }
    }
}
