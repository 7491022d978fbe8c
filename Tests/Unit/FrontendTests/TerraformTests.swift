// Terraform's `http` backend on a node in memory: states, locks and grants.
import RaftCore
import RastFrontend
import RastLocalNode
import RastReplica
import Testing

@Suite("Terraform's backend")
struct TerraformTests {
    private let node: LocalNode
    private let first = #"{"Who": {"ID":"b"}, "ID": "a"}"#
    private let second = #"{"ID":"ab"}"#

    init() throws { node = try LocalNode.leader() }

    private func ask(
        _ method: String, _ body: String? = nil, query: String = "", as token: String = ""
    ) throws -> ReceivedResponse {
        try node.ask("\(method) /terraform/tf/prod\(query)", body, as: token)
    }

    @Test("only the holder of the lock changes the state, and may repeat each request")
    func holder() throws {
        #expect(try ask("GET").status == 404)
        for _ in 0..<2 { #expect(try ask("LOCK", first).status == 200) }
        let others = [
            try ask("LOCK", second), try ask("UNLOCK", second), try ask("POST", "{}"),
            try ask("POST", "{}", query: "?ID=ab"), try ask("DELETE"), try ask("DELETE", query: "?ID=b"),
        ]
        #expect(others.allSatisfy { $0.status == 423 && $0.text == first })
        #expect(try ask("GET").status == 404)
        for _ in 0..<2 { #expect(try ask("POST", "[1]", query: "?ID=a").status == 200) }
        #expect(try ask("GET").text == "[1]" && node.ask("GET /kv/tf/prod", as: "").text == "[1]")
        for _ in 0..<2 { #expect(try ask("UNLOCK", first).status == 200) }
        #expect(try ask("POST", "[2]").status == 200 && ask("DELETE").status == 200)
        #expect(try node.ask("GET /kv?count", as: "").text.contains(#""count":0"#))
    }

    @Test("a run whose lock was broken stores nothing, also if its ID begins that of the next one")
    func forced() throws {
        #expect(try ask("LOCK", first).status == 200 && ask("UNLOCK", "").status == 200)
        let late = try ask("POST", "{}", query: "?ID=a")
        #expect(late.status == 409 && late.text.contains("lock_not_held"))
        #expect(try ask("LOCK", second).status == 200)
        #expect(try ask("POST", "{}", query: "?ID=a").status == 423 && ask("LOCK", first).status == 423)
        #expect(try ask("GET").status == 404)
    }

    @Test(
        "a request that is not clear changes nothing",
        arguments: [
            ("LOCK /terraform/a", "", 400), ("LOCK /terraform/a", "{}", 400),
            ("LOCK /terraform/a", #"{"ID":""}"#, 400), ("LOCK /terraform/a", #"{"ID":"a\nb"}"#, 400),
            ("LOCK /terraform/a", #"{"ID":"a","ID":"b"}"#, 400), ("LOCK /terraform/a", #"{"ID":"a"} x"#, 400),
            ("UNLOCK /terraform/a", "{", 400), ("POST /terraform/a", "", 400),
            ("POST /terraform/", "{}", 400),
            ("POST /terraform/a?ID=", "{}", 400), ("POST /terraform/a?id=1", "{}", 400),
            ("POST /terraform/a.lock", "{}", 400), ("PUT /terraform/a", "", 400), ("LOCK /kv/a", "{}", 501),
            ("LOCK /terraform/" + String(repeating: "k", count: 1_020), #"{"ID":"a"}"#, 400),
            ("GET /terraform/" + String(repeating: "k", count: 1_020), "", 400),
            ("GET /terraform/a.lock", "", 400),
            ("POST /terraform/a.lock/lock", #"{"ID":"a"}"#, 400),
            ("POST /terraform/a", #"{"ID":"a","Who"#, 400),
            ("POST /terraform/a", #"{"ID":1}"#, 400), ("PUT /terraform/a", #"{"ID":"a"} x"#, 400),
            ("DELETE /terraform/a", #"{"Operation":"OperationTypePlan"}"#, 400),
        ])
    func refused(line: String, body: String, status: Int) throws {
        #expect(try node.ask(line, body, as: "").status == status)
        #expect(try node.ask("GET /kv?count", as: "").text == #"{"revision":1,"count":0}"# + "\n")
    }

    @Test("a write needs grants to read and write the state and its lock")
    func grants() throws {
        let admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        #expect(try ask("GET").status == 401 && ask("LOCK", first).status == 401)
        let grants = [
            (#""tf/","read":true"#, 404, 403), (#""tf/","write":true"#, 403, 403),
            (#""tf/prod","read":true,"write":true,"exact":true"#, 404, 403),
            (#""tf/prod.lock","read":true,"write":true,"exact":true"#, 403, 403),
            (#""tf/","read":true,"write":true"#, 404, 200),
        ]
        for (index, (grant, read, write)) in grants.enumerated() {
            let token = try node.createToken(
                #"{"name":"t\#(index)","grants":[{"prefix":\#(grant)}]}"#, as: admin)
            #expect(try ask("GET", as: token).status == read, "\(grant)")
            for method in ["LOCK", "UNLOCK", "POST", "DELETE"] {
                #expect(try ask(method, first, as: token).status == write, "\(method) \(grant)")
            }
        }
    }

    @Test(
        "with any methods and both addresses, a lock is a lock and the state stays",
        arguments: [("POST", "DELETE"), ("PUT", "DELETE"), ("LOCK", "UNLOCK")], ["", "/lock", "%2Flock"])
    func configurations(methods: (String, String), suffix: String) throws {
        let (lock, unlock) = methods
        // A member ID does not make a state a lock.
        let state = #"{"ID":"a","version":4,"serial":1,"lineage":"x"}"#
        #expect(try ask("POST", state).status == 200)
        #expect(try ask(unlock, first, query: suffix).status == 200)
        for _ in 0..<2 { #expect(try ask(lock, first, query: suffix).status == 200) }
        let others = [
            try ask(lock, second, query: suffix), try ask(unlock, second, query: suffix),
            try ask("LOCK", second), try ask("PUT", "{}"),
        ]
        #expect(others.allSatisfy { $0.status == 423 && $0.text == first })
        #expect(try ask("GET").text == state)
        #expect(try ask("PUT", "[1]", query: "?ID=a").status == 200)
        for _ in 0..<2 { #expect(try ask(unlock, first, query: suffix).status == 200) }
        #expect(try ask("GET").text == "[1]")
        #expect(try node.ask("GET /kv?count", as: "").text.contains(#""count":1"#))
    }

    @Test(
        "force-unlock with DELETE releases the lock, and never deletes the state",
        arguments: [("", "Content-MD5: 1B2M2Y8AsgTpgAmY7PhCfg==\r\n"), ("/lock", "")])
    func forcedWithDelete(suffix: String, fields: String) throws {
        #expect(try ask("POST", "[1]").status == 200 && ask("LOCK", first).status == 200)
        for _ in 0..<2 {
            #expect(
                try LocalClient(node).ask("DELETE /terraform/tf/prod\(suffix)", fields: fields).status == 200)
        }
        #expect(try ask("GET").text == "[1]")
        #expect(try ask("LOCK", second).status == 200)
    }

    @Test("a state may be named lock", arguments: ["/lock", "/lock/lock"])
    func namedLock(lockSuffix: String) throws {
        #expect(try ask("LOCK", first, query: lockSuffix).status == 200)
        #expect(try ask("POST", "[1]", query: "/lock").status == 423)
        #expect(try ask("POST", "[2]", query: "/lock?ID=a").status == 200)
        #expect(try ask("UNLOCK", first, query: lockSuffix).status == 200)
        #expect(try ask("GET", query: "/lock").text == "[2]")
        #expect(try ask("GET").status == 404)
    }

    @Test("the address with /lock needs the grants of the state and its lock, and no others")
    func grantsOfLockAddress() throws {
        let admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        let cases = [
            (["tf/prod", "tf/prod.lock"], 200), (["tf/prod/lock", "tf/prod.lock"], 403), (["tf/prod"], 403),
        ]
        for (index, (keys, status)) in cases.enumerated() {
            let grants = keys.map { #"{"prefix":"\#($0)","read":true,"write":true,"exact":true}"# }
            let token = try node.createToken(
                #"{"name":"t\#(index)","grants":[\#(grants.joined(separator: ","))]}"#, as: admin)
            for method in ["POST", "DELETE"] {
                #expect(
                    try ask(method, first, query: "/lock", as: token).status == status, "\(method) \(keys)")
            }
        }
    }

    private let apply = #"{"ID":"a","Operation":"OperationTypeApply"}"#

    private func limitedNode(storeBytes: Int = .max) throws -> LocalNode {
        var settings = FrontendSettings(node: NodeID(1))
        settings.valueBytesMax = 10_000
        return try LocalNode.leader(settings, configure: { $0.storeBytesMax = storeBytes })
    }

    private func filler(_ count: Int) -> String { String(repeating: "1", count: count) }

    @Test("a state is logged above 75 % of its limit, and gets no apply above 95 %")
    func nearLimit() throws {
        let node = try limitedNode()
        let client = LocalClient(node)
        var warnings: [String] { node.host.logged.filter { $0.contains("Terraform") } }
        #expect(try client.ask("POST /terraform/a", filler(7_500)).status == 200)
        #expect(warnings == [])
        #expect(try client.ask("POST /terraform/a", filler(9_500)).status == 200)
        #expect(warnings.last?.contains("/terraform/a nears its limit: 9.2 KiB of 9.7 KiB") == true)
        #expect(try client.ask("LOCK /terraform/a", apply).status == 200)
        #expect(try client.ask("POST /terraform/a?ID=a", filler(9_501)).status == 200)
        #expect(try client.ask("LOCK /terraform/a", apply).status == 200, "the holder's repetition")
        #expect(try client.ask("UNLOCK /terraform/a", apply).status == 200)
        for line in ["LOCK /terraform/a", "POST /terraform/a/lock"] {
            let refused = try client.ask(line, apply)
            #expect(refused.status == 409 && refused.text.contains(#""code":"too_large""#))
            #expect(refused.text.contains(#""ID":"none. The state is 9.2 KiB and the limit is 9.7 KiB"#))
            #expect(warnings.last?.contains("refused the lock: The state is 9.2 KiB") == true)
        }
        #expect(
            try client.ask("LOCK /terraform/a", #"{"ID":"b","Operation":"OperationTypePlan"}"#).status == 200)
    }

    @Test("an apply gets no lock unless the store has space for the state to grow")
    func fullStore() throws {
        let client = LocalClient(try limitedNode(storeBytes: 200_000))
        for key in 0..<19 { #expect(try client.ask("PUT /kv/\(key)", filler(10_000)).status == 201) }
        let refused = try client.ask("LOCK /terraform/a", apply)
        #expect(refused.status == 409 && refused.text.contains(#""code":"store_full""#))
        #expect(try client.ask("GET /kv/a.lock").status == 404)
        // This state has its memory already.
        #expect(try client.ask("DELETE /kv/0").status == 200)
        #expect(try client.ask("POST /terraform/a", filler(9_400)).status == 200)
        #expect(try client.ask("LOCK /terraform/a", apply).status == 200)
    }

    @Test("a refused state is logged, and a held lock is not")
    func refusalsLogged() throws {
        let node = try limitedNode()
        var warnings: [String] { node.host.logged.filter { $0.contains("Terraform") } }
        #expect(try node.ask("POST /terraform/a", first, as: "").status == 200)
        #expect(try node.ask("POST /terraform/a", second, as: "").status == 423)
        #expect(warnings == [])
        for (target, body, status) in [
            ("a?ID=a", filler(10_001), 413), ("a", "{}", 423), ("b?ID=a", "{}", 409),
        ] {
            #expect(try node.ask("PUT /terraform/\(target)", body, as: "").status == status)
            #expect(
                warnings.last?.contains("/terraform/\(target.prefix(1)) was refused with \(status)") == true)
        }
    }

    @Test("a POST to a key names the ways to store and to count")
    func post() throws {
        let response = try node.ask("POST /kv/a", "1", as: "")
        #expect(response.status == 405 && response.text.contains("POST needs the parameter add"))
    }
}
