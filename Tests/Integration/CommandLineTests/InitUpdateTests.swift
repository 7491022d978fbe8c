// `rast init --update`: the files that it derives, and the commands that it prints.
import Foundation
import Testing

extension CLI {
    @Suite("Updates of a cluster's folder", .serialized)
    struct InitUpdates {
        private let shell: ShellSession

        init() throws {
            shell = try ShellSession()
            shell.profile = """
                export HOME=$PWD XDG_CONFIG_HOME=$PWD LC_ALL=C RAST_SEGMENT_SIZE=1MiB
                sums() { find prod -name history -prune -o -type f -print | sort | xargs sha256sum; }
                edit() { jq "$2" "$1" >edited && cat edited >"$1"; }
                """
        }

        private func commands(_ arguments: String) throws -> [String] {
            try shell.run("rast init prod --update \(arguments) 2>/dev/null")
                .split(separator: "\n").filter { !$0.hasPrefix("#") }.map(String.init)
        }

        @Test(
            "a replacement keeps secrets and the operator's options, and happens once")
        func replacement() throws {
            try shell.run(
                """
                rast init prod kv1 kv2 kv3 && cp -a prod before && for n in 1 2 3; do
                  edit prod/node$n/rast.json '.["tls-client-ca"]="/etc/rast/clients.pem"'
                  echo clients >prod/node$n/clients.pem; echo EXTRA=1 >>prod/node$n/backup.env
                done; edit prod/node2/rast.json '.["leader-priority"]=7'
                """)
            #expect(try commands("kv2 kv3 kv5") == ["rast apply prod"])
            #expect(
                try shell.run("jq -r .peers prod/node*/rast.json | uniq -c | xargs")
                    == "3 2=https://kv2:8001,3=https://kv3:8001,4=https://kv5:8001\n")
            #expect(
                try shell.run(#"jq '.["leader-priority"]' prod/node*/rast.json | xargs"#) == "7 null null\n")
            try shell.run("grep clients.pem prod/node4/rast.json && grep clients prod/node4/clients.pem")
            try shell.run("grep -qx EXTRA=1 prod/node4/backup.env && grep -q kv5 prod/admin/prometheus.yaml")
            try shell.run("grep -r kv1 prod/node* prod/admin/prometheus.yaml", 1)
            try shell.run(
                "for f in ca{,-key}.pem tokens.json node2.pem; do cmp {before,prod}/admin/$f || exit; done"
            )
            try shell.run(
                "grep -rF -f prod/admin/root.token -e $(sed -n 3p prod/admin/ca-key.pem) prod/node?", 1)
            #expect(
                try shell.run("stat -c %a prod/node4/{backup.env,node4-key.pem,tokens.json} | uniq")
                    == "600\n")
            let sums = try shell.run("sums")
            #expect(try commands("kv5 kv3 kv2") + commands("") == [])
            #expect(try shell.run("sums") == sums)
        }

        @Test("an id is never used again, also after an undo")
        func ids() throws {
            try shell.run("rast init prod a b c d")
            _ = try commands("a b c")
            let sums = try shell.run("sums")
            _ = try commands("a b typo")
            try shell.run("rast init prod --undo")
            #expect(try shell.run("sums") == sums)
            try shell.run("rast init prod --undo", 1, "no update to undo")
            _ = try commands("a b c d")
            #expect(try shell.run("jq .id prod/node*/rast.json | xargs") == "1 2 3 6\n")
        }

