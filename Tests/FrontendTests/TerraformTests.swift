// Terraform's `http` backend on a node in memory: states, locks and grants.
import RastSimulation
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
            ("POST /terraform/a.lock", "{}", 400), ("PUT /terraform/a", "{}", 405), ("LOCK /kv/a", "{}", 501),
            ("LOCK /terraform/" + String(repeating: "k", count: 1_020), #"{"ID":"a"}"#, 400),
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
            (#""tf/prod.lock","read":true,"write":true"#, 403, 403),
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

    @Test("a POST to a key names the ways to store and to count")
    func post() throws {
        let response = try node.ask("POST /kv/a", "1", as: "")
        #expect(response.status == 405 && response.text.contains("POST needs the parameter add"))
    }
}
