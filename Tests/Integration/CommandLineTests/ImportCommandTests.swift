// `rast import` between two real nodes, of which the source stands in for etcd.
import Foundation
import Testing

/// A node that a test reads and writes through etcd's API.
struct ImportNode {
    let url: String

    init(in shell: ShellSession, _ flags: String = "") throws {
        let port = try Ports.free(1)[0]
        url = "http://127.0.0.1:\(port)"
        try shell.start(
            "rast serve --data \(port) --listen 127.0.0.1:\(port) --segment-size 1048576 \(flags)",
            until: LogMessage.becameLeader)
    }

    @discardableResult
    func call(_ route: String, _ body: String = "{}") throws -> [String: Any] {
        var call = HTTPCall.post("\(url)/v3/\(route)", body)
        call.milliseconds = 20_000
        let result = CurlClient().perform(call)
        guard case .response(let response) = result, response.status == 200, let object = response.object
        else { throw Unexpected("\(route): \(result)") }
        return object
    }

    func put(_ keys: [String], _ value: String = "", lease: Int = 0) throws {
        let puts = keys.map {
            let (key, value) = (Data($0.utf8).base64EncodedString(), Data(value.utf8).base64EncodedString())
            return #"{"request_put":{"key":"\#(key)","value":"\#(value)","lease":\#(lease)}}"#
        }
        try call("kv/txn", #"{"success":[\#(puts.joined(separator: ","))]}"#)
    }

    func grant(_ id: Int, ttl: Int = 600) throws { try call("lease/grant", #"{"ID":\#(id),"TTL":\#(ttl)}"#) }

    /// The revisions and the version of each key.
    func numbers() throws -> [[String?]] {
        let entries =
            try call("kv/range", #"{"key":"AA==","range_end":"AA=="}"#)["kvs"] as? [[String: String]]
        return (entries ?? []).map { [$0["create_revision"], $0["mod_revision"], $0["version"]] }
    }

    /// Keys with values and leases, then leases with TTLs.
    func contents(from key: String = "AA==") throws -> [[String?]] {
        let range = try call("kv/range", #"{"key":"\#(key)","range_end":"AA=="}"#)
        let leases = (try call("lease/leases")["leases"] as? [[String: String]] ?? []).compactMap { $0["ID"] }
        let keys = (range["kvs"] as? [[String: String]] ?? []).map { [$0["key"], $0["value"], $0["lease"]] }
        return try keys
            + leases.sorted().map {
                [$0, try call("lease/timetolive", #"{"ID":\#($0)}"#)["grantedTTL"] as? String]
            }
    }
}

extension CLI {
    @Suite("rast import")
    struct ImportCommands {
        private let shell: ShellSession
        private let source: ImportNode
        private let target: ImportNode
        private var command: String { "rast import --from-etcd \(source.url) --timeout 20s" }

        init() throws {
            shell = try ShellSession()
            source = try ImportNode(in: shell)
            target = try ImportNode(in: shell, "--max-value-size 1000")
            shell.profile = "export RAST_ENDPOINTS=\(target.url)"
        }

        private func copyAndKill() throws {
            try shell.run(
                "\(command) >log & until grep -qs Following log; do sleep 0.05; done; kill -9 $!; rm log")
        }

        /// The checkpoint comes before the key `a`.
        private func becomesEqual() -> Bool {
            Clock.poll(seconds: 30, every: 100_000) {
                (try? source.contents(from: "YQ==") == target.contents(from: "YQ==")) == true
            }
        }

        @Test("keys and leases are copied and followed, until another import finishes")
        func follows() throws {
            try source.grant(-7)
            try source.grant(8, ttl: 1_000_000)
            for page in 0..<2 { try source.put((0..<128).map { "k\(page)/\($0)" }, "v", lease: -7) }
            try source.call("kv/put", #"{"key":"/wD+","value":"AP8="}"#)
            try shell.start("\(command) > >(tee log)", until: "Read 257 keys")
            #expect(becomesEqual())
            try source.grant(9)
            try source.put(["k0/0", "new"], "w", lease: 9)
            try source.call("lease/revoke", #"{"ID":-7}"#)
            #expect(becomesEqual())
            #expect(try !shell.run("\(command) --finish", 0, "Finished", "leases: 2").contains("Read"))
            try shell.run("until grep 'taken over' log; do sleep 0.05; done")
            #expect(try source.contents() == target.contents() && source.numbers() == target.numbers())
            try shell.run("test $(rast put next 1) -gt 1000000")
        }

        @Test("an earlier release's copy with new revisions gets those of the source when it is resumed")
        func renumbers() throws {
            for key in ["a", "b", "a", String(repeating: "k", count: 4_096)] { try source.put([key]) }
            try copyAndKill()
            try shell.run(
                #"rast get .rast-import | sed 's/,"keepsRevisions":true//' > old; "#
                    + #"curl -s $RAST_ENDPOINTS/import -d '{"after":1,"put":[{"key":"b","value":""}]}'; "#
                    + #"R=$(rast put .rast-import "$(cat old)"); "#
                    + #"rast put .rast-import "$(sed -E "s/(targetRevision\":\")[0-9]+/\1$((R+1))/" old)""#)
            try shell.run("\(command) --finish", 0, "changed 1 in rast")
            #expect(try source.contents() == target.contents() && source.numbers() == target.numbers())
        }

        @Test("a resumed import repairs lost and reused leases, and survives a compaction")
        func repairs() throws {
            for lease in [1, 2] {
                try source.grant(lease)
                try source.put(["k\(lease)"], lease: lease)
            }
            try copyAndKill()
            try target.call("lease/revoke", #"{"ID":1}"#)
            try copyAndKill()
            #expect(becomesEqual())
            let header = try source.call("lease/revoke", #"{"ID":2}"#)["header"] as? [String: String]
            try source.call("kv/compaction", #"{"revision":\#(try #require(header?["revision"]))}"#)
            try source.grant(2, ttl: 900)
            try shell.run("\(command) --finish", 0, "has compacted", "changed 1 in rast")
            #expect(try source.contents() == target.contents())
        }

        @Test("the keys of other clients are overwritten only with --replace")
        func otherKeys() throws {
            try source.put(["b", "c"], "etcd")
            try copyAndKill()
            try target.put(["a", "b", "z"], "rast")
            try target.grant(5)
            try shell.run(command, 1, "another client has written \"a\"")
            try shell.run("rast delete .rast-import; \(command)", 1, "not empty (keys: 4, leases: 1)")
            try shell.run("rast get b", 0, "rast")
            try shell.run("\(command) --replace --finish", 0, "changed 3 in rast")
            #expect(try source.contents() == target.contents())
        }

        @Test("an oversized value stops the copy, which resumes there with --skip-oversized")
        func oversized() throws {
            try source.put((100..<228).map { "a\($0)" })
            try source.put(["big"], String(repeating: "x", count: 1_001))
            try source.put(["c"])
            try target.put(["big"], "stale")
            try shell.run("\(command) --replace", 1, "\"big\" is too large", "value: 1001 bytes")
            try shell.run(
                "\(command) --skip-oversized --finish", 0, "resuming", "skipped: \"big\"", "Read 4 keys")
            try shell.run("rast delete big --endpoints \(source.url)")
            #expect(try source.contents() == target.contents())
        }
    }
}
