// POST /undo/check on a node in memory.
import RastLocalNode
import Testing

@Suite("The check before a bulk change")
struct UndoCheckRouteTests {
    private let node: LocalNode
    private let admin: String

    init() throws {
        node = try LocalNode.leader()
        admin = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        for key in ["app/a", "app/b", "app/t?ttl=1h", "other/a"] {
            _ = try node.ask("PUT /kv/\(key)", "1", as: admin)
        }
    }

    private func check(_ body: String, as token: String) throws -> String {
        try node.ask("POST /undo/check", body, as: token).text
    }

    @Test(
        "each key counts once, however it is named",
        arguments: [
            #"{"ranges":[{"prefix":"app/"}]}"#, #"{"keys":["app/a","app/t",{"base64":"YXBwL2I="},"absent"]}"#,
            #"{"keys":["app/a"],"ranges":[{"start":"a","end":"b"},{"start":"z","end":"a"}]}"#,
        ])
    func forms(body: String) throws {
        #expect(try check(body, as: admin).hasSuffix(#""bytes":224,"skipped":1}}"# + "\n"))
    }

    @Test("what an undo displaces itself matters only if it must restore values")
    func undoBytes() throws {
        #expect(
            try check(#"{"keys":["app/a"],"undoBytes":9999999999}"#, as: admin).contains(#""fits":false"#))
        #expect(try check(#"{"keys":["new"],"undoBytes":9999999999}"#, as: admin).contains(#""fits":true"#))
    }

    @Test("a token learns nothing about keys that it may not read", arguments: ["read", "write"])
    func grants(right: String) throws {
        let token = try node.createToken(
            #"{"name":"t","grants":[{"prefix":"app/","\#(right)":true}]}"#, as: admin)
        let own = try check(#"{"ranges":[{"prefix":"app/"}]}"#, as: token)
        #expect(own.contains(#""fits":true"#))
        #expect(own.contains("bytes") == (right == "read"))
        #expect(try !check(#"{"keys":["other/a"]}"#, as: token).contains("bytes"))
    }

    @Test(
        "a body that names no keys is refused",
        arguments: [
            "", "{}", #"{"keys":"a"}"#, #"{"keys":[1]}"#, #"{"ranges":[{"key":"a"}]}"#, #"{"keys":["#,
        ])
    func refused(body: String) throws {
        #expect(try node.ask("POST /undo/check", body, as: admin).status == 400)
    }
}
