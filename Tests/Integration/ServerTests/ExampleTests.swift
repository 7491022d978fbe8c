// Every example of openapi.yaml: each request is sent, and each response compared with its example.
import Foundation
import Glibc
import Testing

@Suite struct ExampleTests {
    /// Responses that a test cannot cause reliably within seconds.
    private static let unprovoked: Set = [
        // This needs ten thousand proposals under way.
        "getKey 429 application/problem+json",
        // This needs a response within the milliseconds between a signal and the end.
        "getKey 503 application/problem+json stopping",
        // These need a transfer of leadership during another one, one that hangs, and a disk that fails
        // during a snapshot.
        "transferLeadership 409 application/problem+json",
        "transferLeadership 504 application/problem+json",
        "snapshot 507 application/problem+json",
        // No example of a request can have the cluster's random id. ForwardingTests checks this response.
        "peerCall 200 application/x-ndjson",
    ]

    @Test("every example is sent and answered as openapi.yaml says, and no example is missing")
    func examples() throws {
        let cluster = try TestCluster(electionTimeout: 3_000)
        let callers = try cluster.nodes.map { try TestClient($0.port) }
        let contract = try APIContract(try callers[0].ask("GET", "/openapi.yaml").text)
        #expect(try contract.lacking.isEmpty)
        // Node 1 must lead in the examples.
        if try cluster.leader() != 0 {
            let json = "Content-Type: application/json\r\n"
            _ = try callers[0].ask("POST", "/cluster/leader?redirect=no", Array("{\"id\":1}".utf8), json)
            try until { try cluster.leader() == 0 }
        }
        let play = ExamplePlayer(contract: contract, caller: callers[0])
        try keys(play)
        try lists(play)
        try transactions(play)
        try refusals(play, port: cluster.nodes[0].port)
        try leases(play)
        try node(play)
        try play.ask("getToken", gives: 200, like: "")
        try watches(play, port: cluster.nodes[0].port)
        try alone(contract)
        try tokens(contract)
        try history(contract)
        try terraform(contract)
        try imports(contract)
        try locks(contract)
        try losses(contract, cluster, callers)
        #expect(try Set(contract.unused) == Self.unprovoked)
    }

    /// The first token closes its cluster, so these examples have their own.
    private func tokens(_ contract: APIContract) throws {
        let files = try SecurityFiles()
        let node = try TestNode(files.flags("tokens"))
        let caller = try TestClient(node.port)
        caller.commonFields = bearer("root")
        let play = ExamplePlayer(contract: contract, caller: caller)
        // The example is that of a node without a tokens file.
        let openNode = try TestNode()
        try ExamplePlayer(contract: contract, caller: try TestClient(openNode.port))
            .ask("listTokens", gives: 200, like: "")
        withExtendedLifetime(openNode) {}
        try play.ask("listTokens", gives: 200)
        try play.ask(
            "createToken", with: .example("application/json"), gives: 201, like: "", masked: ["token"])
        let json = Content.example("application/json")
        try play.ask("updateToken", at: ["name": "@"], with: json, gives: 200, like: "")
        try play.ask("setQuota", at: ["prefix": "@"], with: json, gives: 200, like: "")
        try play.ask("listQuotas", gives: 200, like: "")
        try play.ask("removeQuota", at: ["prefix": "@"], gives: 200, like: "")
        try play.ask("revokeToken", at: ["name": "@"], gives: 200, like: "")
    }

    private func imports(_ contract: APIContract) throws {
        let node = try TestNode()
        let play = ExamplePlayer(contract: contract, caller: try TestClient(node.port))
        try play.ask("importKeys", with: .example("application/json", "key"), gives: 200, like: "key")
    }

