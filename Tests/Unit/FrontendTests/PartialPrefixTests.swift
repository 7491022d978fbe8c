// A prefix that destroys or grants keys must end in a separator, so that tenants/1 spares tenants/10.
import RastLocalNode
import Testing

@Suite("Partial prefixes")
struct PartialPrefixTests {
    private let node: LocalNode

    init() throws {
        node = try LocalNode.leader()
        for key in ["t/1/a", "t/10/a", "t/1/a", "t/10/a"] { _ = try node.ask("PUT /kv/\(key)", "v") }
    }

    @Test(
        "a delete, purge or revert changes nothing, unless it asks for a partial prefix",
        arguments: [
            ("DELETE /kv?prefix=t/1<>", "", "&partial=yes"),
            ("DELETE /kv?prefix=t/1&all=true<>", "", "&partial=yes"),
            ("DELETE /kv?prefix=t/1&start=t&end=u<>", "", "&partial=yes"),
            ("DELETE /kv?prefix=t/1&history<>", "", "&partial=yes"),
            ("POST /txn", #"{"then":[{"delete":{"prefix":"t/1"<>}}]}"#, #","partial":true"#),
            ("POST /txn", #"{"else":[{"delete":{<>"prefix":"t/1"}}]}"#, #""partial":true,"#),
            ("POST /revert", #"{"prefix":"t/1","to":2<>}"#, #","partial":true"#),
            ("POST /revert", #"{"prefix":"t/1","to":2,"dryRun":true<>}"#, #","partial":true"#),
        ])
    func destroying(line: String, body: String, option: String) throws {
        func ask(_ prefix: String, adding text: String) throws -> (status: Int, text: String) {
            let parts = [line, body].map { $0.replacing("t/1", with: prefix).replacing("<>", with: text) }
            let response = try node.ask(parts[0], parts[1])
            return (response.status, response.text)
        }
        let history = try node.ask("GET /kv?prefix=t/&history").text
        for (prefix, cause) in [("t/1", "within a name"), ("t/*", "not a wildcard"), ("/", "no name")] {
            let refusal = try ask(prefix, adding: "")
            #expect(refusal.status == 400)
            #expect(refusal.text.contains("partial_prefix"))
            #expect(refusal.text.contains(cause))
        }
        #expect(try node.ask("GET /kv?prefix=t/&history").text == history)
        for prefix in ["t/1", "t/*", "/"] { #expect(try ask(prefix, adding: option).status == 200) }
    }

    @Test("a quota that ends in a star needs the same consent, but its removal does not")
    func quota() throws {
        let body = #"{"bytes":1024}"#
        #expect(try node.ask("PUT /quotas?prefix=t/*", body).text.contains("not a wildcard"))
        #expect(try node.ask("PUT /quotas?prefix=t/*&partial=yes", body).status == 200)
        #expect(try node.ask("DELETE /quotas?prefix=t/*").text.contains(#""deleted":1"#))
    }

    @Test(
        "every ASCII character except letters, digits and the star is a separator",
        arguments: [
            ("a/", 200), ("user:1:", 200), ("APP_", 200), ("a.", 200), ("a-", 200), ("a%23", 200),
            ("A", 400), ("z", 400), ("9", 400), ("caf%C3%A9", 400), ("a&partial=no", 400),
            ("a&partial=", 400), ("&partial=yes", 400), ("a:*", 400), ("//", 400), ("_:", 400), ("/a/", 200),
        ])
    func separators(prefix: String, status: Int) throws {
        #expect(try node.ask("DELETE /kv?prefix=\(prefix)").status == status)
    }

    @Test(
        "a new grant covers a folder or one key, unless the request asks for more",
        arguments: [
            (#""prefix":"pay/""#, "", 200), (#""prefix":"pay","exact":true"#, "", 200),
            (#""prefix":"pay""#, "", 400), (#""prefix":"pay""#, #","all":true"#, 400),
            (#""prefix":"pay""#, #","partial":true"#, 200), (#""prefix":"""#, "", 400),
            (#""prefix":"""#, #","partial":true"#, 400), (#""prefix":"""#, #","all":true"#, 200),
            (#""prefix":"pay/*""#, "", 400), (#""prefix":"/""#, "", 400),
            (#""prefix":"/""#, #","partial":true"#, 200),
        ])
    func granting(keys: String, option: String, status: Int) throws {
        let admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        let grants = #"[{\#(keys),"read":true}]\#(option)"#
        let created = try node.ask("POST /cluster/tokens", #"{"name":"a","grants":\#(grants)}"#, as: admin)
        #expect(created.status == (status == 200 ? 201 : status))
        for member in ["grants", "addGrants"] {
            _ = try node.createToken(#"{"name":"\#(member)"}"#, as: admin)
            let body = #"{"\#(member)":\#(grants)}"#
            #expect(try node.ask("PATCH /cluster/tokens/\(member)", body, as: admin).status == status)
        }
    }

    @Test("an imported token keeps its partial grants, also through an update")
    func existingGrants() throws {
        let admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        let grants = #""grants":[{"prefix":"pay","read":true},{"prefix":"","read":true}]"#
        let token = #"{"name":"a","sha256":"\#(String(repeating: "ab", count: 32))",\#(grants)}"#
        #expect(try node.ask("POST /cluster/tokens", token, as: admin).status == 201)
        #expect(try node.ask("PATCH /cluster/tokens/a", "{\(grants)}", as: admin).status == 200)
    }
}
