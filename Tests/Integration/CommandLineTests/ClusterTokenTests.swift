// Tokens of real clusters, by the commands that operators type.
import Foundation
import Testing

extension CLI {
    @Suite("Tokens of a cluster")
    struct ClusterTokens {
        /// Runs a script in the cluster's folder, with `rast` and the credentials of the file's admin.
        private func shell(
            _ cluster: TestCluster, _ files: TestCredentials, _ script: String
        ) throws -> String {
            let start = """
                cd "$1"; PATH=$(dirname "$0"):$PATH
                export RAST_TOKEN=$2 RAST_ENDPOINTS=$3 RAST_CACERT=$1/ca.pem

                """
            let arguments = [
                "-c", start + script, TestCluster.program, files.folder, files.token, cluster[1].url,
            ]
            return try ProgramRun("bash", arguments, seconds: 90).output
        }

        @Test("a node that joins without --tokens is closed and named, until the file's tokens are imported")
        func joining() throws {
            try withCluster(of: 2, isStarted: false) { cluster in
                let files = try TestCredentials(for: cluster)
                let own = ["--data", cluster[1].data, "--listen", "127.0.0.1:\(cluster[1].port)"]
                let guarded = ["--tokens", files.path("tokens"), "--audit-log", files.path("audit")]
                try cluster.start(1, only: own + guarded + files.secretFlags)
                try cluster.ready([1])
                let joiner = ["--data", cluster[2].data, "--listen", "127.0.0.1:\(cluster[2].port)"]
                for _ in 0..<2 {
                    try cluster.start(2, only: joiner + ["--join", cluster[1].url] + files.secretFlags)
                    try #require(
                        Clock.poll(seconds: 20) {
                            cluster.get(2, "/readyz")?.text.contains("add --tokens") == true
                        })
                    for path in ["/kv/a?redirect=no", "/kv/a?consistency=local", "/backup", "/status"] {
                        #expect(cluster.get(2, path)?.status == 401, "\(path)")
                    }
                    cluster.kill(2)
                }
                try cluster.start(2, only: joiner + ["--join", cluster[1].url] + files.secretFlags)
                let output = try shell(
                    cluster, files,
                    """
                    until rast status | tr '\\n' ' ' | grep -o 'Node 2 is not fully protected.*--audit-log[.]'
                    do sleep 0.2; done
                    rast token import tokens
                    rast put a 1 --endpoints \(cluster[2].url) --timeout 30s >/dev/null && echo stored
                    rast backup b.gz >/dev/null; rast restore b.gz --data r | grep -m1 'rast serve'
                    """)
                #expect(
                    output.contains("no tokens, no audit log") && output.contains("1 of the file's 1 tokens"),
                    "\(output)")
                let command = "--data r --tokens TOKENS --audit-log AUDIT_LOG --peer-secret-file SECRET\n"
                #expect(output.contains("stored\n") && output.hasSuffix(command), "\(output)")
            }
        }

        @Test("a founder without --tokens stays closed when it restarts before the cluster has recorded that")
        func founder() throws {
            try withCluster(isStarted: false) { cluster in
                let files = try TestCredentials(for: cluster)
                let guarded = ["--tokens", files.path("tokens")] + files.secretFlags
                let mark = cluster[3].data + "/requires-tokens"
                // Without node 2, no leader is elected.
                try cluster.start(1, guarded)
                try cluster.start(3, files.secretFlags)
                try #require(Clock.poll(seconds: 20) { FileManager.default.fileExists(atPath: mark) })
                cluster.kill(1)
                cluster.kill(3)
                try cluster.start(3, files.secretFlags)
                try #require(Clock.poll(seconds: 20) { cluster.get(3, "/status")?.status == 401 })

                for id in [1, 2] { try cluster.start(id, guarded) }
                try #require(Clock.poll(seconds: 30) { !FileManager.default.fileExists(atPath: mark) })
                for id in cluster.ids { cluster.kill(id) }
                try cluster.start(3, files.secretFlags)
                try #require(Clock.poll(seconds: 20) { cluster.get(3, "/status")?.status == 401 })
            }
        }

        @Test("a token of a file is listed, and its revocation fails while a member would still accept it")
        func fileTokens() throws {
            try withCluster(isStarted: false) { cluster in
                let files = try cluster.secure()
                for (name, file) in [("both", "tokens"), ("own", "third")] {
                    if file == "third" {
                        try FileManager.default.copyItem(
                            atPath: files.path("tokens"), toPath: files.path(file))
                    }
                    try TestCredentials.rast(
                        "token", "create", name, "--admin", "--file", files.path(file), "--to",
                        files.path(name))
                }
                let third = ["--tokens", files.path("third"), "--leader-priority", "0"]
                for id in cluster.ids {
                    try cluster.start(id, ["--election-timeout", "3s"] + (id == 3 ? third : []))
                }
                try cluster.ready(seconds: 40)
                let output = try shell(
                    cluster, files,
                    """
                    export RAST_CERT=client.pem RAST_KEY=client-key.pem
                    rast transfer-leader 1 --timeout 30s &>/dev/null
                    until rast token list 2>/dev/null | grep -o 'admin (tokens file of member 3)'
                    do sleep 0.2; done
                    rast token create both --admin >/dev/null
                    rast token revoke both 2>error; echo $? $(grep -c 'revoked "both"' error)
                    rast token revoke own 2>error; echo $? $(grep -o 'file of member 3' error)
                    rast token import third &>/dev/null
                    rast token revoke own 2>/dev/null; echo $?
                    for name in both own; do
                      rast token list --token-file $name --endpoints \(cluster[3].url) &>/dev/null; echo $?
                    done
                    """)
                #expect(output == "admin (tokens file of member 3)\n0 2\n1 file of member 3\n0\n1\n1\n")
            }
        }

        @Test("a revocation lists each token of the name, and the advised order keeps the replacement valid")
        func replacedSecret() throws {
            let (shell, port) = (try ShellSession(), try Ports.free(1)[0])
            shell.profile = """
                set -e; export RAST_ENDPOINTS=http://127.0.0.1:\(port) RAST_TOKEN_FILE=root
                create() {
                  rast token create ci --grant app/:rw --file tokens --to $1
                  until rast whoami --token-file $1 &>/dev/null; do sleep 0.1; done
                }
                """
            try shell.run("rast token create root --admin --file tokens --to root")
            try shell.start(
                "rast serve --data d --listen 127.0.0.1:\(port) --tokens tokens",
                until: LogMessage.becameLeader)
            try shell.run("create leaked; rast token import tokens --timeout 30s")
            try shell.run("rast token revoke ci --file tokens", 0, "before you reuse the name")
            let both = try shell.run("create early; rast token revoke ci >/dev/null")
            #expect(both == "rast: revoked \"ci\": app/:rw\nrast: revoked \"ci\": app/:rw (tokens file)\n")
            try shell.run("rast token revoke ci --file tokens; create new; rast put app/a 1 --token-file new")
            try shell.run("rast put app/a 2 --token-file leaked", 1)
            #expect(try !shell.run("rast token revoke unknown", 1).contains("rast: revoked"))
        }

        @Test("a member with another secret under the same name is named, also if it has never answered")
        func otherSecret() throws {
            try withCluster(isStarted: false) { cluster in
                let files = try cluster.secure()
                try FileManager.default.copyItem(atPath: files.path("tokens"), toPath: files.path("third"))
                for file in ["tokens", "third"] {
                    try TestCredentials.rast("token", "create", "twin", "--admin", "--file", files.path(file))
                }
                let patient = ["--election-timeout", "3s"]
                for id in cluster.ids {
                    try cluster.start(id, patient + (id == 3 ? ["--tokens", files.path("third")] : []))
                }
                try cluster.ready(seconds: 40)
                let certificate = "export RAST_CERT=client.pem RAST_KEY=client-key.pem\n"
                let listed = try shell(
                    cluster, files,
                    certificate + """
                        until rast token list 2>&1 | grep -o 'member 3 differs. One row'; do sleep 0.2; done
                        until rast token create ci --backup &>/dev/null; do sleep 0.2; done
                        until rast token update ci --add-grant a/:r &>/dev/null; do sleep 0.2; done
                        """)
                #expect(listed == "member 3 differs. One row\n")
                cluster.kill(cluster.ids)
                for id in [1, 2] { try cluster.start(id, patient) }
                try cluster.ready(seconds: 40)
                let output = try shell(
                    cluster, files,
                    certificate + """
                        until rast token list 2>&1 | grep -q ': member 3 did not'; do sleep 0.2; done
                        for command in list 'revoke ci' 'revoke twin'; do
                          rast token $command >/dev/null 2>error; echo $? $(grep -c 'member 3 did not' error)
                        done
                        """)
                #expect(output == "0 1\n0 1\n1 1\n")
            }
        }

        @Test(
            "an update prints the command that restores the removed rights",
            arguments: ["cluster", "file"])
        func restoringRights(variant: String) throws {
            let shell = try ShellSession()
            var target = "--file tokens"
            if variant != "file" {
                let port = try Ports.free(1)[0]
                try shell.start(
                    "rast serve --data d --listen 127.0.0.1:\(port)", until: LogMessage.becameLeader)
                shell.profile = "export RAST_ENDPOINTS=http://127.0.0.1:\(port)"
                try shell.run("rast token create root --admin --to root --timeout 30s")
                shell.profile += " RAST_TOKEN_FILE=root"
                target = ""
            }
            func grants(after options: String) throws -> String {
                let row = try shell.run("rast token update ci \(options) \(target) 2>error | tail -1")
                return row.split(separator: " ").dropFirst(2).joined(separator: " ")
            }
            try shell.run(#"rast token create ci --grant "it's/:rw" --grant=-x/:r --lock deploy \#(target)"#)
            #expect(try grants(after: "--grant shared/:r") == "shared/:r\n")
            try shell.run("cat error", 0, "removed: it's/:rw -x/:r =lock/deploy:rw lock-queue/deploy/:rw")
            try shell.run(
                #"eval "$(sed -n 's/^rast: to restore this: //p' error)""#, 0,
                "shared/:r it's/:rw -x/:r =lock/deploy:rw lock-queue/deploy/:rw")
            let removals = #"--remove-lock deploy --remove-grant=-x/:r --remove-grant "it's/""#
            #expect(try grants(after: "\(removals) --add-grant shared/:w") == "shared/:rw\n")
            try shell.run(
                "rast token update ci --remove-grant shared \(target)", 1, "The token has shared/:rw")
            try shell.run("rast token update ci --add-grant a/:r --lock b \(target)", 2, "--add-lock")

            let wide = "--grant pay:r --grant :r --grant =one:w"
            #expect(try grants(after: "\(wide) --yes --all") == "pay:r :r =one:w\n")
            #expect(try grants(after: "--grant a/:r") == "a/:r\n")
            try shell.run(#"eval "$(sed -n 's/^rast: to restore this: //p' error)""#, 0, "pay:r :r =one:w")
        }

        @Test(
            "a grant that probably covers other keys than intended is refused, and no token is created",
            arguments: [
                ("--grant pay:rw", "For the single key, use '=pay:rw'"),
                ("--grant :r --yes", "add --all"), ("--grant 'app/*:r'", "not a wildcard"),
                ("--lock lock/job", "lock/"),
            ])
        func wideGrant(options: String, advice: String) throws {
            let shell = try ShellSession()
            try shell.run("rast token create ci \(options) --file tokens", 2, advice)
            try shell.run("test ! -e tokens")
        }

        @Test("removing a grant from an admin is refused, because it would restrict nothing")
        func adminGrant() throws {
            let shell = try ShellSession()
            try shell.run("rast token create ci --admin --grant a/:r --grant b/:r --file tokens")
            try shell.run("rast token update ci --remove-grant a/ --file tokens", 1, "--no-admin")
            try shell.run("rast token update ci --remove-grant a/ --no-admin --file tokens", 0, "b/:r")
        }

        @Test(
            "certificates and locks get their grants, and a changed or broken file is reported"
        )
        func rights() throws {
            try withCluster(isStarted: false) { cluster in
                let files = try cluster.secure()
                try FileManager.default.copyItem(atPath: files.path("tokens"), toPath: files.path("third"))
                for id in cluster.ids {
                    try cluster.start(
                        id,
                        ["--election-timeout", "3s"] + (id == 3 ? ["--tokens", files.path("third")] : []))
                }
                try cluster.ready(seconds: 40)
                let output = try shell(
                    cluster, files,
                    """
                    export RAST_CERT=client.pem RAST_KEY=client-key.pem
                    rast token create app --certificate client --grant app/:rw
                    for url in \(cluster.nodes.map(\.url).joined(separator: " ")); do
                      for key in app/a other; do
                        RAST_TOKEN= rast put $key 1 --endpoints $url &>/dev/null; echo -n $?
                      done
                    done; echo
                    rast token create job --lock a >job
                    for name in a ab; do rast lock $name --token-file job -- echo held $name 2>/dev/null; done
                    rast token revoke app 2>/dev/null; RAST_TOKEN= rast get app/a &>/dev/null; echo $?
                    rast token create extra --admin --file third >/dev/null
                    until rast status | grep -o "tokens files differ"; do sleep 0.2; done
                    echo '{' >third
                    until rast status | grep -o 'Node 3 failed to reload'; do sleep 0.2; done
                    """)
                #expect(output == "010101\nheld a\n1\ntokens files differ\nNode 3 failed to reload\n")
            }
        }
    }
}