        @Test("a rename keeps id and key, and a renewal changes only certificates")
        func renaming() throws {
            try shell.run("rast init prod kv1 kv2 kv3 && cp -a prod before")
            #expect(try commands("kv1 kv2=10.0.0.2:9000 kv3") == ["rast apply prod"])
            #expect(try commands("kv1 kv2=10.0.0.2:9000 kv3") == [])
            #expect(try shell.run("jq -r .listen prod/node2/rast.json") == "10.0.0.2:9000\n")
            try shell.run("cmp {before,prod}/node2/node2-key.pem && sums >sums")
            _ = try commands("--renew")
            #expect(
                try shell.run("sums | diff sums - | grep -o 'node./.*' | sort -u | xargs")
                    == "node1/node1.pem node2/node2.pem node3/node3.pem\n")
            let nodes = "rast cert list prod/admin -o json | jq -r 'select(.kind == \"node\")"
            #expect(try shell.run("\(nodes) | .hosts[]' | xargs") == "kv1 10.0.0.2 kv3\n")
            #expect(try shell.run("\(nodes) | .expires[:10]' | sort -u | wc -l") == "3\n")
        }

        @Test("a voter that was added by hand gets the peers, and a read replica keeps joining")
        func addedByHand() throws {
            try shell.run(
                """
                rast init prod kv1 kv2 kv3 && rast cert create-node prod/admin --name node4 --host kv4 &&
                mkdir prod/node4 &&
                cp -p prod/admin/{ca.pem,node4*.pem,tokens.json} prod/node1/backup.env prod/node4 &&
                jq 'del(.peers) + {id: 4, advertise: "https://kv4:8001"}
                  + {join: "https://kv1:8001", role: "voter"}' \
                  prod/node1/rast.json >prod/node4/rast.json
                """, 0, "rast init prod/ --update")
            try shell.run("rast init prod --update --replica far", 0, "joins as a read replica")
            let voters = (1...4).map { "https://kv\($0):8001" }
            let peers = voters.enumerated().map { "\($0 + 1)=\($1)" }.joined(separator: ",")
            #expect(
                try shell.run("jq -r '.peers, .join' prod/node[45]/rast.json | xargs")
                    == "\(peers) null null \(voters.joined(separator: ","))\n")
            #expect(try commands("") == [])
        }

        @Test("files with other line ends, marks and quotes keep their meaning")
        func otherForms() throws {
            try shell.run(
                #"""
                rast init prod a b c && edit prod/node1/rast.json '.peers |= split(",")' &&
                sed -i -E 's/^(RAST_ENDPOINTS)=(.*)/export \1="\2"/' prod/node1/backup.env &&
                sed -i '1s/^/\xef\xbb\xbf/; s/$/\r/' \
                  prod/node1/{rast.json,backup.env} prod/admin/prometheus.yaml
                """#)
            #expect(try commands("") == [])
            _ = try commands("a b c d")
            #expect(try shell.run("grep -c d:8001 prod/node1/{rast.json,backup.env} -h | xargs") == "1 1\n")
            #expect(try shell.run("grep -c ENDPOINTS prod/node1/backup.env") == "1\n")
        }

        @Test("a root token that Windows has saved as UTF-16 is recognized")
        func rootTokenInUTF16() throws {
            try shell.run("rast init prod a b c && iconv -t UTF-16 prod/admin/root.token >saved")
            try shell.run("cp saved prod/admin/root.token")
            try shell.run("rast init prod --update --rotate-root", 0, "replaces root")
        }

        @Test("files that a failed copy has emptied are reported")
        func emptiedFiles() throws {
            try shell.run("rast init prod a b c && : >prod/node2/backup.env")
            try shell.run("rast init prod --update", 0, "node2/backup.env has no RAST_TOKEN")
            try shell.run(": >prod/admin/tokens.json; rast init prod --update", 1, "has no tokens")
            try shell.run(#"edit prod/node1/rast.json '.["cluster-name"]=""'"#)
            try shell.run("rast init prod --update", 2, "node1/rast.json")
        }

        @Test("a failure or a crash at any rename loses nothing")
        func failures() throws {
            try shell.run("rast init prod a b c && sums >before && cp -a prod first")
            let limited = "ulimit -f 0; \(withoutTemporaryFiles) rast init prod --update b c d"
            try shell.run("(\(limited)) 2>&1 | grep 'Nothing was changed'")
            try shell.run("sums | diff before -")
            for fault in ["error=EIO", "signal=KILL"] {
                try shell.run(
                    """
                    for n in $(seq 1 3 99); do
                      rm -r prod; cp -a first prod
                      strace -o /dev/null -f -e inject=/^rename:\(fault):when=$n \
                        rast init prod --update b c d && break
                      rast init prod --update && sums | diff before - || exit
                    done &>log; [ $n -gt 20 ] && [ -e prod/node4 ]
                    """)
            }
        }

        @Test("mistakes change nothing, and a token's removal reaches the copies")
        func mistakes() throws {
            try shell.run("rast init prod a b c && sums >before")
            for words in [
                "a a", "a=b b", "x=y", "a=x a=y", "a=", ",", "--replica a", "--name x", "a localhost",
            ] {
                try shell.run("rast init prod --update \(words)", 2)
            }
            try shell.run("rast init prod --renew", 2, "--update")
            try shell.run("rast init absent --update", 1, "no absent/admin")
            try shell.run("sums | diff before -")
            try shell.run("rast token revoke backup --file prod/admin/tokens.json", 0, "rast apply prod")
            try shell.run("grep backup prod/node?/tokens.json", 1)
            try shell.run(
                "rast token revoke root --file prod/node2/tokens.json; touch -d tomorrow prod/node2/*")
            try shell.run("rast init prod --update", 1, "node2/tokens.json is newer than its original")
        }

        @Test("a node that runs in its folder keeps its data when it leaves, and its id is not used again")
        func leavingInPlace() throws {
            try shell.run("rast init prod a b c --install-to . && mkdir prod/node3/data")
            try shell.run("rast init prod --update a b", 0, "Then delete prod/node3")
            try shell.run("[ -d prod/node3/data ] && rast init prod --update", 0, "Nothing has changed")
            try shell.run("rm -r prod/node3 && rast init prod --update a b d", 0, "Node 4 at d")
        }

        @Test("no node joins on the host of another, where it would overwrite the files")
        func occupiedHost() throws {
            try shell.run("rast init prod kv1 kv2 kv3 && sums >before")
            try shell.run("rast init prod --update kv1 kv2 kv3:8002", 2, "kv3:8001=kv3:8002")
            try shell.run("rast init prod --update kv1 kv2=kv3:8002", 2, "host of node 3")
            try shell.run("rast init prod --update --replica kv3:8002", 2, "host of node 3")
            try shell.run("sums | diff before -")
            try shell.run("rast init prod --update kv1 kv2 kv3:8001=kv3:8002", 0, "Node 3 moves")
        }

        @Test(
            "a token that returns to a copy is named, with the command that removes it",
            arguments: [
                "rast token create ci --backup --file prod/admin/tokens.json", "rast init prod --update",
            ])
        func returningToken(command: String) throws {
            try shell.run(
                """
                rast init prod a b c && rast token revoke prometheus --file prod/node2/tokens.json &&
                touch -d yesterday prod/node2/tokens.json && \(command) 2>error
                """)
            #expect(
                try shell.run(#"grep -o 'of node.* gains the token "[a-z]*"' error"#)
                    == "of node2 gains the token \"prometheus\"\n")
            try shell.run(#"eval "$(sed -n 's/.*before you apply: //p' error)""#)
            try shell.run("grep prometheus prod/{admin,node?}/tokens.json", 1)
        }

        @Test(
            "a rotation records the revocation from any state, and can be repeated",
            arguments: [".", "$PWD/host"],
            [":", "rast token create root --admin", "rast token revoke root --force"])
        func rotation(installFolder: String, preparation: String) throws {
            let port = try Ports.free(1)[0]
            let output = try shell.run(
                #"""
                set -e; exec 2>errors; trap 'kill -9 $(jobs -p)' EXIT; export RAST_CONTEXT=prod
                start() { (cd prod/node1 && exec rast serve --config rast.json --data ../../data 2>>log) & }
                target=\#(installFolder)
                rast init prod 127.0.0.1:\#(port) --install-to $target &>/dev/null
                rast context add prod --endpoints https://127.0.0.1:\#(port) --cacert prod/admin/ca.pem \
                  --token-file prod/admin/root.token >/dev/null
                cp -a prod/node1 host; cp -a prod/admin first
                start
                rast put a 1 --timeout 60s >/dev/null
                \#(preparation) >/dev/null
                rast init prod --update --rotate-root >/dev/null
                [ $target != . ] || until rast whoami &>/dev/null; do sleep 0.2; done
                # Once the old token is revoked, only the new file lets an admin in.
                rast whoami --token-file first/root.token &>/dev/null || cp prod/node1/tokens.json host
                for run in 1 2; do rast apply prod --yes --no-ssh &>log || { cat log; exit 1; }; done
                grep -q 'Nothing to do' log
                { kill -9 $(jobs -p); wait; } 2>/dev/null
                cp first/tokens.json host; cp first/tokens.json prod/node1
                start
                rast get a --timeout 60s 2>/dev/null; echo
                rast get a --token-file first/root.token &>/dev/null || echo refused $?
                """#)
            #expect(output.split(separator: "\n") == ["1", "refused 1"])
        }

        @Test("the printed steps replace a node and rotate root, and the new node restores a backup")
        func running() throws {
            let hosts = try Ports.free(4).map { "127.0.0.1:\($0)" }
            let output = try shell.run(
                #"""
                # The shell reports killed jobs on standard error, at any later time.
                set -e; exec 2>errors; trap 'kill -9 $(jobs -p)' EXIT
                stop() { { kill -9 $(jobs -p); wait; } 2>/dev/null; }
                rast init prod \#(hosts.prefix(3).joined(separator: " ")) --install-to . |
                    grep -v status >steps
                . ./steps >/dev/null
                export RAST_CONTEXT=prod; cp prod/admin/root.token old.token
                rast put a kept --timeout 60s >/dev/null
                rast init prod --update \#(hosts.suffix(3).joined(separator: " ")) --rotate-root >steps
                # The node that leaves looks for its files every second.
                sleep 2
                eval "$(sed '/^rast apply/s/$/ --yes/' steps)" >log
                grep -c disk_failed prod/node1/rast.log || true
                rast members -o json | jq -c '[.members[] | select(.role == "voter").id]'
                rast backup saved.gz &>/dev/null
                stop; rm -r prod/node?/data
                rast restore saved.gz --data prod/node4/data | grep -o 'cd prod/node4 '
                for n in 2 3 4; do (cd prod/node$n && exec rast serve --config rast.json 2>>rast.log) & done
                until [ "$(rast members 2>/dev/null | grep -c 'voter  *yes')" = 3 ]; do sleep 0.2; done
                rast get a; echo
                rast get a --token-file old.token &>/dev/null || echo refused
                rast members remove 2 >/dev/null
                until rast status | grep -q 'rast init DIR --update HOSTS && rast apply DIR'; do
                  sleep 0.2
                done
                rast members add --url https://127.0.0.1:1 | grep -o 'rast init DIR --update'
                """#)
            #expect(output == "0\n[2,3,4]\ncd prod/node4 \nkept\nrefused\nrast init DIR --update\n")
        }
    }
}