    private func locks(_ contract: APIContract) throws {
        let node = try TestNode()
        let play = ExamplePlayer(contract: contract, caller: try TestClient(node.port))
        let value = Content.example("application/octet-stream")
        try play.ask("getLock", at: ["name": "@"], gives: 200, like: "")
        for status in [201, 409] {
            try play.ask(
                "acquireLock", at: ["name": "@", "ttl": "@", "wait": "@"], with: value, gives: status,
                like: "", masked: ["lease", "detail"])
        }
        try play.ask("getLock", at: ["name": "@"], gives: 200)
        try play.ask("getElection", at: ["name": "@"], gives: 200)
        try play.ask("campaign", at: ["name": "@"], with: value, gives: 201)
    }

    private func terraform(_ contract: APIContract) throws {
        let node = try TestNode()
        let play = ExamplePlayer(contract: contract, caller: try TestClient(node.port))
        let state = Content.example("application/json")
        try play.ask("putTerraformState", at: ["key": "tf"], with: state, gives: 200, like: "")
        try play.ask("replaceTerraformState", at: ["key": "tf"], with: state, gives: 200, like: "")
        try play.ask("getTerraformState", at: ["key": "tf"], gives: 200, like: "")
        _ = try play.caller.ask("LOCK", "/terraform/tf", Array(#"{"ID":"run-1"}"#.utf8))
        try play.ask("putTerraformState", at: ["key": "tf"], with: state, gives: 423, like: "")
        try play.ask("replaceTerraformState", at: ["key": "tf"], with: state, gives: 423, like: "")
        try play.ask("deleteTerraformState", at: ["key": "tf"], gives: 423, like: "")
        try play.ask("deleteTerraformState", at: ["key": "tf", "ID": "run-1"], gives: 200, like: "")
    }

    /// Versions and reverts, from revision 1 of a node of their own.
    private func history(_ contract: APIContract) throws {
        let node = try TestNode()
        let play = ExamplePlayer(contract: contract, caller: try TestClient(node.port))
        try play.ask("putKey", at: ["key": "app/a"], with: .bytes("text/plain", [0x31]), gives: 201)
        try play.ask("deleteKey", at: ["key": "app/a"], gives: 200)
        try play.ask(
            "getKey", at: ["key": "app/a", "history": ""], gives: 200, like: "history", masked: ["time"])
        try play.ask(
            "listKeys", at: ["prefix": "app/", "history": ""], gives: 200, like: "history", masked: ["time"])
        for name in ["dryRun", "folder"] {
            try play.ask(
                "revert", with: .example("application/json", name), gives: 200, like: name, masked: ["budget"]
            )
        }
        try play.ask(
            "checkUndo", with: .example("application/json", "folder"), gives: 200, like: "folder",
            masked: ["budget"])
        try play.ask("undo", with: .example("application/json", "change"), gives: 200, like: "change")
        try play.ask("undo", with: .example("application/json", "change"), gives: 409)
        try play.ask("deleteKey", at: ["key": "app/a", "history": ""], gives: 200)
        try play.ask("revert", with: .example("application/json", "folder"), gives: 410)
    }

    /// Revisions 2 to 9: responses about one key.
    private func keys(_ play: ExamplePlayer) throws {
        let setting = Content.bytes("application/json", Array("{\"retries\":3}".utf8))
        try play.ask("putKey", at: ["key": "@path", "ttl": "@"], with: setting, gives: 201)
        try play.ask("deleteKeys", at: ["prefix": "@"], gives: 200)
        let text = Content.bytes("text/plain", Array("hello".utf8))
        try play.ask(
            "putKey", at: ["key": "@word", "If-None-Match": "@absent"], with: text, gives: 201, like: "")
        try play.ask("putKey", at: ["key": "app/a"], with: .bytes("text/plain", Array("1".utf8)), gives: 201)
        let octets = Content.example("application/octet-stream")
        try play.ask("putKey", at: ["key": "app/b", "timeout": "@"], with: octets, gives: 201)
        try play.ask("getKey", at: ["key": "app/b"], gives: 200, like: "", type: "application/octet-stream")
        // It is sent twice, and takes effect once.
        try play.ask(
            "putKey", at: ["key": "greeting", "Idempotency-Key": "@"], with: text, gives: 200, like: "")
        let again = try play.ask(
            "putKey", at: ["key": "greeting", "Idempotency-Key": "@"], with: text, gives: 200, like: "")
        #expect(again.has("Idempotency-Replayed: true"))
        let other = Content.bytes("text/plain", [0x61])
        try play.ask(
            "putKey", at: ["key": "greeting", "Idempotency-Key": "@"], with: other, gives: 422, like: "reused"
        )
        try play.ask(
            "putKey", at: ["key": "greeting", "If-None-Match": "@absent"], with: text, gives: 412, like: "")

        try play.ask("getKey", at: ["key": "@word"], gives: 200, like: "raw", type: "*/*")
        try play.ask("getKey", at: ["key": "@word", "format": "json"], gives: 200, like: "text")
        try play.ask("getKey", at: ["key": "@word", "If-None-Match": "@revision"], gives: 304)
        try play.ask(
            "getKey", at: ["key": "@word", "wait": "@", "timeout": "@"], gives: 200, like: "raw", type: "*/*")
        try play.ask("deleteKey", at: ["key": "@word", "If-Match": "@revision"], gives: 200, like: "deleted")
        try play.ask("deleteKey", at: ["key": "@word"], gives: 200, like: "absent")
        try play.ask("getKey", at: ["key": "@word"], gives: 404, like: "")
        let two = Content.bytes("text/plain", Array("2".utf8))
        try play.ask("putKey", at: ["key": "app/b", "If-Match": "@present"], with: two, gives: 200)
    }

    /// At revision 9.
    private func lists(_ play: ExamplePlayer) throws {
        try play.ask("listKeys", at: ["prefix": "@", "Accept-Encoding": "@"], gives: 200, like: "whole")
        try play.ask("listKeys", at: ["prefix": "@", "keys": "", "limit": "1"], gives: 200, like: "keys")
        try play.ask("listKeys", at: ["delimiter": "@"], gives: 200, like: "folded")
        try play.stream("listKeys", ["prefix": "app/a"], accept: "application/x-ndjson")
    }

    /// Revisions 10 to 15.
    private func transactions(_ play: ExamplePlayer) throws {
        let logo = Content.bytes("image/x-tiny", [0xFF, 0x00, 0xFF])
        try play.ask("putKey", at: ["key": "logo"], with: logo, gives: 201)
        try play.ask("getKey", at: ["key": "logo", "format": "json"], gives: 200, like: "bytes")
        try play.ask("transaction", with: .example("application/json", "swap"), gives: 200, like: "then")
        try play.ask("transaction", with: .example("application/json", "swap"), gives: 200, like: "else")
        try play.ask("deleteKeys", at: ["prefix": "app/"], gives: 200, like: "deleted")
        try play.ask("deleteKeys", at: ["prefix": "app/"], gives: 200, like: "none")
        for key in ["todo/7", "count"] {
            try play.ask("putKey", at: ["key": key], with: .bytes("text/plain", [0x31]), gives: 201)
        }
        try play.ask("transaction", with: .example("application/json", "move"), gives: 200, like: "moved")
        for part in 0..<11 {
            let puts = (0..<1_000).map { "{\"put\":{\"key\":\"many/\(part)/\($0)\",\"value\":\"\"}}" }
            let body = Array("{\"then\":[\(puts.joined(separator: ","))]}".utf8)
            try play.ask("transaction", with: .bytes("application/json", body), gives: 200)
        }
        try play.ask("deleteKeys", at: ["prefix": "many/"], gives: 422, like: "tooMany")
    }

    /// Invalid requests.
    private func refusals(_ play: ExamplePlayer, port: UInt16) throws {
        try play.ask("getKey", at: ["key": "a"], gives: 400, like: "", query: "tll=1")
        try play.ask("getKey", at: ["key": "a"], gives: 403, like: "", fields: "Origin: http://elsewhere\r\n")
        try play.ask("status", gives: 405, like: "", method: "POST")
        let text = Content.bytes("text/plain", [0x61])
        try play.ask(
            "putKey", at: ["key": "a"], with: text, gives: 415, like: "", fields: "Content-Encoding: gzip\r\n"
        )
        try play.ask("putKey", at: ["key": "a", "lease": "99"], with: text, gives: 409, like: "")
        try play.ask("putKey", at: ["key": "a"], gives: 411, like: "")
        // These connections are closed after the response.
        let large = ExamplePlayer(contract: play.contract, caller: try TestClient(port))
        try large.ask("putKey", at: ["key": "a"], gives: 413, like: "", fields: "Content-Length: 1048577\r\n")
        let expecting = ExamplePlayer(contract: play.contract, caller: try TestClient(port))
        try expecting.ask(
            "putKey", at: ["key": "a"], with: text, gives: 417, like: "", fields: "Expect: a-miracle\r\n")
    }

    private func leases(_ play: ExamplePlayer) throws {
        let own: Set = ["id", "revision"]
        let granted = try play.ask(
            "grantLease", with: .example("application/json", "any"), gives: 201, like: "", masked: own)
        try play.ask("listLeases", gives: 200, like: "", masked: own)
        let id = try #require(granted.field("Location")?.split(separator: "/").last.map(String.init))
        try play.ask("revokeLease", at: ["id": id], gives: 200)
        try play.ask("grantLease", with: .example("application/json", "chosen"), gives: 201)
        try play.ask("grantLease", with: .example("application/json", "chosen"), gives: 409, like: "")
        try play.ask(
            "putKey", at: ["key": "owner", "lease": "7"], with: .bytes("text/plain", Array("bob".utf8)),
            gives: 200)
        try play.ask("getLease", at: ["id": "7"], gives: 200, like: "", masked: own)
        try play.ask("keepLease", at: ["id": "7"], gives: 200, like: "", masked: own)
        try play.ask("revokeLease", at: ["id": "7"], gives: 200, like: "", masked: own)
        try play.ask("getLease", at: ["id": "7"], gives: 404, like: "")
    }

    /// The status of a node.
    private func node(_ play: ExamplePlayer) throws {
        for probe in ["livez", "healthz"] { try play.ask(probe, gives: 200, like: "", type: "text/plain") }
        try play.ask("readyz", gives: 200, like: "plain", type: "text/plain")
        try play.ask("readyz", at: ["verbose": ""], gives: 200, like: "verbose", type: "text/plain")
        try play.ask("metrics", gives: 200, like: "", type: "text/plain")
        try play.ask("openapi", gives: 200, like: "", type: "application/yaml")
        try play.ask("dashboard", gives: 200, like: "", type: "text/html")
        let sums: Set = ["revision", "keys", "bytes", "memoryBytes", "folderCount", "folders", "largestKeys"]
        try play.ask("getUsage", at: ["prefix": "@"], gives: 200, like: "", masked: sums)
        let counts: Set = [
            "revision", "connections", "watches", "requestsPerSecond", "maxConnections", "clientCount",
            "clients", "leaseCount", "leases",
        ]
        try play.ask("getClientUsage", gives: 200, like: "", masked: counts)
        try play.ask("listMembers", gives: 200, like: "")
        try play.ask("snapshot", gives: 200, like: "", masked: ["bytes"])
        let leader = Content.bytes("application/json", Array("{\"id\":9}".utf8))
        try play.ask("transferLeadership", with: leader, gives: 404, like: "")
        let json = Content.example("application/json")
        try play.ask("addMember", with: json, gives: 201, like: "")
        try play.ask("addMember", with: json, gives: 200, like: "")
        try play.ask("promoteMember", at: ["id": "4"], gives: 409, like: "")
        try play.ask("replaceMember", at: ["id": "3"], with: json, gives: 202, like: "")
        try play.ask("demoteMember", at: ["id": "4"], gives: 200)
        try play.ask("removeMember", at: ["id": "4"], gives: 200, like: "")
        try play.ask("removeMember", at: ["id": "4"], gives: 404, like: "")
    }

    private func watches(_ play: ExamplePlayer, port: UInt16) throws {
        let watcher = ExamplePlayer(contract: play.contract, caller: try TestClient(port))
        try watcher.events(["prefix": "@", "since": "8"], accept: "text/event-stream")
        let lines = ExamplePlayer(contract: play.contract, caller: try TestClient(port))
        try lines.events(["key": "owner", "since": "10"], accept: "application/x-ndjson", skipping: 1)
    }

    /// A cluster of one node that keeps one event, and one whose disk is full from the beginning.
    private func alone(_ contract: APIContract) throws {
        let node = try TestNode(["--history-events", "1"])
        let play = ExamplePlayer(contract: contract, caller: try TestClient(node.port))
        try play.ask(
            "peerCall", at: ["call": "hello"], with: .example("application/json", "hello"), gives: 200,
            like: "hello")
        try play.ask(
            "peerCall", at: ["call": "vote"], with: .example("application/x-ndjson", "vote"), gives: 409,
            like: "")
        for _ in 0..<3 { _ = try play.caller.ask("PUT", "/kv/a", [0x61]) }
        try play.ask("watch", at: ["since": "1", "timeout": "1s"], gives: 410, like: "", masked: ["oldest"])
        for status in [201, 200] {
            try play.ask("addToKey", at: ["key": "visits", "add": "@"], gives: status, like: "")
        }
        for probe in ["etcdVersion", "etcdHealth"] { try play.ask(probe, gives: 200, like: "") }
        try play.ask(
            "etcdCall", at: ["call": "@"], with: .example("application/json"), gives: 200, like: "",
            masked: ["cluster_id", "raft_term"])
        // More than any disk has.
        let full = try TestNode(["--disk-reserve", "1099511627776"])
        let writer = ExamplePlayer(contract: contract, caller: try TestClient(full.port))
        try until { try writer.caller.ask("PUT", "/kv/a", [0x61]).status == 507 }
        try writer.ask("putKey", at: ["key": "a"], with: .bytes("text/plain", [0x61]), gives: 507, like: "")
    }

    /// Responses of nodes that do not lead, and of one without a quorum.
    private func losses(_ contract: APIContract, _ cluster: TestCluster, _ callers: [TestClient]) throws {
        let (first, second) = (
            ExamplePlayer(contract: contract, caller: callers[0]),
            ExamplePlayer(contract: contract, caller: callers[1])
        )
        _ = cluster.nodes[2].end(SIGKILL)
        try until { try callers[0].ask("GET", "/status").text.contains("\"healthy\":false") }
        let own: Set = [
            "id", "revision", "keys", "bytes", "leases", "watchers", "memoryBytes", "maxBytes",
            "snapshotBytes",
        ]
        try first.ask("status", gives: 200, like: "", masked: own)
        try first.ask("transferLeadership", with: .example("application/json"), gives: 200, like: "")
        try until { try callers[1].ask("GET", "/status").text.contains("\"role\":\"leader\"") }
        try first.ask("getKey", at: ["key": "a"], gives: 307, like: "")
        _ = cluster.nodes[0].end(SIGKILL)
        // It leads until it has not heard the others for an election timeout.
        try second.ask("getKey", at: ["key": "a", "timeout": "50ms"], gives: 504, like: "")
        let text = Content.bytes("text/plain", [0x61])
        try second.ask("putKey", at: ["key": "a", "timeout": "50ms"], with: text, gives: 504, like: "")
        try until { try callers[1].ask("GET", "/kv/a").text.contains("no_quorum") }
        try second.ask("putKey", at: ["key": "a"], with: text, gives: 503, like: "noQuorum")
        try second.ask("readyz", gives: 503, like: "")
    }
}
