// A proxy shares its connections among clients, so a refusal must leave no doubt where a request ends.
import RastLocalNode
import Testing

@Suite("Refusals of relayed requests")
struct RelayedRefusalTests {
    @Test(
        "a refusal ends the connection only if a proxy has not sent the whole body",
        arguments: [("Via: 1.1 a\r\n", "1", true), ("Via: 1.1 a\r\n", "12", false), ("", "1", false)])
    func missingBody(field: String, body: String, isClosed: Bool) throws {
        let node = try LocalNode.leader()
        _ = try node.createToken(#"{"name":"root","admin":true}"#, as: "")
        let client = LocalClient(node)
        client.send(text: "PUT /kv/a HTTP/1.1\r\nHost: a\r\n\(field)Content-Length: 2\r\n\r\n\(body)")
        #expect(try client.response()?.status == 401)
        #expect(client.pipe.hasNodeEnded == isClosed)
    }
}
