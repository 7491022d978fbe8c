// `rast expire`, `rast put --keep-ttl`, `rast get --default`, and the message of a waiting `rast lock`.
import Foundation
import Testing

extension CLI {
    @Suite("Expiring keys in scripts", .serialized)
    struct ExpireCommands {
        private func session() throws -> ShellSession {
            let (shell, port) = (try ShellSession(), try Ports.free(1)[0])
            try shell.start(
                "rast serve --data d --listen 127.0.0.1:\(port)", until: LogMessage.becameLeader)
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

        @Test("a put and an edit keep the TTL or lease, unless --ttl none removes it")
        func keptExpiry() throws {
            let shell = try session()
            try shell.run(#"curl -s $RAST_ENDPOINTS/leases -d '{"id":"7","ttl":"1h"}'"#)
            for write in [
                "rast put k 2", "rast put k 2 --content-type a/b", "EDITOR='printf 2 >' rast edit k",
            ] {
                try shell.run(#"rast put k 1 --ttl 1h; \#(write); holds '.value == "2" and .ttl > 3000'"#)
                try shell.run(#"rast put k 1 --lease 7; \#(write); holds '.value == "2" and .lease == "7"'"#)
            }
            try shell.run("rast put k 3 --ttl none; holds '.ttl == null and .lease == null'")
        }

        @Test("--keep-ttl does not bring an expired key back")
        func expiredKey() throws {
            let shell = try session()
            for options in ["", "--content-type a/b"] {
                try shell.run("rast put k 1 --keep-ttl \(options)", 1, "does not exist or has expired")
            }
            #expect(try shell.run("rast list").isEmpty)
        }

        @Test("rast expire leaves a key with its lease")
        func leasedKey() throws {
            let shell = try session()
            try shell.run(
                #"curl -s $RAST_ENDPOINTS/leases -d '{"id":"7","ttl":"1h"}'; rast put k 1 --lease 7"#)
            for ttl in ["1h", "none"] { try shell.run("rast expire k \(ttl)", 1, "belongs to lease 7") }
            try shell.run(#"holds '.lease == "7" and .revision == 2'"#)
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
