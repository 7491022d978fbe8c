// Client commands on secured nodes, and `rast dev --secure`.
import Foundation
import Testing

extension CLI {
    @Suite("Commands with TLS and tokens", .serialized)
    struct SecureCommands {
        @Test("the lines that `rast dev --secure` prints work, for curl and all client commands")
        func dev() throws {
            let shell = try ShellSession()
            let output = try shell.start(
                "rast dev --secure --data 'my data' --port \(Ports.free(1)[0])", until: "RAST_TOKEN")
            let lines = output.split(separator: "\n")
            let curl = lines.filter { $0.hasPrefix("  curl") }.map { "\($0) -s --retry 5" }
            shell.profile = lines.filter { $0.hasPrefix("  export") }.joined(separator: "\n")
            #expect(
                try !shell.run(curl.joined(separator: " && "), 0, "hello", "members").contains("unauthorized")
            )
            #expect(try !output.contains(shell.run("printf $RAST_TOKEN")))
            try shell.run("head -c 900000 /dev/urandom >v; rast put a --file v && rast get a | cmp - v")
            try shell.run("for url in ${RAST_ENDPOINTS//,/ }; do rast put b 1 --endpoints $url || exit; done")
            try shell.run(
                """
                token=$(rast token create files --grant f/:rw) && for url in ${RAST_ENDPOINTS//,/ }; do
                    echo "A=$url" | RAST_TOKEN=$token rast import - --prefix f/ --prune --endpoints $url &&
                    RAST_TOKEN=$token rast export f/ --endpoints $url | grep -F $url || exit
                done
                """)
            try shell.run("rast watch b --initial --count 1", 0, "put\tb\t1")
            try shell.run("rast lock job --token-file <(echo $RAST_TOKEN) -- echo held", 0, "held")
            try shell.run("rast backup saved && rast health && rast status", 0, "led by node")
            for size in [64, 40_000] {
                try shell.run(
                    "rast bench --keys 8 --connections 2 --pipeline 4 --warm-up 0 --duration 300ms "
                        + "--read-from all --value-size \(size)")
            }
            // With retries, these commands would outlast the limit of `run`.
            for command in ["get b", "put b 2", "status", "watch", "lock j", "bench", "backup f", "members"] {
                let line = "rast \(command) --timeout 10m \(command == "lock j" ? "-- true" : "")"
                try shell.run("RAST_TOKEN= \(line)", 1, "A token is required")
                #expect(try !shell.run("RAST_TOKEN=hunter2 \(line)", 1, "401").contains("hunter2"))
                try shell.run("RAST_CACERT= \(line)", 3, "--cacert")
                try shell.run(
                    "RAST_ENDPOINTS=${RAST_ENDPOINTS//https/http} \(line)", 3,
                    "https")
            }
        }

        @Test("`rast put` works with a token that may only write")
        func writeOnly() throws {
            let (shell, port) = (try ShellSession(), try Ports.free(1)[0])
            try shell.run(
                """
                rast token create w --grant app/:w --file tokens >w && echo 1 >a.json &&
                rast token create r --grant app/:r --file tokens >r
                """)
            try shell.start(
                "rast serve --data d --listen 127.0.0.1:\(port) --tokens tokens",
                until: LogMessage.becameLeader)
            shell.profile = "export RAST_ENDPOINTS=http://127.0.0.1:\(port) RAST_TOKEN_FILE=w"
            try shell.run("rast put app/a old && rast put app/a --file a.json")
            try shell.run(
                "curl -si --noproxy '*' -u :$(cat r) $RAST_ENDPOINTS/kv/app/a", 0, "application/json")
            try shell.run("rast put app/a 2 --if-revision 99", 1)
            try shell.run("rast put other 1", 1, "may not write")
            try shell.run("rast register app/a 3 -- true", 1, "may not read")
            #expect(try shell.run("rast get app/a --token-file r") == "1\n")
        }

        @Test("an import can be repeated, and advises to remove --tokens only if the node's file is imported")
        func importAdvice() throws {
            let (shell, port) = (try ShellSession(), try Ports.free(1)[0])
            try shell.run(
                """
                rast token create root --admin --file tokens >root && : >empty &&
                rast token create ci --grant =a:r --file tokens && rast token create b --admin --file other
                """)
            try shell.run("rast token create x --lock '' --file tokens", 2, "--lock")
            try shell.start(
                "rast serve --data d --listen 127.0.0.1:\(port) --tokens tokens",
                until: LogMessage.becameLeader)
            shell.profile = "export RAST_ENDPOINTS=http://127.0.0.1:\(port) RAST_TOKEN_FILE=root"
            try shell.run("rast token import empty", 2, "has no tokens")
            try shell.run("rast token import other --timeout 30s", 0, "Keep --tokens")
            try shell.run("rast token import tokens", 0, "Keep --tokens")
            #expect(try shell.run("rast token revoke ci") == "rast: revoked \"ci\": =a:r\n")
            try shell.run("rast token import tokens", 0, "1 of the file's 2 tokens", "1 had been revoked")
            try shell.run("rast token revoke b --file other", 0, "without --file")
        }

        @Test("client certificates and grants apply, and a lock ends with its token")
        func restricted() throws {
            let (shell, port) = (try ShellSession(), try Ports.free(1)[0])
            try shell.run(
                """
                rast cert create-ca . && rast cert create-node . --host 127.0.0.1 --name n &&
                rast cert create-client . c && rast token create other --grant x/:r --file tokens &&
                rast token create app --grant app/:rw --lock j --file tokens >token
                """)
            try shell.start(
                "rast serve --data d --listen 127.0.0.1:\(port) --tls-cert n.pem --tls-key n-key.pem "
                    + "--tls-client-ca ca.pem --tokens tokens", until: LogMessage.becameLeader)
            shell.profile =
                "export RAST_ENDPOINTS=https://127.0.0.1:\(port) RAST_CACERT=ca.pem RAST_TOKEN_FILE=token"
            try shell.run("rast health")
            try shell.run("rast put app/a 1", 1, "--cert and --key")
            try shell.run("rast put app/a 1 --cert c.pem --key n-key.pem", 2, "does not match")
            try shell.run("rast put app/a 1 --key c-key.pem", 2, "needs --cert")
            try shell.run("rast put app/a 1 --cert c.pem --key=c-key.pem")
            try shell.run(
                "rast watch --key app/a --initial --count 1 --cert c.pem --key c-key.pem", 0, "app/a")
            for option in ["--token hunter2", "--token=hunter2", "--token-file hunter2"] {
                #expect(try !shell.run("rast get a \(option)", 2, "file").contains("hunter2"))
            }
            shell.profile += " RAST_CERT=c.pem RAST_KEY=c-key.pem"
            try shell.run("rast get b", 1, "token")
            try shell.run("rast bench --connections 1", 1, "--prefix")
            try shell.run(
                "rast lock j --ttl 3s -- sh -c 'rast token revoke app --file tokens && sleep 50'", 3,
                "the lock is lost", "401")
        }
    }
}
