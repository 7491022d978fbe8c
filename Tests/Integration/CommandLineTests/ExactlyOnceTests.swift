// Commands after lost responses and rotated tokens, and while the idempotency table is full.
import Foundation
import Testing

extension CLI {
    @Suite("Exactly-once writes", .serialized)
    struct ExactlyOnce {
        /// Uses ordinary keys until the node has no room for the smallest response.
        private func fillIdempotencyTable(of node: ImportNode) throws {
            let client = CurlClient()
            var number = 0
            for bytes in [60_000, 2_000, 0] {
                _ = client.perform(.put("\(node.url)/kv/filler", String(repeating: "a", count: bytes)))
                let operation = bytes > 0 ? #"{"get":{"key":"filler"}},"# : ""
                let body = #"{"then":[\#(operation){"put":{"key":"b","value":""}}]}"#
                while true {
                    number += 1
                    let field = ["Idempotency-Key: \(number)"]
                    let call: HTTPCall =
                        bytes > 0
                        ? .post("\(node.url)/txn", body, field) : .put("\(node.url)/kv/b", "", field)
                    guard case .response(let response) = client.perform(call) else { continue }
                    if response.status == 429 { break }
                    try #require(response.status == 200)
                }
            }
        }

        @Test("locks and registrations work while the table is full, and other writes name the limit")
        func fullTable() throws {
            let shell = try ShellSession()
            let node = try ImportNode(in: shell, "--max-store-bytes 1MiB")
            shell.profile = "export RAST_ENDPOINTS=\(node.url)"
            try fillIdempotencyTable(of: node)
            try shell.run("rast put a 1", 1, "idempotency_full")
            try shell.run("rast lock a -- rast get lock/a")
            try shell.run("rast get lock/a", 1)
            try shell.run("rast lock b --hold 1h -- true && rast get lock/b")
            try shell.run("rast register web here -- rast get web", 0, "here")
            try shell.run("rast get web", 1)
            try shell.run(
                "curl -s -X PUT \(node.url)/kv/web -d old; rast register web new -- rast get web", 0, "new")
        }

        @Test(
            "a lock is acquired although the response to one of its writes is lost",
            arguments: [
                // The lease, the lock, the TTL of --hold, and its shortening.
                (#""id":""#, ""), (#""key":"lock/a""#, ""), (#""key":"lock/a""#, "--hold 1h"),
                (#""version":2"#, "--hold 1h"), (#""version":3"#, "--hold 1h"),
            ])
        func lostResponse(text: String, option: String) throws {
            try withCluster(of: 1) { cluster in
                let proxy = try TamperingProxy(before: cluster[1].port, .drops(1...1, containing: text))
                defer {
                    proxy.end()
                    #expect(proxy.matchCount > 0)
                }
                let endpoint = "--endpoints http://127.0.0.1:\(proxy.port)"
                // The command's fencing token must be the revision that created the key.
                let read = "curl -sIL 127.0.0.1:\(cluster[1].port)/kv/lock/a"
                let check = #"\#(read) | grep -iw "^rast-created-revision: $RAST_LOCK_REVISION""#
                try ShellSession().run("rast lock a --wait 60s \(option) \(endpoint) -- sh -c '\(check)'")
                #expect(cluster.get(1, "/kv?prefix=lock-queue/&count")?.object?["count"] as? Int == 0)
                #expect(cluster.get(1, "/kv/lock/a")?.status == (option.isEmpty ? 404 : 200))
            }
        }

        @Test("a write whose response is lost is applied once, although its token is rotated meanwhile")
        func rotatedToken() throws {
            let shell = try ShellSession()
            let node = try ImportNode(in: shell)
            shell.profile = "set -e; export RAST_ENDPOINTS=\(node.url)"
            try shell.run("rast token create old --admin >token")
            shell.profile += " RAST_TOKEN_FILE=token"
            try shell.run("rast token create new --admin >next")
            let folder = shell.folder.path
            let port = try #require(URL(string: node.url)?.port)
            let proxy = try TamperingProxy(
                before: UInt16(port),
                .runsAndDrops(#"{"add":"#) { rename("\(folder)/next", "\(folder)/token") })
            defer { proxy.end() }
            try shell.run(
                #"echo '{"then":[{"add":{"key":"n","by":1}}]}' | rast txn - "#
                    + "--endpoints http://127.0.0.1:\(proxy.port); test ! -e next")
            #expect(try shell.run("rast get n").trimmingCharacters(in: .newlines) == "1")
        }
    }
}
