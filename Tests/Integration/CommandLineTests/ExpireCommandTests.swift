// `rast expire`, `rast put --keep-ttl`, `rast get --default`, and the message of a waiting `rast lock`.
import Foundation
import Testing

extension CLI {
    @Suite("Expiring keys in scripts", .serialized)
    struct ExpireCommands {
        private func session(_ options: String = "") throws -> ShellSession {
            let (shell, port) = (try ShellSession(), try Ports.free(1)[0])
            try shell.start(
                "rast serve --data d --listen 127.0.0.1:\(port) \(options)", until: LogMessage.becameLeader)
            shell.profile = """
                set -e; export RAST_ENDPOINTS=http://127.0.0.1:\(port)
                holds() { rast get k -o json | jq -e "$1"; }
                """
            return shell
        }

        @Test("rast expire changes only the TTL, and --keep-ttl only the value")
        func changes() throws {
            let shell = try session()
            let output = try shell.run(
                """
                rast put k one --content-type a/b; rast expire k 1h
                holds '.value == "one" and .contentType == "a/b" and .ttl > 3000'
                rast put k two --keep-ttl
                holds '.value == "two" and .contentType == "a/b" and .ttl > 3000'
                rast expire k none --if-revision 4
                holds '.value == "two" and .ttl == null'
                """)
            #expect(output == "2\n3\ntrue\n4\ntrue\n5\ntrue\n")
            try shell.run("rast expire k 1h --if-revision 4", 1, "is at revision 5")
            try shell.run("rast expire absent 1h", 1, #"there is no key "absent""#)
            try shell.run("rast expire k -1", 2, #"or none, not "-1""#)
            try shell.run("rast put k v --keep-ttl --ttl 1h", 2, "cannot be used together")
        }

        @Test("a put keeps a lease and needs a choice about a TTL, and an edit keeps both")
        func keptExpiry() throws {
            let shell = try session()
            try shell.run(#"curl -s $RAST_ENDPOINTS/leases -d '{"id":"7","ttl":"1h"}'"#)
            for write in [
                "rast put k 2", "rast put k 2 --content-type a/b", "EDITOR='printf 2 >' rast edit k",
            ] {
                let isPut = write.hasPrefix("rast put")
                try shell.run("rast put k 1 --ttl 1h")
                if isPut { try shell.run(write, 1, "nothing was stored", "--keep-ttl", "--ttl none") }
                try shell.run(
                    #"\#(write) \#(isPut ? "--keep-ttl" : ""); holds '.value == "2" and .ttl > 3000'"#)
                try shell.run(#"rast put k 1 --lease 7; \#(write); holds '.value == "2" and .lease == "7"'"#)
            }
            try shell.run("rast put k 3 --ttl none; holds '.ttl == null and .lease == null'")
        }

        @Test("a revert that meets a value with a TTL suggests the last permanent one")
        func revertedTTL() throws {
            let shell = try session()
            try shell.run("rast put k one; rast put k two --ttl 1h; rast put k three --keep-ttl")
            try shell.run("rast revert k", 1, "had a TTL or lease", "rast revert k --to 2")
            try shell.run(#"rast revert k --to 2; holds '.value == "one" and .ttl == null'"#)
        }

        @Test("--keep-ttl does not bring an expired key back")
        func expiredKey() throws {
            let shell = try session()
            for options in ["", "--content-type a/b"] {
                try shell.run("rast put k 1 --keep-ttl \(options)", 1, "does not exist or has expired")
            }
            #expect(try shell.run("rast list").isEmpty)
        }

        @Test("no request or command takes a held lock off its lease", arguments: ["lock", "election"])
        func heldLock(kind: String) throws {
            let shell = try session()
            shell.profile += "\nK=\(kind)/a; post() { curl -sS --fail-with-body $RAST_ENDPOINTS/\"$@\"; }"
            let encoded = Data("\(kind)/a".utf8).base64EncodedString()
            try shell.run(
                """
                for id in 7 8; do post leases -d '{"id":"'$id'","ttl":"1h"}'; done
                post "$K?lease=7" -d 1; rast put other 2
                until rast status | grep -qi 'format.* 11'; do sleep 0.1; done
                """)
            let requests = [
                "kv/$K -X PUT -d x", "\"kv/$K?ttl=1h\" -X PUT -d x", "\"kv/$K?lease=8\" -X PUT -d x",
                "\"kv/$K?previous\" -X PUT -d x", "kv/$K -X PUT -H 'Idempotency-Key: k' -d x",
                "\"kv/$K?ttl=1h\" -X PUT -H 'If-Match: \"2\"' -d 1", "\"kv/$K?ttl=1h\" -X POST",
                "\"kv/$K?ttl=none\" -X POST", "\"kv/$K?lease=8\" -X POST",
                #"txn -d '{"then":[{"delete":{"key":"other"}},{"put":{"key":"'$K'","value":"x"}}]}'"#,
                #"txn -d '{"then":[{"expire":{"key":"'$K'","ttl":"1h"}}]}'"#,
                #"v3/kv/put -d '{"key":"\#(encoded)","value":"eA=="}'"#,
                #"v3/kv/put -d '{"key":"\#(encoded)","lease":8,"ignore_value":true}'"#,
                #"v3/kv/txn -d '{"success":[{"request_put":{"key":"\#(encoded)"}}]}'"#,
            ]
            for request in requests { try shell.run("post \(request)", 22, "ttl=keep") }
            let commands = [
                "rast put $K x --ttl 1h", "rast put $K x --ttl none", "rast put $K x --lease 8",
                #"echo '{"then":[{"put":{"key":"'$K'","value":"x"}}]}' | rast txn -"#,
            ]
            for command in commands { try shell.run(command, 1, "ttl=keep") }
            try shell.run("echo a=x | rast import - --prefix \(kind)/", 1)
            try shell.run("rast get other && rast get $K -o json | jq -e '.revision == 2'")
            try shell.run(
                """
                post "kv/$K?add=1&ttl=1h" -X POST; post "kv/$K?ttl=keep" -X PUT -d 3
                post "kv/$K?lease=7" -X PUT -d 4; rast put $K 5 --keep-ttl
                post v3/kv/put -d '{"key":"\(encoded)","value":"Ng==","ignore_lease":true}'
                rast get $K -o json | jq -e '.lease == "7" and .value == "6" and .version == 6'
                """)
        }

        @Test("rast expire leaves a key on its lease in both formats", arguments: [10, 11])
        func expiredLock(format: Int) throws {
            let shell = try session("--hold-format \(format)")
            try shell.run(#"curl -s $RAST_ENDPOINTS/leases -d '{"id":"7","ttl":"1h"}'"#)
            for key in ["lock/a", "election/a", "services/a"] {
                try shell.run("rast put \(key) 1 --lease 7")
                for ttl in ["1h", "none"] { try shell.run("rast expire \(key) \(ttl)", 1, "stay on lease 7") }
                try shell.run(#"rast get \#(key) -o json | jq -e '.lease == "7"'"#)
            }
        }

        @Test("rast lock names the waiter for which a free lock is reserved")
        func reservedLock() throws {
            let shell = try session()
            try shell.run(
                """
                curl -s $RAST_ENDPOINTS/leases -d '{"id":"7","ttl":"1h"}'
                rast put lock-queue/m/7 41 --lease 7 --content-type 'text/plain; host=web'
                rast lock m --wait 1s -- true
                """, 1, "which is reserved for process 41 on web", "reserved for an earlier waiter")
        }

        @Test("a token that may only write creates keys, and keeps or changes their TTL")
        func writeOnly() throws {
            try session().run(
                #"""
                rast token create root --admin --to root; export RAST_TOKEN_FILE=root
                rast token create writer --grant w/:w --to writer
                rast put w/k 1 --token-file writer
                rast get w/k -o json | jq -e '.ttl == null'
                rast expire w/k 1h --token-file writer
                rast put w/k 2 --token-file writer
                rast get w/k -o json | jq -e '.value == "2" and .ttl > 3000'
                """#)
        }

        @Test("a default is printed for an absent key, and for no other failure")
        func defaults() throws {
            let shell = try session()
            #expect(try shell.run("rast get k --default -1") == "-1")
            #expect(try shell.run("rast get k --default 'a\"' -o json | jq -r .value") == "a\"\n")
            #expect(try shell.run("rast put k '' >/dev/null; rast get k --default 3").isEmpty)
            let unreachable = "--endpoints 127.0.0.1:\(try Ports.free(1)[0]) --timeout 200ms"
            #expect(try shell.run("rast get absent --default 3 \(unreachable) 2>/dev/null", 3).isEmpty)
            try shell.run("rast token create root --admin")
            #expect(try shell.run("rast get absent --default 3 2>/dev/null", 1).isEmpty)
        }

        @Test("a diff takes the charset of a response for no change of the type")
        func storedType() throws {
            let shell = try session()
            let output = try shell.run(
                "rast put k 5; rast put k '5 €'; rast diff --key k --from 2", 0, "+5 €")
            #expect(!output.contains("charset"))
        }

        @Test("a waiting lock names the holder once")
        func waitingLock() throws {
            let shell = try session()
            let output = try shell.run(
                "rast lock m -- rast lock m --wait 3s -- true", 1, "held by somebody else")
            #expect(
                output.matches(of: /waiting for the lock "lock\/m", which is held by process \d+/).count == 1)
            #expect(try shell.run("rast lock m -- rast lock m --wait 1s --quiet-if-held -- true").isEmpty)
        }
    }
}
