// `rast usage` and `rast lease` against a node with tokens.
import Testing

extension CLI {
    @Suite("Commands for usage and leases")
    struct UsageCommands {
        @Test("rast status does not count stored responses as the store's memory")
        func storedResponses() throws {
            let shell = try ShellSession()
            shell.profile = "set -e; export RAST_ENDPOINTS=\(try ImportNode(in: shell).url)"
            try shell.run("rast put a 1; rast delete a; rast status", 0, "Store 0 B of", "idempotency keys")
        }

        @Test("rast usage names the largest folder and the token with leases, and rast lease revokes them")
        func leakedLeases() throws {
            let shell = try ShellSession()
            let node = try ImportNode(in: shell, "--io-threads 2")
            shell.profile = "set -eo pipefail; export RAST_ENDPOINTS=\(node.url)"
            try shell.run("curl -sf -d '{\"ttl\":600}' \(node.url)/leases")
            try shell.run("rast token create root --admin --to root.token")
            shell.profile += " RAST_TOKEN_FILE=root.token"
            try shell.run(
                """
                rast token create ci --grant ci/:rw --to ci.token
                rast put logs/a 0123456789; rast put ci/a 1; rast put top ''
                grant() { curl -sf -u ":$(cat $1.token)" -d "$2" "\(node.url)/leases$3"; }
                grant root '{"ttl":600,"id":"1"}'
                grant ci '{"ttl":600}' '#[1-70]'
                """)
            // A token may have this name.
            try shell.run("rast lease revoke --by -", 0, "revoked 0 leases")
            try shell.run("rast lease revoke --by ci --unowned", 2, "either --by or --unowned")
            try shell.run("rast lease revoke 1 --unowned", 1, "no such lease without a token: 1.")
            #expect(try shell.run("rast lease list --unowned | awk '{ print $2, $4 }'") == "TTL BY\n600 -\n")
            try shell.run("rast lease revoke --unowned", 0, "revoked 1 lease,")
            let table = try shell.run("rast usage --limit 1 | tr -s ' ' | cut -d' ' -f1,2,5-")
            #expect(table.contains("16 B 1 logs/\n3 B 1 top\n5 B 1 (1 more folder)\n24 B 3 (all keys)"))
            #expect(try !shell.run("rast usage --token-file ci.token").contains("logs/"))
            try shell.run("rast usage --clients | tr -s ' '", 0, "127.0.0.1 ci", "70 0 ci\n1 0 root")
            try shell.run("rast usage --clients --token-file ci.token", 1, "not an admin token")
            #expect(try shell.run("rast -o json lease list --by ci | grep -c ci") == "70\n")
            try shell.run("rast lease revoke 1 --by ci", 1, "no such lease of the token \"ci\": 1.")
            try shell.run("rast lease revoke --by ''", 2, "--by expects")
            try shell.run("rast lease revoke --by ci", 0, "revoked 70 leases")
            try shell.run("rast lease revoke 1 999", 1, "revoked 1 lease,", "no such lease: 999.")
        }

        @Test("a team gets a folder, its locks and a quota, and later another grant with the same secret")
        func team() throws {
            let shell = try ShellSession()
            let node = try ImportNode(in: shell, "--io-threads 2")
            shell.profile = "set -eo pipefail; export RAST_ENDPOINTS=\(node.url)"
            try shell.run("rast token create root --admin --to root.token")
            shell.profile += " RAST_TOKEN_FILE=root.token"
            try shell.run("rast token create shop --grant shop:rw --grant :r --yes --all --to shop")
            try shell.run("rast lock --token-file shop shop/deploy -- true", 1, "--add-lock")
            try shell.run("rast token update shop --grant shop/:rw --lock shop/", 0, "lock-queue/shop/:rw")
            try shell.run("rast lock --token-file shop shop/deploy -- true")
            try shell.run("rast put --token-file shop shopping 1", 1, "may not")
            try shell.run("rast token update root --no-admin", 1, "last admin")
            try shell.run("rast quota set shop/ 200 && rast put shop/a 1")
            try shell.run("rast put shop/b 1", 1, "112 B of 200 B")
            try shell.run("rast usage --token-file shop", 0, "56%")
            try shell.run("rast quota remove shop", 1, "has no quota")
            try shell.run("rast quota remove shop/ && rast put shop/b 1 && rast token revoke shop")
        }
    }
}
